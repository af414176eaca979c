// SPDX-License-Identifier: Apache-2.0
//
// Turns a request into a deployment. The deployment lists the apps that really change, each with
// what it was before. Locks, forced changes and rollbacks read only that list.

#include "marathon/apps/change.h"

#include <stdio.h>

#include "base/codes.h"
#include "base/text.h"
#include "marathon/apps/app_limits.h"
#include "marathon/apps/group.h"
#include "marathon/apps/host_ports.h"
#include "marathon/apps/service_changes.h"
#include "marathon/apps/show.h"
#include "marathon/apps/steps.h"
#include "marathon/definition/id.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/rollout.h"
#include "marathon/ingress/ingress.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/health.h"
#include "marathon/recovery/inherit.h"
#include "marathon/state/owner_limits.h"
#include "marathon/state/rest.h"
#include "marathon/volumes/reservation.h"

// ---- the steps ----

// Adds a step for the changes of `type`. PLAN_NONE selects scaling and restarts at `depth`.
static void add_step(struct deployment *d, const struct change_set *set, enum plan_type type,
                     unsigned depth)
{
    struct step step = {.actions = mem_calloc(set->count + 1, sizeof(*step.actions))};
    size_t entry = 0;
    for (size_t i = 0; i < set->count; i++) {
        enum plan_type own = set->changes[i].type;
        if (own == PLAN_NONE)
            continue;
        bool is_here = own == type;
        if (type == PLAN_NONE) { // a started app has to be scaled as well
            is_here = own >= PLAN_START && set->changes[i].depth == depth;
            own = own == PLAN_START ? PLAN_SCALE : own;
        }
        if (is_here)
            step.actions[step.count++] =
                (struct plan_action){.type = own,
                                     .app_id = mem_strdup(set->changes[i].id),
                                     .changed = &d->changed[entry],
                                     .is_same = set->changes[i].is_present,
                                     .is_pod = set->changes[i].is_pod};
        entry++;
    }
    if (step.count == 0) {
        mem_free(step.actions);
        return;
    }
    d->steps = mem_realloc_array(d->steps, d->step_count + 1, sizeof(*d->steps));
    d->steps[d->step_count++] = step;
}

static void add_steps(struct deployment *d, const struct change_set *set)
{
    unsigned deepest = 0, next;
    for (size_t i = 0; i < set->count; i++)
        deepest = set->changes[i].depth > deepest ? set->changes[i].depth : deepest;
    add_step(d, set, PLAN_STOP, 0);
    add_step(d, set, PLAN_START, 0);
    // Skip the depths that no change has.
    for (unsigned depth = 0; depth <= deepest; depth = next) {
        add_step(d, set, PLAN_NONE, depth);
        next = deepest + 1;
        for (size_t i = 0; i < set->count; i++)
            if (set->changes[i].depth > depth && set->changes[i].depth < next)
                next = set->changes[i].depth;
    }
}

static void put_definition(const char *key, const Marathon__App *definition, struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    json_key(w, key);
    if (definition == NULL) {
        json_null(w);
        return;
    }
    const char *text = arena_printf(arena, "{%s}", definition_show_members(arena, definition));
    json_raw(w, text, strlen(text));
}

// Whoever may change an app may also read it, so nothing is cut to an outline.
static void put_changes(const struct marathon *m, const struct change_set *set,
                        struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "changes");
    for (size_t i = 0; i < set->count; i++) {
        const struct change *change = &set->changes[i];
        if (change->type == PLAN_NONE)
            continue;
        const struct app *app = deployed_find(m, change->id);
        json_object_open(w);
        JSON_KEY_STRING(w, "id", change->id);
        JSON_KEY_STRING(w, "action", plan_name(change->type));
        JSON_KEY_BOOL(w, "locked",
                      app != NULL &&
                          (deployed(app)->change != NULL || deployed(app)->scaling != NULL));
        put_definition("before", app != NULL && !app->is_removed ? app->current.definition : NULL,
                       w);
        put_definition("after", change->definition, w);
        DOC_KEY_OPTIONAL(w, "imageDigestBefore",
                         app != NULL ? app_digest(app, app->current.configured_at) : NULL);
        DOC_KEY_OPTIONAL(w, "imageDigestAfter", change->digest);
        if (change->skips_step)
            JSON_KEY_BOOL(w, "skipsStep", true);
        json_object_close(w);
    }
    json_array_close(w);
}

