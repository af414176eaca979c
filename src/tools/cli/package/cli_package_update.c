// SPDX-License-Identifier: Apache-2.0
//
// `mesos package update` and `scale`. New options are stored with a higher revision, in the labels
// of the apps that the change restarts or scales. So a refused change stores nothing, and a
// rollback restores the options too. The other apps get the labels when the package runs.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/package/cli_packages.h"

// Finds an app in a group by its absolute id. Ids in group.json are relative.
static struct json_tree *find_definition(struct cli *cli, const struct json_tree *group,
                                         const char *parent, const char *id)
{
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app) {
        const char *name = json_tree_text(app, "id");
        if (strcmp(name, id) == 0 ||
            strcmp(arena_printf(cli->arena, "%s/%s", parent, name), id) == 0)
            return app;
    }
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), one) {
        const char *name = json_tree_text(one, "id");
        if (name[0] != '/')
            name = arena_printf(cli->arena, "%s/%s", parent, name);
        struct json_tree *found = find_definition(cli, one, name, id);
        if (found != NULL)
            return found;
    }
    return NULL;
}

// ---- labels ----

// Gives `app` these options at this revision. The installation's own revision, 0, has no label.
static void set_labels(struct cli *cli, struct json_tree *app, const char *options,
                       const char *revision)
{
    struct json_tree *labels = json_tree_find(app, "labels");
    json_tree_set(labels, PACKAGE_OPTIONS_LABEL, cli_text_tree(cli, options));
    if (revision[0] != '\0')
        json_tree_set(labels, PACKAGE_REVISION_LABEL, cli_text_tree(cli, revision));
}

static const char *next_revision(struct cli *cli, const struct json_tree *installed)
{
    return arena_printf(cli->arena, "%lld",
                        (long long)json_tree_integer(installed, "revision") + 1);
}

// Returns a partial update of `app` that changes nothing yet.
static struct json_tree *new_change(struct cli *cli, const struct json_tree *app)
{
    struct json_tree *change = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(change, "id", cli_text_tree(cli, json_tree_text(app, "id")));
    json_tree_set(change, "labels", json_tree_copy(cli->arena, json_tree_get(app, "labels")));
    return change;
}

struct json_tree *cli_package_relabel(struct cli *cli, const struct json_tree *installed,
                                      const struct json_tree *app)
{
    struct json_tree *change = new_change(cli, app);
    int64_t revision = json_tree_integer(installed, "revision");
    set_labels(cli, change, cli_json_text(cli, json_tree_get(installed, "options")),
               revision > 0 ? arena_printf(cli->arena, "%lld", (long long)revision) : "");
    return change;
}

// Applies partial updates without restarting instances.
static int send_changes(struct cli *cli, const struct json_tree *changes, const char *force,
                        struct json_tree **ret_answer, struct error *err)
{
    const char *target = arena_printf(cli->arena, "/v2/apps?restart=false%s", force);
    return changes->count == 0
               ? 0
               : cli_app_ask(cli, "PUT", target, cli_json_text(cli, changes), ret_answer, err);
}

// Waits until no deployment affects the installation, and returns it as it is then.
static int wait_for_all(struct cli *cli, const char *id, const struct json_tree **ret_installed,
                        struct error *err)
{
    for (;;) {
        const char *deployment = NULL;
        int r = cli_package_find_installed(cli, id, ret_installed, err);
        if (r == 0)
            r = cli_package_find_deployment(cli, *ret_installed, &deployment, err);
        if (r == 0 && deployment == NULL)
            return cli_package_find_installed(cli, id, ret_installed, err);
        if (r == 0)
            r = cli_app_wait(cli, deployment, err);
        if (r != 0)
            return r;
    }
}

// ---- updating ----

struct update {
    struct package package;
    const struct json_tree *installed;
    const struct json_tree *asked; // the options on the command line
    struct json_tree *given;       // those and the earlier ones
    const struct json_tree *apps;  // all apps of the service, before the update
    struct json_tree *group;       // as it should be in the end
};

// Returns the definition that `group` has for `app`. Returns NULL if `app` is not the package's.
static struct json_tree *find_own(struct cli *cli, const struct update *u,
                                  const struct json_tree *group, const struct json_tree *app)
{
    const char *id = json_tree_text(app, "id");
    return cli_package_has(u->installed, id)
               ? find_definition(cli, group, json_tree_text(u->installed, "id"), id)
               : NULL;
}

