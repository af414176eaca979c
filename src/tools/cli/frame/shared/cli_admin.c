// SPDX-License-Identifier: Apache-2.0
//
// What the admin's commands of a secure cluster share: lists, tokens, and the removal of machines.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/timer.h"
#include "cli/frame/shared/cli_admin.h"
#include "remote/cli_progress.h"

enum { TRIES_MAX = 40, PAUSE_US = 250 * 1000 };

bool cli_access_put_plainly(struct cli *cli, const struct json_tree *list, const char *id_key)
{
    if (cli->ids_only)
        JSON_TREE_FOREACH (list, item)
            cli_print("%s\n", cli_clean(cli->arena, json_tree_text(item, id_key)));
    else if (cli->output == CLI_JSON)
        cli_app_put_json(cli, list);
    return cli->ids_only || cli->output == CLI_JSON;
}

int cli_access_read_seconds(struct cli *cli, const char *flag, protobuf_c_boolean *ret_is_given,
                            int64_t *ret_seconds, struct error *err)
{
    int64_t ns;
    if (!cli_has_flag(cli, flag))
        return 0;
    int r = cli_read_duration(flag, cli_flag_value(cli, flag), &ns, err);
    if (r < 0)
        return r;
    *ret_is_given = true;
    *ret_seconds = ns / NS_PER_S;
    return 0;
}

int cli_make_token(struct cli *cli, Meseta__Access__NewToken *wish, const char *use,
                   struct error *err)
{
    struct json_tree *made;
    int r = cli_access_read_seconds(cli, "ttl", &wish->has_ttl_seconds, &wish->ttl_seconds, err);
    if (r == 0)
        r = cli_access_ask(cli, "POST", "/meseta/tokens", &wish->base, &made, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, made);
        return 0;
    }
    cli_print("%s\n", cli_clean(cli->arena, json_tree_text(made, "token")));
    cli_flush();
    if (!cli->ids_only)
        fprintf(stderr, "Keep it secret. Until %s, paste it at the prompt of `%s`.\n",
                cli_access_time(cli, made, "expires"), use);
    return 0;
}

// Asks for the removal, with retries: a leader first hands over, and its successor removes it.
static int ask_removal(struct cli *cli, const char *target, struct json_tree **ret_json,
                       struct error *err)
{
    for (int tries = 1;; tries++) {
        int r = cli_access_ask(cli, "DELETE", target, NULL, ret_json, err);
        if (r != CLI_ERROR_UNREACHABLE || tries == TRIES_MAX)
            return r;
        if (tries > 2 && cli->status != 503)
            return r; // the search for a leader has waited already
        cli->has_leader = false;
        cli_progress(cli, "Waiting for another master to lead");
        usleep(PAUSE_US);
    }
}

static void tell_removal(struct cli *cli, const char *name, const struct json_tree *json)
{
    const char *authority = json_tree_text(json, "authority");
    const char *more = "";
    if (strcmp(authority, "kept") == 0)
        cli_access_await_roster(cli);
    if (strcmp(authority, "replaced") == 0)
        more = arena_printf(cli->arena,
                            " The CA is new, and the masters refuse earlier tokens. Delete those "
                            "from your scripts, since %s could still answer them. CI pipelines "
                            "need new tokens from `mesos logins add`.",
                            name);
    cli_done(cli, "name", name, "removed", "Removed the machine %s.%s", name, more);
    JSON_TREE_FOREACH (json_tree_get(json, "agents"), id)
        if (id->text != NULL)
            cli_say(cli,
                    "Its agent is unreachable. Once its tasks have ended, run: mesos agent gone %s",
                    cli_clean(cli->arena, id->text));
    cli_flush();
    if (strcmp(authority, "exposed") == 0)
        fprintf(
            stderr,
            "mesos: %s knows the key of your CA, and can still pose as any person or agent. Nobody "
            "can join until you make a CA with a new key, and run: mesos cluster authority replace "
            "--certificate=FILE --key=FILE\n"
            "mesos: Delete earlier tokens from your scripts, since %s could still answer them\n",
            name, name);
}

int cli_machine_remove(struct cli *cli, const char *name, struct error *err)
{
    struct json_tree *json;
    int r = ask_removal(cli, cli_access_query(cli, "/meseta/machines", "name", name), &json, err);
    if (r == 0)
        tell_removal(cli, name, json);
    return r;
}

int cli_machine_remove_by_key(struct cli *cli, const char *name, const char *key, struct error *err)
{
    struct json_tree *json;
    int r = ask_removal(cli, cli_access_query(cli, "/meseta/machines", "key", key), &json, err);
    if (r == 0 && strcmp(json_tree_text(json, "authority"), "kept") != 0)
        tell_removal(cli, name, json);
    return r;
}
