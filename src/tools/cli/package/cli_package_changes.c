// SPDX-License-Identifier: Apache-2.0
//
// mesos package: installing, and the parts that updating and removing share with it.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/package/cli_packages.h"
#include "remote/cli_service.h"
#include "replica/follow/master_list.h"

// ---- changing ----

// Writes indented JSON, one member a line.
static void put_pretty(const struct json_tree *json, int depth, struct buf *out)
{
    bool is_object = json->type == JSON_TREE_OBJECT;
    struct json_writer w;
    if (json->count == 0) {
        json_begin(&w, out);
        json_tree_put(&w, json);
        return;
    }
    buf_puts(out, is_object ? "{\n" : "[\n");
    JSON_TREE_FOREACH (json, one) {
        buf_printf(out, "%*s", 2 * depth + 2, "");
        if (is_object) {
            json_begin(&w, out);
            json_string(&w, one->key);
            buf_puts(out, ": ");
        }
        put_pretty(one, depth + 1, out);
        buf_puts(out, one->next != NULL ? ",\n" : "\n");
    }
    buf_printf(out, "%*s%s", 2 * depth, "", is_object ? "}" : "]");
}

static void put_steps(struct cli *cli, const struct json_tree *plan)
{
    size_t number = 0;
    cli_heading(cli, "Steps");
    if (json_tree_get(plan, "steps")->count == 0)
        cli_print("None\n");
    JSON_TREE_FOREACH (json_tree_get(plan, "steps"), step) {
        number++;
        JSON_TREE_FOREACH (json_tree_get(step, "actions"), action) {
            const char *id = json_tree_text(action, "app");
            const char *what = json_tree_text(action, "action");
            cli_print("%zu. %s %s\n", number, what[0] != '\0' ? what : "change",
                      cli_clean(cli->arena, id[0] != '\0' ? id : json_tree_text(action, "pod")));
        }
    }
}

int cli_package_show_dry_run(struct cli *cli, const struct json_tree *group,
                             const struct json_tree *sent, struct error *err)
{
    // Marathon itself ignores ?plan=true, and would deploy.
    const char *target =
        cli_app_path(cli, "/v2/groups", json_tree_text(group, "id"), "?dryRun=true");
    struct json_tree *plan = NULL;
    struct error trouble;
    const struct address *service;
    bool has_service = cli_app_service(cli, &service, &trouble) == 0;
    int r = has_service ? cli_app_ask(cli, "PUT", target, cli_json_text(cli, sent), &plan, err) : 0;
    if (r != 0)
        return r;
    if (has_service)
        cli_package_warn_of_agents(cli, group);
    if (cli->output == CLI_JSON) {
        struct json_tree *both = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(both, "group", json_tree_copy(cli->arena, group));
        if (plan != NULL)
            json_tree_set(both, "plan", plan);
        cli_app_put_json(cli, both);
        return 0;
    }
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_tree *shown = json_tree_copy(cli->arena, group);
    cli_hide_from_logs(cli->arena, "/", shown);
    put_pretty(shown, 0, &text);
    cli_print("%s\n", text.data);
    if (plan != NULL)
        put_steps(cli, plan);
    else if (!has_service)
        fprintf(stderr, "Without a service there is no plan. %s\n",
                cli_clean(cli->arena, trouble.text));
    return 0;
}

// Returns the master's address for a package's tasks: the zk:// URL, the list of masters, or the
// only one's hostname and port. Returns NULL if it is unknown, or if the URL holds a password.
static const char *find_master(struct cli *cli)
{
    Mesos__V1__Master__Response *response;
    if (text_starts_with(cli->master, "zk://"))
        return strchr(cli->master, '@') == NULL ? cli->master : NULL;
    struct cli_answer answer;
    struct leader_view view;
    if (cli_master_get(cli, LEADER_PATH, &answer, NULL) == 0 &&
        leader_view_parse(answer.body, answer.size, &view, NULL) == 0 && view.masters.count > 0) {
        AUTO_BUF struct buf list = BUF_INIT;
        master_list_put(&view.masters, &list);
        return arena_strdup(cli->arena, list.data);
    }
    if (cli_master_call(cli, MASTER_CALL(GET_MASTER), &response, NULL) != 0 ||
        response->get_master == NULL || response->get_master->master_info == NULL)
        return NULL;
    const Mesos__V1__MasterInfo *info = response->get_master->master_info;
    return info->hostname != NULL ? arena_printf(cli->arena, "%s:%u",
                                                 cli_clean(cli->arena, info->hostname), info->port)
                                  : NULL;
}

