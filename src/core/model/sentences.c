// SPDX-License-Identifier: Apache-2.0

#include "model/sentences.h"

#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/mem.h"
#include "base/text.h"
#include "model/task_message.h"

#define UNKNOWN_CONTAINER "Abnormal executor termination: unknown container"
#define RESTARTED "; the machine has restarted"

// A `*` stands for any text, and the first row that fits wins. Messages quote what users have
// written, so a row begins with the sender's own words wherever the sentence does.
static const struct {
    enum sentence_place place;
    enum code code;
    const char *pattern;
} rows[] = {
    {SENTENCE_OF_TASK, CODE_LATEST_STATE, "Reconciliation: Latest task state"},
    {SENTENCE_OF_TASK, CODE_UNDELIVERED, "Killed before delivery to the executor"},
    {SENTENCE_OF_TASK, CODE_DUPLICATE_TASK_ID, "Task has duplicate ID*"},
    {SENTENCE_OF_TASK, CODE_UNREACHABLE_TASK_ID, "Task reuses the ID of an unreachable task*"},
    {SENTENCE_OF_TASK, CODE_INVALID_OFFERS, "Task launched with invalid offers*"},
    {SENTENCE_OF_TASK, CODE_FETCH_FAILED, "Failed to launch container: *Failed to fetch*"},
    {SENTENCE_OF_TASK, CODE_OTHER, "Failed to launch container*"}, // it may end with a user's text
    {SENTENCE_OF_TASK, CODE_MEMORY_LIMIT, "*Memory limit exceeded: Requested: *"},
    {SENTENCE_OF_TASK, CODE_REBOOTED, "*" UNKNOWN_CONTAINER RESTARTED},
    {SENTENCE_OF_TASK, CODE_VANISHED,
     "*" UNKNOWN_CONTAINER "; it vanished while the agent was down"},
    {SENTENCE_OF_TASK, CODE_UNKNOWN_AFTER_REBOOT, "*" RESTARTED},

    {SENTENCE_OF_OPERATION, CODE_INVALID_OFFERS, "Operation attempted with invalid offers*"},
    {SENTENCE_OF_OPERATION, CODE_FEEDBACK_REFUSED, "Operation requested feedback*"},
    {SENTENCE_OF_OPERATION, CODE_FEEDBACK_REFUSED,
     "Operation on agent default resources requested feedback*"},

    {SENTENCE_OF_SCHEDULER, CODE_FRAMEWORK_FAILED_OVER, "Framework failed over*"},
    {SENTENCE_OF_SCHEDULER, CODE_FRAMEWORK_REMOVED, "Framework has been removed*"},
    {SENTENCE_OF_SCHEDULER, CODE_FRAMEWORK_UNAUTHORIZED, "Not authorized*"},
    {SENTENCE_OF_SCHEDULER, CODE_ROLES_REFUSED, "Roles { *"},

    {SENTENCE_OF_REFUSAL, CODE_AGENT_AWAY, "Agent removed while processing the call*"},
    {SENTENCE_OF_REFUSAL, CODE_AGENT_ACTIVE, "Agent is not deactivated*"},
    {SENTENCE_OF_REFUSAL, CODE_AGENT_DRAINING, "Agent is still in the DRAINING state*"},

    {SENTENCE_OF_ELEMENT, CODE_NOT_STARTED, "Not started: *"},
    {SENTENCE_OF_ELEMENT, CODE_LAUNCH_FAILED, "Failed to launch container*"},
    {SENTENCE_OF_ELEMENT, CODE_FRAMEWORK_LOST, "The service lost its framework*"},
    {SENTENCE_OF_ELEMENT, CODE_MAY_HAVE_RUN,
     "The state was restored, and it may have run after the backup"},
    {SENTENCE_OF_ELEMENT, CODE_HAS_RUN, "A task of it has * after the backup"},
    {SENTENCE_OF_ELEMENT, CODE_EXITED, "Command exited with status *"},
    {SENTENCE_OF_ELEMENT, CODE_EXITED, "Command terminated with signal *"},
    {SENTENCE_OF_ELEMENT, CODE_EXITED, "Container exited with status *"},
    {SENTENCE_OF_ELEMENT, CODE_EXITED, "Container terminated with signal *"},
    {SENTENCE_OF_ELEMENT, CODE_STOPPED_BY_USER, "it was stopped by a user"},
};

