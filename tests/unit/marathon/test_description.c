// SPDX-License-Identifier: Apache-2.0
//
// The OpenAPI description against the core. The world compares the answers of all other tests with
// it, and test_rights.c sends a request for each path and method.

#include <string.h>

#include "described.h"
#include "marathon/api/openapi.h"
#include "marathon/api/schema.h"
#include "marathon/definition/doc.h"
#include "model/trouble.h"
#include "proto/marathon_requests.shape.h"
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

// Returns the path with its examples. The query has all parameters of a change, or those that a
// read requires.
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
    for (; parameter != NULL; parameter = parameter->next) {
        const char *name = json_tree_text(parameter, "name");
        if (strcmp(call->key, "get") == 0 && !json_tree_is_true(parameter, "required"))
            continue;
        buf_printf(&target, "%s=%s&", name,
                   strcmp(name, "restart") == 0 ? "true"
                   : strcmp(name, "to") == 0    ? "1"
                                                : "false");
    }
    return arena_strdup(arena, target.data);
}

static void add_work(struct world *w)
{
    static const char *const requests[][2] = {
        {"/v2/apps", "{\"id\":\"/shop/web\",\"cmd\":\"x\",\"labels\":{\"MESOS_STACK\":\"shop\"}}"},
        {"/v2/pods", "{\"id\":\"/shop/pod\",\"containers\":[{\"name\":\"c\",\"exec\":{\"command\":"
                     "{\"shell\":\"x\"}}}]}"},
        {"/v1/jobs", "{\"id\":\"report\",\"run\":{\"cmd\":\"x\"}}"},
        {"/v1/runs", "{\"run\":{\"cmd\":\"x\"}}"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(requests); i++)
        assert_int_equal(world_ask(w, "POST", requests[i][0], requests[i][1]), 201);
    world_turn(w, 10);
}

// Returns the core's operation with that number, or NULL behind the last.
static const struct operation *find_operation(size_t n)
{
    for (const struct route *route = marathon_routes; route->path != NULL; route++)
        for (size_t i = 0; route->operations != NULL && route->operations[i].name != NULL; i++)
            if (n-- == 0)
                return &route->operations[i];
    return NULL;
}

// An operation in the wrong row would not have that row's handler, rights and parameters.
static void test_each_operation_is_in_the_row_of_its_route(void **state)
{
    (void)state;
    for (const struct route *route = marathon_routes; route->path != NULL; route++) {
        assert_true((route->operations == NULL) == (route->same_as != NULL));
        assert_true(route->handler != NULL && route->access <= FOR_OWNERS);
        if (route->same_as != NULL) {
            const struct route *described = routes_find(route->same_as);
            assert_true(described->handler == route->handler && described->access == route->access);
        }
        for (size_t i = 0; route->operations != NULL && route->operations[i].name != NULL; i++)
            assert_string_equal(routes_find(route->operations[i].path)->path, route->path);
    }
}

// So no operation, parameter or example is made up.
static void test_each_operation_takes_its_example(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *paths = json_tree_get(read_description(arena), "paths");
    const struct operation *row;
    for (size_t n = 0; (row = find_operation(n)) != NULL; n++) {
        struct world w;
        world_open(&w, 1);
        add_work(&w);
        const struct json_tree *call = json_tree_get(json_tree_get(paths, row->path),
                                                     text_lower(arena_strdup(arena, row->method)));
        int status = world_ask(&w, row->method, make_target(arena, row->path, call), row->example);
        const char *message = json_tree_text(w.json, "message");
        bool lacks_object = status == 404 && !text_starts_with(message, "There is nothing at");
        bool lacks_host = status == 422 && strcmp(row->name, "putReservation") == 0;
        bool lacks_role = status == 422 && strcmp(row->name, "createVolume") == 0 &&
                          strstr(message, "--mesos_role") != NULL;
        bool lacks_tag = status == 422 && strstr(message, "image with a tag") != NULL;
        if (status >= 400 && status != 409 && !lacks_object && !lacks_host && !lacks_role &&
            !lacks_tag)
            fail_msg("%s: %d %s", row->name, status, w.answer.body.data);
        world_close(&w);
    }
}

// ---- a value of the wrong type, at each place of each body ----

struct trial {
    struct world *w;
    const struct operation *row;
    const char *target;
    size_t count, faults;
};

// `kind` is the first letter of the JSON that belongs there, or 0 if several may.
static void try_values(struct trial *t, const char *before, const char *after, char kind)
{
    static const char *const values[] = {"[null,null]", "[[1]]", "{\"x\":[1]}",
                                         "\"x\"",       "1",     "true"};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        AUTO_FREE char *body = mem_printf("%s%s%s", before, values[i], after);
        int status = world_ask(t->w, t->row->method, t->target, body);
        t->count++;
        if (status >= 400 || t->w->answer.warning != NULL || kind == 0 || values[i][0] == kind)
            continue;
        print_error("%s takes %s without a word\n", t->row->name, body);
        t->faults++;
    }
}

