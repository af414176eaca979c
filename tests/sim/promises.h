// SPDX-License-Identifier: Apache-2.0
//
// Checks that accepted kills and teardowns reach their agents, whichever master leads by then. An
// agent that is admitted with a task that was ordered to end must get that order at once.

#pragma once

#include "base/map.h"
#include "proto/link.pb-c.h"
#include "proto/scheduler.pb-c.h"

struct sim;
struct master_host;

// The keys are "FRAMEWORK/TASK" for a kill, and "FRAMEWORK/" for a teardown.
struct promises {
    struct map durable;   // every later master must keep them
    struct map forgotten; // ids of agents that a master did not know; their orders were dropped
    struct map launched;  // key of a kill -> id of the agent of the last launch, with restores only
};

// Call it before the core gets the call. Returns the key of what a 202 would promise, or NULL.
const char *promises_of_call(struct master_host *host, const Mesos__V1__Scheduler__Call *call);
void promises_give(struct master_host *host, const char *key);
// A framework may subscribe again once its teardown is over.
void promises_framework_subscribed(struct master_host *host, const char *framework_id);
// A restored framework may use a task's id again. A kill applies only to the last task of that id.
void promises_task_launched(struct master_host *host, const char *framework_id, const char *id,
                            const char *agent_id);
// Call it before the core gets the report.
void promises_agent_reports(struct master_host *host,
                            const Meseta__Link__ToMaster__Reregister *report);
void promises_agent_admitted(struct master_host *host,
                             const Meseta__Link__ToMaster__Reregister *report);
void promises_to_agent(struct master_host *host, const Meseta__Link__ToAgent *message);
// Call it after each input of the core.
void promises_check(struct master_host *host);
void promises_forget_master(struct master_host *host);
// Also for a registry that has lost its data.
void promises_free(struct sim *sim);
