// SPDX-License-Identifier: Apache-2.0
//
// web/assets/services/run_words.js has the same words.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/frame/shared/cli_run_words.h"
#include "model/sentences.h"

static const char *const reasons[][2] = {
    {"Resources", "waits for resources"},
    {"Priority", "waits for earlier jobs"},
    {"NeverFits", "fits on no agents"},
    {"NodeResting", "only a quarantined node has room"},
    {"NodeCannotStart", "only nodes that cannot start it have room"},
    {"UserLimit", "its user is at a limit"},
    {"Maintenance", "waits for the end of maintenance"},
    {"Reservation", "waits because of a reservation"},
    {"PartitionAccess", "is not admitted to its partition"},
    {"PartitionTimeLimit", "exceeds the time limit of its partition"},
    {"Volume", "waits for its volume"},
    {"Held", "is held"},
    {"HeldByAdmin", "is held by an admin"},
    {"HeldByRestore", "is held by a restore"},
    {"Dependency", "waits for another job"},
    {"DependencyNeverSatisfied", "its condition cannot come true"},
    {"BeginTime", "waits for its time"},
    {"MaxRunning", "waits for its turn"},
    {"RetryDelay", "waits for its retry"},
    {"FilesNodeDown", "waits for its files"},
    {"InvalidAccount", "its user was removed, or is held after a restore"},
};

const char *cli_run_text(struct cli *cli, const struct json_tree *json, const char *key)
{
    const char *text = json_tree_get(json, key)->text;
    return text != NULL ? cli_clean(cli->arena, text) : "";
}

const char *cli_run_id(struct cli *cli, const struct json_tree *run,
                       const struct json_tree *element)
{
    return json_tree_has(run, "array")
               ? arena_printf(cli->arena, "%s_%s", cli_run_text(cli, run, "number"),
                              cli_run_text(cli, element, "index"))
               : cli_run_text(cli, run, "number");
}

bool cli_run_is_part(const struct json_tree *run, const char *id)
{
    return json_tree_integer(run, "count") > 1 &&
           !text_is_equal(json_tree_get(run, "number")->text, id + strspn(id, "0"));
}

// ---- states ----

static bool is_failure(const char *state)
{
    return words_have("FAILED TIMEOUT OUT_OF_MEMORY NODE_FAIL PREEMPTED", state);
}

int64_t cli_run_count_failed(const struct json_tree *run)
{
    const struct json_tree *counts = json_tree_get(run, "counts");
    int64_t sum = 0;
    JSON_TREE_FOREACH (counts, one)
        if (one->key != NULL && is_failure(one->key))
            sum += json_tree_integer(counts, one->key);
    return sum;
}

int64_t cli_run_count_active(const struct json_tree *run)
{
    const struct json_tree *counts = json_tree_get(run, "counts");
    return json_tree_integer(counts, "PENDING") + json_tree_integer(counts, "RUNNING") +
           json_tree_integer(counts, "COMPLETING");
}

const char *cli_run_state(struct cli *cli, const struct json_tree *json)
{
    if (is_failure(json_tree_text(json, "state")))
        return "failed";
    if (cli_run_count_active(json) == 0 && cli_run_count_failed(json) > 0)
        return "failed"; // the API puts a cancel before a timeout
    return text_lower(arena_strdup(cli->arena, cli_run_text(cli, json, "state")));
}

const char *cli_run_counts(struct cli *cli, const struct json_tree *run)
{
    static const char *const states[] = {"COMPLETED", "FAILED",     "CANCELLED",
                                         "RUNNING",   "COMPLETING", "PENDING"};
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(states); i++) {
        int64_t count = is_failure(states[i])
                            ? cli_run_count_failed(run)
                            : json_tree_integer(json_tree_get(run, "counts"), states[i]);
        if (count > 0)
            buf_printf(&text, "%s%lld %s", text.size > 0 ? ", " : "", (long long)count, states[i]);
    }
    return text.size > 0 ? text_lower(arena_strdup(cli->arena, text.data)) : "";
}

const char *cli_run_duration(struct cli *cli, const struct json_tree *json)
{
    double end = json_tree_has(json, "ended") ? json_tree_number(json, "ended") / 1000 : cli_now();
    return json_tree_has(json, "started")
               ? cli_text_age(cli->arena, end - json_tree_number(json, "started") / 1000)
               : "";
}

// ---- why ----

// The API's reason, or HeldByAdmin or HeldByRestore.
static const char *find_reason(struct cli *cli, const struct json_tree *element)
{
    if (json_tree_is_true(element, "heldByAdmin"))
        return "HeldByAdmin";
    if (json_tree_is_true(element, "heldByRestore"))
        return "HeldByRestore";
    return cli_run_text(cli, element, "reason");
}

const char *cli_run_reason(struct cli *cli, const struct json_tree *element)
{
    const char *reason = find_reason(cli, element);
    for (size_t i = 0; i < ARRAY_COUNT(reasons); i++)
        if (strcmp(reasons[i][0], reason) == 0)
            return reasons[i][1];
    return reason;
}

