// SPDX-License-Identifier: Apache-2.0
//
// The nodes of a cluster. Everything is in the command's arena.

#pragma once

#include "model/node_name.h"
#include "remote/remote.h"

enum agent_presence { AGENT_IS_REGISTERED, AGENT_IS_AWAITED, AGENT_IS_UNREACHABLE };

struct node_agent {
    struct node_agent *next;
    enum agent_presence presence;
    const struct json_tree *json; // as the master's /slaves has it
    const char *id;
};

struct cli_node {
    const char *name;
    const char *hostname, *address; // NULL: not known
    struct node_agent *agents;      // the registered agents come first; NULL: it has none
    size_t agent_count;
    bool has_joined;                 // an agent of it has a name from a secure cluster
    const struct json_tree *machine; // in a secure cluster, as /meseta/machines has it; or NULL
    const struct json_tree *down;    // its MachineID while it is down for maintenance; or NULL
    const struct json_tree *labels;  // that the master has stored; a null value if there are none
};
#define NODE_AGENTS_FOREACH(node, agent)                                                           \
    for (const struct node_agent *agent = (node)->agents; agent != NULL; agent = agent->next)

struct cli_nodes {
    struct cli_node **items; // sorted by name
    size_t count;
    // Only admins learn all machines. For others, this has the master's refusal.
    struct error machines_error;
};

int cli_node_get_json(struct cli *cli, const char *target, struct json_tree **ret_json,
                      struct error *err); // of the master
int cli_nodes_get(struct cli *cli, struct cli_nodes *ret_nodes, struct error *err);
// Returns CLI_ERROR_NOT_FOUND or CLI_ERROR_AMBIGUOUS unless exactly one node fits best.
int cli_nodes_find(const struct cli_nodes *nodes, const char *word,
                   const struct cli_node **ret_node, struct error *err);
int cli_node_find(struct cli *cli, const char *word, const struct cli_node **ret_node,
                  struct error *err);
const char *cli_node_state(const struct cli_node *node);
bool cli_node_is_master(const struct cli_node *node);
bool node_agent_is_connected(const struct node_agent *agent);
// The ids of the persistent volumes that the master knows on it, as an array of texts.
struct json_tree *cli_node_volumes(struct cli *cli, const struct cli_node *node);
