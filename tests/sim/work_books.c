// SPDX-License-Identifier: Apache-2.0
//
// Books of the tasks of runs, of the job and of the pod. No element runs twice at once, and a job's
// run counts as an element. That is checked twice: when the service launches a task, against what
// it was told, and when a command begins, against what really runs on the agents.
//
// A task that the service had to give up may run on. is_given_up() lists those cases.

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "model/task_state.h"
#include "sim/container.h"
#include "sim/process.h"
#include "sim/services.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define RETRY_SOON_NS (20 * NS_PER_S) // well within a retry's patience

struct work_task {
    char *id, *command;
    char *run;          // the name of its run; "": it has none
    char *element;      // the same for all tasks of an element
    char *framework_id; // NULL until it is sent
    char *agent_id;
    long launch;           // counts the launches of its element
    long attempt;          // -1: it is a job's or the pod's
    int64_t away_since;    // wall time at which it first was unreachable; 0: never
    uint64_t calm_process; // the service's process that sent it after the faults; 0: none
    int64_t failed_at;     // monotonic: when a service first heard of TASK_FAILED; 0: never
    bool is_told_over, is_told_lost, is_told_finished;
    bool is_missed; // the last word of it is TASK_UNREACHABLE or TASK_UNKNOWN, and nobody has acted
    bool has_begun;
};

static bool is_pods(const char *task_id)
{
    return text_starts_with(task_id, WORK_POD ".");
}

bool work_has_task(const char *task_id)
{
    return text_starts_with(task_id, "Run.") || text_starts_with(task_id, WORK_JOB "_") ||
           is_pods(task_id);
}

// The seed alone decides this, so that the other worlds keep their course. Without --services,
// only odd seeds have work, and 47 is one of them.
bool work_has_bad_agent(const struct sim *sim)
{
    if (sim->config.is_scripted)
        return false;
    return (sim->seed % 4 == 0 || sim->seed % 64 == 47) && sim->config.agent_count > 1;
}

bool work_fails_on(const struct agent_host *a, const char *task_id)
{
    const struct sim *sim = a->sim;
    return work_has_bad_agent(sim) && a == &sim->agents[sim->config.agent_count - 1] &&
           work_has_task(task_id) && !is_pods(task_id);
}

const char *work_variable(const Mesos__V1__TaskInfo *info, const char *name)
{
    const Mesos__V1__Environment *all = info->command->environment;
    for (size_t i = 0; all != NULL && i < all->n_variables; i++)
        if (strcmp(all->variables[i]->name, name) == 0)
            return all->variables[i]->value;
    return NULL;
}

static void free_task(struct work_task *task)
{
    if (task == NULL)
        return;
    mem_free(task->id);
    mem_free(task->command);
    mem_free(task->run);
    mem_free(task->element);
    mem_free(task->framework_id);
    mem_free(task->agent_id);
    mem_free(task);
}

void work_books_free(struct services *s)
{
    MAP_FOREACH (&s->work_tasks, entry)
        free_task(entry->value);
    map_free(&s->work_tasks);
}

// ---- the rules ----

// Returns whether the service may start another task although `task` may still run: the master has
// said that it is gone or lost, or that it knows no such task. Silence is no reason, since these
// agents take no leases.
static bool is_given_up(const struct work_task *task)
{
    return task->is_told_lost;
}

static bool is_of_same_element(const struct work_task *a, const struct work_task *b)
{
    return a != b && a->framework_id != NULL && b->framework_id != NULL &&
           strcmp(a->element, b->element) == 0;
}

static void check_launch(struct services *s, const struct work_task *task)
{
    MAP_FOREACH (&s->work_tasks, entry) {
        const struct work_task *other = entry->value;
        if (!is_of_same_element(other, task) || other->launch > task->launch)
            continue;
        if (other->launch == task->launch) {
            mark(s->sim, MARK_ELEMENT_ON_SEVERAL);
            REQUIRE(s->sim, strcmp(other->agent_id, task->agent_id) != 0,
                    "the ranks %s and %s have the same agent", other->id, task->id);
            continue;
        }
        mark(s->sim, MARK_ELEMENT_LAUNCHED_AGAIN);
        REQUIRE(s->sim, other->is_told_over || is_given_up(other),
                "task %s is launched, and %s may still run", task->id, other->id);
    }
}

