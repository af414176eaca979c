// SPDX-License-Identifier: Apache-2.0
//
// The events of /v2/events. Each is one line of JSON.

#include <string.h>

#include "marathon/definition/id.h"
#include "marathon/internal.h"
#include "model/task_state.h"

void event_open(struct marathon *m, struct event *e, const char *type)
{
    *e = (struct event){.marathon = m, .type = type};
    doc_begin(&e->w, &e->text);
    JSON_KEY_STRING(&e->w, "eventType", type);
    DOC_KEY_TIME(&e->w, "timestamp", marathon_now_ms(m));
}

void event_close(struct event *e)
{
    json_object_close(&e->w);
    e->marathon->effects.publish(e->marathon->ctx, e->type, &e->text);
    buf_free(&e->text);
}

void event_instance_changed(struct marathon *m, const struct instance *i, const char *condition)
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
    DOC_KEY_TIME(&e.w, "runSpecVersion", i->version != 0 ? i->version : i->app->version);
    event_close(&e);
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
    if (map_has(&m->instances, instance))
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

// Writes a stub of the root group. Clients for older Marathon releases, which sent the whole group,
// fail without `original` and `target`.
static void put_root(struct json_writer *w, int64_t version)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", "/");
    DOC_KEY_TIME(w, "version", version);
    json_object_close(w);
}

void event_deployment(struct marathon *m, const char *type, const struct deployment *d)
{
    if (!m->effects.is_heard(m->ctx))
        return;
    struct event e;
    event_open(m, &e, type);
    bool is_end = d->current >= d->step_count;
    if (is_end || strcmp(type, "deployment_failed") == 0)
        JSON_KEY_STRING(&e.w, "id", d->id);
    DOC_KEY_OPTIONAL(&e.w, "reason", d->reason);
    DOC_OPEN_OBJECT(&e.w, "plan");
    JSON_KEY_STRING(&e.w, "id", d->id);
    JSON_KEY(&e.w, "original");
    put_root(&e.w, d->version - 1);
    JSON_KEY(&e.w, "target");
    put_root(&e.w, d->version);
    JSON_KEY(&e.w, "steps");
    show_steps(d, &e.w);
    DOC_KEY_TIME(&e.w, "version", d->version);
    json_object_close(&e.w);
    if (!is_end) {
        JSON_KEY(&e.w, "currentStep");
        show_step(&d->steps[d->current], &e.w);
    }
    event_close(&e);
}

void event_group_change(struct marathon *m)
{
    if (!m->effects.is_heard(m->ctx))
        return;
    struct event e;
    event_open(m, &e, "group_change_success");
    JSON_KEY_STRING(&e.w, "groupId", "/");
    DOC_KEY_TIME(&e.w, "version", m->last_version);
    event_close(&e);
}

void event_api_post(struct marathon *m, const struct marathon_request *r, const struct app *app)
{
    if (!m->effects.is_heard(m->ctx) || app->spec.is_pod) // pods have their own events
        return;
    struct event e;
    event_open(m, &e, "api_post_event");
    JSON_KEY_STRING(&e.w, "clientIp", r->client);
    JSON_KEY_STRING(&e.w, "uri", r->path);
    JSON_KEY(&e.w, "appDefinition");
    show_definition(app, &e.w);
    event_close(&e);
}
