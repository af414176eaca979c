// SPDX-License-Identifier: Apache-2.0
//
// The events of instances and their tasks.

#include <string.h>

#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/state/event.h"
#include "model/task_state.h"

static void tell_change(struct marathon *m, const struct instance *i, const char *condition,
                        int64_t version)
{
    if (!m->effects.is_heard(m->ctx))
        return;
    struct event e;
    event_open(m, &e, "instance_changed_event");
    JSON_KEY_STRING(&e.w, "instanceId", i->id);
    JSON_KEY_STRING(&e.w, "condition", condition);
    JSON_KEY_STRING(&e.w, "runSpecId", i->app->id);
    DOC_KEY_OPTIONAL(&e.w, "agentId", i->agent_id);
    DOC_KEY_OPTIONAL(&e.w, "host", i->host);
    DOC_KEY_TIME(&e.w, "runSpecVersion", version);
    event_close(&e);
}

void event_instance_added(struct marathon *m, const struct instance *i, int64_t version)
{
    tell_change(m, i, "Scheduled", version);
}

void event_instance_changed(struct marathon *m, const struct instance *i, const char *condition)
{
    tell_change(m, i, condition, i->version != 0 ? i->version : i->app->current.time);
}

void show_ports(const struct instance *i, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "ports");
    for (size_t at = 0; at < i->port_count; at++)
        if (i->ports[at] > 0)
            json_i64(w, i->ports[at]);
    json_array_close(w);
}

void show_addresses(const struct instance *i, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "ipAddresses");
    for (size_t at = 0; at < i->address_count; at++) {
        json_object_open(w);
        JSON_KEY_STRING(w, "ipAddress", i->addresses[at]);
        JSON_KEY_STRING(w, "protocol", strchr(i->addresses[at], ':') != NULL ? "IPv6" : "IPv4");
        json_object_close(w);
    }
    json_array_close(w);
}

void event_status(struct marathon *m, const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (!m->effects.is_heard(m->ctx))
        return;
    struct event e;
    event_open(m, &e, "status_update_event");
    JSON_KEY_STRING(&e.w, "slaveId", i->agent_id);
    JSON_KEY_STRING(&e.w, "taskId", status->task_id->value);
    JSON_KEY_STRING(&e.w, "taskStatus", task_state_name(status->state));
    JSON_KEY_STRING(&e.w, "message", status->message);
    JSON_KEY_STRING(&e.w, "appId", i->app->id);
    JSON_KEY_STRING(&e.w, "host", i->host);
    show_addresses(i, &e.w);
    show_ports(i, &e.w);
    DOC_KEY_TIME(&e.w, "version", i->version);
    event_close(&e);
}

void event_unknown_end(struct marathon *m, const char *task_id, const char *condition)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance, *app = id_of_task(arena, task_id, &instance);
    if (!m->effects.is_heard(m->ctx) || app == NULL)
        return;
    if (map_has(&m->fleet->instances, instance))
        return; // an earlier task of a known instance
    struct event e;
    event_open(m, &e, "unknown_instance_terminated_event");
    JSON_KEY_STRING(&e.w, "instanceId", instance);
    JSON_KEY_STRING(&e.w, "runSpecId", app);
    JSON_KEY_STRING(&e.w, "condition", condition);
    event_close(&e);
}

void event_health(struct marathon *m, const struct instance *i)
{
    if (!m->effects.is_heard(m->ctx))
        return;
    struct event e;
    event_open(m, &e, "health_status_changed_event");
    JSON_KEY_STRING(&e.w, "appId", i->app->id);
    JSON_KEY_STRING(&e.w, "instanceId", i->id);
    DOC_KEY_TIME(&e.w, "version", i->version);
    JSON_KEY_BOOL(&e.w, "alive", i->health == HEALTH_GOOD);
    event_close(&e);
    event_open(m, &e, "instance_health_changed_event");
    JSON_KEY_STRING(&e.w, "instanceId", i->id);
    JSON_KEY_STRING(&e.w, "runSpecId", i->app->id);
    JSON_KEY_BOOL(&e.w, "healthy", i->health == HEALTH_GOOD);
    DOC_KEY_TIME(&e.w, "runSpecVersion", i->version);
    event_close(&e);
}
