// SPDX-License-Identifier: Apache-2.0
//
// The master's agents at one moment, parsed from its `GET /slaves`. This touches no state of the
// core, so a worker thread may do it. nodes.h keeps the last list.

#pragma once

#include "marathon/agents/room.h"
#include "proto/mesos.pb-c.h"

#define NODE_GPU_TYPE "gpu_type" // the attribute that names the type of an agent's GPUs

enum node_state {
    NODE_ACTIVE,
    NODE_DRAINING,    // its tasks are being ended or moved
    NODE_DRAINED,     // that is done
    NODE_DEACTIVATED, // its tasks run on, but it takes no new ones
    NODE_UNREACHABLE, // also disconnected, or not yet back after a master's failover
    NODE_STATES,
};

struct node_attribute {
    const char *name, *value; // the value as constraints see it
};

// What is reserved for one role, or unreserved. Only what any task of that role may use counts.
struct node_pool {
    const char *role; // "*": unreserved
    struct amounts total, foreign;
};

// A persistent volume, or the resources that are reserved with a volume's or an instance's label.
struct node_volume {
    const char *id;          // NULL: it is no volume
    const char *name, *user; // by its labels; NULL: it has none
    const char *reservation; // likewise: the id of an instance's
    const char *role;
    int64_t size; // MB
    bool is_on_main_disk;
};

struct node {
    struct node_entry *entry; // in the node table; NULL while the list is not adopted
    const char *id, *host;
    const char *name;          // see model/node_name.h
    const char *address;       // its IP address; NULL: not known
    uint16_t port;             // its agent's; 0: not known
    const char *region, *zone; // NULL: none
    enum node_state state;     // by the master; node_state_of also knows the service's drains
    const char *reason;        // for that state; NULL while it is active
    const char *master_state;  // the master's name for that state, if it differs; or NULL
    int64_t since;             // ms: in that state; 0: not known
    bool is_closed;            // an operator has drained or deactivated it
    bool is_disconnected;      // whatever its state; Apache Mesos does not tell
    bool is_lost;              // the master has given it up, so it may never come back
    bool is_busy;              // by the master: something runs there, even if no amount shows it
    bool is_unchecked;         // an offer has shown it since the master's last answer
    unsigned broken_parts;     // a set of enum agent_part
    size_t attribute_count;
    struct node_attribute *attributes;
    struct amounts total;              // all zero: not known
    struct amounts foreign;            // held by other frameworks
    int64_t withheld_gpus;             // the part of `foreign` that is failed GPUs
    struct amounts unlisted;           // the part of `total` that only offers have shown
    const char *ports, *foreign_ports; // like "[31000-32000]"; NULL: not known, or none
    size_t pool_count;
    struct node_pool *pools;
    bool lists_volumes; // the master has told them
    size_t volume_count;
    struct node_volume *volumes;
    // Its maintenance window in ms. An end of 0 stands for none, and NODE_NO_END for an open end.
    int64_t window_start, window_end;
};
#define NODE_NO_END (INT64_MAX / 1000000)

// What a user's own frameworks hold on all agents.
struct node_user {
    const char *name;
    struct amounts held;
};

struct node_list {
    struct arena *arena; // of all its parts
    size_t count;
    struct node *nodes;
    // Machines that are down for maintenance. They have no agent, so no id and no amounts.
    size_t down_count;
    struct node *down;
    size_t user_count;
    struct node_user *users;
    // The master has left this framework out of `foreign`. Apache's does not, nor one whose
    // ACLs hide the framework from its own principal.
    bool is_without_own;
    // Whether the master offers agents with GPUs only to frameworks that ask for them.
    enum { GPU_RULE_UNKNOWN, GPU_RULE_KEPT, GPU_RULE_OPEN } gpu_rule;
};

struct node_list *node_list_new(void);
struct node_list *node_list_free(struct node_list *list); // NULL is fine; returns NULL
// Returns -EINVAL for an unexpected response.
int node_list_read(struct node_list *list, const char *text, size_t size, struct error *err);
bool node_list_has_gpus(const struct node_list *list);
// Apache's master tells `gpu_rule` only at `GET /flags`. An unexpected response changes nothing.
void node_list_read_flags(struct node_list *list, const char *text, size_t size);
// Returns the node's value for a constraint's field, or NULL.
const char *node_value_of(const struct node *node, const char *field);
struct node *node_copy(struct arena *arena, const struct node *node);
// Makes a node of what an offer tells. Its amounts are zero, and it has no entry.
struct node *node_of_offer(struct arena *arena, const Mesos__V1__Offer *offer);
