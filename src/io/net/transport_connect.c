// SPDX-License-Identifier: Apache-2.0
//
// Connects a transport, trying a name's addresses one after another. With TLS on, it tries TLS
// first, and falls back to plain if the settings allow that. This file also reports the addresses
// of both ends.

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/own_address.h"
#include "net/tls_context.h"
#include "net/transport_internal.h"

#define CONNECT_MAX_NS (5 * NS_PER_S)

enum { DEBIAN_OWN_NAME = 0x7f000101, OWN_ADDRESSES_MAX = 8 }; // 127.0.1.1

struct own_addresses {
    struct addrinfo chain[OWN_ADDRESSES_MAX];
    struct sockaddr_in addresses[OWN_ADDRESSES_MAX];
};

// The state of a transport_connect() in progress.
struct connecting {
    struct env_lookup *lookup; // during the DNS lookup
    uv_connect_t connect;
    struct addrinfo *found;
    struct own_addresses *own; // tried after those; or NULL
    const struct addrinfo *next;
    struct sockaddr_storage literal; // when the host is an address
    const struct sockaddr *tried;
    bool is_plain; // no TLS, because the peer doesn't speak it
    bool is_open;  // no TLS, because the owner turned it off
    bool is_to_driver;
    struct tls_goal goal;
    struct transport *transport;
    struct timer timer; // timeout for the current address
    int64_t handshake_timeout_ns;
    char *host;
    uint16_t port;
};

void connecting_stop(struct connecting *c)
{
    if (c != NULL) {
        env_timer_cancel(c->transport->env, &c->timer);
        env_lookup_forget(TAKE_PTR(c->lookup));
    }
}

void connecting_free(struct connecting *c)
{
    if (c == NULL)
        return;
    if (c->found != NULL)
        freeaddrinfo(c->found);
    tls_goal_free(&c->goal);
    mem_free(c->own);
    mem_free(c->host);
    mem_free(c);
}

static void reopen(struct transport *t, bool is_plain);

static void connect_failed_by(struct transport *t, int code, const char *text)
{
    struct connecting *c = t->connecting;
    env_timer_cancel(t->env, &c->timer);
    struct error err;
    error_set(&err, code, "cannot connect to %s:%u: %s", c->host, c->port, text);
    t->broken = code;
    t->end_told = true;
    t->callbacks->on_connect(t->ctx, &err);
}

static void connect_failed(struct transport *t, int code)
{
    connect_failed_by(t, code, uv_strerror(code));
}

// Debian maps a machine's own name to 127.0.1.1. A daemon with --ip does not listen there, but at
// one of the machine's real addresses.
static void try_own_addresses(struct connecting *c)
{
    const struct sockaddr_in *tried = (const struct sockaddr_in *)(const void *)c->tried;
    if (c->found == NULL || c->tried->sa_family != AF_INET ||
        ntohl(tried->sin_addr.s_addr) != DEBIAN_OWN_NAME)
        return;
    c->own = mem_zalloc(sizeof(*c->own));
    for (size_t i = own_address_list(c->own->addresses, OWN_ADDRESSES_MAX); i-- > 0;) {
        c->own->addresses[i].sin_port = htons(c->port);
        c->own->chain[i].ai_addr = (struct sockaddr *)&c->own->addresses[i];
        c->own->chain[i].ai_next = c->next != NULL ? &c->own->chain[i + 1] : NULL;
        c->next = &c->own->chain[i];
    }
}

// This address has failed: try the next one, if there is one.
static void address_failed(struct transport *t, int code)
{
    if (t->connecting->next == NULL && code == UV_ECONNREFUSED)
        try_own_addresses(t->connecting);
    if (t->connecting->next != NULL)
        reopen(t, false);
    else
        connect_failed(t, code);
}

static void on_uv_connect(uv_connect_t *request, int status)
{
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, request->data);
    if (t->closing || t->broken != 0 || status == UV_ECANCELED)
        return; // given up, or already trying the next address
    struct connecting *c = t->connecting;
    env_timer_cancel(t->env, &c->timer);
    if (status < 0) {
        address_failed(t, status);
        return;
    }
    t->connected = true;
    transport_prepare_socket(&t->tcp);
    bool has_tls = c->goal.trust != NULL || (tls_is_on() && !tls_active_settings()->serves_only);
    if (has_tls && c->is_to_driver && tls_active_settings()->is_plain_locally)
        has_tls = !transport_is_local(t);
    if (!has_tls || c->is_plain || c->is_open) {
        connecting_done(t);
        return;
    }
    env_timeout_set(t->env, &c->timer, c->handshake_timeout_ns);
    transport_tls_begin(t, c->host, &c->goal, 0);
}

void connecting_done(struct transport *t)
{
    env_timer_cancel(t->env, &t->connecting->timer);
    connecting_free(TAKE_PTR(t->connecting));
    if (t->queued > 0 || t->finishing)
        env_at_turn_end(t->env, &t->hook);
    t->callbacks->on_connect(t->ctx, NULL);
}

