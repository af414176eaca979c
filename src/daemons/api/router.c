// SPDX-License-Identifier: Apache-2.0
//
// Which handler a path reaches, by Mesos' rules:
//   a path with "/.." in it is unknown;
//   slashes at the end do not count;
//   "/<process>" in front does not count;
//   then the path itself, the path without ".json", and else the longest of its parents that is
//   known ("/slaves/ID" reaches "/slaves"). "/" is reached by "/" only.

#include "api/router.h"

#include <errno.h>
#include <string.h>

#include "api/identity.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_origin.h"
#include "net/protocol.h"
#include "proto/firewall.pb-c.h"
#include "wire/wire.h"

// No route has a longer path. The limit saves a lookup for each part of a very long path.
enum { PATH_SIZE_MAX = 100 };

struct api_router *api_router_new(const char *process)
{
    struct api_router *router = mem_zalloc(sizeof(*router));
    router->magic = ROUTER_MAGIC;
    router->process = mem_strdup(process);
    api_origins_init(&router->origins);
    return router;
}

struct api_router *api_router_free(struct api_router *router)
{
    if (router == NULL)
        return NULL;
    CHECK(router->magic == ROUTER_MAGIC);
    MAP_FOREACH (&router->entries, entry) {
        mem_free(entry->value);
    }
    map_free(&router->entries);
    map_free(&router->disabled);
    api_origins_free(&router->origins);
    api_gate_free(router);
    mem_free(router->process);
    router->magic = 0;
    mem_free(router);
    return NULL;
}

static void add(struct api_router *router, const struct api_route *routes, struct entry as)
{
    CHECK(router->magic == ROUTER_MAGIC);
    as.router = router;
    for (; routes->path != NULL; routes++) {
        CHECK(routes->path[0] == '/' && strlen(routes->path) + strlen(".json") <= PATH_SIZE_MAX);
        as.route = routes;
        CHECK(map_put(&router->entries, routes->path, mem_dup(&as, sizeof(as))) == NULL);
    }
}

void api_router_add(struct api_router *router, const struct api_route *routes, void *ctx)
{
    add(router, routes, (struct entry){.ctx = ctx});
}

void api_router_add_open(struct api_router *router, const struct api_route *routes, void *ctx)
{
    add(router, routes, (struct entry){.ctx = ctx, .is_open = true});
}

void api_router_add_changing(struct api_router *router, const struct api_route *routes, void *ctx)
{
    add(router, routes, (struct entry){.ctx = ctx, .is_changing = true});
}

void api_router_add_name(struct api_router *router, const char *name)
{
    api_origins_add_name(&router->origins, name);
}

void api_router_add_master(struct api_router *router, const char *host, uint16_t port)
{
    api_origins_add_master(&router->origins, host, port);
    if (router->strangers != NULL && host != NULL)
        strangers_add_node(router->strangers, host);
}

int api_router_allow_origins(struct api_router *router, const char *list, struct error *err)
{
    return api_origins_allow(&router->origins, list, err);
}

void api_router_add_calls(struct api_router *router, const char *path, api_list_calls_fn *list,
                          const void *ctx)
{
    struct entry *entry = map_get(&router->entries, path);
    CHECK(entry != NULL && entry->list_calls == NULL);
    entry->list_calls = list;
    entry->calls_ctx = ctx;
}

bool api_list_enum(const void *descriptor, size_t i, struct api_call *ret_call)
{
    const ProtobufCEnumDescriptor *values = descriptor;
    for (unsigned at = 0; at < values->n_values; at++) {
        if (strcmp(values->values[at].name, "UNKNOWN") == 0 || i-- > 0)
            continue;
        *ret_call = (struct api_call){values->values[at].name, ACTION_BY_CALL};
        return true;
    }
    return false;
}

void api_tell_call(struct http_request *r, const char *name)
{
    http_memo(r)->call = name;
    http_tell_step(r, name);
}

