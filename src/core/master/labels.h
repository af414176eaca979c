// SPDX-License-Identifier: Apache-2.0
//
// The names and labels of nodes. Frameworks and endpoints see both as attributes of an agent:
//
//   the agent's own attributes, without those that a label replaces or hides
//   the labels that operators have given its node
//   NODE_NAME_ATTRIBUTE, in a secure cluster
//
// Labels belong to the node's name (model/node_name.h), so they outlast an agent's id. The registry
// has them as "labels/NAME", and keeps each agent's info as the agent has sent it.

#pragma once

#include "master/records.h"

enum {
    LABELS_PER_NODE_MAX = 64,
    LABEL_KEY_SIZE_MAX = 63,
    LABEL_VALUE_SIZE_MAX = 255,
    LABELED_NODES_MAX = 100 * 1000,
};

// A value of master->labels.
struct node_labels {
    struct arena *arena;
    Mesos__V1__Labels *labels;         // a label without a value hides an agent's own attribute
    Mesos__V1__Attribute **attributes; // one for each label; NULL for a label without a value
};

// These return the name of the agent's node. An unreachable agent's name may be unknown: NULL.
const char *master_node_name(const struct agent *a);
const char *master_unreachable_name(const struct master *m, const struct unreachable_agent *u);

// Sets the labels in `changes` that have a value, and removes the others. Returns 0 if ops->answer
// will get `waiter` once that is durable, or else an HTTP status with a text in `err`.
int master_label_node(struct master *m, const char *node, const Mesos__V1__Labels *changes,
                      void *waiter, struct instant now, struct error *err);
// Drops all labels of the node, so that its agents show their own attributes. Returns as above, or
// 200 if it has none.
int master_unlabel_node(struct master *m, const char *node, void *waiter, struct instant now,
                        struct error *err);

// ---- for the core ----

// Adds the name and the labels to the attributes of `info`, which has its id. Returns what the
// caller must free with mem_free() after `info`, or NULL if `info` stays as it was.
struct labeled *master_labels_apply(const struct master *m, Mesos__V1__AgentInfo *info);
// Returns the info as the agent has sent it. `labeled` may be NULL.
Mesos__V1__AgentInfo master_labels_strip(const Mesos__V1__AgentInfo *info,
                                         const struct labeled *labeled);
// Call before an agent from before the lock gets its owner. Its node is named `machine` from now
// on, so this stores the labels of its host name under that name, unless `machine` has labels.
void master_labels_hand_over(struct master *m, const char *id, const char *machine);
// The same for an agent that registers anew. The shell calls it before it passes that message on,
// unless a machine of the cluster is named `host`.
void master_labels_hand_over_host(struct master *m, const char *host, const char *machine,
                                  struct instant now);
int master_labels_load(struct master *m, const char *node, ProtobufCMessage *message,
                       struct error *err);
void master_labels_free(struct master *m);
