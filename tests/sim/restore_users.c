// SPDX-License-Identifier: Apache-2.0
//
// The users of a world with restores. They define, scale, update, restart, roll back, wipe and
// delete apps with and without volumes, and submit runs. They act on what the service shows, so
// after a restore they go on from the older state.

#include <string.h>

#include "base/text.h"
#include "marathon/inspection.h"
#include "sim/restores.h"

#define SMALL "'cpus':0.01,'mem':1,'user':'joe'"
#define VOLUME(path) "{'containerPath':'" path "','mode':'RW','persistent':{'size':1}}"
#define VOLUMES(list) ",'container':{'type':'MESOS','volumes':[" list "]}"

enum { INSTANCES_MAX = 3, ACTIVE_RUNS_MAX = 3 };

static const struct {
    const char *id;
    const char *volumes;
} apps[RESTORE_APPS] = {
    {"/db", VOLUMES(VOLUME("data"))},
    {"/mail", VOLUMES(VOLUME("spool") "," VOLUME("index")) ",'killSelection':'OLDEST_FIRST'"},
    {"/web", ""},
};

const char *restore_app_id(size_t app)
{
    return apps[app].id;
}

size_t restore_app_of(const char *id)
{
    size_t app = 0;
    while (app < RESTORE_APPS && !text_starts_with(id, apps[app].id + 1))
        app++;
    return app;
}

bool restore_app_has_volumes(size_t app)
{
    return apps[app].volumes[0] != '\0';
}

// ---- asking ----

static const struct json_tree *parse(struct sim *sim, const char *text)
{
    struct json_tree *json = json_tree_new(sim->scratch, JSON_TREE_NULL, NULL);
    if (text[0] != '\0')
        CHECK(json_tree_read(sim->scratch, arena_strdup(sim->scratch, text), strlen(text), &json,
                             NULL) == 0);
    return json;
}

struct reply restore_ask(struct restores *r, const char *method, const char *target,
                         const char *body)
{
    struct sim *sim = r->sim;
    struct service_host *host = &r->all->hosts[0];
    char *json = arena_strdup(sim->scratch, body);
    for (char *at = json; (at = strchr(at, '\'')) != NULL; at++)
        *at = '"';
    const char *query = strchr(target, '?');
    struct marathon_request request = {
        .method = method,
        .path = arena_strndup(sim->scratch, target, strcspn(target, "?")),
        .query = query != NULL ? query + 1 : NULL,
        .body = json,
        .size = strlen(json),
        .client = "10.0.3.4",
    };
    struct marathon_answer answer;
    marathon_request(host->core, &request, &answer, service_now(r->all));
    struct reply reply = {.status = answer.status};
    reply.text = arena_strdup(sim->scratch, answer.body.size > 0 ? answer.body.data : "");
    reply.json = parse(sim, reply.text);
    marathon_answer_free(&answer);
    if (strcmp(method, "GET") != 0)
        TRACE(sim, "a person asks for %s %s %s: %d %s", method, target, json, reply.status,
              reply.status / 100 == 2 ? "" : reply.text);
    REQUIRE(sim, reply.status / 100 == 2 || reply.status == 404 || reply.status == 409,
            "a person asks for %s %s %s and gets %d: %s", method, target, json, reply.status,
            reply.text);
    service_host_touch(host);
    return reply;
}

static const char *path_of(struct restores *r, size_t app, const char *rest)
{
    return arena_printf(r->sim->scratch, "/v2/apps%s%s", apps[app].id, rest);
}

// ---- looking ----

struct reply restore_show_app(struct restores *r, size_t app)
{
    return restore_ask(r, "GET", path_of(r, app, ""), "");
}

static const struct json_tree *list_troubles(struct restores *r)
{
    AUTO_BUF struct buf text = BUF_INIT;
    inspection_begin(r->inspection);
    while (!inspection_go_on(r->inspection, service_now(r->all)))
        continue;
    inspection_put_json(r->inspection, &(struct marathon_request){0}, 0, &text);
    return json_tree_get(parse(r->sim, text.data), "troubles");
}

static bool tells_of_data(const char *text)
{
    return strstr(text, "data") != NULL || strstr(text, "spare") != NULL ||
           strstr(text, "unlisted") != NULL;
}

// The troubles of availability say nothing of which data the app has.
static bool is_warned(size_t app, const struct json_tree *shown, const struct json_tree *troubles)
{
    JSON_TREE_FOREACH (json_tree_get(shown, "warnings"), warning)
        if (tells_of_data(warning->text) && strstr(warning->text, "wipe=true") == NULL)
            return true;
    JSON_TREE_FOREACH (troubles, trouble) {
        const char *kind = json_tree_text(trouble, "kind");
        if (strcmp(json_tree_text(trouble, "subject"), apps[app].id) == 0 &&
            (strstr(kind, "volume") != NULL || strcmp(kind, "tasks_unlisted") == 0))
            return true;
    }
    return false;
}

const struct json_tree *restore_look(struct restores *r)
{
    const struct json_tree *troubles = list_troubles(r);
    for (size_t app = 0; app < RESTORE_APPS; app++) {
        const struct json_tree *shown = restore_show_app(r, app).json;
        JSON_TREE_FOREACH (json_tree_get(shown, "warnings"), warning)
            TRACE(r->sim, "a person reads: %s", warning->text);
        restore_books_look(r, app, json_tree_get(shown, "app"), is_warned(app, shown, troubles));
    }
    JSON_TREE_FOREACH (troubles, trouble)
        TRACE(r->sim, "a person reads: %s: %s", json_tree_text(trouble, "kind"),
              json_tree_text(trouble, "text"));
    return troubles;
}

// ---- changes ----