bool api_router_call(const struct api_router *router, const struct api_route *route, size_t i,
                     struct api_call *ret_call)
{
    const struct entry *entry = map_get(&router->entries, route->path);
    return entry->list_calls != NULL && entry->list_calls(entry->calls_ctx, i, ret_call);
}

const char *api_router_process(const struct api_router *router)
{
    return router->process;
}

const struct api_route *api_router_next(const struct api_router *router, size_t *position)
{
    struct map_entry *entry = map_next(&router->entries, position);
    return entry == NULL ? NULL : ((struct entry *)entry->value)->route;
}

static const struct entry *find(const struct api_router *router, const char *path, size_t size)
{
    if (size > PATH_SIZE_MAX)
        return NULL;
    const struct entry *entry = map_get_n(&router->entries, path, size);
    if (entry == NULL && size > 5 && memcmp(path + size - 5, ".json", 5) == 0)
        entry = map_get_n(&router->entries, path, size - 5);
    return entry;
}

// `ret_is_exact`: the route matches the path itself, not one of its parents.
static const struct entry *find_longest(const struct api_router *router, const char *path,
                                        bool *ret_is_exact)
{
    *ret_is_exact = true;
    if (strstr(path, "/..") != NULL || path[0] != '/')
        return NULL;
    size_t process_size = strlen(router->process);
    if (strncmp(path + 1, router->process, process_size) == 0 &&
        (path[1 + process_size] == '/' || path[1 + process_size] == '\0')) {
        path += 1 + process_size;
    }
    size_t size = strlen(path);
    while (size > 0 && path[size - 1] == '/')
        size--;
    if (size == 0)
        return map_get(&router->entries, "/");
    while (size > 1) { // "//state" is not below "/"
        const struct entry *entry = find(router, path, size);
        if (entry != NULL)
            return entry;
        *ret_is_exact = false;
        do {
            size--;
        } while (size > 0 && path[size] != '/');
    }
    return NULL;
}

void api_router_disable(struct api_router *router, const char *path)
{
    CHECK(router->magic == ROUTER_MAGIC);
    bool is_exact;
    struct entry *entry = (struct entry *)(uintptr_t)find_longest(router, path, &is_exact);
    if (entry != NULL && is_exact)
        entry->is_disabled = true;
    else
        map_put(&router->disabled, path, router);
}

bool api_router_is_disabled(const struct api_router *router, const char *path)
{
    bool is_exact;
    const struct entry *entry = find_longest(router, path, &is_exact);
    return entry != NULL && entry->is_disabled;
}

int api_router_set_firewall(struct api_router *router, const char *rules, struct error *err)
{
    if (rules == NULL)
        return 0;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    int r =
        wire_json_decode(&meseta__firewall__descriptor, arena, rules, strlen(rules), &message, err);
    if (r < 0)
        return error_wrap(err, r, "Flag 'firewall_rules'");
    const Meseta__Firewall *firewall = (const Meseta__Firewall *)(void *)message;
    if (firewall->disabled_endpoints == NULL)
        return error_set(err, -EINVAL, "Flag 'firewall_rules': expecting 'disabled_endpoints'");
    for (size_t i = 0; i < firewall->disabled_endpoints->n_paths; i++) {
        const char *path = firewall->disabled_endpoints->paths[i];
        if (path[0] != '/')
            return error_set(err, -EINVAL,
                             "Flag 'firewall_rules': the path '%s' begins with no '/'", path);
        api_router_disable(router, path);
    }
    return 0;
}

// Responds with 403 if a foreign page in a browser tries to change something.
static bool require_own_page(const struct api_router *router, const struct entry *entry,
                             struct http_request *r)
{
    const char *method = http_method(r);
    if (!entry->is_changing && (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0 ||
                                strcmp(method, "OPTIONS") == 0)) {
        return true;
    }
    struct error err;
    if (api_origins_check(&router->origins, http_get_header(r, "Host"),
                          http_get_header(r, "Origin"), http_get_header(r, "Sec-Fetch-Site"),
                          &err) == 0) {
        return true;
    }
    api_gate_refused(router, r, err.text);
    http_respond_text(r, 403, "%s\n", err.text);
    return false;
}

