// SPDX-License-Identifier: Apache-2.0
//
// Finds the work that fills the disk of the work directory. A thread measures each executor's
// sandbox, its persistent volumes, and the files elsewhere on that disk that its processes have
// open for writing. The sums are by app, job or task, so a job array counts as one holder.

#pragma once

#include "agentd/daemon.h"
#include "model/trouble.h"

// Names an executor's work for a trouble, such as "job 17", and its user. Returns false if it has
// had no task.
bool agent_name_work(const struct agent_executor *e, struct arena *arena, const char **ret_work,
                     const char **ret_user);

struct agent_filler;

struct agent_filler *agent_filler_new(struct agent_daemon *daemon);
void agent_filler_free(struct agent_filler *filler);
// Call in each survey, after the disk's own troubles are raised. While the disk is full or nearly
// full, it starts a measurement from time to time, and raises what the last one has found.
void agent_filler_judge(struct agent_filler *filler, struct troubles *set, const char *host,
                        struct instant now);
