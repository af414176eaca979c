// SPDX-License-Identifier: Apache-2.0
//
// What a load balancer needs to know of apps and pods. It has none of their commands, variables or
// other labels, which may be secret.

#include "marathon/apps/deployed.h"
#include "marathon/scheduler/silent.h"
#include "marathon/state/rest.h"

static void show_endpoints(const struct instance *i, struct json_writer *w)
{
    const struct spec *spec = &i->app->current.spec;
    json_object_open(w);
    JSON_KEY_STRING(w, "id", i->id);
    if (!i->is_unheard || i->health != HEALTH_UNKNOWN || i->readiness == READINESS_PENDING)
        JSON_KEY_BOOL(w, "ready", instance_seems_ready(i) || silent_may_serve(i));
    DOC_OPEN_ARRAY(w, "endpoints");
    for (size_t at = 0; at < i->port_count && at < spec->port_count; at++) {
        bool is_mapped = i->ports[at] > 0;
        if (!is_mapped && (i->address_count == 0 || spec->ports[at].container_port == 0)) {
            json_null(w);
            continue;
        }
        json_object_open(w);
        JSON_KEY_STRING(w, "host",
                        !is_mapped            ? i->addresses[0]
                        : i->agent_ip != NULL ? i->agent_ip
                                              : i->host);
        JSON_KEY_I64(w, "port", is_mapped ? i->ports[at] : spec->ports[at].container_port);
        json_object_close(w);
    }
    json_array_close(w);
    json_object_close(w);
}

// Writes nothing unless the app has a label with that prefix.
static void show_labelled(const struct app *app, const char *prefix, struct json_writer *w)
{
    size_t count = 0;
    for (size_t at = 0; at < app->current.definition->n_labels; at++) {
        const Marathon__TextEntry *label = app->current.definition->labels[at];
        if (!text_starts_with(label->key, prefix))
            continue;
        if (count++ == 0) {
            json_object_open(w);
            DOC_OPEN_OBJECT(w, "labels");
        }
        json_key_string(w, label->key, label->value);
    }
    if (count == 0)
        return;
    json_object_close(w);
    JSON_KEY_STRING(w, "id", app->id);
    JSON_KEY_I64(w, "since", app->version_count > 0 ? app->versions[0].time : app->current.time);
    JSON_KEY_BOOL(w, "hasHealthChecks", app->current.health != NULL);
    DOC_OPEN_ARRAY(w, "servicePorts");
    for (size_t at = 0; at < app->current.spec.port_count; at++)
        json_i64(w, app->current.spec.ports[at].service_port);
    json_array_close(w);
    DOC_OPEN_ARRAY(w, "tasks");
    bool has_only_silent = silent_are_last_resort(app);
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if ((i->state == INSTANCE_RUNNING && !i->is_killing) ||
            (has_only_silent && silent_may_serve(i)))
            show_endpoints(i, w);
    json_array_close(w);
    json_object_close(w);
}

void marathon_show_endpoints(const struct marathon *m, const char *prefix,
                             struct marathon_answer *answer)
{
    struct json_writer w;
    answer_open(answer, 200, &w);
    DOC_OPEN_ARRAY(&w, "apps");
    MAP_FOREACH (&m->apps->by_id, entry)
        if (!((const struct app *)entry->value)->is_removed)
            show_labelled(entry->value, prefix, &w);
    json_array_close(&w);
    json_object_close(&w);
}
