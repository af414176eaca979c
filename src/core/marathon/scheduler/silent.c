// SPDX-License-Identifier: Apache-2.0

#include "marathon/scheduler/silent.h"

#include "base/log.h"
#include "marathon/definition/volume.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/lingering.h"
#include "marathon/scheduler/status.h"
#include "marathon/state/listing.h"

// ---- which instances get stand-ins ----

static bool owner_forbids_stand_ins(const struct version *version)
{
    return version->spec.keeps_unreachable || version->spec.inactive_ns > 0 ||
           definition_is_single(version->definition);
}

// The order of an update plays no part here. An outdated task may have state that its successor
// will lack.
static bool takes_stand_in(const struct instance *i)
{
    const struct version *current = &i->app->current;
    if (owner_forbids_stand_ins(current) || current->spec.is_daemon || i->keeps_data)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct kept_version *kept =
        instance_is_outdated(i) ? app_version_at(i->app, i->version) : NULL;
    const Marathon__App *own = app_parse(WIRE_GET(kept, text), arena);
    return i->reservation == NULL && !volumes_have_state(current->definition) &&
           (own == NULL || !volumes_have_state(own));
}

// May free the instance.
static void give_way(struct instance *i)
{
    if (i->is_stopping) { // Its task lingers, and no deployment should wait for that.
        event_instance_changed(i->marathon, i, "Gone");
        instance_remove(i->marathon, i);
        return;
    }
    log_info("Instance %s gets a stand-in, since its agent on %s does not answer", i->id, i->host);
    instance_set_inactive(i);
}

// ---- the master's list ----

bool silent_has_agent(const struct marathon *m, const char *agent_id)
{
    return map_has(&m->fleet->silent_agents, agent_id);
}

void silent_forget_list(struct marathon *m)
{
    map_clear(&m->fleet->silent_agents);
}

void silent_take_list(struct marathon *m, const Mesos__V1__Scheduler__Event__SilentAgents *list)
{
    struct map dead = MAP_INIT;
    bool has_questions = lingering_all(m)->count > 0;
    silent_forget_list(m);
    for (size_t at = 0; at < list->n_awaited; at++)
        map_put(&m->fleet->silent_agents, list->awaited[at], m);
    for (size_t at = 0; at < list->n_presumed_dead; at++) {
        map_put(&m->fleet->silent_agents, list->presumed_dead[at], m);
        map_put(&dead, list->presumed_dead[at], m);
    }
    MAP_FOREACH (&m->fleet->instances, entry) {
        struct instance *i = entry->value;
        if (i->state == INSTANCE_SCHEDULED || !i->app->owner->has_replicas)
            continue;
        bool is_listed = silent_has_agent(m, i->agent_id);
        if (i->is_silent && !is_listed) { // The agent has returned, or the master has given it up.
            status_mark_unanswered(i);
            has_questions = true;
        }
        if (!is_listed || i->state >= INSTANCE_UNREACHABLE)
            continue;
        if (!i->is_silent)
            app_touch(i->app);
        i->is_silent = true;
        if (map_has(&dead, i->agent_id) && takes_stand_in(i))
            give_way(i);
    }
    map_free(&dead);
    if (has_questions && !m->listing->awaits_first)
        status_ask_unanswered(m);
}

void silent_note_status(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct marathon *m = i->marathon;
    if (!i->is_silent)
        return;
    // The master answers a reconciliation with the last state that it has heard.
    if (silent_has_agent(m, i->agent_id) && status->state != TASK(UNREACHABLE))
        return;
    i->is_silent = false;
    instance_keep(i);
    app_touch(i->app);
    if (i->state == INSTANCE_INACTIVE)
        instance_set_timer(m, i);
}

// ---- load balancers and DNS ----

bool silent_may_serve(const struct instance *i)
{
    return i->is_silent && i->state == INSTANCE_INACTIVE && i->started_at != 0 && !i->is_killing &&
           !i->awaits_port && i->readiness != READINESS_PENDING &&
           (!i->has_check || i->health == HEALTH_GOOD);
}

bool silent_are_last_resort(const struct app *app)
{
    if (app->inactive_count == 0)
        return false;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (instance_seems_ready(i))
            return false;
    return true;
}
