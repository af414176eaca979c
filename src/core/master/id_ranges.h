// SPDX-License-Identifier: Apache-2.0
//
// The owners' ranges of ids (model/id_range.h). An owner is the name of a task's user.
//
// An owner gets her range with her first launch that has OciInfo. The registry has it as
// "ids/FIRST_ID", and no entry is ever removed, since files on the nodes have these ids. If
// --oci_ids no longer contains her range, she gets another range, and the former stays reserved.
//
// A restore may lose ranges. Agents bring back those that they have used. Until then, the hash of
// her name leads an owner to the same range again, unless that range was taken at first.
//
// No agent hears of a range before it is durable. Until then the master holds back the launch, and
// all later messages to that agent, so that their order stays.

#pragma once

#include "master/records.h"
#include "model/id_range.h"

struct id_range {
    uint32_t first_id;
    uint64_t number; // grows with each range; 0: it is only reserved
    char owner[];
};

struct id_ranges {
    struct id_area area;
    struct map by_first_id; // as text -> struct id_range; owns them
    struct map by_owner;    // -> her newest range within the area
    uint64_t newest_number, durable_number;
    struct map outboxes; // agent id -> struct outbox, while its messages are held back
};

struct id_ranges *master_ids_new(const char *area);
void master_ids_free(struct id_ranges *ids);
int master_ids_load(struct master *m, const char *name, ProtobufCMessage *message,
                    struct error *err);

// Stores those of an admitted agent's ranges that the registry lacks.
void master_ids_learn(const struct agent *a, const Meseta__Link__AgentDescription *description);
// Returns NULL if the owner has no range yet.
const struct id_range *master_ids_find(const struct master *m, const char *owner);

// The ranges of one launch.
struct launch_ranges {
    Meseta__Link__IdRange **all; // in the scratch arena
    size_t count;
    uint64_t newest_number;
};

// Writes `first_id` into each OciInfo of the tasks and of `executor`, which may be NULL. Returns
// NULL, or why the launch is refused.
const char *master_ids_assign(struct framework *f, const struct agent *a,
                              Mesos__V1__TaskInfo *const *tasks, size_t task_count,
                              Mesos__V1__ExecutorInfo *executor, struct launch_ranges *ret_ranges);
// Sends a launch, as soon as its ranges are durable.
void master_ids_send_launch(struct agent *a, const struct launch_ranges *ranges,
                            Meseta__Link__ToAgent *message);
// Sends an operation likewise. A project has no ids but those of its range, so a node gets that
// range with the project's volume.
void master_ids_send_operation(struct agent *a, Meseta__Link__ToAgent *message);

// Returns whether the message is held back, and will be sent later.
bool master_ids_hold_message(struct agent *a, const Meseta__Link__ToAgent *message);
// The agent's channel has ended. Its held messages are lost, like those that were on their way.
void master_ids_drop_messages(struct agent *a);
