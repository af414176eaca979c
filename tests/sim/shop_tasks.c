// SPDX-License-Identifier: Apache-2.0
//
// The tasks of the stack: how their commands behave, and the checks of their starts and kills. A
// start is checked against what has happened on the agents, and a kill against what the service
// was told. The digest of a build's image is its number.

#include <stdlib.h>

#include "base/text.h"
#include "model/task_state.h"
#include "sim/shop.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define TRIAL_NS (3 * NS_PER_S)

struct shop_task {
    char *id, *agent_id;
    enum shop_service service;
    bool is_lookup;        // it only resolves an image
    unsigned build, edit;  // the build is final once its command has begun
    int64_t running_since; // monotonic: when the service was first told so; 0: not yet
    bool is_serving;       // by what this process was told
    bool is_given_up;      // the service was told that it is away, or has ended
    bool was_killed;
    bool may_be_killed; // a user has forced a release since its launch
};

static struct shop_task *find_task(const struct shop *shop, const char *id)
{
    struct shop_task *task = map_get(&shop->tasks, id);
    REQUIRE(shop->sim, task != NULL, "nobody has launched task %s", id);
    return task;
}

static void free_task(struct shop_task *task)
{
    if (task == NULL)
        return;
    mem_free(task->id);
    mem_free(task->agent_id);
    mem_free(task);
}

void shop_free_tasks(struct shop *shop)
{
    MAP_FOREACH (&shop->tasks, entry)
        free_task(entry->value);
    map_free(&shop->tasks);
}

// ---- on the agents ----

// Returns the tasks whose commands run, up to a NULL, in the scratch arena.
static struct shop_task **list_running(const struct shop *shop)
{
    struct sim *sim = shop->sim;
    struct shop_task **all = arena_calloc(sim->scratch, shop->tasks.count + 1, sizeof(*all));
    size_t count = 0;
    for (size_t i = 0; i < sim->config.agent_count; i++)
        LIST_FOREACH (&sim->agents[i].containers, struct container, link, c)
            LIST_FOREACH (&c->tasks, struct exec_task, link, task)
                if (c->is_alive && !task->has_ended && task->has_begun)
                    all[count++] = find_task(shop, task->id);
    return all;
}

bool shop_resolve(struct shop *shop, const char *image, unsigned *ret_build)
{
    *ret_build = strcmp(image, SHOP_MOVING_TAG) == 0
                     ? shop->last_build
                     : (unsigned)strtoul(strrchr(image, ':') + 1, NULL, 10);
    return shop->builds[*ret_build].flaw != FLAW_MISSING;
}

static void check_alone(struct shop *shop, const struct shop_task *step)
{
    for (struct shop_task **one = list_running(shop); *one != NULL; one++) {
        if (*one == step || (*one)->service != SHOP_STEP || (*one)->is_lookup)
            continue;
        REQUIRE(shop->sim, (*one)->is_given_up || step->is_given_up, "step %s starts beside %s",
                step->id, (*one)->id);
        mark(shop->sim, MARK_STEP_BESIDE_LOST);
    }
}

void shop_begin_command(struct shop *shop, struct exec_task *exec)
{
    struct shop_task *task = find_task(shop, exec->id);
    exec->has_begun = true;
    if (task->is_lookup) {
        mark(shop->sim, MARK_IMAGE_LOOKED_UP);
        exec->run_ns = NS_PER_MS;
        return;
    }
    REQUIRE(shop->sim, shop->builds[task->build].is_applied,
            "task %s has build %u, which no release has applied", task->id, task->build);
    task->build = task->build ?: exec->container->build;
    const struct build *build = &shop->builds[task->build];
    TRACE(shop->sim, "task %s begins with build %u, flaw %d", task->id, task->build, build->flaw);
    if (shop_is_broken(shop, task->build, task->service)) {
        exec->next = TASK(FAILED);
        exec->run_ns = NS_PER_S;
    }
    if (task->service == SHOP_STEP) {
        exec->run_ns = build->step_ns;
        check_alone(shop, task);
        shop_tempt_failover(shop);
    } else if (task->service != SHOP_DB) {
        bool is_forced = build->is_forced || (shop->was_forced_early[task->service] &&
                                              !shop->view.has_run[task->service]);
        REQUIRE(shop->sim, shop->builds[build->schema].has_migrated || is_forced,
                "task %s starts with build %u, whose step has not succeeded: %s", task->id,
                task->build, shop->view.text);
    }
}

