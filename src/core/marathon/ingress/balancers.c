// SPDX-License-Identifier: Apache-2.0
//
// The exchange with a balancer: it reports what it serves, and learns what it must serve.
//
// An instance that is to be killed *drains* first. The responses name it, and each balancer then
// reports whether it still has requests there. The kill follows when none has.

#include "auth/roster_address.h"
#include "marathon/agents/nodes.h"
#include "marathon/ingress/parts.h"
#include "marathon/state/rest.h"

#define SILENCE_NS (45 * NS_PER_S) // a balancer reports every ten seconds

enum {
    DRAIN_UNCONFIRMED_MS = 3000, // for a balancer that does not tell
    DRAIN_MAX_MS = 60000,        // an open WebSocket looks like an open request
};

// ---- reports ----

// Returns NULL unless that is the current task of a balancer.
static const struct instance *find_instance(const struct marathon *m, const char *task_id)
{
    uint32_t incarnation = 0;
    const struct instance *i = instance_of_task(m, task_id, &incarnation);
    bool is_current = i != NULL && i->incarnation == incarnation && i->state != INSTANCE_SCHEDULED;
    return is_current && map_has(&m->ingress->installed, i->app->id) ? i : NULL;
}

static void free_balancer(struct balancer *b)
{
    if (b == NULL)
        return;
    map_free(&b->hosts);
    map_free(&b->draining);
    arena_free(b->arena);
}

void balancers_free(struct marathon *m)
{
    MAP_FOREACH (&m->ingress->balancers, entry)
        free_balancer(entry->value);
    map_free(&m->ingress->balancers);
}

void balancers_prune(struct marathon *m)
{
    MAP_FOREACH (&m->ingress->balancers, entry) {
        const struct balancer *b = entry->value;
        if (find_instance(m, entry->key) == NULL || m->now.mono - b->heard_at > SILENCE_NS)
            free_balancer(map_remove(&m->ingress->balancers, entry->key));
    }
}

struct balancer *balancers_take_report(struct marathon *m, const char *task_id, const char *node,
                                       const struct json_tree *report)
{
    struct arena *arena = arena_new(0, 0);
    struct balancer *b = arena_zalloc(arena, sizeof(*b));
    *b = (struct balancer){.node = arena_strdup(arena, node),
                           .heard_at = m->now.mono,
                           .arena = arena,
                           .ordering = arena_strdup(arena, json_tree_text(report, "ordering")),
                           .can_order = json_tree_is_true(report, "canOrder"),
                           .knows_route_settings = json_tree_is_true(report, "knowsRouteSettings")};
    JSON_TREE_FOREACH (json_tree_get(report, "hosts"), told)
        if (told->key != NULL && map_has(&m->ingress->hosts, told->key))
            map_put(&b->hosts, told->key, json_tree_copy(arena, told));
    free_balancer(map_put(&m->ingress->balancers, task_id, b));
    JSON_TREE_FOREACH (json_tree_get(report, "draining"), told) {
        struct instance *i = told->key != NULL ? map_get(instances_all(m), told->key) : NULL;
        if (i == NULL || !i->is_draining)
            continue;
        map_put(&b->draining, i->id, json_tree_copy(arena, told));
        instance_review_drain(i);
    }
    orders_take_outcome(m, json_tree_get(report, "outcome"));
    const char *key = doc_filled(json_tree_text(report, "accountKey"));
    if (key != NULL && m->ingress->account_key == NULL) {
        m->ingress->account_key = mem_strdup(key);
        marathon_keep(m, &stored_ingress_account, "");
    }
    return b;
}

// ---- draining ----

// A balancer that serves only labels sends no reports.
static bool has_labels(const Marathon__App *definition)
{
    WIRE_FOREACH (definition, labels, label)
        if (text_starts_with(label->key, "HAPROXY_"))
            return true;
    return false;
}

int64_t ingress_find_drain_ms(const struct instance *i)
{
    const struct ingress *ingress = i->marathon->ingress;
    const Marathon__App *definition = i->app->current.definition;
    bool is_busy = false, is_unconfirmed = has_labels(definition);
    MAP_FOREACH (&ingress->installed, entry) {
        LIST_FOREACH (&((struct app *)entry->value)->instances, struct instance, in_app, one) {
            if (one->state < INSTANCE_RUNNING)
                continue;
            AUTO_BUF struct buf id = BUF_INIT;
            instance_put_task_id(one, &id);
            const struct balancer *b = map_get(&ingress->balancers, id.data);
            const struct json_tree *told = b != NULL ? map_get(&b->draining, i->id) : NULL;
            is_unconfirmed |= told == NULL;
            is_busy |= told != NULL && text_is_equal(told->text, "true");
        }
    }
    int64_t grace_ms = definition->task_kill_grace_period_seconds * 1000;
    if (is_busy && grace_ms > DRAIN_UNCONFIRMED_MS)
        return grace_ms < DRAIN_MAX_MS ? grace_ms : DRAIN_MAX_MS;
    return is_busy || is_unconfirmed ? DRAIN_UNCONFIRMED_MS : 0;
}

// ---- the response ----

