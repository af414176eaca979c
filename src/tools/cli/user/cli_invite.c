// SPDX-License-Identifier: Apache-2.0
//
// Asks the master's route /meseta/sessions. Only the link goes to standard output.

#include "cli/user/cli_user.h"

#include <pwd.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/frame/shared/cli_admin.h"
#include "proto/access.pb-c.h"

static const char path[] = "/meseta/sessions";

// ---- inviting ----

// Refuses a guest with the name of a Unix account, who would keep that account's user out.
static int check_name(struct cli *cli, const char *name, struct error *err)
{
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", "/meseta/accounts", NULL, &json, err);
    if (r != 0 || getpwnam(name) == NULL)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "accounts"), account)
        if (strcmp(json_tree_text(account, "name"), name) == 0 &&
            strcmp(json_tree_text(account, "role"), "none") != 0)
            return 0;
    AUTO_FREE char *word = shell_word(name);
    return error_set(err, CLI_ERROR_FAILED,
                     "'%s' is a Unix account, but no user of the cluster. If it is hers, first run "
                     "`mesos user add %s`. Otherwise choose another name",
                     name, word);
}

static int find_url(struct cli *cli, char **ret_url, struct error *err)
{
    const struct json_tree *host;
    int r = cli_ingress_find_host(cli, "owner", CLI_DASHBOARD_OWNER, &host, err);
    if (r != 0)
        return r;
    if (host == NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "The dashboard has no address yet. Run `mesos package install haproxy "
                         "--set email=MAIL --set dashboard=HOST`, with `update` in place of "
                         "`install` if haproxy is installed");
    if (!json_tree_has(host, "url"))
        return error_set(err, CLI_ERROR_FAILED, "%s is not ready (see `mesos ingress list`): %s",
                         cli_clean(cli->arena, json_tree_text(host, "host")),
                         cli_clean(cli->arena, json_tree_text(host, "message")));
    *ret_url = arena_strdup(cli->arena, json_tree_text(host, "url"));
    return 0;
}

// Without a `name`, it only checks that the project of --project exists.
static int add_to_project(struct cli *cli, char *name, struct error *err)
{
    Meseta__Access__ProjectChange change = MESETA__ACCESS__PROJECT_CHANGE__INIT;
    struct json_tree *project;
    change.name = (char *)cli_flag_value(cli, "project");
    change.add = &name;
    change.n_add = name != NULL;
    if (change.name == NULL)
        return 0;
    return cli_access_ask(cli, "POST", "/meseta/projects", &change.base, &project, err);
}

static void print_invitation(struct cli *cli, const struct json_tree *made)
{
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, made);
        return;
    }
    if (!cli->ids_only)
        fprintf(stderr, "%s has the role %s%s. This link signs one browser in, until %s:\n",
                cli->words[0], cli_clean(cli->arena, json_tree_text(made, "role")),
                json_tree_is_true(made, "is_guest") ? ", and no Unix account" : "",
                cli_access_time(cli, made, "expires"));
    cli_print("%s\n", cli_clean(cli->arena, json_tree_text(made, "url")));
}

int cli_user_invite(struct cli *cli, struct error *err)
{
    Meseta__Access__NewInvitation wish = MESETA__ACCESS__NEW_INVITATION__INIT;
    struct json_tree *made = NULL;
    wish.name = cli->words[0];
    wish.role = (char *)cli_flag_value(cli, "role");
    wish.url = (char *)cli_flag_value(cli, "url");
    wish.has_reuse = wish.reuse = cli_has_flag(cli, "reuse");
    if (cli_has_flag(cli, "project") && text_is_equal(wish.role, "viewer"))
        return error_set(err, CLI_ERROR_USAGE,
                         "A viewer has no rights in a project: leave --project or --role out");
    int r = cli_access_read_seconds(cli, "ttl", &wish.has_ttl_seconds, &wish.ttl_seconds, err);
    if (r == 0)
        r = cli_access_read_seconds(cli, "session", &wish.has_session_seconds,
                                    &wish.session_seconds, err);
    if (r == 0)
        r = check_name(cli, wish.name, err);
    if (r == 0 && wish.url == NULL)
        r = find_url(cli, &wish.url, err);
    if (r == 0)
        r = add_to_project(cli, NULL, err);
    if (r == 0)
        r = cli_access_ask(cli, "POST", path, &wish.base, &made, err);
    if (r == 0)
        r = add_to_project(cli, wish.name, err);
    if (r != 0)
        return r;
    cli_access_await_roster(cli);
    print_invitation(cli, made);
    return 0;
}

// ---- listing and removing ----

bool cli_user_add_browsers(struct cli *cli, struct json_tree *people)
{
    struct json_tree *json;
    struct error ignored;
    bool has_any = false;
    if (cli_access_ask(cli, "GET", path, NULL, &json, &ignored) != 0)
        return false;
    JSON_TREE_FOREACH (people, person) {
        struct json_tree *own = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
        const char *name = json_tree_text(person, "name");
        JSON_TREE_FOREACH (json_tree_get(json, "sessions"), session)
            if (strcmp(json_tree_text(session, "user"), name) == 0)
                json_tree_add(own, json_tree_copy(cli->arena, session));
        if (own->count > 0)
            json_tree_set(person, "browsers", own);
        has_any |= own->count > 0;
    }
    return has_any;
}

const char *cli_user_tell_browsers(struct cli *cli, const struct json_tree *person)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(person, "browsers"), session)
        buf_printf(&text, "%s%s until %s", text.size > 0 ? ", " : "",
                   json_tree_is_true(session, "is_invitation") ? "invited" : "signed in",
                   cli_access_time(cli, session, "expires"));
    return text.size > 0 ? arena_strdup(cli->arena, text.data) : "-";
}

int cli_user_remove_browsers(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0];
    struct json_tree *json;
    if (cli_has_flag(cli, "laptop"))
        return error_set(err, CLI_ERROR_USAGE, "Give either --browsers or --laptop");
    int r =
        cli_access_ask(cli, "DELETE", cli_access_query(cli, path, "name", name), NULL, &json, err);
    if (r == 0)
        cli_done(cli, "name", name, "signed out",
                 "%s has no browser session and no invitation now. The account stays.", name);
    return r;
}
