// SPDX-License-Identifier: Apache-2.0
//
// Follows running deployments. `--wait` reports what a deployment waits for, and then checks that
// it was not undone. `mesos app continue` resumes a paused one.

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_commands.h"
#include "cli/cli_parts.h"

enum { LOOK_EVERY = 10, FAILURES_MAX = 100 }; // rounds

int cli_app_look_on(struct cli *cli, cli_app_look_fn *look, void *ctx, struct error *err)
{
    const struct timespec pause = {.tv_nsec = 300 * 1000 * 1000};
    unsigned failures = 0; // in a row; the service may be restarting or failing over
    for (;;) {
        bool is_over = false;
        nanosleep(&pause, NULL);
        // Waiting may take days, so each poll gets its own arena.
        struct arena *arena = TAKE_PTR(cli->arena);
        cli->arena = arena_new(0, 0);
        int r = look(cli, ctx, &is_over, err);
        arena_free(cli->arena);
        cli->arena = arena;
        failures = r != 0 ? failures + 1 : 0;
        if (is_over || r == CLI_ERROR_DENIED || failures > FAILURES_MAX)
            return r;
    }
}

// ---- what a deployment waits for ----

static void put_pause(const char *id, const struct json_tree *pause, struct buf *out)
{
    buf_printf(out, "%s: %.0f of %.0f instances have the new definition; ", id,
               json_tree_number(pause, "replaced"), json_tree_number(pause, "instances"));
    if (json_tree_get(pause, "secondsLeft")->type == JSON_TREE_NULL)
        buf_printf(out, "to go on: mesos app continue %s", id);
    else
        buf_puts(out, "the change goes on after a pause");
}

static void put_reasons(const struct json_tree *item, struct buf *out)
{
    const struct json_tree *summary = json_tree_get(item, "processedOffersSummary");
    const char *between = ": ";
    buf_printf(out, "%.0f instances find no place", json_tree_number(item, "count"));
    JSON_TREE_FOREACH (json_tree_get(summary, "rejectSummaryLastOffers"), why) {
        if (json_tree_number(why, "declined") == 0)
            continue;
        buf_printf(out, "%s%s at %.0f agents", between, json_tree_text(why, "reason"),
                   json_tree_number(why, "declined"));
        between = ", ";
    }
}

// Adds the last failure if it was of the current version, since it may keep recurring.
static void put_failure(const struct json_tree *app, struct buf *out)
{
    const struct json_tree *failure = json_tree_get(app, "lastTaskFailure");
    if (out->size > 0 && failure->type == JSON_TREE_OBJECT &&
        strcmp(json_tree_text(failure, "version"), json_tree_text(app, "version")) == 0)
        buf_printf(out, " (the last one failed: %s)", json_tree_text(failure, "message"));
}

// Reports surplus instances, which may take their grace period to end.
static void put_ending(const struct json_tree *app, const char *id, struct buf *out)
{
    double count = json_tree_number(app, "tasksRunning") - json_tree_number(app, "instances");
    if (count <= 0)
        return;
    buf_printf(out, "%s: %.0f instances are to end", id, count);
    if (json_tree_has(app, "taskKillGracePeriodSeconds"))
        buf_printf(out, ", and have %.0f s to finish what they do",
                   json_tree_number(app, "taskKillGracePeriodSeconds"));
}

// Describes why an app's change is not done: instances wait for an offer, are starting, are
// unhealthy, or are ending.
static int put_state(struct cli *cli, const char *id, struct buf *out, struct error *err)
{
    struct json_tree *queue, *json;
    int r = cli_app_ask(cli, "GET", "/v2/queue", NULL, &queue, err);
    if (r == 0)
        r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", id, ""), NULL, &json, err);
    if (r == CLI_ERROR_NOT_FOUND)
        return 0; // it is being removed
    if (r != 0)
        return r;
    const struct json_tree *app = json_tree_get(json, "app"), *waiting = NULL;
    double staged = json_tree_number(app, "tasksStaged");
    double running = json_tree_number(app, "tasksRunning");
    double healthy = json_tree_number(app, "tasksHealthy");
    JSON_TREE_FOREACH (json_tree_get(queue, "queue"), item)
        if (strcmp(json_tree_text(json_tree_get(item, "app"), "id"), id) == 0)
            waiting = item;
    if (waiting != NULL && json_tree_number(json_tree_get(waiting, "delay"), "timeLeftSeconds") > 0)
        buf_printf(out, "%s: %.0f instances wait before they start again", id,
                   json_tree_number(waiting, "count"));
    else if (waiting != NULL) {
        buf_printf(out, "%s: ", id);
        put_reasons(waiting, out);
    } else if (staged > 0)
        buf_printf(out, "%s: %.0f instances start", id, staged);
    else if (json_tree_get(app, "healthChecks")->count > 0 && healthy < running)
        buf_printf(out, "%s: %.0f of %.0f instances are healthy", id, healthy, running);
    else
        put_ending(app, id, out);
    put_failure(app, out);
    JSON_TREE_FOREACH (json_tree_get(json, "warnings"), one)
        if (one->text != NULL && strstr(one->text, "health check") != NULL)
            buf_printf(out, "%s%s", out->size > 0 ? "; " : "", one->text);
    return 0;
}

