// SPDX-License-Identifier: Apache-2.0
//
// `mesos move` finds the tasks that cannot move, and those that were lost since the last look. The
// record has a row for each task that ran then: framework, task, agent, container, health.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/move/cli_move.h"
#include "model/task_state.h"

#define HEALTHY "healthy"
#define SICK "sick"

// What the master knows under one id. A framework may use the id of an ended task again.
struct task {
    const char *framework_id, *id;
    const char *agent_id;     // of the task that runs; NULL if none does
    const char *container_id; // of that task; "" if unknown
    const char *loss;         // how a task was lost, or NULL
    bool has_ended;           // a task ended in an ordinary way
    const char *health;       // the last verdict of its health check: HEALTHY, SICK or ""
};

static const char *key_of(struct arena *arena, const char *framework_id, const char *id)
{
    return arena_printf(arena, "%s %s", framework_id, id);
}

static const Mesos__V1__FrameworkInfo *find_framework(const struct move *m, const char *id)
{
    const Mesos__V1__Master__Response__GetFrameworks__Framework *framework =
        map_get(&m->frameworks, id);
    return framework != NULL ? framework->framework_info : NULL;
}

// ---- what can move ----

// What keeps an agent from taking the task over, or from giving it back. The agent's --dry_run
// sees more.
static const char *find_obstacle(const struct move *m, const Mesos__V1__Task *task)
{
    const Mesos__V1__ContainerInfo *info = task->container;
    if (info != NULL && info->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER)
        return NULL;
    if (m->to == MOVE_MESETA && cli_scalar(task->resources, task->n_resources, "gpus") > 0)
        return "uses GPUs";
    if (info == NULL)
        return NULL;
    for (size_t i = 0; i < info->n_volumes; i++) {
        const Mesos__V1__Volume__Source *source = info->volumes[i]->source;
        if (source != NULL && source->type == MESOS__V1__VOLUME__SOURCE__TYPE__CSI_VOLUME)
            return "uses a CSI volume";
        if (source != NULL && source->type == MESOS__V1__VOLUME__SOURCE__TYPE__DOCKER_VOLUME)
            return "uses a volume driver";
    }
    const Mesos__V1__Image *image = info->mesos != NULL ? info->mesos->image : NULL;
    if (image != NULL && image->type == MESOS__V1__IMAGE__TYPE__APPC)
        return "uses an appc image";
    return NULL;
}

static void check_task(struct move *m, const Mesos__V1__Task *task)
{
    struct move_agent *agent = map_get(&m->agents, task->agent_id->value);
    if (agent == NULL || agent->kind != m->from || !agent->is_chosen)
        return;
    const char *subject =
        arena_printf(m->cli->arena, "task %s on %s", task->task_id->value, agent->name);
    const Mesos__V1__FrameworkInfo *framework = find_framework(m, task->framework_id->value);
    const char *obstacle = find_obstacle(m, task);
    if (framework != NULL && !framework->checkpoint) {
        move_find(m, MOVE_ENDS, subject,
                  "will end when the agent stops, because the framework '%s' does not checkpoint",
                  framework->name);
    } else if (obstacle != NULL) {
        agent->is_blocked = true;
        move_find(m, MOVE_BLOCKS, subject, "%s. Its agent cannot move while it runs", obstacle);
    } else if (task->state == MESOS__V1__TASK_STATE__TASK_STAGING &&
               m->leader_kind == MOVE_MESETA) {
        move_find(m, MOVE_ENDS, subject,
                  "is still starting, and will end if the agent stops before it runs");
    }
}

// ---- what the master knows ----

static const char *find_health(const Mesos__V1__Task *task)
{
    for (size_t i = task->n_statuses; i > 0; i--)
        if (task->statuses[i - 1]->has_healthy)
            return task->statuses[i - 1]->healthy ? HEALTHY : SICK;
    return "";
}

