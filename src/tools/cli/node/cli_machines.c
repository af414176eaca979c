// SPDX-License-Identifier: Apache-2.0
//
// `mesos machine`: the machines of a secure cluster.

#include <unistd.h>

#include "base/mem.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_admin.h"
#include "model/node_name.h"
#include "proto/access.pb-c.h"

static const char path[] = "/meseta/machines";

static void add_row(struct cli *cli, struct cli_table *table, const struct json_tree *machine)
{
    const struct json_tree *host = json_tree_get(machine, "hosts")->first;
    cli_table_add(table, json_tree_text(machine, "name"));
    cli_table_add(table, json_tree_text(machine, "kind"));
    if (json_tree_has(machine, "address") || host == NULL || host->text == NULL)
        cli_table_add(table, json_tree_text(machine, "address"));
    else
        cli_table_add(table, host->text);
    cli_table_add(table, json_tree_is_true(machine, "may_vouch") ? "yes" : "no");
    cli_table_add(table, json_tree_text(machine, "certificate"));
    cli_table_add(table, cli_access_time(cli, machine, "expires"));
}

static int run_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"NAME", CLI_COLUMN_TEXT},         {"KIND", CLI_COLUMN_TEXT},
        {"ADDRESS", CLI_COLUMN_TEXT},      {"VOUCHES", CLI_COLUMN_TEXT},
        {"CERTIFICATE", CLI_COLUMN_STATE}, {"EXPIRES", CLI_COLUMN_TEXT}};
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", path, NULL, &json, err);
    if (r != 0 || cli_access_put_plainly(cli, json_tree_get(json, "machines"), "name"))
        return r;
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(json, "machines"), machine)
        add_row(cli, table, machine);
    cli_table_print(table);
    return 0;
}

// Finds the machine of the first word. Its agents' ids do not count here.
static int find_machine(struct cli *cli, const struct json_tree **ret_machine, struct error *err)
{
    struct node_search search = {.word = cli->words[0]};
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", path, NULL, &json, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "machines"), machine) {
        const struct json_tree *host = json_tree_get(machine, "hosts")->first;
        const char *name = json_tree_text(machine, "name");
        node_search_offer(
            &search,
            &(struct node_names){.hostname = name, .address = host != NULL ? host->text : NULL},
            machine);
    }
    if (search.count == 0)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "There is no machine '%s': see `mesos machine list`", search.word);
    if ((r = node_search_end(&search, err)) == 0)
        *ret_machine = search.found;
    return r;
}

static int run_remove(struct cli *cli, struct error *err)
{
    const struct json_tree *machine;
    int r = find_machine(cli, &machine, err);
    if (r != 0)
        return r;
    const char *name = json_tree_text(machine, "name");
    bool is_master = json_tree_has(machine, "address");
    r = cli_confirm(cli, err, "Remove the %s %s? Its tasks become unreachable%s.",
                    is_master ? "master" : "agent", name,
                    is_master ? ". The CA must change, which ends all people's connections and "
                                "`mesos task exec` commands"
                              : "");
    if (r == 0)
        r = cli_machine_remove(cli, name, err);
    if (r == 0 && is_master)
        cli_access_warn_of_services(cli);
    return r;
}

static int run_vouch(struct cli *cli, struct error *err)
{
    Meseta__Access__Vouch wish = MESETA__ACCESS__VOUCH__INIT;
    struct json_tree *json;
    const struct json_tree *machine;
    int r = find_machine(cli, &machine, err);
    if (r != 0)
        return r;
    wish.name = arena_strdup(cli->arena, json_tree_text(machine, "name"));
    wish.may_vouch = !cli_has_flag(cli, "off");
    r = cli_access_ask(cli, "POST", path, &wish.base, &json, err);
    if (r != 0)
        return r;
    cli_access_await_roster(cli);
    if (wish.may_vouch)
        cli_done(cli, "name", wish.name, "vouches", "%s is a login node.", wish.name);
    else
        cli_done(
            cli, "name", wish.name, "does not vouch",
            "%s is no longer a login node. Its users' certificates and connections have ended.",
            wish.name);
    return 0;
}

const struct cli_command cli_machine_commands[] = {
    {.name = "machine list",
     .summary = "List the machines of a secure cluster.",
     .help = "A certificate is valid, expired, or outdated if an earlier CA has signed it. A "
             "machine that runs renews it by itself.",
     .examples = {{"machine list", "all machines"}},
     .has_output = true,
     .has_ids = true,
     .run = run_list},
    {.name = "machine remove",
     .summary = "Remove a node from the cluster, and revoke its keys.",
     .help = "Its keys are revoked, and its tasks become unreachable. A master also leaves the "
             "group, and the CA is replaced, since it knew the key. A reinstalled machine must be "
             "removed before it joins again. `mesos node remove` also marks its agent gone.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {YES},
     .examples = {{"machine remove node7", "remove one machine"}},
     .has_output = true,
     .has_ids = true,
     .run = run_remove},
    {.name = "machine vouch",
     .summary = "Make an agent a login node, whose Unix accounts the cluster trusts.",
     .help = "People can then work on that machine, and jobs there can submit jobs. Root there can "
             "act as any user, though never as an admin. Masters are always login nodes.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {{0, "off", NULL, "Take that right away.", NULL, 0}},
     .examples = {{"machine vouch login1", "let people work on login1"}},
     .has_output = true,
     .has_ids = true,
     .run = run_vouch},
    {0},
};
