// SPDX-License-Identifier: Apache-2.0
//
// One view of an app or a pod, with its tasks and its failures. The API shows the two in different
// forms.

#include <string.h>

#include "base/text.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/frame/shared/stack_find.h"
#include "model/node_name.h"

#define INSTANCE_MARK ".instance-"

enum { SHORT_ID_SIZE = 8 };

// A task's id is "shop_web.instance-UUID.CONTAINER.LAUNCH". The page shortens it in the same way.
// Marathon's older ids are "shop_web.UUID".
static struct app_task name_task(struct arena *arena, const char *id, bool is_pod)
{
    struct app_task task = {.id = id,
                            .name = id,
                            .agent_id = "",
                            .host = "",
                            .node = "",
                            .message = "",
                            .ended = "",
                            .version = ""};
    const char *uuid = NULL;
    for (const char *at = id; (at = strstr(at, INSTANCE_MARK)) != NULL; at++)
        uuid = at + strlen(INSTANCE_MARK);
    if (uuid == NULL) {
        const char *dot = strrchr(id, '.');
        task.name = arena_strndup(arena, dot != NULL ? dot + 1 : id,
                                  strnlen(dot != NULL ? dot + 1 : id, SHORT_ID_SIZE));
        task.container = is_pod ? "" : NULL;
        return task;
    }
    const char *container = uuid + strcspn(uuid, ".");
    container += *container == '.';
    const char *launch = container + strcspn(container, ".");
    if (is_pod)
        task.container = arena_strndup(arena, container, (size_t)(launch - container));
    task.name = arena_printf(arena, "%.*s%s%s%s", SHORT_ID_SIZE, uuid,
                             strcmp(launch, ".1") == 0 ? "" : launch, is_pod ? "/" : "",
                             is_pod ? task.container : "");
    return task;
}

// `outdated` has the ids that the service names. Marathon names none, and then `guess` counts.
static bool is_current(const struct app_view *view, const struct map *outdated, const char *id,
                       bool guess)
{
    return view->rollout->type == JSON_TREE_OBJECT ? !map_has(outdated, id) : guess;
}

// ---- apps ----

const char *cli_app_tell_pull(struct cli *cli, const struct json_tree *app)
{
    JSON_TREE_FOREACH (json_tree_get(app, "tasks"), task)
        if (json_tree_has(task, "pull"))
            return cli_clean(cli->arena,
                             arena_printf(cli->arena, "%s (on %s)", json_tree_text(task, "pull"),
                                          cli_app_node_name(task, "host")));
    return NULL;
}

bool cli_app_has_checks(const struct json_tree *app)
{
    JSON_TREE_FOREACH (json_tree_get(app, "tasks"), task)
        if (json_tree_is_true(task, "imageHealthCheck"))
            return true;
    return json_tree_get(app, "healthChecks")->count > 0;
}

static size_t count_checks(const struct json_tree *app, const struct json_tree *task)
{
    return json_tree_is_true(task, "imageHealthCheck") ? 1
                                                       : json_tree_get(app, "healthChecks")->count;
}

static bool is_healthy(const struct json_tree *app, const struct json_tree *task)
{
    size_t passed = 0;
    if (json_tree_is_true(task, "agentSilent"))
        return false;
    JSON_TREE_FOREACH (json_tree_get(task, "healthCheckResults"), result)
        passed += json_tree_is_true(result, "alive");
    return passed >= count_checks(app, task);
}

// An outline lacks the checks, but has their results. The app's checks are those of its current
// definition, so they say nothing of an earlier task.
static const char *name_health(const struct json_tree *app, const struct json_tree *task,
                               bool has_current_checks)
{
    const struct json_tree *results = json_tree_get(task, "healthCheckResults");
    size_t wanted = has_current_checks ? count_checks(app, task) : 0;
    if (json_tree_is_true(task, "agentSilent"))
        return "agent silent";
    if (json_tree_is_true(task, "awaitsPort"))
        return "not serving";
    if (results->count == 0 && wanted == 0)
        return NULL;
    JSON_TREE_FOREACH (results, result)
        if (!json_tree_is_true(result, "alive"))
            return "not healthy";
    return results->count >= wanted ? "healthy" : "not healthy";
}

