// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster adopt-defaults`. It leaves a default out if the operator has made that choice
// already, or if the default would lift a rule of this cluster.

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/cluster/cli_settings.h"
#include "cli/cluster/join/cli_join_rows.h"
#include "cli/cluster/join/defaults.h"
#include "cli/frame/cli_story.h"
#include "cli/frame/shared/cli_parts.h"
#include "remote/cli_access.h"

enum { TEXT_WIDTH = 96 };

// What the cluster has now.
struct site {
    struct cli *cli;
    struct json_tree *settings, *master_flags, *roles, *accounts;
    struct json_tree *service; // its /v2/info; NULL: it does not answer
    bool serves_dns;
    bool has_gpus;
};

// ---- looking ----

static int ask_master(struct cli *cli, const char *target, struct json_tree **ret_json,
                      struct error *err)
{
    struct cli_answer answer;
    int r = cli_master_get(cli, target, &answer, err);
    if (r == 0 && json_tree_read(cli->arena, answer.body, answer.size, ret_json, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master's %s", target);
    return r;
}

static int look_at_site(struct site *site, struct error *err)
{
    struct cli *cli = site->cli;
    Mesos__V1__Master__Response__GetAgents__Agent **agents;
    size_t count = 0, awaited = 0;
    struct error why;
    int r = cli_settings_get(cli, &site->settings, err);
    if (r != 0 || (r = ask_master(cli, "/flags", &site->master_flags, err)) != 0 ||
        (r = ask_master(cli, "/roles", &site->roles, err)) != 0 ||
        (r = cli_access_ask(cli, "GET", "/meseta/accounts", NULL, &site->accounts, err)) != 0 ||
        (r = cli_master_known_agents(cli, &agents, &count, &awaited, err)) != 0)
        return r;
    for (; *agents != NULL && !site->has_gpus; agents++) {
        const Mesos__V1__AgentInfo *info = (*agents)->agent_info;
        site->has_gpus = cli_scalar(info->resources, info->n_resources, "gpus") > 0;
    }
    if (cli_app_ask(cli, "GET", "/v2/info", NULL, &site->service, &why) != 0)
        site->service = NULL;
    else
        site->serves_dns = cli_app_ask(cli, "GET", "/mesos_dns/v1/hosts/marathon.mesos", NULL, NULL,
                                       &why) != CLI_ERROR_NOT_FOUND;
    return 0;
}

static const char *find_master_flag(const struct site *site, const char *name)
{
    return json_tree_get(json_tree_get(site->master_flags, "flags"), name)->text;
}

// Returns the value that the cluster stores for all nodes, or NULL.
static const char *find_stored(const struct site *site, const char *daemon, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(site->settings, "settings"), one)
        if (text_is_equal(json_tree_text(one, "daemon"), daemon) &&
            text_is_equal(json_tree_text(one, "name"), name) && !json_tree_has(one, "node"))
            return json_tree_get(one, "value")->text;
    return NULL;
}

// ---- judging; each function returns why a default is left out, or NULL ----

static bool has_rules(const struct json_tree *role)
{
    const struct json_tree *quota = json_tree_get(role, "quota");
    return json_tree_number(role, "weight") != 1 || json_tree_get(quota, "limit")->count > 0 ||
           json_tree_get(quota, "guarantee")->count > 0;
}

static const char *judge_role(const struct site *site)
{
    const char *role =
        json_tree_text(json_tree_get(site->service, "marathon_config"), "mesos_role");
    if (strcmp(role, "*") != 0)
        return arena_printf(site->cli->arena, "mesos-marathon has the role '%s'.", role);
    if (find_master_flag(site, "acls") != NULL || find_master_flag(site, "roles") != NULL)
        return "The masters have --acls or --roles, whose rules for '*' would not cover the new "
               "role. Apps get no persistent volumes until you add such rules, and set it.";
    JSON_TREE_FOREACH (json_tree_get(site->roles, "roles"), one) {
        const char *name = json_tree_text(one, "name");
        if (strcmp(name, "*") == 0 && has_rules(one))
            return "The role '*' has a weight or a quota, which would not cover the new role. Apps "
                   "get no persistent volumes until you give that role the same, and set it.";
        if (strcmp(name, DEFAULT_ROLE) == 0)
            return "That role is in use. Apps get no persistent volumes until you set a role.";
    }
    // A member may use the role with her Unix account's name, and so its volumes.
    JSON_TREE_FOREACH (json_tree_get(site->accounts, "accounts"), one)
        if (text_is_equal(json_tree_text(one, json_tree_has(one, "user") ? "user" : "name"),
                          DEFAULT_ROLE))
            return "An account has that name, and would get the apps' volumes. Set another role.";
    return NULL;
}

static const char *judge_dns(const struct site *site)
{
    const char *stored = find_stored(site, "marathon", "dns_port");
    bool has_usual_port = stored != NULL && strtol(stored, NULL, 10) == DEFAULT_DNS_PORT;
    if (has_usual_port || (stored == NULL && !site->serves_dns))
        return NULL;
    return "You have chosen the --dns_port of mesos-marathon. For names in tasks, set dns_port and "
           "dns_domain to its values.";
}

static const char *judge(const struct site *site, const struct cluster_default *row)
{
    const char *local =
        strcmp(row->daemon, "master") == 0 ? find_master_flag(site, row->name) : NULL;
    if (local != NULL && !text_is_equal(local, row->usual) && !text_is_equal(local, row->value))
        return arena_printf(site->cli->arena, "The leading master has %s.", local);
    if (row->risk == DEFAULT_OPENS_GPUS && site->has_gpus)
        return "This cluster has GPU nodes already, and this would let other work use them.";
    if (row->risk != DEFAULT_CHANGES_ROLE && row->risk != DEFAULT_TAKES_DNS_PORT)
        return NULL;
    if (site->service == NULL)
        return "mesos-marathon does not answer, so its own flags are not known.";
    return row->risk == DEFAULT_CHANGES_ROLE ? judge_role(site) : judge_dns(site);
}

// ---- the preview ----

static void put_entry(struct buf *out, const char *name, const char *value, const char *text)
{
    buf_printf(out, "  %s=%s\n", name, value);
    while (*text != '\0') {
        size_t size = strlen(text);
        const char *space = size > TEXT_WIDTH ? memrchr(text, ' ', TEXT_WIDTH) : NULL;
        size = space != NULL ? (size_t)(space - text) : size;
        buf_printf(out, "      %.*s\n", (int)size, text);
        text += size + (text[size] == ' ');
    }
}

// Prints the preview, and returns the number of changes.
static size_t plan_changes(const struct site *site, struct cli_setting *changes)
{
    struct arena *arena = site->cli->arena;
    AUTO_BUF struct buf changed = BUF_INIT, kept = BUF_INIT;
    AUTO_BUF struct buf changed_names = BUF_INIT, kept_names = BUF_INIT;
    size_t count = 0;
    for (size_t i = 0; i < cluster_default_count; i++) {
        const struct cluster_default *row = &cluster_defaults[i];
        const char *name = arena_printf(arena, "%s.%s", row->daemon, row->name);
        const char *stored = find_stored(site, row->daemon, row->name);
        // A node that began to offer GPUs would be kept for GPU work there, and lose its apps.
        const char *value =
            site->has_gpus && row->beside_gpus != NULL ? row->beside_gpus : row->value;
        if (text_is_equal(stored, value) || text_is_equal(stored, row->value))
            continue;
        const char *why = stored != NULL && !text_is_equal(stored, row->unstarted)
                              ? arena_printf(arena, "You have set it to %s.", stored)
                              : judge(site, row);
        put_entry(why != NULL ? &kept : &changed, name, value,
                  why != NULL ? cli_clean(arena, why) : row->effect);
        buf_printf(why != NULL ? &kept_names : &changed_names, "%s=%s\n", name, value);
        if (why == NULL)
            changes[count++] = (struct cli_setting){name, value};
    }
    if (changed.size > 0)
        cli_print("To be set:\n%s\n", changed.data);
    if (kept.size > 0)
        cli_print("Left out:\n%s\n", kept.data);
    cli_story_note_lines("changes", &changed_names);
    cli_story_note_lines("leftOut", &kept_names);
    return count;
}

int cli_cluster_adopt_defaults(struct cli *cli, struct error *err)
{
    struct site site = {.cli = cli};
    struct cli_setting *changes = arena_calloc(cli->arena, cluster_default_count, sizeof(*changes));
    int r = look_at_site(&site, err);
    if (r != 0)
        return r;
    size_t count = plan_changes(&site, changes);
    if (count == 0 || cli_has_flag(cli, "dry-run"))
        cli_story_note("done", "checked");
    if (count == 0) {
        cli_print("There is nothing to adopt.\n");
        return 0;
    }
    cli_print("The daemons restart one after another, and tasks keep running. A local flag still "
              "wins.\n");
    cli_flush();
    if (cli_has_flag(cli, "dry-run"))
        return 0;
    r = cli_confirm(cli, err, "Store these %zu settings?", count);
    return r != 0 ? r : cli_settings_change(cli, changes, count, NULL, err);
}
