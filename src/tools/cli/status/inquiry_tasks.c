// SPDX-License-Identifier: Apache-2.0
//
// The master's tasks and volumes on the stopping agents, beyond what the service has told.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/status/inquiry.h"
#include "model/framework.h"
#include "model/node_name.h"
#include "model/task_state.h"

struct tally {
    size_t count;
    const char *agent_id; // of the first
};

// What the master shows of one agent.
struct sight {
    bool has_tasks;
    int64_t instances; // of the service
    int64_t amount;    // of all tasks and executors; see sum_up()
};

struct task_count {
    struct inquiry *inquiry;
    struct map frameworks; // id -> struct tally
    struct map sights;     // agent id -> struct sight
    struct map executors;  // of the service, by agent and id
};

// Adds thousandths of all kinds. The sum only tells whether a part is missing.
static int64_t sum_up(Mesos__V1__Resource *const *resources, size_t count)
{
    int64_t sum = 0;
    for (size_t i = 0; i < count; i++)
        if (resources[i]->scalar != NULL && resources[i]->scalar->value < 1e12)
            sum += (int64_t)(resources[i]->scalar->value * 1000 + 0.5);
    return sum;
}

// The tasks of a pod's instance share their executor.
static bool is_new_instance(struct task_count *c, const Mesos__V1__Task *task)
{
    if (task->executor_id == NULL)
        return true;
    AUTO_FREE char *key = mem_printf("%s/%s", task->agent_id->value, task->executor_id->value);
    return map_put(&c->executors, key, c) == NULL;
}

static void count_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct task_count *c = ctx;
    const struct inquiry *q = c->inquiry;
    struct sight *sight = map_get(&c->sights, task->agent_id->value);
    if (list != CLI_TASKS_ACTIVE || sight == NULL)
        return;
    sight->has_tasks = true;
    if (task_state_is_terminal(task->state))
        return;
    sight->amount += sum_up(task->resources, task->n_resources);
    if (text_is_equal(task->framework_id->value, q->service_id) &&
        map_has(&q->told, task->agent_id->value)) {
        sight->instances += is_new_instance(c, task);
        return;
    }
    struct tally *tally = map_get(&c->frameworks, task->framework_id->value);
    if (tally == NULL) {
        tally = arena_zalloc(q->cli->arena, sizeof(*tally));
        tally->agent_id = arena_strdup(q->cli->arena, task->agent_id->value);
        map_put(&c->frameworks, task->framework_id->value, tally);
    }
    tally->count++;
}

// Whether the master hides tasks from this reader. It still shows the resources that they hold.
static bool hides_some(const agent_record *agent, const struct sight *sight)
{
    if (agent->n_allocated_resources > 0 && !sight->has_tasks)
        return true;
    return sum_up(agent->allocated_resources, agent->n_allocated_resources) > sight->amount;
}

// The list may be long, so it is fetched only if the tasks do not explain all.
static int count_executors(struct task_count *c, struct error *err)
{
    Mesos__V1__Master__Response *response;
    bool is_needed = false;
    MAP_FOREACH (&c->inquiry->stopping, entry)
        is_needed |= hides_some(entry->value, map_get(&c->sights, entry->key));
    if (!is_needed)
        return 0;
    int r = cli_master_call(c->inquiry->cli, MASTER_CALL(GET_EXECUTORS), &response, err);
    if (r != 0 || response->get_executors == NULL)
        return r;
    for (size_t i = 0; i < response->get_executors->n_executors; i++) {
        const Mesos__V1__ExecutorInfo *info = response->get_executors->executors[i]->executor_info;
        struct sight *sight =
            map_get(&c->sights, response->get_executors->executors[i]->agent_id->value);
        if (sight != NULL)
            sight->amount += sum_up(info->resources, info->n_resources);
    }
    return 0;
}

