// SPDX-License-Identifier: Apache-2.0
//
// Turns a release into changes of its stack's services. Other apps of the group stay as they are.
// The change is always forced: it takes over what earlier deployments have left to do.

#include "base/codes.h"
#include "marathon/apps/app_limits.h"
#include "marathon/apps/group.h"
#include "marathon/apps/rest_change.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/definition/id.h"
#include "marathon/definition/runtime.h"
#include "marathon/stacks/stack.h"
#include "marathon/volumes/reservation.h"

struct plan {
    struct rest_call *call;
    struct release *release;
    const struct json_tree *request; // of a deploy
    struct buf changes;              // struct change
    struct map ids;                  // of those
};

static struct change *add(struct plan *p, struct change change)
{
    change.id = arena_strdup(p->call->arena, change.id);
    map_put(&p->ids, change.id, p);
    buf_append(&p->changes, &change, sizeof(change));
    return (struct change *)(void *)(p->changes.data + p->changes.size) - 1;
}

// ---- numbers ----

bool service_has_number(const struct app *app)
{
    return app->current.definition->run_once == NULL && !app->current.spec.is_daemon;
}

static int64_t count_with_exited(const struct app *app)
{
    return (int64_t)app->current.spec.instances + exits_of(app).count;
}

struct json_tree *stack_list_numbers(const struct stack *s, struct arena *arena)
{
    struct json_tree *all = doc_object(arena);
    SERVICES_FOREACH (s, app) {
        struct json_tree *one = doc_object(arena);
        json_tree_set(one, "instances", json_tree_new_integer(arena, count_with_exited(app)));
        json_tree_set(one, "beforeStop",
                      json_tree_new_integer(arena, deployed(app)->instances_before_stop));
        json_tree_set(all, arena_strdup(arena, app->id), one);
    }
    return all;
}

// ---- restart, stop and start ----

static struct change *add_as_it_is(struct plan *p, const struct app *app)
{
    struct arena *arena = p->call->arena;
    return add(p, (struct change){.id = app->id,
                                  .definition = definition_copy(arena, app->current.definition),
                                  .digest = arena_strdup(arena, service_digest(app)),
                                  .is_present = true});
}

static bool plan_stop(struct plan *p)
{
    SERVICES_FOREACH (p->release->stack, app) {
        if (app->current.spec.is_daemon)
            rest_warn(p->call, "%s runs on every node, and is not stopped", app->id);
        if (!service_has_number(app))
            continue;
        struct change *change = add_as_it_is(p, app);
        change->definition->instances = 0;
        change->is_scaling = true;
    }
    return true;
}

// A start repeats a failed step, so that no service runs ahead of it. A restart repeats each step,
// and starts a stopped service, as Docker does.
static bool plan_start(struct plan *p)
{
    bool is_restart = p->release->action == ACTION_RESTART;
    SERVICES_FOREACH (p->release->stack, app) {
        struct change *change = add_as_it_is(p, app);
        int64_t number = deployed(app)->instances_before_stop ?: count_with_exited(app);
        change->is_restart = is_restart && !app_is_scheduled(app);
        if (!service_has_number(app))
            continue;
        change->definition->instances = number;
        if (number == 0 && !is_restart)
            rest_warn(p->call, "%s was scaled to 0, and stays so. `mesos app start %s` starts it",
                      app->id, app->id);
    }
    return true;
}

// ---- removing ----

static bool add_removal(struct plan *p, const struct app *app)
{
    if (reservation_holds_data(app)) {
        marathon_answer_error(p->call->answer, 409,
                              "That would destroy the persistent volumes of %s. Delete it first",
                              app->id);
        return false;
    }
    add(p, (struct change){.id = app->id});
    return true;
}

static bool remove_rest(struct plan *p)
{
    SERVICES_FOREACH (p->release->stack, app)
        if (!map_has(&p->ids, app->id) && !add_removal(p, app))
            return false;
    return true;
}

// ---- a deploy ----

