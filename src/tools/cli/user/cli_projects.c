// SPDX-License-Identifier: Apache-2.0

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_admin.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/user/cli_user.h"
#include "model/project.h"
#include "proto/access.pb-c.h"
#include "remote/secret_ask.h"

static const char path[] = "/meseta/projects";

// ---- listing ----

static bool is_in_project(const struct json_tree *account, const struct json_tree *project)
{
    JSON_TREE_FOREACH (json_tree_get(project, "accounts"), name)
        if (text_is_equal(name->text, json_tree_text(account, "name")))
            return true;
    return text_is_equal(project_from_owner(json_tree_text(account, "user")),
                         json_tree_text(project, "name"));
}

static struct json_tree *describe(struct arena *arena, const struct json_tree *roster,
                                  const struct json_tree *project)
{
    const char *name = json_tree_text(project, "name");
    struct json_tree *row = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *people = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    struct json_tree *logins = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (json_tree_get(roster, "accounts"), account)
        if (is_in_project(account, project))
            json_tree_add(json_tree_has(account, "secret_hash") ? logins : people,
                          json_tree_new(arena, JSON_TREE_TEXT, json_tree_text(account, "name")));
    json_tree_set(row, "name", json_tree_new(arena, JSON_TREE_TEXT, name));
    json_tree_set(row, "user", json_tree_new(arena, JSON_TREE_TEXT, project_to_owner(arena, name)));
    json_tree_set(row, "people", people);
    json_tree_set(row, "service_accounts", logins);
    json_tree_set(row, "node_access",
                  json_tree_new_bool(arena, json_tree_is_true(project, "node_access")));
    return row;
}

static void add_names(struct cli_table *table, const struct json_tree *names)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (names, name)
        buf_printf(&text, "%s%s", text.size > 0 ? ", " : "", name->text);
    cli_table_add(table, text.size > 0 ? text.data : "-");
}

// Scripts read the table, so this goes to standard error.
static void tell_node_access(const struct json_tree *roster)
{
    AUTO_BUF struct buf names = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(roster, "projects"), project)
        if (json_tree_is_true(project, "node_access") && !json_tree_is_true(project, "is_deleted"))
            buf_printf(&names, " %s", json_tree_text(project, "name"));
    JSON_TREE_FOREACH (json_tree_get(roster, "accounts"), guest)
        if (json_tree_is_true(guest, "node_access"))
            buf_printf(&names, " @%s", json_tree_text(guest, "name"));
    if (names.size > 0)
        fprintf(stderr, "These may use the nodes' paths and network:%s\n", names.data);
}

static int run_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"NAME", CLI_COLUMN_TEXT},
                                                {"PEOPLE", CLI_COLUMN_TEXT},
                                                {"SERVICE ACCOUNTS", CLI_COLUMN_TEXT}};
    struct json_tree *roster, *rows = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_access_ask(cli, "GET", "/meseta/roster", NULL, &roster, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(roster, "projects"), project)
        if (!json_tree_is_true(project, "is_deleted"))
            json_tree_add(rows, describe(cli->arena, roster, project));
    if (cli_access_put_plainly(cli, rows, "name"))
        return 0;
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (rows, row) {
        cli_table_add(table, json_tree_text(row, "name"));
        add_names(table, json_tree_get(row, "people"));
        add_names(table, json_tree_get(row, "service_accounts"));
    }
    cli_table_print_or(table, "There are no projects. An admin runs `mesos project create NAME`.");
    tell_node_access(roster);
    return 0;
}

// ---- changing ----

// Sends a change, and waits until it has spread. The agents are too many to ask, and get a second.
static int send_change(struct cli *cli, const char *target, const ProtobufCMessage *body,
                       const char *verb, struct error *err)
{
    struct json_tree *answer;
    int r = cli_access_ask(cli, body != NULL ? "POST" : "DELETE", target, body, &answer, err);
    if (r != 0)
        return r;
    sleep(1);
    cli_access_await_roster(cli);
    cli_done(cli, "project", cli->words[0], verb, "The project %s is %s.", cli->words[0], verb);
    return 0;
}

