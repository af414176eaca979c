// SPDX-License-Identifier: Apache-2.0
//
// Watches the GPUs that gpu/nvidia has found: their health, and how tasks use them. All functions
// accept NULL, which stands for an agent that watches no GPU.

#pragma once

#include "agentd/daemon.h"
#include "model/trouble.h"

int agent_gpus_check_flags(const struct agent_flags *flags, struct error *err);
struct agent_gpus *agent_gpus_new(struct agent_daemon *daemon); // after the recovery
void agent_gpus_free(struct agent_gpus *g);

// Call these two with each message from the master, and before each message to the master.
void agent_gpus_hear(struct agent_gpus *g, const Meseta__Link__ToAgent *message);
void agent_gpus_precede(struct agent_gpus *g, const Meseta__Link__ToMaster *message);
// Appends the line for the list of broken parts, if any GPU must be withheld.
void agent_gpus_put_withheld(const struct agent_gpus *g, struct buf *list);
// The container's task has ended. Adds the use of its GPUs. After a failure, they are checked
// before the next task gets them.
void agent_gpus_note_end(struct agent_gpus *g, const char *container_id, bool has_failed,
                         struct task_use *use);

// ---- gpus_show.c ----
void agent_gpus_judge(const struct agent_gpus *g, struct troubles *set, const char *host,
                      struct instant now);
void agent_gpus_put_prometheus(const struct agent_gpus *g, struct buf *out);
