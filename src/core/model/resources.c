// SPDX-License-Identifier: Apache-2.0
//
// Arithmetic on resources. Two operands usually have the same few entries in the same order. Each
// search therefore starts where the last one ended, which makes adding and subtracting linear.
//
// Entries are never empty, and no two divisible ones have the same identity and allocation.

#include "model/resources.h"

#include <stdckdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "model/resource_entry.h"

// ---- entries ----

static inline void entry_hold(const struct resource_entry *entry)
{
    resource_kind_hold(entry->kind);
    intern_hold(entry->role);
    if (entry->kind->type == MESOS__V1__VALUE__TYPE__RANGES)
        ranges_hold(entry->ranges);
    else if (entry->kind->type == MESOS__V1__VALUE__TYPE__SET)
        text_set_hold(entry->set);
}

static inline void entry_drop(const struct resource_entry *entry)
{
    if (entry->kind->type == MESOS__V1__VALUE__TYPE__RANGES)
        ranges_drop(entry->ranges);
    else if (entry->kind->type == MESOS__V1__VALUE__TYPE__SET)
        text_set_drop(entry->set);
    intern_drop(entry->role);
    resource_kind_drop(entry->kind);
}

void resource_entry_hold(const struct resource_entry *entry)
{
    entry_hold(entry);
}

void resource_entry_drop(const struct resource_entry *entry)
{
    entry_drop(entry);
}

bool resource_entry_is_empty(const struct resource_entry *entry)
{
    switch (entry->kind->type) {
    case MESOS__V1__VALUE__TYPE__SCALAR:
        return entry->scalar == 0;
    case MESOS__V1__VALUE__TYPE__RANGES:
        return entry->ranges == NULL;
    case MESOS__V1__VALUE__TYPE__SET:
        return entry->set == NULL;
    default:
        return true;
    }
}

static bool has_same_amount(const struct resource_entry *a, const struct resource_entry *b)
{
    switch (a->kind->type) {
    case MESOS__V1__VALUE__TYPE__SCALAR:
        return a->scalar == b->scalar;
    case MESOS__V1__VALUE__TYPE__RANGES:
        return ranges_are_equal(a->ranges, b->ranges);
    default:
        return text_set_is_equal(a->set, b->set);
    }
}

// Whether `b` can be added to or subtracted from `a`. Indivisible entries must have equal amounts.
static bool is_match(const struct resource_entry *a, const struct resource_entry *b)
{
    if (a->kind != b->kind && a->kind->identity != b->kind->identity)
        return false;
    if (a->role != b->role)
        return false;
    return !resource_kind_is_indivisible(a->kind) || has_same_amount(a, b);
}

// The general case of find(), which compares identities and amounts.
static struct resource_entry *find_slowly(const struct resources *r,
                                          const struct resource_entry *wanted, uint32_t *cursor)
{
    for (uint32_t i = 0, at = *cursor; i < r->count; i++, at++) {
        if (at >= r->count)
            at = 0;
        if (is_match(&r->entries[at], wanted)) {
            *cursor = at + 1;
            return &r->entries[at];
        }
    }
    return NULL;
}

// Finds the matching entry. The search starts at *cursor, wraps around, and moves *cursor past the
// match. For a divisible kind, equal pointers are a match. For a simple kind, nothing else is.
static inline struct resource_entry *find(const struct resources *r,
                                          const struct resource_entry *wanted, uint32_t *cursor)
{
    if (!resource_kind_is_indivisible(wanted->kind)) {
        for (uint32_t i = 0, at = *cursor; i < r->count; i++, at++) {
            at = at < r->count ? at : 0;
            struct resource_entry *entry = &r->entries[at];
            if (entry->kind == wanted->kind && entry->role == wanted->role) {
                *cursor = at + 1;
                return entry;
            }
        }
        if (wanted->kind->simple)
            return NULL;
    }
    return r->count > 0 ? find_slowly(r, wanted, cursor) : NULL;
}

