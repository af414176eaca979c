// SPDX-License-Identifier: Apache-2.0
//
// tasks.json: apps, and the tasks that the master gets for them. Where a port or the task's id is
// only known then, "PORT0" and "THE-TASK" stand for it.

#include <stdio.h>
#include <string.h>

#include "base/text_file.h"
#include "wire/wire.h"
#include "world.h"

static const char *find_variable(const Mesos__V1__TaskInfo *task, const char *name)
{
    const Mesos__V1__Environment *environment = task->command->environment;
    for (size_t i = 0; i < environment->n_variables; i++)
        if (strcmp(environment->variables[i]->name, name) == 0)
            return environment->variables[i]->value;
    return NULL;
}

static void replace(struct buf *text, const char *word, const char *value)
{
    AUTO_BUF struct buf out = BUF_INIT;
    const char *from = text->data;
    for (const char *at; (at = strstr(from, word)) != NULL; from = at + strlen(word)) {
        buf_append(&out, from, (size_t)(at - from));
        buf_puts(&out, value);
    }
    buf_puts(&out, from);
    buf_clear(text);
    buf_append(text, out.data, out.size);
}

// The expected value with what is known now.
static const struct json_tree *fill(struct world *w, const struct json_tree *expected,
                                    const Mesos__V1__TaskInfo *task)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer writer;
    struct json_tree *filled;
    json_begin(&writer, &text);
    json_tree_put(&writer, expected);
    for (size_t i = 0; i < 2; i++) {
        char quoted[16], word[16];
        snprintf(word, sizeof(word), "PORT%zu", i);
        snprintf(quoted, sizeof(quoted), "\"PORT%zu\"", i);
        const char *value = find_variable(task, word);
        if (value == NULL)
            continue;
        replace(&text, quoted, value); // a number
    }
    replace(&text, "THE-TASK", task->task_id->value);
    char *copy = arena_strdup(w->arena, text.data);
    assert_int_equal(json_tree_read(w->arena, copy, strlen(copy), &filled, NULL), 0);
    return filled;
}

static void expect(struct world *w, const char *about, const char *name, const struct json_tree *is,
                   const struct json_tree *expected)
{
    if (json_tree_is_equal(is, expected))
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer writer;
    json_begin(&writer, &text);
    json_tree_put(&writer, is);
    buf_puts(&text, "\ninstead of\n");
    writer.needs_comma = false;
    json_tree_put(&writer, expected);
    fail_msg("%s: %s is\n%s", about, name, arena_strdup(w->arena, text.data));
}

static void check_environment(const struct json_tree *row, const Mesos__V1__TaskInfo *task)
{
    const char *about = json_tree_text(row, "about");
    JSON_TREE_FOREACH (json_tree_get(row, "env"), one) {
        char expected[64] = "";
        const char *is = find_variable(task, one->key);
        // "PORT0,PORT1"
        for (const char *at = one->text; *at != '\0';) {
            char word[8] = "";
            if (strncmp(at, "PORT", 4) == 0) {
                memcpy(word, at, 5);
                strcat(expected, find_variable(task, word));
                at += 5;
            } else {
                strncat(expected, at++, 1);
            }
        }
        if (is == NULL || strcmp(is, expected) != 0)
            fail_msg("%s: %s is %s instead of %s", about, one->key, is, expected);
    }
}

static void check(const struct json_tree *row)
{
    struct world w;
    AUTO_BUF struct buf body = BUF_INIT, text = BUF_INIT;
    struct json_writer writer;
    struct json_tree *json;
    const char *about = json_tree_text(row, "about");
    world_open(&w, 1);
    json_begin(&writer, &body);
    json_tree_put(&writer, json_tree_get(row, "app"));
    if (world_ask(&w, "POST", "/v2/apps", body.data) != 201)
        fail_msg("%s: %s", about, w.answer.body.data);
    world_turn(&w, 5);
    const Mesos__V1__TaskInfo *task = world_task(&w, NULL, 0)->info;
    assert_string_equal(task->labels->labels[--task->labels->n_labels]->key, "meseta_stamp");
    wire_json_encode(&task->base, &text);
    assert_int_equal(json_tree_read(w.arena, text.data, text.size, &json, NULL), 0);
    struct json_tree *command = json_tree_find(json, "command");
    json_tree_remove(command, "environment");
    JSON_TREE_FOREACH (json_tree_get(row, "task"), one)
        expect(&w, about, one->key, json_tree_get(json, one->key), fill(&w, one, task));
    JSON_TREE_FOREACH (json_tree_get(row, "lacks"), one)
        assert_int_equal(json_tree_get(json, one->text)->type, JSON_TREE_NULL);
    check_environment(row, task);
    world_close(&w);
}

static void test_tasks(void **state)
{
    (void)state;
    AUTO_FREE char *text = NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *rows;
    assert_int_equal(text_file_read(TASKS, 1 << 20, &text, NULL), 0);
    assert_int_equal(json_tree_read(arena, text, strlen(text), &rows, NULL), 0);
    JSON_TREE_FOREACH (rows, row)
        check(row);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_tasks)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
