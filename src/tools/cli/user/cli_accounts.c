// SPDX-License-Identifier: Apache-2.0
//
// `mesos user` and `mesos logins`: the people and the named logins of a secure cluster.

#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_admin.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/user/cli_user.h"
#include "env/users.h"
#include "membership/membership.h"
#include "model/project.h"
#include "proto/access.pb-c.h"
#include "remote/cli_login_token.h"

static const char path[] = "/meseta/accounts";

// ---- listing ----

static struct json_tree *select_accounts(struct cli *cli, const struct json_tree *json,
                                         bool is_login)
{
    struct json_tree *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (json_tree_get(json, "accounts"), account)
        if (json_tree_is_true(account, "is_login") == is_login &&
            strcmp(json_tree_text(account, "role"), "none") != 0)
            json_tree_add(list, json_tree_copy(cli->arena, account));
    return list;
}

static struct json_tree *select_laptops(struct cli *cli, const struct json_tree *json,
                                        const char *user)
{
    struct json_tree *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (json_tree_get(json, "laptops"), laptop)
        if (strcmp(json_tree_text(laptop, "user"), user) == 0)
            json_tree_add(list, json_tree_copy(cli->arena, laptop));
    return list;
}

static void add_laptops(struct cli_table *table, const struct json_tree *laptops)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (laptops, laptop)
        buf_printf(&text, "%s%s (%s)", text.size > 0 ? ", " : "", json_tree_text(laptop, "id"),
                   json_tree_text(laptop, "name"));
    cli_table_add(table, text.size > 0 ? text.data : "-");
}

// Returns "member", "member by @students" or "member (held)".
static const char *tell_role(struct cli *cli, const struct json_tree *person)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const struct json_tree *groups = json_tree_get(person, "groups");
    buf_puts(&text, json_tree_text(person, "role"));
    JSON_TREE_FOREACH (groups, group)
        buf_printf(&text, "%s@%s", group == groups->first ? " by " : ", ",
                   group->text != NULL ? group->text : "");
    if (json_tree_is_true(person, "is_held"))
        buf_puts(&text, " (held)");
    return arena_strdup(cli->arena, text.size > 0 ? text.data : "");
}

static int run_user_list(struct cli *cli, struct error *err)
{
    struct cli_column columns[5] = {
        {"NAME", CLI_COLUMN_TEXT}, {"ROLE", CLI_COLUMN_TEXT}, {"LAPTOPS", CLI_COLUMN_TEXT}};
    size_t column_count = 3;
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", path, NULL, &json, err);
    if (r != 0)
        return r;
    struct json_tree *people = select_accounts(cli, json, false);
    JSON_TREE_FOREACH (json_tree_get(json, "groups"), group)
        json_tree_add(people, json_tree_copy(cli->arena, group));
    JSON_TREE_FOREACH (people, person)
        json_tree_set(person, "laptops", select_laptops(cli, json, json_tree_text(person, "name")));
    bool has_browsers = cli_user_add_browsers(cli, people);
    if (cli_access_put_plainly(cli, people, "name"))
        return 0;
    bool has_ids = false;
    JSON_TREE_FOREACH (people, person)
        has_ids |= json_tree_has(person, "oci_ids");
    if (has_ids)
        columns[column_count++] = (struct cli_column){"OCI IDS", CLI_COLUMN_TEXT};
    if (has_browsers)
        columns[column_count++] = (struct cli_column){"BROWSERS", CLI_COLUMN_TEXT};
    struct cli_table *table = cli_table_new(cli, columns, column_count);
    JSON_TREE_FOREACH (people, person) {
        cli_table_add(table, json_tree_text(person, "name"));
        cli_table_add(table, tell_role(cli, person));
        add_laptops(table, json_tree_get(person, "laptops"));
        const char *ids = json_tree_text(person, "oci_ids");
        if (has_ids)
            cli_table_add(table, ids[0] != '\0' ? ids : "-");
        if (has_browsers)
            cli_table_add(table, cli_user_tell_browsers(cli, person));
    }
    cli_table_print_or(table, "There are no users. Add one with `mesos user add NAME`.");
    return 0;
}