// Returns true if a group.json's "instances" is an option that may change, and is not being set.
static bool is_number_open(struct cli *cli, const struct update *u, const char *instances)
{
    if (!text_starts_with(instances, "${") || !text_ends_with(instances, "}"))
        return false;
    const char *name = arena_strndup(cli->arena, instances + 2, strlen(instances) - 3);
    const struct json_tree *option = package_option(&u->package, name);
    return option != NULL && !json_tree_is_true(option, "fixed") && !json_tree_has(u->asked, name);
}

// Keeps the numbers of instances that autoscaling or a person has set, and says so where a number
// differs from the package's.
static int keep_numbers(struct cli *cli, const struct update *u, struct error *err)
{
    struct json_tree *source;
    if (package_read_group(cli->arena, &u->package, &source, err) < 0)
        return CLI_ERROR_USAGE;
    bool is_stopped = strcmp(json_tree_text(u->installed, "state"), "stopped") == 0;
    JSON_TREE_FOREACH (u->apps, app) {
        struct json_tree *own = find_own(cli, u, u->group, app);
        const struct json_tree *written = find_own(cli, u, source, app);
        if (own == NULL || is_stopped || strcmp(json_tree_text(own, "scheduler"), "daemon") == 0 ||
            strcmp(json_tree_text(app, "scheduler"), "daemon") == 0)
            continue;
        const char *id = cli_clean(cli->arena, json_tree_text(app, "id"));
        const struct json_tree *rules = json_tree_get(own, "autoscale");
        long long count = json_tree_integer(app, "instances");
        long long wanted =
            json_tree_has(own, "instances") ? json_tree_integer(own, "instances") : 1;
        if (rules->type == JSON_TREE_OBJECT) {
            int64_t least = json_tree_integer(rules, "minInstances"),
                    most = json_tree_integer(rules, "maxInstances");
            wanted = count < least ? least : count > most ? most : count;
        } else if (count != wanted && written != NULL &&
                   is_number_open(cli, u, json_tree_text(written, "instances"))) {
            fprintf(stderr, "%s keeps its %lld instances, though the options say %lld\n", id, count,
                    wanted);
            wanted = count;
        }
        if (count != wanted)
            fprintf(stderr, "%s goes from %lld to %lld instances\n", id, count, wanted);
        json_tree_set(own, "instances", json_tree_new_integer(cli->arena, wanted));
    }
    return 0;
}

// Copies the group, with the present labels and autoscale rules. Both can change without a restart.
static struct json_tree *hold_back(struct cli *cli, const struct update *u)
{
    struct json_tree *group = json_tree_copy(cli->arena, u->group);
    JSON_TREE_FOREACH (u->apps, app) {
        struct json_tree *own = find_own(cli, u, group, app);
        if (own == NULL)
            continue;
        set_labels(cli, own, cli_package_label(app, PACKAGE_OPTIONS_LABEL),
                   cli_package_label(app, PACKAGE_REVISION_LABEL));
        if (!json_tree_has(own, "autoscale"))
            continue;
        json_tree_set(own, "autoscale",
                      json_tree_copy(cli->arena, json_tree_get(app, "autoscale")));
        json_tree_set(own, "instances",
                      json_tree_copy(cli->arena, json_tree_get(app, "instances")));
    }
    return group;
}

// Gives the final definition and the new labels to each app that the plan starts or restarts.
// Returns true if there is such an app.
static bool mark_restarts(struct cli *cli, const struct update *u, const struct json_tree *plan,
                          struct json_tree *held)
{
    const char *group = json_tree_text(u->installed, "id");
    bool is_marked = false;
    JSON_TREE_FOREACH (json_tree_get(plan, "steps"), step) {
        JSON_TREE_FOREACH (json_tree_get(step, "actions"), action) {
            const char *id = json_tree_text(action, "app"),
                       *what = json_tree_text(action, "action");
            const struct json_tree *final = find_definition(cli, u->group, group, id);
            if (final == NULL ||
                strcmp(cli_package_label(final, PACKAGE_GROUP_LABEL), group) != 0 ||
                (strcmp(what, "RestartApplication") != 0 && strcmp(what, "StartApplication") != 0))
                continue;
            struct json_tree *own = find_definition(cli, held, group, id);
            JSON_TREE_FOREACH (final, member)
                json_tree_set(own, member->key, json_tree_copy(cli->arena, member));
            set_labels(cli, own, cli_json_text(cli, u->given), next_revision(cli, u->installed));
            is_marked = true;
        }
    }
    return is_marked;
}

