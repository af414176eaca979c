// SPDX-License-Identifier: Apache-2.0
//
// Which version an app's waiting instances get, and what follows when a task ends.

#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/agents/quarantine.h"
#include "marathon/apps/census.h"
#include "marathon/apps/deployment.h"
#include "marathon/apps/former.h"
#include "marathon/apps/image_volumes.h"
#include "marathon/apps/move.h"
#include "marathon/apps/neighbours.h"
#include "marathon/apps/prepull.h"
#include "marathon/definition/id.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/health.h"
#include "marathon/instances/pod_tasks.h"
#include "marathon/placement/sticky.h"
#include "marathon/scheduler/status.h"
#include "marathon/scheduler/task.h"
#include "marathon/volumes/reservation.h"
#include "model/causes.h"
#include "model/task_state.h"

// ---- placing ----

static void begin(struct placing *p, struct app *app, const struct version *version)
{
    placing_begin(p, app, version);
    // The readiness check is the current definition's, which an older program may never pass.
    p->asks_readiness = version == &app->current &&
                        (deployed(app)->change != NULL || deployed(app)->scaling != NULL);
}

// Call when instances found no agent. Looks whether only old instances were in their way.
static size_t place_beside_old(struct app *app, const struct version *version, size_t *room)
{
    struct placing p;
    begin(&p, app, version);
    if (neighbours_may_share(app, version))
        placing_fill(&p, room);
    else if (placing_choose(&p) != NULL)
        neighbours_note_crowded(app, version);
    placing_end(&p);
    return p.looks;
}

// Returns whether the last task of a waiting instance had a newer definition than the former.
static bool is_updated(const struct instance *i)
{
    return i->configured_at > deployed(i->app)->former->version.configured_at;
}

static bool is_not_updated(const struct instance *i)
{
    return !is_updated(i);
}

// Keeps the former program off the volumes that the new one has had, and the new one on them.
static void match_volumes(struct placing *p)
{
    LIST_FOREACH (&p->app->instances, struct instance, in_app, i)
        if (i->state == INSTANCE_SCHEDULED && is_updated(i))
            p->passes_over = p->version == &p->app->current ? is_not_updated : is_updated;
}

// Gives that version to its share of the instances. Returns how many offers were examined.
static size_t place(struct app *app, const struct version *version, struct shares shares,
                    size_t *room)
{
    struct placing p;
    begin(&p, app, version);
    if (version == &app->current)
        p.agent_id = prepull_find_agent(&p);
    if (shares.is_short && version->spec.volume_count > 0)
        match_volumes(&p);
    size_t count = version == &app->current ? shares.current : shares.former;
    size_t allowed = count < *room ? count : *room, most = move_prepare_placing(&p);
    allowed = most < allowed ? most : allowed;
    size_t left = allowed;
    bool has_old = neighbours_count_old(&p);
    if (most == 0 && placing_choose(&p) != NULL)
        move_note_room(app);
    placing_fill(&p, &left);
    placing_end(&p);
    bool may_go_elsewhere = sticky_count_waiting(app) < app->scheduled_count && !p.has_refused;
    if (has_old && may_go_elsewhere && left == allowed && placing_has_room(&p, left))
        p.looks += place_beside_old(app, version, &left);
    *room -= allowed - left;
    return p.looks;
}

// During a change, some instances get the former version. If room is scarce, they come first,
// unless that version has just failed.
size_t deployed_place(struct app *app, size_t *room)
{
    prepull_place(app);
    if (app->scheduled_count == 0)
        return 0;
    if (image_volumes_are_missing(app)) {
        app_touch(app); // prepull_settle adds them
        return 0;
    }
    const struct shares shares = former_share_out(app);
    if (shares.former == 0)
        return place(app, &app->current, shares, room);
    const struct version *former = steps_former_version(app);
    bool is_first = shares.is_short && !deployed(app)->former->has_failed;
    size_t looks = place(app, is_first ? former : &app->current, shares, room);
    if (*room > 0)
        looks += place(app, is_first ? &app->current : former, shares, room);
    return looks;
}

// Tells a package's task whether the deployment under way has changed the label MESOS_PACKAGE_ONCE.
void deployed_set_variables(const struct instance *i, struct variables *v)
{
    const Marathon__App *now = i->app->current.definition;
    const char *value = definition_find_text(now->labels, now->n_labels, "MESOS_PACKAGE_ONCE");
    if (value == NULL)
        return;
    const struct changed_app *change = deployed(i->app)->change;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__App *was = app_parse(change != NULL ? change->before : NULL, arena);
    bool is_new =
        change != NULL && !change->deployment->is_restore && !change->deployment->is_return &&
        (was == NULL || !text_is_equal(value, definition_find_text(was->labels, was->n_labels,
                                                                   "MESOS_PACKAGE_ONCE")));
    variables_set(v, "MARATHON_PACKAGE_ONCE", is_new ? "new" : "old");
}

