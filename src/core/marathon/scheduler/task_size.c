// SPDX-License-Identifier: Apache-2.0
//
// Sums the texts that every task of a definition carries. The real task is a little larger, and
// refusal.c measures it again at its launch.

#include "marathon/scheduler/task_size.h"

#include "model/validate.h"

enum { WORD_SIZE_MAX = 128 * 1024 }; // Linux's MAX_ARG_STRLEN, with pages of 4 KiB

struct measure {
    size_t size;
    size_t longest;   // of the variables and arguments
    const char *name; // of that one
};

static void add_word(struct measure *sum, const char *name, const char *text)
{
    size_t size = text != NULL ? strlen(text) : 0;
    sum->size += size;
    if (size > sum->longest) {
        sum->longest = size;
        sum->name = name;
    }
}

static void add_variables(struct measure *sum, Marathon__VariableEntry *const *all, size_t count)
{
    for (size_t at = 0; at < count; at++) {
        sum->size += strlen(all[at]->key);
        add_word(sum, all[at]->key, all[at]->value->text);
    }
}

static void add_labels(struct measure *sum, Marathon__TextEntry *const *all, size_t count)
{
    for (size_t at = 0; at < count; at++)
        sum->size += strlen(all[at]->key) + strlen(all[at]->value);
}

static void add_container(struct measure *sum, const Marathon__PodContainer *container)
{
    const Marathon__Command *command = WIRE_GET(container->exec, command);
    add_variables(sum, WIRE_LIST(container, environment));
    add_labels(sum, WIRE_LIST(container, labels));
    add_word(sum, "shell", WIRE_GET(command, shell));
    WIRE_FOREACH (command, argv, one)
        add_word(sum, "argv", one);
}

static bool check_size(struct rest_call *c, const char *id, const char *what, size_t size,
                       size_t most)
{
    if (size > most)
        marathon_answer_error(c->answer, 422,
                              "%s: %s would have %zu bytes of variables, arguments and labels, and "
                              "may have %zu. Pass large values as files",
                              id, what, size, most);
    return size <= most;
}

bool task_size_check(struct rest_call *c, const char *id, const Marathon__App *definition)
{
    struct measure sum = {0};
    add_variables(&sum, WIRE_LIST(definition, env));
    add_word(&sum, "cmd", definition->cmd);
    WIRE_FOREACH (definition, args, one)
        add_word(&sum, "args", one);
    if (!definition_is_pod(definition))
        add_labels(&sum, WIRE_LIST(definition, labels));
    size_t shared = sum.size, largest = sum.size, total = 0;
    WIRE_FOREACH (definition, containers, container) {
        sum.size = shared;
        add_container(&sum, container);
        largest = sum.size > largest ? sum.size : largest;
        total += sum.size;
    }
    if (!check_size(c, id, "a task", largest, VALIDATE_TASK_SIZE_MAX) ||
        !check_size(c, id, "an instance", total, POD_SIZE_MAX))
        return false;
    if (sum.longest >= WORD_SIZE_MAX)
        rest_warn(c,
                  "%s: '%.100s' has %zu bytes. Linux usually starts no program with a variable or "
                  "an argument of 128 KiB. Pass it as a file",
                  id, sum.name, sum.longest);
    return true;
}
