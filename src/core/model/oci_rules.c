// SPDX-License-Identifier: Apache-2.0

#include "model/oci_rules.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"
#include "model/task_message.h"
#include "wire/wire.h"

// ---- the command ----

struct words {
    char **all;
    size_t count;
};

static void add_words(struct words *words, char *const *more, size_t count)
{
    for (size_t i = 0; i < count; i++)
        words->all[words->count++] = more[i];
}

static void add_shell(struct words *words, char *const *shell, size_t count, struct arena *arena)
{
    char *usual[] = {arena_strdup(arena, "/bin/sh"), arena_strdup(arena, "-c")};
    add_words(words, count > 0 ? shell : usual, count > 0 ? count : ARRAY_COUNT(usual));
}

static void set_words(Mesos__V1__CommandInfo *command, struct words words)
{
    command->has_shell = true;
    command->shell = false;
    command->value = words.all[0];
    command->arguments = words.all;
    command->n_arguments = words.count;
}

int oci_complete_command(const Meseta__ImageRuntime *runtime, const Mesos__V1__CommandInfo *command,
                         struct arena *arena, const Mesos__V1__CommandInfo **ret_command,
                         struct error *err)
{
    size_t most = runtime->n_entrypoint + runtime->n_cmd + command->n_arguments + 4;
    struct words words = {.all = arena_calloc(arena, most, sizeof(char *))};
    if (command->value != NULL && command->shell) {
        add_shell(&words, NULL, 0, arena);
        add_words(&words, &command->value, 1);
    } else {
        if (command->value != NULL)
            add_words(&words, &command->value, command->value[0] != '\0');
        else if (runtime->n_entrypoint != 1 || runtime->entrypoint[0][0] != '\0')
            add_words(&words, runtime->entrypoint, runtime->n_entrypoint);
        add_words(&words, command->arguments, command->n_arguments);
        if (command->value == NULL && command->n_arguments == 0)
            add_words(&words, runtime->cmd, runtime->n_cmd);
    }
    if (words.count == 0)
        return error_set(err, -EINVAL,
                         "No executable is found: neither the command nor the image names one");
    Mesos__V1__CommandInfo *whole = arena_dup(arena, command, sizeof(*command)); // a shallow copy
    set_words(whole, words);
    *ret_command = whole;
    return 0;
}

// ---- the stop signal ----

enum { REAL_TIME_FIRST = 34, SIGNAL_LAST = 64 }; // SIGRTMIN is glibc's, also in other images

// Reads "" or `sign` with a number. Returns -1 for anything else.
static int read_offset(const char *text, char sign)
{
    uint64_t offset = 0;
    if (text[0] != '\0' && (text[0] != sign || text_parse_u64(text + 1, &offset, NULL) < 0))
        return -1;
    return offset <= SIGNAL_LAST - REAL_TIME_FIRST ? (int)offset : -1;
}

// Returns 0 for an unknown signal.
static int find_signal(const char *text)
{
    const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;
    if (strncasecmp(name, "RTMIN", 5) == 0 && read_offset(name + 5, '+') >= 0)
        return REAL_TIME_FIRST + read_offset(name + 5, '+');
    if (strncasecmp(name, "RTMAX", 5) == 0 && read_offset(name + 5, '-') >= 0)
        return SIGNAL_LAST - read_offset(name + 5, '-');
    return strcasecmp(name, "POLL") == 0 ? SIGIO : signal_of_name(text);
}

int oci_stop_signal(const Meseta__ImageRuntime *runtime, int *ret_signal, struct error *err)
{
    const char *text = runtime->stopsignal;
    int signal = text != NULL && text[0] != '\0' ? find_signal(text) : SIGTERM;
    if (signal == 0)
        return error_set(err, -EINVAL, "The image's STOPSIGNAL '%.40s' is no signal", text);
    *ret_signal = signal;
    return 0;
}

// ---- the health check ----

static double seconds_or(int64_t ns, double usual)
{
    return ns > 0 ? (double)ns / 1e9 : usual;
}

Mesos__V1__HealthCheck *oci_health_check(const Meseta__ImageRuntime *runtime, struct arena *arena)
{
    const Meseta__ImageHealthcheck *given = runtime->healthcheck;
    if (given == NULL || given->n_test < 2)
        return NULL;
    size_t most = runtime->n_shell + given->n_test + 2;
    struct words words = {.all = arena_calloc(arena, most, sizeof(char *))};
    if (strcmp(given->test[0], "CMD-SHELL") == 0)
        add_shell(&words, runtime->shell, runtime->n_shell, arena);
    else if (strcmp(given->test[0], "CMD") != 0)
        return NULL;
    add_words(&words, given->test + 1, given->n_test - 1);
    Mesos__V1__HealthCheck *check =
        WIRE_NEW(arena, Mesos__V1__HealthCheck, mesos__v1__health_check);
    check->has_type = check->has_delay_seconds = check->has_interval_seconds = true;
    check->has_timeout_seconds = check->has_grace_period_seconds = true;
    check->has_consecutive_failures = true;
    check->type = MESOS__V1__HEALTH_CHECK__TYPE__COMMAND;
    check->command = WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    set_words(check->command, words);
    check->interval_seconds = check->delay_seconds = seconds_or(given->interval, 30);
    check->timeout_seconds = seconds_or(given->timeout, 30);
    check->grace_period_seconds = seconds_or(given->startperiod, 0);
    check->consecutive_failures = given->retries > 0 ? (uint32_t)given->retries : 3;
    check->has_meseta_start_delay_seconds = true;
    return check;
}
