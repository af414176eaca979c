// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/rest_change.h"

#include "marathon/apps/rest_rights.h"
#include "marathon/apps/show.h"
#include "marathon/apps/volume_warnings.h"
#include "marathon/definition/id.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/volume.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/holding.h"
#include "marathon/scheduler/member.h"
#include "marathon/scheduler/secret_use.h"
#include "marathon/scheduler/task_size.h"
#include "marathon/state/asker.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"

// ---- lookup ----

struct app *rest_find_app(struct rest_call *c, const char *id)
{
    struct app *app = app_find(c->marathon, id);
    if (app != NULL && !app->current.spec.is_pod)
        return rest_is_get(c) || rights_check_app(c, app) ? app : NULL;
    marathon_answer_error(c->answer, 404, "App '%s' does not exist", id);
    return NULL;
}

void rest_show_version(struct rest_call *c, const struct app *app)
{
    int64_t version;
    struct json_writer w;
    const struct json_tree *stored = marathon_parse_time(c->item, &version) == 0
                                         ? app_read_version(app, version, c->arena)
                                         : NULL;
    if (stored == NULL) {
        marathon_answer_error(c->answer, 404, "%s '%s' does not exist in version %s",
                              app->current.spec.is_pod ? "Pod" : "App", app->id, c->item);
        return;
    }
    rest_open(c, &w);
    const Marathon__App *definition =
        definition_load(c->arena, json_tree_get(stored, "definition"));
    ASKER_SHOW(c, definition != NULL ? definition_user(definition) : NULL,
               show_stored(app, stored, c->arena, &w));
}

unsigned rest_embedded(const struct rest_call *c)
{
    static const struct {
        const char *name;
        unsigned what;
    } parts[] = {
        {"tasks", SHOW_TASKS},
        {"readiness", SHOW_READINESS},
        {"lastTaskFailure", SHOW_FAILURE},
        {"failures", SHOW_FAILURE},
        {"earlierTaskFailures", SHOW_EARLIER},
        {"endedTasks", SHOW_ENDED},
        {"instancesBeforeStop", SHOW_STOP},
        {"taskStats", SHOW_STATS},
    };
    unsigned what = 0;
    size_t at = 0;
    for (const char *one; (one = rest_query_next(c, "embed", &at)) != NULL;) {
        static const char *const prefixes[] = {"group.apps.", "apps.", "app."};
        for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++)
            if (text_starts_with(one, prefixes[i])) {
                one += strlen(prefixes[i]);
                break;
            }
        for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
            if (strcmp(parts[i].name, one) == 0)
                what |= parts[i].what;
    }
    return what;
}

bool rest_embeds_changes(const struct rest_call *c)
{
    size_t at = 0;
    for (const char *one; (one = rest_query_next(c, "embed", &at)) != NULL;)
        if (strcmp(one, "plan.changes") == 0)
            return true;
    return false;
}

// ---- changes ----

// Makes a change that restores the app's definition of version `time`, with today's number.
static bool read_old_version(struct rest_call *c, const struct app *app, const char *time,
                             struct change *ret_change)
{
    int64_t version;
    if (marathon_parse_time(time, &version) < 0) {
        marathon_answer_error(c->answer, 422, "'%s' is not a valid version", time);
        return false;
    }
    const struct kept_version *kept = app != NULL ? app_version_find(app, version) : NULL;
    ret_change->definition = app_parse(WIRE_GET(kept, text), c->arena);
    if (app == NULL || ret_change->definition == NULL) {
        marathon_answer_error(c->answer, 404, "App '%s' does not exist in version %s",
                              ret_change->id, time);
        return false;
    }
    ret_change->digest = arena_strdup(c->arena, app_digest(app, version_read_configured(kept)));
    plan_set_number(ret_change->definition, app->current.spec.instances, c->arena);
    return true;
}

static bool is_version_only(const struct json_tree *given)
{
    if (given->type != JSON_TREE_OBJECT)
        return false; // definition_read reports it
    JSON_TREE_FOREACH (given, one)
        if (strcmp(one->key, "version") != 0 && strcmp(one->key, "id") != 0 &&
            one->type != JSON_TREE_NULL)
            return false;
    return json_tree_get(given, "version")->type == JSON_TREE_TEXT;
}

