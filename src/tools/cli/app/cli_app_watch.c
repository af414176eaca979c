// SPDX-License-Identifier: Apache-2.0
//
// The last part of `mesos app deploy --wait`. The service counts a new app as deployed once its
// instances have started, even if they fail at once. So the command watches them for a moment. It
// gives up only at a failure, never during a delay or a slow start, since the app may yet come up.
// A program that cannot be started at all holds its deployment, so failures count during that too.
//
// A stack and its services are judged by mesos-marathon instead (stack/stack_release.c).

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/app/cli_app.h"
#include "remote/cli_progress.h"

#define READY_S 3.0 // the service's default of minReadySeconds

enum { LISTEN_PATIENCE_S = 300 };
enum { FAILURES_FORGIVEN = 2 }; // for each instance, however long they take

struct newcomer {
    const char *id;
    double since;         // when it was last seen to fail, or to be short of instances after that
    double failed_at;     // when its first failure was seen; 0: never
    double unready_count; // instances that do not listen at their routed port
    double unready_at;    // when that number last changed
    struct map failed;    // the ids of the tasks that have failed
    struct map counts;    // an instance -> the number of its failures
    bool has_finished;    // its program has ended well since the last failure
    bool is_settled;
    bool is_short; // of ready instances
};

struct app_watch {
    struct map by_path; // -> struct newcomer
    struct newcomer *all;
    size_t count;
    double patience;
};

// Returns how long the instances must run, in seconds.
static double find_ready_time(const struct app_view *view)
{
    const struct json_tree *strategy = json_tree_get(view->definition, "upgradeStrategy");
    if (view->instances == 0)
        return 0;
    if (json_tree_has(view->rollout, "minReadySeconds") &&
        json_tree_number(view->rollout, "minReadySeconds") == 0)
        return 0; // by the service's --min_ready_time
    if (json_tree_has(strategy, "minReadySeconds") &&
        json_tree_number(strategy, "minReadySeconds") < READY_S)
        return json_tree_number(strategy, "minReadySeconds");
    return READY_S;
}

// ---- failures ----

static const char *instance_of(struct cli *cli, const struct app_task *task)
{
    return arena_strndup(cli->arena, task->name, strcspn(task->name, "./"));
}

static unsigned long launch_of(const struct app_task *task)
{
    const char *rest = task->name + strcspn(task->name, "./");
    return *rest == '.' ? strtoul(rest + 1, NULL, 10) : 1;
}

// Returns whether the program has ended well since its last failure. Such a one is meant to end.
static bool has_finished(struct cli *cli, const struct app_view *view)
{
    const struct app_task *last = &view->failures[0];
    if (view->failure_count == 0)
        return false;
    if (strcmp(last->state, "TASK_FINISHED") == 0) // only pods record that
        return true;
    const char *instance = instance_of(cli, last);
    for (const struct app_task *task = view->tasks; task < view->tasks + view->task_count; task++)
        if (launch_of(task) > launch_of(last) + 1 && strcmp(instance_of(cli, task), instance) == 0)
            return true;
    return false;
}

// Counts the failures that were not seen before. Returns the highest count that they bring an
// instance to, or 0 if there are none.
static uintptr_t count_failures(struct cli *cli, struct newcomer *n, const struct app_view *view)
{
    uintptr_t most = 0;
    for (size_t i = view->failure_count; i > 0; i--) {
        const struct app_task *failure = &view->failures[i - 1];
        if (!failure->is_current || !words_have("TASK_FAILED TASK_ERROR", failure->state))
            continue;
        if (map_put(&n->failed, failure->id, n) != NULL)
            continue;
        cli_app_tell_failure(cli, view, failure);
        const char *instance = instance_of(cli, failure);
        uintptr_t count = (uintptr_t)map_get(&n->counts, instance) + 1;
        map_put(&n->counts, instance, (void *)count);
        most = count > most ? count : most;
    }
    if (most > 0 && n->failed_at == 0)
        n->failed_at = cli_now();
    return most;
}