// Responds with the steps that the change would take.
static void answer_dry(struct marathon *m, const struct change_set *set,
                       struct marathon_answer *answer)
{
    struct deployment *d = deployment_new(m, "", set->count);
    struct json_writer w;
    add_steps(d, set);
    answer_open(answer, 200, &w);
    JSON_KEY(&w, "steps");
    show_steps(d, &w);
    if (set->shows_changes)
        put_changes(m, set, &w);
    json_object_close(&w);
    deployment_free(d);
}

// ---- conflicts ----

// Returns whether the change takes the app off the list that `changed` is on. A new number and a
// new definition can be deployed side by side.
static bool takes(const struct change *change, const struct changed_app *changed)
{
    return changed->sets_definition ? change->sets_definition : change->sets_number;
}

static void answer_locked(const struct map *found, struct marathon_answer *answer)
{
    struct json_writer w;
    answer_open(answer, 409, &w);
    JSON_KEY_STRING(&w, "message",
                    "App is locked by one or more deployments. Override with the option "
                    "'?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.");
    DOC_OPEN_ARRAY(&w, "deployments");
    MAP_FOREACH (found, entry) {
        json_object_open(&w);
        JSON_KEY_STRING(&w, "id", entry->key);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
}

size_t change_places_for_members(const struct marathon *m)
{
    size_t most = m->options.deployments_max;
    return most > 1 ? most - (most + 9) / 10 : most;
}

// Returns whether the set does nothing but remove apps and scale them down.
static bool only_shrinks(const struct marathon *m, const struct change_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct change *change = &set->changes[i];
        if (change->type == PLAN_NONE || change->definition == NULL)
            continue;
        const struct app *app = app_find(m, change->id);
        if (change->type != PLAN_SCALE || app == NULL)
            return false;
        if (change->definition->instances >= app->current.definition->instances)
            return false;
    }
    return true;
}

// Returns whether the user owns it. A member deploys only her own apps, so one app decides.
static bool is_deployment_of(const struct deployment *d, const char *user)
{
    for (size_t i = 0; i < d->changed_count; i++) {
        const struct app *app = deployed_find(d->marathon, d->changed[i].id);
        if (app != NULL && changed_is_held(&d->changed[i]))
            return text_is_equal(app_user(app), user);
    }
    return false;
}

const char *change_find_owner(const struct marathon *m, const struct change_set *set)
{
    const struct app *app = set->count > 0 ? deployed_find(m, set->changes[0].id) : NULL;
    if (app != NULL)
        return app_user(app);
    const Marathon__App *definition = set->count > 0 ? set->changes[0].definition : NULL;
    return definition != NULL ? definition_user(definition) : set->member;
}

// Returns whether the member may take one more place. If not, it has set an error response.
static bool check_member(const struct marathon *m, const struct change_set *set,
                         struct marathon_answer *answer)
{
    size_t all = m->apps->deployments.count, own = 0;
    size_t most = m->options.deployments_max, places = change_places_for_members(m);
    // Shrinking gets half of the admins' places, so that a member can always free resources.
    // Such a deployment can get stuck too, so admins keep the other half.
    size_t extra = only_shrinks(m, set) ? (most - places) / 2 : 0;
    MAP_FOREACH (&m->apps->deployments, entry)
        own += is_deployment_of(entry->value, change_find_owner(m, set));
    // An owner takes half of what the others leave, so she and her project cannot take all places.
    bool has_share = m->limits->is_standard && own > 0 && own + all >= places + 2 * extra;
    if (has_share || 2 * own >= most + 2 * extra) {
        marathon_answer_error(answer, 403,
                              "%zu deployments of your apps are running, which is the most for a "
                              "member: wait for some to end, roll one back, or delete its apps. An "
                              "admin can raise max_running_deployments",
                              own);
        return false;
    }
    if (all >= places + extra) {
        marathon_answer_error(answer, 403,
                              "%zu deployments are running, and the other places are kept for "
                              "admins: wait for some to end",
                              all);
        return false;
    }
    return true;
}