// Returns true if the package uses an option that was not set. An option with a default of the
// package's own stays as it is, if the service tells its tasks where things are.
static bool lacks_place(struct cli *cli, const struct package *package,
                        const struct json_tree *given, const char *name)
{
    struct json_tree *info;
    if (!package_uses(cli->arena, package, name) || json_tree_has(given, name))
        return false;
    return !json_tree_has(package_option(package, name), "default") ||
           (cli_app_ask(cli, "GET", "/v2/info", NULL, &info, NULL) == 0 &&
            !cli_app_has_feature(info, "package_contact"));
}

// Fills in the options "service" and "master", where a package lacks them.
static void add_places(struct cli *cli, const struct package *package, struct json_tree *given)
{
    const struct address *service;
    const char *master;
    if (lacks_place(cli, package, given, "service") && cli_app_service(cli, &service, NULL) == 0) {
        bool is_ipv6 = strchr(service->host, ':') != NULL;
        const char *url =
            arena_printf(cli->arena, is_ipv6 ? "%s://[%s]:%u" : "%s://%s:%u",
                         service->is_tls ? "https" : "http", service->host, service->port);
        json_tree_set(given, "service", cli_text_tree(cli, url));
    }
    if (lacks_place(cli, package, given, "master") && (master = find_master(cli)) != NULL)
        json_tree_set(given, "master", cli_text_tree(cli, master));
}

// Checks that the group is free, since installing would remove its other apps. A stopped
// installation of this package, as `uninstall` leaves it, is allowed and returned in `ret_left`.
static int check_free(struct cli *cli, const char *id, const char *name,
                      const struct json_tree **ret_left, struct error *err)
{
    struct json_tree *group, *all;
    *ret_left = NULL;
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/groups", id, ""), NULL, &group, err);
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r;
    if (json_tree_get(group, "apps")->count + json_tree_get(group, "pods")->count +
            json_tree_get(group, "groups")->count ==
        0)
        return 0;
    r = cli_package_list_installed(cli, &all, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (all, one) {
        if (strcmp(json_tree_text(one, "id"), id) != 0 ||
            strcmp(json_tree_text(one, "package"), name) != 0)
            continue;
        *ret_left = one;
        return strcmp(json_tree_text(one, "state"), "stopped") == 0
                   ? 0
                   : error_set(err, CLI_ERROR_FAILED,
                               "%s is installed as %s already. `mesos package update` changes it; "
                               "--set id=/NAME installs another one",
                               name, id);
    }
    return error_set(err, CLI_ERROR_FAILED,
                     "The group %s has other apps in it: choose another one by --set id=/NAME", id);
}

// ---- apps in the group that are not the package's ----

static bool is_own(const struct json_tree *definition, const struct json_tree *installed)
{
    return strcmp(cli_package_label(definition, PACKAGE_LABEL),
                  json_tree_text(installed, "package")) == 0 &&
           strcmp(cli_package_label(definition, PACKAGE_GROUP_LABEL),
                  json_tree_text(installed, "id")) == 0;
}

struct json_tree *cli_package_new_group(struct cli *cli, const char *id)
{
    static const char *const lists[] = {"apps", "pods", "groups"};
    struct json_tree *group = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(group, "id", cli_text_tree(cli, id));
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        json_tree_set(group, lists[i], json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL));
    return group;
}

// Finds a subgroup by its absolute `id`. Ids in group.json are relative.
static struct json_tree *find_group(struct cli *cli, const struct json_tree *group,
                                    const char *parent, const char *id)
{
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), one) {
        const char *name = json_tree_text(one, "id");
        if (strcmp(name, id) == 0 ||
            strcmp(arena_printf(cli->arena, "%s/%s", parent, name), id) == 0)
            return one;
    }
    return NULL;
}

