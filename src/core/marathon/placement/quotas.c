// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/quotas.h"

#include <string.h>

#include "marathon/instances/instance.h"

// A reservation counts for its role whether or not a task uses it.
struct map quotas_sum_own(const struct marathon *m, struct arena *arena)
{
    struct map own = MAP_INIT;
    MAP_FOREACH (instances_all(m), entry) {
        const struct instance *i = entry->value;
        if (i->entry == NULL || i->tenant == TENANT_RESERVED)
            continue;
        struct amounts *sum = map_get(&own, i->app->current.spec.role);
        if (sum == NULL) {
            sum = arena_zalloc(arena, sizeof(*sum));
            map_put(&own, i->app->current.spec.role, sum);
        }
        *sum = amounts_sum(*sum, i->held);
    }
    return own;
}

struct amounts quotas_find_own(const struct map *own, const char *role)
{
    struct amounts sum = {0};
    MAP_FOREACH (own, entry)
        if (room_is_in(entry->key, role))
            sum = amounts_sum(sum, *(const struct amounts *)entry->value);
    return sum;
}

void quotas_free(struct marathon *m)
{
    if (m->quotas != NULL)
        arena_free(m->quotas->arena);
    m->quotas = NULL;
}

void quotas_take(struct marathon *m, const struct room *room)
{
    quotas_free(m);
    struct arena *arena = arena_new(0, 0);
    struct quotas *q = m->quotas = arena_alloc(arena, sizeof(*q));
    *q = (struct quotas){.arena = arena, .told_at = m->now.mono};
    if (room == NULL)
        return;
    q->limits = arena_calloc(arena, room->limit_count + 1, sizeof(*q->limits));
    for (size_t i = 0; i < room->limit_count; i++) {
        struct room_limit limit = room->limits[i];
        limit.role = arena_strdup(arena, limit.role);
        q->limits[q->limit_count++] = limit;
    }
    q->owed = arena_calloc(arena, room->role_count + 1, sizeof(*q->owed));
    for (size_t i = 0; i < room->role_count; i++) {
        struct room_role role = room->roles[i];
        if (strchr(role.name, '/') != NULL || amounts_are_zero(room_lack(&role)))
            continue;
        role.name = arena_strdup(arena, role.name);
        q->owed[q->owed_count++] = role;
    }
    if (q->limit_count == 0)
        return;
    struct map own = quotas_sum_own(m, arena);
    for (size_t i = 0; i < q->limit_count; i++)
        q->limits[i].held =
            amounts_rest(q->limits[i].held, quotas_find_own(&own, q->limits[i].role));
    map_free(&own);
}
