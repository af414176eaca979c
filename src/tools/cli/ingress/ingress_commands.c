// SPDX-License-Identifier: Apache-2.0
//
// `mesos ingress`: lists host names, renews a certificate, and frees or gives a name.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/codes.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/cli_parts.h"
#include "remote/cli_access.h"
#include "remote/cli_progress.h"

static const char *text_of(struct cli *cli, const struct json_tree *host, const char *key)
{
    return cli_clean(cli->arena, json_tree_text(host, key));
}

static int list_hosts(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"HOST", CLI_COLUMN_TEXT},
                                                {"OWNER", CLI_COLUMN_TEXT},
                                                {"STATE", CLI_COLUMN_STATE},
                                                {"EXPIRES", CLI_COLUMN_TEXT}};
    const struct json_tree *hosts = NULL;
    int r = cli_ingress_read_hosts(cli, &hosts, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, hosts);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (hosts, host) {
        cli_table_add(table, text_of(cli, host, "host"));
        cli_table_add(table, text_of(cli, host, "owner"));
        cli_table_add(table, text_of(cli, host, "state"));
        cli_table_addf(table, "%.10s",
                       json_tree_has(host, "expiresAt") ? text_of(cli, host, "expiresAt") : "-");
    }
    cli_table_print_or(table, "No app names a host");
    JSON_TREE_FOREACH (hosts, host)
        if (json_tree_has(host, "message"))
            cli_print("\n%s: %s\n", text_of(cli, host, "host"), text_of(cli, host, "message"));
    return 0;
}

static bool is_waiting(const struct json_tree *host)
{
    return json_tree_is_true(host, "renewing") ||
           strcmp(json_tree_text(host, "state"), "pending") == 0;
}

static int renew(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0];
    const struct json_tree *host = NULL;
    double deadline = cli_now() + CLI_INGRESS_PATIENCE_S;
    const char *verb = cli_has_flag(cli, "force") ? "/renew?force=true" : "/renew";
    int r =
        cli_app_ask(cli, "POST", cli_app_path(cli, CLI_INGRESS_PATH, name, verb), "{}", NULL, err);
    if (r != 0)
        return r;
    do {
        cli_progress(cli, "Waiting for the certificate");
        usleep(CLI_INGRESS_PAUSE_US);
        r = cli_ingress_find_host(cli, "host", name, &host, err);
    } while (r == 0 && host != NULL && is_waiting(host) && cli_now() < deadline);
    cli_progress_end();
    if (r != 0)
        return r;
    if (host != NULL && json_tree_has(host, "message"))
        fprintf(stderr, "%s\n", text_of(cli, host, "message"));
    if (host == NULL || json_tree_has(host, "message") || is_waiting(host))
        return error_set(err, CLI_ERROR_FAILED, "%s is not served with a new certificate yet",
                         name);
    cli_done(cli, "host", name, "renew", "%s has a new certificate, which expires on %.10s", name,
             text_of(cli, host, "expiresAt"));
    return 0;
}

// Returns NULL if the name has no owner, or has another state than `state`, which may be NULL.
static const char *find_owner(struct cli *cli, const char *name, const char *state)
{
    const struct json_tree *hosts = NULL;
    struct error ignored;
    if (cli_ingress_read_hosts(cli, &hosts, &ignored) != 0)
        return NULL;
    JSON_TREE_FOREACH (hosts, host)
        if (text_is_equal_nocase(json_tree_text(host, "host"), name) &&
            (state == NULL || strcmp(json_tree_text(host, "state"), state) == 0))
            return text_of(cli, host, "owner");
    return NULL;
}

// Browsers will send their cookies to the name's next owner, so those sessions end first.
static int free_dashboard_name(struct cli *cli, const char *name, struct error *err)
{
    struct json_tree *ended;
    const char *sessions = cli_access_query(cli, "/meseta/sessions", "host", name);
    int r = cli_access_ask(cli, "DELETE", sessions, NULL, &ended, err);
    if (r != 0)
        return r;
    return cli_app_ask(cli, "DELETE", cli_app_path(cli, CLI_INGRESS_PATH, name, "?force=true"),
                       NULL, NULL, err);
}