// Whether `text` is the project's name, or ends with it after a hyphen or dot.
static bool ends_in_name(const char *text, const char *project)
{
    size_t size = strlen(text), own = strlen(project);
    return text_ends_with(text, project) && (size == own || strchr("-.", text[size - own - 1]));
}

static void warn_of_obstacle(struct cli *cli, const char *noun, const char *id,
                             const struct json_tree *item, const char *effect)
{
    const char *owner = json_tree_text(item, "user");
    if (!text_is_equal(project_from_owner(owner), cli->words[0]))
        fprintf(stderr, "Warning: the %s %s of %s %s.\n", noun, cli_clean(cli->arena, id),
                owner[0] != '\0' ? cli_clean(cli->arena, owner) : "the admins", effect);
}

// Names what other owners already have among the new project's names.
static void warn_of_obstacles(struct cli *cli, const char *project)
{
    struct json_tree *apps, *volumes;
    struct error err;
    if (cli_app_ask(cli, "GET", "/v2/apps", NULL, &apps, &err) != 0 ||
        cli_app_ask(cli, "GET", "/v2/volumes", NULL, &volumes, &err) != 0) {
        fprintf(stderr, "Warning: cannot check that the ids below /%s are free: %s\n", project,
                err.text);
        return;
    }
    JSON_TREE_FOREACH (json_tree_get(apps, "apps"), app) {
        const char *id = json_tree_text(app, "id"), *rest = id + (id[0] == '/');
        const char *top = arena_strndup(cli->arena, rest, strcspn(rest, "/"));
        if (strcmp(top, project) == 0)
            warn_of_obstacle(cli, "app", id, app,
                             "is in the project's group. The project can deploy no stack until "
                             "that app is deleted, or deployed with another id");
        else if (ends_in_name(top, project))
            warn_of_obstacle(cli, "app", id, app,
                             "has a name in the DNS that an app of the project may need");
    }
    const char *prefix = arena_printf(cli->arena, "%s.", project);
    JSON_TREE_FOREACH (json_tree_get(volumes, "volumes"), volume)
        if (text_starts_with(json_tree_text(volume, "name"), prefix))
            warn_of_obstacle(cli, "volume", json_tree_text(volume, "name"), volume,
                             "has a name that a volume of the project may need");
}

// Also `mesos project create`.
static int run_add(struct cli *cli, struct error *err)
{
    Meseta__Access__ProjectChange change = MESETA__ACCESS__PROJECT_CHANGE__INIT;
    change.name = cli->words[0];
    change.has_create = change.create = strcmp(cli_command_word(cli->command), "create") == 0;
    change.has_reuse = change.reuse = change.create && cli_has_flag(cli, "reuse");
    change.add = cli->words + 1;
    change.n_add = cli->word_count - 1;
    int r = send_change(cli, path, &change.base, change.create ? "created" : "changed", err);
    if (r == 0 && change.create)
        warn_of_obstacles(cli, change.name);
    return r;
}

// Also `mesos project deny`.
static int run_allow(struct cli *cli, struct error *err)
{
    Meseta__Access__ProjectChange change = MESETA__ACCESS__PROJECT_CHANGE__INIT;
    change.name = cli->words[0];
    change.has_node_access = true;
    change.node_access = strcmp(cli_command_word(cli->command), "allow") == 0;
    int r = send_change(cli, path, &change.base, "changed", err);
    if (r == 0 && change.node_access)
        cli_say(cli, "Its work can now read every file that is open to all users of a node, also "
                     "in their homes, and reach the servers on a node's localhost.");
    return r;
}

static int run_remove(struct cli *cli, struct error *err)
{
    Meseta__Access__ProjectChange change = MESETA__ACCESS__PROJECT_CHANGE__INIT;
    change.name = cli->words[0];
    change.remove = cli->words + 1;
    change.n_remove = cli->word_count - 1;
    int r = send_change(cli, path, &change.base, "changed", err);
    for (size_t i = 0; r == 0 && i < change.n_remove; i++)
        cli_project_warn_of_removal(cli, change.name, change.remove[i]);
    return r;
}

