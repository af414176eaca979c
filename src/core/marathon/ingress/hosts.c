// SPDX-License-Identifier: Apache-2.0
//
// A host name belongs to the first owner whose app names it, unless an admin gives it to another
// owner. Its record, with the certificate, outlasts that app and the names that it covers
// (domains.c) by 30 days. A former name of the dashboard stays until an admin frees it, since
// browsers would send their cookies to its next owner.

#include <errno.h>

#include "marathon/definition/maker.h"
#include "marathon/ingress/parts.h"
#include "marathon/state/event.h"
#include "model/project.h"

#define INGRESS_LABEL "MESOS_PACKAGE_INGRESS"
#define HOLD_MS (HOUR_MS * 24 * 30)

// ---- what definitions ask for ----

static const char *find_label(const Marathon__App *app, const char *key)
{
    return doc_filled(definition_find_text(app->labels, app->n_labels, key));
}

static void add_claim(struct claim **all, struct claim claim, struct arena *arena)
{
    if (claim.route != NULL ? !ingress_is_route_host(claim.host)
                            : !ingress_is_host_name(claim.host))
        return;
    claim.next = *all;
    *all = arena_zalloc(arena, sizeof(claim));
    **all = claim;
}

struct claim *claims_read(const struct marathon *m, const Marathon__App *app, struct arena *arena)
{
    struct claim *all = NULL;
    const char *owner = definition_user(app) != NULL ? definition_user(app) : m->options.user;
    WIRE_FOREACH (app, ingress, route)
        add_claim(&all, (struct claim){route->host, owner, .route = route}, arena);
    WIRE_FOREACH (app, labels, label) {
        if (!text_starts_with(label->key, "HAPROXY_") || !text_ends_with(label->key, "_VHOST"))
            continue;
        char *names = text_lower(arena_strdup(arena, label->value));
        for (const char *name; (name = strsep(&names, ", \t\r\n")) != NULL;)
            add_claim(&all, (struct claim){name, owner, .is_label = true}, arena);
    }
    const char *dashboard = find_label(app, "MESOS_PACKAGE_DASHBOARD");
    if (dashboard != NULL)
        add_claim(&all, (struct claim){dashboard, .owner = DASHBOARD_OWNER}, arena);
    return all;
}

bool ingress_is_concerned(const struct marathon *m, const Marathon__App *definition)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return definition != NULL && (claims_read(m, definition, arena) != NULL ||
                                  find_label(definition, INGRESS_LABEL) != NULL);
}

// ---- records ----

bool host_admits(const struct host *host, const struct claim *claim)
{
    return text_is_equal(host->owner, claim->owner) || (claim->is_label && !host->is_exclusive);
}

bool host_has_lapsed(const struct marathon *m, const struct host *host)
{
    return !host_is_dashboard(host) && host->unused_since != 0 &&
           marathon_now_ms(m) - host->unused_since > HOLD_MS;
}

const char *claim_tell_remedy(const struct claim *claim, struct arena *arena)
{
    bool is_project = owner_is_project(claim->owner);
    return arena_printf(arena, "mesos ingress give %s --%s=%s", claim->host,
                        is_project ? "project" : "user",
                        is_project ? project_from_owner(claim->owner) : claim->owner);
}

bool host_is_dashboard(const struct host *host)
{
    return strcmp(host->owner, DASHBOARD_OWNER) == 0;
}

struct host_route *host_list_routes(const struct host *host, struct arena *arena)
{
    struct host_route *all = NULL, **end = &all;
    MAP_FOREACH (&host->apps, entry) {
        const struct app *app = entry->value;
        const char *owner = app_user(app) != NULL ? app_user(app) : app->marathon->options.user;
        WIRE_FOREACH (app->current.definition, ingress, route) {
            if (strcmp(route->host, host->name) != 0 || strcmp(owner, host->owner) != 0)
                continue;
            *end = arena_zalloc(arena, sizeof(**end));
            **end = (struct host_route){.app = app, .route = route};
            end = &(*end)->next;
        }
    }
    return all;
}

void ingress_wake_balancers(struct marathon *m)
{
    struct event e;
    event_open(m, &e, INGRESS_EVENT);
    event_close(&e);
}

void host_keep(struct marathon *m, const struct host *host)
{
    marathon_keep(m, &stored_ingress_host, host->name);
    if (m->ingress->balancers.count > 0)
        ingress_wake_balancers(m);
}

static struct host *add_host(struct marathon *m, const char *name, const char *owner)
{
    struct host *host = mem_zalloc(sizeof(*host));
    host->name = mem_strdup(name);
    host->owner = mem_strdup(owner);
    map_put(&m->ingress->hosts, name, host);
    return host;
}

static void free_host(struct host *host)
{
    map_free(&host->apps);
    mem_free(host->name);
    mem_free(host->owner);
    mem_free(host->pem);
    mem_free(host->issuer);
    mem_free(host->failure);
    mem_free(host);
}

void host_remove(struct marathon *m, struct host *host)
{
    host_keep(m, host);
    map_remove(&m->ingress->hosts, host->name);
    free_host(host);
}