static int connect_to(struct transport *t, const struct sockaddr *address)
{
    t->connecting->tried = address;
    t->connecting->connect.data = t;
    env_timeout_set(t->env, &t->connecting->timer, CONNECT_MAX_NS);
    return uv_tcp_connect(&t->connecting->connect, &t->tcp, address, on_uv_connect);
}

static void on_reopen(uv_handle_t *handle)
{
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, handle->data);
    if (t->closing) {
        t->handle_closed = true;
        transport_free_when_done(t);
        return;
    }
    CHECK(uv_tcp_init(env_loop(t->env), &t->tcp) == 0);
    t->tcp.data = t;
    struct connecting *c = t->connecting;
    const struct sockaddr *address = c->tried;
    if (!c->is_plain) {
        address = c->next->ai_addr;
        c->next = c->next->ai_next;
    }
    int r = connect_to(t, address);
    if (r < 0)
        address_failed(t, r);
}

// Give up on a silent address, and let the owner retry. That finds a returning host sooner than the
// kernel's exponential backoff would.
static void on_timeout(struct timer *timer, struct instant)
{
    struct transport *t = CONTAINER_OF(timer, struct connecting, timer)->transport;
    CHECK(t->magic == TRANSPORT_MAGIC && !t->closing);
    address_failed(t, UV_ETIMEDOUT);
}

// A TCP handle connects once: the next address needs a new one in the same place.
static void reopen(struct transport *t, bool is_plain)
{
    t->connecting->is_plain = is_plain;
    t->connected = false;
    list_remove(&t->input.link);
    transport_tls_stop(t);
    transport_tls_free(t);
    uv_close((uv_handle_t *)&t->tcp, on_reopen);
}

void connecting_failed_tls(struct transport *t, const struct error *err, bool speaks_tls)
{
    env_timer_cancel(t->env, &t->connecting->timer);
    if (!speaks_tls && t->connecting->goal.trust == NULL && tls_takes_plain())
        reopen(t, true);
    else
        connect_failed_by(t, err->code, err->text);
}

static void on_addresses(void *ctx, struct addrinfo *found, const struct error *err)
{
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, ctx);
    struct connecting *c = t->connecting;
    c->lookup = NULL;
    if (found == NULL) {
        connect_failed_by(t, err->code, err->text);
        return;
    }
    c->found = found;
    c->next = found;
    reopen(t, false);
}

// Reports from the loop that connecting failed at once.
static void on_begin_failed(struct env_hook *hook, struct instant)
{
    struct transport *t = CONTAINER_OF(hook, struct transport, hook);
    t->hook.run = transport_on_hook;
    connect_failed(t, t->broken);
}

static struct connecting *connecting_new(struct transport *t, const char *host, uint16_t port)
{
    struct connecting *c = mem_zalloc(sizeof(*c));
    c->transport = t;
    c->timer.run = on_timeout;
    c->handshake_timeout_ns = CONNECT_MAX_NS;
    size_t size = strlen(host);
    bool brackets = size >= 2 && host[0] == '[' && host[size - 1] == ']';
    c->host = brackets ? mem_strndup(host + 1, size - 2) : mem_strdup(host);
    c->port = port;
    t->connecting = c;
    return c;
}

struct transport *transport_adopt(struct env *env, int fd)
{
    struct transport *t = transport_new(env);
    if (uv_tcp_open(&t->tcp, fd) < 0) {
        fd_close_at(&fd);
        return transport_close(t);
    }
    t->connected = true;
    return t;
}

void transport_set_handshake_timeout(struct transport *t, int64_t timeout_ns)
{
    if (t->connecting != NULL)
        t->connecting->handshake_timeout_ns = timeout_ns;
}

void transport_speak_plainly(struct transport *t)
{
    if (t->connecting != NULL)
        t->connecting->is_open = true;
}

void transport_expect_driver(struct transport *t)
{
    if (t->connecting != NULL)
        t->connecting->is_to_driver = true;
}

void transport_set_goal(struct transport *t, const struct tls_goal *goal)
{
    if (t->connecting != NULL)
        t->connecting->goal = tls_goal_copy(goal);
}

static void on_path_connected(struct env_hook *hook, struct instant)
{
    struct transport *t = CONTAINER_OF(hook, struct transport, hook);
    t->hook.run = transport_on_hook;
    t->connected = true;
    connecting_done(t);
}

// A Unix domain socket connects or fails at once.
static int connect_to_path(struct transport *t, const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address.sun_path))
        return UV_ENAMETOOLONG;
    memcpy(address.sun_path, path, strlen(path) + 1);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int r = fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0
                ? -errno
                : uv_tcp_open(&t->tcp, fd);
    if (r < 0) {
        fd_close_at(&fd);
        return r;
    }
    t->hook.run = on_path_connected;
    env_at_turn_end(t->env, &t->hook);
    return 0;
}