// ---- a project's work ----

// What mesos-marathon keeps for an owner.
static const struct kind {
    const char *target;
    const char *list_key; // NULL: the response is the list
    const char *id_key, *noun, *removal;
    bool runs_commands;
} kinds[] = {
    {"/v2/apps", "apps", "id", "app", "app delete", true},
    {"/v1/jobs", NULL, "id", "cron job", "job remove", true},
    {"/v1/runs?state=active", "runs", "number", "job", "job cancel", true},
    {"/v2/volumes", "volumes", "name", "volume", "volume remove", false},
};

static int list_work(struct cli *cli, const char *project, const struct kind *kind,
                     struct json_tree **ret_items, struct error *err)
{
    const char *owner = project_to_owner(cli->arena, project), *target = kind->target;
    struct json_tree *answer;
    if (text_is_equal(kind->list_key, "runs")) // they come in pages
        target = cli_access_query(cli, target, "user", owner);
    int r = cli_app_ask(cli, "GET", target, NULL, &answer, err);
    if (r != 0)
        return r;
    *ret_items = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    const struct json_tree *list =
        kind->list_key != NULL ? json_tree_get(answer, kind->list_key) : answer;
    JSON_TREE_FOREACH (list, item) {
        const struct json_tree *work =
            json_tree_has(item, "user") ? item : json_tree_get(item, "run");
        if (strcmp(json_tree_text(work, "user"), owner) == 0)
            json_tree_add(*ret_items, json_tree_copy(cli->arena, item));
    }
    return 0;
}

// Only a job has a submitter. Any member may have changed an app or a cron job.
static int name_work(struct cli *cli, const char *project, const char *account,
                     const struct kind *kind, struct error *err)
{
    struct json_tree *items = NULL;
    int r = list_work(cli, project, kind, &items, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (items, item) {
        const char *id = cli_clean(cli->arena, json_tree_text(item, kind->id_key));
        if (!json_tree_has(item, "owner"))
            fprintf(stderr, "  Check the %s %s: it keeps running, and %s could change it.\n",
                    kind->noun, id, account);
        else if (strcmp(json_tree_text(item, "owner"), account) == 0)
            fprintf(stderr, "  The %s %s of %s has not ended: mesos %s %s\n", kind->noun, id,
                    account, kind->removal, id);
    }
    return 0;
}

void cli_project_warn_of_removal(struct cli *cli, const char *project, const char *account)
{
    struct error err;
    int r = 0;
    fprintf(stderr,
            "Warning: %s could read the variables and secrets of the project %s. Check its work, "
            "and then replace its passwords and tokens. A database keeps its password until you "
            "also change it there, as with ALTER USER. A rollback can bring back what %s has "
            "deployed, so check it with --dry-run.\n",
            account, project, account);
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(kinds); i++)
        if (kinds[i].runs_commands)
            r = name_work(cli, project, account, &kinds[i], &err);
    if (r != 0)
        fprintf(stderr,
                "  Cannot list that work, so see `mesos app list` and `mesos job list`: %s\n",
                err.text);
}

// ---- deleting ----

static int check_has_none(struct cli *cli, const struct kind *kind, struct error *err)
{
    struct json_tree *items = NULL;
    int r = list_work(cli, cli->words[0], kind, &items, err);
    if (r != 0)
        return cli_wrap(err, r, "Cannot check that the project is empty (--force skips that)");
    if (items->first == NULL)
        return 0;
    return error_set(err, CLI_ERROR_FAILED, "The project still has the %s %s. Run `mesos %s` first",
                     kind->noun, json_tree_text(items->first, kind->id_key), kind->removal);
}

