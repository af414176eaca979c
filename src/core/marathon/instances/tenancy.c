// SPDX-License-Identifier: Apache-2.0
//
// Keeps the entries of the node table, and counts the service's own tasks in them.

#include <string.h>

#include "marathon/instances/fleet.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/node_table.h"
#include "marathon/instances/shared_gpus.h"
#include "model/gpu_share.h"

// What an instance holds by its definition.
struct footprint {
    struct amounts amounts;
    bool has_volumes;
};

// What one user holds of a shared GPU.
struct gpu_part {
    struct gpu_part *next; // of that user
    const struct node_entry *entry;
    const struct shared_gpu *gpu;
    int64_t taken;
};

struct tenancies {
    struct map gpu_parts; // user -> her first struct gpu_part
    struct map by_agent;  // id -> struct node_entry
    size_t task_count;
    // The earlier version of an app that was parsed last. An app's instances are read in a row.
    char *parsed_app; // NULL: none
    int64_t parsed_time;
    struct footprint parsed;
};

void tenancies_begin(struct marathon *m)
{
    m->fleet->tenancies = arena_zalloc(m->arena, sizeof(*m->fleet->tenancies));
}

static void remove_gpu(struct shared_gpu **at)
{
    struct shared_gpu *gpu = *at;
    *at = gpu->next;
    mem_free(gpu);
}

void tenancies_free(struct marathon *m)
{
    struct tenancies *all = m->fleet->tenancies;
    MAP_FOREACH (&all->by_agent, entry) {
        struct node_entry *t = entry->value;
        while (t->shared_gpus != NULL)
            remove_gpu(&t->shared_gpus);
        mem_free(t);
    }
    MAP_FOREACH (&all->gpu_parts, entry) {
        for (struct gpu_part *part = entry->value, *next; part != NULL; part = next) {
            next = part->next;
            mem_free(part);
        }
    }
    map_free(&all->gpu_parts);
    map_free(&all->by_agent);
    mem_free(all->parsed_app);
}

struct node_entry *node_table_find(const struct marathon *m, const char *agent_id)
{
    return map_get(&m->fleet->tenancies->by_agent, agent_id);
}

struct node_entry *node_table_get(struct marathon *m, const char *agent_id)
{
    struct node_entry *entry = node_table_find(m, agent_id);
    if (entry != NULL)
        return entry;
    entry = mem_zalloc(sizeof(*entry) + strlen(agent_id) + 1);
    memcpy(entry->id, agent_id, strlen(agent_id) + 1);
    list_init(&entry->tasks);
    list_init(&entry->absent);
    list_init(&entry->offers);
    list_init(&entry->holds);
    map_add_borrowed(&m->fleet->tenancies->by_agent, entry->id, entry);
    return entry;
}

void node_table_sweep(struct marathon *m)
{
    MAP_FOREACH (&m->fleet->tenancies->by_agent, at) {
        const struct node_entry *entry = at->value;
        if (entry->node == NULL && list_is_empty(&entry->tasks) && list_is_empty(&entry->absent) &&
            list_is_empty(&entry->offers) && list_is_empty(&entry->holds)) {
            mem_free(map_remove(&m->fleet->tenancies->by_agent, entry->id));
            m->fleet->swept_count++;
        }
    }
}

bool tenancies_exist(const struct marathon *m)
{
    return m->fleet->tenancies->task_count > 0;
}

bool instance_is_scavenger(const struct instance *i)
{
    return i->app->owner->is_scavenger != NULL && i->app->owner->is_scavenger(i);
}

const struct shared_gpu *tenancy_shared_gpus(const struct marathon *m, const char *agent_id)
{
    const struct node_entry *t = map_get(&m->fleet->tenancies->by_agent, agent_id);
    return t != NULL ? t->shared_gpus : NULL;
}

static struct gpu_part *parts_of(const struct marathon *m, const char *user)
{
    return map_get(&m->fleet->tenancies->gpu_parts, user);
}

int64_t tenancy_gpu_surcharge(const struct marathon *m, const char *user)
{
    int64_t sum = 0;
    for (const struct gpu_part *part = parts_of(m, user); part != NULL; part = part->next)
        sum += GPU_WHOLE - part->taken;
    return sum;
}

bool tenancy_user_is_on(const struct marathon *m, const char *user, const struct shared_gpu *gpu)
{
    const struct gpu_part *part = parts_of(m, user);
    while (part != NULL && part->gpu != gpu)
        part = part->next;
    return part != NULL;
}

bool tenancy_user_can_join(const struct marathon *m, const char *user, const char *agent_id,
                           int64_t size)
{
    for (const struct gpu_part *part = parts_of(m, user); part != NULL; part = part->next)
        if (part->gpu->taken + size <= GPU_WHOLE &&
            (agent_id == NULL || strcmp(agent_id, part->entry->id) == 0))
            return true;
    return false;
}