static enum code code_of_message(const struct json_tree *element)
{
    return sentence_code_unless(code_of_name(json_tree_text(element, "messageCode")),
                                SENTENCE_OF_ELEMENT, json_tree_text(element, "message"));
}

bool cli_run_is_doubted(const struct json_tree *element)
{
    enum code code = code_of_message(element);
    return code == CODE_MAY_HAVE_RUN || code == CODE_HAS_RUN;
}

static const char *tell_reason(struct cli *cli, const struct json_tree *element)
{
    const char *text = cli_run_reason(cli, element);
    if (strcmp(find_reason(cli, element), "DependencyNeverSatisfied") == 0 &&
        json_tree_has(element, "ended"))
        text = "its condition could not come true"; // a requeue of the parent may change that
    if (!json_tree_has(element, "message"))
        return text;
    const char *message = cli_run_text(cli, element, "message");
    if (code_of_message(element) == CODE_MAY_HAVE_RUN)
        return arena_printf(cli->arena, "%s, and may have run after the backup", text);
    if (code_of_message(element) == CODE_WAITS_FOR || code_of_message(element) == CODE_HELD_BY_APPS)
        return arena_printf(cli->arena, "%s. %s", text, message);
    if (cli_run_is_doubted(element) || strcmp(find_reason(cli, element), "FilesNodeDown") == 0)
        return arena_printf(cli->arena, "%s. %s", text, message);
    return arena_printf(cli->arena, "%s, after: %s", text, message);
}

static const char *tell_state(struct cli *cli, const struct json_tree *run,
                              const struct json_tree *element)
{
    const char *state = json_tree_text(element, "state");
    const char *message = cli_run_text(cli, element, "message");
    if (json_tree_has(element, "reason"))
        return tell_reason(cli, element);
    if (strcmp(state, "TIMEOUT") == 0 && json_tree_has(run, "timeLimit"))
        return arena_printf(cli->arena, "timeout (limit %s)",
                            cli_text_age(cli->arena, json_tree_number(run, "timeLimit")));
    if (strcmp(state, "TIMEOUT") == 0)
        return "timeout";
    if (strcmp(state, "OUT_OF_MEMORY") == 0)
        return arena_printf(cli->arena, "out of memory (asked for %s)",
                            cli_text_megabytes(cli->arena, json_tree_number(run, "mem")));
    if (strcmp(state, "NODE_FAIL") == 0 && code_of_message(element) != CODE_FRAMEWORK_LOST)
        return arena_printf(cli->arena, "node lost%s%s", message[0] != '\0' ? ": " : "", message);
    if (json_tree_is_true(element, "notStarted") && code_of_message(element) != CODE_NOT_STARTED)
        return arena_printf(cli->arena, "not started%s%s", message[0] != '\0' ? ": " : "", message);
    if (message[0] != '\0')
        return message;
    if (json_tree_has(element, "cancelledBy"))
        return arena_printf(cli->arena, "by %s", cli_run_text(cli, element, "cancelledBy"));
    if (json_tree_integer(element, "signal") != 0)
        return arena_printf(cli->arena, "signal %s (%s)", cli_run_text(cli, element, "signal"),
                            strsignal((int)json_tree_integer(element, "signal")));
    if (json_tree_integer(element, "exitCode") != 0)
        return arena_printf(cli->arena, "exit code %s", cli_run_text(cli, element, "exitCode"));
    return "";
}

static const char *tell_preemption(struct cli *cli, const struct json_tree *element)
{
    const struct json_tree *last = json_tree_get(element, "preemption");
    int64_t count = json_tree_integer(last, "count");
    if (count > 1)
        return arena_printf(cli->arena, "%lld times, last for %s", (long long)count,
                            cli_run_text(cli, last, "cause"));
    return count == 1 ? arena_printf(cli->arena, "for %s", cli_run_text(cli, last, "cause")) : "";
}

const char *cli_run_why(struct cli *cli, const struct json_tree *run,
                        const struct json_tree *element)
{
    const char *why = tell_state(cli, run, element), *cause = tell_preemption(cli, element);
    const char *state = json_tree_text(element, "state");
    if (strcmp(state, "PREEMPTED") == 0)
        return arena_printf(cli->arena, "preempted%s%s", cause[0] != '\0' ? " " : "", cause);
    if (cause[0] == '\0' || is_failure(state))
        return why;
    return arena_printf(cli->arena, "%s%swas preempted %s", why, why[0] != '\0' ? "; " : "", cause);
}

const char *cli_run_join(struct cli *cli, const struct json_tree *list, bool are_words)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (list, one) {
        buf_puts(&text, one == list->first ? "" : are_words ? " " : ",");
        (are_words ? text_put_word : buf_puts)(&text, one->text != NULL ? one->text : "");
    }
    return text.size > 0 ? cli_clean(cli->arena, arena_strdup(cli->arena, text.data)) : "";
}
