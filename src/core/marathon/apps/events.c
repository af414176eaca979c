// SPDX-License-Identifier: Apache-2.0
//
// The events of deployments, groups and definitions.

#include "marathon/apps/show.h"
#include "marathon/state/event.h"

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
    if (!m->effects.is_heard(m->ctx) || app->current.spec.is_pod) // pods have their own events
        return;
    struct event e;
    event_open(m, &e, "api_post_event");
    JSON_KEY_STRING(&e.w, "clientIp", r->client);
    JSON_KEY_STRING(&e.w, "uri", r->path);
    JSON_KEY(&e.w, "appDefinition");
    show_definition(app, &e.w);
    event_close(&e);
}
