// SPDX-License-Identifier: Apache-2.0
//
// Decides whose clock is wrong. Agents and standbys are compared with the leader. If most of them
// differ from the leader by the same time, the leader's clock is the wrong one.

#pragma once

#include "master/master.h"
#include "model/trouble.h"

struct master_clock {
    const char *name;
    int64_t apart_ns; // this clock minus the leader's
};

// Takes an agent's report of TROUBLE_CLOCKS_APART. It counts until the agent is forgotten.
void master_clocks_note(struct master *m, const char *agent_id, const struct trouble *report);
void master_clocks_forget(struct master *m, const char *agent_id);

// Raises the troubles of all clocks, in a survey. `standbys` has those that have told their time.
// Their troubles wait for `wait_ns`.
void master_clocks_judge(struct master *m, const char *leader, const struct master_clock *standbys,
                         size_t standby_count, int64_t wait_ns, struct instant now);
