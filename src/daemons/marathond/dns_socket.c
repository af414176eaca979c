// SPDX-License-Identifier: Apache-2.0
//
// A TCP connection has one query under way at a time, and is not read meanwhile. So a client that
// does not read holds one response. UDP bypasses libuv, which cannot set a reply's source address.

#include "marathond/dns_socket.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "net/transport.h"

#define IDLE_NS (10 * NS_PER_S) // for a client to send a whole query and read its response

enum {
    CONNECTIONS_MAX = 256,
    QUERY_SIZE_MAX = 4096,
    DATAGRAMS_MAX = 64, // in one turn
};

struct dns_socket {
    struct env *env;
    dns_request_fn *on_request;
    void *ctx;
    int fd;
    uv_poll_t *poll;
    uv_tcp_t *listener;
    struct list connections; // the one whose last query is the oldest comes first
    size_t connection_count;
};

struct connection {
    struct list link;
    struct dns_socket *socket;
    struct transport *transport;
    struct buf input;
    struct dns_request *request; // that waits for its reply; or NULL
    struct timer idle;
    struct env_hook next;
};

struct dns_request {
    struct dns_socket *socket;
    bool is_udp;
    struct connection *connection; // NULL: UDP, or it has been closed
    struct sockaddr_storage peer;
    socklen_t peer_size;
    // The address that the query was sent to. Clients drop a reply that comes from another one.
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    size_t control_size;
};

// ---- TCP ----

static void close_connection(struct connection *c)
{
    if (c->request != NULL)
        c->request->connection = NULL;
    list_remove(&c->link);
    c->socket->connection_count--;
    env_timer_cancel(c->socket->env, &c->idle);
    env_hook_cancel(&c->next);
    transport_close(c->transport);
    buf_free(&c->input);
    mem_free(c);
}

// Takes the next query from the input, or goes on reading. May free the connection.
static void serve(struct connection *c)
{
    struct dns_socket *s = c->socket;
    const uint8_t *input = (const uint8_t *)c->input.data;
    size_t size = c->input.size >= 2 ? (size_t)(input[0] << 8 | input[1]) : 0;
    if (size > QUERY_SIZE_MAX) {
        close_connection(c);
        return;
    }
    transport_read(c->transport, c->input.size < 2 + size);
    if (c->input.size < 2 + size)
        return;
    AUTO_FREE void *query = mem_dup(input + 2, size + 1); // with the NUL, so it is never empty
    buf_consume(&c->input, 2 + size);
    list_remove(&c->link);
    list_append(&s->connections, &c->link);
    env_timeout_set(s->env, &c->idle, IDLE_NS);
    c->request = mem_zalloc(sizeof(*c->request));
    c->request->connection = c;
    s->on_request(s->ctx, c->request, query, size, false);
}

static void on_read(void *ctx, const void *data, size_t size)
{
    struct connection *c = ctx;
    buf_append(&c->input, data, size);
    serve(c);
}

static void on_end(void *ctx, int code)
{
    (void)code;
    close_connection(ctx);
}

static void on_drained(void *ctx)
{
    struct connection *c = ctx;
    env_in_background(c->socket->env, &c->next);
}

static void on_next(struct env_hook *hook, struct instant)
{
    struct connection *c = CONTAINER_OF(hook, struct connection, next);
    if (c->request == NULL)
        serve(c);
}

static void on_idle(struct timer *timer, struct instant)
{
    close_connection(CONTAINER_OF(timer, struct connection, idle));
}

static void on_connection(uv_stream_t *listener, int status)
{
    static const struct transport_callbacks callbacks = {
        .on_read = on_read, .on_end = on_end, .on_drained = on_drained};
    struct dns_socket *s = listener->data;
    struct transport *transport = status == 0 ? transport_accept(s->env, listener, 0) : NULL;
    if (transport == NULL)
        return;
    if (s->connection_count == CONNECTIONS_MAX)
        close_connection(LIST_ENTRY(s->connections.next, struct connection, link));
    struct connection *c = mem_zalloc(sizeof(*c));
    c->socket = s;
    c->transport = transport;
    c->idle.run = on_idle;
    c->next.run = on_next;
    list_init(&c->next.link);
    list_append(&s->connections, &c->link);
    s->connection_count++;
    env_timeout_set(s->env, &c->idle, IDLE_NS);
    transport_set_owner(transport, &callbacks, c);
    transport_read(transport, true);
}

