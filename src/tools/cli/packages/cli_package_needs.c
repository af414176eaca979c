// SPDX-License-Identifier: Apache-2.0
//
// Warns, before a package starts, of what it will lack. These are no errors, because agents may
// still come, and may reach servers that this machine cannot.

#include <stdio.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_curl.h"
#include "cli/cli_parts.h"
#include "cli/packages/cli_packages.h"

enum { ASK_MS = 5000 }; // for each download

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_message;
typedef void look_fn(struct cli *cli, const struct json_tree *app, void *ctx);

// Visits the apps that the package `id` defines.
static void walk(struct cli *cli, const struct json_tree *group, const char *id, look_fn *look,
                 void *ctx)
{
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app)
        if (strcmp(cli_package_label(app, PACKAGE_GROUP_LABEL), id) == 0)
            look(cli, app, ctx);
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), below)
        walk(cli, below, id, look, ctx);
}

// ---- agents ----

static double disk_of(const struct json_tree *app)
{
    double sum = json_tree_number(app, "disk");
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "volumes"), volume)
        sum += json_tree_number(json_tree_get(volume, "persistent"), "size");
    return sum;
}

static bool needs_own_hosts(const struct json_tree *app)
{
    JSON_TREE_FOREACH (json_tree_get(app, "constraints"), one)
        if (one->count >= 2 && text_is_equal(one->first->text, "hostname") &&
            text_is_equal(one->first->next->text, "UNIQUE"))
            return true;
    return false;
}

static void look_at_size(struct cli *cli, const struct json_tree *app, void *ctx)
{
    const double slack = 0.0005; // amounts have three decimals
    const char *id = cli_clean(cli->arena, json_tree_text(app, "id"));
    double cpus = json_tree_number(app, "cpus"), mem = json_tree_number(app, "mem"),
           disk = disk_of(app);
    int64_t count = json_tree_has(app, "instances") ? json_tree_integer(app, "instances") : 1;
    struct map hosts = MAP_INIT;
    for (agent_message **at = ctx; *at != NULL; at++)
        if ((*at)->active && cli_agent_total(*at, "cpus") + slack >= cpus &&
            cli_agent_total(*at, "mem") + slack >= mem &&
            cli_agent_total(*at, "disk") + slack >= disk)
            map_put(&hosts, (*at)->agent_info->hostname, *at);
    if (count > 0 && hosts.count == 0)
        fprintf(stderr,
                "Warning: %s needs an agent with %.12g CPUs, %.12g MB of memory and %.12g MB of "
                "disk, and there is none\n",
                id, cpus, mem, disk);
    else if (needs_own_hosts(app) && count > (int64_t)hosts.count)
        fprintf(stderr,
                "Warning: %s needs %lld machines, one for each instance, and the cluster has %zu "
                "of that size\n",
                id, (long long)count, hosts.count);
    map_free(&hosts);
}

void cli_package_warn_of_agents(struct cli *cli, const struct json_tree *group)
{
    agent_message **agents;
    size_t count;
    struct error ignored;
    // With --service, nobody may have told us where the master is.
    if (cli_flag_value(cli, "service") == NULL &&
        cli_master_agents(cli, &agents, &count, &ignored) == 0)
        walk(cli, group, json_tree_text(group, "id"), look_at_size, agents);
}

// ---- downloads ----

// Returns why this machine cannot download the URL, or NULL.
static const char *try_url(const char *url)
{
    CURL *curl = curl_easy_init();
    if (curl == NULL)
        return NULL;
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)ASK_MS);
    CURLcode code = curl_easy_perform(curl);
    int status = cli_curl_status(curl);
    curl_easy_cleanup(curl);
    if (code != CURLE_OK)
        return curl_easy_strerror(code);
    // Other statuses may only mean that the server refuses HEAD, or redirects.
    return status == 404 || status == 410 ? "The server has no such file" : NULL;
}

static void look_at_downloads(struct cli *cli, const struct json_tree *app, void *ctx)
{
    struct map *seen = ctx;
    JSON_TREE_FOREACH (json_tree_get(app, "fetch"), one) {
        const char *url = json_tree_text(one, "uri");
        bool is_http = text_starts_with(url, "http://") || text_starts_with(url, "https://");
        const char *why = is_http && map_put(seen, url, seen) == NULL ? try_url(url) : NULL;
        if (why != NULL)
            fprintf(stderr, "Warning: agents have to download %s, and this machine cannot: %s\n",
                    cli_clean(cli->arena, url), why);
    }
}

void cli_package_warn_of_downloads(struct cli *cli, const struct json_tree *group)
{
    struct map seen = MAP_INIT;
    walk(cli, group, json_tree_text(group, "id"), look_at_downloads, &seen);
    map_free(&seen);
}