static bool fits(const char *pattern, const char *text)
{
    size_t size = strcspn(pattern, "*");
    if (strncmp(pattern, text, size) != 0)
        return false;
    if (pattern[size] == '\0')
        return text[size] == '\0';
    for (;;) {
        text += size;
        pattern += size + 1;
        size = strcspn(pattern, "*");
        if (pattern[size] == '\0')
            return text_ends_with(text, pattern);
        text = memmem(text, strlen(text), pattern, size);
        if (text == NULL)
            return false;
    }
}

enum code sentence_code(enum sentence_place place, const char *text)
{
    for (size_t i = 0; text != NULL && i < ARRAY_COUNT(rows); i++)
        if (rows[i].place == place && fits(rows[i].pattern, text))
            return rows[i].code;
    return CODE_OTHER;
}

enum code sentence_code_unless(unsigned given, enum sentence_place place, const char *text)
{
    return given != CODE_NONE ? code_of_number(given) : sentence_code(place, text);
}

int sentence_wait_status(const char *message)
{
    static const char exited[] = " exited with status ", signalled[] = " terminated with signal ";
    if (message == NULL ||
        (!text_starts_with(message, "Command ") && !text_starts_with(message, "Container ")))
        return -1;
    const char *rest = message + strcspn(message, " ");
    if (text_starts_with(rest, exited))
        return W_EXITCODE((uint8_t)strtol(rest + strlen(exited), NULL, 10), 0);
    if (!text_starts_with(rest, signalled))
        return -1;
    int signal = signal_of_description(rest + strlen(signalled));
    return signal > 0 && signal < 127 ? W_EXITCODE(0, signal) : -1;
}

size_t sentence_roles(struct arena *arena, const char *text, char ***ret_roles)
{
    const char *begin = NULL; // a framework's name may come first, and have a brace
    for (const char *next = strstr(text, "{ "); next != NULL; next = strstr(next + 1, "{ "))
        begin = next + 2;
    const char *end = begin != NULL ? strstr(begin, " }") : NULL;
    size_t size = end != NULL ? (size_t)(end - begin) : 0, count = 0;
    char *list = arena_strndup(arena, end != NULL ? begin : "", size);
    *ret_roles = arena_calloc(arena, size / 2 + 1, sizeof(**ret_roles));
    for (char *rest = NULL, *one = strtok_r(list, ", ", &rest); one != NULL;
         one = strtok_r(NULL, ", ", &rest))
        (*ret_roles)[count++] = one;
    return count;
}

char *sentence_former_parts(struct arena *arena, const char *faults)
{
    static const char check[] = "The check of ";
    AUTO_BUF struct buf parts = BUF_INIT;
    buf_putc(&parts, '\n');
    for (char *rest = arena_strdup(arena, faults), *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *colon = strstr(line, ": ");
        const char *checks = text_starts_with(line, check) ? line + strlen(check) : "";
        const char *end = strstr(checks, " would block it, ");
        if (end != NULL)
            buf_printf(&parts, "check %.*s\n", (int)(end - checks), checks);
        else if (colon != NULL)
            buf_printf(&parts, "%.*s\n", (int)(colon - line), line);
    }
    return arena_strdup(arena, parts.data);
}

enum yaml_mistake sentence_yaml_mistake(const char *problem)
{
    static const struct {
        enum yaml_mistake mistake;
        const char *words;
    } mistakes[] = {
        {YAML_MISTAKE_TOKEN, "cannot start any token"},
        {YAML_MISTAKE_COLON, "mapping values are not allowed"},
        {YAML_MISTAKE_TAB, "tab char"},
        {YAML_MISTAKE_INDENT, "expected key"},
        {YAML_MISTAKE_INDENT, "expected '-'"},
        {YAML_MISTAKE_ESCAPE, "unknown escape"},
        {YAML_MISTAKE_ANCHOR, "alphabetic or numeric"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(mistakes); i++)
        if (strstr(problem, mistakes[i].words) != NULL)
            return mistakes[i].mistake;
    return YAML_MISTAKE_OTHER;
}