// Copies the apps and pods of `present` that are not the package's into `group`, because the
// service removes whatever a PUT leaves out. Returns true if there are any.
static bool keep_others(struct cli *cli, const struct json_tree *installed,
                        const struct json_tree *present, struct json_tree *group)
{
    static const char *const lists[] = {"apps", "pods"};
    const char *id = json_tree_text(present, "id");
    bool has_others = false;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        struct json_tree *list = json_tree_find(group, lists[i]);
        JSON_TREE_FOREACH (json_tree_get(present, lists[i]), one) {
            const struct json_tree *definition = i == 0 ? one : json_tree_get(one, "spec");
            if (is_own(definition, installed))
                continue;
            has_others = true;
            if (list != NULL && list->type == JSON_TREE_ARRAY)
                json_tree_add(list, json_tree_copy(cli->arena, definition));
        }
    }
    struct json_tree *groups = json_tree_find(group, "groups");
    JSON_TREE_FOREACH (json_tree_get(present, "groups"), below) {
        struct json_tree *own = find_group(cli, group, id, json_tree_text(below, "id"));
        struct json_tree *kept =
            own != NULL ? own : cli_package_new_group(cli, json_tree_text(below, "id"));
        bool is_kept = keep_others(cli, installed, below, kept);
        has_others = has_others || is_kept;
        if (is_kept && own == NULL && groups != NULL && groups->type == JSON_TREE_ARRAY)
            json_tree_add(groups, kept);
    }
    return has_others;
}

int cli_package_add_others(struct cli *cli, const struct json_tree *installed,
                           struct json_tree *group, bool *ret_has_others, struct error *err)
{
    struct json_tree *present;
    const char *target = cli_app_path(cli, "/v2/groups", json_tree_text(installed, "id"), "");
    int r = cli_app_ask(cli, "GET", target, NULL, &present, err);
    if (r == 0)
        *ret_has_others = keep_others(cli, installed, present, group);
    return r;
}

// ---- options ----

// Returns the user that the service gives to an app without one.
static const char *find_default_user(struct cli *cli)
{
    struct json_tree *info;
    const char *user = "";
    if (cli_app_ask(cli, "GET", "/v2/info", NULL, &info, NULL) == 0)
        user = json_tree_text(json_tree_get(info, "marathon_config"), "mesos_user");
    return user[0] != '\0' ? cli_clean(cli->arena, user) : "root";
}