// ---- UDP ----

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    struct dns_socket *s = poll->data;
    for (size_t n = 0; n < DATAGRAMS_MAX && (n == 0 || env_may_read(s->env)); n++) {
        char data[QUERY_SIZE_MAX];
        struct dns_request r = {.socket = s, .is_udp = true};
        struct iovec part = {data, sizeof(data)};
        struct msghdr message = {.msg_name = &r.peer,
                                 .msg_namelen = sizeof(r.peer),
                                 .msg_iov = &part,
                                 .msg_iovlen = 1,
                                 .msg_control = r.control,
                                 .msg_controllen = sizeof(r.control)};
        ssize_t size = recvmsg(s->fd, &message, 0);
        if (size < 0)
            return;
        r.peer_size = message.msg_namelen;
        r.control_size = message.msg_controllen;
        s->on_request(s->ctx, mem_dup(&r, sizeof(r)), data, (size_t)size, true);
    }
}

// A datagram that the kernel does not take is lost, and the client asks again.
static void send_datagram(struct dns_request *r, const struct buf *response)
{
    struct iovec part = {response->data, response->size};
    struct msghdr message = {.msg_name = &r->peer,
                             .msg_namelen = r->peer_size,
                             .msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = r->control,
                             .msg_controllen = r->control_size};
    struct cmsghdr *control = CMSG_FIRSTHDR(&message);
    if (control != NULL) { // let the routes choose the interface
        size_t at = control->cmsg_level == IPPROTO_IP ? offsetof(struct in_pktinfo, ipi_ifindex)
                                                      : offsetof(struct in6_pktinfo, ipi6_ifindex);
        memset(CMSG_DATA(control) + at, 0, sizeof(int));
    }
    sendmsg(r->socket->fd, &message, 0);
}

void dns_reply(struct dns_request *request, const struct buf *response)
{
    struct connection *c = request->connection;
    if (c != NULL)
        c->request = NULL;
    if (request->is_udp && response != NULL) {
        send_datagram(request, response);
    } else if (c != NULL && response != NULL) {
        const uint8_t size[] = {(uint8_t)(response->size >> 8), (uint8_t)response->size};
        transport_write(c->transport, size, sizeof(size));
        transport_write(c->transport, response->data, response->size);
    } else if (c != NULL) {
        close_connection(c);
    }
    mem_free(request);
}

// ---- life cycle ----

static int open_udp(struct dns_socket *s, const struct sockaddr_storage *address)
{
    bool is_6 = address->ss_family == AF_INET6;
    int on = 1;
    s->fd = socket(address->ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (s->fd < 0 ||
        setsockopt(s->fd, is_6 ? IPPROTO_IPV6 : IPPROTO_IP, is_6 ? IPV6_RECVPKTINFO : IP_PKTINFO,
                   &on, sizeof(on)) < 0 ||
        bind(s->fd, (const struct sockaddr *)address, sizeof(*address)) < 0)
        return -errno;
    s->poll = mem_zalloc(sizeof(*s->poll));
    CHECK(uv_poll_init(env_loop(s->env), s->poll, s->fd) == 0);
    s->poll->data = s;
    return uv_poll_start(s->poll, UV_READABLE, on_readable);
}

static int open_tcp(struct dns_socket *s, const struct sockaddr_storage *address)
{
    s->listener = mem_zalloc(sizeof(*s->listener));
    CHECK(uv_tcp_init(env_loop(s->env), s->listener) == 0);
    s->listener->data = s;
    int r = uv_tcp_bind(s->listener, (const struct sockaddr *)address, 0);
    if (r < 0)
        return r;
    transport_prepare_socket(s->listener);
    return uv_listen((uv_stream_t *)s->listener, CONNECTIONS_MAX, on_connection);
}

int dns_socket_new(struct env *env, const char *ip, uint16_t port, dns_request_fn *on_request,
                   void *ctx, struct dns_socket **ret_socket, struct error *err)
{
    struct sockaddr_storage address = {0};
    if (uv_ip4_addr(ip, port, (struct sockaddr_in *)&address) != 0 &&
        uv_ip6_addr(ip, port, (struct sockaddr_in6 *)&address) != 0)
        return error_set(err, -EINVAL, "'%s' is not an IP address", ip);
    struct dns_socket *s = mem_zalloc(sizeof(*s));
    *s = (struct dns_socket){.env = env, .on_request = on_request, .ctx = ctx};
    list_init(&s->connections);
    int r = open_udp(s, &address);
    if (r == 0)
        r = open_tcp(s, &address);
    if (r < 0) {
        dns_socket_free(s);
        return error_set(err, r, "cannot listen on %s:%u: %s", ip, port, uv_strerror(r));
    }
    *ret_socket = s;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

void dns_socket_free(struct dns_socket *s)
{
    if (s == NULL)
        return;
    LIST_FOREACH (&s->connections, struct connection, link, c)
        close_connection(c);
    if (s->listener != NULL)
        uv_close((uv_handle_t *)s->listener, on_closed);
    if (s->poll != NULL)
        uv_close((uv_handle_t *)s->poll, on_closed);
    fd_close_at(&s->fd);
    mem_free(s);
}
