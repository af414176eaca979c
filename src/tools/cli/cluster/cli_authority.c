// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster authority`: shows and replaces the CA, and sets how long certificates last.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "cli/cluster/backup/cli_cluster_backup.h"
#include "cli/cluster/cli_cluster.h"
#include "cli/cluster/cli_settings.h"
#include "cli/cluster/join/cli_join_rows.h"
#include "net/pki.h"
#include "proto/access.pb-c.h"
#include "remote/cli_access.h"

static void put_settings(struct cli *cli, const struct json_tree *settings)
{
    static const struct cli_column columns[] = {{"AUTHORITY", CLI_COLUMN_TEXT},
                                                {"STATE", CLI_COLUMN_STATE},
                                                {"MADE BY", CLI_COLUMN_TEXT},
                                                {"MACHINES", CLI_COLUMN_NUMBER},
                                                {"EXPIRES", CLI_COLUMN_TEXT}};
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, settings);
        return;
    }
    AUTO_BUF struct buf lifetime = BUF_INIT;
    const struct json_tree *authorities = json_tree_get(settings, "authorities");
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    bool is_exposed = false;
    JSON_TREE_FOREACH (authorities, one) {
        cli_table_addf(table, "%.12s", json_tree_text(one, "fingerprint"));
        cli_table_add(table, json_tree_is_true(one, "signs") ? "signs" : "trusted");
        cli_table_add(table, json_tree_is_true(one, "is_of_site") ? "site" : "cluster");
        cli_table_addf(table, "%lld", (long long)json_tree_integer(one, "machines"));
        cli_table_add(table, cli_access_time(cli, one, "expires"));
        is_exposed |= json_tree_is_true(one, "is_exposed");
    }
    cli_table_print(table);
    text_put_duration(&lifetime, json_tree_integer(settings, "lifetime_seconds") * NS_PER_S);
    cli_print("\nMachines' certificates last %s.\n", lifetime.data);
    if (authorities->count > 1)
        cli_print("An earlier CA goes by itself once no machine needs it.\n");
    if (is_exposed)
        cli_print(
            "A removed master knows this CA's key. Replace it with one that has a new key.\n");
}

static int read_pem(struct cli *cli, const char *flag, char **ret_text, struct error *err)
{
    AUTO_FREE char *text = NULL;
    if (!cli_has_flag(cli, flag))
        return 0;
    if (text_file_read(cli_flag_value(cli, flag), PKI_TEXT_SIZE_MAX, &text, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "--%s", flag);
    *ret_text = arena_strdup(cli->arena, text);
    return 0;
}

static int replace(struct cli *cli, struct json_tree **ret_settings, struct error *err)
{
    Meseta__Access__Replace wish = MESETA__ACCESS__REPLACE__INIT;
    wish.has_own = wish.own = cli_has_flag(cli, "own");
    wish.has_now = wish.now = cli_has_flag(cli, "now");
    if (cli_has_flag(cli, "lifetime"))
        return error_set(err, CLI_ERROR_USAGE, "Set --lifetime in a command without 'replace'");
    if (cli_has_flag(cli, "certificate") != cli_has_flag(cli, "key"))
        return error_set(err, CLI_ERROR_USAGE, "--certificate and --key go together");
    int r = read_pem(cli, "certificate", &wish.certificate, err);
    if (r == 0)
        r = read_pem(cli, "key", &wish.key, err);
    // A master that is not secure must never get the key.
    if (r == 0)
        r = cli_access_ask(cli, "GET", "/meseta/settings", NULL, ret_settings, err);
    if (r != 0)
        return r;
    return cli_access_ask(cli, "POST", "/meseta/authority/replace", &wish.base, ret_settings, err);
}

static int show(struct cli *cli, struct json_tree **ret_settings, struct error *err)
{
    static const char *const flags[] = {"now", "own", "certificate", "key"};
    Meseta__Access__Settings wish = MESETA__ACCESS__SETTINGS__INIT;
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++)
        if (cli_has_flag(cli, flags[i]))
            return error_set(err, CLI_ERROR_USAGE, "--%s is for `mesos cluster authority replace`",
                             flags[i]);
    int r = cli_access_read_seconds(cli, "lifetime", &wish.has_lifetime_seconds,
                                    &wish.lifetime_seconds, err);
    if (r != 0)
        return r;
    bool sets = wish.has_lifetime_seconds;
    return cli_access_ask(cli, sets ? "POST" : "GET", "/meseta/settings", sets ? &wish.base : NULL,
                          ret_settings, err);
}

int cli_cluster_authority(struct cli *cli, struct error *err)
{
    struct json_tree *settings = NULL;
    bool replaces = cli->word_count > 0 && strcmp(cli->words[0], "replace") == 0;
    int r = replaces ? replace(cli, &settings, err) : show(cli, &settings, err);
    if (r == 0)
        put_settings(cli, settings);
    return r;
}

const struct cli_command cli_cluster_commands[] = {CLI_CLUSTER_INIT,
                                                   CLI_CLUSTER_JOIN,
                                                   CLI_CLUSTER_START,
                                                   CLI_CLUSTER_LOCK,
                                                   CLI_CLUSTER_LEAVE,
                                                   CLI_CLUSTER_TOKEN,
                                                   CLI_CLUSTER_AUTHORITY,
                                                   CLI_CLUSTER_SET,
                                                   CLI_CLUSTER_UNSET,
                                                   CLI_CLUSTER_SETTINGS,
                                                   CLI_CLUSTER_ADOPT_DEFAULTS,
                                                   CLI_CLUSTER_READDRESS,
                                                   CLI_CLUSTER_BACKUP,
                                                   CLI_CLUSTER_RESTORE,
                                                   CLI_CLUSTER_RECOVER,
                                                   CLI_CLUSTER_TEST_ALERT,
                                                   {0}};