// Returns whether the change may start. If not, it has set an error response.
static bool check_locks(const struct marathon *m, const struct change_set *set,
                        struct marathon_answer *answer)
{
    struct map found = MAP_INIT; // id of a deployment -> how many apps it would lose
    size_t others = m->apps->deployments.count - (set->undone != NULL);
    for (size_t i = 0; i < set->count; i++) {
        const struct app *app = deployed_find(m, set->changes[i].id);
        if (app == NULL || set->changes[i].type == PLAN_NONE)
            continue;
        const struct changed_app *const locks[] = {deployed(app)->change, deployed(app)->scaling};
        for (size_t at = 0; at < ARRAY_COUNT(locks); at++) {
            if (locks[at] == NULL || locks[at]->deployment == set->undone)
                continue;
            const struct deployment *d = locks[at]->deployment;
            bool is_taken = takes(&set->changes[i], locks[at]);
            size_t lost = (size_t)(uintptr_t)map_get(&found, d->id) + is_taken;
            map_put(&found, d->id, (void *)(uintptr_t)lost);
            others -= is_taken && lost == d->held_count;
        }
    }
    bool is_locked = found.count > 0 && !set->is_forced;
    bool is_full = others >= m->options.deployments_max;
    if (is_locked)
        answer_locked(&found, answer);
    else if (is_full)
        marathon_answer_error(answer, 403,
                              "%zu deployments are running, which is the most that may: wait for "
                              "some to end",
                              others);
    map_free(&found);
    if (is_locked || is_full)
        return false;
    bool takes_a_place = others == m->apps->deployments.count; // it replaces no deployment
    return set->member == NULL || !takes_a_place || check_member(m, set, answer);
}

static bool concerns_ingress(const struct marathon *m, const struct change_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct app *app = app_find(m, set->changes[i].id);
        if (ingress_is_concerned(m, set->changes[i].definition) ||
            (app != NULL && ingress_is_concerned(m, app->current.definition)))
            return true;
    }
    return false;
}

// Returns false after it has set an error response. A rollback is never refused, but gets no host
// name that has changed its owner.
static bool check_hosts(struct marathon *m, const struct change_set *set,
                        struct marathon_answer *answer)
{
    struct map next = MAP_INIT;
    for (size_t i = 0; i < set->count && set->undone == NULL; i++)
        if (set->changes[i].sets_definition || set->changes[i].definition == NULL)
            map_put(&next, set->changes[i].id, set->changes[i].definition);
    bool is_good = ingress_check_claims(m, &next, answer);
    map_free(&next);
    return is_good;
}

// Takes what the change sets away from other deployments. They go on with the rest of their lists.
static void make_way(struct marathon *m, const struct app *app, const struct change *change)
{
    const struct deployed *own = deployed(app);
    if (own->scaling != NULL && takes(change, own->scaling))
        deployment_leave(m, own->scaling);
    if (own->change != NULL && takes(change, own->change)) {
        deployment_leave(m, own->change);
    } else if (own->change != NULL) {
        own->change->sets_number = false;
        marathon_keep(m, &stored_deployment, own->change->deployment->id);
    }
}

// ---- making the change ----