static char find_kind(const struct schema_field *field)
{
    if (field->rule->shape != NULL)
        return field->rule->shape->fields[0].bare ? 0 : '{';
    if (field->type->type == PROTOBUF_C_TYPE_STRING)
        return '"';
    return field->type->type == PROTOBUF_C_TYPE_BOOL ? 't' : '1';
}

static void try_message(struct trial *t, const struct shape *shape, const char *before,
                        const char *after, unsigned depth);

static void try_field(struct trial *t, const struct schema_field *field, const char *before,
                      const char *after, unsigned depth)
{
    struct arena *arena = t->w->arena;
    // Chronos takes a number for a text, and so does a signal.
    bool is_loose = t->row->body == &shape_chronos_job || strcmp(field->rule->key, "signal") == 0;
    // The path has the id, and this operation keeps the schedule.
    if (depth == 0 && strcmp(field->rule->key, "id") == 0 && strchr(t->row->path, '{') != NULL)
        return;
    // Beside other fields, it is that of a saved answer.
    if (field->owner->base == &shape_app)
        return;
    if (strcmp(t->row->name, "putJob") == 0 && strcmp(field->rule->key, "schedules") == 0)
        return;
    if (field->rule->is_map) {
        try_values(t, before, after, '{');
        return;
    }
    if (field->type->label == PROTOBUF_C_LABEL_REPEATED) {
        try_values(t, before, after, '[');
        before = arena_printf(arena, "%s[", before);
        after = arena_printf(arena, "]%s", after);
    }
    try_values(t, before, after, is_loose ? 0 : find_kind(field));
    if (field->rule->shape != NULL && depth < 4)
        try_message(t, field->rule->shape, before, after, depth + 1);
}

// At the top, the example's members follow the one that is tried. The first with a key counts.
static void try_message(struct trial *t, const struct shape *shape, const char *before,
                        const char *after, unsigned depth)
{
    struct arena *arena = t->w->arena;
    const char *example = t->row->example;
    const char *rest =
        depth == 0 && strlen(example) > 2 ? arena_printf(arena, ",%s", example + 1) : "}";
    for (const struct schema_field *one = schema_list_fields(arena, shape); one->rule != NULL;
         one++)
        if (one->rule->bare)
            try_field(t, one, before, after, depth);
        else
            try_field(t, one, arena_printf(arena, "%s{\"%s\":", before, one->rule->key),
                      arena_printf(arena, "%s%s", rest, after), depth);
}

static void test_a_wrong_type_is_told(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *paths = json_tree_get(read_description(arena), "paths");
    struct world w;
    struct trial t = {.w = &w};
    for (size_t n = 0; (t.row = find_operation(n)) != NULL; n++) {
        if (t.row->body == NULL)
            continue;
        world_open(&w, 1);
        add_work(&w);
        const struct json_tree *call = json_tree_get(
            json_tree_get(paths, t.row->path), text_lower(arena_strdup(arena, t.row->method)));
        t.target = make_target(arena, t.row->path, call);
        try_values(&t, "", "", t.row->example[0]);
        try_message(&t, t.row->body, "", "", 0);
        if (t.row->body == &shape_app || t.row->body->base == &shape_app)
            try_message(&t, &shape_old_app, "", "", 0);
        world_close(&w);
    }
    assert_true(t.count > 10000);
    assert_int_equal(t.faults, 0);
}

// ---- other parts ----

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
    assert_string_equal(list_parameters(arena, "/v2/apps/{appId}", "delete"),
                        " appId force plan dryRun embed");
    assert_string_equal(list_parameters(arena, "/v1/jobs/{jobId}/schedules/{scheduleId}", "delete"),
                        " jobId scheduleId");
    assert_string_equal(list_parameters(arena, "/v1/scheduler/job/success/{jobId}", "put"),
                        " jobId");
}

