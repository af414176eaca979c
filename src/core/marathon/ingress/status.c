// SPDX-License-Identifier: Apache-2.0
//
// The state of a route is the worst that a balancer reports. That of a host name is the worst of
// its routes.

#include "marathon/ingress/parts.h"
#include "marathon/state/findings.h"

#define START(verb)                                                                                \
    "No ingress runs. An admin starts it with: mesos package " verb " haproxy --set email=ADDRESS"
#define TOO_OLD                                                                                    \
    "This ingress is too old for wildcards, timeouts, sticky sessions and redirects. An admin "    \
    "updates it with: mesos package update haproxy"
#define FAILED_WAIT_NS (5 * NS_PER_S)    // before that state is a trouble
#define PENDING_WAIT_NS (300 * NS_PER_S) // likewise

// From the best to the worst.
enum state { UNUSED, READY, PENDING, FAILED, NO_INGRESS };

struct status {
    enum state state;
    const char *message; // with READY: why the certificate is not replaced; or NULL
    const char *warning; // is shown if there is no message, but is no trouble; or NULL
    const char *url;
    int64_t expires_at;
    bool is_renewing; // a person has asked for that, or a balancer lacks the newest certificate
    const char *left_out_on; // the node whose balancer has left the route out; or NULL
    bool is_refused;         // by HAProxy; otherwise for lack of memory
};

static void merge(struct status *all, struct status one)
{
    bool is_renewing = all->is_renewing || one.is_renewing;
    one.warning = one.warning != NULL ? one.warning : all->warning;
    if (one.state > all->state || (one.state == all->state && all->message == NULL))
        *all = one;
    all->is_renewing = is_renewing;
}

static struct status judge_certificate(const struct host *host, const struct json_tree *told,
                                       struct arena *arena)
{
    char time[TIME_TEXT_SIZE];
    struct status status = {.state = READY,
                            .message = doc_filled(json_tree_text(told, "problem")),
                            .warning = doc_filled(json_tree_text(told, "warning")),
                            .expires_at = json_tree_integer(told, "expiresAt")};
    if (json_tree_is_true(told, "acme") && host->failure != NULL)
        status.message =
            arena_printf(arena,
                         "The order of a certificate has failed: %s. The next try is "
                         "at %s, or after: mesos ingress renew %s",
                         host->failure, marathon_time(host->retry_at, time), host->name);
    else if (json_tree_is_true(told, "acme"))
        status.is_renewing =
            host->is_forced || json_tree_integer(told, "issuedAt") != host->issued_at;
    if (status.expires_at != 0)
        return status;
    if (status.message != NULL)
        return (struct status){FAILED, .message = status.message};
    return (struct status){PENDING, .message = "It waits for its certificate"};
}

static bool has_settings(const Marathon__IngressRoute *route)
{
    return route->has_timeout_seconds || route->sticky || route->redirect != NULL ||
           ingress_wildcard_domain(route->host) != NULL;
}

// `served` is NULL for the dashboard.
static struct status judge_balancer(const struct balancer *b, const struct host *host,
                                    const struct host_route *served, struct arena *arena)
{
    const struct json_tree *told = map_get(&b->hosts, host->name);
    const char *path = served != NULL ? served->route->path : "/";
    const struct json_tree *route =
        told != NULL ? json_tree_get(json_tree_get(told, "routes"), path) : NULL;
    if (served != NULL && !b->knows_route_settings && has_settings(served->route))
        return (struct status){FAILED, .message = TOO_OLD};
    if (route == NULL || !json_tree_has(route, "url") ||
        (served != NULL &&
         json_tree_integer(route, "version") != served->app->current.configured_at))
        return (struct status){
            PENDING,
            .message = arena_printf(arena, "The balancer on %s has not loaded it", b->node)};
    if (json_tree_has(route, "leftOut"))
        return (struct status){FAILED,
                               .message = arena_printf(arena, "The balancer on %s %s", b->node,
                                                       json_tree_text(route, "problem")),
                               .left_out_on = b->node,
                               .is_refused = strcmp(json_tree_text(route, "leftOut"), "load") == 0};
    struct status status = {.state = READY};
    if (served == NULL || served->route->tls)
        status = judge_certificate(host, told, arena);
    if (status.state == FAILED && served != NULL)
        status.message =
            arena_printf(arena, "%s. For plain HTTP, give the route `tls: false`", status.message);
    if (status.state == READY && json_tree_has(route, "problem")) {
        status.state = PENDING;
        status.message =
            arena_printf(arena, "The balancer on %s %s", b->node, json_tree_text(route, "problem"));
    }
    status.url = status.state == READY ? json_tree_text(route, "url") : NULL;
    return status;
}

static struct status explain_silence(const struct marathon *m)
{
    if (m->ingress->installed.count > 0)
        return (struct status){PENDING, .message = "No balancer of the ingress has reported. "
                                                   "`mesos package list` shows their state"};
    bool has_package = map_has(m->ingress->apps, "/haproxy/balancer");
    return (struct status){NO_INGRESS, .message = has_package ? START("update") : START("install")};
}