void deployed_complete_task(const struct launch *launch, Mesos__V1__TaskInfo *task,
                            struct arena *arena)
{
    task_add_shell_variables(launch, task, arena);
    prepull_complete_task(launch, task);
}

// Warns when a stand-in takes the app's published ports to another node.
void deployed_take_state(struct instance *i)
{
    struct app *app = i->app;
    if (i->state == INSTANCE_PROVISIONED)
        former_note_launch(i);
    if (i->state != INSTANCE_PROVISIONED || !app->current.spec.publishes ||
        app->inactive_count == 0)
        return;
    LIST_FOREACH (&app->instances, struct instance, in_app, other) {
        if (other->state != INSTANCE_INACTIVE)
            continue;
        app_note_undone(app,
                        "its published ports have moved from %s to %s, unless the former instance "
                        "returns. For a fixed address, use the ingress or a hostname constraint",
                        instance_node_name(other), instance_node_name(i));
        return;
    }
}

// The other services of a stack that name the same image, and have no digest yet, get this one.
void deployed_note_digest(struct instance *i)
{
    const Marathon__App *own = i->app->current.definition;
    app_touch(i->app);
    if (instance_is_outdated(i) || !definition_is_of_stack(own) || !runtime_has_tag(own->container))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *stack = id_parent(arena, i->app->id);
    MAP_FOREACH (apps_all(i->marathon), entry) {
        struct app *other = entry->value;
        if (!other->is_removed && app_lacks_digest(other, &other->current) &&
            definition_is_of_stack(other->current.definition) &&
            strcmp(other->current.definition->container->docker->image,
                   own->container->docker->image) == 0 &&
            strcmp(id_parent(arena, other->id), stack) == 0)
            app_set_digest(other, other->current.configured_at,
                           app_digest(i->app, i->configured_at));
    }
}

// ---- the end of a task ----

// Returns whether the end counts against the app, so that it backs off.
static bool is_apps_fault(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->state == TASK(KILLED)) // only if that was for its health
        return i->is_condemned || (status->has_healthy && !status->healthy);
    return !status_has_reason(status, REASON(INVALID_OFFERS)); // the offer had merely expired
}

// Returns NULL for other ends than a kill for memory.
static char *explain_memory(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (i->task_count > 0 || !status_has_reason(status, REASON(CONTAINER_LIMITATION_MEMORY)))
        return NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct kept_version *kept = app_version_find(i->app, i->version);
    const Marathon__App *definition = instance_is_outdated(i)
                                          ? app_parse(WIRE_GET(kept, text), arena)
                                          : i->app->current.definition;
    if (definition == NULL || definition->resource_limits != NULL)
        return NULL; // with a limit of its own, `mem` is not what it has exceeded
    return status_has_memory_report(status) ? outcome_tell_memory(definition->mem) : NULL;
}

// Returns NULL if the status' own message tells the cause.
static char *explain_end(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (i->is_condemned)
        return mem_printf("Killed since its health check failed: %s", health_cause(i));
    if (status->state == TASK(KILLED) && status->has_healthy && !status->healthy)
        return mem_printf("Killed since its health check failed. %s",
                          status->message != NULL ? status->message : "");
    return explain_memory(i, status);
}

static struct task_failure describe_end(const struct instance *i,
                                        const Mesos__V1__TaskStatus *status)
{
    return (struct task_failure){
        .task_id = status->task_id->value,
        .state = task_state_name(status->state),
        .host = i->host,
        .node_name = instance_node_name(i),
        .agent_id = i->agent_id,
        .version = i->version,
        .never_started = outcome_of(i, status).is_unstartable,
    };
}

static void note_failure(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    AUTO_FREE char *why = explain_end(i, status);
    struct task_failure failure = describe_end(i, status);
    failure.message = why != NULL ? why : status->message;
    if (i->task_count > 0)
        pod_note_end(i->marathon, i);
    else
        app_note_failure(i->app, &failure);
}

// Remembers where the task's output is.
static void note_ended(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct task_failure end = describe_end(i, status);
    end.is_repeat = i->incarnation > 1 && !i->is_stopping;
    if (i->task_count == 0 && i->started_at != 0 && !i->app->is_removed)
        app_note_ended(i->app, &end);
}

void deployed_leave_volumes(struct instance *i)
{
    AUTO_FREE char *agent_id = mem_strdup(reservation_agent_with_data(i));
    if (reservation_abandon(i) && agent_id != NULL)
        app_note_undone(i->app, "the agent %s was marked as gone, so its instance gets new volumes",
                        agent_id);
}

