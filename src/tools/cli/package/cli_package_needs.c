// SPDX-License-Identifier: Apache-2.0
//
// Warns, before a package starts, of what it will lack. These are no errors, because agents may
// still come, and may reach servers that this machine cannot.

#include <stdio.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/package/cli_packages.h"
#include "marathon/definition/constraint.h"
#include "model/find.h"
#include "remote/cli_curl.h"

#define SLACK 0.0005 // amounts have three decimals

enum { ASK_MS = 5000 }; // for each download
enum { HOSTS_NAMED = 5 };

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

static bool is_in_group_of(struct cli *cli, const char *id, const struct json_tree *app)
{
    const char *group = cli_package_label(app, PACKAGE_GROUP_LABEL);
    return text_starts_with(id, arena_printf(cli->arena, "%s/", group));
}

// Gives each app its absolute id as "path". The ids of group.json are relative.
static void add_paths(struct cli *cli, struct json_tree *part, const char *parent)
{
    const char *path = json_tree_text(part, "id");
    if (path[0] != '/')
        path = arena_printf(cli->arena, "%s/%s", parent, path);
    json_tree_set(part, "path", cli_text_tree(cli, path));
    JSON_TREE_FOREACH (json_tree_get(part, "apps"), app)
        if (app->type == JSON_TREE_OBJECT)
            add_paths(cli, app, path);
    JSON_TREE_FOREACH (json_tree_get(part, "groups"), below)
        if (below->type == JSON_TREE_OBJECT)
            add_paths(cli, below, path);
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

package_agent **cli_package_agents(struct cli *cli)
{
    package_agent **agents;
    size_t count;
    struct error ignored;
    if (!cli_knows_master(cli) || cli_master_agents(cli, &agents, &count, &ignored) != 0)
        return NULL;
    return agents;
}

bool cli_package_takes_tasks(const package_agent *agent)
{
    return agent->active && !agent->deactivated;
}

int64_t cli_package_least_count(const struct json_tree *app)
{
    const struct json_tree *rules = json_tree_get(app, "autoscale");
    if (rules->type == JSON_TREE_OBJECT)
        return json_tree_has(rules, "minInstances") ? json_tree_integer(rules, "minInstances") : 1;
    return json_tree_has(app, "instances") ? json_tree_integer(app, "instances") : 1;
}

static bool is_large_enough(const struct json_tree *app, const package_agent *agent)
{
    return cli_agent_total(agent, "cpus") + SLACK >= json_tree_number(app, "cpus") &&
           cli_agent_total(agent, "mem") + SLACK >= json_tree_number(app, "mem") &&
           cli_agent_total(agent, "disk") + SLACK >= disk_of(app);
}

// Returns a fixed port of the app that the agent does not offer, or 0. A NULL agent offers none.
static int64_t find_lacking_port(const struct json_tree *app, const package_agent *agent)
{
    if (!json_tree_is_true(app, "requirePorts"))
        return 0;
    JSON_TREE_FOREACH (json_tree_get(app, "portDefinitions"), one) {
        int64_t port = json_tree_integer(one, "port");
        if (port > 0 &&
            (agent == NULL || !resources_list_has_port(agent->total_resources,
                                                       agent->n_total_resources, (uint64_t)port)))
            return port;
    }
    return 0;
}

bool cli_package_fits(const struct json_tree *app, const package_agent *agent)
{
    return cli_package_takes_tasks(agent) && is_large_enough(app, agent) &&
           find_lacking_port(app, agent) == 0;
}

// ---- constraints on host names ----

// Returns true if that is a valid constraint that picks hosts by their names. Free it then.
static bool read_host_rule(const struct json_tree *json, struct constraint *ret_rule)
{
    char *words[3];
    Marathon__Constraint given = {.words = words};
    if (json->count != ARRAY_COUNT(words))
        return false;
    JSON_TREE_FOREACH (json, word) {
        if (word->type != JSON_TREE_TEXT)
            return false;
        words[given.n_words++] = (char *)(uintptr_t)word->text;
    }
    if (constraint_read(&given, ret_rule, NULL) < 0 || strcmp(ret_rule->field, "@hostname") != 0)
        return false;
    constraint_compile(ret_rule);
    return true;
}

// Removes the hosts that the app's constraints forbid. Returns those constraints, as words.
static const char *drop_forbidden(struct cli *cli, const struct json_tree *app,
                                  package_agent **agents, struct map *hosts)
{
    const char *words = "";
    JSON_TREE_FOREACH (json_tree_get(app, "constraints"), one) {
        struct constraint rule;
        struct tally none = {0}; // UNIQUE and its like allow the first instance anywhere
        bool forbids = false;
        if (!read_host_rule(one, &rule))
            continue;
        for (package_agent **at = agents; *at != NULL; at++) {
            const struct node_names names = node_names_of_agent((*at)->agent_info, (*at)->pid);
            if (constraint_allows_node(&rule, &none, &names, 1))
                continue;
            map_remove(hosts, (*at)->agent_info->hostname);
            forbids = true;
        }
        if (forbids)
            words = arena_printf(cli->arena, "%s%s%s '%s'", words, words[0] != '\0' ? " and " : "",
                                 one->first->next->text, rule.value);
        constraint_free(&rule);
    }
    return words;
}

static const char *name_hosts(struct cli *cli, package_agent **agents)
{
    AUTO_BUF struct buf names = BUF_INIT;
    struct map seen = MAP_INIT;
    for (package_agent **at = agents; *at != NULL; at++) {
        const char *host = node_name_of_agent((*at)->agent_info);
        if (map_put(&seen, host, *at) == NULL && seen.count <= HOSTS_NAMED)
            buf_printf(&names, "%s%s", seen.count > 1 ? ", " : "", host);
    }
    if (seen.count > HOSTS_NAMED)
        buf_printf(&names, " and %zu more", seen.count - HOSTS_NAMED);
    map_free(&seen);
    return arena_strdup(cli->arena, names.size > 0 ? names.data : "");
}

// Removes the forbidden ones from `hosts`. Returns the lack if that leaves too few, or NULL.
static const char *find_lack_of_hosts(struct cli *cli, const struct json_tree *app, size_t wanted,
                                      package_agent **agents, struct map *hosts)
{
    const char *rules = drop_forbidden(cli, app, agents, hosts);
    if (hosts->count >= wanted || rules[0] == '\0')
        return NULL;
    return arena_printf(cli->arena,
                        "%zu machine%s whose host name is %s, and the cluster has %zu that it "
                        "could use. The agents' host names are %s",
                        wanted, wanted == 1 ? "" : "s", rules, hosts->count,
                        name_hosts(cli, agents));
}

// Checks an autoscaled app. It may need no agent yet, but a pattern that matches none is a mistake.
static const char *find_later_lack(struct cli *cli, const struct json_tree *app,
                                   package_agent **agents)
{
    struct map hosts = MAP_INIT;
    if (json_tree_get(app, "autoscale")->type != JSON_TREE_OBJECT)
        return NULL;
    for (package_agent **at = agents; *at != NULL; at++)
        map_put(&hosts, (*at)->agent_info->hostname, *at);
    const char *lack = find_lack_of_hosts(cli, app, 1, agents, &hosts);
    map_free(&hosts);
    return lack;
}

static bool has_volume(const package_agent *agent, const char *prefix)
{
    for (size_t i = 0; i < agent->n_total_resources; i++) {
        const Mesos__V1__Resource__DiskInfo *disk = agent->total_resources[i]->disk;
        if (disk != NULL && disk->persistence != NULL &&
            text_starts_with(disk->persistence->id, prefix))
            return true;
    }
    return false;
}

// Warns of volumes on other nodes, since an instance returns to them whatever the constraints say.
static void warn_of_volumes(struct cli *cli, const struct json_tree *app, package_agent **agents)
{
    const char *path = cli_clean(cli->arena, json_tree_text(app, "path"));
    char *prefix = arena_printf(cli->arena, "%s#", path + 1); // of its volumes' ids: "shop_store#"
    for (char *slash = prefix; (slash = strchr(slash, '/')) != NULL;)
        *slash = '_';
    for (package_agent **at = agents; *at != NULL; at++) {
        package_agent *only[] = {*at, NULL};
        struct map none = MAP_INIT;
        const char *rules = has_volume(*at, prefix) ? drop_forbidden(cli, app, only, &none) : "";
        if (rules[0] != '\0')
            fprintf(stderr,
                    "Warning: %s has a volume on %s. An instance that uses it runs there, although "
                    "that host name is not %s. See docs/services/volumes.md\n",
                    path, cli_clean(cli->arena, node_name_of_agent((*at)->agent_info)),
                    cli_clean(cli->arena, rules));
    }
}

// ---- fixed ports that other apps hold ----

// Returns a fixed port of the app that the task has, or 0.
static int64_t find_shared_port(const struct json_tree *app, const struct json_tree *task)
{
    JSON_TREE_FOREACH (json_tree_get(app, "portDefinitions"), one)
        JSON_TREE_FOREACH (json_tree_get(task, "ports"), port)
            if (json_tree_is_equal(json_tree_get(one, "port"), port))
                return json_tree_integer(one, "port");
    return 0;
}

// Returns true if the task's app has one of its ports in that group too.
static bool keeps_port(const struct json_tree *group, const struct json_tree *task)
{
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app)
        if (strcmp(json_tree_text(app, "path"), json_tree_text(task, "appId")) == 0)
            return find_shared_port(app, task) != 0;
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), below)
        if (keeps_port(below, task))
            return true;
    return false;
}

