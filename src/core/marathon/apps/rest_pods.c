// SPDX-License-Identifier: Apache-2.0
//
// /v2/pods. A verb follows the pod's id after two colons: /v2/pods/shop/web::status.

#include <string.h>

#include "marathon/apps/rest_change.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/apps/rest_rollout.h"
#include "marathon/apps/show.h"
#include "marathon/definition/pod.h"
#include "marathon/state/event.h"
#include "marathon/volumes/reservation.h"

// ---- requests ----

// Returns NULL if the pod is new. pod_read reports a bad id.
static const struct app *find_former(struct rest_call *c, const struct json_tree *given,
                                     const struct definition_order *order)
{
    struct problems ignored = {.arena = c->arena};
    const char *id = definition_id(&ignored, given, order, NULL);
    return id != NULL ? app_find(c->marathon, id) : NULL;
}

bool rest_read_pod(struct rest_call *c, struct rest_update *update, struct change *ret_change)
{
    struct marathon *m = c->marathon;
    struct problems problems = {.arena = c->arena};
    struct definition_order order = {.base = update->base, .id = update->id};
    // Accept a pod's status with its `spec`, so that a group's response can be sent back unchanged.
    const struct json_tree *spec = json_tree_get(update->given, "spec");
    const struct json_tree *given = spec->type == JSON_TREE_OBJECT ? spec : update->given;
    struct definition_rules rules = m->rules;
    const struct app *former = find_former(c, given, &order);
    rules.kept_role = former != NULL ? former->current.spec.role : NULL;
    rules.has_volumes = former != NULL && reservation_is_of_role(former);
    *ret_change =
        (struct change){.definition = pod_read(&problems, &rules, given, &order, update->place),
                        .is_written = !json_tree_has(given, "version")};
    ret_change->is_copy = !ret_change->is_written;
    ret_change->unknown = problems.unknown;
    const char *id = ret_change->id = WIRE_GET(ret_change->definition, id);
    warn_of_unknown(c, id != NULL ? id : "pod", problems.unknown);
    if (rest_refuse(c, &problems))
        return false;
    const struct app *app = app_find(m, id);
    if (app != NULL && !app->current.spec.is_pod) {
        answer_invalid(c->answer, "Applications and Pods may not share the same id");
        return false;
    }
    return true;
}

static struct app *find_pod(struct rest_call *c)
{
    struct app *pod = app_find(c->marathon, c->id);
    if (pod != NULL && pod->current.spec.is_pod)
        return rest_is_get(c) || rights_check_app(c, pod) ? pod : NULL;
    marathon_answer_error(c->answer, 404, "Pod '%s' does not exist", c->id);
    return NULL;
}

// ---- reading ----

// The pod's warnings become a member of the status that has just been written.
static void add_own_warnings(const struct rest_call *c, const struct app *pod)
{
    struct rest_call own = *c;
    own.warnings = NULL;
    warn_of_kept_unknown(&own, pod);
    warn_of_app(&own, pod);
    if (own.warnings == NULL)
        return;
    AUTO_FREE char *text = doc_print(own.warnings);
    c->answer->body.size--; // the closing brace
    buf_printf(&c->answer->body, ",\"warnings\":%s}", text);
}

static void list(struct rest_call *c, void (*show)(const struct app *pod, struct json_writer *w))
{
    struct json_writer w;
    rest_open(c, &w);
    json_array_open(&w);
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (!app->current.spec.is_pod || app->is_removed)
            continue;
        ASKER_SHOW(c, app_user(app), show(app, &w));
        if (c->verb != NULL && asker_reads(c, app_user(app)))
            add_own_warnings(c, app);
    }
    json_array_close(&w);
}

static void look(struct rest_call *c)
{
    const struct app *pod = find_pod(c);
    struct json_writer w;
    if (pod == NULL)
        return;
    rest_open(c, &w);
    if (c->verb == NULL)
        ASKER_SHOW(c, app_user(pod), show_definition(pod, &w));
    else if (strcmp(c->verb, "status") == 0)
        ASKER_SHOW(c, app_user(pod), show_pod_status(pod, &w));
    else if (c->item == NULL)
        show_app_versions(pod, rest_is_set(c, "skipUnfinished", false), &w);
    else
        rest_show_version(c, pod);
    if (!text_is_equal(c->verb, "status"))
        return;
    rest_add_rollout(c, pod);
    warn_of_kept_unknown(c, pod);
    warn_of_app(c, pod);
}

// ---- changing ----

static void tell(const struct rest_call *c, const char *type)
{
    struct event e;
    event_open(c->marathon, &e, type);
    JSON_KEY_STRING(&e.w, "clientIp", c->request->client);
    JSON_KEY_STRING(&e.w, "uri", c->request->path);
    event_close(&e);
}

