// SPDX-License-Identifier: Apache-2.0
//
// Partitions: named sets of nodes, and who may use them (docs/reference/partitions.md).
//
// A partition is *defined* if an admin has stored settings for it. It then has the nodes that it
// lists, and the nodes whose label `partition` names it. A node is *restricted* if it belongs in
// that way to a partition with users. An undefined partition has only the unrestricted nodes with
// its label, and "batch" has all unrestricted nodes until it gets a list.
//
// So the nodes of a run depend on its partition alone. batch/jobs/run_partition.h checks its user.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/definition/spec.h"
#include "marathon/state/stored.h"

#define PARTITION_BATCH "batch"
#define PARTITION_LABEL "partition" // of a node
#define PARTITION_ALL_NODES "ALL"

struct partition {
    struct arena *arena; // of `given` and the name
    const char *name;
    Marathon__QueuePartition *given;
    struct map nodes, users; // the names in `given`; the queue adds the members of groups
};

// What decides a node's partitions. An offer tells that too.
struct partition_node {
    const char *name, *host;
    const char *label; // NULL: none
};

void partitions_begin(struct marathon *m);
void partitions_free(struct marathon *m);
extern const struct stored_kind stored_partition;

// Replaces or adds the partition, with a copy of `given`. With NULL it deletes it.
void partition_define(struct marathon *m, const char *name, const Marathon__QueuePartition *given);
const struct map *partitions_defined(const struct marathon *m); // name -> struct partition
const char *partitions_default(const struct marathon *m);
bool partitions_restrict(const struct marathon *m); // some partition has users
bool partition_admits(const struct partition *partition, const char *user);
// An undefined "batch" exists only while it is the default. Others exist by the known labels.
bool partition_exists(const struct marathon *m, const char *name);
// Returns the names of all that exist, the default first. The list ends with NULL.
const char **partitions_list(const struct marathon *m, struct arena *arena);

struct partition_node partition_node_of(const struct node *node);
// Returns whether the node is in any of these partitions, which commas separate.
bool partitions_have(const struct marathon *m, const char *names,
                     const struct partition_node *node);
// Returns whether the apps, cron jobs and frameworks of that user may use the node. A `user` of
// NULL stands for a user whom no partition lists.
bool partitions_open_to(const struct marathon *m, const char *user,
                        const struct partition_node *node);
// Returns false if all nodes suit the spec, so that partitions_allow need not be asked.
bool partitions_matter(const struct marathon *m, const struct spec *spec);
bool partitions_allow(const struct marathon *m, const struct spec *spec,
                      const struct partition_node *node);

void partition_put(const struct marathon *m, const char *name, struct json_writer *w); // members
// Writes the member "partitions": those of `names`, from partitions_list, that have the node.
void partitions_put_of_node(const struct marathon *m, const char **names, const struct node *node,
                            struct json_writer *w);
