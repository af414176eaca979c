// SPDX-License-Identifier: Apache-2.0
//
// `mesos package uninstall`. The service would stop all apps of a group at once. So the command
// ends them in rounds, each app before those that it depends on.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/text.h"
#include "cli/frame/cli_story.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/package/cli_packages.h"

// ---- the order ----

// An app or a pod of the installation.
struct part {
    const char *id;
    const struct json_tree *definition;
    struct json_tree *dependencies; // its own and its groups', as absolute ids
    bool is_pod, has_data;
    bool is_due;  // it ends in this round
    bool is_down; // it has ended in an earlier one
};

struct parts {
    struct part *all;
    size_t count;
};

static struct json_tree *join_lists(struct cli *cli, const struct json_tree *a,
                                    const struct json_tree *b)
{
    struct json_tree *both = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (a, one)
        json_tree_add(both, json_tree_copy(cli->arena, one));
    JSON_TREE_FOREACH (b, one)
        json_tree_add(both, json_tree_copy(cli->arena, one));
    return both;
}

// `above` has the dependencies of the groups around this one.
static void add_parts(struct cli *cli, const struct json_tree *installed,
                      const struct json_tree *group, const struct json_tree *above,
                      struct parts *parts)
{
    static const char *const lists[] = {"apps", "pods"};
    const struct json_tree *shared = join_lists(cli, above, json_tree_get(group, "dependencies"));
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        JSON_TREE_FOREACH (json_tree_get(group, lists[i]), one) {
            const struct json_tree *definition = i == 0 ? one : json_tree_get(one, "spec");
            const char *id = json_tree_text(definition, "id");
            if (!cli_package_has(installed, id) ||
                parts->count == json_tree_get(installed, "apps")->count)
                continue;
            parts->all[parts->count++] = (struct part){
                .id = id,
                .definition = definition,
                .dependencies = join_lists(cli, shared, json_tree_get(definition, "dependencies")),
                .is_pod = i == 1,
                .has_data = cli_app_has_volumes(definition),
            };
        }
    }
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), below)
        add_parts(cli, installed, below, shared, parts);
}

static bool needs(const struct part *user, const struct part *used)
{
    // Other apps may use a database without declaring that.
    if (used->has_data && used->dependencies->count == 0 && !user->has_data)
        return true;
    JSON_TREE_FOREACH (user->dependencies, one) {
        if (one->text == NULL || path_is_below(user->id, one->text))
            continue; // the service ignores a dependency on the app's own group
        if (strcmp(one->text, used->id) == 0 || path_is_below(used->id, one->text))
            return true;
    }
    return false;
}

// Marks the parts that no remaining one needs. Returns true if others remain after them. The
// service refuses cycles, so each round has a part.
static bool begin_round(struct parts *parts)
{
    struct part *end = parts->all + parts->count;
    bool has_due = false, has_later = false;
    for (struct part *part = parts->all; part < end; part++)
        part->is_down = part->is_down || part->is_due;
    for (struct part *part = parts->all; part < end; part++) {
        part->is_due = !part->is_down;
        for (const struct part *user = parts->all; user < end; user++)
            if (user != part && !user->is_down && needs(user, part))
                part->is_due = false;
        has_due = has_due || part->is_due;
        has_later = has_later || (!part->is_due && !part->is_down);
    }
    for (struct part *part = parts->all; part < end && !has_due; part++)
        part->is_due = !part->is_down; // Marathon itself may have let one pass
    return has_due && has_later;
}

// ---- apps ----

static struct json_tree *add_ending(struct cli *cli, struct json_tree *endings, const char *id,
                                    const char *deployment)
{
    struct json_tree *one = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(one, "id", cli_text_tree(cli, id));
    if (deployment != NULL)
        json_tree_set(one, "deployment", cli_text_tree(cli, deployment));
    json_tree_add(endings, one);
    return one;
}

// Returns the id of the only app or pod that a deployment changes, or NULL.
static const char *find_only_id(const struct json_tree *deployment)
{
    const struct json_tree *apps = json_tree_get(deployment, "affectedApps");
    const struct json_tree *pods = json_tree_get(deployment, "affectedPods");
    return apps->count + pods->count == 1 ? (apps->count == 1 ? apps : pods)->first->text : NULL;
}

static bool is_ending(const struct parts *parts, const struct json_tree *deployment, const char *id)
{
    for (const struct part *part = parts->all; part < parts->all + parts->count; part++)
        if (!part->is_pod && strcmp(part->id, id) == 0)
            return json_tree_integer(part->definition, "instances") == 0;
    JSON_TREE_FOREACH (json_tree_get(deployment, "currentActions"), action)
        if (text_starts_with(json_tree_text(action, "action"), "Stop"))
            return true;
    return false;
}

