// SPDX-License-Identifier: Apache-2.0
//
// `mesos app deploy`: sends a file with an app, a pod, a list of apps or a group.

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/app/cli_app.h"
#include "cli/app/cli_compose.h"
#include "cli/app/stack/cli_stack.h"
#include "remote/cli_warning_codes.h"

enum { DEFINITION_SIZE_MAX = 16 * 1024 * 1024 };

// ---- what a group's file deletes ----

struct losses {
    struct buf all, with_volumes; // ids between commas
};

static void put_id(struct buf *list, const char *id)
{
    buf_printf(list, "%s%s", list->size > 0 ? ", " : "", id);
}

static int note_loss(struct cli *cli, const struct json_tree *action, struct losses *losses,
                     struct error *err)
{
    bool is_pod = json_tree_has(action, "pod");
    const char *id = json_tree_text(action, is_pod ? "pod" : "app");
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, is_pod ? "/v2/pods" : "/v2/apps", id, ""),
                        NULL, &json, err);
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r; // it is gone already
    const char *maker =
        json_tree_text(json_tree_get(json_tree_get(json, "app"), "labels"), "MESOS_MEMBER");
    if (maker[0] != '\0')
        id = arena_printf(cli->arena, "%s (of %s)", id, maker);
    put_id(&losses->all, id);
    if (cli_app_has_volumes(is_pod ? json : json_tree_get(json, "app")))
        put_id(&losses->with_volumes, id);
    return 0;
}

static int find_losses(struct cli *cli, const struct json_tree *plan, struct losses *losses,
                       struct error *err)
{
    int r = 0;
    JSON_TREE_FOREACH (json_tree_get(plan, "steps"), step)
        JSON_TREE_FOREACH (json_tree_get(step, "actions"), action)
            if (r == 0 && text_starts_with(json_tree_text(action, "action"), "Stop"))
                r = note_loss(cli, action, losses, err);
    return r;
}

// A file without one of the three lists leaves the group's as it is.
static void warn_of_kept(struct cli *cli, const struct json_tree *file)
{
    static const char *const lists[] = {"apps", "pods", "groups"};
    const char *path = cli_app_path(cli, "/v2/groups", json_tree_text(file, "id"), "");
    struct json_tree *group;
    struct error ignored; // a new group keeps nothing
    if (cli_app_ask(cli, "GET", path, NULL, &group, &ignored) != 0)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        if (!json_tree_has(file, lists[i]) && json_tree_get(group, lists[i])->count > 0)
            fprintf(stderr, "Warning: the file has no list '%s', so those of the group stay\n",
                    lists[i]);
}

static bool takes_from_members(const struct json_tree *plan)
{
    JSON_TREE_FOREACH (json_tree_get(plan, "warnings"), one)
        if (cli_warning_code(one) == CODE_TAKES_APPS)
            return true;
    return false;
}

static int confirm_losses(struct cli *cli, const struct json_tree *plan, struct error *err)
{
    struct losses losses = {.all = BUF_INIT, .with_volumes = BUF_INIT};
    int r = find_losses(cli, plan, &losses, err);
    // Most YAML files stay valid when they are cut short or misindented.
    bool is_doubtful = losses.all.size > 0 && cli->file->is_yaml;
    // The service refuses to delete a member's app, but force may be meant for a deployment.
    is_doubtful |= losses.all.size > 0 && takes_from_members(plan);
    if (r == 0 && is_doubtful && !cli_has_flag(cli, "yes"))
        cli_app_warn(cli, plan);
    if (r == 0 && losses.with_volumes.size > 0 && losses.all.size > losses.with_volumes.size)
        r = cli_confirm(cli, err, "The file lacks %s. Delete that, and destroy the volumes of %s?",
                        losses.all.data, losses.with_volumes.data);
    else if (r == 0 && losses.with_volumes.size > 0)
        r = cli_confirm(cli, err, "The file lacks %s. Delete that, and destroy its volumes?",
                        losses.with_volumes.data);
    else if (r == 0 && losses.all.size > 0 && cli_has_flag(cli, "no-restart"))
        r = cli_confirm(cli, err, "The file lacks %s. Delete that in spite of --no-restart?",
                        losses.all.data);
    else if (r == 0 && is_doubtful)
        r = cli_confirm(cli, err, "The file lacks %s. Delete that?", losses.all.data);
    if (r == 0 && losses.all.size > 0)
        fprintf(stderr, "Deleting what the file lacks: %s\n",
                cli_clean(cli->arena, losses.all.data));
    buf_free(&losses.all);
    buf_free(&losses.with_volumes);
    return r;
}

// ---- what a file creates ----

static void add_id(struct cli *cli, struct json_tree *ids, const char *id)
{
    json_tree_add(ids, json_tree_new(cli->arena, JSON_TREE_TEXT, id));
}

