// SPDX-License-Identifier: Apache-2.0
//
// Prepares a change of definitions: orders the apps by their dependencies, assigns service ports,
// and decides what happens to each app.

#include <errno.h>
#include <string.h>

#include "base/codes.h"
#include "marathon/apps/autoscale.h"
#include "marathon/apps/change.h"
#include "marathon/apps/group.h"
#include "marathon/apps/image_volumes.h"
#include "marathon/apps/service_changes.h"
#include "marathon/definition/id.h"
#include "marathon/definition/rollout.h"
#include "marathon/instances/digests.h"
#include "marathon/volumes/reservation.h"

// ---- the order ----

enum { DEPTH_MAX = 1000, UNDER_WAY = -1 };

// The graph of dependencies, as it will be after the change.
struct graph {
    const struct marathon *marathon;
    const struct change_set *set;
    struct map changes; // id -> struct change
    struct map depths;  // id of an app or a group -> its depth + 1, or UNDER_WAY
    struct map bases;   // id of a group -> the depth of its dependencies + 1, or UNDER_WAY
};

static const Marathon__App *definition_of(const struct graph *g, const char *id)
{
    const struct change *change = map_get(&g->changes, id);
    const struct app *app = app_find(g->marathon, id);
    return change != NULL ? change->definition : app != NULL ? app->current.definition : NULL;
}

// Returns the length of the longest chain of dependencies that ends at the app, or -1 for a cycle.
static int find_depth(struct graph *g, const char *id, unsigned level);

static int deeper(int a, int b)
{
    return a < 0 || b < 0 ? -1 : a > b ? a : b;
}

static int find_depth_of_group(struct graph *g, const char *id, unsigned level)
{
    intptr_t known = (intptr_t)map_get(&g->depths, id);
    int deepest = 0;
    if (known != 0)
        return known == UNDER_WAY ? -1 : (int)known - 1;
    map_put(&g->depths, id, (void *)(intptr_t)UNDER_WAY);
    MAP_FOREACH (&g->marathon->apps->by_id, entry)
        if (deepest >= 0 && id_is_in(entry->key, id))
            deepest = deeper(deepest, find_depth(g, entry->key, level));
    MAP_FOREACH (&g->changes, entry)
        if (deepest >= 0 && id_is_in(entry->key, id))
            deepest = deeper(deepest, find_depth(g, entry->key, level));
    map_put(&g->depths, id, (void *)(intptr_t)(deepest + 1));
    return deepest;
}

// Returns the depth of a dependency. `id` is an app, or a group that stands for all its apps.
static int look_at(struct graph *g, const char *id, const char *asker, unsigned level)
{
    if (definition_of(g, id) != NULL)
        return find_depth(g, id, level + 1);
    return id_is_in(asker, id) ? 0 : find_depth_of_group(g, id, level + 1);
}

// Returns the depth of the dependencies of a group and its ancestors. They apply to all its apps.
static int find_base(struct graph *g, const char *id, unsigned level)
{
    const struct app_group *group = map_get(&g->marathon->apps->groups, id);
    const char *text = g->set->groups != NULL ? map_get(g->set->groups, id) : NULL;
    intptr_t known = (intptr_t)map_get(&g->bases, id);
    if (known != 0 || strcmp(id, "/") == 0)
        return known == UNDER_WAY ? -1 : known > 0 ? (int)known - 1 : 0;
    map_put(&g->bases, id, (void *)(intptr_t)UNDER_WAY);
    int deepest = find_base(g, id_parent(g->set->arena, id), level);
    text = text != NULL ? text : group != NULL ? group->dependencies : "[]";
    const struct json_tree *dependencies = doc_parse(g->set->arena, text);
    for (const struct json_tree *one = WIRE_GET(dependencies, first); one != NULL && deepest >= 0;
         one = one->next)
        deepest = deeper(deepest, look_at(g, one->text, id, level));
    map_put(&g->bases, id, (void *)(intptr_t)(deepest + 1));
    return deepest;
}

static int find_depth(struct graph *g, const char *id, unsigned level)
{
    intptr_t known = (intptr_t)map_get(&g->depths, id);
    const Marathon__App *definition = definition_of(g, id);
    if (definition == NULL)
        return 0; // the app is removed; `known` would describe an empty group
    if (known == UNDER_WAY || level > DEPTH_MAX)
        return -1;
    if (known > 0)
        return (int)known;
    map_put(&g->depths, id, (void *)(intptr_t)UNDER_WAY);
    int deepest = find_base(g, id_parent(g->set->arena, id), level);
    for (size_t i = 0; i < definition->n_dependencies && deepest >= 0; i++)
        deepest = deeper(deepest, look_at(g, definition->dependencies[i], id, level));
    if (deepest < 0)
        return deepest;
    map_put(&g->depths, id, (void *)(intptr_t)(deepest + 1));
    return deepest + 1;
}