// Removes the hosts where another app holds a fixed port. Returns the lack if that leaves too few.
static const char *find_held_port(struct cli *cli, const struct json_tree *app, size_t wanted,
                                  const struct json_tree *whole, struct map *hosts)
{
    struct json_tree *json;
    if (find_lacking_port(app, NULL) == 0 || hosts->count < wanted ||
        cli_app_ask(cli, "GET", "/v2/tasks", NULL, &json, NULL) != 0)
        return NULL;
    JSON_TREE_FOREACH (json_tree_get(json, "tasks"), task) {
        const char *holder = json_tree_text(task, "appId"), *host = json_tree_text(task, "host");
        int64_t port = find_shared_port(app, task);
        if (port == 0 || strcmp(holder, json_tree_text(app, "path")) == 0)
            continue;
        if (whole != NULL && is_in_group_of(cli, holder, app) && !keeps_port(whole, task))
            continue; // this change frees the port
        map_remove(hosts, host);
        if (hosts->count >= wanted)
            continue;
        const char *way = "choose another port";
        if (is_in_group_of(cli, holder, app))
            way = arena_printf(cli->arena, "end instances of it with `mesos app scale %s NUMBER`",
                               holder);
        return arena_printf(
            cli->arena,
            "the port %lld on %zu machine%s, and %s holds it on %s. Add an agent, or %s",
            (long long)port, wanted, wanted == 1 ? "" : "s", holder,
            cli_app_node_name(task, "host"), way);
    }
    return NULL;
}

