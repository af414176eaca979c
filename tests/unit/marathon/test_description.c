// SPDX-License-Identifier: Apache-2.0
//
// The OpenAPI description against the core. The world compares the answers of all other tests with
// it, and test_rights.c sends a request for each path and method.

#include <string.h>

#include "described.h"
#include "marathon/definition/doc.h"
#include "marathon/openapi.h"
#include "model/trouble.h"
#include "world.h"

static const char *find_fault(const char *method, const char *path, int status, const char *json)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct marathon_request request = {.method = method, .path = path};
    struct marathon_answer answer = {.status = status};
    buf_puts(&answer.body, json);
    const char *fault = described_find_fault(&request, &answer, doc_parse(arena, json));
    marathon_answer_free(&answer);
    return fault != NULL ? fault : "";
}

static void test_what_is_not_described_is_noticed(void **state)
{
    (void)state;
    static const struct {
        const char *method, *path;
        int status;
        const char *json, *fault;
    } rows[] = {
        {"GET", "/v2/apps/a/b/tasks", 200,
         "{\"tasks\":[{\"id\":\"t\",\"appId\":\"/a\",\"new\":1}]}", "lacks its member 'new'"},
        {"GET", "/v2/apps/a/b/tasks", 200, "{\"tasks\":[{\"id\":\"t\"}]}", "member 'appId'"},
        {"GET", "/v2/apps/a", 200, "{\"app\":{\"instances\":1.5}}", "type is described for"},
        {"GET", "/v2/apps/a", 200, "{\"app\":{\"cmd\":null}}", "null is not described"},
        {"GET", "/v2/apps/a", 200, "{\"app\":{\"killSelection\":\"ANY\"}}", "lacks the word"},
        {"GET", "/v2/apps", 429, "{\"message\":\"\"}", "lacks the status"},
        {"POST", "/v2/rests", 200, "{}", "lacks a row"},
        {"GET", "/v3/new", 200, "{}", "lacks a row"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_non_null(strstr(
            find_fault(rows[i].method, rows[i].path, rows[i].status, rows[i].json), rows[i].fault));
    assert_string_equal(find_fault("GET", "/v2/apps//a/", 200, "{\"app\":{\"instances\":1}}"), "");
}

static void test_troubles_are_described(void **state)
{
    (void)state;
    AUTO_BUF struct buf text = BUF_INIT;
    struct troubles *set = troubles_new();
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        const struct trouble one = {.kind = kind, .subject = "s", .user = "ann", .values = {"v"}};
        troubles_raise(set, &one, (struct instant){0});
    }
    troubles_put_json(set, NULL, &text);
    troubles_free(set);
    assert_non_null(strstr(text.data, "remedy"));
    assert_string_equal(find_fault("GET", "/v1/troubles", 200, text.data), "");
}

static const struct json_tree *read_description(struct arena *arena)
{
    AUTO_BUF struct buf text = BUF_INIT;
    openapi_write(&(struct openapi_parts){.version = "0"}, &text);
    return doc_parse(arena, arena_strdup(arena, text.data));
}

// Returns the path with its examples, and a query with all parameters of a change.
static const char *make_target(struct arena *arena, const char *path, const struct json_tree *call)
{
    AUTO_BUF struct buf target = BUF_INIT;
    const struct json_tree *parameter = json_tree_get(call, "parameters")->first;
    for (const char *at = path; *at != '\0'; at++) {
        if (*at != '{') {
            buf_putc(&target, *at);
            continue;
        }
        buf_puts(&target, json_tree_text(parameter, "example"));
        parameter = parameter->next;
        at = strchr(at, '}');
    }
    buf_putc(&target, '?');
    if (strcmp(path, "/v1/stakes") == 0)
        buf_puts(&target, "agent=a0");
    for (; parameter != NULL && strcmp(call->key, "get") != 0; parameter = parameter->next) {
        const char *name = json_tree_text(parameter, "name");
        buf_printf(&target, "%s=%s&", name, strcmp(name, "restart") == 0 ? "true" : "false");
    }
    return arena_strdup(arena, target.data);
}

static void add_work(struct world *w)
{
    static const char *const requests[][2] = {
        {"/v2/apps", "{\"id\":\"/shop/web\",\"cmd\":\"x\"}"},
        {"/v2/pods", "{\"id\":\"/shop/pod\",\"containers\":[{\"name\":\"c\",\"exec\":{\"command\":"
                     "{\"shell\":\"x\"}}}]}"},
        {"/v1/jobs", "{\"id\":\"report\",\"run\":{\"cmd\":\"x\"}}"},
        {"/v1/runs", "{\"run\":{\"cmd\":\"x\"}}"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(requests); i++)
        assert_int_equal(world_ask(w, "POST", requests[i][0], requests[i][1]), 201);
    world_turn(w, 10);
}

// So no operation, parameter or example is made up.
static void test_each_operation_takes_its_example(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *paths = json_tree_get(read_description(arena), "paths");
    for (const struct operation *row = marathon_operations; row->name != NULL; row++) {
        if (row->method == NULL)
            continue;
        struct world w;
        world_open(&w, 1);
        add_work(&w);
        const struct json_tree *call = json_tree_get(json_tree_get(paths, row->path),
                                                     text_lower(arena_strdup(arena, row->method)));
        int status = world_ask(&w, row->method, make_target(arena, row->path, call), row->example);
        const char *message = json_tree_text(w.json, "message");
        bool lacks_object = status == 404 && !text_starts_with(message, "There is nothing at");
        bool lacks_host = status == 422 && strcmp(row->name, "putReservation") == 0;
        if (status >= 400 && status != 409 && !lacks_object && !lacks_host)
            fail_msg("%s: %d %s", row->name, status, w.answer.body.data);
        world_close(&w);
    }
}

static const char *list_parameters(struct arena *arena, const char *path, const char *method)
{
    const struct json_tree *paths = json_tree_get(read_description(arena), "paths");
    const char *names = "";
    JSON_TREE_FOREACH (
        json_tree_get(json_tree_get(json_tree_get(paths, path), method), "parameters"), one)
        names = arena_printf(arena, "%s %s", names, json_tree_text(one, "name"));
    return names;
}

static void test_parameters_follow_the_rules(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    assert_string_equal(list_parameters(arena, "/v2/apps/{appId}/tasks", "delete"),
                        " appId force host scale wipe");
    assert_string_equal(list_parameters(arena, "/v2/apps/{appId}/tasks/{taskId}", "delete"),
                        " appId taskId force scale wipe");
    assert_string_equal(list_parameters(arena, "/v2/groups/{groupId}", "patch"), " groupId");
}

static void test_a_definition_may_name_its_schema(void **state)
{
    (void)state;
    static const char *const requests[][2] = {
        {"/v2/apps", "{\"$schema\":\"app.json\",\"id\":\"/a\",\"cmd\":\"x\"}"},
        {"/v2/groups", "{\"$schema\":\"group.json\",\"id\":\"/g\"}"},
        {"/v1/jobs", "{\"$schema\":\"job.json\",\"id\":\"j\",\"run\":{\"cmd\":\"x\"}}"},
        {"/v1/runs", "{\"$schema\":\"run.json\",\"run\":{\"cmd\":\"x\"}}"},
    };
    struct world w;
    world_open(&w, 1);
    for (size_t i = 0; i < ARRAY_COUNT(requests); i++) {
        assert_int_equal(world_ask(&w, "POST", requests[i][0], requests[i][1]), 201);
        assert_null(w.answer.warning);
    }
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_not_described_is_noticed),
        cmocka_unit_test(test_troubles_are_described),
        cmocka_unit_test(test_each_operation_takes_its_example),
        cmocka_unit_test(test_parameters_follow_the_rules),
        cmocka_unit_test(test_a_definition_may_name_its_schema),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
