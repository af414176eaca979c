// SPDX-License-Identifier: Apache-2.0

#include "net/protocol.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "net/http_ask.h"
#include "wire/json_tree.h"

#define QUERY_TIMEOUT_NS (3 * NS_PER_S)

enum { ANSWER_SIZE_MAX = 64 * 1024 };

unsigned protocol_of_header(const char *value)
{
    uint64_t number;
    if (value == NULL || text_parse_u64(value, &number, NULL) < 0 || number > UINT16_MAX)
        return PROTOCOL_NONE;
    return (unsigned)number;
}

unsigned protocol_of_answer(const char *json, size_t size)
{
    static const char mark[] = "meseta-";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *tree;
    if (size == 0 || json_tree_read(arena, json, size, &tree, NULL) < 0)
        return PROTOCOL_NONE;
    const char *build = json_tree_text(tree, "buildref");
    const char *release = text_starts_with(build, mark) ? build + strlen(mark)
                                                        : json_tree_text(tree, "meseta_version");
    return release[0] != '\0' && strverscmp(release, PROTOCOL_PREVIOUS_RELEASE) < 0
               ? PROTOCOL_TOO_OLD
               : PROTOCOL_NONE;
}

int protocol_check(unsigned number, const char *peer, const char *self, struct error *err)
{
    if (number == PROTOCOL_NONE || (number >= PROTOCOL_OWN - 1 && number <= PROTOCOL_OWN + 1))
        return 0;
    bool is_older = number < PROTOCOL_OWN;
    return error_set(err, -EPROTONOSUPPORT,
                     "%s is too old for %s, which %s. Upgrade it: see docs/admin/upgrading.md",
                     is_older ? peer : self, is_older ? self : peer,
                     is_older ? "needs Meseta " PROTOCOL_PREVIOUS_RELEASE " or later"
                              : "is more than one release ahead");
}

// ---- asking a daemon ----

struct protocol_query {
    struct env *env;
    struct http_client *client;
    struct http_answer answer;
    bool asks_service;
    struct env_hook answered; // goes on outside the client's callback
    void (*on_end)(void *ctx, unsigned number);
    void *ctx;
};

static void on_answer(void *ctx, const struct error *err)
{
    (void)err;
    struct protocol_query *q = ctx;
    env_at_turn_end(q->env, &q->answered);
}

static void ask(struct protocol_query *q)
{
    const struct http_call_options options = {
        .method = "GET",
        .target = q->asks_service ? PROTOCOL_SERVICE_PATH : PROTOCOL_DAEMON_PATH,
        .timeout_ns = QUERY_TIMEOUT_NS,
    };
    http_client_ask(q->client, &options, &q->answer, on_answer, q);
}

static void on_answered(struct env_hook *hook, struct instant now)
{
    (void)now;
    struct protocol_query *q = CONTAINER_OF(hook, struct protocol_query, answered);
    if (q->answer.status == 404 && !q->asks_service) {
        q->asks_service = true;
        ask(q);
        return;
    }
    unsigned number = protocol_of_answer(q->answer.body.data, q->answer.body.size);
    void (*on_end)(void *, unsigned) = q->on_end;
    void *ctx = q->ctx;
    protocol_query_free(q);
    on_end(ctx, number);
}

struct protocol_query *protocol_query_new(struct env *env, const char *host, uint16_t port,
                                          bool is_plain, void (*on_end)(void *ctx, unsigned number),
                                          void *ctx)
{
    struct protocol_query *q = mem_alloc(sizeof(*q));
    *q = (struct protocol_query){.env = env,
                                 .client = http_client_new(env, host, port),
                                 .answered.run = on_answered,
                                 .on_end = on_end,
                                 .ctx = ctx};
    list_init(&q->answered.link);
    buf_init(&q->answer.body, ANSWER_SIZE_MAX);
    if (is_plain)
        http_client_speak_plainly(q->client);
    ask(q);
    return q;
}

struct protocol_query *protocol_query_free(struct protocol_query *q)
{
    if (q == NULL)
        return NULL;
    env_hook_cancel(&q->answered);
    http_client_free(q->client);
    buf_free(&q->answer.body);
    mem_free(q);
    return NULL;
}
