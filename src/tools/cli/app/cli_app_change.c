// SPDX-License-Identifier: Apache-2.0
//
// Sends a change of apps, pods or groups, waits for it, and reports it. `mesos app continue`
// resumes a paused one.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/app/stack/cli_stack.h"
#include "remote/cli_progress.h"

void cli_app_put_result(struct cli *cli, const char *id, const char *verb,
                        const struct json_tree *answer)
{
    static const char *const passed[] = {"number", "deploymentId", "version", "warnings"};
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    if (id != NULL)
        json_key_string(&w, "id", id[0] == '/' ? id : arena_printf(cli->arena, "/%s", id));
    if (verb != NULL)
        json_key_string(&w, "done", verb);
    json_key_bool(&w, "waited", cli_has_flag(cli, "wait"));
    for (size_t i = 0; answer != NULL && i < ARRAY_COUNT(passed); i++) {
        if (json_tree_has(answer, passed[i])) {
            json_key(&w, passed[i]);
            json_tree_put(&w, json_tree_get(answer, passed[i]));
        }
    }
    json_object_close(&w);
    cli_print("%s\n", text.data);
}

struct cli_change cli_pod_change(struct cli *cli, const struct json_tree *pod, const char *done)
{
    const char *id = json_tree_text(pod, "id");
    return (struct cli_change){
        .method = "PUT",
        .target =
            cli_app_path(cli, "/v2/pods", id, cli_has_flag(cli, "force") ? "?force=true" : ""),
        .body = cli_json_text(cli, pod),
        .id = id,
        .is_pod = true,
        .done = done,
    };
}

// Fails if the pod is gone, or has another definition than `kept`. Its number may differ.
static int check_pod(struct cli *cli, const struct json_tree *kept, struct error *err)
{
    struct json_tree *pod, *own = json_tree_copy(cli->arena, kept);
    int r = cli_pod_find(cli, json_tree_text(kept, "id"), &pod, err);
    if (r != 0)
        return r;
    if (pod != NULL) {
        json_tree_remove(pod, "scaling");
        json_tree_remove(own, "scaling");
    }
    if (pod != NULL && cli_diff_find(cli->arena, own, pod)->count == 0)
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "The change was taken back, or another one took its place");
}

// Returns the id of the stack's service that the change is of, or NULL.
static const char *find_service(struct cli *cli, const struct cli_change *change)
{
    struct json_tree *json;
    struct error ignored; // it is a group
    if (change->is_pod || change->id == NULL || strchr(change->id + 1, '/') == NULL ||
        strcmp(change->method, "DELETE") == 0 ||
        cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", change->id, ""), NULL, &json,
                    &ignored) != 0)
        return NULL;
    const struct json_tree *app = json_tree_get(json, "app");
    return cli_stack_has_app(app) ? json_tree_text(app, "id") : NULL;
}

// `answer` is NULL for the deletion of a pod.
static int wait_for_change(struct cli *cli, const struct cli_change *change,
                           const struct json_tree *answer, struct error *err)
{
    const char *service = find_service(cli, change);
    struct app_watch *watch = cli_app_watch_begin(cli, change);
    int r;
    if (change->is_pod) {
        const char *id = answer != NULL ? json_tree_text(answer, "id") : change->id;
        r = cli_app_wait_watching(cli, NULL, id, watch, err);
        if (r == 0 && answer != NULL)
            r = check_pod(cli, answer, err);
    } else {
        r = service != NULL ? cli_stack_await_service(cli, service, answer, err)
                            : cli_app_wait_watching(cli, json_tree_text(answer, "deploymentId"),
                                                    NULL, watch, err);
        if (r == 0 && strcmp(change->method, "DELETE") != 0)
            r = cli_app_check(cli, change->target, change->body, json_tree_text(answer, "version"),
                              err);
    }
    if (r == 0 && service == NULL)
        r = cli_app_watch_new(cli, watch, err);
    cli_app_watch_end(watch);
    cli_progress_end();
    return r;
}

int cli_app_change(struct cli *cli, const struct cli_change *change, struct error *err)
{
    struct json_tree *answer = NULL, *sent = NULL;
    bool has_answer = !change->is_pod || change->body != NULL;
    int r = cli_app_ask(cli, change->method, change->target, change->body,
                        has_answer ? &answer : NULL, err);
    if (r != 0)
        return r;
    if (answer != NULL)
        cli_app_warn(cli, answer);
    if (change->body != NULL &&
        json_tree_read(cli->arena, change->body, strlen(change->body), &sent, NULL) == 0)
        cli_app_warn_of_size(cli, change->is_pod ? answer : sent);
    r = cli_has_flag(cli, "wait") ? wait_for_change(cli, change, answer, err) : 0;
    if (r == 0 && cli_has_flag(cli, "wait") && sent != NULL)
        r = cli_ingress_await(cli, sent, err);
    if (r != 0 && cli->output == CLI_JSON)
        cli_app_put_result(cli, change->id, NULL, answer);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_app_put_result(cli, change->id, cli_command_word(cli->command), answer);
    else if (change->is_pod)
        cli_say(cli, "%s", change->done);
    else
        cli_say(cli, "%s (deployment %s)", change->done, json_tree_text(answer, "deploymentId"));
    return 0;
}

// ---- mesos app continue ----

int cli_app_continue(struct cli *cli, struct error *err)
{
    struct json_tree *json;
    int r = cli_stack_resolve(cli, NULL, err);
    if (r != 0)
        return r;
    const char *id = cli->words[0];
    r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", id, ""), NULL, &json, err);
    if (r != 0)
        return cli_app_suggest(cli, r, err);
    const struct json_tree *first = json_tree_get(json_tree_get(json, "app"), "deployments")->first;
    if (first == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "%s does not wait: nothing changes it", id);
    const char *deployment = json_tree_text(first, "id");
    AUTO_BUF struct buf target = BUF_INIT; // other apps of the deployment stay paused
    buf_printf(&target, "/v2/deployments/%s/continue?app=", deployment);
    text_percent_encode(&target, id);
    r = cli_app_ask(cli, "POST", target.data, NULL, NULL, err);
    if (r == 0 && cli->output != CLI_JSON)
        cli_say(cli, "The change goes on (deployment %s)", deployment);
    if (r == 0 && cli_has_flag(cli, "wait"))
        r = cli_app_wait(cli, deployment, err);
    if (r == 0 && cli->output == CLI_JSON) {
        struct json_tree *result = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(result, "deploymentId",
                      json_tree_new(cli->arena, JSON_TREE_TEXT, deployment));
        cli_app_put_result(cli, id, "continue", result);
    }
    return r;
}
