// SPDX-License-Identifier: Apache-2.0
//
// `mesos package uninstall`.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_commands.h"
#include "cli/cli_parts.h"
#include "cli/cli_progress.h"
#include "cli/cli_story.h"
#include "cli/packages/cli_packages.h"

// ---- apps ----

static int ask_and_wait(struct cli *cli, const char *method, const char *target, const char *body,
                        struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, method, target, body, &json, err);
    return r == 0 ? cli_app_wait(cli, json_tree_text(json, "deploymentId"), err) : r;
}

// Takes down one app or pod, if `wants_data` matches whether it has persistent volumes. With
// volumes it is scaled to 0; without, it is deleted.
static int take_down(struct cli *cli, const struct json_tree *installed, const char *id,
                     bool wants_data, struct error *err)
{
    struct json_tree *json, *pod;
    int r = cli_pod_find(cli, id, &pod, err);
    const char *target = cli_app_path(cli, pod != NULL ? "/v2/pods" : "/v2/apps", id, "");
    if (r == 0 && pod == NULL)
        r = cli_app_ask(cli, "GET", target, NULL, &json, err);
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r; // it is gone already
    if (cli_app_has_volumes(pod != NULL ? pod : json_tree_get(json, "app")) != wants_data)
        return 0;
    cli_progress(cli, "Ending %s", id);
    const char *method = wants_data ? "PUT" : "DELETE";
    if (pod != NULL) {
        cli_pod_set_instances(cli, pod, 0);
        target = arena_printf(cli->arena, "%s%s", target, cli_package_force(cli, "?"));
        r = cli_app_ask(cli, method, target, wants_data ? cli_json_text(cli, pod) : NULL, NULL,
                        err);
        if (r == 0)
            r = cli_pod_wait(cli, id, err); // the response for a pod names no deployment
    } else {
        // An app that stays has to hold the newest options, for the next installation.
        struct json_tree *change = cli_package_relabel(cli, installed, json_tree_get(json, "app"));
        json_tree_set(change, "instances", json_tree_new_integer(cli->arena, 0));
        target =
            arena_printf(cli->arena, "%s?restart=false%s", target, cli_package_force(cli, "&"));
        r = ask_and_wait(cli, method, target, wants_data ? cli_json_text(cli, change) : NULL, err);
    }
    if (r == 0 && wants_data)
        cli_say(cli, "%s stays, without instances, as it has data", id);
    return r;
}

// Removes the rest of the installation. The group stays if it has other apps.
static int remove_group(struct cli *cli, const struct json_tree *installed, struct error *err)
{
    const char *id = json_tree_text(installed, "id");
    const char *target = cli_app_path(cli, "/v2/groups", id, cli_package_force(cli, "?"));
    struct json_tree *rest = cli_package_new_group(cli, id);
    bool has_others;
    int r = cli_package_add_others(cli, installed, rest, &has_others, err);
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r; // it is gone already
    return has_others ? ask_and_wait(cli, "PUT", target, cli_json_text(cli, rest), err)
                      : ask_and_wait(cli, "DELETE", target, NULL, err);
}

// ---- frameworks that the apps have registered ----

typedef Mesos__V1__Master__Response__GetFrameworks__Framework framework_message;

// Tears down a framework, and those whose ids are derived from its own, as Spark's drivers' are.
static int tear_down(struct cli *cli, const Mesos__V1__Master__Response__GetFrameworks *all,
                     const char *id, struct error *err)
{
    const char *prefix = arena_printf(cli->arena, "%s-", id);
    // In an id that a member has made up, the master replaces the dots.
    char *of_member = arena_strdup(cli->arena, prefix);
    for (char *dot = of_member; (dot = strchr(dot, '.')) != NULL;)
        *dot = '_';
    for (size_t i = 0; i < all->n_frameworks; i++) {
        Mesos__V1__Master__Call__Teardown body = MESOS__V1__MASTER__CALL__TEARDOWN__INIT;
        body.framework_id = all->frameworks[i]->framework_info->id;
        const char *one = body.framework_id != NULL ? body.framework_id->value : "";
        bool is_derived = text_starts_with(one, prefix) || text_starts_with(one, of_member);
        if (!is_derived && strcmp(one, id) != 0)
            continue;
        int r = cli_master_call(cli, MASTER_CALL(TEARDOWN, .teardown = &body), NULL, err);
        if (r != 0 && !is_derived) // a derived one may have ended with its task
            return r;
        if (r == 0)
            cli_say(cli, "Framework %s is torn down", cli_clean(cli->arena, one));
    }
    return 0;
}