static bool is_number_only(const struct json_tree *given)
{
    return json_tree_has(given, "instances") && given->count == 1U + json_tree_has(given, "id");
}

// Makes a change that sets the number of `valid`. The rest stays exactly as it is, even if today's
// defaults would differ.
static struct change scale_to(const struct app *app, const Marathon__App *valid,
                              struct arena *arena)
{
    struct change change = {.id = arena_strdup(arena, app->id),
                            .definition = definition_copy(arena, app->current.definition),
                            .is_scaling = true};
    change.definition->instances = valid->instances;
    return change;
}

static bool asks_for_first_volume(const struct app *app, const struct json_tree *container)
{
    if (app != NULL && app->current.spec.volume_count > 0)
        return false;
    JSON_TREE_FOREACH (json_tree_get(container, "volumes"), one)
        if (json_tree_get(one, "persistent")->type == JSON_TREE_OBJECT)
            return true;
    return false;
}

// Warns of what a partial update drops: as in Marathon, its `container` replaces the former one.
static void warn_of_replaced_container(struct rest_call *c, const Marathon__App *former,
                                       const struct json_tree *given)
{
    if (former == NULL || former->container == NULL || given->type != JSON_TREE_OBJECT)
        return;
    const Marathon__Container *container = former->container;
    bool has_own_ports =
        container->n_port_mappings > 1 ||
        (container->n_port_mappings == 1 && container->port_mappings[0]->container_port != 0);
    bool drops_ports = has_own_ports && !json_tree_has(given, "portMappings") &&
                       !json_tree_has(json_tree_get(given, "docker"), "portMappings");
    bool drops_volumes = container->n_volumes > 0 && !json_tree_has(given, "volumes");
    if (drops_ports || drops_volumes)
        rest_warn(c,
                  "%s: 'container' is replaced as a whole, so its former %s are dropped. To keep "
                  "them, send the whole 'container'",
                  former->id,
                  !drops_volumes ? "'portMappings'"
                  : !drops_ports ? "'volumes'"
                                 : "'portMappings' and 'volumes'");
}

bool rest_read_app(struct rest_call *c, struct rest_update *update, struct change *ret_change)
{
    struct marathon *m = c->marathon;
    struct problems problems = {.arena = c->arena};
    struct error err;
    const char *id = update->id;
    const char *text = json_tree_text(update->given, "id");
    if (id == NULL && text[0] != '\0' && id_resolve(c->arena, update->base, text, &id, &err) < 0)
        id = NULL; // definition_read reports it
    const struct app *app = id != NULL ? app_find(m, id) : NULL;
    if (!rights_check_app(c, app)) // before an error could quote its definition
        return false;
    if (app != NULL && app->current.spec.is_daemon && update->is_partial &&
        update->given->count == 1 &&
        json_tree_get(update->given, "instances")->type == JSON_TREE_NUMBER) {
        marathon_answer_error(
            c->answer, 422, "App '%s' runs once on every agent: there is no number to be set", id);
        return false;
    }
    *ret_change = (struct change){.id = id};
    if (app != NULL && app->current.spec.is_pod) {
        answer_invalid(c->answer, "Applications and Pods may not share the same id");
        return false;
    }
    if (id != NULL && is_version_only(update->given))
        return read_old_version(c, app, json_tree_text(update->given, "version"), ret_change);
    struct definition_order order = {
        .base = update->base,
        .id = update->id,
        .former = app != NULL && update->is_partial ? app->current.definition : NULL,
        .stored = app != NULL ? app->current.definition : NULL,
    };
    bool is_scaling = order.former != NULL && is_number_only(update->given);
    const struct json_tree *container = json_tree_get(update->given, "container");
    bool has_mappings =
        json_tree_get(container, "portMappings")->count > 0 ||
        json_tree_get(json_tree_get(container, "docker"), "portMappings")->count > 0;
    struct definition_rules rules = m->rules;
    rules.prefers_oci = asker_prefers_oci(c);
    rules.kept_role = app != NULL ? app->current.spec.role : NULL;
    rules.has_volumes = app != NULL && reservation_is_of_role(app);
    if (order.former != NULL && !json_tree_has(update->given, "role"))
        rules.enforcing = NULL; // an existing app keeps its role
    ret_change->definition =
        definition_read(&problems, &rules, update->given, &order, update->place);
    warn_of_unknown(c, id != NULL ? id : "app", problems.unknown);
    // Tell a member first that she gets no volume, or she would fix the other errors in vain.
    if (problems.details != NULL && asker_is_member(c) && asks_for_first_volume(app, container))
        return asker_refuse(c, "ask for %s", MEMBER_VOLUME);
    if (rest_refuse(c, &problems))
        return false;
    ret_change->id = ret_change->definition->id;
    ret_change->dependencies = json_tree_get(update->given, "dependencies");
    ret_change->unknown = problems.unknown;
    ret_change->is_copy = json_tree_has(update->given, "version");
    ret_change->is_written = !ret_change->is_copy;
    if (definition_mode(ret_change->definition) == NETWORK_HOST && has_mappings)
        rest_warn(c, "%s: 'portMappings' are dropped, because the app is in the host's network",
                  ret_change->id);
    warn_of_replaced_container(c, order.former, container);
    if (is_scaling)
        *ret_change = scale_to(app, ret_change->definition, c->arena);
    return is_scaling ||
           rights_take_definition(c, ret_change->definition, update->given, order.former);
}

