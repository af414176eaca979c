// SPDX-License-Identifier: Apache-2.0
//
// The relay of one local connection. It has one connection to a server, and one request at a time.
//
// A request goes to another server only if the first has surely not acted on it: it was never sent,
// or was redirected. Any other failure closes the client's connection, as the loss of a master
// would. The client never learns another address.

#include "net/member_relay.h"

#include <string.h>
#include <strings.h>

#include "auth/roster_address.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/jitter.h"
#include "net/goodbye.h"
#include "net/http_client.h"
#include "net/http_origin.h"
#include "net/tls_trust.h"

#define ELECTION_NS (15 * NS_PER_S)
#define ANSWER_NS (600 * NS_PER_S)
#define PAUSE_MIN_NS (20 * NS_PER_MS)
#define PAUSE_MAX_NS (500 * NS_PER_MS)

enum { QUEUE_SIZE = 256 * 1024, HELD_SIZE_MAX = 16 * 1024 * 1024, HEADERS_MAX = 32 };

struct relay {
    struct relay_map *map;
    enum relay_target target;
    struct http_client *client;
    struct address address;  // of the client
    struct tls_trust *trust; // held
    bool is_paused;
    // The request. It has either `request` or `stream` until its end.
    struct http_request *request;
    struct http_stream *stream;
    const char *request_target;
    struct http_header spoken_for; // Its name is NULL if the certificate names the client.
    struct http_call *call;
    struct timer retry;
    int64_t give_up_at, pause_ns;
    unsigned turn; // of the service that is being asked
    // The response's head, in the request's arena. Any but a 200 is held until it is whole.
    int status;
    const char *type;
    struct http_header headers[HEADERS_MAX];
    size_t header_count;
    struct buf held;
};

static void disconnect(struct relay *p)
{
    p->client = http_client_free(p->client);
    p->call = NULL;
    p->is_paused = false;
}

// ---- the end of a request ----

static void forget_request(struct relay *p)
{
    env_timer_cancel(p->map->env, &p->retry);
    p->request = NULL;
    p->stream = NULL;
    buf_free(&p->held);
}

// Ends the relay with a goodbye, or a master would keep the framework of an ended scheduler.
static void let_client_go(struct relay *p)
{
    if (p->call != NULL && p->map->says_goodbye)
        http_client_say_goodbye(p->client);
    disconnect(p);
    forget_request(p);
}

static void on_abort(void *ctx, struct http_request *)
{
    let_client_go(ctx);
}

static void on_stream_closed(void *ctx, struct http_stream *)
{
    let_client_go(ctx);
}

static void hang_up(struct relay *p)
{
    disconnect(p);
    env_timer_cancel(p->map->env, &p->retry);
    if (p->stream != NULL) {
        http_stream_break(p->stream);
        forget_request(p);
    } else if (p->request != NULL && p->map->is_for_browsers) {
        struct http_request *r = p->request;
        forget_request(p);
        http_respond_text(r, 502, "The server was lost. It may or may not have carried this out\n");
    } else if (p->request != NULL) {
        http_hang_up(p->request); // on_abort follows
    }
}

static void respond_unavailable(struct relay *p, const char *why)
{
    struct http_request *r = p->request;
    forget_request(p);
    http_respond_text(r, 503, "%s reaches no %s: %s\n", p->map->name,
                      p->target == RELAY_MASTER ? "leading master" : "mesos-marathon", why);
}

// Retries a request that has had no effect.
static void try_again(struct relay *p, const char *why)
{
    disconnect(p);
    if (p->target == RELAY_SERVICE && p->map->service_turn == p->turn)
        p->map->service_turn++;
    // Such a call belongs to a stream, which has ended with its master.
    if (http_get_header(p->request, "Mesos-Stream-Id") != NULL) {
        hang_up(p);
        return;
    }
    if (env_now(p->map->env).mono > p->give_up_at) {
        respond_unavailable(p, why);
        return;
    }
    env_timer_set(p->map->env, &p->retry, env_jitter(p->pause_ns));
    p->pause_ns = 2 * p->pause_ns < PAUSE_MAX_NS ? 2 * p->pause_ns : PAUSE_MAX_NS;
}

// ---- the response ----

static bool is_passed_back(const char *name)
{
    static const char *const kept[] = {"Connection", "Content-Length",    "Content-Type",
                                       "Date",       "Keep-Alive",        "Meseta-Masters",
                                       "Set-Cookie", "Transfer-Encoding", "X-Marathon-Leader"};
    for (size_t i = 0; i < ARRAY_COUNT(kept); i++)
        if (strcasecmp(name, kept[i]) == 0)
            return false;
    return strncasecmp(name, "Access-Control-", strlen("Access-Control-")) != 0;
}

