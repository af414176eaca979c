// SPDX-License-Identifier: Apache-2.0
//
// Asks the master about unmet guarantees and free resources. There are up to three requests, and
// each is sent only if the previous response calls for it. A worker thread parses the responses.
//
//   GET /roles ──a guarantee is not met──> GET /metrics/snapshot ──a framework asks──> GET_AGENTS
//
// The core's `list_agents` is the last of these alone.

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "marathon/instances/room.h"
#include "marathond/internal.h"
#include "net/http_ask.h"

#define PATIENCE_NS (20 * NS_PER_S) // the timeout of one request

enum { ANSWER_SIZE_MAX = 256 * 1024 * 1024 };

struct look {
    struct env_work work;
    struct marathon_server *server;
    struct http_client *client; // NULL while the thread parses
    struct timer timer;
    enum look_step { LOOK_ROLES, LOOK_METRICS, LOOK_AGENTS } step;
    bool is_reading;
    struct http_answer answer;
    struct room *room;
    char *own_id; // the framework's
    int result;   // of parsing
    struct error err;
};

static void free_look(struct look *look)
{
    buf_free(&look->answer.body);
    room_free(look->room);
    mem_free(look->own_id);
    mem_free(look);
}

static void drop(struct env_work *work)
{
    free_look(CONTAINER_OF(work, struct look, work));
}

static void finish_listing(struct look *look, const char *why)
{
    struct marathon_server *server = look->server;
    server->listing = NULL;
    env_timer_cancel(server->env, &look->timer);
    http_client_free(look->client);
    bool is_refused = why != NULL && why[0] != '\0';
    if (is_refused && !server->lacks_listing)
        log_warning("The master does not list its agents, so all count as connected: %s", why);
    server->lacks_listing = is_refused;
    marathon_take_agents(server->core, why == NULL ? look->room : NULL, env_now(server->env));
    server_touch(server);
    free_look(look);
}

// `why` is NULL on success, "" if there is no master to ask, and otherwise the error.
static void finish(struct look *look, const char *why)
{
    struct marathon_server *server = look->server;
    if (look == server->listing) {
        finish_listing(look, why);
        return;
    }
    server->look = NULL;
    env_timer_cancel(server->env, &look->timer);
    http_client_free(look->client);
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
    free_look(look);
}

// ---- parsing ----

static void read_answer(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    const char *text = look->answer.body.size > 0 ? look->answer.body.data : "";
    look->result = look->step == LOOK_ROLES ? room_read_roles(look->room, text, &look->err)
                   : look->step == LOOK_METRICS
                       ? room_read_metrics(look->room, text, look->own_id, &look->err)
                       : room_read_agents(look->room, text, look->answer.body.size, &look->err);
}

static void ask(struct look *look);

static void on_read(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    look->is_reading = false;
    if (look->step == LOOK_METRICS)
        marathon_ask_too(look->server->core, look->room);
    bool is_last =
        look->step == LOOK_AGENTS || !room_is_owed(look->room, look->step == LOOK_METRICS);
    if (look->result < 0) {
        finish(look, look->err.text);
    } else if (is_last) {
        finish(look, NULL);
    } else {
        look->step++;
        ask(look);
    }
}

// ---- requests ----

static const char *const names[] = {
    [LOOK_ROLES] = "GET /roles",
    [LOOK_METRICS] = "GET /metrics/snapshot",
    [LOOK_AGENTS] = "GET_AGENTS",
};

static void on_end(void *ctx, const struct error *err)
{
    struct look *look = ctx;
    if (err == NULL && look->answer.status == 200 && !look->answer.body.overflow) {
        env_timer_cancel(look->server->env, &look->timer);
        look->client = http_client_free(look->client);
        look->is_reading = true;
        look->work = (struct env_work){.run = read_answer, .done = on_read, .drop = drop};
        env_work_start(look->server->env, ENV_POOL_ANSWERS, &look->work);
        return;
    }
    AUTO_FREE char *text =
        err != NULL ? mem_strdup(err->text)
        : look->answer.body.overflow
            ? mem_strdup("its answer is too long")
            : mem_printf("%s has the status %d", names[look->step], look->answer.status);
    finish(look, text);
}

static void on_time_over(struct timer *timer, struct instant now)
{
    (void)now;
    struct look *look = CONTAINER_OF(timer, struct look, timer);
    finish(look, look->client != NULL ? "it does not answer in time" : "");
}

static void ask(struct look *look)
{
    static const char get_agents[] = "{\"type\":\"GET_AGENTS\"}";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct marathon_server *server = look->server;
    struct address master;
    const char *login = sandbox_login(server, arena);
    struct http_header headers[4] = {{"Accept", "application/json"}, {"Connection", "close"}};
    size_t count = 2;
    bool is_call = look->step == LOOK_AGENTS;
    look->answer.body.limit = ANSWER_SIZE_MAX;
    if (server->scheduler == NULL || !scheduler_master(server->scheduler, &master)) {
        env_timer_set(server->env, &look->timer, 0);
        return;
    }
    if (is_call)
        headers[count++] = (struct http_header){"Content-Type", "application/json"};
    if (login != NULL)
        headers[count++] = (struct http_header){"Authorization", login};
    struct http_call_options options = {
        .method = is_call ? "POST" : "GET",
        .target = is_call                      ? "/api/v1"
                  : look->step == LOOK_METRICS ? "/metrics/snapshot"
                                               : "/roles",
        .headers = headers,
        .header_count = count,
        .body = is_call ? get_agents : NULL,
        .body_size = is_call ? strlen(get_agents) : 0,
        .timeout_ns = PATIENCE_NS,
    };
    look->client = http_client_new(server->env, master.host, master.port);
    env_timeout_set(server->env, &look->timer, PATIENCE_NS);
    http_client_ask(look->client, &options, &look->answer, on_end, look);
}

static void begin(struct marathon_server *server, struct look **slot, enum look_step step)
{
    CHECK(*slot == NULL);
    struct look *look = *slot = mem_zalloc(sizeof(*look));
    look->server = server;
    look->step = step;
    look->room = room_new();
    look->own_id = mem_strdup(marathon_framework_id(server->core));
    look->timer.run = on_time_over;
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

static void cancel(struct marathon_server *server, struct look *look)
{
    if (look == NULL)
        return;
    env_timer_cancel(server->env, &look->timer);
    if (look->is_reading) {
        env_work_forget(&look->work);
        return;
    }
    http_client_free(look->client);
    free_look(look);
}

void look_free(struct marathon_server *server)
{
    cancel(server, TAKE_PTR(server->look));
    cancel(server, TAKE_PTR(server->listing));
}
