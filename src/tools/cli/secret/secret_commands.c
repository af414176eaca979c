// SPDX-License-Identifier: Apache-2.0
//
// `mesos secret set`, `list` and `remove`.

#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_admin.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/secret/cli_secret.h"
#include "model/stored_secret.h"

// Finds the owner, and whether it has the command's secret. A caller without rights fails here,
// before she types a value.
static int look_up(struct cli *cli, const char **ret_owner, bool *ret_exists, struct error *err)
{
    struct json_tree *list;
    int r = cli_named_owner(cli, ret_owner, err);
    if (r == 0 && *ret_owner == NULL)
        r = cli_owner(cli, ret_owner, err);
    if (r != 0)
        return r;
    if (*ret_owner == NULL)
        *ret_owner = "root";
    r = cli_secret_list(cli, *ret_owner, &list, err);
    if (r != 0)
        return r;
    *ret_exists = false;
    JSON_TREE_FOREACH (list, one)
        *ret_exists |= strcmp(json_tree_text(one, "name"), cli->words[0]) == 0;
    return 0;
}

// ---- set ----

// Checks the words. No error quotes a word, which may be a value that was typed by mistake.
static int check_words(const struct cli *cli, struct error *err)
{
    const char *name = cli->words[0], *username = cli_flag_value(cli, "username");
    if (username == NULL && !text_starts_with(name, STORED_LOGIN_PREFIX)) {
        if (stored_secret_is_name(name))
            return 0;
        return error_set(err, CLI_ERROR_USAGE,
                         "A secret's name has " STORED_SECRET_NAME_RULE
                         ". The value comes from a prompt, standard input or --file");
    }
    if (!stored_login_is_name(name))
        return error_set(err, CLI_ERROR_USAGE,
                         "A registry login is named registry:HOST, in lower case and without a "
                         "scheme or path. Docker Hub is registry:docker.io");
    if (username == NULL || username[0] == '\0' || strchr(username, ':') != NULL)
        return error_set(err, CLI_ERROR_USAGE,
                         "A registry login needs --username=NAME, without a colon");
    return 0;
}

// Reads the password, and appends a Docker config.json.
static int read_login(struct cli *cli, struct buf *value, struct error *err)
{
    const char *host = cli->words[0] + strlen(STORED_LOGIN_PREFIX);
    AUTO_BUF struct buf password = BUF_INIT;
    int r = cli_secret_read(cli_flag_value(cli, "file"), "Password or token", &password, err);
    if (r != 0)
        return r;
    char *text = arena_strndup(cli->arena, password.size > 0 ? password.data : "", password.size);
    if (strspn(text, "\r\n") == password.size || strlen(text) != password.size)
        return error_set(err, CLI_ERROR_USAGE, "The password is empty, or is not UTF-8 text");
    char *pair = arena_printf(cli->arena, "%s:%s", cli_flag_value(cli, "username"), text);
    size_t size = strlen(pair);
    while (pair[size - 1] == '\n' || pair[size - 1] == '\r')
        size--;
    buf_printf(value, "{\"auths\":{\"%s\":{\"auth\":\"", host);
    base64_encode(pair, size, value);
    buf_puts(value, "\"}}}");
    return 0;
}

static void tell_restarts(struct cli *cli, const char *owner, const char *name)
{
    struct json_tree *users;
    struct error err;
    if (cli_secret_find_users(cli, owner, name, &users, &err) != 0) {
        fprintf(stderr, "Warning: Restart the apps that use it. They cannot be listed: %s\n",
                err.text);
        return;
    }
    size_t count = 0;
    JSON_TREE_FOREACH (users, one) {
        if (!json_tree_is_true(one, "must_restart"))
            continue;
        if (count++ == 0)
            cli_say(cli, "Running tasks keep the old value. To give them the new value:");
        if (strcmp(json_tree_text(one, "kind"), "pod") == 0)
            cli_say(cli, "  # deploy the pod %s with a changed label", json_tree_text(one, "id"));
        else
            cli_say(cli, "  mesos app restart %s", json_tree_text(one, "id"));
    }
    if (count == 0)
        cli_say(cli, "No app needs a restart.");
}

