// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/app_limits.h"

#include "auth/roster.h"
#include "marathon/agents/nodes.h"
#include "marathon/apps/group.h"
#include "marathon/definition/id.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/runtime.h"
#include "marathon/state/asker.h"
#include "marathon/state/owner_limits.h"

// ---- before a request is read ----

// Sums the apps of all owners for whom the member acts, since the request's owner is not known yet.
static void sum_askers_apps(const struct rest_call *c, int64_t *ret_count, int64_t *ret_size)
{
    *ret_count = *ret_size = 0;
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (!asker_owns(c, app_user(app)))
            continue;
        ++*ret_count;
        *ret_size += (int64_t)app->current.stored_size;
    }
}

bool app_limits_check_body(struct rest_call *c)
{
    enum { LOOSENESS = 4 }; // a body may have indentation, and the status that a GET has shown
    int64_t count, size, least = (int64_t)c->request->size / LOOSENESS;
    if (!asker_is_member(c) || least <= c->marathon->limits->most[LIMIT_DEFINITIONS])
        return true;
    sum_askers_apps(c, &count, &size);
    return least <= size || owner_limit_check(c->marathon, LIMIT_DEFINITIONS, asker_member(c), 0,
                                              (int64_t)c->request->size, c->answer);
}

bool app_limits_check_count(struct rest_call *c, size_t count)
{
    int64_t present, size;
    if (!asker_is_member(c) || (int64_t)count <= c->marathon->limits->most[LIMIT_APPS])
        return true;
    sum_askers_apps(c, &present, &size);
    return owner_limit_check(c->marathon, LIMIT_APPS, asker_member(c), present, (int64_t)count,
                             c->answer);
}

// ---- counting ----

// Returns the most instances that the app can get without another request.
static int64_t count_instances(const struct marathon *m, const Marathon__App *app)
{
    int64_t most = rollout_is_daemon(app) ? (int64_t)nodes_all(m)->count
                                          : WIRE_GET(app->autoscale, max_instances);
    return app->instances > most ? app->instances : most;
}

static void count_app(const struct marathon *m, struct owner_tally *tally, const char *owner,
                      const Marathon__App *app, size_t size)
{
    tally->of[LIMIT_CLUSTER_ROUTES] += (int64_t)app->n_ingress;
    if (!text_is_equal(definition_user(app), owner))
        return;
    tally->of[LIMIT_APPS]++;
    tally->of[LIMIT_INSTANCES] += count_instances(m, app);
    tally->of[LIMIT_DEFINITIONS] += (int64_t)size;
    tally->of[LIMIT_ROUTES] += (int64_t)app->n_ingress;
    tally->of[LIMIT_SERVICE_PORTS] += (int64_t)definition_port_count(app);
    if (runtime_publishes(app->container))
        WIRE_FOREACH (app->container, port_mappings, one)
            tally->of[LIMIT_PUBLISHED_PORTS] += one->host_port > 0 || one->has_published_port;
    owner_tally_names(tally, app->container, WIRE_GET(app->container, volumes),
                      WIRE_GET(app->container, n_volumes));
}

static void count_apps(const struct marathon *m, const struct change_set *set,
                       struct owner_tally *before, struct owner_tally *after)
{
    struct map changed = MAP_INIT;
    for (size_t i = 0; i < set->count; i++) {
        const struct change *change = &set->changes[i];
        const struct app *app = app_find(m, change->id);
        map_put(&changed, change->id, &changed);
        if (change->definition == NULL)
            continue;
        bool is_same = app != NULL && !change->sets_definition; // so it keeps its stored size
        count_app(m, after, set->owner, change->definition,
                  is_same ? app->current.stored_size
                          : strlen(definition_store(set->arena, change->definition)));
    }
    MAP_FOREACH (&m->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (app->is_removed)
            continue;
        count_app(m, before, set->owner, app->current.definition, app->current.stored_size);
        if (!map_has(&changed, app->id))
            count_app(m, after, set->owner, app->current.definition, app->current.stored_size);
    }
    map_free(&changed);
}

static void count_group(struct owner_tally *tally, const char *dependencies)
{
    tally->of[LIMIT_GROUPS]++;
    tally->of[LIMIT_DEFINITIONS] += (int64_t)(strlen(dependencies) - strlen("[]"));
}

