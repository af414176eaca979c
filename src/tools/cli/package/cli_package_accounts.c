// SPDX-License-Identifier: Apache-2.0
//
// The accounts of a package in a secure cluster: its default Unix user, and the service account
// that `install` creates and `uninstall` removes. That account is named after the package's group.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/frame/shared/cli_admin.h"
#include "cli/package/cli_packages.h"
#include "proto/access.pb-c.h"
#include "remote/cli_service.h"

static const char accounts_path[] = "/meseta/accounts";

// Names the account after the group. An id has no underscore, so no two groups get one name.
static char *name_account(struct cli *cli, const char *group)
{
    char *name = arena_printf(cli->arena, "package-%s", group + strspn(group, "/"));
    for (size_t size = strlen(name); name[size - 1] == '/'; size--)
        name[size - 1] = '\0';
    for (char *slash = name; (slash = strchr(slash, '/')) != NULL;)
        *slash = '_';
    return name;
}

static char *find_account(struct cli *cli, const struct package *package,
                          const struct json_tree *given)
{
    const char *id = json_tree_text(given, "id");
    return name_account(
        cli, id[0] != '\0' ? id : json_tree_text(package_option(package, "id"), "default"));
}

// Stands for the login until the account exists. A dry run shows it.
static const char *make_placeholder(struct cli *cli, const char *account)
{
    return arena_printf(cli->arena, "%s:SECRET", account);
}

static bool is_login_of(const struct json_tree *value, const char *account)
{
    return value->type == JSON_TREE_TEXT && text_starts_with(value->text, account) &&
           value->text[strlen(account)] == ':';
}

// ---- installing ----

void cli_package_add_secure_defaults(struct cli *cli, const struct package *package,
                                     struct json_tree *given)
{
    struct json_tree *info = NULL;
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option) {
        const char *value = json_tree_has(option, "loginFor")
                                ? make_placeholder(cli, find_account(cli, package, given))
                                : json_tree_text(option, "secureDefault");
        if (value[0] == '\0' || json_tree_find(given, option->key) != NULL)
            continue;
        if (info == NULL && cli_app_ask(cli, "GET", "/v2/info", NULL, &info, NULL) != 0)
            return; // the check of the options that have "secure" reports it
        if (cli_app_has_feature(info, "secure_cluster"))
            json_tree_set(given, option->key, cli_text_tree(cli, value));
    }
}

// Refuses an account that exists: a new secret would end the former, which running work may use.
static int check_unused(struct cli *cli, const char *account, const char *option, struct error *err)
{
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", accounts_path, NULL, &json, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "accounts"), one)
        if (strcmp(json_tree_text(one, "name"), account) == 0 &&
            strcmp(json_tree_text(one, "role"), "none") != 0)
            return error_set(err, CLI_ERROR_FAILED,
                             "The service account %s exists already. Add --set %s=%s:… with its "
                             "secret, or first run `mesos logins remove %s`",
                             account, option, account, account);
    return 0;
}

int cli_package_add_account(struct cli *cli, const struct package *package, struct json_tree *given,
                            struct error *err)
{
    char *account = find_account(cli, package, given);
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option) {
        if (!json_tree_has(option, "loginFor") ||
            strcmp(json_tree_text(given, option->key), make_placeholder(cli, account)) != 0)
            continue;
        Meseta__Access__NewAccount wish = MESETA__ACCESS__NEW_ACCOUNT__INIT;
        struct json_tree *made;
        wish.name = account;
        wish.role = (char *)"member";
        wish.user = (char *)json_tree_text(given, json_tree_text(option, "loginFor"));
        wish.has_is_login = wish.is_login = true;
        int r = check_unused(cli, account, option->key, err);
        if (r != 0)
            return r;
        r = cli_access_ask(cli, "POST", accounts_path, &wish.base, &made, err);
        if (r != 0)
            return cli_wrap(err, r, "Cannot create a service account, so set the option '%s'",
                            option->key);
        cli_access_await_roster(cli);
        const char *login =
            arena_printf(cli->arena, "%s:%s", account, json_tree_text(made, "secret"));
        json_tree_set(given, option->key, cli_text_tree(cli, login));
        cli_say(cli, "Created the service account %s, a member that runs work as %s", account,
                cli_clean(cli->arena, wish.user));
        return CLI_PACKAGE_ACCOUNT_ADDED;
    }
    return 0;
}

// ---- updating ----

int cli_package_check_account(struct cli *cli, const struct package *package,
                              const struct json_tree *before, const struct json_tree *given,
                              struct error *err)
{
    const char *account = find_account(cli, package, before);
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option) {
        const char *user = json_tree_text(option, "loginFor");
        if (user[0] == '\0' || json_tree_has(given, option->key) || !json_tree_has(given, user) ||
            strcmp(json_tree_text(given, user), json_tree_text(before, user)) == 0 ||
            !is_login_of(json_tree_get(before, option->key), account))
            continue;
        AUTO_FREE char *word = shell_word(json_tree_text(given, user));
        return error_set(err, CLI_ERROR_USAGE,
                         "The service account %s runs work only as %s. Run `mesos logins add %s "
                         "--user=%s`, and add --set %s=%s:… with the new secret",
                         account, cli_clean(cli->arena, json_tree_text(before, user)), account,
                         word, option->key, account);
    }
    return 0;
}

// ---- removing ----

static bool has_framework(const Mesos__V1__Master__Response__GetFrameworks *all,
                          const char *account)
{
    for (size_t i = 0; all != NULL && i < all->n_frameworks; i++)
        if (text_is_equal(all->frameworks[i]->framework_info->principal, account))
            return true;
    return false;
}

static int remove_unless_used(struct cli *cli, const char *account, const struct json_tree *login,
                              struct error *err)
{
    Mesos__V1__Master__Response *response;
    struct json_tree *json;
    int r = cli_master_call(cli, MASTER_CALL(GET_FRAMEWORKS), &response, err);
    if (r != 0)
        return r;
    if (has_framework(response->get_frameworks, account)) {
        fprintf(stderr,
                "The service account %s stays, since a framework uses it. To resume that "
                "framework, install with --set %s=%s\n",
                account, cli_clean(cli->arena, login->key), cli_clean(cli->arena, login->text));
        return 0;
    }
    const char *target = cli_access_query(cli, accounts_path, "name", account);
    target = cli_access_query(cli, target, "is_login", "true");
    r = cli_access_ask(cli, "DELETE", target, NULL, &json, err);
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r;
    cli_access_await_roster(cli);
    cli_say(cli, "Removed the service account %s", account);
    return 0;
}

int cli_package_remove_account(struct cli *cli, const char *group, const struct json_tree *options,
                               struct error *err)
{
    const char *account = name_account(cli, group);
    JSON_TREE_FOREACH (options, value) {
        if (!is_login_of(value, account))
            continue;
        int r = remove_unless_used(cli, account, value, err);
        return r == 0 ? 0
                      : cli_wrap(err, r, "The service account stays until `mesos logins remove %s`",
                                 account);
    }
    return 0;
}