static bool has_steady_app(struct cli *cli, const struct update *u)
{
    JSON_TREE_FOREACH (u->apps, app) {
        const struct json_tree *final = find_own(cli, u, u->group, app);
        if (final != NULL && !json_tree_has(final, "autoscale"))
            return true;
    }
    return false;
}

// Lists what `held` leaves out: the autoscale rules, and the new options if `needs_labels`. An
// autoscaled app gets no labels if another app can hold them. Its unchanged rules start nothing.
static struct json_tree *list_rest(struct cli *cli, const struct update *u,
                                   const struct json_tree *held, bool needs_labels)
{
    struct json_tree *changes = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (u->apps, app) {
        const struct json_tree *final = find_own(cli, u, u->group, app),
                               *sent = find_own(cli, u, held, app);
        if (final == NULL)
            continue;
        const struct json_tree *rules = json_tree_get(final, "autoscale");
        bool needs_rules = !json_tree_is_equal(rules, json_tree_get(sent, "autoscale"));
        bool gets_labels =
            needs_labels && (rules->type != JSON_TREE_OBJECT || !has_steady_app(cli, u));
        if (!needs_rules && !gets_labels)
            continue;
        struct json_tree *change = new_change(cli, sent);
        json_tree_set(change, "id", cli_text_tree(cli, json_tree_text(app, "id")));
        if (gets_labels)
            set_labels(cli, change, cli_json_text(cli, u->given), next_revision(cli, u->installed));
        if (needs_rules)
            json_tree_set(change, "autoscale", json_tree_copy(cli->arena, rules));
        const struct json_tree *count = json_tree_get(final, "instances");
        if (needs_rules && !json_tree_is_equal(count, json_tree_get(app, "instances")))
            json_tree_set(change, "instances", json_tree_copy(cli->arena, count)); // a new bound
        json_tree_add(changes, change);
    }
    return changes;
}

// Autoscaling may have changed a number meanwhile, and the old one would undo that.
static int refresh_numbers(struct cli *cli, const struct update *u, struct json_tree *held,
                           struct error *err)
{
    JSON_TREE_FOREACH (u->apps, app) {
        struct json_tree *own = find_own(cli, u, held, app), *json;
        if (own == NULL || !json_tree_has(app, "autoscale"))
            continue;
        if (!json_tree_is_equal(json_tree_get(own, "autoscale"), json_tree_get(app, "autoscale")))
            continue; // the service keeps the number, within the new bounds
        const char *target = cli_app_path(cli, "/v2/apps", json_tree_text(app, "id"), "");
        int r = cli_app_ask(cli, "GET", target, NULL, &json, err);
        if (r != 0)
            return r;
        json_tree_set(
            own, "instances",
            json_tree_copy(cli->arena, json_tree_get(json_tree_get(json, "app"), "instances")));
    }
    return 0;
}

static bool has_no_instances(const struct update *u, const char *id)
{
    JSON_TREE_FOREACH (u->apps, app)
        if (strcmp(json_tree_text(app, "id"), id) == 0)
            return json_tree_integer(app, "instances") == 0;
    return false;
}

// An option may change more apps than its name suggests.
static void tell_restarts(struct cli *cli, const struct update *u, const struct json_tree *plan)
{
    JSON_TREE_FOREACH (json_tree_get(plan, "steps"), step) {
        JSON_TREE_FOREACH (json_tree_get(step, "actions"), action) {
            const char *id = json_tree_text(action, json_tree_has(action, "app") ? "app" : "pod");
            if (text_starts_with(json_tree_text(action, "action"), "Restart") &&
                !has_no_instances(u, id))
                fprintf(stderr, "%s gets a new definition, so its instances are replaced\n",
                        cli_clean(cli->arena, id));
        }
    }
}

