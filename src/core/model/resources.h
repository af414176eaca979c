// SPDX-License-Identifier: Apache-2.0
//
// Resource arithmetic. Scalars are integers in thousandths, since Mesos rounds to three decimals.
// Ranges are sorted and disjoint, and sets are sorted. As in Mesos (src/common/resources.cpp), two
// amounts add up only if name, reservations, disk, revocability, sharing, provider and allocation
// role are equal. Reservations are kept in the *new form*, a stack. The *old form* (`role` and
// `reservation`) is converted on the way in and out.
//
// All resources of a process share tables without a lock, so no worker thread may use them.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

struct resources; // a multiset of resource entries

struct resources *resources_new(void);
struct resources *resources_free(struct resources *r); // NULL is fine; returns NULL
struct resources *resources_copy(const struct resources *r);
void resources_free_at(struct resources **r);
#define AUTO_RESOURCES __attribute__((cleanup(resources_free_at)))

// Saves memory for immutable resources, such as those of tasks and agents, which are often equal.
// Takes ownership of `r` and returns a reference to a shared copy. Release that with
// resources_unshare().
const struct resources *resources_share(struct resources *r);
// The same, but the caller keeps `r`, which may already be shared.
const struct resources *resources_share_copy(const struct resources *r);
// NULL is fine; returns NULL.
const struct resources *resources_unshare(const struct resources *shared);

// Validates the messages and adds them up. Accepts the old and the new form.
int resources_from_proto(Mesos__V1__Resource *const *messages, size_t count,
                         struct resources **ret_resources, struct error *err);

enum resources_form {
    RESOURCES_OLD_FORM,      // role and reservation; refined reservations stay in the new form
    RESOURCES_NEW_FORM,      // reservations
    RESOURCES_ENDPOINT_FORM, // both, as in the v0 endpoints' "..._full" lists
};
// Builds messages in the arena. Agents and frameworks with RESERVATION_REFINEMENT get the new form.
// `with_allocation` keeps allocation_info.
size_t resources_to_proto(const struct resources *r, struct arena *arena, enum resources_form form,
                          bool with_allocation, Mesos__V1__Resource ***ret_messages);

// Sets the allocation role of the messages that have none. `role` is not copied.
void resources_complete_messages(Mesos__V1__Resource *const *messages, size_t count,
                                 const char *role, struct arena *arena);

// Parses "cpus:4;mem:1024;ports:[31000-32000];disks:{a,b};cpus(role):2" or a JSON array of
// Resource. Resources without a role get `default_role`.
int resources_parse(const char *text, const char *default_role, struct resources **ret_resources,
                    struct error *err);

// Returns the standard name for a likely typo: "cpus" for "cpu" or "CPUS", "mem" for "memory".
// Returns NULL for all other names, including the standard ones. A resource named "cpu" is valid,
// so this alone is no reason to refuse it.
const char *resource_name_meant(const char *name);

// Whether `r` has only names and amounts: no reservations, disk information, shared or revocable
// resources.
bool resources_are_simple(const struct resources *r);
struct json_writer;
// If `r` is simple, writes it as a JSON array in RESOURCES_ENDPOINT_FORM. Otherwise returns false.
bool resources_put_simple_json(const struct resources *r, struct json_writer *w);

bool resources_is_empty(const struct resources *r);
bool resources_has_shared(const struct resources *r);
bool resources_has_reserved(const struct resources *r);
bool resources_is_equal(const struct resources *a, const struct resources *b);
// Whether they are equal and in the same order, so that they print and encode alike.
bool resources_is_same(const struct resources *a, const struct resources *b);
uint32_t resources_hash(const struct resources *r); // equal if resources_is_same()
bool resources_contains(const struct resources *r, const struct resources *part);
// Like resources_contains(), but one copy of a shared resource covers any number of copies.
bool resources_covers(const struct resources *r, const struct resources *part);
void resources_add(struct resources *r, const struct resources *other);
// `other` must be contained (CHECKed).
void resources_subtract(struct resources *r, const struct resources *other);
// Subtracts as much of `other` as `r` contains.
void resources_subtract_available(struct resources *r, const struct resources *other);