// Whether both entries are the same plain kind with the same allocation. Entries at the same index
// of two operands usually are.
static inline bool is_twin(const struct resource_entry *a, const struct resource_entry *b)
{
    return a->kind == b->kind && a->role == b->role && a->kind->plain;
}

static inline bool entry_contains(const struct resource_entry *entry,
                                  const struct resource_entry *part)
{
    if (entry->kind->plain)
        return entry->scalar >= part->scalar;
    if (resource_kind_is_indivisible(entry->kind))
        return entry->count >= part->count;
    switch (entry->kind->type) {
    case MESOS__V1__VALUE__TYPE__SCALAR:
        return entry->scalar >= part->scalar;
    case MESOS__V1__VALUE__TYPE__RANGES:
        return ranges_contain(entry->ranges, part->ranges);
    default:
        return text_set_contains(entry->set, part->set);
    }
}

static inline void entry_add(struct resource_entry *entry, const struct resource_entry *other)
{
    if (entry->kind->plain) {
        entry->scalar = scalar_add(entry->scalar, other->scalar);
    } else if (resource_kind_is_indivisible(entry->kind)) {
        CHECK(!ckd_add(&entry->count, entry->count, other->count));
    } else if (entry->kind->type == MESOS__V1__VALUE__TYPE__SCALAR) {
        entry->scalar = scalar_add(entry->scalar, other->scalar);
    } else if (entry->kind->type == MESOS__V1__VALUE__TYPE__RANGES) {
        struct ranges *sum = ranges_union(entry->ranges, other->ranges);
        ranges_drop(entry->ranges);
        entry->ranges = sum;
    } else {
        struct text_set *sum = text_set_union(entry->set, other->set);
        text_set_drop(entry->set);
        entry->set = sum;
    }
}

// Returns true when nothing is left of `entry`.
static inline bool entry_subtract(struct resource_entry *entry, const struct resource_entry *other)
{
    if (entry->kind->plain) {
        entry->scalar -= other->scalar;
        return entry->scalar == 0;
    }
    if (resource_kind_is_indivisible(entry->kind)) {
        entry->count -= other->count;
        return entry->count == 0;
    }
    if (entry->kind->type == MESOS__V1__VALUE__TYPE__SCALAR) {
        entry->scalar -= other->scalar;
    } else if (entry->kind->type == MESOS__V1__VALUE__TYPE__RANGES) {
        struct ranges *rest = ranges_difference(entry->ranges, other->ranges);
        ranges_drop(entry->ranges);
        entry->ranges = rest;
    } else {
        struct text_set *rest = text_set_difference(entry->set, other->set);
        text_set_drop(entry->set);
        entry->set = rest;
    }
    return resource_entry_is_empty(entry);
}

// ---- lifetime ----

void resources_init(struct resources *r)
{
    r->count = 0;
    r->capacity = RESOURCES_INLINE;
    r->sharers = 0;
    r->entries = r->few;
}

void resources_clear(struct resources *r)
{
    CHECK(r->sharers == 0);
    for (uint32_t i = 0; i < r->count; i++)
        entry_drop(&r->entries[i]);
    if (r->entries != r->few)
        mem_free(r->entries);
    resources_init(r);
}

struct resources *resources_new(void)
{
    CHECK_NOT_ON_WORKER();
    struct resources *r = mem_alloc(sizeof(*r));
    resources_init(r);
    return r;
}

struct resources *resources_free(struct resources *r)
{
    if (r != NULL) {
        resources_clear(r);
        mem_free(r);
    }
    return NULL;
}

void resources_free_at(struct resources **r)
{
    resources_free(*r);
}