static int ask_plan(struct cli *cli, const struct json_tree *group, struct json_tree **ret_plan,
                    struct error *err)
{
    const char *target =
        cli_app_path(cli, "/v2/groups", json_tree_text(group, "id"), "?dryRun=true");
    return cli_app_ask(cli, "PUT", target, cli_json_text(cli, group), ret_plan, err);
}

// Sends the update, without waiting for anything. Returns the last response.
static int send_update(struct cli *cli, const struct update *u, struct json_tree **ret_answer,
                       struct error *err)
{
    const char *id = json_tree_text(u->installed, "id");
    struct json_tree *held = hold_back(cli, u), *plan;
    bool is_new = !json_tree_is_equal(u->given, json_tree_get(u->installed, "options"));
    int r = ask_plan(cli, held, &plan, err);
    if (r == 0 && is_new) // otherwise this may be the same command again, which only waits
        r = cli_package_check_idle(cli, u->installed, err);
    if (r != 0)
        return r;
    bool is_marked = mark_restarts(cli, u, plan, held);
    cli_package_warn_of_agents(cli, u->group);
    if (is_marked)
        cli_package_warn_of_downloads(cli, u->group);
    r = refresh_numbers(cli, u, held, err);
    if (r != 0)
        return r;
    r = cli_app_ask(cli, "PUT", cli_app_path(cli, "/v2/groups", id, cli_package_force(cli, "?")),
                    cli_json_text(cli, held), ret_answer, err);
    if (r != 0)
        return r;
    tell_restarts(cli, u, plan);
    // The request above may have locked these apps.
    return send_changes(cli, list_rest(cli, u, held, is_new && !is_marked), "&force=true",
                        ret_answer, err);
}

static int prepare_update(struct cli *cli, struct update *u, struct error *err)
{
    struct json_tree *json;
    bool has_others;
    u->given = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    int r = cli_package_find_installed(cli, cli->words[0], &u->installed, err);
    if (r == 0)
        r = cli_package_read(cli, json_tree_text(u->installed, "package"), &u->package, err);
    if (r == 0)
        r = cli_package_read_options(cli, &u->package, u->given, err);
    u->asked = json_tree_copy(cli->arena, u->given);
    if (r == 0)
        r = cli_package_keep_options(cli, &u->package, json_tree_get(u->installed, "options"),
                                     u->given, err);
    if (r == 0)
        r = cli_package_fill_group(cli, &u->package, u->given, CLI_PACKAGE_INSTALLED, &u->group,
                                   err);
    if (r == 0)
        r = cli_package_check(cli, &u->package, CLI_PACKAGE_INSTALLED,
                              json_tree_get(u->installed, "options"), u->given, u->group, err);
    if (r == 0)
        r = cli_app_ask(cli, "GET", "/v2/apps", NULL, &json, err);
    if (r != 0)
        return r;
    u->apps = json_tree_get(json, "apps");
    r = keep_numbers(cli, u, err);
    if (r == 0)
        r = cli_package_add_others(cli, u->installed, u->group, &has_others, err);
    return r != 0 ? r : ask_plan(cli, u->group, NULL, err); // is it valid?
}

int cli_package_update(struct cli *cli, struct error *err)
{
    struct update u;
    struct json_tree *answer;
    const struct json_tree *after;
    int r = prepare_update(cli, &u, err);
    if (r != 0)
        return r;
    if (cli_has_flag(cli, "dry-run"))
        return cli_package_show_dry_run(cli, u.group, hold_back(cli, &u), err);
    r = send_update(cli, &u, &answer, err);
    if (r != 0 || cli_has_flag(cli, "no-wait"))
        return r != 0 ? r
                      : cli_package_put_result(cli, &u.package, u.given, u.group, "starts", err);
    const char *id = json_tree_text(u.installed, "id");
    r = cli_app_wait(cli, json_tree_text(answer, "deploymentId"), err);
    if (r == 0)
        r = wait_for_all(cli, id, &after, err);
    if (r == 0)
        r = cli_app_check(cli, "/v2/groups", cli_json_text(cli, u.group),
                          json_tree_text(answer, "version"), err);
    if (r != 0)
        return r;
    const char *state = json_tree_text(after, "state");
    const char *verb =
        strcmp(state, "running") == 0 ? "runs" : arena_printf(cli->arena, "is %s", state);
    return cli_package_put_result(cli, &u.package, u.given, u.group, verb, err);
}

