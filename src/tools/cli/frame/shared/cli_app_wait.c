// SPDX-License-Identifier: Apache-2.0
//
// Follows running deployments. `--wait` reports what a deployment waits for, and then checks that
// it was not undone.

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_app_view.h"
#include "remote/cli_progress.h"
#include "remote/cli_warning_codes.h"

#define PAUSE_MIN_S 0.01
#define PAUSE_MAX_S 0.3

enum { LOOK_EVERY_S = 1, UNHEALTHY_AFTER_S = 9, FAILING_MAX_S = 30 };
enum { REST_PER_BUSY_S = 5 }; // large apps are looked at less often, to spare the service
enum { ENDING_SHOWN = 3 };    // tasks of an app

int cli_app_look_on(struct cli *cli, cli_app_look_fn *look, void *ctx, struct error *err)
{
    double begun = cli_now(), looked = begun;
    double failing = 0; // for so long, in pauses; the service may be restarting or failing over
    for (;;) {
        bool is_over = false;
        // A pause adds at most a tenth to the wait. A look that the service has held needs none.
        double pause = fmin(fmax((cli_now() - begun) / 10, PAUSE_MIN_S), PAUSE_MAX_S);
        double left = fmin(fmax(looked + pause - cli_now(), 0), pause);
        nanosleep(&(struct timespec){.tv_nsec = (long)(left * 1e9)}, NULL);
        looked = cli_now();
        // Waiting may take days, so each poll gets its own arena.
        struct arena *arena = TAKE_PTR(cli->arena);
        cli->arena = arena_new(0, 0);
        int r = look(cli, ctx, &is_over, err);
        arena_free(cli->arena);
        cli->arena = arena;
        failing = r != 0 ? failing + pause : 0;
        if (is_over || r == CLI_ERROR_DENIED || failing > FAILING_MAX_S)
            return r;
    }
}

// ---- what a deployment waits for ----

// Appends "1 instance waits" or "2 instances wait".
static void put_count(double count, const char *one, const char *many, struct buf *out)
{
    buf_printf(out, count == 1 ? "%.0f instance %s" : "%.0f instances %s", count,
               count == 1 ? one : many);
}

static void put_pause(const char *id, const struct json_tree *pause, struct buf *out)
{
    buf_printf(out, "%s: %.0f of %.0f instances have the new definition; ", id,
               json_tree_number(pause, "replaced"), json_tree_number(pause, "instances"));
    if (json_tree_get(pause, "secondsLeft")->type == JSON_TREE_NULL)
        buf_printf(out, "to go on: mesos app continue %s", id);
    else
        buf_puts(out, "the change goes on after a pause");
}

// The code stays beside the words, since the API and the manual use it.
const char *cli_app_name_lack(struct arena *arena, const struct json_tree *why)
{
    static const char *const lacks[][2] = {
        {"UnfulfilledRole", "the resources belong to another role"},
        {"UnfulfilledConstraint", "its constraints are not met"},
        {"NoCorrespondingReservationFound", "there is no reservation for it"},
        {"AgentMaintenance", "a drain or maintenance keeps it out"},
        {"InsufficientCpus", "too few CPUs are free"},
        {"InsufficientMemory", "too little memory is free"},
        {"InsufficientDisk", "too little disk is free"},
        {"InsufficientGpus", "too few GPUs are free"},
        {"InsufficientPorts", "a port that it needs is taken or not offered"},
        {"DeclinedScarceResources", "the room is kept for what needs GPUs"},
    };
    const char *code = json_tree_text(why, "reason"), *words = "it does not fit";
    double count = json_tree_number(why, "declined");
    for (size_t i = 0; i < ARRAY_COUNT(lacks); i++)
        if (strcmp(code, lacks[i][0]) == 0)
            words = lacks[i][1];
    return arena_printf(arena, "%s on %.0f agent%s (%s)", words, count, count == 1 ? "" : "s",
                        cli_clean(arena, code));
}

