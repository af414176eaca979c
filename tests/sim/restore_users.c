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
    [RESTORE_MOUNTER] = {"/files", VOLUMES("{'containerPath':'/data','volume':'" RESTORE_NAMED
                                           "','size':2}")},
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
        // It is not repeated as by the shell, so it takes the measurement of an earlier resize.
        .waited_ns = text_ends_with(target, "/resize") ? 60 * NS_PER_S : 0,
    };
    struct marathon_answer answer;
    // The shell would hold the request until the list has come. This one may be refused instead.
    bool needs_nodes = text_starts_with(target, "/v2/volumes") ||
                       text_ends_with(target, "/release") || text_ends_with(target, "/requeue");
    if (needs_nodes)
        marathon_awaits_nodes(host->core, &request, service_now(r->all));
    marathon_request(host->core, &request, &answer, service_now(r->all));
    struct reply reply = {.status = answer.status};
    reply.text = arena_strdup(sim->scratch, answer.body.size > 0 ? answer.body.data : "");
    reply.json = parse(sim, reply.text);
    marathon_answer_free(&answer);
    if (strcmp(method, "GET") != 0)
        TRACE(sim, "a person asks for %s %s %s: %d %s", method, target, json, reply.status,
              reply.status / 100 == 2 ? "" : reply.text);
    REQUIRE(sim,
            reply.status / 100 == 2 || reply.status == 404 || reply.status == 409 ||
                (needs_nodes && (reply.status == 422 || reply.status == 503)),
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

void restore_scale(struct restores *r, size_t app, unsigned instances)
{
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

void restore_wipe(struct restores *r, size_t app, const char *task_id)
{
    const char *rest = task_id != NULL
                           ? arena_printf(r->sim->scratch, "/tasks/%s?wipe=true", task_id)
                           : "/tasks?wipe=true";
    if (change(r, app, "DELETE", path_of(r, app, rest), ""))
        restore_books_order(r, app, task_id);
}

// ---- volumes ----

const struct json_tree *restore_list_volumes(struct restores *r)
{
    return json_tree_get(restore_ask(r, "GET", "/v2/volumes", "").json, "volumes");
}

// The service may end the tasks of the volume's app for it.
static bool change_volume(struct restores *r, const char *method, const char *name,
                          const char *rest, const char *body)
{
    size_t app = restore_app_of(name) < RESTORE_APPS ? restore_app_of(name) : RESTORE_MOUNTER;
    return change(r, app, method, arena_printf(r->sim->scratch, "/v2/volumes/%s%s", name, rest),
                  body);
}

bool restore_remove_volume(struct restores *r, const struct json_tree *row)
{
    const char *name = json_tree_text(row, "name");
    struct book_volume *volume = map_get(&r->volumes, json_tree_text(row, "id"));
    if (!change_volume(r, "DELETE", name, "", ""))
        return false;
    if (strcmp(name, RESTORE_NAMED) == 0) {
        mark(r->sim, MARK_NAMED_REMOVED);
        restore_books_order(r, RESTORE_APPS, NULL);
    } else if (volume != NULL) {
        volume->ordered_at = restore_tick(r);
        if (json_tree_has(row, "app") &&
            volume->writer != NULL) // An instance's volumes go together.
            restore_books_order(r, volume->app, volume->writer->id);
    }
    return true;
}

// A person's choice is right, whatever the other copies hold. An instance's volumes go together.
static void note_choice(struct restores *r, struct book_volume *chosen)
{
    MAP_FOREACH (&r->volumes, entry) {
        struct book_volume *volume = entry->value;
        if (volume == chosen || (chosen->app < RESTORE_APPS && volume->writer == chosen->writer))
            volume->lineage = restore_tick(r);
    }
    restore_books_forget_current(r, chosen->app);
    if (chosen->app < RESTORE_APPS)
        r->apps[chosen->app].is_shrinking = true;
}

bool restore_use_volume(struct restores *r, struct book_volume *volume)
{
    if (!change_volume(r, "POST", volume->id, "/use", ""))
        return false;
    note_choice(r, volume);
    return true;
}

void restore_cancel_move(struct restores *r, const char *name)
{
    if (change_volume(r, "DELETE", name, "/move", ""))
        mark(r->sim, MARK_MOVE_CANCELLED);
}

// The move of a sealed copy is a choice of it.
static void move(struct restores *r, const struct json_tree *row, const char *node)
{
    if (!change_volume(r, "POST", json_tree_text(row, "name"), "/move",
                       arena_printf(r->sim->scratch, "{'node':'%s'}", node)))
        return;
    struct book_volume *volume = map_get(&r->volumes, json_tree_text(row, "id"));
    if (volume != NULL && volume->state == VOLUME_IS_SEALED)
        note_choice(r, volume);
}

// The named volume comes up more often than each of the others.
static const struct json_tree *draw_row(struct restores *r)
{
    const struct json_tree *found = NULL;
    bool wants_named = service_chance(r->all, 0.7);
    size_t count = 0;
    JSON_TREE_FOREACH (restore_list_volumes(r), row)
        if (text_starts_with(json_tree_text(row, "name"), RESTORE_NAMED) == wants_named &&
            service_draw(r->all, ++count) == 0)
            found = row;
    return found;
}

static void act_on_volume(struct restores *r)
{
    struct services *s = r->all;
    struct arena *arena = r->sim->scratch;
    const struct json_tree *row = draw_row(r);
    const char *name = row != NULL ? json_tree_text(row, "name") : NULL;
    uint64_t choice = service_draw(s, 10);
    if (row == NULL) {
        r->has_created |= restore_ask(r, "POST", "/v2/volumes",
                                      "{'name':'" RESTORE_NAMED "','user':'joe','size':2}")
                              .status == 201;
    } else if (json_tree_has(row, "move")) {
        restore_cancel_move(r, name);
    } else if (choice < 6) {
        const char *node = operator_machine(r->sim, service_draw(s, r->sim->config.agent_count));
        move(r, row, node);
    } else if (choice < 8) {
        unsigned size = 1 + (unsigned)service_draw(s, 4);
        if (change_volume(r, "POST", name, "/resize", arena_printf(arena, "{'size':%u}", size)))
            mark(r->sim, MARK_NAMED_RESIZED);
    } else {
        restore_remove_volume(r, row);
    }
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
    uint64_t choice = service_draw(s, r->sim->seed % 3 == 0 ? 20 : 28);
    if (choice >= 20) {
        act_on_volume(r);
    } else if (choice < 3) {
        submit(r);
    } else if (!book->is_defined) {
        unsigned instances = 1 + (unsigned)service_draw(s, 2);
        restore_define(r, app, instances, ++r->last_command);
    } else if (choice < 9) {
        restore_scale(r, app, (unsigned)service_draw(s, INSTANCES_MAX + 1));
    } else if (choice < 12) {
        restore_define(r, app, book->instances, ++r->last_command);
    } else if (choice < 14) {
        restore_restart(r, app);
    } else if (choice < 16) {
        roll_back(r, app, shown);
    } else if (choice < 18) {
        const struct json_tree *task = json_tree_get(shown, "tasks")->first;
        restore_wipe(r, app,
                     task != NULL && service_chance(s, 0.7) ? json_tree_text(task, "id") : NULL);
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