// ---- relative dependencies ----

static bool will_exist(const struct graph *g, const char *id)
{
    return definition_of(g, id) != NULL || map_has(&g->marathon->apps->groups, id) ||
           (g->set->groups != NULL && map_has(g->set->groups, id));
}

// A relative id starts at the app's group. If nothing is there, it is tried as Marathon's releases
// read it: from the app itself ("../db", up to 1.4), and from the root ("shop/db").
static void find_dependencies(const struct graph *g, const struct change *change)
{
    const char *const bases[] = {change->id, "/"};
    if (change->definition->n_dependencies == 0)
        return;
    char **ids = change->definition->dependencies, **end = ids + change->definition->n_dependencies;
    for (const struct json_tree *given = change->dependencies->first; given != NULL && ids < end;
         given = given->next) {
        const char *id;
        for (size_t i = 0; i < ARRAY_COUNT(bases) && !will_exist(g, *ids); i++)
            if (id_resolve(g->set->arena, bases[i], given->text, &id, NULL) == 0 &&
                will_exist(g, id) && !id_is_in(change->id, id))
                *ids = TEXT(id);
        ids++;
    }
}

// ---- ids that collide ----

static int check_group(const struct graph *g, const char *id, struct error *err)
{
    const Marathon__App *definition = definition_of(g, id);
    if (definition == NULL)
        return 0;
    return error_set(err, -EEXIST, "Groups and %s may not have the same identifier: '%s'",
                     definition_is_pod(definition) ? "Pods" : "Applications", id);
}

// Checks the ancestors of `id`, up to the first one in `seen`.
static int check_groups_around(const struct graph *g, const char *id, struct map *seen,
                               struct error *err)
{
    int r = 0;
    for (const char *at = id_parent(g->set->arena, id);
         r == 0 && strcmp(at, "/") != 0 && map_put(seen, at, seen) == NULL;
         at = id_parent(g->set->arena, at))
        r = check_group(g, at, err);
    return r;
}

// Checks that no group will share its id with an app or a pod. An app may replace an empty group.
static int check_places(const struct graph *g, struct change_set *set, struct error *err)
{
    const struct marathon *m = g->marathon;
    struct map seen = MAP_INIT;
    int r = 0;
    for (size_t i = 0; i < set->count && r == 0; i++) {
        if (set->changes[i].definition == NULL)
            continue;
        r = check_groups_around(g, set->changes[i].id, &seen, err);
        set->replaces_groups =
            set->replaces_groups || map_has(&m->apps->groups, set->changes[i].id);
    }
    if (set->groups != NULL) {
        MAP_FOREACH (set->groups, entry) {
            r = r == 0 ? check_group(g, entry->key, err) : r;
            r = r == 0 ? check_groups_around(g, entry->key, &seen, err) : r;
        }
    }
    if (set->replaces_groups)
        MAP_FOREACH (&m->apps->by_id, entry)
            if (r == 0 && definition_of(g, entry->key) != NULL)
                r = check_groups_around(g, entry->key, &seen, err);
    map_free(&seen);
    return r;
}

int plan_order(const struct marathon *m, struct change_set *set, struct error *err)
{
    struct graph g = {.marathon = m, .set = set};
    for (size_t i = 0; i < set->count; i++)
        map_put(&g.changes, set->changes[i].id, &set->changes[i]);
    for (size_t i = 0; i < set->count; i++)
        if (set->changes[i].dependencies != NULL)
            find_dependencies(&g, &set->changes[i]);
    int r = check_places(&g, set, err);
    for (size_t i = 0; i < set->count && r == 0; i++) {
        int depth = find_depth(&g, set->changes[i].id, 0);
        if (depth < 0)
            r = error_set(err, -EINVAL, "the dependencies of '%s' lead back to it",
                          set->changes[i].id);
        else
            set->changes[i].depth = (unsigned)depth;
    }
    map_free(&g.changes);
    map_free(&g.depths);
    map_free(&g.bases);
    return r;
}

// ---- service ports ----

enum { PORT_COUNT = 65536 };