static void reserve(struct resources *r, uint32_t count)
{
    CHECK(r->sharers == 0);
    if (count <= r->capacity)
        return;
    uint32_t capacity = r->capacity * 2 > count ? r->capacity * 2 : count;
    if (r->entries == r->few) {
        r->entries = mem_alloc(capacity * sizeof(r->entries[0]));
        memcpy(r->entries, r->few, r->count * sizeof(r->entries[0]));
    } else {
        r->entries = mem_realloc_array(r->entries, capacity, sizeof(r->entries[0]));
    }
    r->capacity = capacity;
}

static void append(struct resources *r, const struct resource_entry *entry)
{
    reserve(r, r->count + 1);
    r->entries[r->count++] = *entry;
    entry_hold(entry);
}

// No two entries of `r` match, so the kept ones need no search for a match.
struct resources *resources_filter(const struct resources *r,
                                   bool (*wanted)(const struct resource_entry *entry,
                                                  const void *ctx),
                                   const void *ctx)
{
    struct resources *kept = resources_new();
    for (uint32_t i = 0; i < r->count; i++)
        if (wanted(&r->entries[i], ctx))
            append(kept, &r->entries[i]);
    return kept;
}

void resources_assign(struct resources *r, const struct resources *other)
{
    CHECK(r != other && r->sharers == 0);
    for (uint32_t i = 0; i < r->count; i++)
        entry_drop(&r->entries[i]);
    r->count = 0;
    reserve(r, other->count);
    memcpy(r->entries, other->entries, other->count * sizeof(r->entries[0]));
    r->count = other->count;
    for (uint32_t i = 0; i < r->count; i++)
        entry_hold(&r->entries[i]);
}

struct resources *resources_copy(const struct resources *r)
{
    struct resources *copy = resources_new();
    resources_assign(copy, r);
    return copy;
}

// ---- sharing ----

// A cache of recently shared resources, by hash. It holds no references.
enum { SHARED_PLACES = 64 };
static struct resources *shared[SHARED_PLACES];

static struct resources **shared_place(const struct resources *r)
{
    return &shared[resources_hash(r) % SHARED_PLACES];
}

const struct resources *resources_share(struct resources *r)
{
    CHECK(r->sharers == 0);
    struct resources **place = shared_place(r);
    if (*place != NULL && resources_is_same(*place, r))
        resources_free(r);
    else
        *place = r;
    (*place)->sharers++;
    return *place;
}

const struct resources *resources_share_copy(const struct resources *r)
{
    if (r->sharers == 0)
        return resources_share(resources_copy(r));
    ((struct resources *)(uintptr_t)r)->sharers++;
    return r;
}

const struct resources *resources_unshare(const struct resources *shared_one)
{
    struct resources *r = (struct resources *)(uintptr_t)shared_one;
    if (r == NULL)
        return NULL;
    CHECK(r->sharers > 0);
    if (--r->sharers == 0) {
        struct resources **place = shared_place(r);
        *place = *place == r ? NULL : *place;
        resources_free(r);
    }
    return NULL;
}

// ---- arithmetic ----

static inline void add_entry_at(struct resources *r, const struct resource_entry *entry,
                                uint32_t *cursor)
{
    struct resource_entry *same = find(r, entry, cursor);
    if (same != NULL)
        entry_add(same, entry);
    else
        append(r, entry);
}

void resources_add_entry(struct resources *r, const struct resource_entry *entry)
{
    uint32_t cursor = 0;
    if (!resource_entry_is_empty(entry))
        add_entry_at(r, entry, &cursor);
}

void resources_take_entry(struct resources *r, const struct resource_entry *entry)
{
    uint32_t cursor = 0;
    struct resource_entry *same = find(r, entry, &cursor);
    if (same == NULL && !resource_entry_is_empty(entry)) {
        reserve(r, r->count + 1);
        r->entries[r->count++] = *entry;
        return;
    }
    if (same != NULL)
        entry_add(same, entry);
    entry_drop(entry);
}