void shop_end_command(struct shop *shop, const struct exec_task *exec, Mesos__V1__TaskState state)
{
    const struct shop_task *task = find_task(shop, exec->id);
    if (task->service == SHOP_STEP && !task->is_lookup && state == TASK(FINISHED))
        shop->builds[task->build].has_migrated = true;
}

// ---- what the service is told ----

static void give_up(struct shop_task *task)
{
    task->is_given_up = true;
    task->is_serving = false;
}

void shop_note_event(struct shop *shop, const Mesos__V1__Scheduler__Event *event)
{
    const Mesos__V1__Scheduler__Event__SilentAgents *silent = event->silent_agents;
    for (size_t i = 0; silent != NULL && i < silent->n_presumed_dead; i++) {
        MAP_FOREACH (&shop->tasks, entry) {
            struct shop_task *task = entry->value;
            task->is_given_up |= strcmp(task->agent_id, silent->presumed_dead[i]) == 0;
        }
    }
    if (event->update == NULL)
        return;
    struct shop_task *task = find_task(shop, event->update->status->task_id->value);
    Mesos__V1__TaskState state = event->update->status->state;
    if (task_state_is_terminal(state) || state == TASK(UNREACHABLE) || state == TASK(UNKNOWN)) {
        give_up(task);
    } else if (state == TASK(RUNNING) && !task->is_lookup) {
        task->running_since = task->running_since ?: shop->sim->now.mono;
        task->is_serving = !task->was_killed || task->is_serving;
    }
}

void shop_read_tasks(struct shop *shop)
{
    MAP_FOREACH (&shop->tasks, entry)
        ((struct shop_task *)entry->value)->is_serving = false;
    const struct json_tree *shown = service_get(&shop->all->hosts[0], "/v2/tasks", NULL);
    JSON_TREE_FOREACH (json_tree_get(shown, "tasks"), one) {
        struct shop_task *task = find_task(shop, json_tree_text(one, "id"));
        task->is_serving = task->was_killed || // that write may be lost
                           strcmp(json_tree_text(one, "state"), "TASK_RUNNING") == 0;
        if (task->service == SHOP_STEP && !task->is_lookup)
            mark(shop->sim, MARK_FAILOVER_IN_STEP);
    }
}

// ---- what it does ----

static void note_launch(struct shop *shop, const Mesos__V1__TaskInfo *info)
{
    struct shop_task *task = mem_zalloc(sizeof(*task));
    const char *build = work_variable(info, "BUILD");
    task->id = mem_strdup(info->task_id->value);
    task->agent_id = mem_strdup(info->agent_id->value);
    while (!text_starts_with(task->id + strlen("shop_"), shop_names[task->service]))
        task->service++;
    task->is_lookup = build == NULL;
    if (build != NULL) {
        task->build = (unsigned)strtoul(build, NULL, 10);
        task->edit = (unsigned)strtoul(work_variable(info, "EDIT"), NULL, 10);
    }
    TRACE(shop->sim, "the service launches %s with build %s %s", task->id, build ?: "none",
          info->container != NULL ? info->container->mesos->image->docker->name : "");
    free_task(map_put(&shop->tasks, task->id, task));
}