// Returns whether the app would lack an instance without this one.
static bool leaves_a_gap(const struct instance *i)
{
    const struct app *app = i->app;
    const struct deployed *own = deployed(app);
    if (app->is_removed || own->plan == PLAN_STOP)
        return false;
    if (own->change != NULL && own->change->before == NULL && i->is_stopping)
        return false; // it is of a deleted app with the same id
    if (i->state == INSTANCE_INACTIVE || (instance_is_leaving(i) && !i->keeps_data))
        return false; // it has been replaced, or its move does that
    return app->instance_count - app->inactive_count <= app->current.spec.instances;
}

// Removes the instance. A sticky app gets the successor at once, while the agent is known.
static void retire(struct instance *i)
{
    if (sticky_binds(i) && leaves_a_gap(i))
        sticky_pass_on(instance_add(i->app), i);
    instance_remove(i->marathon, i);
}

void deployed_lose_task(struct instance *i)
{
    if (app_is_scheduled(i->app)) {
        schedule_take_end(i, NULL);
        return;
    }
    if (sticky_binds(i))
        sticky_pass_on(i, i);
    instance_start_again(i);
}

// The image need not have `true`, so only its agent's report tells of success.
static void end_pull(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct deployed *own = deployed(i->app);
    const struct outcome outcome = outcome_of(i, status);
    bool is_lookup = i->configured_at == own->lookup.configured_at;
    if (is_lookup && outcome.is_lost && !outcome.is_unstartable) {
        own->lookup.is_launched = false; // the registry was not asked
    } else if (is_lookup) {
        own->lookup.cause = status_cause(status);
        mem_free(own->lookup.failure);
        own->lookup.failure = mem_strdup(
            doc_filled(status->message) != NULL ? status->message : task_state_name(status->state));
    } else if (i->has_image && !instance_is_outdated(i)) {
        own->pulled = i->configured_at;
        mem_free(own->pulled_on);
        own->pulled_on = i->is_stopping ? NULL : mem_strdup(i->agent_id);
        own->pulled_at = i->marathon->now.mono;
    } else if (!instance_is_outdated(i) && is_apps_fault(i, status)) {
        note_failure(i, status);
        watch_note_failure(i, status);
        app_delay(i->app);
    }
    if (i->is_stopping)
        status_note_end(i, status);
    else // a pull does not show that its node can run a program
        status_note_blameless_end(i, status);
    if (app_is_scheduled(i->app) && !i->is_stopping)
        instance_start_again(i); // its run is still due
    else
        retire(i);
}

void deployed_take_end(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (i->only_pulls && (i->is_stopping || i->has_image)) {
        end_pull(i, status);
        return;
    }
    struct marathon *m = i->marathon;
    bool is_fault = is_apps_fault(i, status), is_pod = i->task_count > 0;
    bool is_agent_gone = status->state == TASK(GONE) || status->state == TASK(GONE_BY_OPERATOR);
    bool is_finite = app_runs_once(i->app) || app_is_scheduled(i->app);
    bool must_stay =
        definition_is_of_stack(i->app->current.definition) && !is_finite && !i->is_stopping;
    bool is_cut_short = is_finite && status->state == TASK(KILLED) && !i->is_stopping;
    if (is_cut_short || (is_fault && (is_pod || must_stay || status->state != TASK(FINISHED))))
        note_failure(i, status);
    if (app_is_scheduled(i->app)) {
        status_note_end(i, status);
        note_ended(i, status);
        schedule_take_end(i, status);
        return;
    }
    if (outcome_of(i, status).is_unstartable)
        former_note_unstarted(i);
    if (is_fault && !i->is_stopping) {
        watch_note_failure(i, status);
        former_note_failure(i);
        if (watch_is_looping(i->app))
            former_fall_back(i);
    }
    if (is_fault || i->is_killing)
        move_note_failure(i);
    if (is_pod && status->state == TASK(UNKNOWN)) { // its other tasks may still run
        i->is_killing = true;
        instance_kill_again(m, i);
    }
    status_note_end(i, status);
    note_ended(i, status);
    if (status->state == TASK(GONE_BY_OPERATOR)) {
        i->keeps_data = false;
        deployed_leave_volumes(i);
    }
    if (once_take_end(i, status) || exits_take_end(i, status)) {
        instance_remove(m, i);
        return;
    }
    // A daemon's instance is removed with its agent.
    if (i->is_stopping || (is_agent_gone && i->app->current.spec.is_daemon)) {
        retire(i);
        return;
    }
    // After a restore, replace the instance: a lost state may have used its next task id.
    if (i->is_doubted && deployed(i->app)->change == NULL) {
        retire(i);
        return;
    }
    if (is_fault)
        app_delay(i->app);
    if (sticky_binds(i))
        sticky_pass_on(i, i);
    // An inactive one has been replaced, and would now be one too many.
    if (i->state == INSTANCE_INACTIVE && app_count_alive(i->app) >= i->app->current.spec.instances)
        instance_remove(m, i);
    else if (quarantine_suspects(i, status))
        quarantine_start_elsewhere(i);
    else
        instance_start_again(i);
}