// ---- all that the agents lack ----

struct census {
    package_agent **agents;
    const struct json_tree *whole; // the group as it is to be; NULL if only one app changes
    double cpus, mem;              // that the apps need together
    bool has_warned;
};

// Returns what the cluster lacks for `count` instances of the app, or NULL.
static const char *find_lack(struct cli *cli, const struct json_tree *app, int64_t count,
                             const struct census *census)
{
    package_agent **agents = census->agents;
    struct map large = MAP_INIT, fitting = MAP_INIT; // by their hosts
    int64_t port = 0;
    for (package_agent **at = agents; *at != NULL; at++) {
        if (!cli_package_takes_tasks(*at) || !is_large_enough(app, *at))
            continue;
        map_put(&large, (*at)->agent_info->hostname, *at);
        if (cli_package_fits(app, *at))
            map_put(&fitting, (*at)->agent_info->hostname, *at);
        else
            port = find_lacking_port(app, *at);
    }
    size_t large_count = large.count, fitting_count = fitting.count;
    size_t wanted = needs_own_hosts(app) || find_lacking_port(app, NULL) != 0 ? (size_t)count : 1;
    const char *lack_of_hosts = find_lack_of_hosts(cli, app, wanted, agents, &fitting);
    if (lack_of_hosts == NULL)
        lack_of_hosts = find_held_port(cli, app, wanted, census->whole, &fitting);
    map_free(&large);
    map_free(&fitting);
    if (large_count == 0)
        return arena_printf(cli->arena,
                            "an agent with %.12g CPUs, %.12g MB of memory and %.12g MB of disk, "
                            "and there is none",
                            json_tree_number(app, "cpus"), json_tree_number(app, "mem"),
                            disk_of(app));
    if (large_count < wanted)
        return arena_printf(cli->arena,
                            "%zu machines, one for each instance, and the cluster has %zu of that "
                            "size",
                            wanted, large_count);
    if (fitting_count < wanted)
        return arena_printf(
            cli->arena,
            "the port %lld on %zu machine%s, and the agents offer it on %zu. Choose "
            "another port, or add it to their --resources",
            (long long)port, wanted, wanted == 1 ? "" : "s", fitting_count);
    return lack_of_hosts;
}