static int run_logins_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"NAME", CLI_COLUMN_TEXT}, {"ROLE", CLI_COLUMN_TEXT}, {"UNIX USER", CLI_COLUMN_TEXT}};
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", path, NULL, &json, err);
    if (r != 0)
        return r;
    const struct json_tree *logins = select_accounts(cli, json, true);
    if (cli_access_put_plainly(cli, logins, "name"))
        return 0;
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (logins, login) {
        cli_table_add(table, json_tree_text(login, "name"));
        cli_table_add(table, tell_role(cli, login));
        cli_table_add(table, json_tree_text(login, "user"));
    }
    cli_table_print_or(table, "There are no service accounts.");
    return 0;
}

// ---- adding ----

static void warn_if_unknown(const char *user)
{
    if (getpwnam(user) != NULL)
        return;
    cli_flush();
    fprintf(stderr,
            "mesos: this machine has no Unix account '%s'. Work runs only on agents that have it\n",
            user);
}

// Refuses a user who can read this node's keys. Agents refuse her work too.
static int check_keys(const char *user, struct error *err)
{
    const struct passwd *local = getpwnam(user);
    const char *named = getenv("MESOS_MEMBERSHIP");
    struct stat folder;
    bool has_folder = stat(named != NULL ? named : MEMBERSHIP_OF_PACKAGE, &folder) == 0;
    // The caller's own folder is a laptop's, which has only her key.
    uid_t owner = has_folder && folder.st_uid != getuid() ? folder.st_uid : 0;
    bool has_keys = local != NULL && (local->pw_uid == 0 || local->pw_uid == owner);
    if (!has_keys && strcmp(user, "mesos") != 0)
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "The Unix account '%s' holds the cluster's keys, so a member with it would "
                     "be an admin. Take another account",
                     user);
}

// Adds an account, and waits until it has spread. The agents are too many to ask, and get a second.
static int add_account(struct cli *cli, const Meseta__Access__NewAccount *wish,
                       struct json_tree **ret_account, struct error *err)
{
    int r = cli_access_ask(cli, "POST", path, &wish->base, ret_account, err);
    if (r != 0)
        return r;
    sleep(1);
    cli_access_await_roster(cli);
    return 0;
}

static int add_group(struct cli *cli, const Meseta__Access__NewAccount *wish, struct error *err)
{
    struct json_tree *group;
    int r = add_account(cli, wish, &group, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, group);
    else
        cli_say(cli, "The users of the group %s have the role %s.", wish->name + 1,
                cli_clean(cli->arena, json_tree_text(group, "role")));
    cli_flush();
    if (getgrnam(wish->name + 1) == NULL)
        fprintf(
            stderr,
            "mesos: this machine has no Unix group '%s'. It counts only if the masters have it\n",
            wish->name + 1);
    return 0;
}

static int run_user_add(struct cli *cli, struct error *err)
{
    Meseta__Access__NewAccount wish = MESETA__ACCESS__NEW_ACCOUNT__INIT;
    struct json_tree *account;
    wish.name = cli->words[0];
    wish.role = (char *)cli_flag_value(cli, "role");
    if (wish.name[0] == '@')
        return add_group(cli, &wish, err);
    const struct passwd *local = getpwnam(wish.name);
    if (local != NULL && local->pw_uid == 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "'%s' cannot be a user: on a master, root is an admin anyway", wish.name);
    int r = check_keys(wish.name, err);
    if (r != 0)
        return r;
    AUTO_FREE char *word = shell_word(wish.name);
    if (local != NULL && users_check_person(local->pw_uid, NULL) < 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "'%s' is a system account of this machine, and no person: give it a "
                         "service account with `mesos logins add %s`",
                         wish.name, word);
    r = add_account(cli, &wish, &account, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, account);
    else
        cli_say(cli, "%s has the role %s.", wish.name,
                cli_clean(cli->arena, json_tree_text(account, "role")));
    warn_if_unknown(wish.name);
    return 0;
}

