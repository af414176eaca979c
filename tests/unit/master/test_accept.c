// SPDX-License-Identifier: Apache-2.0
//
// One bad task or operation between good ones: it fails alone, and the offer is used up.

#include <string.h>

#include "scene.h"

#define EVENT(NAME) MESOS__V1__SCHEDULER__EVENT__TYPE__##NAME
#define TO_AGENT(NAME) MESETA__LINK__TO_AGENT__TYPE__##NAME
#define TEXT(...) arena_printf(c->w.arena, __VA_ARGS__)

#define COMMAND "\"command\":{\"value\":\"true\"}"
#define SMALL "{" SCALAR("cpus", "0.01") "}"
#define PLAIN COMMAND ",\"resources\":[" SMALL "]"
#define OWN SMALL ",{" SCALAR("mem", "32") "},{" SCALAR("disk", "1") "}" // of an executor

enum { MIB = 1024 * 1024 };

static const char *repeat(struct scene *c, const char *item, size_t count)
{
    AUTO_BUF struct buf all = BUF_INIT;
    for (size_t i = 0; i < count; i++)
        buf_printf(&all, "%s%s", i > 0 ? "," : "", item);
    return arena_strdup(c->w.arena, all.data);
}

static const char *labels(struct scene *c, size_t size)
{
    char *text = arena_calloc(c->w.arena, size + 1, 1);
    memset(text, 'x', size);
    return TEXT("\"labels\":{\"labels\":[{\"key\":\"k\",\"value\":\"%s\"}]}", text);
}

static const char *task(struct scene *c, const char *id, const char *members)
{
    return TEXT(
        "{\"name\":\"n\",\"task_id\":{\"value\":\"%s\"},\"agent_id\":{\"value\":\"M-S0\"},%s}", id,
        members);
}

static const char *launch(struct scene *c, const char *tasks)
{
    return TEXT("{\"type\":\"LAUNCH\",\"launch\":{\"task_infos\":[%s]}}", tasks);
}

static const char *group(struct scene *c, const char *resources, const char *tasks)
{
    return TEXT("{\"type\":\"LAUNCH_GROUP\",\"launch_group\":{\"executor\":{\"type\":\"DEFAULT\","
                "\"executor_id\":{\"value\":\"e\"},\"framework_id\":{\"value\":\"M-0000\"},"
                "\"resources\":[%s]},\"task_group\":{\"tasks\":[%s]}}}",
                resources, tasks);
}

static int send_accept(struct scene *c, const char *operations)
{
    int status = stream_call(&c->w, &c->s,
                             "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}],"
                             "\"operations\":[%s],\"filters\":{\"refuse_seconds\":100}}",
                             c->offer->id->value, operations);
    assert_false(map_has(&c->w.master->offers, c->offer->id->value));
    return status;
}

static void expect_error(struct scene *c, const char *id, const char *words)
{
    const Mesos__V1__Scheduler__Event *event = stream_next(&c->s, EVENT(UPDATE));
    assert_non_null(event);
    const Mesos__V1__TaskStatus *status = event->update->status;
    assert_string_equal(status->task_id->value, id);
    assert_int_equal(status->state, MESOS__V1__TASK_STATE__TASK_ERROR);
    if (strstr(status->message, words) == NULL)
        fail_msg("'%s' is not in '%s'", words, status->message);
}

// The tasks "a" and "z" are launched, and nothing else is.
static void expect_good_ones(struct scene *c)
{
    assert_int_equal(c->e.count - c->e.seen, 2);
    assert_string_equal(end_next(&c->e, TO_AGENT(RUN_TASK))->run_task->task->task_id->value, "a");
    assert_string_equal(end_next(&c->e, TO_AGENT(RUN_TASK))->run_task->task->task_id->value, "z");
    assert_null(stream_next(&c->s, EVENT(UPDATE)));
    scene_end(c);
}

// Returns the members of a bad task, or NULL after the last one.
static const char *bad_task(struct scene *c, size_t number, const char **ret_words)
{
    switch (number) {
    case 0:
        *ret_words = "bytes beside its data, more than 4194304";
        return TEXT(PLAIN ",%s", labels(c, 4 * MIB));
    case 1:
        *ret_words = "Task has 1001 resources, more than 1000";
        return TEXT(COMMAND ",\"resources\":[%s]", repeat(c, SMALL, 1001));
    case 2:
        *ret_words = "Executor has 1001 resources, more than 1000";
        return TEXT("\"resources\":[" SMALL "],\"executor\":{\"executor_id\":{\"value\":"
                    "\"e\"}," COMMAND ",\"resources\":[%s]}",
                    repeat(c, SMALL, 1001));
    case 3:
        *ret_words = "more than available";
        return COMMAND ",\"resources\":[{" SCALAR("cpus", "99") "}]";
    case 4:
        *ret_words = "Task uses no resources";
        return COMMAND;
    case 5:
        *ret_words = "health check";
        return PLAIN ",\"health_check\":{\"type\":\"HTTP\"}";
    default:
        return NULL;
    }
}