static void look_at_size(struct cli *cli, const struct json_tree *app, void *ctx)
{
    struct census *census = ctx;
    int64_t count = cli_package_least_count(app);
    if (count < 0)
        return;
    warn_of_volumes(cli, app, census->agents);
    census->cpus += (double)count * json_tree_number(app, "cpus");
    census->mem += (double)count * json_tree_number(app, "mem");
    const char *lack =
        count > 0 ? find_lack(cli, app, count, census) : find_later_lack(cli, app, census->agents);
    if (lack == NULL)
        return;
    fprintf(stderr, "Warning: %s needs %s\n", cli_clean(cli->arena, json_tree_text(app, "id")),
            cli_clean(cli->arena, lack));
    census->has_warned = true;
}

static void warn_of_agents(struct cli *cli, const struct json_tree *given, bool is_whole)
{
    struct json_tree *group = json_tree_copy(cli->arena, given);
    add_paths(cli, group, "");
    struct census census = {.agents = cli_package_agents(cli), .whole = is_whole ? group : NULL};
    double cpus = 0, mem = 0;
    if (census.agents == NULL)
        return;
    walk(cli, group, json_tree_text(group, "id"), look_at_size, &census);
    for (package_agent **at = census.agents; *at != NULL; at++) {
        if (!cli_package_takes_tasks(*at))
            continue;
        cpus += cli_agent_total(*at, "cpus");
        mem += cli_agent_total(*at, "mem");
    }
    if (!census.has_warned && (census.cpus > cpus + SLACK || census.mem > mem + SLACK))
        fprintf(stderr,
                "Warning: the apps need %.12g CPUs and %.12g MB of memory together, and the agents "
                "have %.12g and %.12g\n",
                census.cpus, census.mem, cpus, mem);
}

void cli_package_warn_of_agents(struct cli *cli, const struct json_tree *group)
{
    warn_of_agents(cli, group, true);
}

void cli_package_warn_of_number(struct cli *cli, const char *id, const struct json_tree *app,
                                uint64_t number)
{
    struct json_tree *group = cli_package_new_group(cli, id);
    struct json_tree *scaled = json_tree_copy(cli->arena, app);
    json_tree_set(scaled, "instances", json_tree_new_integer(cli->arena, (int64_t)number));
    json_tree_remove(scaled, "autoscale");
    json_tree_add(json_tree_find(group, "apps"), scaled);
    warn_of_agents(cli, group, false);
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