// Returns whether the run has a task on another agent, and nothing of it has gone wrong there.
static bool has_choice(const struct services *s, const struct work_task *failed)
{
    const struct work_task *sibling = NULL;
    MAP_FOREACH (&s->work_tasks, entry) {
        const struct work_task *one = entry->value;
        if (one->agent_id == NULL || strcmp(one->run, failed->run) != 0 ||
            strcmp(one->agent_id, failed->agent_id) == 0)
            continue;
        if (one->away_since != 0 || one->is_told_lost)
            return false;
        if (one->is_told_over && !one->is_told_finished)
            return false;
        if (one->has_begun && !one->is_told_over && one->calm_process == failed->calm_process)
            sibling = one;
    }
    return sibling != NULL;
}

// A retry avoids the agent that has just failed it. Only the array of the calm time is checked,
// since under faults a service may know of no other agent.
static void check_retry(struct services *s, const struct work_task *task)
{
    if (task->calm_process == 0 || strcmp(task->run, WORK_CALM_RUN) != 0)
        return;
    MAP_FOREACH (&s->work_tasks, entry) {
        const struct work_task *failed = entry->value;
        if (!is_of_same_element(failed, task) || failed->launch != task->launch - 1)
            continue;
        if (failed->calm_process != task->calm_process || failed->failed_at == 0)
            continue;
        if (s->sim->now.mono - failed->failed_at > RETRY_SOON_NS || !has_choice(s, failed))
            continue;
        mark(s->sim, MARK_RETRY_HAD_CHOICE);
        REQUIRE(s->sim, strcmp(failed->agent_id, task->agent_id) != 0,
                "task %s goes to the agent that has just failed %s", task->id, failed->id);
    }
}

typedef void visit_fn(struct services *s, const struct exec_task *task, void *ctx);

static void visit_live_tasks(struct services *s, visit_fn *visit, void *ctx)
{
    for (size_t i = 0; i < s->sim->config.agent_count; i++)
        LIST_FOREACH (&s->sim->agents[i].containers, struct container, link, c)
            LIST_FOREACH (&c->tasks, struct exec_task, link, task)
                if (c->is_alive && !task->has_ended && work_has_task(task->id))
                    visit(s, task, ctx);
}

static void check_beside(struct services *s, const struct exec_task *live, void *ctx)
{
    const struct work_task *task = ctx, *other = map_get(&s->work_tasks, live->id);
    if (!other->has_begun || !is_of_same_element(other, task) || other->launch == task->launch)
        return;
    mark(s->sim, MARK_ELEMENT_BESIDE_GIVEN_UP);
    REQUIRE(s->sim, other->launch < task->launch ? is_given_up(other) : is_given_up(task),
            "the tasks %s and %s run at once", other->id, task->id);
}

// Once the service has heard that an attempt runs, only a retry or a requeue starts it again.
static void check_attempt(struct services *s, const struct work_task *task)
{
    MAP_FOREACH (&s->work_tasks, entry) {
        const struct work_task *other = entry->value;
        if (is_of_same_element(other, task) && other->launch < task->launch && other->has_begun)
            REQUIRE(s->sim, other->attempt != task->attempt || is_given_up(other),
                    "task %s repeats attempt %ld, which %s has made", task->id, task->attempt,
                    other->id);
    }
}

void work_books_begin_command(struct services *s, const char *task_id)
{
    struct work_task *task = map_get(&s->work_tasks, task_id);
    REQUIRE(s->sim, task != NULL, "task %s runs, and nobody launched it", task_id);
    task->has_begun = true;
    if (is_pods(task_id)) {
        mark(s->sim, MARK_POD_RAN);
        return;
    }
    visit_live_tasks(s, check_beside, task);
    if (task->attempt >= 0)
        check_attempt(s, task);
    else
        mark(s->sim, MARK_JOB_RAN);
}

// ---- what the service does and hears ----

