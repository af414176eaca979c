// SPDX-License-Identifier: Apache-2.0
//
// Books of a simulated mesos-marathon, kept from its calls and from what it is told. While an app
// is upgraded there are never more instances than maximumOverCapacity allows, and none that serves
// is ended while fewer than minimumHealthCapacity would be left. In the end what runs on the agents
// is what users want.

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "model/task_state.h"
#include "sim/container.h"
#include "sim/services.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME

struct launched_task {
    unsigned command;
    int64_t launched_at; // monotonic
    bool is_healthy;     // as anybody was told last
    bool is_sent;        // the master may have heard of it
};

// "shop_web.instance-UUID" of "shop_web.instance-UUID._app.3"; in the scratch arena.
static const char *instance_of(const struct services *s, const char *task_id)
{
    const char *mark = strstr(task_id, "._app.");
    REQUIRE(s->sim, mark != NULL, "a service has a task %s", task_id);
    return arena_strndup(s->sim->scratch, task_id, (size_t)(mark - task_id));
}

static void free_belief(struct belief *belief)
{
    if (belief == NULL)
        return;
    mem_free(belief->task_id);
    mem_free(belief->agent_id);
    mem_free(belief);
}

void service_books_clear(struct service_host *host)
{
    MAP_FOREACH (&host->beliefs, entry)
        free_belief(entry->value);
    map_clear(&host->beliefs);
}

void service_books_free(struct service_host *host)
{
    service_books_clear(host);
    map_free(&host->beliefs);
    service_moves_clear(host);
}

void service_books_free_tasks(struct services *s)
{
    MAP_FOREACH (&s->tasks, entry)
        mem_free(entry->value);
    map_free(&s->tasks);
}

static struct belief *believe(struct service_host *host, const char *task_id, const char *agent_id)
{
    const char *id = instance_of(host->all, task_id);
    struct belief *belief = mem_zalloc(sizeof(*belief));
    belief->app = service_app_of(id);
    REQUIRE(host->all->sim, belief->app < SERVICE_APPS, "a service has a task %s", task_id);
    belief->task_id = mem_strdup(task_id);
    belief->agent_id = mem_strdup(agent_id);
    belief->is_there = true;
    struct belief *former = map_put(&host->beliefs, id, belief);
    belief->was_away = former != NULL && former->was_away;
    free_belief(former);
    return belief;
}

// ---- bounds ----

static size_t count(const struct service_host *host, size_t app, bool is_ready_only,
                    bool with_killed)
{
    size_t found = 0;
    MAP_FOREACH (&host->beliefs, entry) {
        const struct belief *belief = entry->value;
        found += belief->app == app && (with_killed || !belief->is_killed) &&
                 (is_ready_only ? belief->is_ready : belief->is_there);
    }
    return found;
}

// Those whose successors are there as well: they were away.
static size_t count_returned(const struct service_host *host, size_t app)
{
    size_t found = 0;
    MAP_FOREACH (&host->beliefs, entry) {
        const struct belief *belief = entry->value;
        found += belief->app == app && belief->is_there && belief->was_away;
    }
    return found;
}

static size_t least_of(const struct app_wish *wish)
{
    return (size_t)ceil(wish->instances * service_fractions[wish->least]);
}

// With no room above and none below, one more is the only way on.
static size_t most_of(const struct app_wish *wish)
{
    size_t most = (size_t)floor(wish->instances * (1 + service_fractions[wish->over]));
    return most > least_of(wish) ? most : least_of(wish) + 1;
}

static size_t larger(size_t a, size_t b)
{
    return a > b ? a : b;
}

void service_books_begin(struct service_host *host)
{
    const struct services *s = host->all;
    JSON_TREE_FOREACH (json_tree_get(service_get(host, "/v2/tasks", NULL), "tasks"), one) {
        const char *task_id = json_tree_text(one, "id"), *state = json_tree_text(one, "state");
        const struct launched_task *task = map_get(&s->tasks, task_id);
        struct belief *belief = believe(host, task_id, json_tree_text(one, "slaveId"));
        REQUIRE(s->sim, task != NULL, "a service has task %s, which was never launched", task_id);
        belief->command = task->command;
        belief->was_away = strcmp(state, "TASK_UNREACHABLE") == 0;
        belief->is_there = !belief->was_away;
        belief->is_killed = strcmp(state, "TASK_KILLING") == 0;
        belief->is_ready = strcmp(state, "TASK_RUNNING") == 0 &&
                           (!service_app_has_check(belief->app) || task->is_healthy);
    }
    // What went before is not known: until an app is settled it may have been anything.
    for (size_t app = 0; app < SERVICE_APPS; app++)
        host->bounds[app] =
            (struct app_bounds){.ceiling = SIZE_MAX, .is_scaled = true, .changes = 2};
}

