// SPDX-License-Identifier: Apache-2.0
//
// The HTTP server: listening, the limit on connections, and timeouts. One timer serves all
// connections; see enum conn_phase.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "net/http_server.h"
#include "net/tls_trust.h"
#include "net/transport_internal.h"

enum {
    BACKLOG = 4096,
    FDS_KEPT = 32,          // descriptors reserved for other uses
    FDS_KEPT_FOR_FILES = 8, // of those: downloads still work when connections have all the others
};

#define REFUSALS_TOLD_NS (60 * NS_PER_S) // the least time between two warnings
#define LINGER_LIMIT_NS (2 * NS_PER_S)
#define LOOK_NS NS_PER_S // between searches for stalled readers

// ---- timeouts ----

int64_t server_phase_limit(const struct http_server *server, enum conn_phase phase)
{
    switch (phase) {
    case CONN_HEAD:
        return server->options.head_timeout_ns;
    case CONN_BODY:
    case CONN_CLOSING:
        return server->options.body_timeout_ns;
    case CONN_LINGER:
        return LINGER_LIMIT_NS;
    default:
        return server->options.idle_timeout_ns;
    }
}

void server_watch_phase(struct http_server *server, enum conn_phase phase)
{
    if (list_is_empty(&server->phases[phase]))
        return;
    const struct conn *first = LIST_ENTRY(server->phases[phase].next, struct conn, timed);
    int64_t deadline =
        first->since + server_phase_limit(server, phase) + env_now(server->env).behind;
    if (!timer_is_set(&server->timer) || server->timer.deadline > deadline)
        timer_set(env_timers(server->env), &server->timer, deadline);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct http_server *server = CONTAINER_OF(timer, struct http_server, timer);
    CHECK(server->magic == SERVER_MAGIC);
    for (int phase = 0; phase < CONN_TIMED_COUNT && !server->closing; phase++) {
        struct list *queue = &server->phases[phase];
        int64_t limit = server_phase_limit(server, (enum conn_phase)phase);
        while (!list_is_empty(queue)) {
            struct conn *conn = LIST_ENTRY(queue->next, struct conn, timed);
            if (conn->since + limit > time_listened(now))
                break;
            conn_time_out(conn);
        }
        server_watch_phase(server, (enum conn_phase)phase);
    }
}

const char *server_date(struct http_server *server)
{
    int64_t second = env_now(server->env).wall / NS_PER_S;
    if (second != server->date_second) {
        static const char days[] = "SunMonTueWedThuFriSat";
        static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
        time_t when = (time_t)second;
        struct tm tm;
        gmtime_r(&when, &tm);
        server->date_second = second;
        // Not strftime: the names must not follow the locale.
        snprintf(server->date, sizeof(server->date), "%.3s, %02u %.3s %04u %02u:%02u:%02u GMT",
                 days + 3 * tm.tm_wday, (unsigned)tm.tm_mday % 100, months + 3 * tm.tm_mon,
                 (unsigned)(tm.tm_year + 1900) % 10000, (unsigned)tm.tm_hour % 100,
                 (unsigned)tm.tm_min % 100, (unsigned)tm.tm_sec % 100);
    }
    return server->date;
}

// ---- accepting ----

// Whether connections of any kind, and files being sent, use nearly all descriptors of the process.
// The reserve makes a new connection fail, rather than the registry or the log.
static bool is_short_of_descriptors(const struct http_server *server)
{
    return transport_count() + server->file_count + FDS_KEPT > server->fd_limit;
}

bool server_may_send_file(const struct http_server *server)
{
    return transport_count() + server->file_count + FDS_KEPT - FDS_KEPT_FOR_FILES <=
           server->fd_limit;
}

// Makes room when no connection is idle. The search is linear, so a failed one isn't repeated at
// once.
static bool close_unread(struct http_server *server)
{
    int64_t now = env_now(server->env).mono;
    if (server->all_read_at != 0 && now - server->all_read_at < LOOK_NS)
        return false;
    bool is_closed = conn_close_unread(server);
    server->all_read_at = is_closed ? 0 : now;
    return is_closed;
}