// A task and a failure have the same fields, but for the id.
static struct app_task read_app_task(struct arena *arena, const struct json_tree *app,
                                     const struct json_tree *json, const char *id_key)
{
    const char *configured =
        json_tree_text(json_tree_get(app, "versionInfo"), "lastConfigChangeAt");
    struct app_task task = name_task(arena, json_tree_text(json, id_key), false);
    task.agent_id = json_tree_text(json, "slaveId");
    task.host = json_tree_text(json, "host");
    task.node = cli_app_node_name(json, "host");
    task.state = json_tree_text(json, "state");
    task.message = json_tree_text(json, "message");
    task.ended = json_tree_text(json, "timestamp");
    task.version = json_tree_text(json, "version");
    task.ports = json_tree_get(json, "ports");
    task.is_current = strcmp(task.version, configured) >= 0;
    task.never_started = json_tree_is_true(json, "neverStarted");
    task.awaits_port = json_tree_is_true(json, "awaitsPort");
    task.is_ready = strcmp(task.state, "TASK_RUNNING") == 0 && is_healthy(app, json) &&
                    !task.awaits_port && !json_tree_is_true(json, "awaitsProof");
    task.is_away =
        json_tree_is_true(json, "agentSilent") || strcmp(task.state, "TASK_UNREACHABLE") == 0;
    return task;
}

static void read_app(struct arena *arena, const struct json_tree *app, const struct map *outdated,
                     struct app_view *view)
{
    const struct json_tree *tasks = json_tree_get(app, "tasks");
    const struct json_tree *last = json_tree_get(app, "lastTaskFailure");
    const struct json_tree *earlier = json_tree_get(app, "earlierTaskFailures");
    const struct json_tree *ended = json_tree_get(app, "endedTasks");
    view->shown = view->definition = app;
    view->instances = json_tree_has(app, "scheduleState") ? 0 : json_tree_number(app, "instances");
    view->tasks = arena_calloc(arena, tasks->count + 1, sizeof(*view->tasks));
    view->failures = arena_calloc(arena, earlier->count + 1, sizeof(*view->failures));
    JSON_TREE_FOREACH (tasks, one) {
        struct app_task task = read_app_task(arena, app, one, "id");
        task.is_current = is_current(view, outdated, task.id, task.is_current);
        task.health = name_health(app, one, task.is_current);
        view->ready += task.is_current && task.is_ready;
        view->tasks[view->task_count++] = task;
    }
    const struct json_tree *runs = json_tree_get(app, "scheduleState");
    const struct json_tree *once =
        json_tree_has(runs, "lastRun") && !json_tree_has(runs, "activeRun")
            ? json_tree_get(runs, "lastRun")
            : json_tree_get(app, "runOnceState");
    if (strcmp(json_tree_text(once, "state"), "succeeded") == 0) {
        struct app_task task = read_app_task(arena, app, once, "taskId");
        view->finished = arena_dup(arena, &task, sizeof(task));
    }
    if (last->type == JSON_TREE_OBJECT)
        view->failures[view->failure_count++] = read_app_task(arena, app, last, "taskId");
    JSON_TREE_FOREACH (earlier, one)
        view->failures[view->failure_count++] = read_app_task(arena, app, one, "taskId");
    view->ended = arena_calloc(arena, ended->count + 1, sizeof(*view->ended));
    JSON_TREE_FOREACH (ended, one) {
        struct app_task task = read_app_task(arena, app, one, "taskId");
        task.is_of_stopped =
            json_tree_number(app, "instances") == 0 && !json_tree_has(app, "runOnceState");
        task.hides_earlier =
            json_tree_is_true(one, one->next == NULL ? "hasEarlier" : "followsGap");
        view->ended[view->ended_count++] = task;
    }
}

// ---- pods ----

static bool is_container_healthy(const struct json_tree *container)
{
    JSON_TREE_FOREACH (json_tree_get(container, "conditions"), one)
        if (strcmp(json_tree_text(one, "value"), "true") != 0)
            return false;
    return true;
}