static int set(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0], *owner;
    bool is_login = cli_has_flag(cli, "username"), exists, is_changed;
    AUTO_BUF struct buf value = BUF_INIT;
    int r = check_words(cli, err);
    if (r != 0)
        return r;
    r = look_up(cli, &owner, &exists, err);
    if (r != 0)
        return r;
    r = is_login ? read_login(cli, &value, err)
                 : cli_secret_read(cli_flag_value(cli, "file"),
                                   arena_printf(cli->arena, "Value of %s", name), &value, err);
    if (r == 0)
        r = cli_secret_set(cli, owner, name, value.data, value.size, &is_changed, err);
    if (r != 0)
        return r;
    const char *verb = !exists ? "created" : is_changed ? "updated" : "unchanged";
    cli_done(cli, "secret", name, verb, "Secret %s of %s is %s.", name, owner, verb);
    if (exists && is_changed && !is_login)
        tell_restarts(cli, owner, name);
    return 0;
}

// ---- list and remove ----

static int list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"NAME", CLI_COLUMN_TEXT},
                                                {"OWNER", CLI_COLUMN_TEXT},
                                                {"AGE", CLI_COLUMN_NUMBER},
                                                {"SET BY", CLI_COLUMN_TEXT}};
    const char *owner;
    struct json_tree *secrets;
    int r = cli_named_owner(cli, &owner, err);
    if (r == 0)
        r = cli_secret_list(cli, owner, &secrets, err);
    if (r != 0 || cli_access_put_plainly(cli, secrets, "name"))
        return r;
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (secrets, one) {
        cli_table_add(table, json_tree_text(one, "name"));
        cli_table_add(table, json_tree_text(one, "owner"));
        cli_table_add(table, cli_text_since(cli->arena, json_tree_number(one, "updated")));
        cli_table_add(table, json_tree_text(one, "updated_by"));
    }
    cli_table_print_or(table, "There are no secrets");
    return 0;
}

static int check_unused(struct cli *cli, const char *owner, const char *name, struct error *err)
{
    struct json_tree *users;
    int r = cli_secret_find_users(cli, owner, name, &users, err);
    if (r != 0)
        return cli_wrap(err, r, "Cannot tell what uses the secret; --force removes it anyway");
    AUTO_BUF struct buf names = BUF_INIT;
    JSON_TREE_FOREACH (users, one)
        buf_printf(&names, "%s%s %s", names.size > 0 ? ", " : "", json_tree_text(one, "kind"),
                   json_tree_text(one, "id"));
    if (names.size == 0)
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "The secret is in use, so only --force removes it. It is needed by: %s",
                     names.data);
}

static int remove_secret(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0], *owner;
    bool exists;
    int r = look_up(cli, &owner, &exists, err);
    if (r != 0)
        return r;
    if (exists && stored_secret_is_name(name) && !cli_has_flag(cli, "force"))
        r = check_unused(cli, owner, name, err);
    if (r == 0)
        r = cli_secret_remove(cli, owner, name, err);
    if (r == 0)
        cli_done(cli, "secret", name, "removed", "Secret %s of %s is removed.", name, owner);
    return r;
}

#define USER_FLAG {0, "user", "USER", "As an admin, act for this user.", NULL, 0}

const struct cli_command cli_secret_commands[] = {
    {.name = "secret set",
     .summary = "Store a password, key or registry login.",
     .help = "It asks for the value without showing it, or reads standard input. A single line "
             "loses its line break. A value has at most 512 KiB, and no command shows it again. "
             "The NAME registry:HOST is the login for the owner's images from that registry.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {0, "file", "PATH", "Store this file byte for byte; - is standard input.", NULL,
                CLI_FILE},
               {0, "username", "NAME", "The account at the registry, for registry:HOST.", NULL, 0},
               CLI_PROJECT_FLAG,
               USER_FLAG},
     .examples = {{"secret set db_password", "type the value"},
                  {"secret set tls_key --file=key.pem --project=shop", "a file, for a project"},
                  {"secret set registry:ghcr.io --username=ann", "a login for private images"}},
     .has_output = true,
     .run = set},
    {.name = "secret list",
     .summary = "List the secrets, without their values.",
     .help = "A member sees her own secrets and those of her projects. `ls` is the same.",
     .flags = {CLI_PROJECT_FLAG, USER_FLAG},
     .examples = {{"secret list", "all that you can use"}},
     .has_output = true,
     .has_ids = true,
     .run = list},
    {.name = "secret remove",
     .summary = "Remove a secret.",
     .help = "Running tasks keep the value, but no task that needs it starts any more. `rm` is the "
             "same.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {0, "force", NULL, "Remove it although an app or a cron job uses it.", NULL, 0},
               CLI_PROJECT_FLAG,
               USER_FLAG},
     .examples = {{"secret remove db_password", "a secret of your own"}},
     .has_output = true,
     .run = remove_secret},
    {0},
};
