// SPDX-License-Identifier: Apache-2.0
//
// Asks the master for its agents (src/core/marathon/instances/nodes.h), and holds the requests that
// wait for that list. A worker thread parses the response.

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/instances/node_list.h"
#include "marathond/query.h"

#define HOLD_NS (2 * NS_PER_S) // then a request does without the new list

struct node_query {
    struct query query;
    struct node_list *list;
    bool has_agents; // the request under way is for the master's flags
    struct buf held; // struct http_request *, in the order of arrival
    struct timer timer;
};

static void free_query(struct query *q)
{
    struct node_query *asked = CONTAINER_OF(q, struct node_query, query);
    node_list_free(asked->list);
    mem_free(asked);
}

// With `is_ending`, they get 503.
static void let_go(struct node_query *asked, bool is_ending)
{
    struct marathon_server *server = asked->query.server;
    AUTO_BUF struct buf held = asked->held;
    asked->held = BUF_INIT;
    env_timer_cancel(server->env, &asked->timer);
    struct http_request **requests = (void *)held.data;
    for (size_t i = 0; i < held.size / sizeof(*requests); i++)
        if (is_ending)
            http_respond_text(requests[i], 503, "This service is ending. Nothing was changed\n");
        else
            http_serve_now(server, requests[i]);
}

static void on_hold_over(struct timer *timer, struct instant now)
{
    (void)now;
    let_go(CONTAINER_OF(timer, struct node_query, timer), false);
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
    let_go(asked, false);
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
    asked->timer.run = on_hold_over;
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/slaves?brief=true&without_framework=");
    text_percent_encode(&target, marathon_framework_id(server->core));
    query_send(&asked->query, "GET /slaves", target.data, NULL);
}

bool node_query_hold(struct marathon_server *server, struct http_request *r)
{
    const struct marathon_request request = {.method = http_method(r), .path = http_own_path(r)};
    if (!marathon_awaits_nodes(server->core, &request, env_now(server->env)))
        return false;
    struct node_query *asked = server->node_query;
    buf_append(&asked->held, (const void *)&r, sizeof(struct http_request *));
    if (!timer_is_set(&asked->timer))
        env_timer_set(server->env, &asked->timer, HOLD_NS);
    return true;
}

void node_query_free(struct marathon_server *server)
{
    struct node_query *asked = TAKE_PTR(server->node_query);
    if (asked == NULL)
        return;
    let_go(asked, true);
    query_end(&asked->query);
}
