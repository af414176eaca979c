// SPDX-License-Identifier: Apache-2.0

#include "masterd/public_agents.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "net/http_origin.h"

// A pid is like "slave(1)@192.0.2.7:5051".
static bool is_node(void *ctx, const char *ip)
{
    const struct master *m = ((const struct master_server *)ctx)->core;
    AUTO_FREE char *part = mem_printf("@%s:", ip);
    MAP_FOREACH (&m->agents, entry)
        if (strstr(((const struct agent *)entry->value)->pid, part) != NULL)
            return true;
    MAP_FOREACH (&m->unreachable, entry) {
        const struct unreachable_agent *u = entry->value;
        if (u->pid != NULL && strstr(u->pid, part) != NULL)
            return true;
    }
    return false;
}

static void walk_peers(void *ctx, void (*visit)(void *ctx, const char *address), void *visit_ctx)
{
    const struct master_server *server = ctx;
    replica_walk_peers(server->replica, visit, visit_ctx);
    MAP_FOREACH (&server->core->recovered, entry)
        visit(visit_ctx, ((const struct recovered_agent *)entry->value)->info->hostname);
    MAP_FOREACH (&server->core->agents, entry) {
        const struct agent *a = entry->value;
        if (a->channel == NULL)
            visit(visit_ctx, a->info->hostname);
    }
}

static enum api_admission admit(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const struct api_route *route = api_route_of(r);
    bool is_login = text_starts_with(route->path, "/mesos.internal.Authenticat");
    if (!is_login && route->action != ACTION_REGISTER_AGENT && route->action != ACTION_AS_FRAMEWORK)
        return API_ADMIT_READS;
    if (!master_require_recovery(server, r)) // only the leader knows the agents
        return API_ADMIT_ANSWERED;
    if (!is_login)
        return API_ADMIT_READS;
    // A login has the master connect to any port of its sender. Behind NAT, that connection would
    // let the sender pass for a process of this machine (http_origin_is_hairpin).
    bool has_logins =
        server->knows_agents || api_router_is_closed(server->router, API_REALM_SCHEDULER);
    return has_logins && !http_origin_is_behind_nat(r) ? API_ADMIT_ANY : API_ADMIT_READS;
}

void master_public_agents_set_trust(struct master_server *server, struct api_trust *trust)
{
    trust->walk_peers = walk_peers;
    trust->is_node = is_node;
    trust->admit = admit;
    trust->ctx = server;
}