// `most` is the result of count_failures.
static bool has_kept_failing(const struct newcomer *n, const struct app_view *view, uintptr_t most,
                             double patience)
{
    if (most == 0 || cli_now() - n->failed_at < patience)
        return false;
    // An old Marathon gives each launch a new instance.
    return most > FAILURES_FORGIVEN ||
           (double)n->failed.count > FAILURES_FORGIVEN * view->instances;
}

// Returns whether it has kept failing.
static bool judge(struct cli *cli, struct newcomer *n, const struct app_view *view, double patience)
{
    double now = cli_now(), ready_time = find_ready_time(view);
    if (ready_time == 0) {
        n->is_settled = true;
        return false;
    }
    uintptr_t most = count_failures(cli, n, view);
    n->has_finished = (n->has_finished && most == 0) || has_finished(cli, view);
    n->is_short = n->failed_at != 0 && view->ready < view->instances && !n->has_finished;
    if (most > 0 || n->is_short)
        n->since = now;
    n->is_settled = now - n->since >= ready_time;
    return has_kept_failing(n, view, most, patience);
}

static int check_exits(struct cli *cli, struct newcomer *n, const struct app_view *view,
                       struct error *err)
{
    if (json_tree_integer(json_tree_get(view->shown, "exitState"), "failed") == 0)
        return 0;
    count_failures(cli, n, view);
    n->failed_at = cli_now();
    return error_set(err, CLI_ERROR_FAILED,
                     "%s has failed, and its restart policy starts it no more. Deploy again, "
                     "or roll back. For its output: mesos app logs --failed %s",
                     view->id, view->id);
}

// ---- an instance that never listens ----

// Fails after five minutes, as for a first health check, unless --watch gives another time.
static int check_listening(struct newcomer *n, const struct app_view *view, double patience,
                           struct error *err)
{
    double count = cli_app_count_not_listening(view);
    if (count != n->unready_count)
        n->unready_at = cli_now();
    n->unready_count = count;
    patience = patience != CLI_APP_PATIENCE_S ? patience : LISTEN_PATIENCE_S;
    if (count == 0 || cli_now() - n->unready_at < patience)
        return 0;
    return error_set(
        err, CLI_ERROR_FAILED,
        "%s runs, but does not listen at the port of its ingress, or only on 127.0.0.1, or answers "
        "with server errors. It gets requests as soon as that ends. Read `mesos app logs %s`, or "
        "wait longer with --watch",
        view->id, view->id);
}

// ---- the watch ----

static void add_newcomer(struct cli *cli, struct app_watch *watch, const char *id)
{
    struct newcomer *n = &watch->all[watch->count++];
    n->id = id;
    map_put(&watch->by_path, cli_app_path(cli, "", id, ""), n);
}

struct app_watch *cli_app_watch_begin(struct cli *cli, const struct cli_change *change)
{
    struct app_watch *watch = arena_calloc(cli->arena, 1, sizeof(*watch));
    size_t count = change->created != NULL ? change->created->count : 0;
    watch->patience = change->patience > 0 ? change->patience : CLI_APP_PATIENCE_S;
    watch->all = arena_calloc(cli->arena, count + 1, sizeof(*watch->all));
    if (count > 0)
        JSON_TREE_FOREACH (change->created, one)
            add_newcomer(cli, watch, one->text);
    return watch;
}

void cli_app_watch_end(struct app_watch *watch)
{
    for (size_t i = 0; i < watch->count; i++) {
        map_free(&watch->all[i].failed);
        map_free(&watch->all[i].counts);
    }
    map_free(&watch->by_path);
}