static struct status judge_route(const struct marathon *m, const struct host *host,
                                 const struct host_route *served, struct arena *arena)
{
    struct status status = {.state = UNUSED};
    if (served != NULL && served->app->current.spec.instances == 0)
        return (struct status){UNUSED, .message = "Its app has no instances"};
    if (m->ingress->balancers.count == 0)
        return explain_silence(m);
    MAP_FOREACH (&m->ingress->balancers, entry)
        merge(&status, judge_balancer(entry->value, host, served, arena));
    return status;
}

static struct status judge_host(const struct marathon *m, const struct host *host,
                                struct arena *arena)
{
    struct status status = {.state = UNUSED};
    if (host->apps.count == 0)
        return status;
    if (host_is_dashboard(host))
        return judge_route(m, host, NULL, arena);
    struct host_route *one = host_list_routes(host, arena);
    if (one == NULL)
        status.message = "Only HAPROXY_ labels name it";
    for (; one != NULL; one = one->next)
        merge(&status, judge_route(m, host, one, arena));
    return status;
}

// ---- views ----

static void put_status(const char *name, const char *owner, struct status status,
                       struct json_writer *w)
{
    static const char *const names[] = {"unused", "ready", "pending", "failed", "no_ingress"};
    json_object_open(w);
    JSON_KEY_STRING(w, "host", name);
    JSON_KEY_STRING(w, "state", names[status.state]);
    DOC_KEY_OPTIONAL(w, "url", status.url);
    DOC_KEY_OPTIONAL(w, "message", status.message != NULL ? status.message : status.warning);
    show_time(w, "expiresAt", status.expires_at);
    DOC_KEY_OPTIONAL(w, "owner", owner);
    if (status.is_renewing)
        JSON_KEY_BOOL(w, "renewing", true);
    json_object_close(w);
}

void status_show_host(struct marathon *m, const struct host *host, struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    put_status(host->name, host->owner, judge_host(m, host, arena), w);
}

void ingress_show_app(const struct app *app, struct json_writer *w)
{
    struct marathon *m = app->marathon;
    if (app->current.definition->n_ingress == 0)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    balancers_prune(m);
    DOC_OPEN_ARRAY(w, "ingressState");
    WIRE_FOREACH (app->current.definition, ingress, route) {
        const struct host *host = map_get(&m->ingress->hosts, route->host);
        struct status status = {FAILED, .message = "The host name has another owner"};
        if (host != NULL && map_has(&host->apps, app->id))
            status = judge_route(m, host, &(struct host_route){.app = app, .route = route}, arena);
        put_status(route->host, NULL, status, w);
    }
    json_array_close(w);
}

static void find_trouble(struct findings *f, const struct host *host)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char time[TIME_TEXT_SIZE];
    struct status status = judge_host(f->marathon, host, arena);
    if (status.state == UNUSED || status.message == NULL)
        return;
    struct trouble trouble = {
        .kind = TROUBLE_HOST_NOT_SERVED,
        .subject = host->name,
        .key = arena_printf(arena, "%s %d", host->name, status.state), // each state has its wait
        .user = host_is_dashboard(host) ? NULL : host->owner,
        .wait_ns = status.state == PENDING ? PENDING_WAIT_NS : FAILED_WAIT_NS,
    };
    if (status.left_out_on != NULL) { // one trouble stands for all host names of the owner
        trouble.kind = status.is_refused ? TROUBLE_ROUTES_DO_NOT_LOAD : TROUBLE_ROUTES_DO_NOT_FIT;
        trouble.key = trouble.subject = host->owner;
        trouble.values[0] = status.left_out_on;
    } else if (status.state == READY) {
        trouble.kind = TROUBLE_HOST_NOT_RENEWED;
        trouble.values[0] = marathon_time(status.expires_at, time);
    }
    findings_raise(f, &trouble);
}

void ingress_report_app(struct findings *f, const struct app *app)
{
    const Marathon__App *definition = app->current.definition;
    if (!map_has(&f->marathon->ingress->installed, app->id))
        return;
    bool trusts_all = true; // as a package does that lacks the option
    WIRE_FOREACH (definition, env, one)
        if (strcmp(one->key, "TRUSTED_PROXIES") == 0)
            trusts_all = one->value->text != NULL && strstr(one->value->text, "0.0.0.0/0") != NULL;
    if (trusts_all)
        findings_raise(f, &(struct trouble){TROUBLE_INGRESS_TRUSTS_CLIENTS, app->id,
                                            .user = findings_user(f, app_user(app))});
}

bool ingress_find_troubles(struct findings *f)
{
    balancers_prune(f->marathon);
    for (; f->looks > 0; f->looks--) {
        const struct map_entry *entry = findings_next(f, &f->marathon->ingress->hosts);
        if (entry == NULL)
            return true;
        find_trouble(f, entry->value);
        domains_report_host(f, entry->value);
    }
    return false;
}
