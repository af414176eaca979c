// SPDX-License-Identifier: Apache-2.0
//
// Asks the master for this framework's tasks, also those that have ended, and for the agents. The
// core compares them with its state (src/core/marathon/restore.c). A worker thread parses the
// responses.

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathond/internal.h"
#include "net/http_ask.h"

#define PATIENCE_NS (10 * NS_PER_S) // the timeout of one request

enum { ANSWER_SIZE_MAX = 256 * 1024 * 1024, NEWEST_COUNT = 1000 };

struct task_list {
    struct env_work work;
    struct marathon_server *server;
    struct http_client *client; // NULL while the thread parses
    struct timer timer;
    bool is_whole, is_reading;
    struct http_answer answer;
    struct arena *arena;
    struct json_tree *tasks, *agents; // NULL: not yet
    struct error err;
};

static void free_list(struct task_list *list)
{
    buf_free(&list->answer.body);
    arena_free(list->arena);
    mem_free(list);
}

static void drop(struct env_work *work)
{
    free_list(CONTAINER_OF(work, struct task_list, work));
}

// `why` is NULL on success.
static void finish(struct task_list *list, const char *why)
{
    struct marathon_server *server = list->server;
    server->task_list = NULL;
    env_timer_cancel(server->env, &list->timer);
    http_client_free(list->client);
    if (why != NULL && !server->lacks_task_list)
        log_warning("Cannot ask the master whether it has tasks that are newer than the state: %s",
                    why);
    server->lacks_task_list = why != NULL;
    marathon_take_tasks(server->core, why == NULL ? json_tree_get(list->tasks, "tasks") : NULL,
                        why == NULL && list->is_whole ? json_tree_get(list->agents, "slaves")
                                                      : NULL,
                        env_now(server->env));
    server_touch(server);
    free_list(list);
}

static void read_answer(struct env_work *work)
{
    struct task_list *list = CONTAINER_OF(work, struct task_list, work);
    const struct buf *body = &list->answer.body;
    const char *text = body->size > 0 ? arena_strndup(list->arena, body->data, body->size) : "";
    json_tree_read(list->arena, text, strlen(text),
                   list->tasks == NULL ? &list->tasks : &list->agents, &list->err);
}

static void ask(struct task_list *list);

static void on_read(struct env_work *work)
{
    struct task_list *list = CONTAINER_OF(work, struct task_list, work);
    list->is_reading = false;
    if (list->err.code != 0)
        finish(list, list->err.text);
    else if (list->is_whole && list->agents == NULL)
        ask(list);
    else
        finish(list, NULL);
}

static void on_end(void *ctx, const struct error *err)
{
    struct task_list *list = ctx;
    if (err != NULL) {
        finish(list, arena_strdup(list->arena, err->text));
    } else if (list->answer.body.overflow) {
        finish(list, "its answer is too long");
    } else if (list->answer.status != 200) {
        finish(list,
               arena_printf(list->arena, "it answers with the status %d", list->answer.status));
    } else {
        env_timer_cancel(list->server->env, &list->timer);
        list->client = http_client_free(list->client);
        list->is_reading = true;
        list->work = (struct env_work){.run = read_answer, .done = on_read, .drop = drop};
        env_work_start(list->server->env, ENV_POOL_ANSWERS, &list->work);
    }
}

static void on_time_over(struct timer *timer, struct instant now)
{
    (void)now;
    finish(CONTAINER_OF(timer, struct task_list, timer), "it does not answer in time");
}

static void ask(struct task_list *list)
{
    struct marathon_server *server = list->server;
    AUTO_BUF struct buf target = BUF_INIT;
    struct address master;
    if (server->scheduler == NULL || !scheduler_master(server->scheduler, &master)) {
        env_timer_set(server->env, &list->timer, 0);
        return;
    }
    if (list->tasks == NULL) {
        buf_printf(&target, "/tasks?limit=%d&framework_id=", list->is_whole ? -1 : NEWEST_COUNT);
        text_percent_encode(&target, marathon_framework_id(server->core));
    } else {
        buf_puts(&target, "/slaves");
    }
    const char *login = sandbox_login(server, list->arena);
    const struct http_header headers[] = {{"Connection", "close"}, {"Authorization", login}};
    struct http_call_options options = {
        .method = "GET",
        .target = target.data,
        .headers = headers,
        .header_count = ARRAY_COUNT(headers) - (login == NULL),
        .timeout_ns = PATIENCE_NS,
    };
    buf_free(&list->answer.body);
    buf_init(&list->answer.body, ANSWER_SIZE_MAX);
    list->client = http_client_new(server->env, master.host, master.port);
    env_timeout_set(server->env, &list->timer, PATIENCE_NS);
    http_client_ask(list->client, &options, &list->answer, on_end, list);
}

void task_list_ask(void *ctx, bool is_whole)
{
    struct marathon_server *server = ctx;
    CHECK(server->task_list == NULL);
    struct task_list *list = server->task_list = mem_zalloc(sizeof(*list));
    list->server = server;
    list->is_whole = is_whole;
    list->arena = arena_new(0, 0);
    list->timer.run = on_time_over;
    ask(list);
}

void task_list_free(struct marathon_server *server)
{
    struct task_list *list = TAKE_PTR(server->task_list);
    if (list == NULL)
        return;
    env_timer_cancel(server->env, &list->timer);
    if (list->is_reading) {
        env_work_forget(&list->work);
        return;
    }
    http_client_free(list->client);
    free_list(list);
}