// A number whose name is misspelt falls back to its default. Returns false after it has set an
// error response, if the app would lose instances by that.
static bool check_number(struct rest_call *c, const struct change *change)
{
    const struct app *app = change->unknown != NULL ? app_find(c->marathon, change->id) : NULL;
    if (app == NULL || change->definition->instances >= (int64_t)app->current.spec.instances)
        return true;
    JSON_TREE_FOREACH (change->unknown, one) {
        if (!problem_unknown_means(one, "instances") && !problem_unknown_means(one, "scaling"))
            continue;
        marathon_answer_error(c->answer, 422,
                              "'%s' would be scaled down, and has the unknown field %s. Correct "
                              "it, or leave it out. Nothing was changed",
                              app->id, one->text);
        return false;
    }
    return true;
}

static bool check_volumes(struct rest_call *c, const struct change *change)
{
    const Marathon__App *next = change->definition;
    if (next == NULL || next->container == NULL || change->is_scaling || change->is_restart)
        return true;
    if (volumes_bind_to_node(next) && next->upgrade_strategy->maximum_over_capacity > 0)
        rest_warn(c,
                  "%s: in an update, an old and a new task have its volume at the same time. For a "
                  "database, set upgradeStrategy.maximumOverCapacity to 0",
                  change->id);
    return volumes_check_use(c, change->id, definition_user(next), next->container->volumes,
                             next->container->n_volumes);
}

// An app that is too large already can still be scaled and deleted. An app without instances
// launches nothing, so it is accepted.
static bool check_size(struct rest_call *c, const struct change *change)
{
    const Marathon__App *next = change->definition;
    if (next == NULL || change->is_scaling || (next->instances == 0 && !rollout_is_daemon(next)))
        return true;
    return task_size_check(c, change->id, next);
}

static void warn_of_predecessor(struct rest_call *c, const struct change *change)
{
    const char *id = c->marathon->predecessor_id;
    if (id == NULL || change->definition == NULL || app_find(c->marathon, change->id) != NULL)
        return;
    if (c->marathon->predecessor_has_tasks)
        rest_warn(
            c,
            "%s: the former framework %s had tasks, and was not taken over. If this app still runs "
            "there, it runs twice. Once mesos-marathon has instances, a restart with "
            "--take_over_framework has no effect. `mesos status` tells an admin what to do",
            change->id, id);
    if (volumes_have_persistent(change->definition))
        rest_warn(c,
                  "%s: it gets new, empty volumes, and none of the former framework %s. If you "
                  "need those, save the definitions. Delete all apps and pods, which destroys "
                  "their volumes. Then restart mesos-marathon with --take_over_framework=%s",
                  change->id, id, id);
}

