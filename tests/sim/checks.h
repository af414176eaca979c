// SPDX-License-Identifier: Apache-2.0
//
// What must come about once the world is calm. Each waits for its condition as long as its bound
// allows, and fails by saying what is missing.

#pragma once

#include "sim/sim.h"

#define SIM_BEGIN_NS (1000 * NS_PER_S)
#define SIM_BEGIN_WALL_NS (1700000000 * NS_PER_S)

// Returns NULL when it holds, or says what it lacks.
typedef const char *condition_fn(struct sim *sim);

void checks_wait_for(struct sim *sim, condition_fn *condition, int64_t bound_ns, const char *what);
// All agents are active, agree with their master, and have no reservation.
const char *checks_lack_agents(struct sim *sim);

void checks_calm(struct sim *sim);
void checks_drain(struct sim *sim);
void checks_leave(struct sim *sim);