// The certificate is sent only to a balancer that lacks it.
static void put_certificate(const struct host *host, const struct balancer *b,
                            struct json_writer *w)
{
    const struct json_tree *told = map_get(&b->hosts, host->name);
    if (told != NULL && json_tree_integer(told, "issuedAt") == host->issued_at)
        return;
    DOC_OPEN_OBJECT(w, "ordered");
    JSON_KEY_I64(w, "issuedAt", host->issued_at);
    DOC_KEY_OPTIONAL(w, "pem", host->pem);
    DOC_KEY_OPTIONAL(w, "issuer", host->issuer);
    json_object_close(w);
}

static void put_destination(struct routing *r, const struct host_route *served,
                            struct json_writer *w)
{
    const Marathon__IngressRoute *route = served->route;
    if (route->has_timeout_seconds)
        JSON_KEY_I64(w, "timeout", route->timeout_seconds);
    if (route->sticky)
        JSON_KEY_BOOL(w, "sticky", true);
    if (route->redirect == NULL) {
        endpoints_put_tasks(r, served, w);
        return;
    }
    const Marathon__IngressRoute *target =
        ingress_route_find(served->app->current.definition, route->redirect, route->path);
    DOC_OPEN_OBJECT(w, "redirect");
    JSON_KEY_STRING(w, "host", route->redirect);
    JSON_KEY_BOOL(w, "tls", target != NULL && target->tls);
    json_object_close(w);
    DOC_OPEN_ARRAY(w, "tasks");
    json_array_close(w);
}

static void put_host(struct routing *r, const struct host *host, const struct balancer *b,
                     struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    json_object_open(w);
    JSON_KEY_STRING(w, "name", host->name);
    JSON_KEY_STRING(w, "owner", host->owner);
    JSON_KEY_BOOL(w, "isDashboard", host_is_dashboard(host) && host->apps.count > 0);
    DOC_OPEN_ARRAY(w, "apps");
    MAP_FOREACH (&host->apps, entry)
        json_string(w, entry->key);
    json_array_close(w);
    DOC_OPEN_ARRAY(w, "routes");
    for (struct host_route *one = host_list_routes(host, arena); one != NULL; one = one->next) {
        json_object_open(w);
        JSON_KEY_STRING(w, "path", one->route->path);
        JSON_KEY_I64(w, "version", one->app->current.configured_at);
        JSON_KEY_BOOL(w, "tls", one->route->tls);
        DOC_KEY_OPTIONAL(w, "secret", one->route->certificate);
        put_destination(r, one, w);
        json_object_close(w);
    }
    json_array_close(w);
    if (b != NULL)
        put_certificate(host, b, w);
    json_object_close(w);
}

// Writes the masters' addresses and CAs, so that a balancer can route to the dashboard.
static void put_masters(const struct roster *roster, struct json_writer *w)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    doc_put_texts(w, "authorities", message->authorities, message->n_authorities);
    DOC_OPEN_OBJECT(w, "masters");
    WIRE_FOREACH (message, masters, master)
        json_key_string(w, master->name, roster_master_address(master).text);
    json_object_close(w);
}

static void put_order(struct marathon *m, struct balancer *b, struct json_writer *w)
{
    DOC_KEY_OPTIONAL(w, "accountKey", m->ingress->account_key);
    const struct host *host = b->ordering[0] == '\0' ? orders_take_next(m) : NULL;
    if (host == NULL)
        return;
    b->ordering = arena_strdup(b->arena, host->name);
    JSON_KEY_STRING(w, "order", host->name);
}

void ingress_exchange(struct marathon *m, const char *task_id, const char *prefix,
                      const struct json_tree *report, struct marathon_answer *answer,
                      struct instant now)
{
    struct json_writer w;
    m->now = now;
    balancers_prune(m);
    const struct instance *i = find_instance(m, task_id);
    struct balancer *b =
        i != NULL ? balancers_take_report(m, task_id, instance_node_name(i), report) : NULL;
    answer_open(answer, 200, &w);
    endpoints_put_labelled(m, prefix, &w);
    endpoints_put_draining(m, &w);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct routing r = {arena, .shares_backends = json_tree_is_true(report, "sharesBackends")};
    DOC_OPEN_ARRAY(&w, "hosts");
    MAP_FOREACH (&m->ingress->hosts, entry)
        if (((const struct host *)entry->value)->is_exclusive)
            put_host(&r, entry->value, b, &w);
    json_array_close(&w);
    map_free(&r.backends);
    map_free(&r.targets);
    if (m->options.roster != NULL)
        put_masters(m->options.roster, &w);
    if (b != NULL && b->can_order)
        put_order(m, b, &w);
    json_object_close(&w);
}

bool ingress_may_read_secret(const struct marathon *m, const char *task_id, const char *owner,
                             const char *name)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (find_instance(m, task_id) == NULL)
        return false;
    MAP_FOREACH (&m->ingress->hosts, entry) {
        const struct host *host = entry->value;
        if (strcmp(host->owner, owner) != 0)
            continue;
        for (struct host_route *one = host_list_routes(host, arena); one != NULL; one = one->next)
            if (text_is_equal(one->route->certificate, name))
                return true;
    }
    return false;
}
