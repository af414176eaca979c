// SPDX-License-Identifier: Apache-2.0
//
// Asks for a release of a stack, and follows it. The service runs and judges it, so this only
// reports. Each request for its state is answered as soon as that state changes.

#include <stdio.h>
#include <string.h>

#include "base/codes.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/app/stack/cli_stack.h"
#include "remote/cli_progress.h"

struct following {
    const char *path;       // of the release, or of a service's verdict, up to the value of `wait`
    const char *open;       // the states in which the wait goes on, between spaces
    struct arena *arena;    // for `last`
    struct json_tree *last; // the last answer
    const char *deployment; // of a service's change; NULL: the answers name it
    bool may_vanish;        // the release deletes its stack
    double begun;
};

static void show_progress(struct cli *cli, const struct following *f)
{
    const char *state = json_tree_text(f->last, "state");
    if (strcmp(state, "resolving") == 0)
        cli_progress(cli, "Asking the registry for the images");
    else if (strcmp(state, "waiting") == 0)
        cli_progress(cli, "Waiting for the end of the step %s; --force would interrupt it",
                     json_tree_text(f->last, "service"));
    else
        cli_app_show_deployment(cli, f->deployment ?: json_tree_text(f->last, "deploymentId"),
                                cli_now() - f->begun);
}

static int look(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct following *f = ctx;
    struct json_tree *json;
    const char *known = json_tree_text(f->last, "state");
    int wait_s = cli_now() - f->begun < 30 ? 1 : 5; // then the progress is shown anew
    int r =
        cli_app_ask(cli, "GET", arena_printf(cli->arena, "%s%d&state=%s", f->path, wait_s, known),
                    NULL, &json, err);
    if (r == CLI_ERROR_NOT_FOUND && cli->status == 404) {
        *ret_is_over = true;
        json_tree_set(f->last, "state", json_tree_new(f->arena, JSON_TREE_TEXT, "succeeded"));
        return f->may_vanish ? 0 : error_set(err, CLI_ERROR_FAILED, "It was deleted meanwhile");
    }
    if (r == CLI_ERROR_UNREACHABLE)
        cli_progress(cli, "Waiting for mesos-marathon, which does not answer");
    if (r != 0)
        return r;
    bool is_news = strcmp(json_tree_text(json, "state"), known) != 0;
    *ret_is_over = !words_have(f->open, json_tree_text(json, "state"));
    if (is_news || !json_tree_has(f->last, "service"))
        f->last = json_tree_copy(f->arena, json);
    if (!is_news && !cli->ids_only)
        show_progress(cli, f);
    return 0;
}

static int follow(struct cli *cli, struct following *f, const char *open, struct error *err)
{
    f->open = open;
    f->arena = cli->arena;
    f->begun = cli_now();
    int r =
        words_have(open, json_tree_text(f->last, "state")) ? cli_app_look_on(cli, look, f, err) : 0;
    cli_progress_end();
    return r;
}

// Prints what the service's tasks have said, and returns the reason as an error.
static int tell_failure(struct cli *cli, const char *service, const char *reason, struct error *err)
{
    struct app_view view;
    struct error ignored; // a rollback has removed it
    if (service[0] != '\0' && cli_app_view(cli, service, &view, &ignored) == 0) {
        if (view.failure_count > 0)
            cli_app_tell_failure(cli, &view, &view.failures[0]);
        cli_app_tell_unhealthy(cli, &view);
        cli_stack_warn(cli, &view);
    }
    return error_set(err, CLI_ERROR_FAILED, "%s", cli_clean(cli->arena, reason));
}

// ---- one service ----

int cli_stack_await_service(struct cli *cli, const char *id, const struct json_tree *answer,
                            struct error *err)
{
    const char *name = strrchr(id, '/'), *watch = cli_flag_if_taken(cli, "watch");
    const char *rest = arena_printf(cli->arena, "/services%s?since=%s%s%s&wait=", name,
                                    json_tree_text(answer, "version"),
                                    watch != NULL ? "&watch=" : "", watch ?: "");
    struct following f = {
        .path = cli_app_path(cli, "/v2/stacks", arena_strndup(cli->arena, id, (size_t)(name - id)),
                             rest),
        .last = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL),
        .deployment = json_tree_text(answer, "deploymentId"),
    };
    json_tree_set(f.last, "state", json_tree_new(cli->arena, JSON_TREE_TEXT, "pending"));
    int r = follow(cli, &f, "pending", err);
    if (r == 0 && json_tree_has(f.last, "reason"))
        return tell_failure(cli, id, json_tree_text(f.last, "reason"), err);
    if (r == 0 && json_tree_is_true(f.last, "isBehind"))
        fprintf(stderr, "Warning: %s has its former definition, since its release is unfinished\n",
                cli_clean(cli->arena, id));
    return r;
}

// ---- a release ----

static struct following begin(struct cli *cli, const struct cli_stack *stack, int64_t number,
                              struct json_tree *release)
{
    const char *rest = arena_printf(cli->arena, "/releases/%lld?wait=", (long long)number);
    return (struct following){
        .path = cli_app_path(cli, "/v2/stacks", stack->id, rest),
        .last = release,
        .may_vanish = strcmp(json_tree_text(release, "action"), "delete") == 0,
    };
}