// Returns whether the service has made the change.
static bool change(struct restores *r, size_t app, const char *method, const char *target,
                   const char *body)
{
    struct book_app *book = &r->apps[app];
    uint64_t former = book->changed_at;
    book->changed_at = restore_tick(r); // the service kills before it responds
    if (restore_ask(r, method, target, body).status / 100 != 2) {
        book->changed_at = former;
        return false;
    }
    unsigned before = book->instances;
    const struct json_tree *shown = json_tree_get(restore_show_app(r, app).json, "app");
    book->is_defined = json_tree_has(shown, "id");
    book->instances = (unsigned)json_tree_integer(shown, "instances");
    if (book->instances < before) {
        book->is_shrinking = true;
        restore_books_forget_current(r, app);
    }
    return true;
}

void restore_define(struct restores *r, size_t app, unsigned instances, unsigned command)
{
    const char *body =
        arena_printf(r->sim->scratch,
                     "{'id':'%s','cmd':'run %u','instances':%u,'portDefinitions':[]," SMALL "%s}",
                     apps[app].id, command, instances, apps[app].volumes);
    if (!change(r, app, "PUT", path_of(r, app, "?force=true"), body))
        return;
    r->apps[app].saved_instances = instances;
    r->apps[app].saved_command = command;
}

void restore_restart(struct restores *r, size_t app)
{
    change(r, app, "POST", path_of(r, app, "/restart?force=true"), "");
}

void restore_delete(struct restores *r, size_t app)
{
    if (!change(r, app, "DELETE", path_of(r, app, ""), ""))
        return;
    restore_books_order(r, app, NULL);
    r->apps[app].saved_command = 0;
}

static void scale(struct restores *r, size_t app)
{
    unsigned instances = (unsigned)service_draw(r->all, INSTANCES_MAX + 1);
    if (change(r, app, "PUT", path_of(r, app, "?force=true"),
               arena_printf(r->sim->scratch, "{'instances':%u}", instances)))
        r->apps[app].saved_instances = instances;
}

// A rollback is no order to destroy anything.
static void roll_back(struct restores *r, size_t app, const struct json_tree *shown)
{
    const struct json_tree *deployment = json_tree_get(shown, "deployments")->first;
    if (deployment != NULL)
        change(
            r, app, "DELETE",
            arena_printf(r->sim->scratch, "/v2/deployments/%s", json_tree_text(deployment, "id")),
            "");
}

static void wipe(struct restores *r, size_t app, const struct json_tree *shown)
{
    const struct json_tree *task = json_tree_get(shown, "tasks")->first;
    const char *id =
        task != NULL && service_chance(r->all, 0.7) ? json_tree_text(task, "id") : NULL;
    const char *rest =
        id != NULL ? arena_printf(r->sim->scratch, "/tasks/%s?wipe=true", id) : "/tasks?wipe=true";
    if (change(r, app, "DELETE", path_of(r, app, rest), ""))
        restore_books_order(r, app, id);
}

// ---- runs ----

void restore_act_on_run(struct restores *r, const struct json_tree *run, const char *action)
{
    const char *target = arena_printf(r->sim->scratch, "/v1/runs/%lld/actions/%s",
                                      (long long)json_tree_integer(run, "number"), action);
    const char *name = json_tree_text(run, "name");
    void *former = map_put(&r->released, name, (void *)(uintptr_t)restore_tick(r));
    if (restore_ask(r, "POST", target, "").status / 100 != 2)
        map_put(&r->released, name, former);
}

static void submit(struct restores *r)
{
    struct services *s = r->all;
    struct reply active = restore_ask(r, "GET", "/v1/runs?state=active", "");
    if (json_tree_get(active.json, "runs")->count >= ACTIVE_RUNS_MAX)
        return;
    long long ns = service_spread(s, 5 * NS_PER_S, 3 * NS_PER_MIN);
    const char *array = service_chance(s, 0.6) ? ",'array':'1-4','maxRunning':1" : "";
    restore_ask(r, "POST", "/v1/runs",
                arena_printf(r->sim->scratch,
                             "{'name':'%u','run':{'cmd':'" WORK_COMMAND "%lld'," SMALL "}%s}",
                             ++r->last_run, ns, array));
}

// ---- acting ----

static void act(struct restores *r)
{
    struct services *s = r->all;
    size_t app = (size_t)service_draw(s, RESTORE_APPS);
    const struct book_app *book = &r->apps[app];
    const struct json_tree *shown = json_tree_get(restore_show_app(r, app).json, "app");
    uint64_t choice = service_draw(s, 20);
    if (choice < 3) {
        submit(r);
    } else if (!book->is_defined) {
        unsigned instances = 1 + (unsigned)service_draw(s, 2);
        restore_define(r, app, instances, ++r->last_command);
    } else if (choice < 9) {
        scale(r, app);
    } else if (choice < 12) {
        restore_define(r, app, book->instances, ++r->last_command);
    } else if (choice < 14) {
        restore_restart(r, app);
    } else if (choice < 16) {
        roll_back(r, app, shown);
    } else if (choice < 18) {
        wipe(r, app, shown);
    } else {
        unsigned instances = book->instances;
        restore_delete(r, app);
        if (service_chance(s, 0.5)) // it was a mistake
            restore_define(r, app, instances, ++r->last_command);
    }
}

void restore_users_act(struct timer *timer, struct instant now)
{
    (void)now;
    struct restores *r = CONTAINER_OF(timer, struct restores, user_timer);
    if (service_leading(r->all) != NULL) {
        restore_look(r);
        act(r);
    }
    after(r->sim, timer, service_spread(r->all, NS_PER_S, 90 * NS_PER_S));
}
