// SPDX-License-Identifier: Apache-2.0
//
// Decides when a server begins a TLS handshake. After a failover, thousands of nodes connect at
// once, and each gives up after some seconds. A server that took them in order would soon work only
// for clients that are about to leave. So:
//
//   - A handshake that has begun is finished first. Its further steps do not wait here.
//   - A new handshake begins only while the threads have little to do, and the newest goes first.
//   - A new handshake also waits while many clients have yet to reply, each for a limited time.
//   - A waiting handshake has no TLS session, so a client that leaves has cost next to nothing.
//
// Each thread with a loop has one queue for all its servers.

#pragma once

#include "env/env.h"

struct handshake_entry {
    // Call list_init on both links first.
    struct list link;       // linked while the handshake waits to begin
    struct list reply_link; // linked while the client's reply is awaited
    int64_t reply_due;      // from this monotonic time on, the entry delays no other handshake
    void (*begin)(struct handshake_entry *entry);
};

// Calls `begin` once, at the end of this turn or of a later turn.
void handshake_queue_add(struct env *env, struct handshake_entry *entry);
// Does nothing if the entry does not wait.
void handshake_queue_remove(struct handshake_entry *entry);

// Count the servers' steps that the threads have been given. A cancelled step is finished too.
void handshake_queue_step_started(struct env *env);
void handshake_queue_step_finished(void);

// The server has sent its part of the handshake. Such a session is large, so few may wait for their
// clients at a time. handshake_queue_remove ends the wait.
void handshake_queue_await_reply(struct env *env, struct handshake_entry *entry);