static void put_reasons(const struct json_tree *item, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *summary = json_tree_get(item, "processedOffersSummary");
    const char *between = ": ";
    put_count(json_tree_number(item, "count"), "finds no place", "find no place", out);
    if (json_tree_has(summary, "message")) {
        buf_printf(out, ": %s", cli_clean(arena, json_tree_text(summary, "message")));
        return;
    }
    JSON_TREE_FOREACH (json_tree_get(summary, "rejectSummaryLastOffers"), why) {
        if (json_tree_number(why, "declined") == 0)
            continue;
        buf_printf(out, "%s%s", between, cli_app_name_lack(arena, why));
        between = ", ";
    }
}

// Adds the last failure if it was of the current definition, since it may keep recurring.
static void put_failure(const struct app_view *view, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *message = view->failures[0].message;
    if (view->failure_count > 0 && view->failures[0].is_current)
        buf_printf(out, " (the last task failed%s%s)", message[0] != '\0' ? ": " : "",
                   cli_app_gist(arena, message));
}

// What a deployment's current step waits for.
struct why {
    struct buf text;
    double ready, instances; // of all its apps
    bool is_held;            // by a pause, a lack of room or a failure; then a bar would mislead
    bool tells_failures, tells_unhealthy;
    struct buf *first_failure;         // see check_start; may be NULL
    const struct app_watcher *watcher; // may be NULL
    bool is_given_up;                  // by the watcher
};

static struct buf *next_part(struct why *why)
{
    buf_puts(&why->text, why->text.size > 0 ? "; " : "");
    return &why->text;
}

// Reports surplus instances, which may take their grace period to end.
static void put_ending(const struct json_tree *app, double count, struct buf *out)
{
    put_count(count, "is to end", "are to end", out);
    if (json_tree_has(app, "taskKillGracePeriodSeconds"))
        buf_printf(out, ", with %.0f s to finish",
                   json_tree_number(app, "taskKillGracePeriodSeconds"));
}

static const struct json_tree *find_waiting(const struct json_tree *queue,
                                            const struct app_view *view)
{
    JSON_TREE_FOREACH (json_tree_get(queue, "queue"), item)
        if (strcmp(json_tree_text(json_tree_get(item, view->is_pod ? "pod" : "app"), "id"),
                   view->id) == 0)
            return json_tree_number(item, "count") > 0 ? item : NULL; // it may only pull an image
    return NULL;
}

// While new instances are not all there, the surplus is that of an update.
static bool is_ending(const struct app_view *view, double running)
{
    return running > view->instances && view->ready >= view->instances;
}

// Names the tasks that are using a grace period of the app's own, and quotes what they wait for.
static void put_ending_tasks(struct cli *cli, const struct app_view *view, bool are_counted,
                             struct why *why)
{
    const struct app_task *shown[ENDING_SHOWN];
    size_t count = 0;
    if (!json_tree_has(view->shown, "taskKillGracePeriodSeconds"))
        return;
    for (const struct app_task *task = view->tasks; task < view->tasks + view->task_count; task++) {
        if (strcmp(task->state, "TASK_KILLING") != 0)
            continue;
        if (count < ENDING_SHOWN)
            shown[count] = task;
        count++;
    }
    if (count > 0 && !are_counted)
        put_ending(view->shown, (double)count, next_part(why));
    for (size_t i = 0; i < count && i < ENDING_SHOWN; i++) {
        buf_printf(next_part(why), "on %s", shown[i]->node);
        size_t plain = why->text.size;
        cli_app_put_last_word(cli, shown[i], &why->text);
        why->is_held = why->is_held || why->text.size > plain;
    }
}

double cli_app_count_not_listening(const struct app_view *view)
{
    double count = 0;
    for (size_t i = 0; i < view->task_count; i++)
        count += view->tasks[i].is_current && view->tasks[i].awaits_port;
    return count;
}