// Returns NULL if the task's own processes, its limits or its framework ended it.
static const char *find_loss(struct arena *arena, const Mesos__V1__Task *task)
{
    const Mesos__V1__TaskStatus *last =
        task->n_statuses > 0 ? task->statuses[task->n_statuses - 1] : NULL;
    if (last != NULL && last->state != task->state)
        last = NULL;
    switch (task->state) {
    case MESOS__V1__TASK_STATE__TASK_FINISHED:
    case MESOS__V1__TASK_STATE__TASK_KILLED:
    case MESOS__V1__TASK_STATE__TASK_ERROR:
        return NULL;
    case MESOS__V1__TASK_STATE__TASK_FAILED:
        if (last == NULL || !last->has_source ||
            last->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR ||
            last->limitation != NULL ||
            (last->has_reason &&
             last->reason == MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED))
            return NULL;
        break;
    default:
        break;
    }
    const char *message = last != NULL ? last->message : NULL;
    return arena_printf(arena, "its state is '%s'%s%s", cli_text_state(arena, task->state),
                        message != NULL ? ": " : "", message != NULL ? message : "");
}

static void on_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *message)
{
    struct move *m = ctx;
    struct arena *arena = m->cli->arena;
    const char *key = key_of(arena, message->framework_id->value, message->task_id->value);
    struct task *task = map_get(&m->tasks, key);
    if (task == NULL) {
        task = arena_zalloc(arena, sizeof(*task));
        task->framework_id = arena_strdup(arena, message->framework_id->value);
        task->id = key + strlen(task->framework_id) + 1;
        map_add_borrowed(&m->tasks, key, task);
    }
    if (list != CLI_TASKS_ACTIVE || task_state_is_terminal(message->state)) {
        task->loss = find_loss(arena, message);
        task->has_ended = task->loss == NULL;
        task->health = task->agent_id == NULL ? find_health(message) : task->health;
        return;
    }
    const Mesos__V1__ContainerID *container = cli_task_container(message);
    task->agent_id = arena_strdup(arena, message->agent_id->value);
    task->container_id = container != NULL ? arena_strdup(arena, container->value) : "";
    task->health = find_health(message);
    m->task_count++;
    check_task(m, message);
}

int move_read_tasks(struct move *m, struct error *err)
{
    return cli_master_walk_tasks(m->cli, on_task, m, err);
}

void move_put_tasks(const struct move *m, struct json_writer *w)
{
    MAP_FOREACH (&m->tasks, entry) {
        const struct task *task = entry->value;
        if (task->agent_id == NULL)
            continue;
        json_array_open(w);
        json_string(w, task->framework_id);
        json_string(w, task->id);
        json_string(w, task->agent_id);
        json_string(w, task->container_id);
        json_string(w, task->health);
        json_array_close(w);
    }
}

// ---- what became of the recorded tasks ----

struct comparison {
    struct move *m;
    struct map fragile; // the ids of frameworks that do not checkpoint
    struct map kinds;   // by agent id: its recorded kind
    struct map missing; // by key: the row of a task that the master does not know
    struct map to_ask;  // by id: the agents of those
};

static const char *name_task(const struct move *m, const struct json_tree *row)
{
    const struct move_agent *agent = map_get(&m->agents, move_cell(row, 2));
    return arena_printf(m->cli->arena, "task %s on %s", move_cell(row, 1),
                        agent != NULL ? agent->name : move_cell(row, 2));
}

static void report(struct comparison *c, const struct json_tree *row, const char *how)
{
    struct move *m = c->m;
    const struct move_agent *agent = map_get(&m->agents, move_cell(row, 2));
    const char *subject = name_task(m, row);
    bool has_moved = agent != NULL &&
                     !text_is_equal(map_get(&c->kinds, agent->id), move_kind_names[agent->kind]);
    if (has_moved && map_has(&c->fragile, move_cell(row, 0)))
        move_find(m, MOVE_NOTE, subject, "ended with the agent, as announced");
    else
        move_find(m, MOVE_LOST, subject, "%s", how);
}