static void warn_of_refusals(struct http_server *server, struct instant now)
{
    server->refused_count++;
    if (server->refusals_told == 0 || now.mono - server->refusals_told >= REFUSALS_TOLD_NS) {
        log_warning("Refused %zu new connections: %zu are open, and this process may have %" PRIu64
                    " files open (ulimit -n)",
                    server->refused_count, transport_count(), server->fd_limit);
        server->refused_count = 0;
        server->refusals_told = now.mono;
    }
}

static void admit(struct http_server *server, struct transport *transport)
{
    // This comes first, so that a connection that is refused here displaces no other.
    void *tag = NULL;
    if (server->options.on_open != NULL) {
        uv_os_fd_t fd;
        if (uv_fileno((const uv_handle_t *)&transport->tcp, &fd) == 0)
            tag = server->options.on_open(server->ctx, fd);
        if (tag == NULL) {
            transport_close(transport);
            return;
        }
    }
    struct list *idle = &server->phases[CONN_IDLE];
    bool is_full = server->conn_count >= server->options.connection_count_max ||
                   is_short_of_descriptors(server);
    if (is_full && !list_is_empty(idle)) {
        conn_destroy(LIST_ENTRY(idle->next, struct conn, timed));
    } else if (is_full && !close_unread(server)) {
        transport_close(transport);
        if (tag != NULL)
            server->options.on_closed(server->ctx, tag);
        warn_of_refusals(server, env_now(server->env));
        return;
    }
    if (server->trust != NULL)
        transport_tls_begin(transport, NULL, &(struct tls_goal){.trust = server->trust},
                            server->options.head_timeout_ns);
    conn_new(server, transport, tag);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct http_server *server = CHECK_CAST(http_server, SERVER_MAGIC, listener->data);
    if (status < 0) {
        log_warning("cannot accept a connection: %s", uv_strerror(status));
        return;
    }
    bool follows_process = !server->is_local && !server->options.is_plain && server->trust == NULL;
    int64_t handshake_ns = follows_process ? server->options.head_timeout_ns : 0;
    struct transport *transport = transport_accept(server->env, listener, handshake_ns);
    if (transport != NULL)
        admit(server, transport);
    // libuv 1.45 and later accept one connection per turn. That is too few when turns are slow.
    for (int i = 0; i < BACKLOG && !env_may_read(server->env) && !server->closing; i++) {
        transport = transport_accept_next(server->env, listener, handshake_ns);
        if (transport == NULL)
            break;
        admit(server, transport);
    }
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct http_server *server = CHECK_CAST(http_server, SERVER_MAGIC, handle->data);
    mem_free(handle);
    server_release(server);
}

static uv_tcp_t *listener_new(struct http_server *server)
{
    uv_tcp_t *listener = mem_zalloc(sizeof(*listener));
    CHECK(uv_tcp_init(env_loop(server->env), listener) == 0);
    listener->data = server;
    server->holders++;
    return listener;
}

// `r` is the result of binding it.
static int start_listening(struct http_server *server, uv_tcp_t *listener, int r)
{
    if (r == 0)
        r = uv_listen((uv_stream_t *)listener, BACKLOG, on_connection);
    if (r < 0)
        uv_close((uv_handle_t *)listener, on_listener_closed);
    else
        server->listeners[server->listener_count++] = listener;
    return r;
}

int http_server_listen(struct http_server *server, const char *ip, uint16_t port, struct error *err)
{
    CHECK(server->magic == SERVER_MAGIC && !server->closing);
    if (server->listener_count == LISTENER_COUNT_MAX)
        return error_set(err, -E2BIG, "more than %d addresses", LISTENER_COUNT_MAX);
    struct sockaddr_storage address;
    if (uv_ip4_addr(ip, port, (struct sockaddr_in *)&address) != 0 &&
        uv_ip6_addr(ip, port, (struct sockaddr_in6 *)&address) != 0) {
        return error_set(err, -EINVAL, "'%s' is not an IP address", ip);
    }
    uv_tcp_t *listener = listener_new(server);
    int r = uv_tcp_bind(listener, (struct sockaddr *)&address, 0);
    if (r == 0)
        transport_prepare_socket(listener);
    r = start_listening(server, listener, r);
    const char *hint = r != -EADDRNOTAVAIL
                           ? ""
                           : ". No interface of this machine has it. A public address belongs in "
                             "'hostname', if a cloud or router translates it";
    return r < 0 ? error_set(err, r, "cannot listen on %s:%u: %s%s", ip, port, uv_strerror(r), hint)
                 : 0;
}