static void test_bad_task(void **state)
{
    (void)state;
    for (size_t i = 0;; i++) {
        struct scene *c = scene_begin();
        const char *words, *bad = bad_task(c, i, &words);
        if (bad == NULL) {
            scene_end(c);
            return;
        }
        const char *tasks =
            TEXT("%s,%s,%s", task(c, "a", PLAIN), task(c, "bad", bad), task(c, "z", PLAIN));
        c->e.seen = c->e.count;
        assert_int_equal(send_accept(c, launch(c, tasks)), 202);
        expect_error(c, "bad", words);
        expect_good_ones(c);
    }
}

static void accept_between(struct scene *c, const char *operation)
{
    c->e.seen = c->e.count;
    assert_int_equal(send_accept(c, TEXT("%s,%s,%s", launch(c, task(c, "a", PLAIN)), operation,
                                         launch(c, task(c, "z", PLAIN)))),
                     202);
}

static void test_bad_group(void **state)
{
    (void)state;
    for (size_t i = 0;; i++) {
        struct scene *c = scene_begin();
        const char *words = "Executor has 1001 resources", *bad = bad_task(c, i, &words);
        accept_between(c, group(c, bad != NULL ? OWN : repeat(c, SMALL, 1001),
                                TEXT("%s,%s", task(c, "mate", PLAIN),
                                     task(c, "bad", bad != NULL ? bad : PLAIN))));
        expect_error(c, "mate", words);
        expect_error(c, "bad", words);
        expect_good_ones(c);
        if (bad == NULL)
            return;
    }
}

static void test_malformed_launch(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    accept_between(
        c, launch(c, task(c, "bad", COMMAND ",\"resources\":[{" SCALAR("cpus", "-1") "}]")));
    expect_error(c, "bad", "Invalid scalar resource");
    expect_good_ones(c);
}

#define ID "\"id\":{\"value\":\"o\"},"

static void test_bad_operation(void **state)
{
    (void)state;
    static const char *const rows[] = {
        RESERVE(ID, "%s"), // 1,001 resources
        RESERVE(ID, CPUS("-1")),
        RESERVE(ID, CPUS("99")),
        UNRESERVE(ID, CPUS("1")),
        CREATE(ID, VOLUME("v", "1")),
        DESTROY(ID, VOLUME("v", "1")),
        GROW(ID, VOLUME("v", "1"), DISK("1")),
        SHRINK(ID, VOLUME("v", "2"), "1"),
        "{" ID "\"type\":\"RESERVE\"}",
        "{" ID "\"type\":\"CREATE_DISK\"}",
        "{" ID "\"type\":\"DESTROY_DISK\"}",
        // These get no answer.
        "{\"type\":\"LAUNCH\"}",
        "{\"type\":\"LAUNCH_GROUP\"}",
        "{\"type\":\"OF_A_LATER_VERSION\"}",
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct scene *c = scene_begin();
        accept_between(c,
                       i == 0 ? TEXT(RESERVE(ID, "%s"), repeat(c, CPUS("0.001"), 1001)) : rows[i]);
        if (strstr(rows[i], ID) != NULL) {
            const Mesos__V1__OperationStatus *status = scene_status(c);
            assert_non_null(status);
            assert_int_equal(status->state, STATE(ERROR));
        }
        expect_good_ones(c);
    }
}

static void test_large_operation(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    accept_between(
        c, TEXT(RESERVE(ID, "{" SCALAR("cpus",
                                       "1") ",\"reservations\":[{\"type\":"
                                            "\"DYNAMIC\",\"role\":\"r\",\"principal\":\"p\",%s}]}"),
                labels(c, (size_t)4 * MIB)));
    const Mesos__V1__OperationStatus *status = scene_status(c);
    assert_non_null(status);
    assert_non_null(strstr(status->message, "with its labels, more than 4194304"));
    expect_good_ones(c);
}

static void test_too_many_tasks(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    assert_int_equal(send_accept(c, launch(c, repeat(c, task(c, "t", COMMAND), 10001))), 400);
    world_pass(&c->w, 102);
    assert_non_null(stream_offer(&c->s));
    scene_end(c);
}

// 85 copies of this FrameworkInfo fit into what one ACCEPT may send to an agent.
static void test_large_framework(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    AUTO_BUF struct buf tasks = BUF_INIT;
    const char *more = TEXT(",\"id\":{\"value\":\"M-0000\"},%s", labels(c, 3 * MIB));
    assert_int_equal(stream_call(&c->w, &c->s,
                                 "\"type\":\"UPDATE_FRAMEWORK\",\"update_framework\":" FRAMEWORK,
                                 more),
                     200);
    for (int i = 0; i < 87; i++)
        buf_printf(&tasks, "%s%s", i > 0 ? "," : "", task(c, TEXT("t%d", i), PLAIN));
    c->w.is_large = true;
    assert_int_equal(
        send_accept(c, TEXT("%s,%s", launch(c, tasks.data), group(c, OWN, task(c, "g", PLAIN)))),
        202);
    assert_int_equal(c->w.launches, 85);
    assert_int_equal(c->w.updates, 3);
    scene_end(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bad_task),         cmocka_unit_test(test_bad_group),
        cmocka_unit_test(test_malformed_launch), cmocka_unit_test(test_bad_operation),
        cmocka_unit_test(test_too_many_tasks),   cmocka_unit_test(test_large_framework),
        cmocka_unit_test(test_large_operation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
