// SPDX-License-Identifier: Apache-2.0
//
// Readiness checks. During a deployment, a new instance counts as ready only after its check has
// returned an expected status. The service sends these HTTP requests itself, at once and then at
// least each second.

#include <string.h>

#include "marathon/instances/fleet.h"
#include "marathon/instances/health.h"
#include "model/check_kind.h"

enum { BODY_SIZE_MAX = 16 * 1024 }; // of a preserved response

void readiness_probe(struct marathon *m, struct instance *i)
{
    const struct spec *spec = &i->app->current.spec;
    if (spec->readiness == NULL || spec->readiness_port >= i->port_count) {
        // The current definition has no such check.
        i->readiness = READINESS_SHOWN;
        app_touch(i->app);
        return;
    }
    int32_t port = i->ports[spec->readiness_port];
    bool is_mapped = port > 0 || i->address_count == 0;
    struct marathon_probe probe = {
        .id = i->id,
        .protocol =
            strcmp(spec->readiness->protocol, "HTTPS") == 0 ? MARATHON_HTTPS : MARATHON_HTTP,
        .host = is_mapped ? i->host : i->addresses[0],
        .agent_ip = i->agent_ip,
        .port = (uint16_t)(is_mapped ? port : spec->ports[spec->readiness_port].container_port),
        .path = spec->readiness->path,
        .timeout_ns = time_from_s(spec->readiness->timeout_seconds),
    };
    int64_t interval = time_from_s(spec->readiness->interval_seconds);
    timer_set(&m->timers, &i->timer, time_add(m->now.mono, interval));
    m->effects.probe(m->ctx, &probe);
}

void readiness_take_answer(struct marathon *m, const char *id, int status, const char *type,
                           const char *body)
{
    struct instance *i = map_get(&m->fleet->instances, id);
    if (i == NULL || i->readiness != READINESS_PENDING || i->state != INSTANCE_RUNNING ||
        i->app->current.spec.readiness == NULL)
        return;
    mem_free(i->probe_type);
    mem_free(i->probe_body);
    i->probe_type = i->probe_body = NULL;
    i->probe_status = status;
    if (status != 0 && i->app->current.spec.readiness->preserve_last_response) {
        i->probe_type = mem_strdup(type != NULL ? type : "");
        i->probe_body = mem_strndup(body, strnlen(body, BODY_SIZE_MAX));
    }
    bool is_ready = false;
    WIRE_FOREACH (i->app->current.spec.readiness, http_status_codes_for_ready, one)
        is_ready = is_ready || one == status;
    if (!is_ready) {
        int64_t pause_ns = check_start_pause_ns(marathon_age_ms(m, &i->started_at) * NS_PER_MS);
        if (!i->is_killing) // otherwise the timer is that of the kill
            timer_set(&m->timers, &i->timer, m->now.mono + pause_ns);
        return;
    }
    i->readiness = READINESS_SHOWN;
    instance_set_timer(m, i);
    instance_keep(i);
    app_touch(i->app);
    m->fleet->listener->on_ready(m);
}

void show_readiness(const struct app *app, struct json_writer *w)
{
    json_array_open(w);
    if (app != NULL && app->current.spec.readiness != NULL) {
        LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
            if (i->readiness == READINESS_NOT_ASKED || i->state == INSTANCE_SCHEDULED)
                continue;
            AUTO_BUF struct buf id = BUF_INIT;
            instance_put_task_id(i, &id);
            json_object_open(w);
            JSON_KEY_STRING(w, "name", app->current.spec.readiness->name);
            JSON_KEY_STRING(w, "taskId", id.data);
            JSON_KEY_BOOL(w, "ready", i->readiness == READINESS_SHOWN);
            if (i->probe_body != NULL) {
                DOC_OPEN_OBJECT(w, "lastResponse");
                JSON_KEY_I64(w, "status", i->probe_status);
                JSON_KEY_STRING(w, "contentType", i->probe_type);
                JSON_KEY_STRING(w, "body", i->probe_body);
                json_object_close(w);
            }
            json_object_close(w);
        }
    }
    json_array_close(w);
}
