// SPDX-License-Identifier: Apache-2.0
//
// The internals of `struct resources`, for this folder and the allocator's inner loop. All other
// code uses resources.h.
//
// An entry has a kind, an allocation role and an amount. Kinds are interned and immutable, so
// entries compare by pointer and copy without allocating. Entries stay in the order in which they
// were added.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "model/intern.h"
#include "model/resources.h"
#include "model/value.h"

// Everything about a resource except its amount and allocation.
struct resource_kind {
    uint32_t references;
    Mesos__V1__Value__Type type;
    bool revocable;
    bool shared;
    bool exclusive;  // indivisible: MOUNT, BLOCK and named RAW disks, persistent volumes
    bool persistent; // a persistent volume
    bool simple;     // a name only: no reservation, disk, provider, revocable or shared
    bool dynamic;    // its last reservation is DYNAMIC
    bool plain;      // a divisible scalar that is its own identity
    size_t reservation_count;
    const char *name; // the text of interned_name
    struct intern *interned_name;
    struct intern *role; // the last reservation's; NULL when unreserved
    // The kind for comparisons: itself, or a copy without `volume` and the volume's principal.
    const struct resource_kind *identity;
    Mesos__V1__Resource *message; // the new form, without value and allocation
    struct arena *arena;          // holds `message`
    char *key;                    // in the table of kinds
};

// Returns a reference to the kind of a valid message (resources_validate) in either form.
struct resource_kind *resource_kind_get(const Mesos__V1__Resource *message);
void resource_kind_forget(struct resource_kind *kind); // private: frees it after the last drop
// Returns a reference to the same kind without reservations.
struct resource_kind *resource_kind_unreserved(struct resource_kind *kind);

// The fast path for a valid scalar of a simple kind that is already interned. It takes no reference
// to the kind. If it returns false, use resources_validate() and resource_entry_from_proto().
bool resource_read_plain(const Mesos__V1__Resource *message, struct resource_kind **ret_kind,
                         int64_t *ret_scalar);

// Whether entries of this kind are counted instead of added.
static inline bool resource_kind_is_indivisible(const struct resource_kind *kind)
{
    return kind->exclusive || kind->shared;
}

static inline struct resource_kind *resource_kind_hold(struct resource_kind *kind)
{
    kind->references++;
    return kind;
}

// Returns NULL.
static inline struct resource_kind *resource_kind_drop(struct resource_kind *kind)
{
    if (--kind->references == 0)
        resource_kind_forget(kind);
    return NULL;
}

struct resource_entry {
    struct resource_kind *kind;
    struct intern *role; // allocated to; NULL: not allocated
    union {
        int64_t scalar; // thousandths, > 0
        struct ranges *ranges;
        struct text_set *set;
    };
    uint32_t count; // how many of an exclusive or shared resource; else 1
};

enum { RESOURCES_INLINE = 4 };

struct resources {
    uint32_t count;
    uint32_t capacity;
    uint32_t sharers;               // see resources_share(); 0: one owner, mutable
    struct resource_entry *entries; // `few` or an allocation
    struct resource_entry few[RESOURCES_INLINE];
};

// Adds a copy of the entry. The caller keeps its references.
void resources_add_entry(struct resources *r, const struct resource_entry *entry);
// Adds the entry and takes over the caller's references.
void resources_take_entry(struct resources *r, const struct resource_entry *entry);
// Adds `other` without its allocation roles.
void resources_add_unallocated(struct resources *r, const struct resources *other);
// These two are for a struct resources that is embedded in another object.
void resources_init(struct resources *r);
void resources_clear(struct resources *r); // leaves it empty and usable
// Makes `r` a copy of `other`, reusing its memory.
void resources_assign(struct resources *r, const struct resources *other);
// Allocates all entries to `role`. They must be unallocated.
void resources_set_role(struct resources *r, struct intern *role);
void resource_entry_hold(const struct resource_entry *entry);
void resource_entry_drop(const struct resource_entry *entry);
bool resource_entry_is_empty(const struct resource_entry *entry);
// The number of members of a range or set entry, in thousandths.
int64_t resource_entry_count_members(const struct resource_entry *entry);

// Reads a valid message. The caller drops the entry.
void resource_entry_from_proto(const Mesos__V1__Resource *message,
                               struct resource_entry *ret_entry);

// True when `role` is below `parent` in the hierarchy ("a/b" is below "a").
bool role_is_below(const char *role, const char *parent);

// Returns new resources with the entries for which `wanted` returns true.
struct resources *resources_filter(const struct resources *r,
                                   bool (*wanted)(const struct resource_entry *entry,
                                                  const void *ctx),
                                   const void *ctx);