static int free_name(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0];
    int r =
        cli_app_ask(cli, "DELETE", cli_app_path(cli, CLI_INGRESS_PATH, name, ""), NULL, NULL, err);
    if (r != 0 && cli->status == 409 &&
        text_is_equal(find_owner(cli, name, "unused"), CLI_DASHBOARD_OWNER))
        r = free_dashboard_name(cli, name, err);
    if (r == 0)
        cli_done(cli, "host", name, "free", "The host name %s is free", name);
    return r;
}

// A stack's volumes have its owner in their names, so the new owner's copy of it starts empty.
static void warn_of_volumes(struct cli *cli, const char *former)
{
    AUTO_BUF struct buf names = BUF_INIT;
    struct json_tree *json;
    struct error ignored; // the name is given already
    if (cli_app_ask(cli, "GET", "/v2/volumes", NULL, &json, &ignored) != 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(json, "volumes"), one)
        if (strcmp(json_tree_text(one, "user"), former) == 0 && !json_tree_has(one, "copyOf"))
            buf_printf(&names, " %s", text_of(cli, one, "name"));
    if (names.size > 0)
        fprintf(stderr,
                "Warning: No data moves with the name, and a new stack starts with empty volumes. "
                "To copy one, use `mesos volume export` and `import`. %s keeps:%s\n",
                former, names.data);
}

static int give_name(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0], *owner;
    int r = cli_named_owner(cli, &owner, err);
    if (r != 0)
        return r;
    if (owner == NULL)
        return error_set(err, CLI_ERROR_USAGE, "Name the new owner with --project or --user");
    const char *below = cli_app_path(cli, "/owner", owner, "");
    const char *former = find_owner(cli, name, NULL);
    r = cli_app_ask(cli, "PUT", cli_app_path(cli, CLI_INGRESS_PATH, name, below), "{}", NULL, err);
    if (r != 0)
        return r;
    if (former != NULL && strcmp(former, owner) != 0)
        warn_of_volumes(cli, former);
    cli_done(cli, "host", name, "give", "The host name %s belongs to %s", name, owner);
    return 0;
}

const struct cli_command cli_ingress_commands[] = {
    {.name = "ingress list",
     .summary = "List the host names, and say why any is not served.",
     .help = "A member sees her own, and her projects'. An admin starts the ingress with `mesos "
             "package install haproxy --set email=ADDRESS`.",
     .flags = {AT_SERVICE},
     .examples = {{"ingress list", "with owners, and the certificates' last days"}},
     .has_output = true,
     .run = list_hosts},
    {.name = "ingress renew",
     .summary = "Order a new certificate now.",
     .help = "Certificates renew themselves. Use this after you have fixed the cause of a failed "
             "order. It waits until all balancers serve the new certificate.",
     .words = {ONE("HOST", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {0, "force", NULL, "As an admin, also after three recent renewals.", NULL, 0}},
     .examples = {{"ingress renew shop.example.com", "after a fix in the DNS"}},
     .has_output = true,
     .run = renew},
    {.name = "ingress free",
     .summary = "Give up a host name that no app names.",
     .help = "Anybody can then take the name, and its ordered certificate is deleted. Otherwise "
             "that happens after 30 days. An admin can free anybody's name. A former name of the "
             "dashboard is freed only in this way, which ends its browser sessions.",
     .words = {ONE("HOST", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"ingress free shop.example.com", "so that another project can use it"}},
     .has_output = true,
     .run = free_name},
    {.name = "ingress give",
     .summary = "Give a host name or a domain to a project or user.",
     .help = "Only an admin can. The former owner's apps keep running, but get no more requests "
             "for that name. The new owner also gets the free names "
             "below it. The name is free again after 30 days without use.",
     .words = {ONE("HOST", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {0, "project", "NAME", "Give it to this project. Default: $MESOS_PROJECT.", NULL, 0},
               {0, "user", "USER", "Give it to this user.", NULL, 0}},
     .examples = {{"ingress give shop.example.com --project=shop", "whoever has it now"}},
     .has_output = true,
     .run = give_name},
    {0},
};
