// SPDX-License-Identifier: Apache-2.0
//
// Finds agents that do not answer, long before they are marked unreachable, and tells each
// mesos-marathon. Nothing is stored, and no task changes its state.
//
//   NONE ──no answer in time──> AWAITED ──unless held──> PRESUMED_DEAD
//     ^────────── any message ─────┴──────────────────────────┘
//
// An agent that is presumed dead gets no offers, and the service starts stand-ins for its stateless
// instances. A master without a service behaves as Mesos does, unless it has
// --agent_silence_timeout.
//
// If most agents are late, the fault is probably the master's. It then presumes no agent dead, for
// as long as agents keep returning. A new leader begins with such a hold. All times are on the
// listening clock, which stops while the master is behind with its input.

#pragma once

#include "master/records.h"

// Starts the checks, unless they are running or nobody needs them.
void master_silence_watch(struct master *m);
// Call when the registry has been loaded.
void master_silence_note_recovery(struct master *m);
// Sends the present list to a framework that has just subscribed, if it is a mesos-marathon.
void master_silence_note_subscriber(struct framework *f);
// Returns the time between two pings of one agent.
int64_t master_ping_interval_ns(const struct master *m);
// Returns whether most agents are late, and enough time has passed to say so.
bool master_doubts_itself(const struct master *m);