// ---- the parameters of reads ----

static int ask_with(struct world *w, const char *target, const char *more)
{
    return world_ask(w, "GET", arena_printf(w->arena, "%s%s", target, more), NULL);
}

static bool has_parameter(const struct json_tree *call, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(call, "parameters"), one)
        if (strcmp(json_tree_text(one, "name"), name) == 0)
            return true;
    return false;
}

// Sends each parameter that this read does not describe. Returns how many have an effect.
static size_t count_hidden(struct world *w, const char *target, const struct json_tree *call)
{
    static const char *const probes[] = {"embed=lastUnusedOffers",
                                         "embed=apps.taskStats",
                                         "embed=app.rollout",
                                         "embed=pod.rollout",
                                         "embed=group.groups",
                                         "embed=history",
                                         "embed=elements",
                                         "id=zz",
                                         "cmd=zz",
                                         "label=zz",
                                         "status=zz",
                                         "name=zz",
                                         "command=zz",
                                         "any=zz",
                                         "user=zz",
                                         "state=zz",
                                         "search=zz",
                                         "sort=zz",
                                         "order=zz",
                                         "like=zz",
                                         "limit=zz",
                                         "offset=zz",
                                         "from=zz",
                                         "since=4102444800000",
                                         "until=1"};
    size_t count = 0;
    ask_with(w, target, "");
    const char *usual = arena_strdup(w->arena, w->answer.body.data);
    for (size_t i = 0; i < ARRAY_COUNT(probes); i++) {
        if (has_parameter(call, arena_strndup(w->arena, probes[i], strcspn(probes[i], "="))))
            continue;
        ask_with(w, target, probes[i]);
        if (text_is_equal(usual, w->answer.body.data))
            continue;
        print_error("%s obeys %s, which is not described\n", target, probes[i]);
        count++;
    }
    return count;
}

// Returns whether the parameter has an upper limit.
static bool try_limits(struct world *w, const char *target, const struct json_tree *parameter)
{
    const struct json_tree *schema = json_tree_get(parameter, "schema");
    const char *name = json_tree_text(parameter, "name");
    double min = json_tree_number(schema, "minimum"), max = json_tree_number(schema, "maximum");
    const double values[] = {min, max, min - 1, max + 1};
    for (size_t i = 0; max > 0 && i < ARRAY_COUNT(values); i++)
        assert_int_equal(ask_with(w, target, arena_printf(w->arena, "%s=%.0f", name, values[i])),
                         i < 2 ? 200 : 400);
    return max > 0;
}

static void test_reads_have_the_described_parameters_and_limits(void **state)
{
    (void)state;
    struct world w;
    size_t hidden = 0, limits = 0;
    world_open(&w, 1);
    add_work(&w);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/big", "{\"cmd\":\"x\",\"cpus\":999}"), 201);
    world_turn(&w, 10);
    JSON_TREE_FOREACH (json_tree_get(read_description(w.arena), "paths"), path) {
        const struct json_tree *call = json_tree_get(path, "get");
        if (call->type == JSON_TREE_NULL)
            continue;
        const char *target = make_target(w.arena, path->key, call);
        hidden += count_hidden(&w, target, call);
        JSON_TREE_FOREACH (json_tree_get(call, "parameters"), one)
            limits += try_limits(&w, target, one);
    }
    assert_int_equal(hidden, 0);
    assert_true(limits >= 3);
    for (const struct shape_field *one = shape_group.fields; one->key != NULL; one++) {
        for (int over = 0; one->max > 0 && over <= 1; over++) {
            const char *body = arena_printf(w.arena, "{\"%s\":%.0f}", one->key, one->max + over);
            assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop?plan=true", body),
                             over ? 422 : 200);
        }
    }
    world_close(&w);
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
        cmocka_unit_test(test_each_operation_is_in_the_row_of_its_route),
        cmocka_unit_test(test_each_operation_takes_its_example),
        cmocka_unit_test(test_a_wrong_type_is_told),
        cmocka_unit_test(test_parameters_follow_the_rules),
        cmocka_unit_test(test_reads_have_the_described_parameters_and_limits),
        cmocka_unit_test(test_a_definition_may_name_its_schema),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