// Describes why an app's change is not done: instances wait for an offer, are starting, are
// unhealthy, or are ending.
static void put_state(struct cli *cli, const struct app_view *view, const struct json_tree *queue,
                      struct why *why)
{
    const struct json_tree *app = view->shown, *waiting = find_waiting(queue, view);
    struct buf *out = next_part(why);
    double staged = json_tree_number(app, "tasksStaged");
    double running = json_tree_number(app, "tasksRunning");
    bool is_checked = cli_app_has_checks(app);
    const char *pull = cli_app_tell_pull(cli, app);
    bool has_only_surplus = waiting == NULL && staged == 0 && is_ending(view, running);
    buf_printf(out, "%s: ", view->id);
    if (pull != NULL)
        buf_puts(out, pull);
    else if (waiting != NULL &&
             json_tree_number(json_tree_get(waiting, "delay"), "timeLeftSeconds") > 0)
        put_count(json_tree_number(waiting, "count"), "waits before it starts again",
                  "wait before they start again", out);
    else if (waiting != NULL)
        put_reasons(waiting, out);
    else if (staged > 0)
        put_count(staged, "starts", "start", out);
    else if (json_tree_has(app, "runOnce"))
        buf_printf(out, "its one-time task: %s", running > 0 ? "running" : cli_app_once_state(app));
    else if (has_only_surplus)
        put_ending(app, running - view->instances, out);
    else if (cli_app_count_not_listening(view) > 0)
        put_count(cli_app_count_not_listening(view), "does not serve its routed port yet",
                  "do not serve their routed port yet", out);
    else
        buf_printf(out, "%.0f of %.0f %sinstances %s", view->ready, view->instances,
                   view->outdated > 0 ? "new " : "", is_checked ? "are healthy" : "run");
    size_t plain = out->size;
    put_failure(view, out);
    JSON_TREE_FOREACH (view->warnings, one)
        if (cli_warning_code(one) == CODE_HEALTH_CHECKS_FAIL)
            buf_printf(out, "; %s", one->text);
    why->is_held = why->is_held || waiting != NULL || pull != NULL || out->size > plain;
    put_ending_tasks(cli, view, has_only_surplus, why);
}

// A package's app can ask that a failed start ends the wait. The failure that the first look finds
// does not count, since its cause may be fixed by now. `first` keeps its task's id.
static int check_start(const struct app_view *view, struct buf *first, struct error *err)
{
    if (!json_tree_has(json_tree_get(view->definition, "labels"), "MESOS_PACKAGE_FAILS_FAST"))
        return 0;
    bool has_failed = view->failure_count > 0 && view->failures[0].is_current;
    if (first->size == 0)
        buf_puts(first, has_failed ? view->failures[0].id : "-");
    if (!has_failed || strcmp(first->data, view->failures[0].id) == 0)
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "%s cannot start, and keeps trying. Fix what is named above, or change an "
                     "option by `mesos package update NAME --force --set OPTION=VALUE`",
                     view->id);
}

static int add_action(struct cli *cli, const struct json_tree *action,
                      const struct json_tree *queue, struct why *why, struct error *err)
{
    const struct json_tree *pause = json_tree_get(action, "pause");
    const char *id = json_tree_text(action, json_tree_has(action, "pod") ? "pod" : "app");
    struct app_view view;
    if (id[0] == '\0')
        return 0;
    if (pause->type == JSON_TREE_OBJECT) {
        put_pause(id, pause, next_part(why));
        why->is_held = true;
        return 0;
    }
    int r = cli_app_view(cli, id, &view, err);
    if (r == CLI_ERROR_NOT_FOUND)
        buf_printf(next_part(why), "%s: its instances are ending", id);
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r;
    why->ready += fmin(view.ready, view.instances);
    why->instances += view.instances;
    bool is_through = view.ready == view.instances && view.outdated == 0 &&
                      (view.finished != NULL || !json_tree_has(view.shown, "runOnce"));
    if (!is_through || why->text.size == 0) // a large group names only the apps that it waits for
        put_state(cli, &view, queue, why);
    if (why->tells_failures && view.failure_count > 0 && view.failures[0].is_current)
        cli_app_tell_failure(cli, &view, &view.failures[0]);
    if (why->tells_unhealthy)
        cli_app_tell_unhealthy(cli, &view);
    r = why->watcher != NULL ? why->watcher->judge(cli, why->watcher->ctx, &view, err) : 0;
    if (r == 0 && why->first_failure != NULL)
        r = check_start(&view, why->first_failure, err);
    why->is_given_up = r != 0;
    return r;
}