// "https://m1:8080/v2/apps/a" becomes "http://localhost:8079/v2/apps/a". A client over TLS
// gets only the path.
static const char *point_here(const struct relay *p, const char *location)
{
    struct http_request *r = p->request;
    const char *host = strstr(location, "//");
    if (host == NULL || (host != location && host[-1] != ':') || strchr(location, '/') < host)
        return arena_strdup(http_arena(r), location);
    const char *own = http_origin_tls(r) == NULL ? http_get_header(r, "Host") : NULL;
    return arena_printf(http_arena(r), "%s%s%s", own != NULL ? "http://" : "",
                        own != NULL ? own : "", host + 2 + strcspn(host + 2, "/"));
}

static void copy_head(struct relay *p, const struct http_call *call)
{
    struct arena *arena = http_arena(p->request);
    struct http_header header;
    p->type = arena_strdup(arena, http_call_header(call, "Content-Type"));
    p->header_count = 0;
    for (size_t i = 0; p->header_count < HEADERS_MAX && http_call_header_at(call, i, &header);
         i++) {
        if (!is_passed_back(header.name))
            continue;
        if (p->map->is_for_browsers && strcasecmp(header.name, "WWW-Authenticate") == 0)
            continue;
        bool is_location = strcasecmp(header.name, "Location") == 0;
        p->headers[p->header_count++] = (struct http_header){
            arena_strdup(arena, header.name),
            is_location ? point_here(p, header.value) : arena_strdup(arena, header.value)};
    }
}

static void resume(struct relay *p)
{
    if (p->is_paused && p->client != NULL)
        http_client_pause(p->client, false);
    p->is_paused = false;
}

static void on_drained(void *ctx, struct http_stream *)
{
    resume(ctx);
}

static void on_head(void *ctx, struct http_call *call, int status)
{
    struct relay *p = ctx;
    p->status = status;
    copy_head(p, call);
    if (status != 200)
        return;
    struct http_request *r = TAKE_PTR(p->request);
    const char *length = http_call_header(call, "Content-Length");
    uint64_t size;
    if (length != NULL && text_parse_u64(length, &size, NULL) == 0)
        p->stream = http_respond_sized_stream(r, p->type, size, p->headers, p->header_count,
                                              on_stream_closed, p);
    else
        p->stream =
            http_respond_stream(r, p->type, p->headers, p->header_count, on_stream_closed, p);
    http_stream_on_drained(p->stream, on_drained);
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    struct relay *p = ctx;
    if (p->stream == NULL) {
        buf_append(&p->held, data, size);
        return;
    }
    http_stream_send(p->stream, data, size);
    if (!p->is_paused && http_stream_queued(p->stream) > QUEUE_SIZE) {
        p->is_paused = true;
        http_client_pause(p->client, true);
    }
}

static void on_end(void *ctx, struct http_call *call, const struct error *err)
{
    struct relay *p = ctx;
    p->call = NULL;
    if (err != NULL && !http_call_was_sent(call)) {
        try_again(p, err->text);
    } else if (err != NULL || p->held.overflow) {
        hang_up(p);
    } else if (p->stream != NULL) {
        struct http_stream *stream = p->stream;
        forget_request(p);
        resume(p);
        http_stream_close(stream);
    } else if (p->status == 307) {
        try_again(p, "the one that answers does not lead");
    } else {
        struct http_request *r = p->request;
        AUTO_BUF struct buf body = p->held;
        p->held = BUF_INIT;
        forget_request(p);
        http_respond_buf(r, p->status, p->type, &body, p->headers, p->header_count);
    }
}

// ---- the request ----

// Any service will do, since a standby passes requests on to its leader.
bool member_relay_find_service(struct relay_map *map, struct address *ret_address)
{
    const Meseta__Roster__Roster *roster = roster_message(map->roster);
    for (size_t i = 0; i < roster->n_masters; i++, map->service_turn++) {
        const struct roster_address service =
            roster_service_address(roster->masters[map->service_turn % roster->n_masters]);
        if (address_parse(service.text, 0, ret_address, NULL) == 0)
            return true;
    }
    return false;
}