static int64_t count_serving(const struct shop *shop, bool is_sure)
{
    int64_t count = 0;
    MAP_FOREACH (&shop->tasks, entry) {
        const struct shop_task *task = entry->value;
        bool is_doubtful =
            task->is_given_up || task->was_killed || shop_is_broken(shop, task->build, SHOP_WEB);
        count += task->service == SHOP_WEB && task->is_serving && !(is_sure && is_doubtful);
    }
    return count;
}

int64_t shop_count_serving(const struct shop *shop)
{
    return count_serving(shop, true);
}

static void note_kill(struct shop *shop, struct shop_task *task)
{
    bool counts = task->is_serving && !task->was_killed && !task->is_given_up;
    TRACE(shop->sim, "the service kills %s", task->id);
    task->was_killed = true;
    task->is_serving = false;
    if (counts && task->service == SHOP_STEP && !task->may_be_killed)
        shop->killed_step = task->id;
    if (task->service != SHOP_WEB || shop_is_broken(shop, task->build, SHOP_WEB))
        return;
    if (shop->view.kept > shop_count_serving(shop))
        shop->view.kept = shop_count_serving(shop);
    if (counts && shop->sim->now.mono - task->running_since > TRIAL_NS &&
        count_serving(shop, false) < shop->view.state.of[SHOP_WEB].instances) {
        shop->killed_web = task->id;
        shop->least_left = count_serving(shop, false);
    }
}

void shop_note_call(struct shop *shop, const Mesos__V1__Scheduler__Call *call)
{
    if (call->kill != NULL)
        note_kill(shop, find_task(shop, call->kill->task_id->value));
    for (size_t i = 0; call->accept != NULL && i < call->accept->n_operations; i++) {
        const Mesos__V1__Offer__Operation__Launch *launch = call->accept->operations[i]->launch;
        for (size_t k = 0; launch != NULL && k < launch->n_task_infos; k++)
            note_launch(shop, launch->task_infos[k]);
    }
}

void shop_excuse_steps(struct shop *shop)
{
    shop->killed_step = NULL;
    MAP_FOREACH (&shop->tasks, entry)
        ((struct shop_task *)entry->value)->may_be_killed = true;
}

void shop_check_kills(struct shop *shop)
{
    const char *web = TAKE_PTR(shop->killed_web);
    REQUIRE(shop->sim, shop->killed_step == NULL, "step %s is killed, and nobody forced that: %s",
            shop->killed_step, shop->view.text);
    REQUIRE(shop->sim, web == NULL || shop->least_left >= shop->view.state.of[SHOP_WEB].instances,
            "the kill of %s leaves %lld instances that serve: %s", web, (long long)shop->least_left,
            shop->view.text);
}

// ---- the end ----

const char *shop_lacks_state(struct shop *shop)
{
    const struct shop_state *state = &shop->view.state;
    int64_t counts[SHOP_SERVICES] = {0};
    for (struct shop_task **one = list_running(shop); *one != NULL; one++) {
        const struct shop_task *task = *one;
        counts[task->service]++;
        if (task->is_lookup || task->build != shop_build_of(state, task->service) ||
            task->edit != state->of[task->service].edit)
            return arena_printf(shop->sim->scratch, "task %s runs %u.%u: %s", task->id, task->build,
                                task->edit, shop->view.text);
    }
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++)
        if (counts[one] != state->of[one].instances)
            return arena_printf(shop->sim->scratch, "%s has %lld tasks: %s", shop_names[one],
                                (long long)counts[one], shop->view.text);
    return NULL;
}

const char *shop_lacks_kept(struct shop *shop)
{
    int64_t count = 0;
    for (struct shop_task **one = list_running(shop); *one != NULL; one++)
        count += (*one)->service == SHOP_WEB && !(*one)->is_lookup &&
                 !shop_is_broken(shop, (*one)->build, SHOP_WEB);
    if (count >= shop->view.kept)
        return NULL;
    return arena_printf(shop->sim->scratch, "%lld instances of web serve, and %lld did: %s",
                        (long long)count, (long long)shop->view.kept, shop->view.text);
}