static int print_token(struct cli *cli, struct json_tree *account, struct error *err)
{
    int r = cli_login_token_add(cli, account, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, account);
    else if (cli->ids_only)
        cli_print("%s\n", json_tree_text(account, "token"));
    else
        cli_print(CLI_TOKEN_VARIABLE "=%s\n", json_tree_text(account, "token"));
    cli_flush();
    if (cli->output != CLI_JSON && !cli->ids_only)
        fputs("Keep this variable secret. It is not shown again, and replaces any earlier token of "
              "this name, also in another project.\n",
              stderr);
    return 0;
}

static int run_logins_add(struct cli *cli, struct error *err)
{
    Meseta__Access__NewAccount wish = MESETA__ACCESS__NEW_ACCOUNT__INIT;
    struct json_tree *account;
    wish.name = cli->words[0];
    wish.role = (char *)cli_flag_value(cli, "role");
    wish.user = (char *)cli_flag_value(cli, "user");
    if (cli_has_flag(cli, "project") && (wish.user != NULL || wish.role != NULL))
        return error_set(err, CLI_ERROR_USAGE, "--project goes with neither --user nor --role");
    if (cli_has_flag(cli, "project")) {
        wish.user = project_to_owner(cli->arena, cli_flag_value(cli, "project"));
        wish.role = (char *)"member";
    }
    wish.has_is_login = wish.is_login = true;
    const char *user = wish.user != NULL ? wish.user : wish.name;
    bool is_member = wish.role == NULL || strcmp(wish.role, "member") == 0;
    int r = is_member && strcmp(user, "root") != 0 ? check_keys(user, err) : 0;
    if (r == 0)
        r = add_account(cli, &wish, &account, err);
    if (r != 0)
        return r;
    if (owner_is_project(json_tree_text(account, "user")))
        return print_token(cli, account, err);
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, account);
    } else if (cli->ids_only) {
        cli_print("%s\n", cli_clean(cli->arena, json_tree_text(account, "secret")));
    } else {
        cli_field(cli, "Principal", json_tree_text(account, "name"));
        cli_field(cli, "Secret", json_tree_text(account, "secret"));
        cli_field(cli, "Role", json_tree_text(account, "role"));
        cli_field(cli, "Unix user", json_tree_text(account, "user"));
        cli_print("\nThe secret is not shown again, and an earlier one has ended.\n");
    }
    if (strcmp(json_tree_text(account, "role"), "member") == 0)
        warn_if_unknown(cli_clean(cli->arena, json_tree_text(account, "user")));
    return 0;
}

// ---- removing ----

static void warn_of_logins(struct cli *cli, const struct json_tree *accounts, const char *user)
{
    cli_flush();
    JSON_TREE_FOREACH (select_accounts(cli, accounts, true), login) {
        const char *name = cli_clean(cli->arena, json_tree_text(login, "name"));
        AUTO_FREE char *word = shell_word(name);
        if (strcmp(json_tree_text(login, "user"), user) == 0)
            fprintf(stderr,
                    "mesos: the login '%s' still counts, and has the Unix account '%s'. "
                    "`mesos logins remove %s` ends it\n",
                    name, user, word);
    }
}

// `roster` is from before the removal.
static void warn_of_projects(struct cli *cli, const struct json_tree *roster, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(roster, "projects"), project)
        JSON_TREE_FOREACH (json_tree_get(project, "accounts"), account)
            if (text_is_equal(account->text, name))
                cli_project_warn_of_removal(cli, json_tree_text(project, "name"), name);
}

static int run_user_remove(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0], *laptop = cli_flag_value(cli, "laptop");
    const char *target = cli_access_query(cli, path, "name", name);
    struct json_tree *json, *accounts = NULL, *roster = NULL;
    if (cli_has_flag(cli, "browsers"))
        return cli_user_remove_browsers(cli, err);
    if (laptop != NULL)
        target = cli_access_query(cli, target, "laptop", laptop);
    // An admin who removes herself could not ask afterwards.
    struct error ignored;
    bool has_list =
        laptop == NULL && cli_access_ask(cli, "GET", path, NULL, &accounts, &ignored) == 0;
    bool has_roster =
        has_list && cli_access_ask(cli, "GET", "/meseta/roster", NULL, &roster, &ignored) == 0;
    int r = cli_access_ask(cli, "DELETE", target, NULL, &json, err);
    if (r != 0)
        return r;
    cli_access_await_roster(cli);
    if (laptop != NULL)
        cli_done(cli, "laptop", laptop, "removed", "Removed the laptop %s of %s.", laptop, name);
    else
        cli_done(cli, "name", name, "removed",
                 "Removed the %s %s. Work that was submitted goes on until an admin stops it.",
                 name[0] == '@' ? "group" : "user", name);
    if (has_list)
        warn_of_logins(cli, accounts, name);
    if (has_roster)
        warn_of_projects(cli, roster, name);
    return 0;
}