void resources_add(struct resources *r, const struct resources *other)
{
    CHECK(r->sharers == 0);
    uint32_t i = 0;
    uint32_t count = other->count; // `other` may be `r`: then each entry finds itself
    for (; i < count && i < r->count && is_twin(&r->entries[i], &other->entries[i]); i++)
        r->entries[i].scalar = scalar_add(r->entries[i].scalar, other->entries[i].scalar);
    for (uint32_t cursor = i; i < count; i++)
        add_entry_at(r, &other->entries[i], &cursor);
}

void resources_add_unallocated(struct resources *r, const struct resources *other)
{
    CHECK(r->sharers == 0);
    uint32_t cursor = 0;
    for (uint32_t i = 0; i < other->count; i++) {
        struct resource_entry entry = other->entries[i];
        entry.role = NULL;
        add_entry_at(r, &entry, &cursor);
    }
}

// Returns the entry's index, which the next entry has afterwards.
static uint32_t remove_entry(struct resources *r, struct resource_entry *entry)
{
    uint32_t at = (uint32_t)(entry - r->entries);
    entry_drop(entry);
    r->count--;
    memmove(entry, entry + 1, (r->count - at) * sizeof(*entry));
    return at;
}

// The fast path: subtracts the leading entries that are twins and leave a rest. Returns how many it
// handled.
static inline uint32_t subtract_twins(struct resources *r, const struct resources *other)
{
    uint32_t i = 0;
    for (; i < other->count && i < r->count && is_twin(&r->entries[i], &other->entries[i]) &&
           r->entries[i].scalar > other->entries[i].scalar;
         i++) {
        r->entries[i].scalar -= other->entries[i].scalar;
    }
    return i;
}

void resources_subtract(struct resources *r, const struct resources *other)
{
    CHECK(r->sharers == 0);
    if (r == other) {
        for (uint32_t i = 0; i < r->count; i++)
            entry_drop(&r->entries[i]);
        r->count = 0;
        return;
    }
    uint32_t cursor = subtract_twins(r, other);
    for (uint32_t i = cursor; i < other->count; i++) {
        struct resource_entry *entry = find(r, &other->entries[i], &cursor);
        CHECK(entry != NULL && entry_contains(entry, &other->entries[i]));
        if (entry_subtract(entry, &other->entries[i]))
            cursor = remove_entry(r, entry);
    }
}

void resources_subtract_available(struct resources *r, const struct resources *other)
{
    CHECK(r != other && r->sharers == 0);
    uint32_t cursor = subtract_twins(r, other);
    for (uint32_t i = cursor; i < other->count; i++) {
        struct resource_entry *entry = find(r, &other->entries[i], &cursor);
        if (entry == NULL)
            continue;
        struct resource_entry part = other->entries[i];
        if (resource_kind_is_indivisible(entry->kind) && part.count > entry->count) {
            part.count = entry->count;
        } else if (part.kind->type == MESOS__V1__VALUE__TYPE__SCALAR &&
                   !resource_kind_is_indivisible(entry->kind) && part.scalar > entry->scalar) {
            part.scalar = entry->scalar;
        }
        if (entry_subtract(entry, &part))
            cursor = remove_entry(r, entry);
    }
}

bool resources_is_empty(const struct resources *r)
{
    return r->count == 0;
}

bool resources_has_shared(const struct resources *r)
{
    for (uint32_t i = 0; i < r->count; i++)
        if (r->entries[i].kind->shared)
            return true;
    return false;
}

bool resources_has_reserved(const struct resources *r)
{
    for (uint32_t i = 0; i < r->count; i++)
        if (r->entries[i].kind->role != NULL)
            return true;
    return false;
}

bool resources_contains(const struct resources *r, const struct resources *part)
{
    uint32_t i = 0;
    while (i < part->count && i < r->count && is_twin(&r->entries[i], &part->entries[i]) &&
           r->entries[i].scalar >= part->entries[i].scalar) {
        i++;
    }
    for (uint32_t cursor = i; i < part->count; i++) {
        const struct resource_entry *entry = find(r, &part->entries[i], &cursor);
        if (entry == NULL || !entry_contains(entry, &part->entries[i]))
            return false;
    }
    return true;
}