struct transport *transport_connect(struct env *env, const char *host, uint16_t port,
                                    const struct transport_callbacks *callbacks, void *ctx)
{
    struct transport *t = transport_new(env);
    transport_set_owner(t, callbacks, ctx);
    struct connecting *c = connecting_new(t, host, port);
    int r = 0;
    if (host[0] == '/') {
        r = connect_to_path(t, host);
    } else if (uv_ip4_addr(c->host, port, (struct sockaddr_in *)&c->literal) == 0 ||
               uv_ip6_addr(c->host, port, (struct sockaddr_in6 *)&c->literal) == 0) {
        r = connect_to(t, (struct sockaddr *)&c->literal);
    } else {
        c->lookup = env_find_addresses(env, c->host, port, on_addresses, t);
    }
    if (r < 0) {
        t->broken = r;
        t->hook.run = on_begin_failed;
        env_at_turn_end(env, &t->hook);
    }
    return t;
}

// Binds without a port. The kernel picks one at connect(), so many connections can share a source
// address.
static int bind_to(struct transport *t, const struct sockaddr_in *source)
{
    int r = uv_tcp_init_ex(env_loop(t->env), &t->tcp, AF_INET);
    if (r < 0) {
        CHECK(uv_tcp_init(env_loop(t->env), &t->tcp) == 0);
        return r;
    }
    uv_os_fd_t fd;
    int yes = 1;
    CHECK(uv_fileno((uv_handle_t *)&t->tcp, &fd) == 0);
    if (setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &yes, sizeof(yes)) < 0)
        return -errno;
    return uv_tcp_bind(&t->tcp, (const struct sockaddr *)source, 0);
}

struct transport *transport_connect_from(struct env *env, const char *source, const char *host,
                                         uint16_t port, const struct transport_callbacks *callbacks,
                                         void *ctx)
{
    struct transport *t = transport_alloc(env);
    transport_set_owner(t, callbacks, ctx);
    connecting_new(t, host, port);
    struct sockaddr_in from = {0};
    int r = uv_ip4_addr(source, 0, &from);
    if (r < 0)
        CHECK(uv_tcp_init(env_loop(env), &t->tcp) == 0);
    else
        r = bind_to(t, &from);
    t->tcp.data = t;
    if (r == 0)
        r = uv_ip4_addr(host, port, (struct sockaddr_in *)&t->connecting->literal);
    if (r == 0)
        r = connect_to(t, (struct sockaddr *)&t->connecting->literal);
    if (r < 0) {
        t->broken = r;
        t->hook.run = on_begin_failed;
        env_at_turn_end(env, &t->hook);
    }
    return t;
}

// ---- names ----

static int address_ip(const struct sockaddr_storage *address, char *ret_ip, size_t size,
                      unsigned *ret_port)
{
    if (address->ss_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)address;
        *ret_port = ntohs(in6->sin6_port);
        if (IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr))
            return uv_inet_ntop(AF_INET, &in6->sin6_addr.s6_addr[12], ret_ip, size);
        return uv_ip6_name(in6, ret_ip, size);
    }
    if (address->ss_family != AF_INET)
        return -EAFNOSUPPORT; // a Unix domain socket has no IP address
    const struct sockaddr_in *in = (const struct sockaddr_in *)address;
    const unsigned char *ip = (const unsigned char *)&in->sin_addr;
    *ret_port = ntohs(in->sin_port);
    // uv_ip4_name() uses printf, which is too slow to run for every new connection.
    text_format(ret_ip, size, "%u.%u.%u.%u", ip[0], ip[1], ip[2], ip[3]);
    return 0;
}

void transport_peer(const struct transport *t, char ret_name[TRANSPORT_NAME_SIZE])
{
    struct sockaddr_storage address;
    int size = sizeof(address);
    char ip[INET6_ADDRSTRLEN + 1];
    unsigned port;
    ret_name[0] = '\0';
    if (uv_tcp_getpeername(&t->tcp, (struct sockaddr *)&address, &size) == 0 &&
        address_ip(&address, ip, sizeof(ip), &port) == 0) {
        text_format(ret_name, TRANSPORT_NAME_SIZE, strchr(ip, ':') ? "[%s]:%u" : "%s:%u", ip, port);
    }
}

static void get_ip(const struct transport *t,
                   int (*get_name)(const uv_tcp_t *, struct sockaddr *, int *),
                   char ret_ip[TRANSPORT_NAME_SIZE])
{
    struct sockaddr_storage address;
    int size = sizeof(address);
    unsigned port;
    if (get_name(&t->tcp, (struct sockaddr *)&address, &size) != 0 ||
        address_ip(&address, ret_ip, TRANSPORT_NAME_SIZE, &port) != 0)
        ret_ip[0] = '\0';
}

void transport_peer_ip(const struct transport *t, char ret_ip[TRANSPORT_NAME_SIZE])
{
    get_ip(t, uv_tcp_getpeername, ret_ip);
}

void transport_local_ip(const struct transport *t, char ret_ip[TRANSPORT_NAME_SIZE])
{
    get_ip(t, uv_tcp_getsockname, ret_ip);
}

bool transport_is_local(const struct transport *t)
{
    char peer[TRANSPORT_NAME_SIZE], own[TRANSPORT_NAME_SIZE];
    transport_peer_ip(t, peer);
    transport_local_ip(t, own);
    return host_is_loopback(peer) || (peer[0] != '\0' && strcmp(peer, own) == 0);
}