static int run_logins_remove(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0];
    const char *target =
        cli_access_query(cli, cli_access_query(cli, path, "name", name), "is_login", "true");
    struct json_tree *json;
    int r = cli_access_ask(cli, "DELETE", target, NULL, &json, err);
    if (r != 0)
        return r;
    cli_access_await_roster(cli);
    cli_done(cli, "name", name, "removed",
             "Removed the login %s. Work that was submitted goes on until an admin stops it.",
             name);
    return 0;
}

// ---- after a restore ----

static int run_user_confirm(struct cli *cli, struct error *err)
{
    Meseta__Access__Settings wish = MESETA__ACCESS__SETTINGS__INIT;
    AUTO_BUF struct buf names = BUF_INIT;
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", path, NULL, &json, err);
    if (r != 0)
        return r;
    if (!json_tree_is_true(json, "has_hold")) {
        cli_done(cli, "name", "", "unchanged", "No login is held.");
        return 0;
    }
    JSON_TREE_FOREACH (json_tree_get(json, "groups"), group)
        buf_printf(&names, "%s%s", names.size > 0 ? ", " : "", json_tree_text(group, "name"));
    JSON_TREE_FOREACH (json_tree_get(json, "accounts"), account)
        if (json_tree_is_true(account, "is_held"))
            buf_printf(&names, "%s%s", names.size > 0 ? ", " : "", json_tree_text(account, "name"));
    if (names.size > 0)
        fprintf(stderr, "Held since the restore: %s\n", cli_clean(cli->arena, names.data));
    wish.has_ends_hold = wish.ends_hold = true;
    r = cli_confirm(cli, err, "Do they all still belong, with their roles and secrets of then?");
    if (r != 0 ||
        (r = cli_access_ask(cli, "POST", "/meseta/settings", &wish.base, &json, err)) != 0)
        return r;
    cli_access_await_roster(cli);
    cli_done(cli, "name", names.size > 0 ? names.data : "", "confirmed",
             "They can log in again, and their work starts.");
    return 0;
}

// ---- the commands ----

#define ROLE                                                                                       \
    {0,                                                                                            \
     "role",                                                                                       \
     "ROLE",                                                                                       \
     "An admin does everything, a member runs and sees her own work, and a viewer only looks. "    \
     "Default: the present role, or member.",                                                      \
     "admin member viewer",                                                                        \
     CLI_CHOICE}

int cli_user_token(struct cli *cli, struct error *err)
{
    Meseta__Access__NewToken wish = MESETA__ACCESS__NEW_TOKEN__INIT;
    wish.kind = (char *)"person";
    wish.user = cli->words[0];
    return cli_make_token(cli, &wish, "mesos login", err);
}

int cli_whoami(struct cli *cli, struct error *err)
{
    struct json_tree *who;
    int r = cli_access_ask(cli, "GET", "/meseta/whoami", NULL, &who, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, who);
        return 0;
    }
    cli_field(cli, "Principal", json_tree_text(who, "principal"));
    cli_field(cli, "Role", json_tree_text(who, "role"));
    cli_field(cli, "Unix user", json_tree_text(who, "user"));
    return 0;
}

