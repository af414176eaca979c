// SPDX-License-Identifier: Apache-2.0
//
// Tracks the *generation* of each node with persistent volumes: a number on its disk that the node
// advances every few seconds while it is registered. The node sends the number with its answers to
// pings, once the number is durable. So a reboot or a power cut never brings back a lower
// generation, but an earlier copy of the disk does.
//
// The generation is two more fields of the entries "agents/<id>" and "unreachable/<id>". The
// registry lags behind the leader's memory, since writes are limited.

#include <inttypes.h>
#include <string.h>

#include "master/internal.h"
#include "wire/raw.h"

#define WRITE_PAUSE_NS (100 * NS_PER_MS) // between two writes for any agents

enum {
    LAG_MIN_S = 60, // an entry may lag by this, or by a second for each node with volumes
    FIELD_VOLUMES_ID = 1001,
    FIELD_GENERATION = 1002,
};

struct generation {
    uint64_t volumes_id;
    uint64_t told, stored; // by the agent, and in the registry
    char agent_id[];
};

static const char *volumes_key(struct master *m, uint64_t volumes_id)
{
    return arena_printf(m->scratch, "%" PRIx64, volumes_id);
}

// Returns the record of the agent id that last had these volumes. Several ids may have had them.
static struct generation *find_holder(struct master *m, uint64_t volumes_id)
{
    return map_get(&m->generations_by_volumes, volumes_key(m, volumes_id));
}

static void drop_holder(struct master *m, const struct generation *g)
{
    if (find_holder(m, g->volumes_id) == g)
        map_remove(&m->generations_by_volumes, volumes_key(m, g->volumes_id));
}

static struct generation *get_record(struct master *m, const char *agent_id)
{
    struct generation *g = map_get(&m->generations, agent_id);
    if (g == NULL) {
        size_t size = strlen(agent_id) + 1;
        g = mem_zalloc(sizeof(*g) + size);
        memcpy(g->agent_id, agent_id, size);
        map_put(&m->generations, agent_id, g);
    }
    return g;
}

void master_generation_forget(struct master *m, const char *agent_id)
{
    struct generation *g = map_remove(&m->generations, agent_id);
    if (g != NULL)
        drop_holder(m, g);
    mem_free(g);
}

void master_generations_free(struct master *m)
{
    MAP_FOREACH (&m->generations, entry)
        mem_free(entry->value);
    map_free(&m->generations);
    map_free(&m->generations_by_volumes);
}

// ---- the registry ----

struct master_item master_generation_add(struct master *m, struct master_item item,
                                         const char *agent_id)
{
    struct generation *g = map_get(&m->generations, agent_id);
    if (g == NULL)
        return item;
    Meseta__Registry__Generation fields = MESETA__REGISTRY__GENERATION__INIT;
    fields.volumes_id = g->volumes_id;
    fields.generation = g->stored = g->told;
    const struct master_item tail = master_item_put(m, item.key, &fields.base);
    AUTO_BUF struct buf value = BUF_INIT;
    buf_append(&value, item.value, item.size);
    buf_append(&value, tail.value, tail.size);
    item.value = arena_dup(m->scratch, value.data, value.size);
    item.size = value.size;
    return item;
}

size_t master_generation_load(struct master *m, const char *agent_id, const void *value,
                              size_t size)
{
    const uint8_t *begin = value, *at = begin, *end = begin + size;
    struct wire_field first, second;
    for (const uint8_t *start = at; at < end && wire_take_field(&at, end, &first) == NULL;
         start = at) {
        if (first.id != FIELD_VOLUMES_ID || at == end ||
            wire_take_field(&at, end, &second) != NULL || second.id != FIELD_GENERATION)
            continue;
        struct generation *g = get_record(m, agent_id);
        drop_holder(m, g);
        g->volumes_id = first.number;
        g->told = g->stored = second.number;
        const struct generation *holder = find_holder(m, g->volumes_id);
        if (holder == NULL || holder->told < g->told)
            map_put(&m->generations_by_volumes, volumes_key(m, g->volumes_id), g);
        return (size_t)(start - begin);
    }
    return size;
}

static bool is_write_due(const struct master *m, const struct generation *g)
{
    uint64_t lag_max_s = m->generations.count > LAG_MIN_S ? m->generations.count : LAG_MIN_S;
    if (m->now.mono < m->next_generation_write)
        return false;
    return g->stored == 0 || g->told < g->stored || g->told - g->stored >= lag_max_s;
}

void master_generation_take(struct agent *a, uint64_t generation)
{
    struct master *m = a->master;
    if (generation == 0 || a->marking || map_has(&m->marking_gone, a->id))
        return;
    struct generation *g = get_record(m, a->id);
    if (g->volumes_id != a->volumes_id || find_holder(m, a->volumes_id) != g) {
        drop_holder(m, g);
        g->volumes_id = a->volumes_id;
        g->stored = 0;
        map_put(&m->generations_by_volumes, volumes_key(m, g->volumes_id), g);
    }
    g->told = generation;
    if (is_write_due(m, g) && master_registry_renew_agent(a))
        m->next_generation_write = m->now.mono + WRITE_PAUSE_NS;
}

// ---- questions ----

const char *master_generation_find_newer(struct master *m,
                                         const Meseta__Link__AgentDescription *description)
{
    if (description->generation == 0 || m->generations.count == 0)
        return NULL;
    // A copy from before the first volume shares only the id.
    const struct generation *g = find_holder(m, description->volumes_id);
    if (g == NULL && description->info->id != NULL) {
        const struct agent *original = master_agent(m, description->info->id->value);
        // At another address the copy gets an id of its own, and so cannot replace the original.
        if (original == NULL || !master_agent_is_elsewhere(original, description))
            g = map_get(&m->generations, description->info->id->value);
    }
    if (g == NULL || g->told <= description->generation)
        return NULL;
    // The node's own registration may arrive late, over a link that it has given up.
    const struct agent *a = master_agent(m, g->agent_id);
    return a != NULL && a->boot == description->boot ? NULL : g->agent_id;
}

const char *master_generation_find_holder(struct master *m, uint64_t volumes_id)
{
    const struct generation *holder = find_holder(m, volumes_id);
    return holder != NULL ? holder->agent_id : NULL;
}

const char *master_generation_find_successor(struct master *m, const char *agent_id)
{
    const struct generation *g = map_get(&m->generations, agent_id);
    const struct generation *holder = g != NULL ? find_holder(m, g->volumes_id) : NULL;
    return holder != NULL && holder != g ? holder->agent_id : NULL;
}