void service_books_change(struct service_host *host, const struct wishes *before)
{
    for (size_t app = 0; app < SERVICE_APPS; app++) {
        const struct app_wish *old = &before->of[app], *new = &host->wishes.of[app];
        struct app_bounds *bounds = &host->bounds[app];
        bounds->ceiling = larger(bounds->ceiling, most_of(new));
        bool is_same =
            old->command == new->command && old->least == new->least && old->over == new->over;
        if (!is_same || old->instances != new->instances || old->changed_at != new->changed_at) {
            bounds->changes++;
            bounds->changed_at = host->all->sim->now.mono;
        }
        bounds->is_scaled = bounds->is_scaled || old->is_there != new->is_there ||
                            (is_same && old->instances != new->instances);
    }
}

// Apps that are as they shall be, with no deployment under way, begin anew.
static void settle(struct service_host *host)
{
    if (marathon_count(host->core).deployments > 0)
        return;
    for (size_t app = 0; app < SERVICE_APPS; app++) {
        const struct app_wish *wish = &host->wishes.of[app];
        size_t wanted = wish->is_there ? wish->instances : 0;
        if (count(host, app, false, true) == wanted && count(host, app, true, false) == wanted) {
            host->bounds[app] = (struct app_bounds){.ceiling = most_of(wish)};
            MAP_FOREACH (&host->beliefs, entry) {
                struct belief *belief = entry->value;
                if (belief->app == app && belief->is_there)
                    belief->was_away = false;
            }
        }
    }
}

static void note_launch(struct service_host *host, const Mesos__V1__TaskInfo *info)
{
    struct services *s = host->all;
    const char *task_id = info->task_id->value;
    if (service_has_come_back(s))
        service_restore_launch(host, task_id);
    if (work_has_task(task_id)) {
        work_queue_check_launch(host, info);
        work_books_launch(s, info);
        return;
    }
    struct launched_task *task = map_get(&s->tasks, task_id);
    if (task == NULL) {
        task = mem_zalloc(sizeof(*task));
        map_put(&s->tasks, task_id, task);
    }
    // A process that was followed by another may want it again, and never comes to say so.
    if (!task->is_sent) {
        CHECK(sscanf(info->command->value, "run %u", &task->command) == 1);
        task->launched_at = s->sim->now.mono;
    }
    struct belief *belief = believe(host, task_id, info->agent_id->value);
    size_t app = belief->app;
    belief->command = task->command;
    belief->is_new = true;
    service_moves_launch(host, belief);
    const struct app_wish *wish = &host->wishes.of[app];
    const struct app_bounds *bounds = &host->bounds[app];
    size_t there = count(host, app, false, true) - count_returned(host, app);
    REQUIRE(s->sim, there <= bounds->ceiling,
            "app %s has %zu instances with task %s, and %zu are the most that may be (%u wanted)",
            service_app_id(app), there, task_id, bounds->ceiling, wish->instances);
}

static void note_kill(struct service_host *host, const char *task_id)
{
    struct sim *sim = host->all->sim;
    struct belief *belief = map_get(&host->beliefs, instance_of(host->all, task_id));
    if (belief == NULL || strcmp(belief->task_id, task_id) != 0 || belief->is_killed)
        return;
    belief->is_killed = true;
    const struct app_wish *wish = &host->wishes.of[belief->app];
    if (!belief->is_ready || belief->was_away || !wish->is_there ||
        host->bounds[belief->app].is_scaled)
        return;
    size_t left = count(host, belief->app, true, false);
    mark(sim, MARK_SERVICE_UPGRADED);
    REQUIRE(sim, left >= least_of(wish),
            "app %s is left with %zu instances that serve by the end of %s, and %zu are the least",
            service_app_id(belief->app), left, task_id, least_of(wish));
    service_moves_kill(host, belief);
}