// Ends the frameworks that `app` has left. A connected one belongs to another installation.
static int end_frameworks(struct cli *cli, const struct json_tree *app, struct error *err)
{
    const char *name = cli_package_label(app, PACKAGE_FRAMEWORK_LABEL);
    bool stays = cli_package_label(app, PACKAGE_FRAMEWORK_STATE_LABEL)[0] != '\0' &&
                 !cli_has_flag(cli, "with-data");
    Mesos__V1__Master__Response *response;
    if (name[0] == '\0')
        return 0;
    int r = cli_master_call(cli, MASTER_CALL(GET_FRAMEWORKS), &response, err);
    const Mesos__V1__Master__Response__GetFrameworks *all =
        r == 0 ? response->get_frameworks : NULL;
    for (size_t i = 0; all != NULL && i < all->n_frameworks && r == 0; i++) {
        const framework_message *one = all->frameworks[i];
        const Mesos__V1__FrameworkInfo *info = one->framework_info;
        if (info->id == NULL || strcmp(info->name, name) != 0)
            continue;
        if (stays || one->connected)
            fprintf(
                stderr,
                "Framework %s stays with its tasks, as %s; `mesos framework teardown` ends it\n",
                cli_clean(cli->arena, info->id->value),
                stays ? "the next installation resumes it" : "its scheduler is connected");
        else
            r = tear_down(cli, all, info->id->value, err);
    }
    return r == 0 ? 0
                  : cli_wrap(err, r,
                             "The apps have ended, but not their framework '%s'; `mesos framework "
                             "teardown` ends it",
                             cli_clean(cli->arena, name));
}

static int end_all_frameworks(struct cli *cli, const struct json_tree *installed,
                              const struct json_tree *group, struct error *err)
{
    int r = 0;
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app)
        if (r == 0 && cli_package_has(installed, json_tree_text(app, "id")))
            r = end_frameworks(cli, app, err);
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), below)
        if (r == 0)
            r = end_all_frameworks(cli, installed, below, err);
    return r;
}

// ---- the command ----

int cli_package_uninstall(struct cli *cli, struct error *err)
{
    const struct json_tree *installed, *left;
    struct json_tree *json;
    bool is_all = cli_has_flag(cli, "with-data");
    int r = cli_package_find_installed(cli, cli->words[0], &installed, err);
    if (r == 0 && is_all) // refuse before asking for confirmation
        r = cli_package_check_idle(cli, installed, err);
    if (r == 0)
        r = cli_app_ask(cli, "GET",
                        cli_app_path(cli, "/v2/groups", json_tree_text(installed, "id"), ""), NULL,
                        &json, err);
    if (r != 0)
        return r;
    const char *id = json_tree_text(installed, "id");
    r = cli_confirm(cli, err, is_all ? "End %s and destroy its data?" : "End %s?", id);
    if (r == 0 && is_all)
        r = remove_group(cli, installed, err);
    for (int wants_data = 0; wants_data < 2 && !is_all; wants_data++)
        JSON_TREE_FOREACH (json_tree_get(installed, "apps"), app)
            if (r == 0)
                r = take_down(cli, installed, app->text, wants_data == 1, err);
    if (r != 0)
        return r;
    if (!is_all)
        r = cli_package_find_installed(cli, id, &left, err);
    bool has_left = !is_all && r == 0;
    if (r == CLI_ERROR_NOT_FOUND)
        r = remove_group(cli, installed, err);
    if (r == 0)
        r = end_all_frameworks(cli, installed, json, err);
    if (r == 0) {
        cli_story_note("id", id);
        cli_story_note("done", has_left ? "stopped" : "removed");
    }
    if (r == 0 && has_left)
        cli_say(cli,
                "`mesos package install` takes its data up again; `mesos package uninstall %s "
                "--with-data` destroys them",
                id);
    else if (r == 0)
        cli_say(cli, "%s is removed", id);
    return r;
}