bool resources_covers(const struct resources *r, const struct resources *part)
{
    uint32_t cursor = 0;
    for (uint32_t i = 0; i < part->count; i++) {
        const struct resource_entry *entry = find(r, &part->entries[i], &cursor);
        if (entry == NULL || !(entry->kind->shared || entry_contains(entry, &part->entries[i])))
            return false;
    }
    return true;
}

bool resources_is_equal(const struct resources *a, const struct resources *b)
{
    return a->count == b->count && resources_contains(a, b) && resources_contains(b, a);
}

bool resources_is_same(const struct resources *a, const struct resources *b)
{
    if (a->count != b->count)
        return false;
    for (uint32_t i = 0; i < a->count; i++) {
        const struct resource_entry *x = &a->entries[i], *y = &b->entries[i];
        if (is_twin(x, y) ? x->scalar != y->scalar
                          : x->kind != y->kind || x->role != y->role || x->count != y->count ||
                                !has_same_amount(x, y))
            return false;
    }
    return true;
}

uint32_t resources_hash(const struct resources *r)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = r->count;
    for (uint32_t i = 0; i < r->count; i++) {
        const struct resource_entry *entry = &r->entries[i];
        hash = (hash ^ (uintptr_t)entry->kind) * odd;
        hash = (hash ^ (uintptr_t)entry->role) * odd;
        if (entry->kind->type == MESOS__V1__VALUE__TYPE__SCALAR)
            hash = (hash ^ (uint64_t)entry->scalar) * odd;
    }
    return (uint32_t)(hash >> 32);
}

// ---- allocation ----

static bool has_one_allocation(const struct resources *r)
{
    for (uint32_t i = 1; i < r->count; i++)
        if (r->entries[i].role != r->entries[0].role)
            return false;
    return true;
}

void resources_set_role(struct resources *r, struct intern *role)
{
    for (uint32_t i = 0; i < r->count; i++) {
        CHECK(r->entries[i].role == NULL);
        r->entries[i].role = intern_hold(role);
    }
}

void resources_unallocate(struct resources *r)
{
    CHECK(r->sharers == 0);
    if (has_one_allocation(r)) {
        for (uint32_t i = 0; i < r->count; i++)
            r->entries[i].role = intern_drop(r->entries[i].role);
        return;
    }
    // Entries that differed only in their allocation must merge.
    AUTO_RESOURCES struct resources *merged = resources_new();
    resources_add_unallocated(merged, r);
    resources_assign(r, merged);
}

struct resources *resources_unallocated(const struct resources *r)
{
    struct resources *copy = resources_copy(r);
    resources_unallocate(copy);
    return copy;
}

// ---- sums ----

static int64_t sum_named(const struct resources *r, const char *name, bool firm, bool revocable)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < r->count; i++) {
        const struct resource_entry *entry = &r->entries[i];
        const struct resource_kind *kind = entry->kind;
        if (kind->type != MESOS__V1__VALUE__TYPE__SCALAR || kind->name[0] != name[0] ||
            !(kind->revocable ? revocable : firm) || strcmp(kind->name, name) != 0) {
            continue;
        }
        uint32_t times = kind->shared ? 1 : entry->count;
        for (uint32_t k = 0; k < times; k++)
            sum = scalar_add(sum, entry->scalar);
    }
    return sum;
}

int64_t resources_scalar_of(const struct resources *r, const char *name, bool revocable)
{
    return sum_named(r, name, !revocable, revocable);
}

int64_t resources_scalar(const struct resources *r, const char *name)
{
    return sum_named(r, name, true, true);
}