// Copies only the listed headers, so a client cannot name another person, or pose as a daemon.
static size_t copy_request_headers(const struct http_request *r, struct http_header *headers)
{
    static const char *const passed[] = {
        "Accept",          "Accept-Encoding", "Authorization",        "Content-Type",
        "If-None-Match",   "Last-Event-ID",   "Meseta-Cluster",       "Mesos-Stream-Id",
        "Message-Accept",  "Range",           "Message-Content-Type", "User-Agent",
        "Idempotency-Key", "If-Match",
    };
    _Static_assert(ARRAY_COUNT(passed) + 2 <= HEADERS_MAX, "they fit, and two more");
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(passed); i++) {
        const char *value = http_get_header(r, passed[i]);
        if (value != NULL)
            headers[count++] = (struct http_header){passed[i], value};
    }
    return count;
}

static void send_request(struct relay *p)
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};
    struct address address = p->map->leader;
    if (p->target == RELAY_MASTER && !p->map->has_leader) {
        try_again(p, "no master says that it leads");
        return;
    }
    if (p->target == RELAY_SERVICE && !member_relay_find_service(p->map, &address)) {
        respond_unavailable(p, "the roster lists none");
        return;
    }
    p->turn = p->map->service_turn;
    if (!address_is_equal(&address, &p->address))
        disconnect(p);
    if (p->client == NULL) {
        p->address = address;
        p->client = http_client_new(p->map->env, address.host, address.port);
        http_client_use_trust(p->client, p->trust);
    }
    struct http_header headers[HEADERS_MAX];
    struct http_call_options options = {.method = http_method(p->request),
                                        .target = p->request_target,
                                        .headers = headers,
                                        .header_count = copy_request_headers(p->request, headers),
                                        .timeout_ns = ANSWER_NS};
    if (p->map->says_goodbye)
        headers[options.header_count++] = (struct http_header){GOODBYE_HEADER, "1"};
    if (p->spoken_for.name != NULL)
        headers[options.header_count++] = p->spoken_for;
    options.body = http_body(p->request, &options.body_size);
    buf_free(&p->held);
    buf_init(&p->held, HELD_SIZE_MAX);
    p->call = http_client_send(p->client, &options, &callbacks, p);
}

static void on_retry(struct timer *timer, struct instant)
{
    send_request(CONTAINER_OF(timer, struct relay, retry));
}

static void begin(struct relay *p, struct http_request *r, struct tls_trust *trust)
{
    if (trust != p->trust) {
        disconnect(p);
        tls_trust_release(p->trust);
        p->trust = tls_trust_hold(trust);
    }
    p->request = r;
    p->give_up_at = env_now(p->map->env).mono + ELECTION_NS;
    p->pause_ns = PAUSE_MIN_NS;
    http_on_abort(r, on_abort, p);
    send_request(p);
}

void member_relay_send(struct relay *p, struct http_request *r, struct tls_trust *trust)
{
    p->request_target = http_raw_target(r);
    p->spoken_for = (struct http_header){0};
    begin(p, r, trust);
}

void member_relay_send_for(struct relay *p, struct http_request *r, struct tls_trust *trust,
                           const char *target, struct http_header client)
{
    p->request_target = target;
    p->spoken_for = client;
    begin(p, r, trust);
}

bool member_relay_is_busy(const struct relay *p)
{
    return p->request != NULL || p->stream != NULL;
}

void member_relay_hang_up(struct relay *p)
{
    hang_up(p);
}

static void give_up_server(struct relay *p, const char *why)
{
    if (http_call_was_sent(p->call))
        hang_up(p);
    else
        try_again(p, why);
}

// Gives up a master that no longer leads. A paused or cut-off leader closes no connection itself.
void member_relay_on_leader(struct relay *p)
{
    if (p->target != RELAY_MASTER || p->call == NULL)
        return;
    if (!address_is_equal(&p->address, &p->map->leader))
        give_up_server(p, "the leader has changed");
}

void member_relay_on_lost_service(struct relay *p, const struct address *service)
{
    if (p->target == RELAY_SERVICE && p->call != NULL && address_is_equal(&p->address, service))
        give_up_server(p, "it does not answer");
}

struct relay *member_relay_new(struct relay_map *map, enum relay_target target)
{
    struct relay *p = mem_zalloc(sizeof(*p));
    p->map = map;
    p->target = target;
    p->retry.run = on_retry;
    return p;
}

void member_relay_free(struct relay *p)
{
    disconnect(p);
    forget_request(p);
    tls_trust_release(p->trust);
    mem_free(p);
}
