// SPDX-License-Identifier: Apache-2.0
//
// Finds the agent, the sandbox and the container of an app's task.

#include <string.h>

#include "base/text.h"
#include "base/words.h"
#include "cli/frame/shared/cli_app_view.h"
#include "remote/cli_master.h"

#define AGENTS_FRESH_S 2.0 // the master is not asked for its agents more often
#define MASTER_REST_S 60.0

enum { MASTER_TIMEOUT_MS = 5000 };

static int find_framework(struct cli *cli, struct app_places *places, struct error *err)
{
    struct json_tree *info;
    if (places->framework_id != NULL)
        return 0;
    int r = cli_app_ask(cli, "GET", "/v2/info", NULL, &info, err);
    if (r != 0)
        return r;
    places->arena = arena_new(0, 0);
    places->framework_id = arena_strdup(places->arena, json_tree_text(info, "frameworkId"));
    return 0;
}

// ---- agents ----

static int list_agents(struct cli *cli, struct app_places *places, struct error *err)
{
    Mesos__V1__Master__Response__GetAgents__Agent **agents;
    size_t count;
    int r = cli_master_agents(cli, &agents, &count, err);
    if (r != 0)
        return r;
    places->asked_at = cli_now();
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__AgentID *id = agents[i]->agent_info->id;
        struct address address;
        if (id == NULL || map_has(&places->addresses, id->value))
            continue;
        bool has_address = cli_agent_address(agents[i], &address, NULL) == 0;
        map_put(&places->addresses, id->value,
                has_address ? arena_dup(places->arena, &address, sizeof(address)) : NULL);
    }
    return 0;
}

static int find_agent(struct cli *cli, struct app_places *places, const char *id,
                      struct app_agent **ret_agent, struct error *err)
{
    struct app_agent *agent = map_get(&places->agents, id);
    if (agent != NULL) {
        *ret_agent = agent;
        return 0;
    }
    bool is_stale = cli_now() - places->asked_at > AGENTS_FRESH_S;
    int r = is_stale && !map_has(&places->addresses, id) ? list_agents(cli, places, err) : 0;
    if (r != 0)
        return r;
    if (!map_has(&places->addresses, id))
        return error_set(err, CLI_ERROR_UNREACHABLE,
                         "The agent %s is not there: unreachable, gone, or shut down", id);
    const struct address *address = map_get(&places->addresses, id);
    agent = arena_zalloc(places->arena, sizeof(*agent));
    agent->sandbox = (struct cli_sandbox){
        .cli = cli,
        .task = WIRE_COPY(places->arena, Mesos__V1__Task, cli_run_make_task(cli, "", "", id)),
        .has_address = address != NULL,
        .is_by_master = address == NULL,
        .timeout_ms = places->timeout_ms,
    };
    if (address != NULL)
        agent->sandbox.agent = *address;
    map_put(&places->agents, id, agent);
    *ret_agent = agent;
    return 0;
}

// ---- tasks ----

// Asks for one task, because the list of all may be long.
static int ask_master(struct cli *cli, const char *framework_id, const struct app_task *task,
                      const struct json_tree **ret_record, struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    struct cli_answer answer;
    struct json_tree *json;
    buf_puts(&target, "/tasks?framework_id=");
    text_percent_encode(&target, framework_id);
    buf_puts(&target, "&task_id=");
    text_percent_encode(&target, task->id);
    int r = cli_master_get(cli, target.data, &answer, err);
    if (r != 0)
        return r;
    if (json_tree_read(cli->arena, answer.body, answer.size, &json, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master's answer cannot be read");
    if (json_tree_get(json, "tasks")->first == NULL)
        return error_set(
            err, CLI_ERROR_NOT_FOUND,
            "The master shows you no task %s. `mesos agent list` says whether its agent is there",
            task->id);
    *ret_record = json_tree_get(json, "tasks")->first;
    return 0;
}

static Mesos__V1__ContainerID *read_container(struct arena *arena, const struct json_tree *json)
{
    if (!json_tree_has(json, "value"))
        return NULL;
    Mesos__V1__ContainerID *id = WIRE_NEW(arena, Mesos__V1__ContainerID, mesos__v1__container_id);
    id->value = arena_strdup(arena, json_tree_text(json, "value"));
    id->parent = read_container(arena, json_tree_get(json, "parent"));
    return id;
}

static Mesos__V1__ContainerID *find_container(struct arena *arena, const struct json_tree *record)
{
    Mesos__V1__ContainerID *found = NULL;
    JSON_TREE_FOREACH (json_tree_get(record, "statuses"), status) {
        Mesos__V1__ContainerID *id = read_container(
            arena, json_tree_get(json_tree_get(status, "container_status"), "container_id"));
        found = id != NULL ? id : found;
    }
    return found;
}

int cli_app_find_place(struct cli *cli, struct app_places *places, const struct app_task *task,
                       bool needs_container, struct app_place *ret_place, struct error *err)
{
    struct app_place place = {0};
    const char *agent_id = task->agent_id, *executor = task->id, *inner = "";
    int r = find_framework(cli, places, err);
    if (r != 0)
        return r;
    // Only the master knows a task's container. The sandbox of a pod's task is named after it.
    if (needs_container || task->container != NULL) {
        const struct json_tree *record = NULL;
        r = ask_master(cli, places->framework_id, task, &record, err);
        if (r != 0)
            return r;
        place.container = find_container(cli->arena, record);
        if (place.container == NULL)
            return error_set(err, CLI_ERROR_NOT_FOUND, "The task %s has no container", task->id);
        place.is_running = strcmp(json_tree_text(record, "state"), "TASK_RUNNING") == 0;
        agent_id = json_tree_text(record, "slave_id");
        if (task->container != NULL) {
            executor = json_tree_text(record, "executor_id");
            inner = arena_printf(cli->arena, "/containers/%s", place.container->value);
        }
    }
    r = find_agent(cli, places, agent_id, &place.agent, err);
    if (r != 0)
        return r;
    place.executor = executor;
    place.path = arena_printf(cli->arena, "/frameworks/%s/executors/%s/runs/latest%s",
                              task->framework != NULL ? task->framework : places->framework_id,
                              executor, inner);
    *ret_place = place;
    return 0;
}

int cli_app_find_place_soon(struct cli *cli, struct app_places *places, const struct app_task *task,
                            struct app_place *ret_place, struct error *err)
{
    if (cli_now() < places->master_rests_until)
        return error_set(err, CLI_ERROR_UNREACHABLE, "The master does not answer");
    cli_master_set_timeout(MASTER_TIMEOUT_MS);
    int r = cli_app_find_place(cli, places, task, false, ret_place, err);
    cli_master_set_timeout(0);
    if (r == CLI_ERROR_UNREACHABLE && places->framework_id != NULL && !cli->has_leader)
        places->master_rests_until = cli_now() + MASTER_REST_S;
    return r;
}

bool cli_app_task_runs(struct cli *cli, struct app_places *places, const struct app_task *task)
{
    const struct json_tree *record = NULL;
    struct error ignored;
    cli_master_set_timeout(MASTER_TIMEOUT_MS);
    bool is_known = places->framework_id != NULL &&
                    ask_master(cli, places->framework_id, task, &record, &ignored) == 0;
    cli_master_set_timeout(0);
    return is_known && words_have("TASK_RUNNING TASK_KILLING", json_tree_text(record, "state"));
}

void cli_app_places_free(struct app_places *places)
{
    map_free(&places->addresses);
    map_free(&places->agents);
    places->arena = arena_free(places->arena);
}