// Carries over earlier options that were not set again, and refuses a change of a fixed one.
// Options that the package has lost are dropped.
int cli_package_keep_options(struct cli *cli, const struct package *package,
                             const struct json_tree *before, struct json_tree *given,
                             struct error *err)
{
    int r = cli_package_check_account(cli, package, before, given, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (given, one) {
        const struct json_tree *option = package_option(package, one->key);
        const struct json_tree *value = json_tree_get(before, one->key);
        if (value->type == JSON_TREE_NULL)
            value = json_tree_get(option, "default");
        if (!json_tree_is_true(option, "fixed"))
            continue;
        if (value->type == JSON_TREE_NULL && strcmp(one->key, "user") == 0)
            value = cli_text_tree(cli, find_default_user(cli));
        if (json_tree_is_equal(one, value))
            continue;
        if (json_tree_is_true(option, "random")) // a key, which belongs into no log
            return error_set(err, CLI_ERROR_USAGE,
                             "Option '%s' cannot be changed after the installation", one->key);
        return error_set(
            err, CLI_ERROR_USAGE, "Option '%s' cannot be changed after the installation, and is %s",
            one->key,
            value->type == JSON_TREE_NULL ? "not set" : cli_package_value_text(cli, value));
    }
    JSON_TREE_FOREACH (before, one) {
        if (json_tree_find(given, one->key) != NULL)
            continue;
        if (package_option(package, one->key) != NULL)
            json_tree_set(given, one->key, json_tree_copy(cli->arena, one));
        else
            fprintf(stderr, "Package %s has no option '%s' any more: it is left out\n",
                    package->name, cli_clean(cli->arena, one->key));
    }
    return 0;
}

int cli_package_read_options(struct cli *cli, const struct package *package,
                             struct json_tree *given, struct error *err)
{
    for (size_t i = 0; i < cli->many_count; i++)
        if (package_set(cli->arena, package, cli->many[i], given, err) < 0)
            return CLI_ERROR_USAGE;
    return 0;
}

static int refuse_left_data(struct cli *cli, const struct package *package, const char *option,
                            struct error *err)
{
    const char *or_else = "";
    if (strcmp(option, "user") == 0) {
        AUTO_FREE char *user = shell_word(find_default_user(cli));
        or_else = arena_printf(cli->arena, ". To run it as before anyway, add --set user=%s", user);
    }
    return error_set(err, CLI_ERROR_USAGE,
                     "In a secure cluster, %s needs the option '%s', and its data were made "
                     "without it. Install another one by --set id=/NAME, or first delete the data "
                     "by `mesos package uninstall --with-data`%s",
                     package->name, option, or_else);
}

// A secure cluster needs the options that have "secure". An installation cannot get a fixed one
// later, so its update only warns.
static int check_secure(struct cli *cli, const struct package *package,
                        const struct json_tree *given, enum cli_package_past past,
                        struct error *err)
{
    AUTO_BUF struct buf lacks = BUF_INIT;
    struct json_tree *info = NULL;
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option) {
        const struct json_tree *value = json_tree_get(given, option->key);
        bool is_set = value->type != JSON_TREE_NULL && !text_is_equal(value->text, "");
        if (!json_tree_has(option, "secure") || is_set)
            continue;
        int r = info == NULL ? cli_app_ask(cli, "GET", "/v2/info", NULL, &info, err) : 0;
        if (r != 0)
            return cli_has_flag(cli, "dry-run") ? 0 : r; // a dry run needs no service
        if (!cli_app_has_feature(info, "secure_cluster"))
            return 0;
        const char *advice = cli_clean(cli->arena, json_tree_text(option, "secure"));
        if (past == CLI_PACKAGE_LEFT_DATA && json_tree_is_true(option, "fixed"))
            return refuse_left_data(cli, package, option->key, err);
        if (past == CLI_PACKAGE_INSTALLED && json_tree_is_true(option, "fixed"))
            fprintf(
                stderr,
                "Warning: %s lacks the option '%s', which only a new installation can get. %s\n",
                package->name, option->key, advice);
        else
            buf_printf(&lacks, " %s", advice);
    }
    if (lacks.size == 0)
        return 0;
    return error_set(err, CLI_ERROR_USAGE, "In a secure cluster, %s needs more options.%s",
                     package->name, lacks.data);
}

// They are stored like the user's options, so an update changes no earlier installation.
static void add_new_defaults(struct cli *cli, const struct package *package,
                             struct json_tree *given)
{
    bool is_overridden = false; // The option keeps its released meaning, which others would change.
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option)
        is_overridden |= json_tree_has(option, "newDefault") && json_tree_has(given, option->key) &&
                         !json_tree_is_true(option, "independent");
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option)
        if (json_tree_has(option, "newDefault") && !json_tree_has(given, option->key) &&
            (!is_overridden || json_tree_is_true(option, "independent")))
            json_tree_set(given, option->key,
                          json_tree_copy(cli->arena, json_tree_get(option, "newDefault")));
}

int cli_package_fill_group(struct cli *cli, const struct package *package, struct json_tree *given,
                           enum cli_package_past past, struct json_tree **ret_group,
                           struct error *err)
{
    if (past == CLI_PACKAGE_NEW) {
        add_new_defaults(cli, package, given);
        cli_package_add_secure_defaults(cli, package, given);
    }
    int r = check_secure(cli, package, given, past, err);
    if (r != 0)
        return r;
    add_places(cli, package, given);
    r = package_add_random(cli->arena, package, given, err);
    if (r >= 0)
        r = package_make_group(cli->arena, package, given, NULL, ret_group, err);
    return r < 0 ? CLI_ERROR_USAGE : 0;
}