static void define(struct marathon *m, const struct deployment *d, struct change *change)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct app *app = deployed_find(m, change->id);
    app = app != NULL ? app : deployed_new(m, change->id);
    bool had_checks = app->current.health != NULL;
    if (app->is_removed)
        reservation_wipe_unfit(app, change->definition);
    if (change->type == PLAN_RESTART)
        steps_prepare(app, change, d->is_return);
    deployed_define(app, change->definition);
    app->current.time = deployed(app)->scaled_at = d->version;
    if (change->type != PLAN_SCALE)
        app->current.configured_at =
            change->configured_at != 0 ? change->configured_at : d->version;
    if (change->skips_step)
        once_skip(app);
    if (change->digest != NULL && app_lacks_digest(app, &app->current))
        app_set_digest(app, app->current.configured_at, change->digest);
    if (change->type != PLAN_SCALE && !change->has_new_digest &&
        app_digest(app, app->current.configured_at) != NULL)
        deployed(app)->pulled = app->current.configured_at;
    AUTO_FREE char *text = app_store(app);
    app_keep_version(app, text, !change->sets_definition);
    app_reset_delay(app);
    if (change->type != PLAN_SCALE)
        event_checks(m, app, had_checks);
    group_add(m, id_parent(arena, change->id));
    m->apps->listener->on_app(app);
}

static bool is_service(const Marathon__App *definition)
{
    return definition != NULL && definition_is_of_stack(definition);
}

static bool has_succeeded(const struct app *app)
{
    return app_runs_once(app) ? once_state(app) == ONCE_SUCCEEDED : !watch_has_failed_release(app);
}

bool change_is_unfinished(const struct marathon *m, const char *id, const char *stored,
                          struct arena *arena)
{
    const struct app *app = app_find(m, id);
    if (app == NULL || !is_service(app->current.definition))
        return false;
    int64_t version = json_tree_integer(doc_parse(arena, stored), "version");
    const struct changed_app *change = deployed(app)->change;
    bool is_pending =
        change != NULL && (deployed(app)->plan == PLAN_NONE || !change->action->is_done);
    if (version == app->current.time && (is_pending || !has_succeeded(app)))
        return true;
    const struct kept_version *kept = app_version_find(app, version);
    return kept != NULL && version_is_unfinished(kept);
}

static void make_change(struct marathon *m, struct deployment *d, struct change *change)
{
    struct app *app = deployed_find(m, change->id);
    bool was_there = app != NULL && !app->is_removed;
    AUTO_FREE char *before = was_there ? app_store(app) : NULL;
    bool is_scaling = was_there && change->definition != NULL && !change->sets_definition;
    d->changed[d->changed_count++] = (struct changed_app){
        .id = mem_strdup(change->id),
        .deployment = d,
        .is_pod = change->is_pod,
        .sets_definition = change->sets_definition,
        .sets_number = change->sets_number,
        .before =
            was_there && deployed(app)->former != NULL ? app_store_whole(app) : mem_strdup(before),
    };
    if (app != NULL) {
        make_way(m, app, change);
        mem_free(TAKE_PTR(deployed(app)->undone));
    }
    if (was_there && !is_scaling && is_service(app->current.definition) && !has_succeeded(app))
        app_mark_unfinished(app, app->current.configured_at);
    history_note(m, change->id, before, HISTORY_APP);
    marathon_keep(m, &stored_app, change->id);
    if (change->definition != NULL) {
        define(m, d, change);
        return;
    }
    CHECK(app != NULL); // otherwise the type would be PLAN_NONE
    app->is_removed = true;
    steps_set_former(app, NULL, 0);
}

static bool has_release(const struct marathon *m, const struct change_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->changes[i].type == PLAN_RESTART && app_find(m, set->changes[i].id) != NULL)
            return true;
    return false;
}

// Returns whether the change brings back an app that existed before the state was lost.
static bool is_restore(const struct marathon *m, const struct change_set *set)
{
    if (m->inheritance == NULL && has_release(m, set))
        return false; // no state is known to be lost, and a bad release must be rolled back
    for (size_t i = 0; i < set->count; i++) {
        const struct change *change = &set->changes[i];
        if (change->definition == NULL || app_find(m, change->id) != NULL)
            continue;
        if (inherit_has_tasks(m, change->id))
            return true;
        if (change->is_copy && (set->groups != NULL || set->count > 1))
            return true; // several copies are a backup; one is probably a template
    }
    return false;
}