// Assigns one app's service ports. All ports below *next are taken.
static int assign(const struct marathon *m, struct change *change, bool *is_taken, int32_t *next,
                  struct error *err)
{
    size_t count = definition_port_count(change->definition);
    const struct app *app = deployed_find(m, change->id);
    for (size_t index = 0; index < count; index++) {
        if (*definition_service_port(change->definition, index) != 0)
            continue;
        int32_t port = 0;
        if (app != NULL && index < app->current.spec.port_count)
            port = app->current.spec.ports[index].service_port; // prefer its former port
        bool is_free = port >= m->options.port_min && port <= m->options.port_max;
        for (size_t other = 0; is_free && other < count; other++)
            is_free = *definition_service_port(change->definition, other) != port;
        if (!is_free) {
            while (*next <= m->options.port_max && is_taken[*next])
                ++*next;
            if (*next > m->options.port_max)
                return error_set(err, -ENOSPC,
                                 "No service port is free between --local_port_min, %d, and "
                                 "--local_port_max, %d: widen that range, or give apps that need "
                                 "no port \"portDefinitions\": []",
                                 m->options.port_min, m->options.port_max);
            port = *next;
        }
        is_taken[port] = true;
        *definition_service_port(change->definition, index) = port;
    }
    return 0;
}

int plan_ports(const struct marathon *m, struct change_set *set, struct error *err)
{
    AUTO_FREE bool *is_taken = mem_calloc(PORT_COUNT, sizeof(bool));
    int32_t next = m->options.port_min;
    int r = 0;
    MAP_FOREACH (&m->apps->by_id, entry) {
        const struct app *app = entry->value;
        for (size_t i = 0; i < app->current.spec.port_count; i++)
            is_taken[app->current.spec.ports[i].service_port] = true;
    }
    for (size_t i = 0; i < set->count; i++) { // ports that are asked for by number come first
        const Marathon__App *definition = set->changes[i].definition;
        for (size_t at = 0; definition != NULL && at < definition_port_count(definition); at++)
            is_taken[*definition_service_port(definition, at)] = true;
    }
    for (size_t i = 0; i < set->count && r == 0; i++)
        if (set->changes[i].definition != NULL)
            r = assign(m, &set->changes[i], is_taken, &next, err);
    return r;
}

// Daemon apps and autoscaled apps count with their current number.
int plan_count(const struct marathon *m, const struct change_set *set, struct error *err)
{
    enum { TOTAL_MAX = 500000 }; // about half a gigabyte of memory
    int64_t before = 0, after = 0;
    MAP_FOREACH (&m->apps->by_id, entry) {
        const struct app *app = entry->value;
        before += app->is_removed ? 0 : app->current.spec.instances;
    }
    after = before;
    for (size_t i = 0; i < set->count; i++) {
        const struct app *app = app_find(m, set->changes[i].id);
        after -= app != NULL ? app->current.spec.instances : 0;
        if (set->changes[i].definition != NULL)
            after += set->changes[i].definition->instances;
    }
    return after <= TOTAL_MAX || after <= before
               ? 0
               : error_set(err, -EINVAL,
                           "All apps together would have %lld instances, and may have %d",
                           (long long)after, TOTAL_MAX);
}

void plan_daemons(const struct marathon *m, struct change_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        struct change *change = &set->changes[i];
        const struct app *app = app_find(m, change->id);
        if (app != NULL && app->current.spec.is_daemon && change->definition != NULL &&
            rollout_is_daemon(change->definition))
            change->definition->instances = app->current.spec.instances;
        else if (app != NULL && change->definition != NULL)
            autoscale_keep_number(app, change);
    }
}

// ---- what is to be done ----

bool plan_has_digest(const struct app *app, const struct change *change, int64_t configured_at)
{
    return change->digest == NULL || text_is_equal(change->digest, app_digest(app, configured_at));
}

int plan_keep_tasks(const struct marathon *m, const struct change_set *set, struct error *err)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct change *change = &set->changes[i];
        const struct app *app = app_find(m, change->id);
        const char *member = app != NULL && change->definition != NULL
                                 ? shape_find_difference(&shape_app, app->current.definition,
                                                         change->definition, true)
                                 : NULL;
        if (member == NULL && app != NULL &&
            !plan_has_digest(app, change, app->current.configured_at))
            member = "container";
        if (member != NULL)
            return error_tag(
                err, CODE_NEEDS_RESTART,
                error_set(err, -EINVAL,
                          "'%s' of app '%s' cannot change without a restart: ask without "
                          "restart=false",
                          member, change->id));
    }
    return 0;
}