// The warnings come last, where they are seen.
static int put_notes_and_warnings(struct cli *cli, const struct package *package,
                                  const struct json_tree *given, const char *id, struct error *err)
{
    int r = cli_package_put_notes(cli, package, given, id, err);
    cli_package_show_warnings(cli, id);
    return r;
}

int cli_package_put_result(struct cli *cli, const struct package *package,
                           const struct json_tree *given, const struct json_tree *group,
                           const char *verb, struct error *err)
{
    const char *id = json_tree_text(group, "id");
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, group);
    else
        cli_say(cli, "%s %s as %s", package->name, verb, id);
    return put_notes_and_warnings(cli, package, given, id, err);
}

static int start_group(struct cli *cli, const struct package *package, enum cli_package_past past,
                       struct json_tree *given, struct json_tree *group, struct error *err)
{
    const char *target = cli_app_path(cli, "/v2/groups", json_tree_text(group, "id"), "");
    const char *warning;
    if (package_make_warning(cli->arena, package, given, &warning, err) < 0)
        return CLI_ERROR_USAGE;
    for (char *rest = arena_strdup(cli->arena, warning), *line;
         (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0')
            fprintf(stderr, "Warning: %s\n", cli_clean(cli->arena, line));
    int r = past == CLI_PACKAGE_NEW ? cli_package_add_account(cli, package, given, err) : 0;
    bool has_new_account = r == CLI_PACKAGE_ACCOUNT_ADDED;
    if (r < 0)
        return r;
    if (has_new_account && package_make_group(cli->arena, package, given, NULL, &group, err) < 0)
        return CLI_ERROR_USAGE;
    const char *body = cli_json_text(cli, group);
    bool waits = !cli_has_flag(cli, "no-wait");
    struct json_tree *json;
    cli_package_warn_of_agents(cli, group);
    cli_package_warn_of_downloads(cli, group);
    r = cli_app_ask(cli, "PUT", target, body, &json, err);
    struct error ignored; // the next `install` names an account that stays
    // Without a response, the apps may have been stored.
    if (has_new_account && r != 0 && r != CLI_ERROR_UNREACHABLE)
        (void)cli_package_remove_account(cli, json_tree_text(group, "id"), given, &ignored);
    if (r == 0 && waits)
        r = cli_app_wait(cli, json_tree_text(json, "deploymentId"), err);
    if (r == 0 && waits)
        r = cli_app_check(cli, target, body, json_tree_text(json, "version"), err);
    return r != 0
               ? r
               : cli_package_put_result(cli, package, given, group, waits ? "runs" : "starts", err);
}

static bool is_set_so(const struct package *package, const struct json_tree *before,
                      const struct json_tree *given)
{
    JSON_TREE_FOREACH (given, one) {
        const struct json_tree *value = json_tree_get(before, one->key);
        if (value->type == JSON_TREE_NULL)
            value = json_tree_get(package_option(package, one->key), "default");
        if (!json_tree_is_equal(one, value))
            return false;
    }
    return true;
}

// Finds the deployment that an interrupted run of the same command started, or NULL.
static int find_begun(struct cli *cli, const struct package *package, const char *id,
                      const struct json_tree *given, const struct json_tree **ret_options,
                      const char **ret_deployment, struct error *err)
{
    struct json_tree *all;
    *ret_deployment = NULL;
    int r = cli_package_list_installed(cli, &all, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (all, one) {
        *ret_options = json_tree_get(one, "options");
        if (strcmp(json_tree_text(one, "id"), id) != 0 ||
            strcmp(json_tree_text(one, "package"), package->name) != 0 ||
            !is_set_so(package, *ret_options, given))
            continue;
        return cli_package_find_deployment(cli, one, ret_deployment, err);
    }
    return 0;
}

// Waits for that deployment. Sets `ret_runs` if the package is running afterwards.
static int wait_again(struct cli *cli, const struct package *package, const char *id,
                      const char *deployment, bool *ret_runs, struct error *err)
{
    struct json_tree *all;
    fprintf(stderr, "%s is being changed already\n", id);
    *ret_runs = false;
    int r = cli_app_wait(cli, deployment, err);
    if (r == 0)
        r = cli_package_list_installed(cli, &all, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (all, one)
        *ret_runs = *ret_runs || (strcmp(json_tree_text(one, "id"), id) == 0 &&
                                  strcmp(json_tree_text(one, "state"), "running") == 0);
    if (*ret_runs)
        cli_done(cli, "id", id, "installed", "%s runs as %s", package->name, id);
    return 0;
}

int cli_package_install(struct cli *cli, struct error *err)
{
    struct package package;
    struct json_tree *given = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL), *group;
    const struct json_tree *options = NULL, *left = NULL;
    struct error trouble;
    int r = cli_package_read(cli, cli->words[0], &package, err);
    if (r == 0)
        r = cli_package_read_options(cli, &package, given, err);
    if (r != 0)
        return r;
    const char *id = json_tree_text(given, "id");
    if (id[0] == '\0')
        id = json_tree_text(package_option(&package, "id"), "default");
    bool is_dry = cli_has_flag(cli, "dry-run");
    const char *deployment = NULL;
    bool runs = false, has_others;
    if (!is_dry && !cli_has_flag(cli, "no-wait"))
        r = find_begun(cli, &package, id, given, &options, &deployment, err);
    if (r == 0 && deployment != NULL)
        r = wait_again(cli, &package, id, deployment, &runs, err);
    if (r != 0 || runs)
        return r != 0 ? r : put_notes_and_warnings(cli, &package, options, id, err);
    r = check_free(cli, id, package.name, &left, is_dry ? &trouble : err);
    if (r != 0 && !is_dry)
        return r;
    bool goes_on = r == 0 && left != NULL;
    const struct json_tree *before = goes_on ? json_tree_get(left, "options") : NULL;
    enum cli_package_past past = goes_on ? CLI_PACKAGE_LEFT_DATA : CLI_PACKAGE_NEW;
    r = goes_on ? cli_package_keep_options(cli, &package, before, given, err) : 0;
    if (r == 0)
        r = cli_package_fill_group(cli, &package, given, past, &group, err);
    if (r == 0)
        r = cli_package_check(cli, &package, past, before, given, group, err);
    if (r == 0 && goes_on)
        r = cli_package_add_others(cli, left, group, &has_others, err);
    if (r != 0)
        return r;
    return is_dry ? cli_package_show_dry_run(cli, group, group, err)
                  : start_group(cli, &package, past, given, group, err);
}

// ---- deployments ----

const char *cli_package_force(struct cli *cli, const char *before)
{
    return cli_has_flag(cli, "force") ? arena_printf(cli->arena, "%sforce=true", before) : "";
}

bool cli_package_has(const struct json_tree *installed, const char *id)
{
    JSON_TREE_FOREACH (json_tree_get(installed, "apps"), own)
        if (strcmp(own->text, id) == 0)
            return true;
    return false;
}

int cli_package_find_deployment(struct cli *cli, const struct json_tree *installed,
                                const char **ret_id, struct error *err)
{
    static const char *const lists[] = {"affectedApps", "affectedPods"};
    struct json_tree *deployments;
    *ret_id = NULL;
    int r = cli_app_ask(cli, "GET", "/v2/deployments", NULL, &deployments, err);
    for (size_t i = 0; i < ARRAY_COUNT(lists) && r == 0; i++)
        JSON_TREE_FOREACH (deployments, deployment)
            JSON_TREE_FOREACH (json_tree_get(deployment, lists[i]), id)
                if (id->text != NULL && cli_package_has(installed, id->text))
                    *ret_id = json_tree_text(deployment, "id");
    return r;
}

int cli_package_check_idle(struct cli *cli, const struct json_tree *installed, struct error *err)
{
    const char *deployment = NULL;
    int r = cli_has_flag(cli, "force")
                ? 0
                : cli_package_find_deployment(cli, installed, &deployment, err);
    return deployment == NULL
               ? r
               : error_set(err, CLI_ERROR_FAILED,
                           "%s is left as it is: another change is under way; `mesos app list` "
                           "shows where, and --force makes this one anyway",
                           json_tree_text(installed, "id"));
}
