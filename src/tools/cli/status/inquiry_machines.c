// SPDX-License-Identifier: Apache-2.0
//
// Which machines `--may-stop` means, and which agents would go on serving.

#include <string.h>

#include "base/host.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/status/inquiry.h"
#include "model/node_name.h"
#include "replica/zookeeper/zk.h"

bool inquiry_is_stopping(const struct inquiry *q, const char *host)
{
    MAP_FOREACH (&q->hosts, entry)
        if (node_hosts_are_same(entry->key, host))
            return true;
    return false;
}

const char *inquiry_host_of(const struct inquiry *q, const char *name)
{
    struct address address;
    return address_parse(name, 1, &address, NULL) == 0 ? arena_strdup(q->cli->arena, address.host)
                                                       : NULL;
}

// The names of one daemon's machine. Any of them may be NULL.
struct names {
    const char *of[5];
};

static struct names name_agent(const struct inquiry *q, const agent_record *agent)
{
    const char *at = agent->pid != NULL ? strchr(agent->pid, '@') : NULL;
    return (struct names){
        {agent->agent_info->hostname, at != NULL ? inquiry_host_of(q, at + 1) : NULL}};
}

static struct names name_daemon(const struct inquiry *q, const struct daemon *daemon)
{
    struct names names = {{daemon->address.host, daemon->ip}};
    if (daemon->is_service && daemon->self != NULL) // it may have answered through a proxy
        names.of[2] = inquiry_host_of(q, daemon->self);
    else if (daemon->members != NULL)
        names.of[2] = inquiry_host_of(q, json_tree_text(daemon->members, "name"));
    if (daemon == q->roll->leader && q->leader != NULL) {
        names.of[3] = q->leader->hostname;
        names.of[4] = q->leader->address != NULL ? q->leader->address->ip : NULL;
    }
    return names;
}

static bool names_stop(const struct inquiry *q, struct names names)
{
    for (size_t i = 0; i < ARRAY_COUNT(names.of); i++)
        if (inquiry_is_stopping(q, names.of[i]))
            return true;
    return false;
}

bool inquiry_stops_daemon(const struct inquiry *q, const struct daemon *daemon)
{
    return names_stop(q, name_daemon(q, daemon));
}

static void add_names(struct inquiry *q, struct names names)
{
    for (size_t i = 0; i < ARRAY_COUNT(names.of); i++)
        if (names.of[i] != NULL && names.of[i][0] != '\0')
            map_put(&q->hosts, names.of[i], q);
}

static bool add_names_with(struct inquiry *q, struct names names, const char *word)
{
    for (size_t i = 0; i < ARRAY_COUNT(names.of); i++) {
        if (node_hosts_are_same(names.of[i], word)) {
            add_names(q, names);
            return true;
        }
    }
    return false;
}

const char **inquiry_zookeepers(const struct inquiry *q)
{
    struct zk_url url;
    if (zk_url_parse(q->cli->master, &url, NULL) < 0)
        return arena_calloc(q->cli->arena, 1, sizeof(char *));
    const char **hosts = arena_calloc(q->cli->arena, strlen(url.servers) + 1, sizeof(char *));
    size_t count = 0;
    for (char *rest = NULL, *one = strtok_r(url.servers, ",", &rest); one != NULL;
         one = strtok_r(NULL, ",", &rest))
        if ((hosts[count] = inquiry_host_of(q, one)) != NULL)
            count++;
    zk_url_free(&url);
    return hosts;
}

// Returns whether anything runs on that host.
static bool add_host(struct inquiry *q, const char *word)
{
    bool is_host = false;
    for (size_t i = 0; i < q->roll->count; i++)
        is_host |= add_names_with(q, name_daemon(q, &q->roll->daemons[i]), word);
    for (const char **host = inquiry_zookeepers(q); *host != NULL; host++)
        is_host |= add_names_with(q, (struct names){{*host}}, word);
    for (agent_record **agent = q->agents; *agent != NULL; agent++)
        is_host |= add_names_with(q, name_agent(q, *agent), word);
    return is_host;
}

// Adds a node's hosts, except for loopback addresses after the first host, which all nodes have.
static bool add_hosts_of(struct inquiry *q, const struct json_tree *machine)
{
    const struct json_tree *hosts = json_tree_get(machine, "hosts");
    bool is_host = false;
    JSON_TREE_FOREACH (hosts, one)
        if (one->text != NULL && (one == hosts->first || !host_is_loopback(one->text)))
            is_host |= add_host(q, one->text);
    return is_host;
}

// A word that is also the host of a master or service stops that daemon too.
int inquiry_add_machine(struct inquiry *q, const char *word, struct error *err)
{
    struct node_search search = {.word = word, .takes_guesses = true};
    for (agent_record **agent = q->agents; *agent != NULL; agent++) {
        const struct node_names names = node_names_of_agent((*agent)->agent_info, (*agent)->pid);
        node_search_offer(&search, &names, *agent);
    }
    const struct json_tree *machine = roll_call_find_machine(q->roll, word);
    bool is_host = add_host(q, word);
    if (machine != NULL)
        is_host |= add_hosts_of(q, machine);
    // A host's name counts before a part of an agent's id. All agents at one address stop together.
    if (is_host && (search.fit <= NODE_FIT_ID_PART || search.fit == NODE_FIT_ADDRESS))
        return 0;
    if (search.count == 0 || (machine != NULL && search.fit <= NODE_FIT_ID_PART))
        return error_set(
            err, CLI_ERROR_NOT_FOUND,
            "No master, service or agent is known on '%s'. `mesos node list` and "
            "`mesos group status` have their names. An unreachable agent does not count",
            word);
    int r = node_search_end(&search, err);
    if (r == 0)
        add_names(q, name_agent(q, search.found));
    return r;
}

bool agent_is_out(const agent_record *agent)
{
    return (agent->has_deactivated && agent->deactivated) || agent->drain_info != NULL;
}

void inquiry_sort_agents(struct inquiry *q)
{
    for (agent_record **at = q->agents; *at != NULL; at++) {
        agent_record *agent = *at;
        if (names_stop(q, name_agent(q, agent)))
            map_put(&q->stopping, agent->agent_info->id->value, agent);
        else if (agent->active && !agent_is_out(agent))
            map_put(&q->serving, agent->agent_info->id->value, agent);
    }
}

// Takes silent agents out of `serving`. After a power cut, an agent stays active for a while.
void inquiry_drop_silent_agents(struct inquiry *q)
{
    const struct daemon *leader = q->roll->leader;
    int64_t listed = 0;
    JSON_TREE_FOREACH (troubles_of(leader), one) {
        const struct json_tree *id = json_tree_get(one, "values")->first;
        if (!trouble_has(one, "kind", "agent_disconnected") || id == NULL || id->text == NULL)
            continue;
        map_remove(&q->serving, id->text);
        listed++;
    }
    if (leader->troubles == NULL ||
        listed < json_tree_integer(json_tree_get(leader->troubles, "counts"), "agent_disconnected"))
        inquiry_find(q, WEIGHT_UNKNOWN, "instances", "mesos status",
                     "The master has not named all agents that do not answer.");
}
