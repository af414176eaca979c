// SPDX-License-Identifier: Apache-2.0
//
// Asks the master for this framework's tasks, also those that have ended, and for the agents. The
// core compares them with its state (src/core/marathon/restore.c). A worker thread parses the
// responses.

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/adopt.h"
#include "marathond/query.h"

enum { NEWEST_COUNT = 1000 };

struct task_list {
    struct query query;
    bool is_whole;
    struct arena *arena;
    struct json_tree *tasks, *agents; // NULL: not yet
};

static void free_list(struct query *q)
{
    struct task_list *list = CONTAINER_OF(q, struct task_list, query);
    arena_free(list->arena);
    mem_free(list);
}

static void parse(struct query *q, const char *text, size_t size, struct error *err)
{
    struct task_list *list = CONTAINER_OF(q, struct task_list, query);
    const char *copy = arena_strndup(list->arena, text, size);
    json_tree_read(list->arena, copy, strlen(copy),
                   list->tasks == NULL ? &list->tasks : &list->agents, err);
}

// With a wrong id, the service would find none of its tasks, and start each a second time.
static void confirm_framework(struct task_list *list, const struct json_tree *tasks)
{
    struct marathon_server *server = list->query.server;
    const char *right = marathon_confirm_framework(server->core, tasks);
    if (right != NULL) {
        log_error("The state's tasks run in another framework. Start once with "
                  "--take_over_framework=%s",
                  right);
        server_give_up(server);
        return;
    }
    server->doubts_framework = false;
    task_list_ask(server, list->is_whole);
}

static void on_answer(struct query *q, const char *why)
{
    struct task_list *list = CONTAINER_OF(q, struct task_list, query);
    struct marathon_server *server = q->server;
    if (why == NULL && list->is_whole && list->agents == NULL) {
        query_send(q, "GET /slaves", "/slaves", NULL);
        return;
    }
    server->task_list = NULL;
    bool is_refused = why != NULL && why[0] != '\0';
    if (server->doubts_framework && (why == NULL || is_refused)) {
        confirm_framework(list, why == NULL ? json_tree_get(list->tasks, "tasks") : NULL);
        query_end(q);
        return;
    }
    if (is_refused && !server->lacks_task_list)
        log_warning("Cannot ask the master whether it has tasks that are newer than the state: %s",
                    why);
    server->lacks_task_list = is_refused;
    marathon_take_tasks(server->core, why == NULL ? json_tree_get(list->tasks, "tasks") : NULL,
                        why == NULL && list->is_whole ? json_tree_get(list->agents, "slaves")
                                                      : NULL,
                        env_now(server->env));
    server_touch(server);
    query_end(q);
}

void task_list_ask(void *ctx, bool is_whole)
{
    static const struct query_kind kind = {
        .patience_ns = 10 * NS_PER_S, .parse = parse, .on_answer = on_answer, .free = free_list};
    struct marathon_server *server = ctx;
    CHECK(server->task_list == NULL);
    struct task_list *list = server->task_list = mem_zalloc(sizeof(*list));
    list->query = (struct query){.server = server, .kind = &kind};
    list->is_whole = is_whole;
    list->arena = arena_new(0, 0);
    AUTO_BUF struct buf target = BUF_INIT;
    buf_printf(&target, "/tasks?limit=%d&volume_ids=true",
               is_whole || server->doubts_framework ? -1 : NEWEST_COUNT);
    if (!server->doubts_framework) {
        buf_puts(&target, "&framework_id=");
        text_percent_encode(&target, marathon_framework_id(server->core));
    }
    query_send(&list->query, "GET /tasks", target.data, NULL);
}

void task_list_free(struct marathon_server *server)
{
    struct task_list *list = TAKE_PTR(server->task_list);
    if (list != NULL)
        query_end(&list->query);
}
