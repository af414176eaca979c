// SPDX-License-Identifier: Apache-2.0
//
// Any text as the query of a deletion, and as the id of an inherited task. A request that is
// refused, or that asks for a preview, deletes nothing.

#include "base/arena.h"
#include "marathon/runs/run.h"
#include "service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char app[] = "{\"id\":\"/a\",\"cmd\":\"x\",\"instances\":0}";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = arena_strndup(arena, (const char *)data, size);
    struct map stored = MAP_INIT;
    struct marathon *core = start(&stored);
    CHECK(ask(core, "POST", "/v2/apps", app, strlen(app), NULL) == 201);

    struct marathon_answer answer;
    struct marathon_request request = {
        .method = "DELETE", .path = "/v2/apps/a", .query = text, .client = "127.0.0.1"};
    size_t at = 0;
    const char *plan = marathon_query_next(arena, text, "plan", &at);
    marathon_request(core, &request, &answer, now);
    if (answer.status != 200 || (plan != NULL && !text_is_equal_nocase(plan, "false")))
        CHECK(ask(core, "GET", "/v2/apps/a", NULL, 0, NULL) == 200);
    marathon_answer_free(&answer);

    const char *task_id = arena_printf(arena, RUN_TASK_PREFIX "%s", text);
    CHECK(!run_has_launched(core, task_id));
    runs_skip_numbers(core, task_id);
    stop(core, &stored);
    return 0;
}
