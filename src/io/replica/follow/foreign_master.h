// SPDX-License-Identifier: Apache-2.0
//
// The warning of an agent or scheduler that has met the leader of another cluster.

#pragma once

#include <stdint.h>

#include "env/env.h"
#include "model/cluster_id.h"
#include "net/address.h"

struct foreign_warning {
    const char *who;     // "agent"
    const char *to_move; // "restart the agent with --cluster_id="; the id follows. NULL: see below
    char last[CLUSTER_ID_SIZE];
    int64_t logged_at; // monotonic
};

// Logs the two ids and the ways out, at most once a minute for one cluster. Without `to_move`, a
// restart moves the program.
void foreign_warning_log(struct foreign_warning *warning, struct env *env,
                         const struct address *master, const char *own,
                         const struct cluster_claim *claim);