static int check_is_empty(struct cli *cli, struct error *err)
{
    struct json_tree *secrets;
    int r = 0;
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(kinds); i++)
        r = check_has_none(cli, &kinds[i], err);
    if (r != 0 ||
        (r = cli_secret_list(cli, project_to_owner(cli->arena, cli->words[0]), &secrets, err)) != 0)
        return r;
    if (secrets->first == NULL)
        return 0;
    const char *name = json_tree_text(secrets->first, "name");
    return error_set(
        err, CLI_ERROR_FAILED,
        "The project still has the secret %s. Run `mesos secret remove %s --project=%s` first",
        name, name, cli->words[0]);
}

static int run_delete(struct cli *cli, struct error *err)
{
    int r = cli_has_flag(cli, "force") ? 0 : check_is_empty(cli, err);
    if (r != 0)
        return r;
    return send_change(cli, cli_access_query(cli, path, "name", cli->words[0]), NULL, "deleted",
                       err);
}

const struct cli_command cli_project_commands[] = {
    {.name = "project create",
     .summary = "Create a project, whose people share apps, jobs, volumes and secrets.",
     .help = "Each ACCOUNT is a user or a service account. The project's work has the user "
             "project:NAME, and needs no Unix account.",
     .words = {ONE("NAME", CLI_TEXT), MANY("ACCOUNT", CLI_TEXT, true)},
     .flags = {AT_SERVICE,
               {0, "reuse", NULL, "Inherit what a deleted project of this name has left.", NULL,
                0}},
     .examples = {{"project create shop ann bob", "a project of two people"}},
     .has_output = true,
     .has_ids = true,
     .run = run_add},
    {.name = "project list",
     .summary = "List the projects, with their people and service accounts.",
     .help = "Each user also has a project of her own, which is not listed.",
     .examples = {{"project list", "all projects"}},
     .has_output = true,
     .has_ids = true,
     .run = run_list},
    {.name = "project add",
     .summary = "Add users or service accounts to a project.",
     .help = "They can then read and change all of the project's work.",
     .words = {ONE("NAME", CLI_TEXT), MANY("ACCOUNT", CLI_TEXT, false)},
     .examples = {{"project add shop carol", "a new colleague"}},
     .has_output = true,
     .has_ids = true,
     .run = run_add},
    {.name = "project remove",
     .summary = "Remove users or service accounts from a project.",
     .help = "Their open sessions are closed, and their pending jobs do not start. The project's "
             "other work keeps running, and is listed for you to check. A service "
             "account that was created with --project is revoked.",
     .words = {ONE("NAME", CLI_TEXT), MANY("ACCOUNT", CLI_TEXT, false)},
     .flags = {AT_SERVICE},
     .examples = {{"project remove shop bob", "bob leaves the team"}},
     .has_output = true,
     .has_ids = true,
     .run = run_remove},
    {.name = "project allow",
     .summary = "Let a project or guest use the nodes' paths and network.",
     .help = "Its work can then read all files that are open to every user of a node, and reach "
             "the servers on a node's localhost. For a guest's own work, give @NAME.",
     .words = {ONE("NAME", CLI_TEXT)},
     .examples = {{"project allow shop", "so that its apps can mount an NFS share"}},
     .has_output = true,
     .has_ids = true,
     .run = run_allow},
    {.name = "project deny",
     .summary = "Undo `mesos project allow`.",
     .help = "Work that uses a node's paths or network keeps running, and `mesos status` names it.",
     .words = {ONE("NAME", CLI_TEXT)},
     .examples = {{"project deny shop", "its apps then need named volumes and the bridge"}},
     .has_output = true,
     .has_ids = true,
     .run = run_allow},
    {.name = "project delete",
     .summary = "Delete an empty project.",
     .help = "The command revokes the project's own service accounts, and destroys no data.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {'f', "force", NULL,
                "Leave its apps, jobs, volumes and secrets to the admins. Its work keeps running.",
                NULL, 0}},
     .examples = {{"project delete shop", "after its apps and volumes were removed"}},
     .has_output = true,
     .has_ids = true,
     .run = run_delete},
    {0},
};
