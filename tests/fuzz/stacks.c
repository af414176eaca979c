// SPDX-License-Identifier: Apache-2.0
//
// Any text as the deploy of a stack, as a path and a query below /v2/stacks, and as the stored
// record of a stack or of its newest release. What a request has stored must load again. A record
// either keeps the service from starting, or leaves a stack that can be shown and changed.

#include "base/arena.h"
#include "marathon/definition/doc.h"
#include "service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void deploy(struct marathon *core, struct arena *arena, int number)
{
    const char *body = arena_printf(
        arena,
        "{\"rollbackOnFailure\":true,\"apps\":[{\"id\":\"web\",\"cmd\":\"%d\",\"instances\":0,"
        "\"labels\":{\"MESOS_STACK\":\"s\"}}]}",
        number);
    ask(core, "PUT", "/v2/stacks/s", body, strlen(body), NULL);
}

static struct marathon *start_with_stack(struct arena *arena, struct map *stored)
{
    struct marathon *core = start(stored);
    deploy(core, arena, 1);
    deploy(core, arena, 2);
    CHECK(map_has(stored, "release/s/0000000002"));
    return core;
}

static void expect_json(struct arena *arena, struct marathon *core, const char *path)
{
    AUTO_BUF struct buf shown = BUF_INIT;
    ask(core, "GET", path, NULL, 0, &shown);
    CHECK(doc_parse(arena, shown.data) != NULL);
}

static void use(struct arena *arena, struct marathon *core)
{
    static const char *const verbs[] = {"rollback", "stop", "start", "restart"};
    expect_json(arena, core, "/v2/stacks");
    expect_json(arena, core, "/v2/stacks/s");
    expect_json(arena, core, "/v2/groups/s/versions");
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++)
        ask(core, "POST", arena_printf(arena, "/v2/stacks/s/%s", verbs[i]), NULL, 0, NULL);
    deploy(core, arena, 3);
}

static void check_requests(struct arena *arena, const char *text)
{
    static const char *const methods[] = {"GET", "POST", "DELETE"};
    struct map stored = MAP_INIT;
    struct marathon *core = start_with_stack(arena, &stored);
    const char *query = strchr(text, '?');
    ask(core, "PUT", "/v2/stacks/s", text, strlen(text), NULL);
    for (size_t i = 0; i < ARRAY_COUNT(methods); i++) {
        struct marathon_answer answer;
        const struct marathon_request request = {
            .method = methods[i],
            .path = arena_printf(arena, "/v2/stacks/%.*s", (int)strcspn(text, "?"), text),
            .query = query != NULL ? query + 1 : NULL,
            .client = "127.0.0.1"};
        marathon_request(core, &request, &answer, now);
        marathon_answer_free(&answer);
        marathon_step(core, now);
    }
    marathon_free(core);
    core = start(&stored);
    use(arena, core);
    stop(core, &stored);
}

static void check_record(struct arena *arena, const char *key, const char *text)
{
    struct map stored = MAP_INIT;
    marathon_free(start_with_stack(arena, &stored));
    mem_free(map_put(&stored, key, mem_strdup(text)));
    struct marathon *core = try_start(&stored);
    if (core != NULL) {
        marathon_step(core, now);
        use(arena, core);
    }
    stop(core, &stored);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = arena_strndup(arena, (const char *)data, size);
    check_requests(arena, text);
    check_record(arena, "stack/s", text);
    check_record(arena, "release/s/0000000001", text);
    check_record(arena, "release/s/0000000002", text);
    return 0;
}