static bool is_awaited(const struct release *r, const char *step)
{
    SERVICES_FOREACH (r->stack, app)
        WIRE_FOREACH (app->current.definition, dependencies, id)
            if (strcmp(id, step) == 0 && doc_has_text(r->kept, app->id))
                return true;
    return false;
}

// Removes the services that the request neither has nor keeps. A failed step would hold its
// deployment for ever, so it is kept only for a service that waits for it.
static bool remove_orphans(struct plan *p)
{
    SERVICES_FOREACH (p->release->stack, app) {
        bool is_kept = doc_has_text(p->release->kept, app->id);
        if (map_has(&p->ids, app->id) ||
            (is_kept && (once_state(app) != ONCE_FAILED || is_awaited(p->release, app->id))))
            continue;
        if (is_kept) {
            rest_warn(p->call, "%s has failed, and is not deployed now, so it is removed", app->id);
        } else if (!json_tree_is_true(p->request, "removeOrphans") && !rest_is_preview(p->call)) {
            marathon_answer_error(p->call->answer, 409,
                                  "The file lacks %s. To delete that service, deploy with --yes, "
                                  "or `removeOrphans`. Nothing was changed",
                                  app->id);
            return false;
        }
        if (!add_removal(p, app))
            return false;
    }
    return true;
}

static const char *find_digest(const struct app *app, const char *image)
{
    const char *digest = app != NULL ? service_digest(app) : NULL;
    return digest != NULL && strcmp(app->current.definition->container->docker->image, image) == 0
               ? digest
               : NULL;
}

// A service gets its image's digest from `given`, or keeps its own, or takes another service's.
static void choose_digest(struct plan *p, struct change *change, const struct json_tree *given)
{
    const char *image = change->definition->container->docker->image;
    const char *fresh = json_tree_get(given, image)->text;
    const char *own = find_digest(app_find(p->call->marathon, change->id), image);
    const char *digest = fresh ?: own;
    SERVICES_FOREACH (p->release->stack, other)
        digest = digest ?: find_digest(other, image);
    change->digest = arena_strdup(p->call->arena, digest);
    change->has_new_digest = fresh != NULL || (digest != NULL && own == NULL);
}

static bool read_service(struct plan *p, struct json_tree *given, struct place *at)
{
    struct rest_call *c = p->call;
    const char *stack = p->release->stack->id;
    struct problems problems = {.arena = c->arena};
    struct change change;
    if (!rest_read_app(c, &(struct rest_update){.given = given, .base = stack, .place = at},
                       &change))
        return false;
    const struct app *app = app_find(c->marathon, change.id);
    if (strcmp(id_parent(c->arena, change.id), stack) != 0 || map_has(&p->ids, change.id))
        problem_add_member(&problems, at, "id", "must be directly below '%s', and unique", stack);
    else if (!definition_is_of_stack(change.definition))
        problem_add_member(&problems, at, "labels", "must have MESOS_STACK");
    if (rest_refuse(c, &problems))
        return false;
    if (app != NULL && !definition_is_of_stack(app->current.definition)) {
        marathon_answer_error(
            c->answer, 409,
            "%s exists, and is no service of your stack. Choose another name with --stack",
            app->id);
        return false;
    }
    if (runtime_has_tag(change.definition->container))
        choose_digest(p, &change, p->release->digests);
    add(p, change);
    return true;
}

static bool plan_deploy(struct plan *p)
{
    struct rest_call *c = p->call;
    p->request = doc_parse(c->arena, p->release->body);
    const struct json_tree *apps = json_tree_get(p->request, "apps");
    struct place root = {0}, list = {.parent = &root, .name = "apps"}, item = {.parent = &list};
    if (!app_limits_check_count(c, apps->count))
        return false;
    JSON_TREE_FOREACH (apps, one) {
        if (!read_service(p, one, &item))
            return false;
        item.index++;
    }
    return remove_orphans(p);
}

// ---- a rollback ----