// ---- scaling ----

// Sets the instance count. Unless the app is autoscaled, the count is also stored as an option.
static int set_number(struct cli *cli, const struct json_tree *installed, const char *option,
                      const struct json_tree *app, uint64_t number, struct error *err)
{
    struct json_tree *given = json_tree_copy(cli->arena, json_tree_get(installed, "options"));
    struct json_tree *changes = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    struct json_tree *change = new_change(cli, app), *answer = NULL;
    if (option[0] != '\0' && !json_tree_has(app, "autoscale")) {
        json_tree_set(given, option, json_tree_new_integer(cli->arena, (int64_t)number));
        set_labels(cli, change, cli_json_text(cli, given), next_revision(cli, installed));
    }
    json_tree_set(change, "instances", json_tree_new_integer(cli->arena, (int64_t)number));
    json_tree_add(changes, change);
    int r = send_changes(cli, changes, cli_package_force(cli, "&"), &answer, err);
    if (r != 0 || answer == NULL || cli_has_flag(cli, "no-wait"))
        return r;
    r = cli_app_wait(cli, json_tree_text(answer, "deploymentId"), err);
    if (r == 0 && !json_tree_has(app, "autoscale"))
        r = cli_app_check(cli, "/v2/apps", cli_json_text(cli, changes),
                          json_tree_text(answer, "version"), err);
    return r;
}

static int check_number(const struct json_tree *app, const char *package, uint64_t number,
                        struct error *err)
{
    const struct json_tree *rules = json_tree_get(app, "autoscale");
    if (rules->type != JSON_TREE_OBJECT ||
        ((double)number >= json_tree_number(rules, "minInstances") &&
         (double)number <= json_tree_number(rules, "maxInstances")))
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "%s may have %.0f to %.0f instances; `mesos package describe %s` has the "
                     "options that say so, and `mesos package update` changes them",
                     json_tree_text(app, "id"), json_tree_number(rules, "minInstances"),
                     json_tree_number(rules, "maxInstances"), package);
}

int cli_package_scale(struct cli *cli, struct error *err)
{
    struct package package;
    const struct json_tree *installed;
    struct json_tree *json;
    uint64_t number;
    if (text_parse_u64(cli->words[1], &number, NULL) < 0 || number > INT32_MAX)
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no number of nodes", cli->words[1]);
    int r = cli_package_find_installed(cli, cli->words[0], &installed, err);
    if (r == 0)
        r = cli_package_read(cli, json_tree_text(installed, "package"), &package, err);
    if (r != 0)
        return r;
    const struct json_tree *scale = json_tree_get(package.json, "scale");
    const char *group = json_tree_text(installed, "id");
    const char *id = arena_printf(cli->arena, "%s/%s", group, json_tree_text(scale, "app"));
    const char *target = cli_app_path(cli, "/v2/apps", id, "");
    if (scale->type == JSON_TREE_NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "Package %s has no nodes whose number could change; `mesos package "
                         "describe %s` has its options",
                         package.name, package.name);
    r = cli_app_ask(cli, "GET", target, NULL, &json, err);
    if (r != 0)
        return r;
    if (strcmp(json_tree_text(json_tree_get(json, "app"), "scheduler"), "daemon") == 0)
        return error_set(err, CLI_ERROR_FAILED, "%s runs on every agent that has room", id);
    r = check_number(json_tree_get(json, "app"), package.name, number, err);
    if (r != 0)
        return r;
    cli_package_warn_of_number(cli, group, json_tree_get(json, "app"), number);
    r = set_number(cli, installed, json_tree_text(scale, "option"), json_tree_get(json, "app"),
                   number, err);
    if (r != 0)
        return r;
    cli_done(cli, "id", id, cli_has_flag(cli, "no-wait") ? "scaling" : "scaled",
             cli_has_flag(cli, "no-wait") ? "%s will have %s instances" : "%s has %s instances", id,
             cli->words[1]);
    cli_package_show_warnings(cli, group);
    return 0;
}