typedef void launch_fn(struct service_host *host, const Mesos__V1__TaskInfo *info);

static void visit_launches(struct service_host *host, const Mesos__V1__Scheduler__Call *call,
                           launch_fn *visit)
{
    for (size_t i = 0; call->accept != NULL && i < call->accept->n_operations; i++) {
        const Mesos__V1__Offer__Operation *operation = call->accept->operations[i];
        const Mesos__V1__Offer__Operation__LaunchGroup *group = operation->launch_group;
        for (size_t k = 0; operation->launch != NULL && k < operation->launch->n_task_infos; k++)
            visit(host, operation->launch->task_infos[k]);
        for (size_t k = 0; group != NULL && k < group->task_group->n_tasks; k++)
            visit(host, group->task_group->tasks[k]);
    }
}

void service_books_call(struct service_host *host, const Mesos__V1__Scheduler__Call *call)
{
    // A service that has come back has tasks that it has not launched, so the bounds stay open.
    if (!service_has_come_back(host->all))
        settle(host);
    else if (call->kill != NULL)
        service_restore_kill(host, call->kill->task_id->value);
    if (call->kill != NULL && !work_has_task(call->kill->task_id->value))
        note_kill(host, call->kill->task_id->value);
    visit_launches(host, call, note_launch);
}

static void note_sent(struct service_host *host, const Mesos__V1__TaskInfo *info)
{
    const char *task_id = info->task_id->value;
    if (work_has_task(task_id)) {
        work_books_sent(host, info);
        return;
    }
    struct launched_task *task = map_get(&host->all->tasks, task_id);
    REQUIRE(host->all->sim, !task->is_sent, "task %s is launched twice", task_id);
    task->is_sent = true;
}

void service_books_sent(struct service_host *host, const Mesos__V1__Scheduler__Call *call)
{
    visit_launches(host, call, note_sent);
}

// Older news of the task may come yet, and change nothing.
static void end_belief(struct service_host *host, struct belief *belief)
{
    if (!belief->was_away) {
        free_belief(map_remove(&host->beliefs, instance_of(host->all, belief->task_id)));
        return;
    }
    // The instance's next task may run beside the successor, too.
    belief->is_there = belief->is_ready = false;
    belief->task_id[0] = '\0';
}

void service_books_update(struct service_host *host, const Mesos__V1__TaskStatus *status)
{
    const char *task_id = status->task_id->value;
    if (work_has_task(task_id)) {
        work_books_update(host->all, status);
        return;
    }
    struct launched_task *task = map_get(&host->all->tasks, task_id);
    REQUIRE(host->all->sim, task != NULL, "a service hears of task %s, which is not its own",
            task_id);
    if (status->has_healthy)
        task->is_healthy = status->healthy;
    struct belief *belief = map_get(&host->beliefs, instance_of(host->all, task_id));
    if (belief == NULL || strcmp(belief->task_id, task_id) != 0)
        return;
    bool is_running = status->state == TASK(RUNNING);
    if (is_running && belief->is_new) {
        belief->running_since = host->all->sim->now;
        belief->is_new = false;
    }
    belief->was_away =
        belief->was_away || status->state == TASK(UNREACHABLE) || status->state == TASK(UNKNOWN);
    if (task_state_is_terminal(status->state))
        end_belief(host, belief);
    else if (status->state == TASK(UNREACHABLE))
        belief->is_there = belief->is_ready = false;
    else if (status->state == TASK(UNKNOWN))
        belief->is_there = false; // it may wait for it for a while
    else if (is_running)
        belief->is_ready = !service_app_has_check(belief->app) || task->is_healthy;
}

void service_books_silence(struct service_host *host,
                           const Mesos__V1__Scheduler__Event__SilentAgents *list)
{
    for (size_t i = 0; i < list->n_presumed_dead; i++) {
        TRACE(host->all->sim, "service %zu hears that agent %s is presumed dead", host->index,
              list->presumed_dead[i]);
        MAP_FOREACH (&host->beliefs, entry) {
            struct belief *belief = entry->value;
            if (strcmp(belief->agent_id, list->presumed_dead[i]) != 0 ||
                service_app_is_patient(belief->app))
                continue;
            mark(host->all->sim, MARK_STAND_IN_DUE);
            belief->was_away = true;
            belief->is_there = false;
        }
    }
}