static int tell_successor(struct cli *cli, const struct cli_stack *stack, int64_t number,
                          struct error *err)
{
    struct json_tree *newer = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    const char *rest = arena_printf(cli->arena, "/releases/%lld", (long long)number);
    (void)cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/stacks", stack->id, rest), NULL, &newer,
                      err);
    return error_set(err, CLI_ERROR_FAILED, "Release %lld has taken its place (%s%s%s%s%s)",
                     (long long)number, json_tree_text(newer, "action"),
                     json_tree_has(newer, "author") ? " by " : "",
                     cli_clean(cli->arena, json_tree_text(newer, "author")),
                     json_tree_has(newer, "message") ? ": " : "",
                     cli_clean(cli->arena, json_tree_text(newer, "message")));
}

static int tell_outcome(struct cli *cli, const struct cli_stack *stack,
                        const struct json_tree *release, struct error *err)
{
    if (json_tree_has(release, "supersededBy"))
        return tell_successor(cli, stack, json_tree_integer(release, "supersededBy"), err);
    if (!words_have("failed refused", json_tree_text(release, "state")))
        return 0;
    return tell_failure(cli, json_tree_text(release, "service"), json_tree_text(release, "reason"),
                        err);
}

// `err` has the failure that is being rolled back.
static int await_rollback(struct cli *cli, const struct cli_stack *stack, int64_t number,
                          struct error *err)
{
    struct following f =
        begin(cli, stack, number, json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL));
    struct error own;
    json_tree_set(f.last, "state", json_tree_new(cli->arena, JSON_TREE_TEXT, "waiting"));
    fprintf(stderr, "%s\nRolling back, as release %lld\n", err->text, (long long)number);
    int r = follow(cli, &f, "waiting deploying", &own);
    if (r == 0 && tell_outcome(cli, stack, f.last, &own) == 0)
        return error_set(err, CLI_ERROR_FAILED, "The deploy has failed, and was rolled back");
    return error_set(err, CLI_ERROR_FAILED,
                     "The deploy has failed, and its rollback has not succeeded: %s", own.text);
}

// Prints the notes and warnings that `*told`, their number, does not count yet.
static void tell_news(struct cli *cli, const struct json_tree *release, size_t *told)
{
    size_t at = 0;
    JSON_TREE_FOREACH (json_tree_get(release, "notes"), one)
        if (at++ >= *told && cli->output != CLI_JSON && !cli->ids_only)
            cli_say(cli, "%s", cli_clean(cli->arena, one->text ?: ""));
    JSON_TREE_FOREACH (json_tree_get(release, "warnings"), one)
        if (at++ >= *told)
            cli_app_print_warning(cli, one->text ?: "");
    *told = at;
}

static int await_release(struct cli *cli, const struct cli_stack *stack, struct following *f,
                         struct error *err)
{
    size_t told = 0;
    int r = follow(cli, f, "resolving", err);
    tell_news(cli, f->last, &told);
    if (r == 0 && cli_has_flag(cli, "wait"))
        r = follow(cli, f, "waiting", err);
    tell_news(cli, f->last, &told);
    if (r == 0 && cli_has_flag(cli, "wait"))
        r = follow(cli, f, "deploying", err);
    if (r != 0)
        return r;
    if (strcmp(json_tree_text(f->last, "state"), "waiting") == 0)
        fprintf(stderr, "It begins when the step %s has ended\n",
                cli_clean(cli->arena, json_tree_text(f->last, "service")));
    r = tell_outcome(cli, stack, f->last, err);
    if (r != 0 && json_tree_has(f->last, "rolledBackBy") && cli_has_flag(cli, "wait"))
        return await_rollback(cli, stack, json_tree_integer(f->last, "rolledBackBy"), err);
    return r;
}

int cli_stack_release(struct cli *cli, const struct cli_stack *stack, struct cli_release *release,
                      struct error *err)
{
    struct json_tree *answer;
    const char *target = cli_app_path(cli, "/v2/stacks", stack->id, release->rest);
    if (cli_flag_if_taken(cli, "force") != NULL)
        target = arena_printf(cli->arena, "%s%cforce=true", target,
                              strchr(target, '?') != NULL ? '&' : '?');
    const struct cli_change change = {
        .method = release->method, .target = target, .body = release->body, .is_forced = true};
    bool is_dry = cli_flag_if_taken(cli, "dry-run") != NULL;
    int r = is_dry ? cli_app_preview(cli, &change, err)
                   : cli_app_ask(cli, release->method, target, release->body, &answer, err);
    if (r != 0 && err->cause == CODE_NO_SUCH_PATH)
        return error_set(
            err, CLI_ERROR_FAILED,
            "mesos-marathon has no /v2/stacks yet. Finish the cluster's upgrade first");
    if (r != 0 || is_dry)
        return r;
    cli_app_warn(cli, answer);
    struct json_tree *first = json_tree_copy(cli->arena, json_tree_get(answer, "release"));
    struct following f = begin(cli, stack, json_tree_integer(first, "number"), first);
    release->has_changed = !json_tree_is_true(answer, "unchanged");
    if (release->has_changed)
        r = await_release(cli, stack, &f, err);
    release->last = f.last;
    return r;
}

int cli_stack_report(struct cli *cli, const struct cli_stack *stack,
                     const struct cli_release *release, int code, const char *done)
{
    if (release->last == NULL)
        return code;
    if (cli->output == CLI_JSON)
        cli_app_put_result(cli, stack->id, code == 0 ? cli_command_word(cli->command) : NULL,
                           release->last);
    else if (code == 0)
        cli_say(cli, "%s (release %lld)", done,
                (long long)json_tree_integer(release->last, "number"));
    return code;
}

int cli_stack_act(struct cli *cli, const struct cli_stack *stack, const char *rest,
                  const char *done, struct error *err)
{
    struct cli_release release = {.method = "POST", .rest = rest};
    return cli_stack_report(cli, stack, &release, cli_stack_release(cli, stack, &release, err),
                            done);
}