// Fails if the app is watched and keeps failing.
static int judge_start(struct cli *cli, void *ctx, const struct app_view *view, struct error *err)
{
    struct app_watch *watch = ctx;
    struct newcomer *n = map_get(&watch->by_path, cli_app_path(cli, "", view->id, ""));
    if (strcmp(cli_app_once_state(view->shown), "failed") == 0)
        return error_set(
            err, CLI_ERROR_FAILED,
            "%s has failed, so the deployment has stopped there. Deploy again with --force, or "
            "roll back. For its output: mesos app logs %s",
            view->id, view->id);
    if (n != NULL && check_listening(n, view, watch->patience, err) != 0)
        return CLI_ERROR_FAILED;
    if (n == NULL || view->finished != NULL ||
        json_tree_get(view->definition, "healthChecks")->count > 0)
        return 0;
    int r = check_exits(cli, n, view, err);
    if (r != 0 || !has_kept_failing(n, view, count_failures(cli, n, view), watch->patience))
        return r;
    return error_set(err, CLI_ERROR_FAILED,
                     "%s keeps failing to start. Its deployment keeps trying, until you deploy a "
                     "corrected file or scale it to 0, each with --force. For the cause: "
                     "mesos app info %s",
                     view->id, view->id);
}

int cli_app_wait_watching(struct cli *cli, const char *deployment, const char *pod,
                          struct app_watch *watch, struct error *err)
{
    const struct app_watcher watcher = {judge_start, watch};
    return cli_app_wait_with(cli, deployment, pod, watch != NULL ? &watcher : NULL, err);
}

// Sets `ret_is_over` if the error is final.
static int look_at_newcomer(struct cli *cli, struct newcomer *n, double patience, bool *ret_is_over,
                            struct error *err)
{
    struct app_view view = {0};
    int r = cli_app_view(cli, n->id, &view, err);
    if (r != 0 && r != CLI_ERROR_NOT_FOUND)
        return r;
    if (r == 0 && check_exits(cli, n, &view, err) != 0) {
        *ret_is_over = true;
        return CLI_ERROR_FAILED;
    }
    bool is_stopped = r != 0 || view.instances == 0;
    bool has_exited = r == 0 && json_tree_has(view.shown, "exitState");
    n->is_settled = view.finished != NULL || (is_stopped && (n->failed_at == 0 || has_exited));
    if (n->is_settled)
        return 0;
    *ret_is_over = is_stopped || judge(cli, n, &view, patience);
    if (is_stopped)
        return error_set(err, CLI_ERROR_FAILED, "%s has failed, and was then stopped", n->id);
    if (*ret_is_over)
        return error_set(err, CLI_ERROR_FAILED,
                         "%s is deployed, but its program keeps failing. mesos-marathon keeps "
                         "starting it, until you deploy a corrected file or scale it to 0. For its "
                         "output: mesos app logs --failed %s",
                         view.id, view.id);
    r = check_listening(n, &view, patience, err);
    *ret_is_over = r != 0;
    return r;
}

static int look_at_newcomers(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct app_watch *watch = ctx;
    const struct newcomer *awaited = NULL;
    for (struct newcomer *n = watch->all; n < watch->all + watch->count; n++) {
        int r = n->is_settled ? 0 : look_at_newcomer(cli, n, watch->patience, ret_is_over, err);
        if (r != 0)
            return r;
        if (!n->is_settled && (awaited == NULL || n->failed_at != 0))
            awaited = n;
    }
    *ret_is_over = awaited == NULL;
    if (awaited != NULL && awaited->failed_at != 0)
        cli_progress(cli, "%s: waiting for it to start again, and to stay up", awaited->id);
    return 0;
}

int cli_app_watch_new(struct cli *cli, struct app_watch *watch, struct error *err)
{
    if (watch->count == 0)
        return 0;
    for (struct newcomer *n = watch->all; n < watch->all + watch->count; n++)
        n->since = cli_now();
    int r = cli_app_look_on(cli, look_at_newcomers, watch, err);
    bool is_down = false;
    for (struct newcomer *n = watch->all; n < watch->all + watch->count; n++)
        is_down = is_down || ((n->failed_at != 0 || n->unready_count > 0) && !n->is_settled);
    if (r == 0 || is_down)
        return r;
    // The deployment has finished, and nothing is known against it.
    cli_progress_hide();
    fprintf(stderr, "Warning: the new instances could not be watched: %s\n",
            cli_clean(cli->arena, err->text));
    return 0;
}
