// SPDX-License-Identifier: Apache-2.0
//
// Tells a bad agent from a bad program, and keeps work away from the agent.
// docs/admin/quarantine.md has the rules as users see them.
//
// A failure alone proves nothing about its agent. So an agent is quarantined only while there is a
// *witness*: another agent on which the work succeeds. A program that fails everywhere has none,
// nor has a cluster of one agent. Work that an agent cannot start needs no witness: it loses
// nothing by waiting. Without a witness, other jobs are only slowed (quarantine_pace.c).
//
// Quarantines are stored. A new leader learns all else again from the next failures.

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/state/rest.h"
#include "marathon/state/stored.h"

// A retry waits this long for another agent than the one that has failed it.
#define QUARANTINE_PATIENCE_MS 60000
// Retries without a limit end after so many launches in a row that could not be started.
#define QUARANTINE_ENDLESS_STARTS_MAX 30

extern const struct stored_kind stored_rests;

void quarantine_begin(struct marathon *m);
void quarantine_free(struct marathon *m);

// Returns whether to give up on a task whose outcome has `is_unstartable`. `count` is the number of
// such outcomes in a row, with this one. Call it after status_note_end.
bool quarantine_is_hopeless(const struct instance *i, unsigned count);
// Returns whether no other agent has failed to start the instance's work, and there may be a better
// one than its own. Call it at the launch.
bool quarantine_is_alone(const struct instance *i);
// Returns the name of a node that has failed to start the work, or NULL.
const char *quarantine_find_failed_node(const struct marathon *m, const char *app_id);
// Returns whether a bad agent could be the cause of that end.
bool quarantine_suspects(const struct instance *i, const Mesos__V1__TaskStatus *status);
// Makes the instance SCHEDULED again, and has its next task avoid the agent of this one.
void quarantine_start_elsewhere(struct instance *i);
void quarantine_forget_agent(struct marathon *m, const char *agent_id); // the master has lost it
void quarantine_forget_work(struct marathon *m, const char *app_id);    // it has ended
// Lets work that was given up begin afresh. `cannot_start`: its owner has given it up.
void quarantine_note_requeue(struct marathon *m, const char *app_id, bool cannot_start);

// ---- quarantine_show.c ----
// Adds to the map: agent id -> a description of one of its quarantines, in `arena`.
void quarantine_describe(const struct rest_call *c, struct arena *arena, struct map *texts);
void rest_rests(struct rest_call *c); // /v2/rests

// ---- quarantine_troubles.c ----
struct findings;
bool quarantine_find_troubles(struct findings *f); // a findings_fn
