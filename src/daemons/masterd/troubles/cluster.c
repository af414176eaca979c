// SPDX-License-Identifier: Apache-2.0
//
// The troubles of the cluster's identity: a registry that ZooKeeper has lost, and agents of another
// cluster. Those agents leave before they register, so only their requests' headers tell of them.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "masterd/identity.h"
#include "masterd/troubles/shell.h"
#include "model/trouble_machine.h"
#include "replica/follow/master_list.h"

#define MEMORY_NS (LEADER_HOLD_NS + 10 * NS_PER_S) // an agent that still runs has asked again

enum { FOREIGN_AGENTS_MAX = 1000 };

struct foreign_agent {
    char name[ADDRESS_HOST_SIZE];
    char cluster[CLUSTER_ID_SIZE];
    int64_t heard_at; // monotonic
};

void master_troubles_meet_agent(struct master_server *server, struct http_request *r)
{
    struct map *agents = &server->troubles->foreign_agents;
    const char *name = http_get_header(r, AGENT_HEADER);
    const struct cluster_claim own = cluster_claim_parse(http_get_header(r, CLUSTER_HEADER));
    if (name == NULL || name[0] == '\0' || strchr(name, ' ') != NULL || !server->recovered)
        return;
    struct foreign_agent agent = {.heard_at = env_now(server->env).mono};
    text_format(agent.name, sizeof(agent.name), "%s", name);
    memcpy(agent.cluster, own.id, sizeof(agent.cluster));
    if (!cluster_id_is_valid(own.id) || !cluster_is_foreign(own.id, &server->claim))
        return;
    master_identity_hear_agent(server, own.id);
    if (agents->count < FOREIGN_AGENTS_MAX || map_has(agents, agent.name))
        mem_free(map_put(agents, agent.name, mem_dup(&agent, sizeof(agent))));
}

void troubles_cluster_judge(struct master_troubles *t, struct instant now)
{
    const struct cluster_claim *claim = &t->server->claim;
    char time[TROUBLE_TIME_SIZE];
    if (claim->lost_at != 0) {
        const struct trouble trouble = {TROUBLE_REGISTRY_LOST, "cluster",
                                        .values = {trouble_time_text(claim->lost_at, time)}};
        troubles_raise(t->set, &trouble, now);
    }
    MAP_FOREACH (&t->foreign_agents, entry) {
        const struct foreign_agent *agent = entry->value;
        const struct trouble trouble = {TROUBLE_AGENT_OF_OTHER_CLUSTER, agent->name,
                                        .values = {agent->cluster, claim->id}};
        if (now.mono - agent->heard_at < MEMORY_NS && cluster_is_foreign(agent->cluster, claim))
            troubles_raise(t->set, &trouble, now);
        else
            mem_free(map_remove(&t->foreign_agents, entry->key));
    }
}

void troubles_cluster_free(struct master_troubles *t)
{
    MAP_FOREACH (&t->foreign_agents, entry)
        mem_free(entry->value);
    map_free(&t->foreign_agents);
}