// The route's realm in Mesos, which follows from its action.
static enum api_realm realm_of(const struct entry *entry, const struct http_request *r)
{
    switch (entry->route->action) {
    case ACTION_ANYBODY:
        // Messages of libprocess rely on their sender's address, which is no proof.
        return entry->router->roster != NULL && text_starts_with(entry->route->path, "/mesos.")
                   ? API_REALM_SCHEDULER
                   : API_REALM_NONE;
    case ACTION_AS_FRAMEWORK:
        return API_REALM_SCHEDULER;
    case ACTION_AS_EXECUTOR:
        return API_REALM_EXECUTOR;
    case ACTION_REGISTER_AGENT:
        return API_REALM_AGENT;
    case ACTION_BY_TARGET:
        return api_is_get(r) ? API_REALM_READONLY : API_REALM_READWRITE;
    case ACTION_ANY_PRINCIPAL:
    case ACTION_GET_ENDPOINT_WITH_PATH:
    case ACTION_GET_MAINTENANCE_STATUS:
    case ACTION_LOOK:
    case ACTION_VIEW_FLAGS:
    case ACTION_VIEW_FRAMEWORK:
    case ACTION_VIEW_ROLE:
    case ACTION_VIEW_TASK:
        return entry->is_changing ? API_REALM_READWRITE : API_REALM_READONLY;
    default:
        return API_REALM_READWRITE;
    }
}

static int check_reader(const struct api_router *router, struct http_request *r, struct error *err)
{
    struct api_page page = {.host = http_get_header(r, "Host"),
                            .origin = http_get_header(r, "Origin"),
                            .fetch_site = http_get_header(r, "Sec-Fetch-Site"),
                            .program = http_get_header(r, "User-Agent")};
    const char *referer = http_get_header(r, "Referer");
    const char *host = referer != NULL ? strstr(referer, "://") : NULL;
    if (page.origin == NULL && host != NULL) {
        size_t size = (size_t)(host - referer) + 3 + strcspn(host + 3, "/?#");
        page.origin = arena_strndup(http_arena(r), referer, size);
    }
    return api_origins_check_reader(&router->origins, &page, api_principal(r)->name != NULL, err);
}

// Any page could read a ?jsonp= response, using the login that the browser adds by itself.
static bool require_own_reader(const struct api_router *router, struct http_request *r)
{
    struct error err;
    if (http_query(r, "jsonp") == NULL || check_reader(router, r, &err) == 0)
        return true;
    api_gate_refused(router, r, "?jsonp= by a page of another site");
    http_respond_text(r, 403,
                      "?jsonp= is for own pages: %s. Leave it out, or name the page in "
                      "--allowed_origins\n",
                      err.text);
    return false;
}

// Returns false if the login was refused, or if the client is still being identified.
static bool find_principal(struct api_router *router, const struct entry *entry,
                           struct http_request *r)
{
    const struct principal *principal = NULL;
    if (router->login != NULL && !login_check(router->login, r, realm_of(entry, r), &principal))
        return false; // the request may be gone
    if (principal == NULL && router->strangers != NULL) {
        enum strangers_verdict verdict = strangers_judge(router->strangers, r);
        if (verdict == STRANGERS_LATER)
            return false;
        principal = verdict == STRANGERS_YES ? &router->stranger : NULL;
        http_memo(r)->is_once |= principal != NULL; // its address may become a node's
    }
    http_memo(r)->principal = principal != NULL ? principal : &router->nobody;
    return true;
}

// Answers a protocol number with ours. Responds with 400 if the two do not work together.
static bool require_protocol(struct http_request *r)
{
    const char *number = http_get_header(r, PROTOCOL_HEADER);
    struct error err;
    if (number == NULL)
        return true;
    http_memo(r)->is_once = true; // the next request needs the header too
    http_add_answer_header(r, PROTOCOL_HEADER, PROTOCOL_TEXT);
    if (protocol_check(protocol_of_header(number), "the client", "the server", &err) == 0)
        return true;
    http_respond_text(r, 400, "Refused: %s\n", err.text);
    return false;
}