// For sums over many agents, where merging all their port ranges each time would be slow. These two
// add or subtract only the scalars, and return whether `other` had anything else.
bool resources_add_scalars(struct resources *r, const struct resources *other);
bool resources_subtract_scalars(struct resources *r, const struct resources *other);
// Adds the ranges and sets of all `parts` to such a sum, in O(n log n) time.
void resources_add_others(struct resources *r, const struct resources *const *parts, size_t count);

// The sum of all scalars of that name, in thousandths.
int64_t resources_scalar(const struct resources *r, const char *name);
// The same for only the revocable, or only the non-revocable, entries.
int64_t resources_scalar_of(const struct resources *r, const char *name, bool revocable);
// The disk that is not in volumes, which is the quota of a container's sandbox.
int64_t resources_sandbox_disk(const struct resources *r);
// Sums the scalars called names[i], in thousandths. Returns false if `r` has anything else, or
// anything revocable.
bool resources_sum_scalars(const struct resources *r, const char *const *names, size_t count,
                           int64_t *ret_sums);
// The role that the first entry is allocated to; NULL when there is none.
const char *resources_role(const struct resources *r);
// Distinct names of scalars, in order of first appearance; the array lives in the arena.
size_t resources_scalar_names(const struct resources *r, struct arena *arena, const char ***ret);

// One entry, for code that sums by role. The strings live as long as `r`.
struct resource_amount {
    const char *name;
    const char *allocated; // the role that it is allocated to; NULL: none
    const char *reserved;  // the most specific role that it is reserved for, or NULL
    int64_t amount;        // thousandths; ranges and sets count their members
};
size_t resources_count(const struct resources *r);
struct resource_amount resources_amount(const struct resources *r, size_t i); // i < the count

// Removes the allocation, which is the role that resources were offered or launched for.
void resources_unallocate(struct resources *r);
struct resources *resources_unallocated(const struct resources *r); // the same, as a copy

// These return a part of `r` as a new object, and keep the allocation.
struct resources *resources_unreserved(const struct resources *r);
struct resources *resources_reserved(const struct resources *r, const char *role); // NULL: any role
struct resources *resources_revocable(const struct resources *r);
struct resources *resources_non_revocable(const struct resources *r);
struct resources *resources_shared(const struct resources *r);
struct resources *resources_non_shared(const struct resources *r);

// Returns the entries that a user may see: `sees` must accept all their reservation roles and their
// allocation role.
typedef bool resources_sees_fn(const void *ctx, const char *role);
struct resources *resources_seen(const struct resources *r, resources_sees_fn *sees,
                                 const void *ctx);

// Returns a copy without any reservations.
struct resources *resources_to_unreserved(const struct resources *r);
// Finds `wanted` in `r`, ignoring reservations. It prefers resources reserved for the role that
// `wanted` names, then unreserved ones, then the rest. The result has the reservations of `r`.
// Returns -ENOENT if there is not enough.
int resources_find(const struct resources *r, const struct resources *wanted,
                   struct resources **ret_found);

// The distinct roles that `r` has reservations for (the most specific of each), in the arena.
size_t resources_reserved_roles(const struct resources *r, struct arena *arena,
                                const char ***ret_roles);

// "cpus:0.1; mem:100; ports:[31000-31001]" for logs and messages, as Mesos prints Resources.
void resources_put_text(const struct resources *r, struct buf *out);
// Even if it is invalid.
void resource_put_text(const Mesos__V1__Resource *message, struct buf *out);

// Validates the name, type, value, disk and reservations of one message, with Mesos' texts.
int resources_validate(const Mesos__V1__Resource *message, struct error *err);

// Appends the merged ranges of that name, as in "[31000-31009, 31011-31020]". Returns false and
// appends nothing if there are none.
bool resources_put_ranges_text(const struct resources *r, const char *name, struct buf *out);

// Sums `r` by name and revocability, for the v0 endpoints. A scalar is in `scalar`, in thousandths;
// ranges and sets are in `text`.
struct resource_summary {
    const char *name;
    bool revocable;
    Mesos__V1__Value__Type type;
    int64_t scalar;
    const char *text;
};
size_t resources_summarize(const struct resources *r, struct arena *arena,
                           struct resource_summary **ret_summaries);