static int find_why(struct cli *cli, const struct json_tree *deployment, struct why *why,
                    struct error *err)
{
    struct json_tree *queue;
    int r = cli_app_ask(cli, "GET", "/v2/queue", NULL, &queue, err);
    JSON_TREE_FOREACH (json_tree_get(deployment, "currentActions"), action)
        if (r == 0)
            r = add_action(cli, action, queue, why, err);
    return r;
}

struct waiting {
    const char *deployment; // NULL: any that affects `pod`
    const char *pod;
    const struct app_watcher *watcher; // may be NULL
    double begun, next_look;
    struct why why; // as last found
    struct buf first_failure;
};

static bool is_awaited(const struct waiting *w, const struct json_tree *deployment)
{
    if (w->deployment != NULL)
        return strcmp(json_tree_text(deployment, "id"), w->deployment) == 0;
    JSON_TREE_FOREACH (json_tree_get(deployment, "affectedPods"), one)
        if (text_is_equal(one->text, w->pod))
            return true;
    return false;
}

static int find_deployment(struct cli *cli, const struct waiting *w,
                           const struct json_tree **ret_one, struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", "/v2/deployments", NULL, &json, err);
    *ret_one = NULL;
    if (r == 0)
        JSON_TREE_FOREACH (json, one)
            if (is_awaited(w, one))
                *ret_one = one;
    return r;
}

static void show_progress(const struct cli *cli, const struct why *why)
{
    if (why->text.size == 0)
        return;
    if (why->is_held || why->ready == why->instances)
        cli_progress(cli, "%s", why->text.data);
    else
        cli_progress_bar(cli, (uint64_t)why->ready, (uint64_t)why->instances, "%s", why->text.data);
}

static int look_at_deployment(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct waiting *w = ctx;
    const struct json_tree *one;
    int r = find_deployment(cli, w, &one, err);
    *ret_is_over = r == 0 && one == NULL;
    if (r == CLI_ERROR_UNREACHABLE)
        cli_progress(cli, "Waiting for mesos-marathon, which does not answer");
    if (r != 0 || one == NULL || (cli->ids_only && w->watcher == NULL))
        return r;
    if (cli_now() >= w->next_look) {
        double began = cli_now();
        buf_free(&w->why.text);
        w->why = (struct why){.tells_failures = true,
                              .tells_unhealthy = began - w->begun >= UNHEALTHY_AFTER_S,
                              .first_failure = &w->first_failure,
                              .watcher = w->watcher};
        r = find_why(cli, one, &w->why, err);
        *ret_is_over = w->why.is_given_up;
        double busy = fmin(fmax(cli_now() - began, 0), 10);
        w->next_look = cli_now() + LOOK_EVERY_S + busy * REST_PER_BUSY_S;
    }
    if (r == 0)
        show_progress(cli, &w->why);
    return r;
}

static int wait_for(struct cli *cli, struct waiting *waiting, struct error *err)
{
    waiting->begun = cli_now();
    waiting->next_look = waiting->begun + PAUSE_MAX_S; // offers take a moment
    int r = cli_app_look_on(cli, look_at_deployment, waiting, err);
    buf_free(&waiting->why.text);
    buf_free(&waiting->first_failure);
    cli_progress_hide();
    return r;
}

int cli_app_wait(struct cli *cli, const char *deployment, struct error *err)
{
    return wait_for(cli, &(struct waiting){.deployment = deployment}, err);
}

int cli_app_wait_with(struct cli *cli, const char *deployment, const char *pod,
                      const struct app_watcher *watcher, struct error *err)
{
    struct waiting waiting = {.deployment = deployment, .pod = pod, .watcher = watcher};
    return wait_for(cli, &waiting, err);
}