static void count_gpu_part(const struct node_entry *t, const struct shared_gpu *gpu,
                           const struct instance *i, int sign)
{
    const char *user = i->app->current.spec.user;
    if (user == NULL || instance_is_scavenger(i))
        return;
    struct map *all = &i->marathon->fleet->tenancies->gpu_parts;
    struct gpu_part *first = map_remove(all, user), **at = &first;
    while (*at != NULL && (*at)->gpu != gpu)
        at = &(*at)->next;
    if (*at == NULL) {
        *at = mem_alloc(sizeof(**at));
        **at = (struct gpu_part){.entry = t, .gpu = gpu};
    }
    struct gpu_part *part = *at;
    part->taken += sign * i->held.of[ROOM_GPUS];
    if (part->taken <= 0) {
        *at = part->next;
        mem_free(part);
    }
    if (first != NULL)
        map_put(all, user, first);
}

static void count_gpu_share(struct node_entry *t, const struct instance *i, int sign)
{
    struct shared_gpu **at = &t->shared_gpus;
    if (i->shared_gpu == 0 || i->held.of[ROOM_GPUS] == 0)
        return;
    while (*at != NULL && (*at)->id != i->shared_gpu)
        at = &(*at)->next;
    if (*at == NULL) {
        const char *role = i->app->current.spec.role;
        *at = mem_zalloc(sizeof(**at) + strlen(role) + 1);
        (*at)->id = i->shared_gpu;
        memcpy((*at)->role, role, strlen(role) + 1);
    }
    count_gpu_part(t, *at, i, sign);
    (*at)->taken += sign * i->held.of[ROOM_GPUS];
    if ((*at)->taken <= 0)
        remove_gpu(at);
}

void tenancy_release(struct instance *i)
{
    struct node_entry *t = TAKE_PTR(i->entry);
    list_remove(&i->on_node);
    if (t == NULL)
        return;
    t->app_count -= i->app->owner->has_replicas;
    t->exclusive_count -= i->app->is_exclusive;
    i->marathon->fleet->app_changes += i->app->owner->has_replicas;
    t->of[i->tenant] = amounts_rest(t->of[i->tenant], i->held);
    if (instance_is_scavenger(i))
        t->lent = amounts_rest(t->lent, i->held);
    count_gpu_share(t, i, -1);
    holding_count_task(i->app, i->held, -1);
    i->marathon->fleet->tenancies->task_count--;
}

static struct footprint footprint_of(const struct spec *spec)
{
    return (struct footprint){amounts_of_spec(spec), spec->volume_count > 0};
}

// If the instance's own version is no longer kept, the current one has to do.
static struct footprint find_footprint(const struct instance *i)
{
    struct tenancies *all = i->marathon->fleet->tenancies;
    const struct app *app = i->app;
    const struct kept_version *own =
        i->configured_at != app->current.configured_at ? app_version_at(app, i->version) : NULL;
    if (own == NULL)
        return footprint_of(&app->current.spec);
    if (own->time == all->parsed_time && text_is_equal(all->parsed_app, app->id))
        return all->parsed;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__App *definition = app_parse(own->text, arena);
    struct spec spec = {0};
    if (definition == NULL)
        return footprint_of(&app->current.spec);
    spec_read(arena, definition, &spec);
    mem_free(all->parsed_app);
    all->parsed_app = mem_strdup(app->id);
    all->parsed_time = own->time;
    all->parsed = footprint_of(&spec);
    spec_free(&spec);
    return all->parsed;
}

void tenancy_follow(struct instance *i)
{
    if (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE || i->agent_id == NULL) {
        tenancy_release(i);
        if (i->state == INSTANCE_UNREACHABLE && i->agent_id != NULL &&
            i->app->owner->has_replicas && i->app->current.spec.volume_count == 0)
            list_append(&node_table_get(i->marathon, i->agent_id)->absent, &i->on_node);
        return;
    }
    if (i->entry != NULL)
        return;
    struct node_entry *t = node_table_get(i->marathon, i->agent_id);
    list_remove(&i->on_node);
    list_append(&t->tasks, &i->on_node);
    const struct footprint footprint = find_footprint(i);
    i->entry = t;
    i->tenant = i->app->owner->is_planned ? TENANT_RUN : TENANT_APP;
    if (footprint.has_volumes)
        i->tenant = TENANT_RESERVED;
    i->held = footprint.amounts;
    t->of[i->tenant] = amounts_sum(t->of[i->tenant], i->held);
    if (instance_is_scavenger(i))
        t->lent = amounts_sum(t->lent, i->held);
    count_gpu_share(t, i, 1);
    t->app_count += i->app->owner->has_replicas;
    t->exclusive_count += i->app->is_exclusive;
    i->marathon->fleet->app_changes += i->app->owner->has_replicas;
    i->marathon->fleet->tenancies->task_count++;
    holding_count_task(i->app, i->held, 1);
}