// Warns that an unchanged definition keeps its image, since the user may expect her newer push.
// Deploying the same file must not restart anything.
static void warn_of_kept_images(struct rest_call *c, const struct change *changes, size_t count)
{
    const char *id = NULL;
    for (size_t i = 0; i < count; i++) {
        const struct app *app = app_find(c->marathon, changes[i].id);
        if (app == NULL || changes[i].type != PLAN_NONE || changes[i].has_new_digest)
            return;
        if (changes[i].is_written && runtime_has_tag(app->current.definition->container) &&
            app_digest(app, app->current.configured_at) != NULL)
            id = id == NULL ? app->id : "APP";
    }
    if (id != NULL && definition_is_of_stack(changes[0].definition))
        rest_warn(
            c, "An unchanged stack keeps its images. To release a newer push, deploy with --pull");
    else if (id != NULL)
        rest_warn(c, "An unchanged app keeps its image. To run a newer push: mesos app restart %s",
                  id);
}

// For `autoMem`. The figures become part of the definition, so only a deploy changes them.
static void choose_memory(struct rest_call *c, const struct change *change)
{
    enum { RESERVED_MB = 512 }; // for an app that gets no more than it reserves
    Marathon__App *app = change->definition;
    if (app == NULL || !app->auto_mem || change->is_scaling || change->is_restart ||
        change->is_present)
        return;
    double limit = holding_find_auto_limit(c->marathon, definition_user(app));
    if (limit == 0 && app->mem < RESERVED_MB) {
        app->mem = RESERVED_MB;
        rest_warn(c, "%s: it names no memory limit, and gets %d MB", change->id, RESERVED_MB);
    }
    if (app->resource_limits == NULL)
        app->resource_limits = WIRE_NEW(c->arena, Marathon__Limits, marathon__limits);
    WIRE_SET(app->resource_limits, mem, limit > app->mem ? limit : app->mem);
}

// An app whose secret was removed can still be scaled down.
static bool check_secrets(struct rest_call *c, const struct change *changes, size_t count)
{
    const Marathon__App **all = arena_calloc(c->arena, count + 1, sizeof(*all));
    size_t found = 0;
    for (size_t i = 0; i < count; i++)
        if (changes[i].definition != NULL && !changes[i].is_scaling)
            all[found++] = changes[i].definition;
    return secrets_check_use(c, all, found);
}

bool rest_change(struct rest_call *c, struct change *changes, size_t count,
                 const struct map *groups)
{
    return rest_change_set(c, &(struct change_set){
                                  .changes = changes,
                                  .count = count,
                                  .groups = groups,
                                  .is_forced = rest_is_set(c, "force", false),
                                  .is_stop = rest_is(c, "PATCH") && rest_is_set(c, "stop", false),
                                  .is_dry = rest_is_preview(c),
                              });
}

bool rest_change_set(struct rest_call *c, struct change_set *set)
{
    struct change *changes = set->changes;
    size_t count = set->count;
    rights_choose_users(c, changes, count);
    for (size_t i = 0; i < count; i++)
        choose_memory(c, &changes[i]);
    if (!rights_check_changes(c, changes, count) ||
        (!c->is_replay && !check_secrets(c, changes, count)))
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!check_number(c, &changes[i]) || !check_volumes(c, &changes[i]) ||
            !check_size(c, &changes[i]))
            return false;
        warn_of_predecessor(c, &changes[i]);
        if (rest_is_preview(c) && changes[i].definition != NULL) // else warn_of_app does that
            warn_of_volume_paths(c, changes[i].definition);
    }
    warn_of_service_ports(c, changes, count);
    set->arena = c->arena;
    set->member = asker_member(c);
    set->author = c->request->login;
    set->keeps_tasks = !rest_is_set(c, "restart", true);
    set->shows_changes = rest_embeds_changes(c);
    if (!change_make(c->marathon, set, c->answer))
        return false;
    for (size_t i = 0; i < count; i++) {
        struct app *app = app_find(c->marathon, changes[i].id);
        if (app == NULL || changes[i].definition == NULL)
            continue;
        event_api_post(c->marathon, c->request, app);
        warnings_keep_unknown(app, &changes[i]);
        warn_of_app(c, app);
    }
    warn_of_kept_images(c, changes, count);
    event_group_change(c->marathon);
    return true;
}