static void read_pod_instance(struct arena *arena, const struct json_tree *instance,
                              const struct map *outdated, struct app_view *view)
{
    bool is_newest = text_ends_with(json_tree_text(instance, "specReference"),
                                    json_tree_text(view->definition, "version"));
    is_newest = is_current(view, outdated, json_tree_text(instance, "id"), is_newest);
    view->ready += is_newest && strcmp(json_tree_text(instance, "status"), "STABLE") == 0;
    JSON_TREE_FOREACH (json_tree_get(instance, "containers"), one) {
        struct app_task task = name_task(arena, json_tree_text(one, "containerId"), true);
        task.agent_id = json_tree_text(instance, "agentId");
        task.host = json_tree_text(instance, "agentHostname");
        task.node = cli_app_node_name(instance, "agentHostname");
        task.state = json_tree_text(one, "status");
        task.is_current = is_newest;
        task.is_ready = strcmp(task.state, "TASK_RUNNING") == 0 && is_container_healthy(one);
        if (json_tree_get(one, "conditions")->count > 0)
            task.health = task.is_ready ? "healthy" : "not healthy";
        view->tasks[view->task_count++] = task;
    }
}

// The instance's message is that of the container which has ended it.
static void read_pod_end(struct arena *arena, const struct json_tree *end, struct app_view *view)
{
    const char *message = json_tree_text(end, "message");
    const struct json_tree *culprit = NULL;
    JSON_TREE_FOREACH (json_tree_get(end, "containers"), one) {
        bool is_quoted =
            strcmp(json_tree_text(json_tree_get(one, "termination"), "message"), message) == 0;
        if (culprit == NULL || is_quoted)
            culprit = one;
        if (is_quoted && strcmp(json_tree_text(one, "lastKnownState"), "TASK_KILLED") != 0)
            break;
    }
    if (culprit == NULL)
        return;
    struct app_task task = name_task(arena, json_tree_text(culprit, "containerId"), true);
    task.state = json_tree_text(culprit, "lastKnownState");
    task.message = message;
    task.ended = json_tree_text(end, "terminatedAt");
    task.is_current =
        strcmp(json_tree_text(end, "startedAt"), json_tree_text(view->definition, "version")) >= 0;
    view->failures[view->failure_count++] = task;
}

static void read_pod(struct arena *arena, const struct json_tree *status,
                     const struct map *outdated, struct app_view *view)
{
    const struct json_tree *instances = json_tree_get(status, "instances");
    const struct json_tree *ends = json_tree_get(status, "terminationHistory");
    size_t count = 0;
    JSON_TREE_FOREACH (instances, one)
        count += json_tree_get(one, "containers")->count;
    view->is_pod = true;
    view->shown = status;
    view->definition = json_tree_get(status, "spec");
    view->instances = json_tree_number(json_tree_get(view->definition, "scaling"), "instances");
    view->tasks = arena_calloc(arena, count + 1, sizeof(*view->tasks));
    view->failures = arena_calloc(arena, ends->count + 1, sizeof(*view->failures));
    JSON_TREE_FOREACH (instances, one)
        read_pod_instance(arena, one, outdated, view);
    JSON_TREE_FOREACH (ends, one)
        read_pod_end(arena, one, view);
}

// ---- asking ----

// Every whole definition has `killSelection`. That of an old Marathon has `uris`.
bool cli_app_is_outline(const struct json_tree *app)
{
    return !json_tree_has(app, "killSelection") && !json_tree_has(app, "uris");
}

struct app_view cli_app_view_of(struct cli *cli, const struct json_tree *answer)
{
    struct app_view view = {.warnings = json_tree_get(answer, "warnings"),
                            .rollout = json_tree_get(answer, "rollout")};
    struct map outdated = MAP_INIT;
    JSON_TREE_FOREACH (json_tree_get(view.rollout, "outdated"), id)
        if (id->text != NULL)
            map_put(&outdated, id->text, id);
    if (json_tree_has(answer, "app"))
        read_app(cli->arena, json_tree_get(answer, "app"), &outdated, &view);
    else
        read_pod(cli->arena, answer, &outdated, &view);
    for (struct app_task *one = view.failures; one < view.failures + view.failure_count; one++)
        one->is_current = is_current(&view, &outdated, one->id, one->is_current);
    map_free(&outdated);
    view.id = json_tree_text(view.shown, "id");
    for (size_t i = 0; i < view.task_count; i++)
        view.outdated += !view.tasks[i].is_current;
    view.is_outline = cli_app_is_outline(view.is_pod ? json_tree_get(view.definition, "scheduling")
                                                     : view.definition);
    return view;
}

