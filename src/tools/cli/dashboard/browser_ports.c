// SPDX-License-Identifier: Apache-2.0
//
// Any user of this machine can reach these ports, and any page can make a browser ask them. So a
// request must pass these steps:
//
//   on a connection of this user?
//   the link? -> its ticket becomes the cookie, once
//   else: caused by an own page, or by the user? -> has the cookie? -> the relay sends it on

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "auth/credentials.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/dashboard/browser.h"
#include "cli/frame/shared/browser_users.h"
#include "net/browser_request.h"
#include "net/http_origin.h"
#include "net/pki.h"

#define ENTRY_PATH "/meseta/enter"
#define OTHER_PORT_HEADER                                                                          \
    "Meseta-Other-Port" // tells a page that it is relayed (web/assets/live.js)

enum { LABEL_SIZE = 16, LISTEN_TRIES = 20, CONNECTIONS_MAX = 200, BODY_SIZE_MAX = 8 << 20 };

struct port {
    struct browser_ports *ports;
    enum relay_target target;
    struct http_server *server;
    char number[TEXT_U64_SIZE + 1];
};

struct browser_ports {
    struct relay_map *map;
    struct browser_callbacks callbacks;
    struct port ports[RELAY_TARGET_COUNT];
    struct list guests;
    struct browser_users users;
    char label[JOIN_SECRET_SIZE]; // of the host name
    // Exactly one of these two is not empty.
    char ticket[JOIN_SECRET_SIZE];
    char cookie[JOIN_SECRET_SIZE];
};

// One connection.
struct guest {
    struct list link;
    struct relay *relay;
};

// ---- who asks ----

static bool is_secret(const char *secret, const char *given)
{
    return secret[0] != '\0' && given != NULL && credential_is_secret(secret, given);
}

// The cookie's name has the port, since two commands at 127.0.0.1 share the browser's cookies.
static const char *name_cookie(const struct browser_ports *ports, struct http_request *r)
{
    return arena_printf(http_arena(r), "meseta-%s=", ports->ports[RELAY_MASTER].number);
}

static bool has_cookie(const struct browser_ports *ports, struct http_request *r)
{
    const char *header = http_get_header(r, "Cookie"), *name = name_cookie(ports, r);
    return is_secret(ports->cookie, browser_find_cookie(http_arena(r), header, name));
}

// Refuses a request from a foreign page. The servers cannot, as the relay drops these headers.
static const char *find_foreign_cause(const struct http_request *r)
{
    // The two ports link to each other's first page.
    if (strcmp(http_method(r), "GET") == 0 && strcmp(http_raw_target(r), "/") == 0 &&
        text_is_equal(http_get_header(r, "Sec-Fetch-Dest"), "document"))
        return NULL;
    return browser_find_foreign_cause(r);
}

// ---- in and out ----

// Leads on by a page. After a redirect, the next request would still count as a foreign page's.
static void lead_to_first_page(struct http_request *r, const char *cookie)
{
    static const char page[] = "<!doctype html><title>Meseta</title>"
                               "<link rel=\"icon\" href=\"data:,\">"
                               "<meta http-equiv=\"refresh\" content=\"0; url=/\">\n";
    const struct http_header headers[] = {
        {"Cache-Control", "no-store"}, {"Referrer-Policy", "no-referrer"}, {"Set-Cookie", cookie}};
    http_respond(r, 200, "text/html; charset=utf-8", page, strlen(page), headers,
                 ARRAY_COUNT(headers) - (cookie == NULL));
}

static void enter(struct browser_ports *ports, struct http_request *r)
{
    if (has_cookie(ports, r)) {
        lead_to_first_page(r, NULL);
        return;
    }
    if (!is_secret(ports->ticket, http_query(r, "ticket"))) {
        http_respond_text(r, 401,
                          "This link is wrong, or was used. For a new one, stop `mesos dashboard` "
                          "and run it again. That also shuts out whoever has used it");
        return;
    }
    ports->ticket[0] = '\0';
    pki_make_secret(ports->cookie);
    lead_to_first_page(r, arena_printf(http_arena(r), "%s%s; Path=/; HttpOnly; SameSite=Strict",
                                       name_cookie(ports, r), ports->cookie));
    ports->callbacks.on_signed_in(ports->callbacks.ctx);
}

static bool is_relayed(struct http_request *r)
{
    return http_memo(r)->route != NULL;
}

// The master's page asks twice, once for each realm.
static void sign_out(struct browser_ports *ports, struct http_request *r)
{
    bool was_in = has_cookie(ports, r);
    http_respond_text(r, 200, "Signed out");
    if (!was_in)
        return;
    ports->cookie[0] = '\0';
    pki_make_secret(ports->ticket);
    for (enum relay_target target = 0; target < RELAY_TARGET_COUNT; target++)
        http_server_close_some(ports->ports[target].server, is_relayed);
    ports->callbacks.on_signed_out(ports->callbacks.ctx);
}