// Finds the groups from `id` upward that the change creates, or gives other dependencies.
static void find_new_groups(const struct marathon *m, const struct change_set *set, const char *id,
                            struct map *found)
{
    for (; strcmp(id, "/") != 0; id = id_parent(set->arena, id)) {
        const struct app_group *group = map_get(&m->apps->groups, id);
        const char *next = set->groups != NULL ? map_get(set->groups, id) : NULL;
        if (group == NULL || (next != NULL && strcmp(next, group->dependencies) != 0))
            map_put(found, id, TEXT(next != NULL ? next : "[]"));
    }
}

static void count_groups(const struct marathon *m, struct change_set *set,
                         struct owner_tally *before, struct owner_tally *after)
{
    struct map found = MAP_INIT; // id -> its future dependencies
    for (size_t i = 0; i < set->count; i++)
        if (set->changes[i].definition != NULL)
            find_new_groups(m, set, id_parent(set->arena, set->changes[i].id), &found);
    if (set->groups != NULL)
        MAP_FOREACH (set->groups, entry)
            find_new_groups(m, set, entry->key, &found);
    set->new_groups = doc_list(set->arena);
    MAP_FOREACH (&found, entry) {
        count_group(after, entry->value);
        json_tree_add(set->new_groups, doc_text(set->arena, arena_strdup(set->arena, entry->key)));
    }
    MAP_FOREACH (&m->apps->groups, entry) {
        const struct app_group *group = entry->value;
        if (!text_is_equal(group->owner, set->owner))
            continue;
        count_group(before, group->dependencies);
        if (!map_has(&found, group->id))
            count_group(after, group->dependencies);
    }
    map_free(&found);
}

// ---- a change ----

// A rollback returns what the owner had, so it may pass her limits. Beyond twice a limit it may add
// only a tenth of the limit, or she could grow quickly by taking deletions back.
static void excuse_rollback(const struct marathon *m, const struct owner_tally *before,
                            struct owner_tally *after)
{
    for (size_t kind = 0; kind < LIMIT_COUNT; kind++) {
        int64_t most = m->limits->most[kind];
        if (!m->limits->is_standard || after->of[kind] / 2 <= most ||
            after->of[kind] - before->of[kind] <= most / 10)
            after->of[kind] = 0;
    }
}

bool app_limits_check(const struct marathon *m, struct change_set *set,
                      struct marathon_answer *answer)
{
    const char *owner = change_find_owner(m, set);
    bool is_members_rollback = set->undone != NULL && !set->is_admins_rollback && owner != NULL &&
                               m->options.roster != NULL &&
                               roster_is_members_owner(m->options.roster, owner);
    if (owner == NULL || (set->member == NULL && !is_members_rollback))
        return true;
    struct owner_tally before = {0}, after = {0};
    set->owner = arena_strdup(set->arena, owner);
    count_apps(m, set, &before, &after);
    count_groups(m, set, &before, &after);
    if (is_members_rollback)
        excuse_rollback(m, &before, &after);
    bool is_good = owner_tally_check(m, owner, &before, &after, answer);
    owner_tally_free(&before);
    owner_tally_free(&after);
    return is_good;
}

// ---- earlier versions ----

// Drops the versions that were replaced longest ago, so that the last changes can be rolled back.
static void trim_history(struct marathon *m, const struct change_set *set)
{
    AUTO_FREE struct app **own = mem_calloc(m->apps->by_id.count + 1, sizeof(*own));
    size_t count = 0;
    int64_t excess = -m->limits->most[LIMIT_HISTORY];
    MAP_FOREACH (&m->apps->by_id, entry) {
        struct app *app = entry->value;
        if (!text_is_equal(app_user(app), set->owner))
            continue;
        own[count++] = app;
        for (size_t i = 0; i + 1 < app->version_count; i++)
            excess += (int64_t)strlen(app->versions[i].text);
    }
    while (excess > 0) {
        struct app *oldest = NULL;
        for (size_t i = 0; i < count; i++)
            if (own[i]->version_count > 1 &&
                (oldest == NULL || own[i]->versions[1].time < oldest->versions[1].time))
                oldest = own[i];
        excess -= (int64_t)app_drop_version(oldest, 0);
    }
}

void app_limits_charge(struct marathon *m, const struct change_set *set)
{
    if (set->owner == NULL)
        return;
    JSON_TREE_FOREACH (set->new_groups, one)
        group_set_owner(m, group_add(m, one->text), set->owner);
    if (m->limits->most[LIMIT_HISTORY] != LIMIT_NONE)
        trim_history(m, set);
}