static void put(struct rest_call *c, bool is_new)
{
    struct place root = {0};
    struct rest_update update = {.base = "/", .place = &root};
    struct change change;
    update.given = rest_body(c);
    if (update.given == NULL)
        return;
    if (!is_new && !json_tree_has(update.given, "id"))
        update.id = c->id;
    if (!rest_read_pod(c, &update, &change))
        return;
    if (is_new && app_find(c->marathon, change.id) != NULL) {
        marathon_answer_error(c->answer, 409, "A pod with id [%s] already exists.", change.id);
        return;
    }
    if (!is_new && strcmp(change.id, c->id) != 0) {
        marathon_answer_error(c->answer, 400, "'%s' does not match definition's id ('%s')", c->id,
                              change.id);
        return;
    }
    if (!rest_change(c, &change, 1, NULL))
        return;
    struct json_writer w;
    rest_open(c, &w);
    show_definition(app_find(c->marathon, change.id), &w);
    if (is_new) {
        c->answer->status = 201;
        c->answer->location = mem_printf("/v2/pods%s", change.id);
    }
    tell(c, is_new ? "pod_created_event" : "pod_updated_event");
}

static void delete(struct rest_call *c)
{
    const struct app *pod = find_pod(c);
    if (pod == NULL)
        return;
    struct change change = {.id = arena_strdup(c->arena, pod->id)};
    if (!rest_change(c, &change, 1, NULL))
        return;
    buf_clear(&c->answer->body);
    c->answer->status = 202;
    tell(c, "pod_deleted_event");
}

// ---- instances ----

// A wipe also frees an instance that has no task, and waits for its volumes.
static struct instance *find_instance(struct rest_call *c, const struct app *pod, const char *id)
{
    struct instance *i = map_get(instances_all(pod->marathon), id);
    if (i == NULL || i->app != pod)
        return NULL;
    if (i->state != INSTANCE_SCHEDULED)
        return i;
    return i->reservation != NULL && rest_is_set(c, "wipe", false) ? i : NULL;
}

// Kills the instance, which then starts again. ?wipe=true destroys its persistent volumes, so it
// may start elsewhere.
static void end(struct rest_call *c, struct instance *i)
{
    if (rest_is_set(c, "wipe", false))
        reservation_wipe(i);
    app_touch(i->app);
    instance_end_task(c->marathon, i);
}

static void end_instances(struct rest_call *c, const struct app *pod)
{
    struct json_tree *ids = rest_body(c);
    struct problems problems = {.arena = c->arena};
    struct place root = {0}, item = {.parent = &root};
    struct json_writer w;
    if (ids == NULL)
        return;
    if (problem_expect(&problems, &root, ids, JSON_TREE_ARRAY))
        for (const struct json_tree *one = ids->first; one != NULL; one = one->next, item.index++)
            problem_expect(&problems, &item, one, JSON_TREE_TEXT);
    if (rest_refuse(c, &problems))
        return;
    struct map found = MAP_INIT;
    JSON_TREE_FOREACH (ids, one) {
        struct instance *i = find_instance(c, pod, one->text);
        if (i != NULL)
            map_put(&found, i->id, i);
    }
    rest_open(c, &w);
    json_array_open(&w);
    MAP_FOREACH (&found, entry)
        show_pod_instance(entry->value, &w);
    json_array_close(&w);
    MAP_FOREACH (&found, entry)
        end(c, entry->value);
    map_free(&found);
}

static void end_instance(struct rest_call *c, const struct app *pod)
{
    struct instance *i = find_instance(c, pod, c->item);
    struct json_writer w;
    if (i == NULL) {
        marathon_answer_error(c->answer, 404, "Instance '%s' does not exist", c->item);
        return;
    }
    rest_open(c, &w);
    show_pod_instance(i, &w);
    end(c, i);
}

// ---- routes ----

// Splits "/shop/web::versions/T" into an id, a verb and an item. Returns false after a 404.
static bool split(struct rest_call *c)
{
    static const char *const verbs[] = {"status", "versions", "instances"};
    char *path = arena_strdup(c->arena, c->request->path + strlen("/v2/pods"));
    char *colons = strstr(path, "::");
    if (colons != NULL) {
        *colons = '\0';
        char *slash = strchr(colons + 2, '/');
        if (slash != NULL) {
            *slash = '\0';
            c->item = slash[1] != '\0' ? slash + 1 : NULL;
        }
        for (size_t i = 0; i < ARRAY_COUNT(verbs); i++)
            if (strcmp(verbs[i], colons + 2) == 0)
                c->verb = verbs[i];
        if (c->verb == NULL) {
            rest_refuse_path(c);
            return false;
        }
    }
    return rest_read_id(c, path);
}

static void take_instances(struct rest_call *c)
{
    const struct app *pod = find_pod(c);
    if (pod == NULL)
        return;
    if (!rest_is(c, "DELETE"))
        rest_refuse_method(c, "DELETE");
    else if (c->item != NULL)
        end_instance(c, pod);
    else
        end_instances(c, pod);
}

void rest_pods(struct rest_call *c)
{
    if (!split(c))
        return;
    bool is_all = strcmp(c->id, "/") == 0, is_look = rest_is_get(c);
    if (text_is_equal(c->verb, "instances"))
        take_instances(c);
    else if (c->verb != NULL && !is_look)
        rest_refuse_method(c, "GET");
    else if (is_look && is_all && !text_is_equal(c->verb, "versions"))
        list(c, c->verb != NULL ? show_pod_status : show_definition);
    else if (is_look)
        look(c);
    else if (rest_is(c, "POST") && is_all)
        put(c, true);
    else if (rest_is(c, "PUT") && !is_all)
        put(c, false);
    else if (rest_is(c, "DELETE") && !is_all)
        delete(c);
    else
        rest_refuse_method(c, is_all ? "HEAD, GET, POST" : "GET, PUT, DELETE");
}
