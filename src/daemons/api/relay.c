// SPDX-License-Identifier: Apache-2.0

#include "api/relay.h"

#include <string.h>

#include "api/api.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_client.h"

#define RELAY_MAGIC UINT32_C(0x524c4159)

#define HEAD_TIMEOUT_NS (15 * NS_PER_S)
#define IDLE_NS (60 * NS_PER_S)

enum {
    RELAY_COUNT_MAX = 200,       // requests at a time
    QUEUE_SIZE = 256 * 1024,     // bytes queued for the client before the peer is paused
    ERROR_SIZE_MAX = 64 * 1024,  // bytes kept of a response other than 200
    WHOLE_SIZE_MAX = 16 << 20,   // bytes of a response that is rewritten
    PASSED_HEADER_COUNT_MAX = 4, // headers passed to the client
    ASKING_HEADER_COUNT_MAX = 6, // headers passed to the peer
};

struct relay {
    uint32_t magic;
    bool is_paused;
    bool has_logged_in;
    struct relays *all;
    struct relay *next; // in all->first
    struct relay_order order;
    struct http_client *client;
    struct http_request *request; // until it is answered
    struct http_stream *stream;   // afterwards, while the response is streamed
    struct timer timer;           // fires after IDLE_NS without progress
    int status;                   // this and the rest: a buffered response
    struct buf body;
    bool is_cut; // the body was too long to keep
    char *type;
    char *encoding;  // Content-Encoding
    char *challenge; // WWW-Authenticate
};

static void drop_answer(struct relay *p)
{
    buf_clear(&p->body);
    mem_free(p->type);
    mem_free(p->encoding);
    mem_free(p->challenge);
    p->type = p->encoding = p->challenge = NULL;
    p->is_cut = false;
}

static void relay_free(struct relay *p)
{
    CHECK(p->magic == RELAY_MAGIC);
    struct relay **link = &p->all->first;
    while (*link != p)
        link = &(*link)->next;
    *link = p->next;
    p->all->count--;
    env_timer_cancel(p->all->env, &p->timer);
    http_client_free(p->client);
    drop_answer(p);
    buf_free(&p->body);
    p->magic = 0;
    mem_free(p);
}

static void note_progress(struct relay *p)
{
    env_timeout_set(p->all->env, &p->timer, IDLE_NS);
}

// Sends an error, or breaks the stream if the response has begun. Frees the relay.
static void fail(struct relay *p, int status, const char *text)
{
    if (p->stream != NULL)
        http_stream_break(p->stream);
    else
        http_respond_text(p->request, status, "%s: %s\n", p->order.name, text);
    relay_free(p);
}

// ---- what the client's side tells ----

static void on_client_aborts(void *ctx, struct http_request *)
{
    relay_free(CHECK_CAST(relay, RELAY_MAGIC, ctx));
}

static void on_stream_closes(void *ctx, struct http_stream *)
{
    relay_free(CHECK_CAST(relay, RELAY_MAGIC, ctx));
}

static void on_stream_drained(void *ctx, struct http_stream *)
{
    struct relay *p = CHECK_CAST(relay, RELAY_MAGIC, ctx);
    note_progress(p);
    if (p->is_paused) {
        p->is_paused = false;
        http_client_pause(p->client, false);
    }
}

static void on_time_over(struct timer *timer, struct instant)
{
    struct relay *p = CONTAINER_OF(timer, struct relay, timer);
    CHECK(p->magic == RELAY_MAGIC);
    fail(p, 504, "no progress of its answer in time");
}

// ---- what the peer's side tells ----

static void put_header(struct arena *arena, const struct http_call *call, const char *name,
                       struct http_header *headers, size_t *count)
{
    const char *value = http_call_header(call, name);
    if (value != NULL)
        headers[(*count)++] = (struct http_header){name, arena_strdup(arena, value)};
}

// Starts streaming a 200 response. Its headers keep browsers from running it as a page of ours.
static void open_stream(struct relay *p, struct http_call *call)
{
    struct http_request *r = TAKE_PTR(p->request);
    struct arena *arena = http_arena(r);
    struct http_header headers[PASSED_HEADER_COUNT_MAX];
    size_t count = 0;
    put_header(arena, call, "Content-Encoding", headers, &count);
    put_header(arena, call, "Content-Disposition", headers, &count);
    headers[count++] = (struct http_header){"X-Content-Type-Options", "nosniff"};
    headers[count++] = (struct http_header){"Content-Security-Policy", "sandbox"};
    const char *type = arena_strdup(arena, http_call_header(call, "Content-Type"));
    const char *length = http_call_header(call, "Content-Length");
    int64_t size;
    if (length != NULL && text_parse_i64(length, &size, NULL) == 0 && size >= 0)
        p->stream =
            http_respond_sized_stream(r, type, (uint64_t)size, headers, count, on_stream_closes, p);
    else
        p->stream = http_respond_stream(r, type, headers, count, on_stream_closes, p);
    http_stream_on_drained(p->stream, on_stream_drained);
}

static void on_peer_answers(void *ctx, struct http_call *call, int status)
{
    struct relay *p = CHECK_CAST(relay, RELAY_MAGIC, ctx);
    note_progress(p);
    if (status == 200 && p->order.rewrite == NULL) {
        open_stream(p, call);
        return;
    }
    p->status = status;
    p->type = mem_strdup(http_call_header(call, "Content-Type"));
    p->encoding = mem_strdup(http_call_header(call, "Content-Encoding"));
    p->challenge = mem_strdup(http_call_header(call, "WWW-Authenticate"));
}

