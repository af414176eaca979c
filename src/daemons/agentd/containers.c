// SPDX-License-Identifier: Apache-2.0
//
// /monitor/statistics and /containers: the running containers and their resource use.
// /task-command: the command of a task.

#include <string.h>

#include "agentd/daemon.h"
#include "agentd/v1/v1.h"
#include "base/mem.h"
#include "wire/wire.h"

// ---- waiting for a measurement ----

struct measured_request {
    struct usage_wait wait;
    struct http_request *request;
    http_handler_fn *answer;
    void *ctx;
};

static void on_measured(struct usage_wait *wait)
{
    const struct measured_request *m = CONTAINER_OF(wait, struct measured_request, wait);
    m->answer(m->ctx, m->request);
}

static void on_client_left(void *ctx, struct http_request *)
{
    struct measured_request *m = ctx;
    list_remove(&m->wait.link);
}

static void measure(struct agent_daemon *d, struct http_request *r, bool wants_all,
                    http_handler_fn *answer, void *ctx)
{
    struct measured_request *m = arena_alloc(http_arena(r), sizeof(*m));
    *m = (struct measured_request){.wait = {.wants_all = wants_all, .on_measured = on_measured},
                                   .request = r,
                                   .answer = answer,
                                   .ctx = ctx};
    http_on_abort(r, on_client_left, m);
    containerizer_measure(d->containerizer, &m->wait);
}

void agent_containers_measure(void *ctx, struct http_request *r, http_handler_fn *answer,
                              void *answer_ctx)
{
    measure(ctx, r, true, answer, answer_ctx);
}

// ---- statistics ----

static void put_message(struct json_writer *w, const char *key, const ProtobufCMessage *message)
{
    json_key(w, key);
    wire_json_put(w, message);
}

static void put_head(struct json_writer *w, const struct principal *who,
                     const struct agent_executor *executor)
{
    const Mesos__V1__ExecutorInfo *info = executor->info;
    json_key_string(w, "framework_id", executor->framework->id);
    json_key_string(w, "executor_id", executor->id);
    json_key_string(w, "executor_name", agent_executor_name_seen(who, executor));
    json_key_string(w, "source", info->source != NULL ? info->source : "");
}

// NULL if the container is gone, or its usage cannot be read.
static Mesos__V1__ResourceStatistics *usage_of(struct agent_daemon *d,
                                               const struct agent_executor *executor,
                                               struct arena *arena)
{
    Mesos__V1__ResourceStatistics *statistics;
    int r = containerizer_usage(d->containerizer, executor->container_id, arena, &statistics, NULL);
    return r == 0 ? statistics : NULL;
}

static void answer_statistics(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    struct buf text AUTO_BUF = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_array_open(&w);
    MAP_FOREACH (&d->agent->containers, entry) {
        const struct agent_executor *executor = entry->value;
        if (!agent_sees_container(api_principal(r), executor))
            continue;
        struct arena *arena AUTO_ARENA = arena_new(2048, 0);
        Mesos__V1__ResourceStatistics *statistics = usage_of(d, executor, arena);
        if (statistics == NULL)
            continue;
        json_object_open(&w);
        put_head(&w, api_principal(r), executor);
        put_message(&w, "statistics", &statistics->base);
        json_object_close(&w);
    }
    json_array_close(&w);
    api_respond_json(r, &text);
}

static void handle_statistics(void *ctx, struct http_request *r)
{
    measure(ctx, r, true, answer_statistics, ctx);
}

Mesos__V1__ContainerStatus *agent_container_status(const struct agent_daemon *d, const char *id,
                                                   pid_t pid, struct arena *arena)
{
    Mesos__V1__ContainerStatus *status =
        WIRE_NEW(arena, Mesos__V1__ContainerStatus, mesos__v1__container_status);
    status->container_id = agent_v1_id_message(id, arena);
    status->has_executor_pid = pid > 0;
    status->executor_pid = (uint32_t)pid;
    containerizer_status(d->containerizer, id, arena, status);
    Mesos__V1__NetworkInfo *const *networks;
    size_t count;
    (void)containerizer_find_networks(d->containerizer, id, &networks, &count);
    agent_set_networks(d->agent, status, networks, count, arena);
    return status;
}

static bool is_wanted(const char *only, const char *id)
{
    return only == NULL || strcmp(only, id) == 0;
}

static void answer_containers(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    const char *container_id = http_query(r, "container_id");
    const char *framework_id = http_query(r, "framework_id");
    const char *executor_id = http_query(r, "executor_id");
    if ((container_id != NULL && (executor_id != NULL || framework_id != NULL)) ||
        (executor_id != NULL && framework_id == NULL)) {
        http_respond_text(r, 400,
                          "Supported query parameters are container_id only, framework_id only, "
                          "or executor_id and framework_id only");
        return;
    }
    struct buf text AUTO_BUF = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_array_open(&w);
    MAP_FOREACH (&d->agent->containers, entry) {
        const struct agent_executor *executor = entry->value;
        if (!is_wanted(container_id, executor->container_id) ||
            !is_wanted(framework_id, executor->framework->id) ||
            !is_wanted(executor_id, executor->id) ||
            !agent_sees_container(api_principal(r), executor)) {
            continue;
        }
        struct arena *arena AUTO_ARENA = arena_new(2048, 0);
        Mesos__V1__ResourceStatistics *statistics = usage_of(d, executor, arena);
        json_object_open(&w);
        put_head(&w, api_principal(r), executor);
        json_key_string(&w, "container_id", executor->container_id);
        put_message(&w, "status",
                    &agent_container_status(d, executor->container_id, executor->pid, arena)->base);
        if (statistics != NULL)
            put_message(&w, "statistics", &statistics->base);
        json_object_close(&w);
    }
    json_array_close(&w);
    api_respond_json(r, &text);
}