static void add_started(struct cli *cli, const struct json_tree *plan, struct json_tree *ids)
{
    JSON_TREE_FOREACH (json_tree_get(plan, "steps"), step)
        JSON_TREE_FOREACH (json_tree_get(step, "actions"), action)
            if (text_starts_with(json_tree_text(action, "action"), "Start"))
                add_id(cli, ids,
                       json_tree_text(action, json_tree_has(action, "pod") ? "pod" : "app"));
}

// An app that is down counts as new, since the same file again starts no deployment for it.
static void add_if_new(struct cli *cli, const char *root, const struct json_tree *definition,
                       struct json_tree *ids)
{
    const char *id = json_tree_text(definition, "id");
    struct error ignored; // the change itself reports it
    struct app_view view = {0};
    bool stops =
        json_tree_has(definition, "instances") && json_tree_number(definition, "instances") == 0;
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, root, id, ""), NULL, NULL, &ignored);
    if (r == CLI_ERROR_NOT_FOUND ||
        (r == 0 && !stops && cli_app_view(cli, id, &view, &ignored) == 0 && view.ready == 0 &&
         view.instances > 0))
        add_id(cli, ids, id);
}

// ---- the command ----

static bool is_group(const struct json_tree *file)
{
    return json_tree_get(file, "apps")->type == JSON_TREE_ARRAY ||
           json_tree_get(file, "pods")->type == JSON_TREE_ARRAY ||
           json_tree_get(file, "groups")->type == JSON_TREE_ARRAY;
}

// Returns the parameters of the flags, each behind an ampersand.
static const char *find_query(struct cli *cli)
{
    return arena_printf(cli->arena, "%s%s", cli_has_flag(cli, "force") ? "&force=true" : "",
                        cli_has_flag(cli, "no-restart") ? "&restart=false" : "");
}

static int make_change(struct cli *cli, const struct json_tree *file, const char *text,
                       struct cli_change *ret_change, struct error *err)
{
    const char *id = json_tree_text(file, "id"), *more = find_query(cli);
    const char *whole = arena_printf(cli->arena, "?partialUpdate=false%s", more);
    struct cli_change change = {.method = "PUT", .body = text, .id = id};
    if (file->type == JSON_TREE_ARRAY) {
        change.id = NULL;
        change.target = cli_app_path(cli, "/v2/apps", "", whole);
        change.done = "The apps are as the file says";
    } else if (id[0] == '\0') {
        return error_set(err, CLI_ERROR_USAGE, "%s: it has no id", cli->words[0]);
    } else if (is_group(file)) {
        change.target =
            more[0] != '\0' ? arena_printf(cli->arena, "/v2/groups?%s", more + 1) : "/v2/groups";
        change.done = "The group is as the file says";
    } else if (json_tree_get(file, "containers")->type != JSON_TREE_ARRAY) {
        change.target = cli_app_path(cli, "/v2/apps", id, whole);
        change.done = "The app is as the file says";
    } else if (cli_has_flag(cli, "no-restart")) {
        return error_set(err, CLI_ERROR_USAGE, "--no-restart is not for pods");
    } else {
        change = cli_pod_change(cli, file, "The pod is as the file says");
    }
    if (!cli_has_flag(cli, "wait"))
        change.done = "mesos-marathon has accepted the file. `mesos app list` shows what runs";
    *ret_change = change;
    return 0;
}

// Asks for a preview by dryRun, which Marathon obeys too.
static int prepare_group(struct cli *cli, const char *text, struct json_tree *created,
                         struct error *err)
{
    struct json_tree *plan;
    const char *target = arena_printf(cli->arena, "/v2/groups?dryRun=true%s", find_query(cli));
    int r = cli_app_ask(cli, "PUT", target, text, &plan, err);
    if (r != 0)
        return r;
    add_started(cli, plan, created);
    return confirm_losses(cli, plan, err);
}

// Asks before a file with an unknown field is deployed, or one that loses its data. Marathon itself
// ignores ?plan=true, so it gets no such request. The change itself reports any error.
static int confirm_mistakes(struct cli *cli, const struct cli_change *change, struct error *err)
{
    struct json_tree *info, *plan;
    struct error ignored;
    const char *target = arena_printf(cli->arena, "%s%cplan=true", change->target,
                                      strchr(change->target, '?') != NULL ? '&' : '?');
    if (cli_has_flag(cli, "yes") || cli_app_ask(cli, "GET", "/v2/info", NULL, &info, &ignored) != 0)
        return 0;
    if (!text_starts_with(json_tree_text(info, "buildref"), "meseta-") ||
        cli_app_ask(cli, change->method, target, change->body, &plan, &ignored) != 0)
        return 0;
    JSON_TREE_FOREACH (json_tree_get(plan, "warnings"), one) {
        enum code code = cli_warning_code(one);
        if (code != CODE_UNKNOWN_FIELD && code != CODE_LOSES_DATA)
            continue;
        cli_app_warn(cli, plan);
        return cli_confirm(cli, err, "The file %s. Deploy it without a correction?",
                           code == CODE_LOSES_DATA ? "loses data" : "has an unknown field");
    }
    return 0;
}