static void on_peer_sends(void *ctx, struct http_call *, const void *data, size_t size)
{
    struct relay *p = CHECK_CAST(relay, RELAY_MAGIC, ctx);
    note_progress(p);
    if (p->stream == NULL) {
        size_t free_size = (p->status == 200 ? WHOLE_SIZE_MAX : ERROR_SIZE_MAX) - p->body.size;
        p->is_cut |= size > free_size;
        buf_append(&p->body, data, size < free_size ? size : free_size);
        return;
    }
    http_stream_send(p->stream, data, size);
    if (!p->is_paused && http_stream_queued(p->stream) > QUEUE_SIZE) {
        p->is_paused = true;
        http_client_pause(p->client, true);
    }
}

static void ask(struct relay *p);

static bool may_log_in(const struct relay *p)
{
    return p->status == 401 && !p->has_logged_in && p->order.own_realm != NULL &&
           p->order.authorization != NULL && p->challenge != NULL &&
           strstr(p->challenge, p->order.own_realm) != NULL;
}

// Passes on a buffered response.
static void respond_held(struct relay *p)
{
    struct http_header headers[2];
    size_t count = 0;
    if (p->challenge != NULL)
        headers[count++] = (struct http_header){"WWW-Authenticate", p->challenge};
    if (p->encoding != NULL)
        headers[count++] = (struct http_header){"Content-Encoding", p->encoding};
    if (p->status == 200 && p->is_cut)
        http_respond_text(p->request, 502, "%s: its answer is too large to apply the ACLs to\n",
                          p->order.name);
    else if (p->status == 200)
        p->order.rewrite(p->order.ctx, p->request, &p->body);
    else if (p->status < 400)
        http_respond_text(p->request, 502, "%s: it answered with status %d\n", p->order.name,
                          p->status);
    else if (p->status == 401 && p->order.own_realm != NULL)
        http_respond_text(p->request, 403, "%s: it asks for a login that this service lacks\n",
                          p->order.name);
    else if (p->is_cut && p->encoding != NULL) // a truncated body cannot be unpacked
        http_respond_text(p->request, p->status,
                          "%s: it answered with status %d, and a long text\n", p->order.name,
                          p->status);
    else
        http_respond(p->request, p->status, p->type, p->body.data, p->body.size, headers, count);
}

static void on_peer_ends(void *ctx, struct http_call *, const struct error *err)
{
    struct relay *p = CHECK_CAST(relay, RELAY_MAGIC, ctx);
    if (err != NULL) {
        fail(p, 502, err->text);
        return;
    }
    if (p->stream == NULL && may_log_in(p)) {
        p->has_logged_in = true;
        drop_answer(p);
        ask(p);
        return;
    }
    if (p->stream != NULL)
        http_stream_close(p->stream);
    else
        respond_held(p);
    relay_free(p);
}

// ---- asking ----

static void ask(struct relay *p)
{
    struct http_request *r = p->request;
    static const char *const names[ASKING_HEADER_COUNT_MAX - 3] = {"Accept", "Accept-Encoding",
                                                                   "Content-Type"};
    static const struct http_call_callbacks callbacks = {
        .on_head = on_peer_answers,
        .on_data = on_peer_sends,
        .on_end = on_peer_ends,
    };
    struct http_header headers[ASKING_HEADER_COUNT_MAX];
    size_t count = 0, body_size;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const char *value = http_get_header(r, names[i]);
        if (value != NULL && p->order.rewrite == NULL)
            headers[count++] = (struct http_header){names[i], value};
    }
    const char *client = p->order.is_own ? NULL : api_speak_for(r);
    if (client != NULL)
        headers[count++] = (struct http_header){API_FOR_HEADER, client};
    else if (p->order.authorization != NULL && (p->order.own_realm == NULL || p->has_logged_in))
        headers[count++] = (struct http_header){"Authorization", p->order.authorization};
    if (api_principal(r)->is_stranger)
        headers[count++] = (struct http_header){API_STRANGER_HEADER, "true"};
    headers[count++] = (struct http_header){"Connection", "close"};
    const void *body = http_body(r, &body_size);
    struct http_call_options options = {
        .method = http_method(r),
        .body = body,
        .body_size = api_is_get(r) ? 0 : body_size,
        .target = p->order.target,
        .headers = headers,
        .header_count = count,
        .timeout_ns = HEAD_TIMEOUT_NS,
    };
    http_client_send(p->client, &options, &callbacks, p);
}

// Counts the requests that the peer has not begun to answer.
static size_t count_at_peer(const struct relays *relays, const struct relay_order *order)
{
    size_t count = 0;
    for (const struct relay *p = relays->first; p != NULL; p = p->next)
        count += p->stream == NULL && p->order.port == order->port &&
                 strcmp(p->order.host, order->host) == 0;
    return count;
}

void relay_request(struct relays *relays, struct http_request *r, const struct relay_order *order)
{
    if (relays->count >= RELAY_COUNT_MAX) {
        http_respond_text(r, 503, "Too many requests to agents at a time\n");
        return;
    }
    if (relays->peer_max > 0 && count_at_peer(relays, order) >= relays->peer_max) {
        http_respond_text(r, 503, "%s: it has %zu requests to answer already\n", order->name,
                          relays->peer_max);
        return;
    }
    struct relay *p = mem_zalloc(sizeof(*p));
    p->magic = RELAY_MAGIC;
    p->all = relays;
    p->order = *order;
    p->request = r;
    p->body = BUF_INIT;
    p->timer.run = on_time_over;
    p->client = http_client_new(relays->env, order->host, order->port);
    if (order->is_agent)
        http_client_expect_agent(p->client, order->machine);
    if (api_speak_for(r) != NULL)
        p->order.own_realm = NULL;
    p->next = relays->first;
    relays->first = p;
    relays->count++;
    note_progress(p);
    http_on_abort(r, on_client_aborts, p);
    ask(p);
}