static int find_why(struct cli *cli, const struct json_tree *deployment, const char **ret_why,
                    struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(deployment, "currentActions"), action) {
        const struct json_tree *pause = json_tree_get(action, "pause");
        const char *id = json_tree_text(action, "app");
        AUTO_BUF struct buf one = BUF_INIT;
        int r = 0;
        if (pause->type == JSON_TREE_OBJECT)
            put_pause(id, pause, &one);
        else if (id[0] != '\0')
            r = put_state(cli, id, &one, err);
        if (r != 0)
            return r;
        if (one.size > 0)
            buf_printf(&text, "%s%s", text.size > 0 ? "; " : "", one.data);
    }
    *ret_why = arena_strdup(cli->arena, text.size > 0 ? text.data : "");
    return 0;
}

static int find_deployment(struct cli *cli, const char *id, const struct json_tree **ret_one,
                           struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", "/v2/deployments", NULL, &json, err);
    *ret_one = NULL;
    if (r == 0)
        JSON_TREE_FOREACH (json, one)
            if (strcmp(json_tree_text(one, "id"), id) == 0)
                *ret_one = one;
    return r;
}

struct waiting {
    const char *deployment;
    unsigned round;
    char *told; // the reason that was printed last, or NULL
};

static int look_at_deployment(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct waiting *w = ctx;
    const struct json_tree *one;
    const char *why = "";
    int r = find_deployment(cli, w->deployment, &one, err);
    *ret_is_over = r == 0 && one == NULL;
    if (r != 0 || one == NULL || ++w->round % LOOK_EVERY != 0 || cli->ids_only)
        return r;
    r = find_why(cli, one, &why, err);
    if (r != 0)
        return r;
    if (why[0] != '\0' && !text_is_equal(why, w->told))
        fprintf(stderr, "%s\n", cli_clean(cli->arena, why));
    mem_free(w->told);
    w->told = mem_strdup(why);
    return 0;
}

int cli_app_wait(struct cli *cli, const char *deployment, struct error *err)
{
    struct waiting waiting = {.deployment = deployment};
    int r = cli_app_look_on(cli, look_at_deployment, &waiting, err);
    mem_free(waiting.told);
    return r;
}

int cli_app_put_change(struct cli *cli, const struct json_tree *app, struct error *err)
{
    const struct json_tree *first = json_tree_get(app, "deployments")->first, *one;
    const char *why = "";
    if (first == NULL)
        return 0;
    int r = find_deployment(cli, json_tree_text(first, "id"), &one, err);
    if (r == 0 && one != NULL)
        r = find_why(cli, one, &why, err);
    if (r == 0 && why[0] != '\0')
        cli_field(cli, "Change", cli_clean(cli->arena, why));
    return r;
}

// ---- the outcome ----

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

// ---- mesos app continue ----

int cli_app_continue(struct cli *cli, struct error *err)
{
    struct json_tree *json;
    const char *id = cli->words[0];
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", id, ""), NULL, &json, err);
    if (r != 0)
        return r;
    const struct json_tree *first = json_tree_get(json_tree_get(json, "app"), "deployments")->first;
    if (first == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "%s does not wait: nothing changes it", id);
    const char *deployment = json_tree_text(first, "id");
    AUTO_BUF struct buf target = BUF_INIT; // other apps of the deployment stay paused
    buf_printf(&target, "/v2/deployments/%s/continue?app=", deployment);
    text_percent_encode(&target, id);
    r = cli_app_ask(cli, "POST", target.data, NULL, NULL, err);
    if (r == 0)
        cli_say(cli, "The change goes on (deployment %s)", deployment);
    return r == 0 && cli_has_flag(cli, "wait") ? cli_app_wait(cli, deployment, err) : r;
}