static void pass_on(const struct port *port, struct http_request *r)
{
    const struct guest *guest = http_origin_tag(r);
    enum relay_target other = port->target == RELAY_MASTER ? RELAY_SERVICE : RELAY_MASTER;
    *http_memo(r) = (struct http_memo){.route = port, .is_once = true};
    http_add_answer_header(r, OTHER_PORT_HEADER, port->ports->ports[other].number);
    member_relay_send(guest->relay, r, NULL);
}

static void on_request(void *ctx, struct http_request *r)
{
    const struct port *port = ctx;
    const char *path = http_path(r), *refusal = find_foreign_cause(r);
    if (strcmp(path, ENTRY_PATH) == 0 && strcmp(http_method(r), "GET") == 0)
        enter(port->ports, r);
    else if (refusal != NULL)
        http_respond_text(r, 403, "%s", refusal);
    else if (strcmp(path, "/dashboard/sign-out") == 0 || strcmp(path, "/page/sign-out") == 0)
        sign_out(port->ports, r);
    else if (!has_cookie(port->ports, r))
        http_respond_text(r, 401, "To get in, open the link that `mesos dashboard` has printed");
    else
        pass_on(port, r);
}

// ---- connections ----

static void *on_open(void *ctx, int fd)
{
    const struct port *port = ctx;
    if (!browser_users_admit(&port->ports->users, fd))
        return NULL;
    struct guest *guest = mem_zalloc(sizeof(*guest));
    guest->relay = member_relay_new(port->ports->map, port->target);
    list_append(&port->ports->guests, &guest->link);
    return guest;
}

static void on_closed(void *, void *tag)
{
    struct guest *guest = tag;
    list_remove(&guest->link);
    member_relay_free(guest->relay);
    mem_free(guest);
}

void browser_ports_on_leader(struct browser_ports *ports)
{
    LIST_FOREACH (&ports->guests, struct guest, link, guest)
        member_relay_on_leader(guest->relay);
}

void browser_ports_on_lost_service(struct browser_ports *ports, const struct address *service)
{
    LIST_FOREACH (&ports->guests, struct guest, link, guest)
        member_relay_on_lost_service(guest->relay, service);
}

// ---- listening ----

// Listens at both loopback addresses. A browser tries both, so another user must have neither.
static int listen_at(struct port *port, uint16_t number, struct error *err)
{
    static const struct http_options options = {.is_plain = true,
                                                .on_open = on_open,
                                                .on_closed = on_closed,
                                                .connection_count_max = CONNECTIONS_MAX,
                                                .body_size_max = BODY_SIZE_MAX};
    port->server = http_server_free(port->server);
    int r = http_server_new(port->ports->map->env, &options, on_request, port, &port->server, err);
    if (r == 0)
        r = http_server_listen(port->server, "127.0.0.1", number, err);
    if (r < 0)
        return r;
    number = http_server_port(port->server);
    text_format(port->number, sizeof(port->number), "%u", (unsigned)number);
    r = http_server_listen(port->server, "::1", number, err);
    return r == -EADDRNOTAVAIL || r == -EAFNOSUPPORT ? 0 : r;
}

static int listen_anywhere(struct port *port, struct error *err)
{
    int r = -EADDRINUSE;
    for (int i = 0; i < LISTEN_TRIES && r == -EADDRINUSE; i++)
        r = listen_at(port, 0, err);
    return r;
}

int browser_ports_new(struct relay_map *map, uint16_t first,
                      const struct browser_callbacks *callbacks, struct browser_ports **ret_ports,
                      struct error *err)
{
    struct browser_ports *ports = mem_zalloc(sizeof(*ports));
    ports->map = map;
    ports->callbacks = *callbacks;
    list_init(&ports->guests);
    ports->users = browser_users_find();
    pki_make_secret(ports->label);
    pki_make_secret(ports->ticket);
    int r = 0;
    for (enum relay_target target = 0; target < RELAY_TARGET_COUNT && r == 0; target++) {
        struct port *port = &ports->ports[target];
        port->ports = ports;
        port->target = target;
        r = first != 0 ? listen_at(port, (uint16_t)(first + target), err)
                       : listen_anywhere(port, err);
    }
    if (r < 0)
        browser_ports_free(ports);
    else
        *ret_ports = ports;
    return r;
}

void browser_ports_free(struct browser_ports *ports)
{
    if (ports == NULL)
        return;
    for (enum relay_target target = 0; target < RELAY_TARGET_COUNT; target++)
        http_server_free(ports->ports[target].server);
    mem_free(ports);
}

uint16_t browser_ports_number(const struct browser_ports *ports, enum relay_target target)
{
    return http_server_port(ports->ports[target].server);
}

char *browser_ports_make_link(const struct browser_ports *ports)
{
    return mem_printf("http://%.*s.localhost:%s" ENTRY_PATH "?ticket=%s", LABEL_SIZE, ports->label,
                      ports->ports[RELAY_MASTER].number, ports->ticket);
}
