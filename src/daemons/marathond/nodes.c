// SPDX-License-Identifier: Apache-2.0
//
// Asks the master for its agents (src/core/marathon/agents/nodes.h), and holds the requests that
// wait for that list. A worker thread parses the response.

#include "base/check.h"
#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/agents/node_list.h"
#include "marathond/query.h"

#define HOLD_NS (2 * NS_PER_S) // then a request does without the new list

enum { HELD_MAX = 1000 }; // further requests do without it at once

// ---- the requests that wait ----

// Lives in the request's arena.
struct node_hold {
    struct list link;
    struct node_holds *holds;
    struct http_request *request;
};

struct node_holds {
    struct marathon_server *server;
    struct list waiting, released; // struct node_hold, in the order of arrival
    size_t count;                  // of both
    struct timer timer;            // releases those that wait
    struct env_hook serving;       // serves the released ones, a few in each turn
};

static struct http_request *end_hold(struct node_hold *hold)
{
    list_remove(&hold->link);
    hold->holds->count--;
    http_on_abort(hold->request, NULL, NULL);
    return hold->request;
}

static void on_abort(void *ctx, struct http_request *)
{
    end_hold(ctx);
}

static void on_serving(struct env_hook *hook, struct instant)
{
    struct node_holds *holds = CONTAINER_OF(hook, struct node_holds, serving);
    while (!list_is_empty(&holds->released)) {
        struct node_hold *first = LIST_ENTRY(holds->released.next, struct node_hold, link);
        http_serve_now(holds->server, end_hold(first));
        if (env_piece_is_over())
            break;
    }
    if (!list_is_empty(&holds->released))
        env_in_background(holds->server->env, hook);
}

static void release(struct node_holds *holds)
{
    if (holds == NULL || list_is_empty(&holds->waiting))
        return;
    env_timer_cancel(holds->server->env, &holds->timer);
    LIST_FOREACH (&holds->waiting, struct node_hold, link, hold) {
        list_remove(&hold->link);
        list_append(&holds->released, &hold->link);
    }
    env_in_background(holds->server->env, &holds->serving);
}

static void on_hold_over(struct timer *timer, struct instant)
{
    release(CONTAINER_OF(timer, struct node_holds, timer));
}

static struct node_holds *holds_new(struct marathon_server *server)
{
    struct node_holds *holds = mem_alloc(sizeof(*holds));
    *holds =
        (struct node_holds){.server = server, .timer.run = on_hold_over, .serving.run = on_serving};
    list_init(&holds->waiting);
    list_init(&holds->released);
    list_init(&holds->serving.link);
    return holds;
}

static void holds_free(struct node_holds *holds)
{
    if (holds == NULL)
        return;
    release(holds);
    env_timer_cancel(holds->server->env, &holds->timer);
    env_hook_cancel(&holds->serving);
    while (!list_is_empty(&holds->released)) {
        struct http_request *r = end_hold(LIST_ENTRY(holds->released.next, struct node_hold, link));
        http_add_answer_header(r, CODE_HEADER, code_name(CODE_NOTHING_CHANGED));
        http_respond_text(r, 503, "This service is ending. Nothing was changed\n");
    }
    mem_free(holds);
}

bool node_query_hold(struct marathon_server *server, struct http_request *r)
{
    struct marathon_request request = {.method = http_method(r), .path = http_own_path(r)};
    request.body = http_body(r, &request.size);
    if (!marathon_awaits_nodes(server->core, &request, env_now(server->env)))
        return false;
    if (server->node_holds == NULL)
        server->node_holds = holds_new(server);
    struct node_holds *holds = server->node_holds;
    if (holds->count == HELD_MAX)
        return false;
    struct node_hold *hold = arena_alloc(http_arena(r), sizeof(*hold));
    *hold = (struct node_hold){.holds = holds, .request = r};
    list_init(&hold->link);
    if (list_is_empty(&holds->waiting))
        env_timer_set(server->env, &holds->timer, HOLD_NS);
    list_append(&holds->waiting, &hold->link);
    holds->count++;
    if (api_is_get(r)) // a change is made even if its client has gone
        http_on_abort(r, on_abort, hold);
    return true;
}

// ---- the query ----

struct node_query {
    struct query query;
    struct node_list *list;
    bool has_agents; // the request under way is for the master's flags
};

static void free_query(struct query *q)
{
    struct node_query *asked = CONTAINER_OF(q, struct node_query, query);
    node_list_free(asked->list);
    mem_free(asked);
}

static void parse(struct query *q, const char *text, size_t size, struct error *err)
{
    struct node_query *asked = CONTAINER_OF(q, struct node_query, query);
    if (asked->has_agents)
        node_list_read_flags(asked->list, text, size);
    else
        node_list_read(asked->list, text, size, err);
}

static void on_answer(struct query *q, const char *why)
{
    struct node_query *asked = CONTAINER_OF(q, struct node_query, query);
    struct marathon_server *server = q->server;
    if (asked->has_agents) {
        why = NULL; // the list is good without the flags
    } else if (why == NULL && asked->list->gpu_rule == GPU_RULE_UNKNOWN &&
               node_list_has_gpus(asked->list)) {
        asked->has_agents = true;
        query_send(q, "GET /flags", "/flags", NULL);
        return;
    }
    server->node_query = NULL;
    bool is_refused = why != NULL && why[0] != '\0';
    if (is_refused && !server->lacks_nodes)
        log_warning("The master does not list its agents, so the queue knows only those that were "
                    "offered: %s",
                    why);
    server->lacks_nodes = is_refused;
    marathon_take_nodes(server->core, why == NULL ? TAKE_PTR(asked->list) : NULL,
                        env_now(server->env));
    release(server->node_holds);
    server_touch(server);
    query_end(q);
}

void node_query_ask(void *ctx)
{
    static const struct query_kind kind = {
        .patience_ns = 20 * NS_PER_S, .parse = parse, .on_answer = on_answer, .free = free_query};
    struct marathon_server *server = ctx;
    CHECK(server->node_query == NULL);
    struct node_query *asked = server->node_query = mem_zalloc(sizeof(*asked));
    asked->query = (struct query){.server = server, .kind = &kind};
    asked->list = node_list_new();
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/slaves?brief=true&without_framework=");
    text_percent_encode(&target, marathon_framework_id(server->core));
    query_send(&asked->query, "GET /slaves", target.data, NULL);
}

void node_query_free(struct marathon_server *server)
{
    holds_free(TAKE_PTR(server->node_holds));
    struct node_query *asked = TAKE_PTR(server->node_query);
    if (asked != NULL)
        query_end(&asked->query);
}
