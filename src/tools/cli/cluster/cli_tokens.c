// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster token`. Standard output gets only the token.

#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/cli_cluster.h"
#include "proto/access.pb-c.h"
#include "remote/cli_access.h"

static const char path[] = "/meseta/tokens";

static int make_machine_token(struct cli *cli, struct error *err)
{
    Meseta__Access__NewToken wish = MESETA__ACCESS__NEW_TOKEN__INIT;
    const char *text = cli_flag_value(cli, "uses");
    uint64_t uses = 0;
    if (text != NULL && (text_parse_u64(text, &uses, NULL) < 0 || uses == 0 || uses > UINT32_MAX))
        return error_set(err, CLI_ERROR_USAGE, "--uses must be a number from 1, not '%s'", text);
    wish.kind = cli->words[0];
    wish.has_uses = text != NULL;
    wish.uses = (uint32_t)uses;
    wish.has_may_vouch = wish.may_vouch = cli_has_flag(cli, "vouch");
    const char *use =
        arena_printf(cli->arena, "sudo %s cluster join", cli_access_name_program(cli));
    return cli_make_token(cli, &wish, use, err);
}

static void add_row(struct cli *cli, struct cli_table *table, const struct json_tree *token)
{
    long long uses = json_tree_integer(token, "uses");
    cli_table_add(table, json_tree_text(token, "id"));
    if (json_tree_has(token, "user"))
        cli_table_addf(table, "laptop of %s", json_tree_text(token, "user"));
    else
        cli_table_addf(table, "%s%s", json_tree_text(token, "kind"),
                       json_tree_is_true(token, "may_vouch") ? " as a login node" : "");
    cli_table_add(table, json_tree_text(token, "state"));
    if (json_tree_has(token, "uses_max"))
        cli_table_addf(table, "%lld/%lld", uses, (long long)json_tree_integer(token, "uses_max"));
    else
        cli_table_addf(table, "%lld", uses);
    cli_table_add(table, cli_access_time(cli, token, "expires"));
    cli_table_add(table, json_tree_text(token, "maker"));
}

static int list_tokens(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"ID", CLI_COLUMN_TEXT},     {"ADMITS", CLI_COLUMN_TEXT},  {"STATE", CLI_COLUMN_STATE},
        {"USES", CLI_COLUMN_NUMBER}, {"EXPIRES", CLI_COLUMN_TEXT}, {"MAKER", CLI_COLUMN_TEXT}};
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", path, NULL, &json, err);
    if (r != 0 || cli_access_put_plainly(cli, json_tree_get(json, "tokens"), "id"))
        return r;
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(json, "tokens"), token)
        add_row(cli, table, token);
    cli_table_print_or(table, "There are no tokens.");
    return 0;
}

static int withdraw_token(struct cli *cli, const char *id, struct error *err)
{
    struct json_tree *json;
    if (text_starts_with(id, "meseta1-"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--withdraw takes a token's id: `mesos cluster token --list` shows it");
    int r = cli_access_ask(cli, "DELETE", cli_access_query(cli, path, "id", id), NULL, &json, err);
    if (r == 0)
        cli_done(cli, "id", id, "withdrawn", "Withdrew the token %s. What it has admitted stays.",
                 id);
    return r;
}

int cli_cluster_token(struct cli *cli, struct error *err)
{
    const char *id = cli_flag_value(cli, "withdraw");
    bool makes = cli->word_count > 0, lists = cli_has_flag(cli, "list");
    if (makes + lists + (id != NULL) != 1)
        return error_set(err, CLI_ERROR_USAGE, "Give one of: master, agent, --list, --withdraw=ID");
    if (makes)
        return make_machine_token(cli, err);
    if (cli_has_flag(cli, "ttl") || cli_has_flag(cli, "uses") || cli_has_flag(cli, "vouch"))
        return error_set(err, CLI_ERROR_USAGE, "--ttl, --uses and --vouch are for a new token");
    return id != NULL ? withdraw_token(cli, id, err) : list_tokens(cli, err);
}