// ---- the end ----

struct census {
    size_t running[SERVICE_APPS];
    const char *odd; // a task that runs and should not
};

static void count_task(const struct service_host *host, const struct exec_task *task,
                       const struct map *known, struct census *census)
{
    const struct services *s = host->all;
    const struct launched_task *launched = map_get(&s->tasks, task->id);
    size_t app = service_app_of(task->id);
    REQUIRE(s->sim, launched != NULL && app < SERVICE_APPS, "task %s runs, and nobody launched it",
            task->id);
    const struct app_wish *wish = &host->wishes.of[app];
    bool is_right = wish->is_there && launched->command == wish->command &&
                    launched->launched_at >= wish->changed_at && map_has(known, task->id);
    census->running[app] += is_right && executor_is_running(task);
    if (!is_right)
        census->odd = arena_printf(s->sim->scratch, "task %s of 'run %u' is %s; wanted is 'run %u'",
                                   task->id, launched->command,
                                   map_has(known, task->id) ? "outdated" : "unknown to the service",
                                   wish->command);
}

static struct census take_census(struct service_host *host)
{
    struct sim *sim = host->all->sim;
    struct census census = {0};
    struct map known = MAP_INIT;
    JSON_TREE_FOREACH (json_tree_get(service_get(host, "/v2/tasks", NULL), "tasks"), one)
        map_put(&known, json_tree_text(one, "id"), host);
    for (size_t i = 0; i < sim->config.agent_count; i++)
        LIST_FOREACH (&sim->agents[i].containers, struct container, link, c)
            if (services_are(sim, c->framework_id) && !c->has_ended)
                LIST_FOREACH (&c->tasks, struct exec_task, link, task)
                    if (!task->has_ended && !work_has_task(task->id))
                        count_task(host, task, &known, &census);
    map_free(&known);
    return census;
}

// What its present step waits for.
static const char *describe_deployment(struct service_host *host, const struct json_tree *d)
{
    struct arena *arena = host->all->sim->scratch;
    AUTO_BUF struct buf text = BUF_INIT;
    buf_printf(&text, "deployment %s is in step %lld of %lld:", json_tree_text(d, "id"),
               (long long)json_tree_integer(d, "currentStep"),
               (long long)json_tree_integer(d, "totalSteps"));
    JSON_TREE_FOREACH (json_tree_get(d, "currentActions"), action) {
        const char *id = json_tree_text(action, "app");
        buf_printf(&text, " %s of %s", json_tree_text(action, "action"), id);
        JSON_TREE_FOREACH (json_tree_get(service_get(host, "/v2/tasks", NULL), "tasks"), task)
            if (strcmp(json_tree_text(task, "appId"), id) == 0)
                buf_printf(&text, ", %s %s", json_tree_text(task, "id"),
                           json_tree_text(task, "state"));
    }
    return arena_strdup(arena, text.data);
}

const char *services_lack(struct sim *sim)
{
    struct services *s = sim->services;
    if (s == NULL)
        return NULL;
    struct service_host *host = service_leading(s);
    if (host == NULL || !host->is_subscribed)
        return "no service leads, or it is not subscribed";
    const struct json_tree *deployments = service_get(host, "/v2/deployments", NULL);
    if (deployments->count > 0)
        return describe_deployment(host, deployments->first);
    if (!users_are_done(s))
        return "users are not done with their apps";
    struct census census = take_census(host);
    if (census.odd != NULL)
        return census.odd;
    for (size_t app = 0; app < SERVICE_APPS; app++) {
        const struct app_wish *wish = &host->wishes.of[app];
        size_t wanted = wish->is_there ? wish->instances : 0;
        if (census.running[app] != wanted)
            return arena_printf(sim->scratch, "app %s has %zu instances of %zu",
                                service_app_id(app), census.running[app], wanted);
    }
    return s->has_work ? work_lack(host) : NULL;
}

const char *services_lack_drain(struct sim *sim)
{
    const char *lacks = services_lack(sim);
    if (lacks == NULL && sim->services != NULL &&
        marathon_count(service_leading(sim->services)->core).instances > 0)
        return "the service still has instances";
    return lacks;
}