// Adds what the service cannot know of a refused file. Returns the error's code.
static int explain_refusal(struct cli *cli, const struct json_tree *file, int code,
                           struct error *err)
{
    if (code == 0)
        return 0;
    const char *text = arena_strdup(cli->arena, err->text);
    // The id is part of the request's path, so a bad one gets 404.
    if (code == CLI_ERROR_NOT_FOUND && cli->status == 404 &&
        (err->cause == CODE_INVALID_ID || err->cause == CODE_NO_SUCH_PATH)) {
        const char *rule = strstr(text, "': ");
        return error_set(err, CLI_ERROR_FAILED, "%s, line %u: the id is not valid%s", cli->words[0],
                         cli->file->find_line("/id"), rule != NULL ? rule + 1 : "");
    }
    const char *advice = err->cause == CODE_NEEDS_RESTART ? strrchr(text, ':') : NULL;
    if (advice != NULL)
        return error_set(err, code, "%.*s: leave out --no-restart", (int)(advice - text), text);
    if (code == CLI_ERROR_FAILED && cli->status == 422 &&
        json_tree_get(file, "run")->type == JSON_TREE_OBJECT)
        return cli_wrap(err, code, "%s looks like a job, which `mesos job add` takes",
                        cli->words[0]);
    return code;
}

static int read_patience(const struct cli *cli, uint64_t *ret_seconds, struct error *err)
{
    const char *text = cli_flag_value(cli, "watch");
    *ret_seconds = CLI_APP_PATIENCE_S;
    if (text != NULL && !cli_has_flag(cli, "wait") && !cli_has_flag(cli, "rollback-on-failure"))
        return error_set(err, CLI_ERROR_USAGE, "--watch needs --wait");
    if (text != NULL && text_parse_u64(text, ret_seconds, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--watch: '%s' is no whole number of seconds", text);
    return 0;
}

static int deploy_definitions(struct cli *cli, uint64_t patience, struct error *err)
{
    AUTO_FREE char *text = NULL;
    struct json_tree *file, *created = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    struct cli_change change = {0};
    bool is_dry = cli_has_flag(cli, "dry-run");
    bool watches = cli_has_flag(cli, "wait") && patience > 0;
    int r = cli_app_read_file(cli, DEFINITION_SIZE_MAX, &text, &file, err);
    if (r == 0)
        r = make_change(cli, file, text, &change, err);
    if (r == 0 && is_group(file) && !is_dry)
        r = explain_refusal(cli, file, prepare_group(cli, text, created, err), err);
    if (r == 0 && !is_dry)
        r = confirm_mistakes(cli, &change, err);
    if (r != 0)
        return r;
    if (is_group(file))
        warn_of_kept(cli, file);
    if (is_dry)
        return explain_refusal(cli, file, cli_app_preview(cli, &change, err), err);
    if (watches && file->type == JSON_TREE_ARRAY)
        JSON_TREE_FOREACH (file, app)
            add_if_new(cli, "/v2/apps", app, created);
    else if (watches && !is_group(file))
        add_if_new(cli, change.is_pod ? "/v2/pods" : "/v2/apps", file, created);
    change.created = watches ? created : NULL;
    change.patience = (double)patience;
    return explain_refusal(cli, file, cli_app_change(cli, &change, err), err);
}

int cli_app_deploy(struct cli *cli, struct error *err)
{
    static const struct cli_flag compose_flags[] = {CLI_COMPOSE_FLAGS};
    bool has_f = cli_compose_find_file(cli);
    const char *path = cli->words[0], *text = NULL;
    struct stat file;
    uint64_t patience;
    bool is_directory = stat(path, &file) == 0 && S_ISDIR(file.st_mode);
    int r = read_patience(cli, &patience, err);
    if (r == 0 && !is_directory)
        r = cli_app_read_text(cli, DEFINITION_SIZE_MAX, &text, err);
    if (r != 0)
        return r;
    if (is_directory || compose_recognizes(path, text))
        return cli_stack_deploy(cli, text, err);
    if (cli->word_count > 1 || cli->many_count > 1)
        return error_set(
            err, CLI_ERROR_USAGE,
            "Only a Compose file takes services or further files, and %s has no `services`", path);
    if (has_f)
        cli_imply_flag(cli, "force");
    if (cli_has_flag(cli, "rollback-on-failure"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--rollback-on-failure is for Compose files. For an app, set "
                         "upgradeStrategy.timeoutSeconds");
    if (cli_has_flag(cli, "message"))
        return error_set(err, CLI_ERROR_USAGE, "--message is for the releases of a Compose file");
    if (cli_has_flag(cli, "pull"))
        return error_set(
            err, CLI_ERROR_USAGE,
            "--pull is for Compose files. For an app, `mesos app restart` runs a newer push");
    for (size_t i = 0; i < ARRAY_COUNT(compose_flags); i++)
        if (cli_has_flag(cli, compose_flags[i].name))
            return error_set(err, CLI_ERROR_USAGE,
                             "--%s is for Compose files, and %s has no `services`",
                             compose_flags[i].name, path);
    return deploy_definitions(cli, patience, err);
}