int http_server_adopt(struct http_server *server, int fd, struct error *err)
{
    CHECK(server->magic == SERVER_MAGIC && !server->closing &&
          server->listener_count < LISTENER_COUNT_MAX);
    uv_tcp_t *listener = listener_new(server);
    int r = uv_tcp_open(listener, fd);
    if (r < 0)
        close(fd);
    else if (!server->is_local)
        transport_prepare_socket(listener);
    r = start_listening(server, listener, r);
    return r < 0 ? error_set(err, r, "cannot listen on a bound socket: %s", uv_strerror(r)) : 0;
}

int http_server_listen_local(struct http_server *server, int fd, struct error *err)
{
    CHECK(server->listener_count == 0);
    server->is_local = true;
    return http_server_adopt(server, fd, err);
}

uint16_t http_server_port(const struct http_server *server)
{
    CHECK(server->listener_count > 0);
    struct sockaddr_storage address;
    int size = sizeof(address);
    CHECK(uv_tcp_getsockname(server->listeners[0], (struct sockaddr *)&address, &size) == 0);
    return address.ss_family == AF_INET6 ? ntohs(((struct sockaddr_in6 *)&address)->sin6_port)
                                         : ntohs(((struct sockaddr_in *)&address)->sin_port);
}

// ---- life ----

#define SET_DEFAULT(value, otherwise) ((value) = (value) != 0 ? (value) : (otherwise))

void http_options_fill(struct http_options *options)
{
    SET_DEFAULT(options->head_size_max, 64 * 1024);
    SET_DEFAULT(options->header_count_max, 100);
    SET_DEFAULT(options->body_size_max, 64 * 1024 * 1024);
    SET_DEFAULT(options->queue_size_max, 64 * 1024 * 1024);
    SET_DEFAULT(options->connection_count_max, 19000);
    SET_DEFAULT(options->idle_timeout_ns, 600 * NS_PER_S);
    SET_DEFAULT(options->head_timeout_ns, 30 * NS_PER_S);
    SET_DEFAULT(options->body_timeout_ns, 60 * NS_PER_S);
    SET_DEFAULT(options->stream_timeout_ns, 60 * NS_PER_S);
}

int http_server_new(struct env *env, const struct http_options *options, http_handler_fn *handler,
                    void *ctx, struct http_server **ret_server, struct error *)
{
    struct http_server *server = mem_zalloc(sizeof(*server));
    server->magic = SERVER_MAGIC;
    server->env = env;
    if (options != NULL)
        server->options = *options;
    http_options_fill(&server->options);
    server->handler = handler;
    server->ctx = ctx;
    server->holders = 1;
    server->date_second = -1;
    struct rlimit files;
    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    server->fd_limit = files.rlim_cur;
    server->timer.run = on_timer;
    list_init(&server->conns);
    for (int i = 0; i < CONN_TIMED_COUNT; i++)
        list_init(&server->phases[i]);
    *ret_server = server;
    return 0;
}

void server_release(struct http_server *server)
{
    CHECK(server->magic == SERVER_MAGIC && server->holders > 0);
    if (--server->holders == 0) {
        CHECK(server->conn_count == 0);
        server->magic = 0;
        tls_trust_release(server->trust);
        mem_free(server);
    }
}

struct http_server *http_server_free(struct http_server *server)
{
    if (server == NULL)
        return NULL;
    CHECK(server->magic == SERVER_MAGIC && !server->closing);
    server->closing = true;
    env_timer_cancel(server->env, &server->timer);
    for (size_t i = 0; i < server->listener_count; i++)
        uv_close((uv_handle_t *)server->listeners[i], on_listener_closed);
    while (!list_is_empty(&server->conns))
        conn_destroy(LIST_ENTRY(server->conns.next, struct conn, all));
    server_release(server);
    return NULL;
}