static void compare(struct comparison *c, const struct json_tree *row)
{
    struct move *m = c->m;
    const char *key = key_of(m->cli->arena, move_cell(row, 0), move_cell(row, 1));
    const char *container_id = move_cell(row, 3);
    const struct task *task = map_get(&m->tasks, key);
    struct move_agent *agent = map_get(&m->agents, move_cell(row, 2));
    // On an agent that has moved, the helper program of a check may be gone.
    bool has_sickened = task != NULL && agent != NULL && agent->kind == m->to &&
                        strcmp(move_cell(row, 4), HEALTHY) == 0 && strcmp(task->health, SICK) == 0;
    if (task == NULL) {
        if (agent == NULL || !agent->is_connected)
            return; // the agent is reported
        if (strcmp(json_tree_text(m->record, "leader_id"), m->leader_id) == 0 &&
            text_is_equal(map_get(&c->kinds, agent->id), move_kind_names[agent->kind])) {
            m->ended_count++; // no step was taken, and the master's history is short
            return;
        }
        map_put(&c->missing, key, (void *)(uintptr_t)row);
        map_put(&c->to_ask, agent->id, agent);
    } else if (text_is_equal(task->agent_id, move_cell(row, 2)) &&
               (container_id[0] == '\0' || task->container_id[0] == '\0' ||
                strcmp(container_id, task->container_id) == 0)) {
        m->kept_count++;
        if (has_sickened)
            move_find(m, MOVE_WAITS, name_task(m, row),
                      "was healthy, and fails its health check now");
    } else if (has_sickened && task->agent_id == NULL) {
        report(c, row, "was healthy, and has ended after failing its health check");
    } else if (task->has_ended) {
        m->ended_count++;
    } else {
        report(c, row, task->agent_id != NULL ? "was started a second time" : task->loss);
    }
}

static void take_agent_tasks(struct comparison *c, const struct json_tree *tasks)
{
    JSON_TREE_FOREACH (tasks, task) {
        AUTO_FREE char *key =
            mem_printf("%s %s", json_tree_text(task, "framework_id"), json_tree_text(task, "id"));
        const struct json_tree *row = map_remove(&c->missing, key);
        const char *state = json_tree_text(task, "state");
        struct arena *arena = c->m->cli->arena;
        if (row == NULL)
            continue;
        if (strcmp(state, "TASK_FINISHED") == 0 || strcmp(state, "TASK_KILLED") == 0 ||
            strcmp(state, "TASK_FAILED") == 0) {
            c->m->ended_count++;
        } else {
            report(c, row,
                   arena_printf(arena, "the master does not know it, and its agent says '%s'",
                                cli_text_state_name(arena, state)));
        }
    }
}

// A task that ended just before a failover is known only to its agent.
static void on_agent_state(void *ctx, struct move_agent *agent, const struct json_tree *json,
                           const char *why)
{
    static const char *const frameworks[] = {"frameworks", "completed_frameworks"};
    static const char *const executors[] = {"executors", "completed_executors"};
    struct comparison *c = ctx;
    if (json == NULL) {
        move_find(c->m, MOVE_NOTE, agent->name, "cannot be asked for missing tasks: %s", why);
        return;
    }
    for (size_t i = 0; i < 4; i++) {
        JSON_TREE_FOREACH (json_tree_get(json, frameworks[i / 2]), framework) {
            JSON_TREE_FOREACH (json_tree_get(framework, executors[i % 2]), executor) {
                take_agent_tasks(c, json_tree_get(executor, "tasks"));
                take_agent_tasks(c, json_tree_get(executor, "completed_tasks"));
            }
        }
    }
}

void move_compare_tasks(struct move *m)
{
    struct comparison c = {.m = m};
    JSON_TREE_FOREACH (move_recorded(m, "frameworks"), row)
        if (strcmp(move_cell(row, 2), "false") == 0)
            map_put(&c.fragile, move_cell(row, 0), row);
    JSON_TREE_FOREACH (move_recorded(m, "agents"), row)
        map_put(&c.kinds, move_cell(row, 0), (void *)(uintptr_t)move_cell(row, 2));
    JSON_TREE_FOREACH (move_recorded(m, "tasks"), row)
        compare(&c, row);
    move_ask_agents(m, &c.to_ask, "/state", on_agent_state, &c);
    MAP_FOREACH (&c.missing, entry)
        report(&c, entry->value, "has vanished, and nobody knows how it ended");
    map_free(&c.fragile);
    map_free(&c.kinds);
    map_free(&c.missing);
    map_free(&c.to_ask);
}
