// SPDX-License-Identifier: Apache-2.0
//
// A service that is not the leader proxies requests to the leader. Requests and responses are
// buffered whole.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathond/internal.h"
#include "model/job_access.h"
#include "net/http_client.h"
#include "net/transport.h"

#define VIA "X-Marathon-Via" // marks a proxied request

enum { FORWARD_COUNT_MAX = 200, ANSWER_SIZE_MAX = 64 * 1024 * 1024, PASSED_MAX = 32 };

struct forward {
    struct list link;
    struct marathon_server *server;
    struct http_request *request;
    struct http_client *client;
    int status;
    const char *type; // it and the headers are in the request's arena
    struct http_header headers[HTTP_OWN_HEADERS_MAX + PASSED_MAX];
    size_t header_count;
    struct buf body;
    struct env_hook end; // frees the client outside its callbacks
};

static void free_forward(struct forward *f)
{
    list_remove(&f->link);
    env_hook_cancel(&f->end);
    http_client_free(f->client);
    buf_free(&f->body);
    mem_free(f);
}

// Returns whether the header is about the leader's connection, or is written here anyway.
static bool stays_behind(const struct forward *f, size_t own_count, const char *name)
{
    static const char *const names[] = {"Connection",     "Keep-Alive",   "Transfer-Encoding",
                                        "Content-Length", "Content-Type", "Date"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (text_is_equal_nocase(name, names[i]))
            return true;
    for (size_t i = 0; i < own_count; i++)
        if (text_is_equal_nocase(name, f->headers[i].name))
            return true;
    return false;
}

static void on_head(void *ctx, struct http_call *call, int status)
{
    struct forward *f = ctx;
    struct arena *arena = http_arena(f->request);
    struct http_header one;
    f->status = status;
    f->type = arena_strdup(arena, http_call_header(call, "Content-Type"));
    // The leader does not see the client's origin and scheme, so the API's headers are made here.
    bool is_of_api = http_call_header(call, "X-Marathon-Leader") != NULL;
    size_t own_count = is_of_api ? http_put_headers(f->server, f->request, f->headers) : 0;
    f->header_count = own_count;
    for (size_t i = 0; i < PASSED_MAX && http_call_header_at(call, i, &one); i++)
        if (!stays_behind(f, own_count, one.name))
            f->headers[f->header_count++] =
                (struct http_header){arena_strdup(arena, one.name), arena_strdup(arena, one.value)};
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    buf_append(&((struct forward *)ctx)->body, data, size);
}

// Audits the request here too, since the leader sees only this standby's address.
static void relay_response(struct forward *f)
{
    http_audit(f->server, f->request, f->status, NULL);
    http_respond_buf(f->request, f->status, f->type, &f->body, f->headers, f->header_count);
}

static void on_end(void *ctx, struct http_call *, const struct error *err)
{
    struct forward *f = ctx;
    if (err != NULL || f->status == 0)
        http_respond_error(f->server, f->request, 502, "The leading service does not answer");
    else if (f->body.overflow)
        http_respond_error(f->server, f->request, 502,
                           "The leading service's answer is too large to be handed on: ask it");
    else
        relay_response(f);
    f->request = NULL;
    env_at_turn_end(f->server->env, &f->end);
}

static void on_ended(struct env_hook *hook, struct instant)
{
    free_forward(CONTAINER_OF(hook, struct forward, end));
}

// A leader on another machine may advertise a loopback address, because Debian maps a machine's own
// name to 127.0.1.1. That address would lead to this machine, so use the leader's name.
static const char *find_leader_host(const struct marathon_server *server)
{
    const Mesos__V1__Address *leader = server->leader->address;
    bool is_elsewhere = leader->hostname != NULL && strcmp(leader->hostname, server->hostname) != 0;
    bool is_own =
        strcmp(server->flags->http_address, "0.0.0.0") == 0 &&
        text_starts_with(leader->ip, "127.") &&
        (strcmp(leader->ip, "127.0.1.1") == 0 || leader->port == marathon_server_port(server));
    return is_elsewhere && is_own ? leader->hostname : leader->ip;
}

struct http_client *forward_connect(const struct marathon_server *server)
{
    if (server->leader == NULL || server->leader->address == NULL ||
        server->leader->address->ip == NULL)
        return NULL;
    struct http_client *client = http_client_new(server->env, find_leader_host(server),
                                                 (uint16_t)server->leader->address->port);
    if (strcmp(server_scheme(server), "http") == 0) // assume that the leader's port is like ours
        http_client_speak_plainly(client);
    return client;
}

void forward_request(struct marathon_server *server, struct http_request *r)
{
    static const char *const passed[] = {"Accept",          "Authorization", "Content-Type",
                                         "Idempotency-Key", "If-Match",      "User-Agent",
                                         JOB_HEADER};
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};
    struct http_header headers[ARRAY_COUNT(passed) + 3];
    struct http_call_options options = {.method = http_method(r), .target = http_raw_target(r)};
    size_t count = 0, size = transport_queued_by_all();
    LIST_FOREACH (&server->forwards, struct forward, link, one) {
        count += one->request != NULL;
        size += one->body.size;
    }
    if (size > server->flags->max_answers_size) {
        http_refuse_more(server, r);
        return;
    }
    bool may_forward = http_get_header(r, VIA) == NULL && count < FORWARD_COUNT_MAX;
    struct http_client *client = may_forward ? forward_connect(server) : NULL;
    if (client == NULL) {
        AUTO_BUF struct buf why = BUF_INIT;
        buf_puts(&why, count >= FORWARD_COUNT_MAX ? "Too many requests are under way"
                                                  : "No service leads");
        if (server->leader == NULL && replica_member(server->replica) != NULL) {
            buf_puts(&why, ": ");
            replica_put_obstacle(server->replica, &why);
        }
        http_respond_error(server, r, 502, why.data);
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(passed); i++)
        if (http_get_header(r, passed[i]) != NULL)
            headers[options.header_count++] =
                (struct http_header){passed[i], http_get_header(r, passed[i])};
    headers[options.header_count++] =
        (struct http_header){VIA, arena_printf(http_arena(r), "1.1 %s:%u", server->hostname,
                                               (unsigned)marathon_server_port(server))};
    if (api_speak_for(r) != NULL)
        headers[options.header_count++] = (struct http_header){API_FOR_HEADER, api_speak_for(r)};
    if (api_principal(r)->is_stranger)
        headers[options.header_count++] = (struct http_header){API_STRANGER_HEADER, "true"};
    options.headers = headers;
    options.body = http_body(r, &options.body_size);
    struct forward *f = mem_zalloc(sizeof(*f));
    f->server = server;
    f->request = r;
    f->end.run = on_ended;
    list_init(&f->end.link);
    buf_init(&f->body, ANSWER_SIZE_MAX);
    list_append(&server->forwards, &f->link);
    f->client = client;
    http_client_send(f->client, &options, &callbacks, f);
}

void forward_free_all(struct marathon_server *server)
{
    LIST_FOREACH (&server->forwards, struct forward, link, f) {
        if (f->request != NULL)
            http_respond_error(server, f->request, 503, "This service is ending");
        free_forward(f);
    }
}