// Waits for apps that an interrupted command has deleted or scaled to 0. They still need the
// others. A deployment of several apps is not that command's, and may never end.
static int wait_for_begun(struct cli *cli, const char *group, const struct parts *parts,
                          struct error *err)
{
    struct json_tree *deployments, *endings = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_app_ask(cli, "GET", "/v2/deployments", NULL, &deployments, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (deployments, deployment) {
        const char *id = find_only_id(deployment);
        if (id != NULL && path_is_below(id, group) && is_ending(parts, deployment, id))
            add_ending(cli, endings, id, json_tree_text(deployment, "id"));
    }
    return cli_package_wait_for_ends(cli, endings, err);
}

static bool stays(const struct cli *cli, const struct part *part)
{
    return part->has_data && !cli_has_flag(cli, "with-data");
}

// Asks the service to scale the part to 0 if it stays, and otherwise to delete it. The response for
// a pod names no deployment.
static int ask_to_end(struct cli *cli, const struct json_tree *installed, const struct part *part,
                      const char **ret_deployment, struct error *err)
{
    const char *method = stays(cli, part) ? "PUT" : "DELETE";
    struct json_tree *change, *answer;
    if (part->is_pod) {
        change = json_tree_copy(cli->arena, part->definition);
        cli_pod_set_instances(cli, change, 0);
        return cli_app_ask(cli, method,
                           cli_app_path(cli, "/v2/pods", part->id, cli_package_force(cli, "?")),
                           stays(cli, part) ? cli_json_text(cli, change) : NULL, NULL, err);
    }
    // An app that stays has to hold the newest options, for the next installation.
    change = cli_package_relabel(cli, installed, part->definition);
    json_tree_set(change, "instances", json_tree_new_integer(cli->arena, 0));
    const char *query = arena_printf(cli->arena, "?restart=false%s", cli_package_force(cli, "&"));
    int r = cli_app_ask(cli, method, cli_app_path(cli, "/v2/apps", part->id, query),
                        stays(cli, part) ? cli_json_text(cli, change) : NULL, &answer, err);
    if (r == 0)
        *ret_deployment = json_tree_text(answer, "deploymentId");
    return r;
}

static int end_round(struct cli *cli, const struct json_tree *installed, const struct parts *parts,
                     struct error *err)
{
    struct json_tree *endings = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    const struct part *end = parts->all + parts->count;
    for (const struct part *part = parts->all; part < end; part++) {
        const char *deployment = NULL;
        if (!part->is_due)
            continue;
        int r = ask_to_end(cli, installed, part, &deployment, err);
        if (r == CLI_ERROR_NOT_FOUND)
            continue; // it is gone already
        if (r != 0)
            return r;
        const struct json_tree *grace =
            json_tree_get(part->definition, "taskKillGracePeriodSeconds");
        json_tree_set(add_ending(cli, endings, part->id, deployment), "grace",
                      json_tree_copy(cli->arena, grace));
    }
    int r = cli_package_wait_for_ends(cli, endings, err);
    for (const struct part *part = parts->all; part < end && r == 0; part++)
        if (part->is_due && stays(cli, part))
            cli_say(cli, "%s stays, without instances, as it has data", part->id);
    return r;
}

static int end_parts(struct cli *cli, const struct json_tree *installed,
                     const struct json_tree *group, struct error *err)
{
    size_t most = json_tree_get(installed, "apps")->count;
    struct parts parts = {.all = arena_calloc(cli->arena, most, sizeof(*parts.all))};
    add_parts(cli, installed, group, json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL), &parts);
    int r = cli_has_flag(cli, "force")
                ? 0
                : wait_for_begun(cli, json_tree_text(installed, "id"), &parts, err);
    for (bool has_more = true; has_more && r == 0;) {
        has_more = begin_round(&parts);
        r = end_round(cli, installed, &parts, err);
    }
    return r;
}

static int ask_and_wait(struct cli *cli, const char *method, const char *target, const char *body,
                        struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, method, target, body, &json, err);
    return r == 0 ? cli_app_wait(cli, json_tree_text(json, "deploymentId"), err) : r;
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
    bool is_data = cli_package_label(app, PACKAGE_FRAMEWORK_STATE_LABEL)[0] != '\0' &&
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
        if (is_data || one->connected)
            fprintf(
                stderr,
                "Framework %s stays with its tasks, as %s; `mesos framework teardown` ends it\n",
                cli_clean(cli->arena, info->id->value),
                is_data ? "the next installation resumes it" : "its scheduler is connected");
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
    if (r != 0)
        return r;
    if (!is_all)
        cli_package_tell_hosts(cli, installed, json);
    r = end_parts(cli, installed, json, err);
    if (r == 0 && is_all)
        r = remove_group(cli, installed, err);
    if (r != 0)
        return r;
    if (!is_all)
        r = cli_package_find_installed(cli, id, &left, err);
    bool has_left = !is_all && r == 0;
    if (r == CLI_ERROR_NOT_FOUND)
        r = remove_group(cli, installed, err);
    if (r == 0)
        r = end_all_frameworks(cli, installed, json, err);
    if (r == 0 && !has_left)
        r = cli_package_remove_account(cli, id, json_tree_get(installed, "options"), err);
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
