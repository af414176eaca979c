// SPDX-License-Identifier: Apache-2.0
//
// What a load balancer needs to know of apps and pods. It has none of their commands, variables or
// other labels, which may be secret.

#include "marathon/definition/private_networks.h"
#include "marathon/ingress/parts.h"
#include "marathon/scheduler/silent.h"
#include "marathon/state/rest.h"

static bool is_listed(const struct instance *i, bool has_only_silent)
{
    return (i->state == INSTANCE_RUNNING && !i->is_killing) ||
           (has_only_silent && silent_may_serve(i));
}

static void open_task(const struct instance *i, struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", i->id);
    if (!i->is_unheard || i->health != HEALTH_UNKNOWN || i->readiness == READINESS_PENDING)
        JSON_KEY_BOOL(w, "ready", instance_seems_ready(i) || silent_may_serve(i));
    DOC_OPEN_ARRAY(w, "endpoints");
}

static void close_task(struct json_writer *w)
{
    json_array_close(w);
    json_object_close(w);
}

static void put_endpoint(const char *host, int32_t port, bool is_private, struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "host", host);
    JSON_KEY_I64(w, "port", port);
    if (is_private)
        JSON_KEY_BOOL(w, "private", true);
    json_object_close(w);
}

static void put_port(const struct instance *i, size_t at, struct json_writer *w)
{
    const struct spec *spec = &i->app->current.spec;
    if (i->ports[at] > 0)
        put_endpoint(i->agent_ip != NULL ? i->agent_ip : i->host, i->ports[at], false, w);
    else if (i->address_count > 0 && at < spec->port_count && spec->ports[at].container_port != 0)
        put_endpoint(i->addresses[0], spec->ports[at].container_port, false, w);
    else
        json_null(w);
}

// ---- routes ----

static bool admits_ingress(const Marathon__App *definition, int32_t port)
{
    WIRE_FOREACH (definition, ingress, route)
        if (route->has_port && route->port == port)
            return private_networks_are_needed(definition);
    return false;
}

// During an update, an old instance listens where its own definition says.
static void put_routed(const struct instance *i, const Marathon__IngressRoute *current,
                       struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct kept_version *kept =
        instance_is_outdated(i) ? app_version_at(i->app, i->version) : NULL;
    const Marathon__App *definition =
        kept != NULL ? app_parse(kept->text, arena) : i->app->current.definition;
    if (definition == NULL)
        return;
    const Marathon__IngressRoute *route =
        ingress_route_find(definition, current->host, current->path);
    route = route != NULL ? route : current;
    int at = ingress_route_port_index(definition, route);
    open_task(i, w);
    if (i->address_count == 2 && admits_ingress(definition, route->port))
        put_endpoint(i->addresses[1], route->port, true, w); // the first is the bridge's
    else if (at >= 0 && (size_t)at < i->port_count)
        put_port(i, (size_t)at, w);
    close_task(w);
}

void endpoints_put_tasks(const struct host_route *served, struct json_writer *w)
{
    bool has_only_silent = silent_are_last_resort(served->app);
    DOC_OPEN_ARRAY(w, "tasks");
    LIST_FOREACH ((struct list *)&served->app->instances, struct instance, in_app, i)
        if (is_listed(i, has_only_silent))
            put_routed(i, served->route, w);
    json_array_close(w);
}

// ---- labels ----

static void show_endpoints(const struct instance *i, struct json_writer *w)
{
    open_task(i, w);
    for (size_t at = 0; at < i->port_count && at < i->app->current.spec.port_count; at++)
        put_port(i, at, w);
    close_task(w);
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
        if (is_listed(i, has_only_silent))
            show_endpoints(i, w);
    json_array_close(w);
    json_object_close(w);
}

void endpoints_put_labelled(const struct marathon *m, const char *prefix, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "apps");
    MAP_FOREACH (m->ingress->apps, entry)
        if (!((const struct app *)entry->value)->is_removed)
            show_labelled(entry->value, prefix, w);
    json_array_close(w);
}

void marathon_show_endpoints(const struct marathon *m, const char *prefix,
                             struct marathon_answer *answer)
{
    struct json_writer w;
    answer_open(answer, 200, &w);
    endpoints_put_labelled(m, prefix, &w);
    json_object_close(&w);
}
