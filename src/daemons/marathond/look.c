// SPDX-License-Identifier: Apache-2.0
//
// Asks the master about unmet guarantees and free resources. There are up to three requests, and
// each is sent only if the previous response calls for it. A worker thread parses the responses.
//
//   GET /roles ──a guarantee is not met──> GET /metrics/snapshot ──a framework asks──> GET_AGENTS
//
// The core's `list_agents` is the last of these alone.

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "marathon/agents/room.h"
#include "marathond/query.h"

struct look {
    struct query query;
    enum look_step { LOOK_ROLES, LOOK_METRICS, LOOK_AGENTS } step;
    struct room *room;
    char *own_id; // the framework's
};

static void free_look(struct query *q)
{
    struct look *look = CONTAINER_OF(q, struct look, query);
    room_free(look->room);
    mem_free(look->own_id);
    mem_free(look);
}

static void finish_listing(struct look *look, const char *why)
{
    struct marathon_server *server = look->query.server;
    server->listing = NULL;
    bool is_refused = why != NULL && why[0] != '\0';
    if (is_refused && !server->lacks_listing)
        log_warning("The master does not list its agents, so all count as connected: %s", why);
    server->lacks_listing = is_refused;
    marathon_take_agents(server->core, why == NULL ? look->room : NULL, env_now(server->env));
    server_touch(server);
    query_end(&look->query);
}

// `why` is NULL on success, "" if there is no master to ask, and otherwise the error.
static void finish(struct look *look, const char *why)
{
    struct marathon_server *server = look->query.server;
    if (look == server->listing) {
        finish_listing(look, why);
        return;
    }
    server->look = NULL;
    bool is_refused = why != NULL && why[0] != '\0';
    if (is_refused && !server->is_blind)
        log_warning("The master does not tell what roles were promised, so no app makes room for "
                    "them: %s",
                    why);
    server->is_blind = is_refused;
    size_t count =
        marathon_take_room(server->core, why == NULL ? look->room : NULL, env_now(server->env));
    if (count > 0)
        log_info("%zu instances make room for what other roles were promised", count);
    server_touch(server);
    query_end(&look->query);
}

static void parse(struct query *q, const char *text, size_t size, struct error *err)
{
    struct look *look = CONTAINER_OF(q, struct look, query);
    if (look->step == LOOK_ROLES)
        room_read_roles(look->room, text, err);
    else if (look->step == LOOK_METRICS)
        room_read_metrics(look->room, text, look->own_id, err);
    else
        room_read_agents(look->room, text, size, err);
}

static void ask(struct look *look)
{
    if (look->step == LOOK_ROLES)
        query_send(&look->query, "GET /roles", "/roles", NULL);
    else if (look->step == LOOK_METRICS)
        query_send(&look->query, "GET /metrics/snapshot", "/metrics/snapshot", NULL);
    else
        query_send(&look->query, "GET_AGENTS", "/api/v1", "{\"type\":\"GET_AGENTS\"}");
}

static void on_answer(struct query *q, const char *why)
{
    struct look *look = CONTAINER_OF(q, struct look, query);
    if (why != NULL || look->step == LOOK_AGENTS) {
        finish(look, why);
        return;
    }
    if (look->step == LOOK_METRICS)
        marathon_ask_too(q->server->core, look->room);
    if (!room_is_owed(look->room, look->step == LOOK_METRICS)) {
        finish(look, NULL);
        return;
    }
    look->step++;
    ask(look);
}

static void begin(struct marathon_server *server, struct look **slot, enum look_step step)
{
    static const struct query_kind kind = {
        .patience_ns = 20 * NS_PER_S, .parse = parse, .on_answer = on_answer, .free = free_look};
    CHECK(*slot == NULL);
    struct look *look = *slot = mem_zalloc(sizeof(*look));
    look->query = (struct query){.server = server, .kind = &kind};
    look->step = step;
    look->room = room_new();
    look->own_id = mem_strdup(marathon_framework_id(server->core));
    ask(look);
}

void look_ask(void *ctx)
{
    struct marathon_server *server = ctx;
    begin(server, &server->look, LOOK_ROLES);
}

void look_list_agents(void *ctx)
{
    struct marathon_server *server = ctx;
    begin(server, &server->listing, LOOK_AGENTS);
}

static void cancel(struct look *look)
{
    if (look != NULL)
        query_end(&look->query);
}

void look_free(struct marathon_server *server)
{
    cancel(TAKE_PTR(server->look));
    cancel(TAKE_PTR(server->listing));
}