void host_give(struct marathon *m, const char *name, const char *owner)
{
    struct host *host = map_get(&m->ingress->hosts, name);
    if (host != NULL && strcmp(host->owner, owner) != 0)
        host_remove(m, TAKE_PTR(host));
    if (host == NULL)
        host = add_host(m, name, owner);
    host->is_exclusive = host->is_given = true;
    host->unused_since = 0;
    host_keep(m, host);
    ingress_follow_apps(m);
}

// ---- following the apps ----

static void grant(struct marathon *m, struct app *app, const struct claim *claim)
{
    struct host *host = map_get(&m->ingress->hosts, claim->host);
    if (host == NULL) {
        host = add_host(m, claim->host, claim->owner);
        host_keep(m, host);
    }
    if (!host_admits(host, claim))
        return;
    map_put(&host->apps, app->id, app);
    if (!claim->is_label && !host->is_exclusive) {
        host->is_exclusive = true;
        host_keep(m, host);
    }
}

static void mark_domains_in_use(struct marathon *m)
{
    MAP_FOREACH (&m->ingress->hosts, entry) {
        const struct host *host = entry->value;
        const char *name = host->name;
        while (host->apps.count > 0 && (name = domain_above(name)) != NULL) {
            struct host *domain = map_get(&m->ingress->hosts, name);
            if (domain != NULL)
                domain->covers_used_name = true;
        }
    }
}

void ingress_follow_apps(struct marathon *m)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    map_clear(&m->ingress->installed);
    MAP_FOREACH (&m->ingress->hosts, entry) {
        struct host *host = entry->value;
        map_clear(&host->apps);
        host->covers_used_name = false;
        if (host_has_lapsed(m, host))
            host_remove(m, host);
    }
    MAP_FOREACH (m->ingress->apps, entry) {
        struct app *app = entry->value;
        const Marathon__App *definition = app->current.definition;
        if (app->is_removed)
            continue;
        if (find_label(definition, INGRESS_LABEL) != NULL)
            map_put(&m->ingress->installed, app->id, app);
        for (struct claim *one = claims_read(m, definition, arena); one != NULL; one = one->next)
            grant(m, app, one);
    }
    mark_domains_in_use(m);
    MAP_FOREACH (&m->ingress->hosts, entry) {
        struct host *host = entry->value;
        bool is_unused = host->apps.count == 0 && !host->covers_used_name;
        if (is_unused == (host->unused_since != 0))
            continue;
        host->unused_since = is_unused ? marathon_now_ms(m) : 0;
        host_keep(m, host);
    }
}

// ---- life cycle ----

void ingress_begin(struct marathon *m, const struct map *apps)
{
    m->ingress = arena_zalloc(m->arena, sizeof(*m->ingress));
    m->ingress->apps = apps;
}

void ingress_free(struct marathon *m)
{
    balancers_free(m);
    MAP_FOREACH (&m->ingress->hosts, entry)
        free_host(entry->value);
    map_free(&m->ingress->hosts);
    map_free(&m->ingress->installed);
    mem_free(m->ingress->account_key);
}

// ---- the store ----

static char *write_host(const struct marathon *m, const char *name)
{
    const struct host *host = map_get(&m->ingress->hosts, name);
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (host == NULL)
        return NULL;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "owner", host->owner);
    JSON_KEY_BOOL(&w, "exclusive", host->is_exclusive);
    if (host->is_given)
        JSON_KEY_BOOL(&w, "given", true);
    JSON_KEY_I64(&w, "unusedSince", host->unused_since);
    DOC_KEY_OPTIONAL(&w, "pem", host->pem);
    DOC_KEY_OPTIONAL(&w, "issuer", host->issuer);
    JSON_KEY_I64(&w, "issuedAt", host->issued_at);
    JSON_KEY_BOOL(&w, "forced", host->is_forced);
    DOC_KEY_OPTIONAL(&w, "failure", host->failure);
    JSON_KEY_I64(&w, "failures", host->failure_count);
    JSON_KEY_I64(&w, "retryAt", host->retry_at);
    if (host->refilled_at != 0)
        JSON_KEY_I64(&w, "refilledAt", host->refilled_at);
    json_object_close(&w);
    return mem_strdup(text.data);
}

static int read_host(struct marathon *m, const struct stored_record *record, struct error *err)
{
    const struct json_tree *json = record->json;
    if (map_has(&m->ingress->hosts, record->id) || !json_tree_has(json, "owner"))
        return error_set(err, -EBADMSG, "it has no owner, or is there twice");
    struct host *host = add_host(m, record->id, json_tree_text(json, "owner"));
    host->is_exclusive = json_tree_is_true(json, "exclusive");
    host->is_given = json_tree_is_true(json, "given");
    host->unused_since = json_tree_integer(json, "unusedSince");
    host->pem = mem_strdup(doc_filled(json_tree_text(json, "pem")));
    host->issuer = mem_strdup(doc_filled(json_tree_text(json, "issuer")));
    host->issued_at = json_tree_integer(json, "issuedAt");
    host->is_forced = json_tree_is_true(json, "forced");
    host->failure = mem_strdup(doc_filled(json_tree_text(json, "failure")));
    host->failure_count = json_tree_integer(json, "failures");
    host->retry_at = json_tree_integer(json, "retryAt");
    host->refilled_at = json_tree_integer(json, "refilledAt");
    return 0;
}

const struct stored_kind stored_ingress_host = {
    .prefix = "ingress-host",
    .id = STORED_BY_NAME,
    .write = write_host,
    .read = read_host,
};