// Makes the checks that depend only on the request's head. Returns NULL if the request was
// answered, or has to wait.
static const struct entry *admit(struct api_router *router, struct http_request *r)
{
    if (!require_protocol(r))
        return NULL;
    const char *path = http_path(r);
    bool is_exact;
    const struct entry *entry = find_longest(router, path, &is_exact);
    if ((entry != NULL && entry->is_disabled) || map_has(&router->disabled, path)) {
        api_gate_refused(router, r, "the endpoint is disabled");
        http_respond_text(r, 403, "Endpoint '%s' is disabled", path);
        return NULL;
    }
    if (entry == NULL) {
        http_respond_text(r, 404, "There is nothing at '%s'%s\n", path,
                          text_starts_with(path, "//") ? ": leave one of the first slashes out"
                                                       : "");
        return NULL;
    }
    return require_own_page(router, entry, r) && find_principal(router, entry, r) &&
                   require_own_reader(router, r) &&
                   (entry->route->methods == NULL || api_require_method(r, entry->route->methods))
               ? entry
               : NULL;
}

void api_router_watch(struct api_router *router, struct http_server *server)
{
    CHECK(router->server_count < ARRAY_COUNT(router->servers));
    router->servers[router->server_count++] = server;
}

// With a login of a file, frameworks, executors and agents keep their connections: their tasks
// might end with them. Whoever is removed from a secure cluster keeps nothing.
static bool is_revoked(struct http_request *r)
{
    const struct http_memo *memo = http_memo(r);
    const struct principal *who = memo->principal;
    if (memo->route == NULL || who == NULL)
        return false;
    const struct entry *entry = memo->route;
    if (roster_find_standing(entry->router->roster, who->name).rank == RANK_NONE)
        return true;
    if (!who->is_gone)
        return false;
    if (who->is_of_roster)
        return true;
    enum api_realm realm = realm_of(memo->route, r);
    return realm == API_REALM_READONLY || realm == API_REALM_READWRITE;
}

// A connection keeps what its handshake has found. So it could outlast its key's entry in the list,
// or wait until its name is somebody else's.
static bool has_revoked_key(void *ctx, const struct tls_peer *peer)
{
    const struct api_router *router = ctx;
    return identity_check_standing(router->roster, peer, NULL) < 0;
}

void api_router_close_revoked(struct api_router *router)
{
    for (size_t i = 0; i < router->server_count; i++) {
        http_server_close_some(router->servers[i], is_revoked);
        if (router->roster != NULL)
            http_server_close_peers(router->servers[i], has_revoked_key, router);
    }
}

void api_router_dispatch(void *ctx, struct http_request *r)
{
    struct api_router *router = CHECK_CAST(api_router, ROUTER_MAGIC, ctx);
    struct http_memo *memo = http_memo(r);
    http_guard(r, true);
    const struct entry *entry = memo->route;
    const struct principal *who = memo->principal;
    memo->call = NULL;
    if (entry == NULL || who->is_gone) {
        entry = admit(router, r);
        if (entry == NULL)
            return; // and the request may be gone
        memo->route = entry;
        const char *origin = entry->is_open ? http_get_header(r, "Origin") : NULL;
        if (origin != NULL && check_reader(router, r, NULL) >= 0) {
            http_add_answer_header(r, "Access-Control-Allow-Origin", origin);
            http_add_answer_header(r, "Vary", "Origin");
        }
    }
    if (api_principal(r)->is_stranger && !strangers_admit(router->strangers, r))
        return;
    if (router->check != NULL && !router->check(router->check_ctx, r))
        return;
    bool is_exempt = router->is_exempt != NULL && router->is_exempt(router->check_ctx, r);
    if (is_exempt || api_pass(r, entry->route->action))
        entry->route->handler(entry->ctx, r);
}