void cli_app_show_deployment(struct cli *cli, const char *deployment, double waited)
{
    struct waiting w = {.deployment = deployment, .begun = cli_now() - waited};
    struct error ignored; // the caller's own request tells
    bool is_over;
    (void)look_at_deployment(cli, &w, &is_over, &ignored);
    if (is_over)
        cli_progress(cli, "Watching the instances");
    buf_free(&w.why.text);
    buf_free(&w.first_failure);
}

int cli_app_put_change(struct cli *cli, const struct json_tree *app, struct error *err)
{
    const struct json_tree *first = json_tree_get(app, "deployments")->first, *one;
    if (first == NULL)
        return 0;
    struct waiting w = {.deployment = json_tree_text(first, "id")};
    int r = find_deployment(cli, &w, &one, err);
    if (r == 0 && one != NULL)
        r = find_why(cli, one, &w.why, err);
    if (r == 0)
        cli_field(cli, "Change", w.why.text.data);
    buf_free(&w.why.text);
    return r;
}

// ---- the outcome ----

// A short time-out may have undone the change before the wait has seen a failure.
static void tell_failure_of(struct cli *cli, const struct json_tree *answer, const char *version)
{
    if (!json_tree_has(answer, "app"))
        return;
    struct app_view view = cli_app_view_of(cli, answer);
    if (view.failure_count > 0 && strcmp(view.failures[0].version, version) == 0)
        cli_app_tell_failure(cli, &view, &view.failures[0]);
}

// Fails if the app or group is gone, or has a newer version than ours. An app that was only scaled
// since still has our definition. With `follows`, waits for an earlier deployment of the app.
static int look_at(struct cli *cli, const char *path, const char *version, bool follows,
                   struct error *err)
{
    struct json_tree *json = NULL;
    int r = cli_app_ask(cli, "GET", path, NULL, &json, err);
    if (r != 0 && r != CLI_ERROR_NOT_FOUND)
        return r;
    if (r == 0) {
        const struct json_tree *app =
            json_tree_has(json, "app") ? json_tree_get(json, "app") : json;
        const struct json_tree *other = json_tree_get(app, "deployments")->first;
        const char *configured =
            json_tree_text(json_tree_get(app, "versionInfo"), "lastConfigChangeAt");
        int order = strcmp(json_tree_text(app, "version"), version);
        if (order < 0 && follows && other != NULL) {
            const char *own = json_tree_text(app, "version");
            r = cli_app_wait(cli, json_tree_text(other, "id"), err);
            return r == 0 ? look_at(cli, path, own, false, err) : r;
        }
        if (order <= 0 || strcmp(configured, version) == 0)
            return 0;
        tell_failure_of(cli, json, version);
        cli_app_warn(cli, json); // the service says why it has rolled the change back
    }
    return error_set(err, CLI_ERROR_FAILED,
                     "The change was taken back, or another one took its place");
}

int cli_app_check(struct cli *cli, const char *target, const char *body, const char *version,
                  struct error *err)
{
    char *path = arena_strndup(cli->arena, target, strcspn(target, "?"));
    struct json_tree *given;
    bool is_group = text_starts_with(path, "/v2/groups");
    bool is_whole = strstr(target, "partialUpdate=false") != NULL;
    if (text_ends_with(path, "/restart"))
        path[strlen(path) - strlen("/restart")] = '\0';
    if (!is_group && strcmp(path, "/v2/apps") != 0)
        return look_at(cli, path, version, is_whole, err);
    if (body == NULL || json_tree_read(cli->arena, body, strlen(body), &given, NULL) < 0)
        return 0;
    if (is_group)
        return look_at(cli, cli_app_path(cli, "/v2/groups", json_tree_text(given, "id"), ""),
                       version, false, err);
    JSON_TREE_FOREACH (given, one) {
        int r = look_at(cli, cli_app_path(cli, "/v2/apps", json_tree_text(one, "id"), ""), version,
                        is_whole, err);
        if (r != 0)
            return r;
    }
    return 0;
}
