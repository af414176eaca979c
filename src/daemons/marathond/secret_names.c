// SPDX-License-Identifier: Apache-2.0

#include "marathond/secret_names.h"

#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathond/query.h"
#include "wire/json_tree.h"

struct names_query {
    struct query query;
    struct list link; // in server->secret_queries
    struct http_request *request;
    struct map keys; // as in marathon_request.secrets
};

static void free_query(struct query *q)
{
    struct names_query *asked = CONTAINER_OF(q, struct names_query, query);
    map_free(&asked->keys);
    mem_free(asked);
}

static void parse(struct query *q, const char *text, size_t size, struct error *err)
{
    struct names_query *asked = CONTAINER_OF(q, struct names_query, query);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (json_tree_read(arena, text, size, &json, err) < 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(json, "secrets"), one) {
        const char *owner = json_tree_text(one, "owner"), *name = json_tree_text(one, "name");
        map_put(&asked->keys, arena_printf(arena, "%s/%s", owner, name), asked);
    }
}

static void on_answer(struct query *q, const char *why)
{
    struct names_query *asked = CONTAINER_OF(q, struct names_query, query);
    struct http_request *r = asked->request;
    list_remove(&asked->link);
    if (why == NULL) {
        http_ask_core(q->server, r, 0, &asked->keys);
    } else {
        http_add_answer_header(r, CODE_HEADER, code_name(CODE_NOTHING_CHANGED));
        http_respond_error(
            q->server, r, 503,
            arena_printf(http_arena(r),
                         "Cannot ask the master which secrets are set: %s. Nothing was changed",
                         why[0] != '\0' ? why : "no master leads"));
    }
    query_end(q);
}

void secret_names_ask(struct marathon_server *server, struct http_request *r, const char *owner)
{
    static const struct query_kind kind = {
        .patience_ns = 20 * NS_PER_S, .parse = parse, .on_answer = on_answer, .free = free_query};
    struct names_query *asked = mem_alloc(sizeof(*asked));
    *asked = (struct names_query){.query = {.server = server, .kind = &kind}, .request = r};
    list_init(&asked->link);
    list_append(&server->secret_queries, &asked->link);
    AUTO_BUF struct buf target = BUF_INIT;
    buf_printf(&target, "/meseta/secrets%s", owner[0] != '\0' ? "?owner=" : "");
    text_percent_encode(&target, owner);
    query_send(&asked->query, "GET /meseta/secrets", target.data, NULL);
}

void secret_names_free(struct marathon_server *server)
{
    LIST_FOREACH (&server->secret_queries, struct names_query, link, asked) {
        list_remove(&asked->link);
        http_add_answer_header(asked->request, CODE_HEADER, code_name(CODE_NOTHING_CHANGED));
        http_respond_text(asked->request, 503, "This service is ending. Nothing was changed\n");
        query_end(&asked->query);
    }
}