int cli_app_view(struct cli *cli, const char *id, struct app_view *ret_view, struct error *err)
{
    static const char embeds[] = "?embed=app.earlierTaskFailures&embed=app.rollout"
                                 "&embed=app.endedTasks&embed=app.instancesBeforeStop";
    struct json_tree *json;
    const struct address *service;
    int r = cli_app_service(cli, &service, err);
    if (r != 0)
        return r;
    r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", id, embeds), NULL, &json, err);
    if (r == CLI_ERROR_NOT_FOUND)
        r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/pods", id, "::status?embed=pod.rollout"),
                        NULL, &json, err);
    // The path of an id such as "db/tasks" leads to something else than an app.
    if (r == CLI_ERROR_NOT_FOUND ||
        (r == 0 && !json_tree_has(json, "app") && !json_tree_has(json, "spec")))
        return error_set(err, CLI_ERROR_NOT_FOUND, "There is no app or pod '%s'", id);
    if (r == 0)
        *ret_view = cli_app_view_of(cli, json);
    return r;
}

// People type "web" for /shop/web, or "web.shop", which is the name of its tasks.
int cli_app_suggest(struct cli *cli, int code, struct error *err)
{
    const char *wanted = cli->words[0], *slash = strrchr(wanted, '/');
    const char *name = slash != NULL ? slash + 1 : wanted;
    AUTO_BUF struct buf target = BUF_INIT;
    struct json_tree *json;
    struct error ignored;
    if (code != CLI_ERROR_NOT_FOUND || (cli->status != 404 && cli->status != 200))
        return code;
    buf_puts(&target, "/v2/apps?id=");
    text_percent_encode(&target, arena_strndup(cli->arena, name, strcspn(name, ".")));
    if (cli_app_ask(cli, "GET", target.data, NULL, &json, &ignored) != 0)
        return code;
    const struct json_tree *apps = json_tree_get(json, "apps");
    const char *text = arena_strdup(cli->arena, err->text);
    if (apps->count == 1)
        return error_set(err, code, "%s; is '%s' meant?", text, json_tree_text(apps->first, "id"));
    return error_set(err, code, "%s; `mesos app list` shows the names", text);
}

int cli_app_view_named(struct cli *cli, struct app_view *ret_view, struct error *err)
{
    int r = cli_stack_resolve(cli, NULL, err);
    if (r != 0)
        return r;
    r = cli_app_view(cli, cli->words[0], ret_view, err);
    return r == 0 ? 0 : cli_app_suggest(cli, r, err);
}

// ---- choosing ----

// Only whole parts count, since a host such as c1 looks like the start of a name.
static bool is_named(const char *name, const char *start)
{
    return text_starts_with(name, start) && strchr("./", name[strlen(start)]) != NULL;
}

bool cli_app_selects(const struct cli *cli, const struct app_task *task)
{
    const char *instance = cli_flag_value(cli, "instance");
    const char *container = cli_flag_value(cli, "container");
    if (container != NULL && !text_is_equal(container, task->container))
        return false;
    if (instance == NULL || is_named(task->name, instance))
        return true;
    if (node_fit_of(instance, &(struct node_names){task->node, task->host, NULL, NULL}) !=
        NODE_FIT_NONE)
        return true;
    return strstr(instance, INSTANCE_MARK) != NULL && is_named(task->id, instance);
}

int cli_app_refuse_selection(const struct cli *cli, const struct app_view *view, struct error *err)
{
    enum { NAMED_MAX = 10 };
    AUTO_BUF struct buf names = BUF_INIT;
    if (!view->is_pod && cli_has_flag(cli, "container"))
        return error_set(err, CLI_ERROR_USAGE, "--container is for pods, and %s is an app",
                         view->id);
    if (view->task_count == 0 && json_tree_integer(view->shown, "instancesBeforeStop") > 0)
        return error_set(err, CLI_ERROR_NOT_FOUND, "%s is stopped. `mesos app start %s` starts it",
                         view->id, view->id);
    if (view->task_count == 0)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "%s has no instance that runs. `mesos app info %s` says why", view->id,
                         view->id);
    for (size_t i = 0; i < view->task_count && i < NAMED_MAX; i++)
        buf_printf(&names, "%s%s (%s)", i > 0 ? ", " : "", view->tasks[i].name,
                   cli_text_state_name(cli->arena, view->tasks[i].state));
    return error_set(err, CLI_ERROR_NOT_FOUND, "%s has no such instance that runs. It has %s%s",
                     view->id, names.data, view->task_count > NAMED_MAX ? " and more" : "");
}