void work_books_launch(struct services *s, const Mesos__V1__TaskInfo *info)
{
    const char *id = info->task_id->value, *launch = strrchr(id, '.');
    const char *attempt = work_variable(info, "MESOS_JOB_ATTEMPT");
    bool is_runs = text_starts_with(id, "Run.");
    struct work_task *task = map_get(&s->work_tasks, id);
    // A process that was followed by another may want it again, and never comes to say so.
    if (task != NULL && task->framework_id != NULL)
        return;
    task = mem_alloc(sizeof(*task));
    *task = (struct work_task){
        .id = mem_strdup(id),
        .command = mem_strdup(info->command->value),
        .run = mem_strdup(is_runs ? info->name : ""),
        .element = is_runs ? mem_printf("%s_%s", info->name, work_variable(info, "MESOS_JOB_INDEX"))
                           : mem_strndup(id, (size_t)(launch - id)),
        .launch = strtol(launch + 1, NULL, 10),
        .attempt = is_runs ? strtol(attempt, NULL, 10) : -1,
    };
    struct work_task *former = map_put(&s->work_tasks, id, task);
    if (former != NULL) { // the service may have heard of it by then
        task->is_told_over = former->is_told_over;
        task->is_told_lost = former->is_told_lost;
    }
    free_task(former);
}

void work_books_sent(struct service_host *host, const Mesos__V1__TaskInfo *info)
{
    struct services *s = host->all;
    struct work_task *task = map_get(&s->work_tasks, info->task_id->value);
    REQUIRE(s->sim, task->framework_id == NULL, "task %s is launched twice", task->id);
    task->framework_id = mem_strdup(marathon_framework_id(host->core));
    task->agent_id = mem_strdup(info->agent_id->value);
    task->calm_process = s->sim->calm ? host->env->number : 0;
    if (!is_pods(task->id))
        check_launch(s, task);
    check_retry(s, task);
}

void work_books_update(struct services *s, const Mesos__V1__TaskStatus *status)
{
    struct work_task *task = map_get(&s->work_tasks, status->task_id->value);
    REQUIRE(s->sim, task != NULL, "a service hears of task %s, which is not its own",
            status->task_id->value);
    Mesos__V1__TaskState state = status->state;
    task->is_told_over |= task_state_is_terminal(state);
    if (state == TASK(FAILED) && task->failed_at == 0)
        task->failed_at = s->sim->now.mono;
    task->is_told_finished |= state == TASK(FINISHED);
    task->is_told_lost |= state == TASK(UNKNOWN) || state == TASK(LOST) || state == TASK(GONE) ||
                          state == TASK(GONE_BY_OPERATOR);
    task->is_missed = state == TASK(UNREACHABLE) || state == TASK(UNKNOWN);
    if (state != TASK(UNREACHABLE))
        return;
    int64_t since =
        status->unreachable_time != NULL ? status->unreachable_time->nanoseconds : s->sim->now.wall;
    if (since > s->sim->now.wall) // the clock was set back after the master had noted that time
        since = s->sim->now.wall;
    if (task->away_since == 0 || since < task->away_since)
        task->away_since = since;
}

static bool has_agent(const struct sim *sim, const char *agent_id)
{
    for (size_t i = 0; i < sim->config.agent_count; i++)
        if (strcmp(sim->agents[i].id, agent_id) == 0)
            return true;
    return false;
}

void work_books_remove_lost_agents(struct services *s)
{
    MAP_FOREACH (&s->work_tasks, entry) {
        struct work_task *task = entry->value;
        if (!task->is_missed || task->agent_id == NULL || has_agent(s->sim, task->agent_id))
            continue;
        task->is_missed = false;
        operator_mark_gone(s->sim, task->agent_id);
    }
}

// ---- the end ----

bool work_books_has_finished(const struct services *s, const char *task_id)
{
    const struct work_task *task = map_get(&s->work_tasks, task_id);
    return task != NULL && task->has_begun && task->is_told_finished;
}

struct pod_census {
    const char *command, *odd;
    size_t running;
};

static void count_pod_task(struct services *s, const struct exec_task *live, void *ctx)
{
    struct pod_census *census = ctx;
    const struct work_task *task = map_get(&s->work_tasks, live->id);
    if (!is_pods(live->id) || !services_are(s->sim, live->container->framework_id))
        return;
    census->running += executor_is_running(live);
    if (strcmp(task->command, census->command) != 0)
        census->odd = task->id;
}

const char *work_books_count_pod(struct services *s, const char *command, size_t *ret_running)
{
    struct pod_census census = {.command = command};
    visit_live_tasks(s, count_pod_task, &census);
    *ret_running = census.running;
    return census.odd;
}