// Services keep their numbers, unless the release has those from before a failure, and nobody has
// scaled them since. A step that had succeeded does not run again: an old migration may fail on a
// newer schema, or damage it.
static bool plan_rollback(struct plan *p)
{
    struct rest_call *c = p->call;
    const struct release *r = p->release, *target = stack_find_release(r->stack, r->restores);
    if (target == NULL) {
        marathon_answer_error(c->answer, 404, "The release to return to is gone");
        return false;
    }
    const char *content = target->content ?: content_capture(r->stack, c->arena);
    JSON_TREE_FOREACH (doc_parse(c->arena, content), one) {
        const struct app *app = app_find(c->marathon, one->key);
        struct change change = {
            .id = one->key,
            .definition = definition_load(c->arena, json_tree_get(one, "definition")),
            .digest = json_tree_get(one, "digest")->text,
        };
        bool is_damaged = change.definition == NULL || !id_is_in(one->key, r->stack->id);
        if (is_damaged || (app != NULL && !map_has(&r->stack->services, app->id))) {
            marathon_answer_error(c->answer, 409, "%s cannot be restored, since %s", one->key,
                                  is_damaged ? "its record is damaged" : "another app has its id");
            return false;
        }
        if (change.digest == NULL && runtime_has_tag(change.definition->container))
            choose_digest(p, &change, target->images); // no task had resolved its tag
        change.skips_step = json_tree_is_true(one, "stepDone") ||
                            (target->is_good && change.definition->run_once != NULL &&
                             change.definition->schedule == NULL);
        const struct json_tree *had = json_tree_get(r->numbers, one->key);
        bool is_scaled =
            app != NULL && deployed(app)->scaled_at > WIRE_GET(stack_active(r->stack), version);
        if (r->is_automatic && json_tree_has(had, "instances") && !is_scaled)
            plan_set_number(change.definition, json_tree_integer(had, "instances"), c->arena);
        else if (app != NULL && service_has_number(app))
            plan_set_number(change.definition, (int64_t)app->current.spec.instances, c->arena);
        else if (json_tree_has(one, "beforeStop")) // it was deleted while it was stopped
            plan_set_number(change.definition, json_tree_integer(one, "beforeStop"), c->arena);
        add(p, change);
    }
    return remove_rest(p);
}

// A failed deploy has started the services that were stopped, and so has cleared these numbers.
static void restore_stops(const struct release *r)
{
    SERVICES_FOREACH (r->stack, app) {
        int64_t before = json_tree_integer(json_tree_get(r->numbers, app->id), "beforeStop");
        if (before > 0 && app->current.spec.instances == 0) {
            deployed(app)->instances_before_stop = before;
            marathon_keep(app->marathon, &stored_app, app->id);
        }
    }
}

// ---- any release ----

bool release_plan(struct rest_call *c, struct release *r, struct change_set *set)
{
    static bool (*const planners[ACTION_COUNT])(struct plan *p) = {
        [ACTION_DEPLOY] = plan_deploy, [ACTION_ROLLBACK] = plan_rollback,
        [ACTION_RESTART] = plan_start, [ACTION_STOP] = plan_stop,
        [ACTION_START] = plan_start,   [ACTION_DELETE] = remove_rest,
    };
    struct plan p = {.call = c, .release = r};
    bool is_planned = rights_check_group(c, r->stack->id) && planners[r->action](&p);
    AUTO_BUF struct buf changes = p.changes;
    map_free(&p.ids);
    if (is_planned && changes.size == 0)
        marathon_answer_error(c->answer, 422, "%s has no service to %s", r->stack->id,
                              release_action_names[r->action]);
    if (!is_planned || changes.size == 0)
        return false;
    set->changes = arena_dup(c->arena, changes.data, changes.size);
    set->count = changes.size / sizeof(struct change);
    set->release = r;
    set->is_forced = true;
    set->is_stop = r->action == ACTION_STOP;
    if (!rest_change_set(c, set))
        return set->is_dry && c->answer->status == 200;
    if (r->action == ACTION_DEPLOY)
        stack_claim_volumes(r, p.request);
    if (r->is_automatic)
        restore_stops(r);
    if (r->action == ACTION_DELETE)
        group_drop_if_empty(c->marathon, r->stack->id);
    return true;
}
