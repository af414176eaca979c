// SPDX-License-Identifier: Apache-2.0

#include "master/quantities.h"

#include <string.h>

#include "model/value.h"

static size_t find(const struct quantities *q, const char *name, bool *ret_is_there)
{
    size_t at = 0;
    while (at < q->count && strcmp(q->list[at].name, name) < 0)
        at++;
    *ret_is_there = at < q->count && strcmp(q->list[at].name, name) == 0;
    return at;
}

static int64_t quantities_get(const struct quantities *q, const char *name)
{
    bool is_there;
    size_t at = find(q, name, &is_there);
    return is_there ? q->list[at].amount : 0;
}

void quantities_add(struct quantities *q, const char *name, int64_t amount)
{
    bool is_there;
    size_t at = find(q, name, &is_there);
    if (is_there) {
        q->list[at].amount += amount;
        return;
    }
    if (q->count == q->capacity) {
        size_t capacity = q->capacity * 2 + 8;
        struct quantity *list = arena_calloc(q->arena, capacity, sizeof(*list));
        if (q->count > 0)
            memcpy(list, q->list, q->count * sizeof(*list));
        q->list = list;
        q->capacity = capacity;
    }
    memmove(&q->list[at + 1], &q->list[at], (q->count - at) * sizeof(*q->list));
    q->list[at] = (struct quantity){arena_strdup(q->arena, name), amount};
    q->count++;
}

void quantities_add_all(struct quantities *q, const struct quantities *other, int sign)
{
    for (size_t i = 0; i < other->count; i++)
        quantities_add(q, other->list[i].name, sign * other->list[i].amount);
}

void quantities_add_resources(struct quantities *q, const struct resources *r)
{
    for (size_t i = 0; i < resources_count(r); i++) {
        struct resource_amount entry = resources_amount(r, i);
        quantities_add(q, entry.name, entry.amount);
    }
}

// Adds the amount to the sums of the role and its ancestors.
static void add_to_branch(const struct map *sums, const char *role, const char *name,
                          int64_t amount)
{
    size_t size = strcspn(role, "/");
    for (;;) {
        struct quantities *q = map_get_n(sums, role, size);
        if (q != NULL)
            quantities_add(q, name, amount);
        if (role[size] == '\0')
            return;
        size += 1 + strcspn(role + size + 1, "/");
    }
}

void quantities_sum_allocated(const struct map *sums, const struct resources *r, int sign)
{
    for (size_t i = 0; i < resources_count(r); i++) {
        struct resource_amount entry = resources_amount(r, i);
        if (entry.allocated != NULL)
            add_to_branch(sums, entry.allocated, entry.name, sign * entry.amount);
    }
}

void quantities_sum_reserved(const struct map *sums, const struct resources *r, int sign)
{
    for (size_t i = 0; i < resources_count(r); i++) {
        struct resource_amount entry = resources_amount(r, i);
        if (entry.reserved != NULL)
            add_to_branch(sums, entry.reserved, entry.name, sign * entry.amount);
    }
}

bool quantities_contain(const struct quantities *whole, const struct quantities *part)
{
    for (size_t i = 0; i < part->count; i++)
        if (part->list[i].amount > quantities_get(whole, part->list[i].name))
            return false;
    return true;
}

bool quantities_are_within(const struct quantities *part, const struct quantities *limits)
{
    for (size_t i = 0; i < limits->count; i++)
        if (quantities_get(part, limits->list[i].name) > limits->list[i].amount)
            return false;
    return true;
}

const char *quantities_text(const struct quantities *q)
{
    AUTO_BUF struct buf out = BUF_INIT;
    for (size_t i = 0; i < q->count; i++) {
        if (q->list[i].amount == 0)
            continue;
        buf_printf(&out, "%s%s:", out.size > 0 ? "; " : "", q->list[i].name);
        scalar_put_text(q->list[i].amount, &out);
    }
    return arena_strdup(q->arena, out.size > 0 ? out.data : "{}");
}