bool change_make(struct marathon *m, struct change_set *set, struct marathon_answer *answer)
{
    struct error err;
    service_changes_prepare(m, set);
    if (plan_order(m, set, &err) < 0 || plan_count(m, set, &err) < 0) {
        answer_invalid(answer, err.text);
        return false;
    }
    host_ports_assign(m, set);
    if (plan_ports(m, set, &err) < 0 || plan_keep_volumes(m, set, &err) < 0 ||
        (set->keeps_tasks && plan_keep_tasks(m, set, &err) < 0)) {
        marathon_answer_error(answer, 422, "%s", err.text);
        if (err.cause != CODE_NONE)
            answer->code = err.cause;
        return false;
    }
    if (set->is_stop)
        stop_reverse_order(set);
    plan_daemons(m, set);
    plan_changes(m, set);
    service_changes_spread_restarts(m, set);
    if (!app_limits_check(m, set, answer))
        return false;
    bool has_hosts = concerns_ingress(m, set);
    if (has_hosts && !check_hosts(m, set, answer))
        return false;
    if (set->is_dry) {
        answer_dry(m, set, answer);
        return false;
    }
    if (!check_locks(m, set, answer))
        return false;
    char id[UUID_TEXT_SIZE];
    struct uuid uuid = uuid_random(&m->prng);
    uuid_text(&uuid, id);
    struct deployment *d = deployment_new(m, id, set->count);
    d->version = marathon_next_version(m);
    d->is_return = set->undone != NULL;
    d->is_restore = !d->is_return && is_restore(m, set);
    if (d->is_return)
        deployment_cancel(m, TAKE_PTR(set->undone));
    if (set->is_stop)
        stop_note_numbers(m, set);
    m->apps->listener->on_change(m, set, d);
    for (size_t i = 0; i < set->count; i++)
        if (set->changes[i].type != PLAN_NONE)
            make_change(m, d, &set->changes[i]);
    if (has_hosts)
        ingress_follow_apps(m);
    if (set->replaces_groups)
        group_drop_replaced(m);
    app_limits_charge(m, set);
    add_steps(d, set);
    map_put(&m->apps->deployments, d->id, d);
    marathon_keep(m, &stored_deployment, d->id);
    if (d->step_count == 0)
        marathon_keep(m, &stored_newest, "");
    snprintf(answer->deployment, sizeof(answer->deployment), "%s", d->id);
    for (size_t i = 0; i < d->changed_count; i++)
        answer_name_changed(answer, d->changed[i].id);
    deployment_answer(d, answer);
    deployment_start(m, d, false);
    if (d->step_count == 0)
        deployment_advance(m, d); // which ends it
    return true;
}

// ---- rolling a deployment back ----

// Returns whether removing the app, as a rollback would, destroys data.
static bool must_stay(const struct marathon *m, const struct changed_app *changed)
{
    const struct app *app = app_find(m, changed->id);
    return changed->before == NULL && app != NULL && reservation_holds_data(app);
}

static bool has_ready(const struct app *app, int64_t configured_at)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (i->configured_at == configured_at && instance_seems_ready(i))
            return true;
    return false;
}

// A time-out must not deploy a release that was given up. If `change` returns to one, this makes it
// return to the last one before that was not.
static void pass_over_unfinished(const struct app *app, struct change *change, struct arena *arena)
{
    const struct kept_version *kept =
        app_version_find(app, json_tree_integer(change->stored, "version"));
    if (kept == NULL || !version_is_unfinished(kept))
        return;
    if (json_tree_has(change->stored, "former") &&
        (size_t)json_tree_integer(change->stored, "part") < rollout_count(change->definition))
        return; // a canary is restored as it was
    if (has_ready(app, change->configured_at))
        return; // that release has a ready instance after all
    while (kept > app->versions && version_is_unfinished(kept))
        kept--;
    Marathon__App *definition = app_parse(kept->text, arena);
    if (definition == NULL || version_is_unfinished(kept))
        return;
    if (reservation_find_difference(app, definition) != NULL)
        return;
    plan_set_number(definition, change->definition->instances, arena);
    change->definition = definition;
    change->stored = doc_parse(arena, kept->text);
    change->configured_at = json_tree_integer(change->stored, "configured");
}

