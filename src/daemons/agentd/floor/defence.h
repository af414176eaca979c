// SPDX-License-Identifier: Apache-2.0
//
// Defends the floor of the work directory's disk, by the rules of agent/floor.h.

#pragma once

#include "agentd/daemon.h"
#include "model/trouble.h"

struct agent_defence *agent_defence_new(struct agent_daemon *daemon);
void agent_defence_free(struct agent_defence *defence); // NULL is fine
// Takes a look at the disk. Returns the time until the next one is due.
int64_t agent_defence_look(struct agent_defence *defence, const struct statvfs *fs);
// Fails if the executor's work was stopped for filling the disk, and that room has not come back.
int agent_defence_check_launch(const struct agent_defence *defence, const char *container_id,
                               struct error *err);
// Call in each survey, after the disk's own troubles are raised.
void agent_defence_judge(struct agent_defence *defence, struct troubles *set, const char *host,
                         struct instant now);