const struct cli_command cli_user_commands[] = {
    {.name = "user add",
     .summary = "Add a user to a secure cluster, or change a user's role.",
     .help = "NAME is her Unix account. On a login node, she then needs no "
             "password. Root and system accounts cannot be users. @NAME adds all users of a Unix "
             "group, as the leading master finds them, also in LDAP.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {ROLE},
     .examples = {{"user add ann", "a member"},
                  {"user add ann --role=admin", "make her an admin"},
                  {"user add @students", "all users of a Unix group"}},
     .has_output = true,
     .has_ids = true,
     .run = run_user_add},
    {.name = "user confirm",
     .summary = "After a restore, let the backup's users and service accounts log in.",
     .help = "It lists them, and asks. First remove those who have left since the backup.",
     .flags = {YES},
     .examples = {{"user confirm", "the last step of a restore"}},
     .has_output = true,
     .run = run_user_confirm},
    {.name = "user invite",
     .summary = "Create a link with which a user signs in to the dashboard.",
     .help = "The link works once, and replaces her earlier link. A new NAME becomes a user "
             "without a Unix account. The ingress serves the dashboard, at the host name in the "
             "option dashboard of the package haproxy.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {ROLE,
               {0, "project", "NAME", "Also add her to this project.", NULL, 0},
               {0, "reuse", NULL, "Inherit what a removed guest of this name has left.", NULL, 0},
               {0, "ttl", "DURATION", "Let the link last this long. Default: 7days.", NULL, 0},
               {0, "session", "DURATION", "Keep her signed in this long. Default: 30days.", NULL,
                0},
               {0, "url", "URL", "The dashboard's address, behind a proxy of your own.", NULL, 0},
               AT_SERVICE},
     .examples = {{"user invite carla --project=shop", "a colleague with only a browser"},
                  {"user invite dan --role=viewer", "he only looks"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_user_invite},
    {.name = "user list",
     .summary = "List the users, with their roles, laptops and browsers.",
     .help = "Root on a master is an admin too, and is not listed. OCI IDS are the user and group "
             "ids of her containers with the runtime oci, once she has had such a container.",
     .examples = {{"user list", "all people"}},
     .has_output = true,
     .has_ids = true,
     .run = run_user_list},
    {.name = "user remove",
     .summary = "Revoke the access of a user, or of one laptop.",
     .help = "Her laptops, browser sessions and tokens end too, and no group admits her again. Her "
             "work goes on until an "
             "admin stops it. @NAME removes a group, with the users who have only that group.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {0, "laptop", "ID", "Remove only this laptop; `mesos user list` shows its id.", NULL,
                0},
               {0, "browsers", NULL, "End only her browser sessions and her invitation.", NULL, 0}},
     .examples = {{"user remove ann", "remove her"},
                  {"user remove ann --laptop=3f9a1c07b2d4", "her laptop was stolen"}},
     .has_output = true,
     .has_ids = true,
     .run = run_user_remove},
    {.name = "user token",
     .summary = "Create a token with which a user logs in from one laptop.",
     .help = "The token works once. Whoever uses it first is that person.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {TOKEN_TTL},
     .examples = {{"user token ann", "for ann's laptop"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_user_token},
    {0},
};

const struct cli_command cli_logins_commands[] = {
    {.name = "logins add",
     .summary = "Create a service account for a framework or script, or replace its secret.",
     .help = "The login is NAME with a random secret, which is shown only once. With -q, the "
             "command prints only the secret.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {ROLE,
               {0, "user", "USER",
                "The Unix account that a member's work runs as. Default: the present one, or NAME.",
                NULL, 0},
               {0, "project", "NAME",
                "Let it act for this project, without a Unix account, and print a token for "
                "$MESOS_TOKEN.",
                NULL, 0}},
     .examples = {{"logins add spark --user=spark", "for a framework"},
                  {"logins add shop-ci --project=shop", "for a CI pipeline"},
                  {"logins add prometheus --role=viewer", "for reading metrics"}},
     .has_output = true,
     .has_ids = true,
     .run = run_logins_add},
    {.name = "logins list",
     .summary = "List the service accounts.",
     .help = "The logins of credential files are not among them.",
     .examples = {{"logins list", "all service accounts"}},
     .has_output = true,
     .has_ids = true,
     .run = run_logins_list},
    {.name = "logins remove",
     .summary = "Revoke a service account.",
     .help = "Its work goes on until an admin stops it.",
     .words = {ONE("NAME", CLI_TEXT)},
     .examples = {{"logins remove spark", "end one login"}},
     .has_output = true,
     .has_ids = true,
     .run = run_logins_remove},
    {0},
};
