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
    if (!i->is_unheard || i->health != HEALTH_UNKNOWN || i->readiness == READINESS_PENDING ||
        i->awaits_port)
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

// An instance that may get requests. During an update, an old instance listens where its own
// definition says.
struct target {
    const struct instance *instance;
    const Marathon__App *definition;
    bool is_first_old; // no earlier target has its definition, and that is not the current one
    struct target *next;
};

// Lists an app's targets once for all its routes.
static const struct target *find_targets(struct routing *r, const struct app *app)
{
    struct target *head = map_get(&r->targets, app->id), *last;
    if (head != NULL)
        return head->next;
    head = last = arena_zalloc(r->arena, sizeof(*head));
    map_put(&r->targets, app->id, head);
    const Marathon__App **parsed = arena_calloc(r->arena, app->version_count + 1, sizeof(void *));
    bool has_only_silent = silent_are_last_resort(app);
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (!is_listed(i, has_only_silent))
            continue;
        struct target target = {.instance = i, .definition = app->current.definition};
        const struct kept_version *kept =
            instance_is_outdated(i) ? app_version_at(app, i->version) : NULL;
        if (kept != NULL) {
            const Marathon__App **old = &parsed[kept - app->versions];
            target.is_first_old = *old == NULL;
            *old = *old != NULL ? *old : app_parse(kept->text, r->arena);
            target.definition = *old;
        }
        if (target.definition != NULL)
            last = last->next = arena_dup(r->arena, &target, sizeof(target));
    }
    return head->next;
}

static const Marathon__IngressRoute *find_route(const struct target *t,
                                                const Marathon__IngressRoute *current)
{
    const Marathon__IngressRoute *own =
        t->definition != t->instance->app->current.definition
            ? ingress_route_find(t->definition, current->host, current->path)
            : NULL;
    return own != NULL ? own : current;
}

static void put_target(const struct target *t, const Marathon__IngressRoute *current,
                       struct json_writer *w)
{
    const struct instance *i = t->instance;
    const Marathon__IngressRoute *route = find_route(t, current);
    int at = ingress_route_port_index(t->definition, route);
    open_task(i, w);
    if (i->address_count == 2 && admits_ingress(t->definition, route->port))
        put_endpoint(i->addresses[1], route->port, true, w); // the first is the bridge's
    else if (at >= 0 && (size_t)at < i->port_count)
        put_port(i, (size_t)at, w);
    close_task(w);
}

static int32_t number_port(const Marathon__IngressRoute *route)
{
    return route->has_port ? route->port : -1 - route->port_index;
}

// Routes with the same key have the same endpoints. All apps without instances share the key "".
static const char *make_backend_key(struct routing *r, const struct host_route *served)
{
    const struct target *t = find_targets(r, served->app);
    if (t == NULL && served->app->current.spec.instances == 0)
        return "";
    int32_t port = number_port(served->route);
    const char *key = arena_printf(r->arena, "%s %d", served->app->id, port);
    for (; t != NULL; t = t->next)
        if (t->is_first_old && number_port(find_route(t, served->route)) != port)
            key = arena_printf(r->arena, "%s %lld:%d", key, (long long)t->instance->configured_at,
                               number_port(find_route(t, served->route)));
    return key;
}

void endpoints_put_tasks(struct routing *r, const struct host_route *served, struct json_writer *w)
{
    if (r->shares_backends) {
        const char *key = make_backend_key(r, served);
        JSON_KEY_STRING(w, "backend", key);
        if (map_put(&r->backends, key, r) != NULL)
            return;
    }
    DOC_OPEN_ARRAY(w, "tasks");
    for (const struct target *t = find_targets(r, served->app); t != NULL; t = t->next)
        put_target(t, served->route, w);
    json_array_close(w);
}

void endpoints_put_draining(const struct marathon *m, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "draining");
    MAP_FOREACH (m->ingress->apps, entry) {
        struct app *app = entry->value;
        if (app->stopping_count == 0)
            continue;
        LIST_FOREACH (&app->instances, struct instance, in_app, i)
            if (i->is_draining)
                json_string(w, i->id);
    }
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
