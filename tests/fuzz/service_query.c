// SPDX-License-Identifier: Apache-2.0
//
// Any text as the query of a deletion, as the id of an inherited task, as a balancer's report, and
// as a request or a report for backups. A request that is refused, or that asks for a preview,
// deletes nothing.

#include "base/arena.h"
#include "marathon/batch/jobs/run.h"
#include "marathon/ingress/parts.h"
#include "marathon/inspection.h"
#include "service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// After any report, the host's state is JSON, and what was stored loads.
static void check_report(struct arena *arena, const char *text)
{
    static const char app[] = "{\"id\":\"/a\",\"cmd\":\"x\",\"ingress\":[{\"host\":\"a.test\"}]}";
    AUTO_BUF struct buf shown = BUF_INIT;
    struct json_writer w;
    struct json_tree *json;
    if (json_tree_read(arena, text, strlen(text), &json, NULL) < 0)
        return;
    struct map stored = MAP_INIT;
    struct marathon *core = start(&stored);
    CHECK(ask(core, "POST", "/v2/apps", app, strlen(app), NULL) == 201);
    const struct host *host = map_get(&core->ingress->hosts, "a.test");
    balancers_take_report(core, "task", "n1", json);
    const struct host *due = orders_take_next(core);
    CHECK(host != NULL && (due == NULL || due == host));
    json_begin(&w, &shown);
    status_show_host(core, host, &w);
    CHECK(json_tree_read(arena, shown.data, shown.size, &json, NULL) == 0);
    marathon_step(core, now);
    marathon_free(core);
    stop(start(&stored), &stored);
}

static void expect_json(struct arena *arena, struct marathon *core, const char *path)
{
    struct marathon_answer answer;
    struct marathon_request request = {
        .method = "GET", .path = path, .query = "report=true", .client = "127.0.0.1"};
    struct json_tree *json;
    marathon_request(core, &request, &answer, now);
    CHECK(answer.status == 200);
    CHECK(json_tree_read(arena, answer.body.data, answer.body.size, &json, NULL) == 0);
    marathon_answer_free(&answer);
}

// After any request or report, the routes of the backups answer JSON, and the troubles are JSON.
static void check_backups(struct arena *arena, const char *text)
{
    static const char app[] =
        "{\"id\":\"/b\",\"cmd\":\"x\",\"labels\":{\"MESOS_PACKAGE_BACKUPS\":\"true\"}}";
    static const char list[] = "{\"action\":\"list\"}";
    AUTO_BUF struct buf shown = BUF_INIT;
    struct json_tree *json;
    struct map stored = MAP_INIT;
    struct marathon *core = start(&stored);
    CHECK(ask(core, "POST", "/v2/apps", app, strlen(app), NULL) == 201);
    CHECK(ask(core, "POST", "/v2/backups", list, strlen(list), NULL) == 202);
    ask(core, "POST", "/v2/backups", text, strlen(text), NULL);
    ask(core, "POST", "/v2/backups/task", text, strlen(text), NULL);
    ask(core, "GET", arena_printf(arena, "/v2/backups/%s", text), NULL, 0, NULL);
    expect_json(arena, core, "/v2/backups/task");
    expect_json(arena, core, "/v2/backups/1700000000000-1");
    struct inspection *inspection = inspection_new(core);
    inspection_begin(inspection);
    while (!inspection_go_on(inspection, now))
        continue;
    inspection_put_json(inspection, &(struct marathon_request){0}, SIZE_MAX, &shown);
    CHECK(json_tree_read(arena, shown.data, shown.size, &json, NULL) == 0);
    inspection_free(inspection);
    stop(core, &stored);
}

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
    check_report(arena, text);
    check_backups(arena, text);
    return 0;
}
