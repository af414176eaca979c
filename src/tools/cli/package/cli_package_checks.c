// SPDX-License-Identifier: Apache-2.0
//
// Applies a package's checks.json before `install` and `update`. Only a fault that the command
// itself brings is refused. An installation must stay open to updates, so its old faults only warn.

#include <stdio.h>
#include <string.h>

#include "cli/frame/shared/cli_parts.h"
#include "cli/package/cli_packages.h"

// Returns an object of the agents' host names and addresses. It is empty without a master.
static struct json_tree *list_addresses(struct cli *cli)
{
    struct json_tree *all = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    package_agent **agents = cli_package_agents(cli);
    for (size_t i = 0; agents != NULL && agents[i] != NULL; i++) {
        const char *at = agents[i]->pid != NULL ? strchr(agents[i]->pid, '@') : NULL;
        struct address address;
        if (at == NULL || address_parse(at + 1, ADDRESS_PORT_AGENT, &address, NULL) < 0)
            continue;
        struct json_tree *one = cli_text_tree(cli, address.host);
        json_tree_set(all, agents[i]->agent_info->hostname, one);
    }
    return all;
}

static bool is_new(const struct package *package, const struct json_tree *fault,
                   const struct json_tree *before, const struct json_tree *given)
{
    if (before == NULL)
        return true;
    JSON_TREE_FOREACH (json_tree_get(fault, "options"), name) {
        const struct json_tree *option = package_option(package, name->text);
        if (!json_tree_is_equal(package_value(before, option), package_value(given, option)))
            return true;
    }
    return false;
}

// Returns true if the options change which programs are needed, or where they are.
static bool needs_other_programs(struct cli *cli, const struct package *package,
                                 const struct json_tree *before, const struct json_tree *checks)
{
    struct json_tree *earlier;
    if (package_make_checks(cli->arena, package, before, &earlier, NULL) < 0)
        return true;
    return !json_tree_is_equal(json_tree_get(earlier, "programs"),
                               json_tree_get(checks, "programs"));
}

// Prints the faults of the options. Returns true if one of them stops the command.
static bool tell_faults(struct cli *cli, const struct package *package,
                        const struct json_tree *checks, const struct json_tree *before,
                        const struct json_tree *given)
{
    const struct json_tree *agents = json_tree_get(checks, "ranges")->count > 0
                                         ? list_addresses(cli)
                                         : json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    const struct json_tree *faults =
        package_find_faults(cli->arena, package, checks, given, agents);
    bool is_refused = false;
    JSON_TREE_FOREACH (faults, fault) {
        bool stops = !cli_has_flag(cli, "ignore-checks") && !json_tree_is_true(fault, "mayWork") &&
                     is_new(package, fault, before, given);
        fprintf(stderr, "%s%s\n",
                stops ? "" : "Warning: ", cli_clean(cli->arena, json_tree_text(fault, "text")));
        is_refused = is_refused || stops;
    }
    return is_refused;
}

int cli_package_check(struct cli *cli, const struct package *package, enum cli_package_past past,
                      const struct json_tree *before, const struct json_tree *given,
                      const struct json_tree *group, struct error *err)
{
    struct json_tree *checks;
    if (package_make_checks(cli->arena, package, given, &checks, err) < 0)
        return CLI_ERROR_USAGE;
    if (tell_faults(cli, package, checks, before, given))
        return error_set(err, CLI_ERROR_USAGE,
                         "Nothing was changed. Set other values, or add --ignore-checks");
    if (cli_has_flag(cli, "dry-run") || cli_has_flag(cli, "ignore-checks"))
        return 0;
    if (past == CLI_PACKAGE_INSTALLED && !needs_other_programs(cli, package, before, checks))
        return 0;
    const char *homeless = cli_package_probe(cli, json_tree_get(checks, "programs"), group);
    if (homeless == NULL || cli_has_flag(cli, "no-wait")) // that user may prepare the agents later
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "No agent has the programs for %s, so nothing was changed. Install them, or "
                     "add --ignore-checks",
                     homeless);
}