int plan_keep_volumes(const struct marathon *m, const struct change_set *set, struct error *err)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct app *app = app_find(m, set->changes[i].id);
        const Marathon__App *definition = set->changes[i].definition;
        const char *what =
            app != NULL && definition != NULL ? reservation_find_difference(app, definition) : NULL;
        if (what != NULL && reservation_changes_user(app, definition))
            return error_set(
                err, -EINVAL,
                "'%s' has persistent volumes, whose files are its user's: in a secure "
                "cluster its 'user' cannot change. Define an app with another id for "
                "the other user, and copy the data as docs/troubleshooting/lost-state.md shows",
                app->id);
        if (what != NULL)
            return error_set(err, -EINVAL,
                             "'%s' has persistent volumes on agents, which its instances return "
                             "to: its %s cannot change",
                             app->id, what);
        int r = definition != NULL ? image_volumes_check(definition, err) : 0;
        if (r < 0)
            return r;
    }
    return 0;
}

bool plan_is_scaling_only(const Marathon__App *a, const Marathon__App *b)
{
    Marathon__App scaled = *a;
    scaled.instances = b->instances;
    return shape_find_difference(&shape_app, &scaled, b, false) == NULL;
}

// A cancelled deployment may have left outdated instances.
static bool has_outdated(const struct app *app)
{
    bool is_found = false;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        is_found = is_found || (!i->is_stopping && instance_is_outdated(i));
    return is_found;
}

void plan_set_number(Marathon__App *definition, int64_t count, struct arena *arena)
{
    struct problems problems = {.arena = arena};
    int64_t own = definition->instances;
    if (definition->run_once != NULL)
        return;
    definition->instances = count;
    definition_check_number(&problems, definition, NULL);
    if (problems.details != NULL)
        definition->instances = own;
}

// Plans the change of an app that exists and stays.
static void plan_update(const struct app *app, struct change *change, bool keeps_tasks)
{
    const struct deployed *own = deployed(app);
    bool is_same = plan_is_scaling_only(app->current.definition, change->definition) &&
                   plan_has_digest(app, change, app->current.configured_at);
    change->sets_number = change->definition->instances != app->current.spec.instances;
    bool must_repeat =
        once_state(app) == ONCE_FAILED || (once_is_stale(app) && !change->skips_step);
    change->is_restart |= must_repeat && !change->is_scaling && !keeps_tasks;
    keeps_tasks |= !is_same && service_change_keeps_tasks(app, change);
    change->type = PLAN_RESTART;
    if (change->is_restart || change->stored != NULL || (!is_same && !keeps_tasks))
        return;
    // A replacement that is half done goes on, with the instances that it has so far. A change
    // without a restart takes it over from its deployment. The same definition resumes a stopped
    // one.
    bool may_go_on =
        is_same ? own->change == NULL && !keeps_tasks && !change->is_scaling : own->change != NULL;
    if (may_go_on && (own->former != NULL || has_outdated(app))) {
        change->configured_at = app->current.configured_at;
        return;
    }
    change->sets_definition = !is_same;
    change->type = !is_same || change->sets_number ? PLAN_SCALE : PLAN_NONE;
}

// A forced change of a stack also takes over the unchanged apps that an earlier deployment has not
// finished. One deployment then has all that is left to do, in the order of the dependencies.
static void take_over(const struct app *app, struct change *change)
{
    const struct deployed *own = deployed(app);
    if (change->is_scaling || own->change == NULL || !definition_is_of_stack(change->definition))
        return;
    if (own->plan != PLAN_NONE && own->change->action->is_done)
        return;
    change->sets_definition = change->sets_number = true;
    change->configured_at = app->current.configured_at;
    // Only a restart gives its instances a trial, so one that crashes must not end it as a scaling.
    bool is_restart = own->plan == PLAN_RESTART || own->former != NULL || has_outdated(app);
    change->type = is_restart ? PLAN_RESTART : PLAN_SCALE;
}

void plan_changes(const struct marathon *m, struct change_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        struct change *change = &set->changes[i];
        const struct app *app = deployed_find(m, change->id);
        bool has_instances = app != NULL && app->instance_count > 0;
        bool has_steps = change->stored != NULL && json_tree_has(change->stored, "former");
        change->is_pod = change->definition != NULL ? definition_is_pod(change->definition)
                                                    : app != NULL && app->current.spec.is_pod;
        change->sets_definition = change->sets_number = true;
        if (change->definition == NULL)
            change->type = app != NULL ? PLAN_STOP : PLAN_NONE;
        else if (app == NULL || app->is_removed)
            change->type = has_instances || has_steps ? PLAN_RESTART : PLAN_START;
        else
            plan_update(app, change, set->keeps_tasks);
        if (app != NULL && change->definition != NULL && !change->sets_definition &&
            set->is_forced && !set->keeps_tasks)
            take_over(app, change);
    }
}
