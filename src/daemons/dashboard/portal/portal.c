// SPDX-License-Identifier: Apache-2.0
//
// The whole Internet may reach this route, and members' apps live at sibling host names and at
// other ports. So a request passes these steps:
//
//   a built-in file? -> served to anybody
//   else: caused by an own page, or by the user? -> signs in or out?
//   else: has a session? -> a path of the table? -> relayed as that user, and sandboxed

#include "dashboard/portal/portal.h"

#include <inttypes.h>

#include "dashboard/assets.h"
#include "dashboard/internal.h"
#include "dashboard/portal/internal.h"
#include "net/browser_request.h"

#define PREFIX "/portal"
#define SERVICES "/services"          // The page of mesos-marathon is below this path.
#define PORTAL_HEADER "Meseta-Portal" // tells a page where it is (web/assets/live.js)
// With this prefix, no other host can set the cookie. A browser sends it to each port of the host,
// but HSTS makes it demand a valid certificate at each port.
#define COOKIE "__Host-meseta="

// What the pages ask. A path with a slash at its end stands for all paths below it.
static const struct destination {
    const char *path;
    enum relay_target daemon;
    bool may_change; // Otherwise only GET is relayed.
} destinations[] = {
    {"/agent/", RELAY_MASTER, true},
    {"/api/v1", RELAY_MASTER, true},
    {"/dashboard/", RELAY_MASTER, false},
    {"/files/", RELAY_MASTER, false},
    {"/maintenance/", RELAY_MASTER, false},
    {"/master/allocator", RELAY_MASTER, false},
    {"/members", RELAY_MASTER, false},
    {"/meseta/accounts", RELAY_MASTER, false},
    {"/meseta/machines", RELAY_MASTER, false},
    {"/slaves", RELAY_MASTER, false},
    {"/troubles", RELAY_MASTER, false},
    {"/usage", RELAY_MASTER, false},
    {"/agent", RELAY_SERVICE, false},
    {"/page/", RELAY_SERVICE, false},
    {"/page/secrets", RELAY_SERVICE, true},
    {SERVICES "/members", RELAY_SERVICE, false},
    {"/shell", RELAY_SERVICE, true},
    {"/shell/", RELAY_SERVICE, true},
    {"/v1/", RELAY_SERVICE, true},
    {"/v2/", RELAY_SERVICE, true},
};

// ---- sessions ----

static const char *hash_of(struct http_request *r, const char *secret)
{
    char hash[PKI_FINGERPRINT_SIZE];
    pki_hash_secret(secret != NULL ? secret : "", hash);
    return arena_strdup(http_arena(r), hash);
}

static const Meseta__Access__Session *find_session(const struct master_access *access,
                                                   struct http_request *r)
{
    const char *value = browser_find_cookie(http_arena(r), http_get_header(r, "Cookie"), COOKIE);
    const struct access_proof cookie = {hash_of(r, value), http_get_header(r, "Host")};
    return access_find_session(access->core, cookie, access_now(access));
}

// Ends the browser's present session, and responds with the new cookie once all is durable.
static void replace_cookie(struct portal *portal, struct http_request *r, const char *value,
                           int64_t lifetime_s)
{
    struct master_access *access = portal->server->access;
    const Meseta__Access__Session *former = find_session(access, r);
    if (former != NULL) {
        api_audit(r, arena_printf(http_arena(r), "sign %s out", former->user), NULL);
        access_end_session(access->core, former);
        portal_relays_sweep(portal->relays);
    }
    const char *cookie = arena_printf(
        http_arena(r), COOKIE "%s; Max-Age=%" PRId64 "; Path=/; Secure; HttpOnly; SameSite=Strict",
        value, lifetime_s);
    AUTO_BUF struct buf json = BUF_INIT;
    buf_puts(&json, "{}");
    http_add_answer_header(r, "Set-Cookie", cookie);
    access_respond(access, r, &json);
}

static void sign_in(struct portal *portal, struct http_request *r)
{
    struct master_access *access = portal->server->access;
    size_t size;
    const char *body = http_body(r, &size);
    const char *text =
        size == JOIN_SECRET_SIZE - 1 ? arena_strndup(http_arena(r), body, size) : NULL;
    const struct access_proof code = {hash_of(r, text), http_get_header(r, "Host")};
    const Meseta__Access__Session *session;
    char cookie[JOIN_SECRET_SIZE];
    struct error err;
    int64_t now = access_now(access);
    pki_make_secret(cookie);
    if (access_redeem(access->core, code, hash_of(r, cookie), now, &session, &err) < 0) {
        access_refuse(r, NULL, &err);
        return;
    }
    log_info("A browser has used the invitation of %s", session->user);
    api_audit(r, arena_printf(http_arena(r), "sign %s in", session->user), NULL);
    replace_cookie(portal, r, cookie, session->expires - now);
}