static void handle_containers(void *ctx, struct http_request *r)
{
    bool is_one = http_query(r, "container_id") != NULL || http_query(r, "executor_id") != NULL;
    measure(ctx, r, !is_one, answer_containers, ctx);
}

// ---- /task-command ----

// The executor's newest completed task of that id, or else `found`.
static struct agent_task *find_completed(const struct agent_executor *executor, const char *id,
                                         struct agent_task *found)
{
    LIST_FOREACH (&executor->completed, struct agent_task, link, task) {
        if (strcmp(task->info->task_id->value, id) == 0)
            found = task;
    }
    return found;
}

static struct agent_task *find_task(const struct agent_framework *framework,
                                    const char *executor_id, const char *id)
{
    struct agent_task *task = map_get(&framework->tasks, id);
    if (task != NULL)
        return task;
    const struct agent_executor *executor = map_get(&framework->executors, executor_id);
    if (executor != NULL && (task = find_completed(executor, id, NULL)) != NULL)
        return task;
    LIST_FOREACH (&framework->completed_executors, struct agent_executor, link, ended) {
        if (strcmp(ended->id, executor_id) == 0)
            task = find_completed(ended, id, task);
    }
    return task;
}

// Leaves the environment out, since it may hold secrets.
static void put_command(struct json_writer *w, const char *key,
                        const Mesos__V1__CommandInfo *command)
{
    json_key(w, key);
    json_object_open(w);
    json_key_bool(w, "shell", !command->has_shell || command->shell);
    json_key_string(w, "value", command->value != NULL ? command->value : "");
    json_key(w, "arguments");
    json_array_open(w);
    for (size_t i = 0; i < command->n_arguments; i++)
        json_string(w, command->arguments[i]);
    json_array_close(w);
    json_object_close(w);
}

static void handle_task_command(void *ctx, struct http_request *r)
{
    const struct agent_daemon *d = ctx;
    const char *framework_id = http_query(r, "framework_id");
    const char *executor_id = http_query(r, "executor_id");
    const char *id = http_query(r, "task_id");
    if (framework_id == NULL || executor_id == NULL || id == NULL) {
        http_respond_text(r, 400, "Expecting 'framework_id', 'executor_id' and 'task_id' in query");
        return;
    }
    const struct agent_task *task = NULL;
    const struct agent_framework *framework = map_get(&d->agent->frameworks, framework_id);
    if (framework != NULL)
        task = find_task(framework, executor_id, id);
    LIST_FOREACH (&d->agent->completed_frameworks, struct agent_framework, link, ended) {
        if (task == NULL && strcmp(ended->id, framework_id) == 0)
            task = find_task(ended, executor_id, id);
    }
    if (task == NULL || !agent_sees_task(api_principal(r), task)) {
        http_respond_text(r, 404, "This agent does not know task '%s' of framework %s (any more)",
                          id, framework_id);
        return;
    }
    if (!agent_sees_secrets(api_principal(r), task)) {
        api_audit(r, id, "a viewer reads no commands");
        api_forbid(r, ACTION_VIEW_SECRETS);
        return;
    }
    struct buf text AUTO_BUF = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    if (task->info->command != NULL)
        put_command(&w, "command", task->info->command);
    else if (!task->executor->is_generated && task->executor->info->command != NULL)
        put_command(&w, "executor_command", task->executor->info->command);
    const Mesos__V1__Image *image = container_image_of(task->info->container);
    if (image == NULL)
        image = container_image_of(task->executor->info->container);
    if (image != NULL && image->docker != NULL)
        json_key_string(&w, "image", image->docker->name);
    json_object_close(&w);
    api_respond_json(r, &text);
}

void agent_containers_add_routes(struct agent_daemon *daemon)
{
    static const struct api_route routes[] = {
        {"/monitor/statistics", ACTION_GET_ENDPOINT_WITH_PATH, NULL, handle_statistics,
         "What each executor's container uses."},
        {"/containers", ACTION_GET_ENDPOINT_WITH_PATH, NULL, handle_containers,
         "The containers, their state and use."},
        {0},
    };
    // These routes are closed to pages of other origins. Mesos does not have them, so no such page
    // needs them.
    static const struct api_route own_routes[] = {
        {"/task-command", ACTION_LOOK, NULL, handle_task_command,
         "What a task runs: ?framework_id=, ?executor_id=, ?task_id=."},
        {0},
    };
    api_router_add_open(daemon->router, routes, daemon);
    api_router_add(daemon->router, own_routes, daemon);
}