// Returns the change that restores what the entry sets, and nothing else.
static struct change undo(const struct marathon *m, const struct changed_app *changed,
                          struct arena *arena)
{
    const struct app *app = app_find(m, changed->id);
    struct json_tree *stored = changed->before != NULL ? doc_parse(arena, changed->before) : NULL;
    struct change change = {.id = arena_strdup(arena, changed->id)};
    change.definition =
        stored != NULL ? definition_load(arena, json_tree_get(stored, "definition")) : NULL;
    if (must_stay(m, changed)) {
        change.definition = definition_copy(arena, app->current.definition);
        change.is_scaling = true;
        plan_set_number(change.definition, 0, arena);
        return change;
    }
    if (change.definition == NULL)
        return change; // the app was new, so it is removed
    if (changed->sets_definition || app == NULL) {
        change.stored = stored;
        change.configured_at = json_tree_integer(stored, "configured");
        if (!changed->sets_number && app != NULL)
            plan_set_number(change.definition, app->current.spec.instances, arena);
        return change;
    }
    int64_t count = change.definition->instances;
    change.definition = definition_copy(arena, app->current.definition);
    change.is_scaling = true;
    plan_set_number(change.definition, count, arena);
    return change;
}

// Tells what a rollback did to an app. `reason` is NULL if a user has asked for it.
static void report(struct marathon *m, const char *id, const char *deployment, const char *reason,
                   bool has_stayed)
{
    struct app *app = deployed_find(m, id);
    if (app == NULL)
        return;
    if (reason != NULL)
        app_note_undone(app, "deployment %s was rolled back%s: %s", deployment,
                        app->is_removed ? ", which deletes this new app" : "", reason);
    if (has_stayed)
        app_note_undone(app, "the rollback has kept this new app for the data in its volumes. "
                             "Scale it up to use them. Its deletion destroys them");
}

bool deployment_revert(struct marathon *m, struct deployment *d, bool is_by_admin,
                       struct marathon_answer *answer)
{
    if (d->is_restore && m->inheritance != NULL) {
        marathon_answer_error(answer, 409,
                              "Deployment '%s' restores apps after a loss of the state, and a "
                              "rollback would delete them. Stop it with ?force=true, or change or "
                              "delete single apps",
                              d->id);
        return false;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct group_changes groups = {0};
    struct change_set set = {.arena = arena,
                             .groups = &groups.replaced,
                             .is_forced = true,
                             .undone = d,
                             .is_admins_rollback = is_by_admin};
    const char *id = arena_strdup(arena, d->id), *reason = d->reason; // the change frees `d`
    bool *stays = arena_calloc(arena, d->changed_count + 1, sizeof(*stays));
    set.changes = arena_calloc(arena, d->changed_count + 1, sizeof(*set.changes));
    for (size_t i = 0; i < d->changed_count; i++) {
        if (!changed_is_held(&d->changed[i]))
            continue;
        stays[set.count] = must_stay(m, &d->changed[i]);
        struct change *change = &set.changes[set.count++];
        *change = undo(m, &d->changed[i], arena);
        const struct app *app = app_find(m, change->id);
        if (reason != NULL && app != NULL && change->stored != NULL)
            pass_over_unfinished(app, change, arena);
    }
    history_find_groups(m, d->version, arena, &groups);
    bool is_done = change_make(m, &set, answer);
    if (is_done)
        group_take_back(m, &groups);
    for (size_t i = 0; is_done && i < set.count; i++)
        report(m, set.changes[i].id, id, reason, stays[i]);
    map_free(&groups.replaced);
    map_free(&groups.created);
    return is_done;
}