static void check_framework(struct inquiry *q, const char *id, const struct tally *tally)
{
    const Mesos__V1__Master__Response__GetFrameworks *all = q->roll->frameworks;
    const Mesos__V1__FrameworkInfo *found = NULL;
    const char *plural = tally->count == 1 ? "" : "s";
    for (size_t i = 0; all != NULL && i < all->n_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info = all->frameworks[i]->framework_info;
        if (info->id != NULL && strcmp(info->id->value, id) == 0)
            found = info;
    }
    q->has_other_work = true;
    if (found != NULL && framework_is_service(found))
        inquiry_find(q, WEIGHT_NO, "tasks", "mesos status",
                     "%zu task%s of mesos-marathon %s would be lost, and it has not told whether "
                     "they are apps or jobs. Ask again when it answers you.",
                     tally->count, plural, found->name);
    else
        inquiry_find_loss(q, "tasks", tally->agent_id,
                          arena_printf(q->cli->arena,
                                       "%zu task%s of the framework %s would be lost.",
                                       tally->count, plural, found != NULL ? found->name : id),
                          " `mesos node drain` would end all tasks there in good order.");
}

static void check_volumes(struct inquiry *q, const agent_record *agent)
{
    size_t volumes = 0;
    for (size_t i = 0; i < agent->n_total_resources; i++) {
        const Mesos__V1__Resource *one = agent->total_resources[i];
        volumes += one->disk != NULL && one->disk->persistence != NULL;
    }
    if (volumes > 0)
        inquiry_find(
            q, WEIGHT_NOTE, "volume", inquiry_command(q, "info", agent->agent_info->id->value),
            "%s holds %zu persistent volume%s. That data is out of reach until it is back.",
            node_name_of_agent(agent->agent_info), volumes, volumes == 1 ? "" : "s");
}

// Returns how many of the service's instances are ending there, or are unknown to it. The master's
// drain ends them all, and the service hears of that only when they have ended.
static long long count_untold(const struct inquiry *q, const agent_record *agent,
                              const struct sight *sight)
{
    const struct json_tree *told = map_get(&q->told, agent->agent_info->id->value);
    if (told == NULL)
        return 0;
    if (agent->drain_info != NULL)
        return sight->instances;
    return sight->instances - json_tree_integer(told, "instances");
}

static void check_agent(struct inquiry *q, const agent_record *agent, const struct sight *sight)
{
    const char *id = agent->agent_info->id->value, *host = node_name_of_agent(agent->agent_info);
    long long untold = count_untold(q, agent, sight);
    check_volumes(q, agent);
    if (agent_is_out(agent))
        inquiry_find(
            q, WEIGHT_NOTE, "deactivated", NULL,
            "The agent on %s takes no tasks, even after a reboot, until `mesos node resume`.",
            host);
    if (untold > 0)
        inquiry_find(q, WEIGHT_NO, "tasks", inquiry_command(q, "info", id),
                     "%lld of mesos-marathon's tasks on %s %s still ending, or not in its state. "
                     "Wait until they have ended.",
                     untold, host, untold == 1 ? "is" : "are");
    else if (agent->pid == NULL)
        inquiry_find(
            q, WEIGHT_UNKNOWN, "tasks", NULL,
            "The agent on %s has not come back to this master, so its tasks are not known.", host);
    else if (hides_some(agent, sight))
        inquiry_find(q, WEIGHT_UNKNOWN, "tasks", inquiry_command(q, "info", id),
                     "More is in use on %s than by the tasks that the master shows you. "
                     "Ask as an admin, who sees all tasks.",
                     host);
    else
        return;
    q->has_other_work = true;
}

int inquiry_check_tasks(struct inquiry *q, struct error *err)
{
    struct task_count c = {.inquiry = q};
    MAP_FOREACH (&q->stopping, entry)
        map_put(&c.sights, entry->key, arena_zalloc(q->cli->arena, sizeof(struct sight)));
    int r = cli_master_walk_tasks(q->cli, count_task, &c, err);
    if (r == 0)
        r = count_executors(&c, err);
    MAP_FOREACH (&c.frameworks, entry)
        check_framework(q, entry->key, entry->value);
    MAP_FOREACH (&q->stopping, entry)
        check_agent(q, entry->value, map_get(&c.sights, entry->key));
    map_free(&c.frameworks);
    map_free(&c.sights);
    map_free(&c.executors);
    return r;
}