int64_t resources_sandbox_disk(const struct resources *r)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < r->count; i++) {
        const struct resource_kind *kind = r->entries[i].kind;
        const Mesos__V1__Resource__DiskInfo *disk = kind->message->disk;
        if (kind->type == MESOS__V1__VALUE__TYPE__SCALAR && strcmp(kind->name, "disk") == 0 &&
            (disk == NULL || disk->volume == NULL))
            sum = scalar_add(sum, r->entries[i].scalar);
    }
    return sum;
}

// Returns the index of `name`, or `count` if it is missing.
static size_t name_place(const char *const *names, size_t count, const char *name)
{
    size_t place = 0;
    while (place < count && strcmp(names[place], name) != 0)
        place++;
    return place;
}

bool resources_sum_scalars(const struct resources *r, const char *const *names, size_t count,
                           int64_t *ret_sums)
{
    memset(ret_sums, 0, count * sizeof(*ret_sums));
    for (uint32_t i = 0; i < r->count; i++) {
        const struct resource_entry *entry = &r->entries[i];
        size_t place = name_place(names, count, entry->kind->name);
        if (place == count || entry->kind->type != MESOS__V1__VALUE__TYPE__SCALAR ||
            entry->kind->revocable || entry->count > 1) {
            return false;
        }
        ret_sums[place] = scalar_add(ret_sums[place], entry->scalar);
    }
    return true;
}

const char *resources_role(const struct resources *r)
{
    return r->count > 0 && r->entries[0].role != NULL ? r->entries[0].role->text : NULL;
}

size_t resources_scalar_names(const struct resources *r, struct arena *arena, const char ***ret)
{
    const char **names = arena_calloc(arena, r->count + 1, sizeof(names[0]));
    size_t count = 0;
    for (uint32_t i = 0; i < r->count; i++) {
        const struct resource_kind *kind = r->entries[i].kind;
        if (kind->type == MESOS__V1__VALUE__TYPE__SCALAR &&
            name_place(names, count, kind->name) == count)
            names[count++] = arena_strdup(arena, kind->name);
    }
    *ret = names;
    return count;
}

size_t resources_reserved_roles(const struct resources *r, struct arena *arena,
                                const char ***ret_roles)
{
    const char **roles = arena_calloc(arena, r->count + 1, sizeof(roles[0]));
    size_t count = 0;
    for (uint32_t i = 0; i < r->count; i++) {
        const struct intern *role = r->entries[i].kind->role;
        if (role != NULL && name_place(roles, count, role->text) == count)
            roles[count++] = arena_strdup(arena, role->text);
    }
    *ret_roles = roles;
    return count;
}

// ---- one by one ----

size_t resources_count(const struct resources *r)
{
    return r->count;
}

int64_t resource_entry_count_members(const struct resource_entry *entry)
{
    if (entry->kind->type == MESOS__V1__VALUE__TYPE__SET)
        return (int64_t)entry->set->count * 1000;
    int64_t sum = 0;
    for (uint32_t i = 0; i < entry->ranges->count; i++) {
        uint64_t more = entry->ranges->items[i].end - entry->ranges->items[i].begin;
        sum = more < SCALAR_MAX / 1000 ? scalar_add(sum, (int64_t)(more + 1) * 1000) : SCALAR_MAX;
    }
    return sum;
}

struct resource_amount resources_amount(const struct resources *r, size_t i)
{
    CHECK(i < r->count);
    const struct resource_entry *entry = &r->entries[i];
    const struct resource_kind *kind = entry->kind;
    struct resource_amount amount = {
        .name = kind->name,
        .allocated = entry->role != NULL ? entry->role->text : NULL,
        .reserved = kind->role != NULL ? kind->role->text : NULL,
    };
    int64_t one = kind->type == MESOS__V1__VALUE__TYPE__SCALAR
                      ? entry->scalar
                      : resource_entry_count_members(entry);
    uint32_t times = kind->shared ? 1 : entry->count;
    for (uint32_t k = 0; k < times; k++)
        amount.amount = scalar_add(amount.amount, one);
    return amount;
}