// ---- relaying ----

static const struct destination *find_destination(const struct http_request *r, const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(destinations); i++) {
        const struct destination *to = &destinations[i];
        bool matches = text_ends_with(to->path, "/") ? text_starts_with(path, to->path)
                                                     : strcmp(path, to->path) == 0;
        if (matches && (to->may_change || api_is_get(r)))
            return to;
    }
    return NULL;
}

// Whether the browser fetches data or a page. A user's file must not load as this origin's script.
static bool is_fetch_or_download(const struct http_request *r)
{
    const char *use = http_get_header(r, "Sec-Fetch-Dest");
    return use == NULL || strcmp(use, "empty") == 0 || strcmp(use, "document") == 0;
}

static void relay(struct portal *portal, struct http_request *r, const char *path)
{
    const Meseta__Access__Session *session = find_session(portal->server->access, r);
    const struct destination *to = find_destination(r, path);
    const char *target = http_raw_target(r) + strlen(PREFIX);
    if (text_starts_with(target, SERVICES))
        target += strlen(SERVICES);
    if (session == NULL)
        http_respond_text(r, 401, "This browser has no session: open an invitation link");
    else if (to == NULL)
        http_respond_text(r, 404, "The dashboard has no such route: use the command line");
    else if (!is_fetch_or_download(r))
        http_respond_text(r, 403, "This response cannot be part of a page");
    else
        portal_relays_send(portal->relays, r, session, to->daemon, target);
}

// ---- requests ----

// Returns false, and does not respond, for any other path.
static bool serve_public(struct portal *portal, struct http_request *r, const char *path)
{
    if (strcmp(path, "/ready") == 0)
        http_respond_text(r, 200, "This master leads");
    else if (strcmp(path, "/") == 0)
        asset_respond(r, "/index.html");
    else if (strcmp(path, SERVICES "/") == 0)
        asset_respond(r, "/services.html");
    else if (text_starts_with(path, "/assets/"))
        asset_respond(r, path);
    else if (text_starts_with(path, "/docs"))
        dashboard_manual(portal->server, r);
    else
        return false;
    return true;
}

static void serve_private(struct portal *portal, struct http_request *r, const char *path)
{
    const char *refusal = browser_find_foreign_cause(r);
    bool is_session = strcmp(path, "/session") == 0;
    http_add_answer_header(r, PORTAL_HEADER, "1");
    http_add_answer_header(r, "Cache-Control", "no-store");
    http_add_answer_header(r, "Content-Security-Policy", "sandbox; default-src 'none'");
    http_add_answer_header(r, "X-Content-Type-Options", "nosniff");
    if (refusal != NULL)
        http_respond_text(r, 403, "%s", refusal);
    else if (is_session && strcmp(http_method(r), "POST") == 0)
        sign_in(portal, r);
    else if (is_session && strcmp(http_method(r), "DELETE") == 0)
        replace_cookie(portal, r, "", 0);
    else
        relay(portal, r, path);
}

// Paths are compared undecoded, since they are relayed undecoded.
static void serve(void *ctx, struct http_request *r)
{
    struct portal *portal = ctx;
    const struct master_server *server = portal->server;
    const char *target = http_raw_target(r);
    if (!text_starts_with(target, PREFIX "/")) {
        http_respond_text(r, 404, "This route is for the ingress: see `mesos help user invite`");
        return;
    }
    http_add_answer_header(r, "Strict-Transport-Security", "max-age=63072000");
    // A redirect would lead the browser to an address that it cannot use.
    if (!server->recovered || server->failed || access_cluster(server->access->core) == NULL) {
        http_respond_text(r, 503, "This master does not lead");
        return;
    }
    target += strlen(PREFIX);
    const char *path = arena_strndup(http_arena(r), target, strcspn(target, "?"));
    if (!api_is_get(r) || !serve_public(portal, r, path))
        serve_private(portal, r, path);
}

static const struct api_route routes[] = {
    {PREFIX, ACTION_ANYBODY, NULL, serve,
     "The dashboard behind the ingress, for browsers with a session."},
    {"/meseta/sessions", ACTION_ADMINISTER, "GET,POST,DELETE", portal_serve_sessions,
     "Makes invitations, and lists and ends the browser sessions of a secure cluster."},
    {0},
};

struct portal *portal_new(struct master_server *server)
{
    if (membership_roster() == NULL)
        return NULL;
    struct portal *portal = mem_alloc(sizeof(*portal));
    *portal = (struct portal){.server = server, .relays = portal_relays_new(server)};
    api_router_add(server->router, routes, portal);
    return portal;
}

void portal_free(struct portal *portal)
{
    if (portal == NULL)
        return;
    portal_relays_free(portal->relays);
    mem_free(portal);
}
