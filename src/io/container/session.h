// SPDX-License-Identifier: Apache-2.0
//
// Finds the processes of a container without cgroups by walking /proc. While the supervisor lives,
// they all descend from it. If it was killed, they are found by the sessions seen among its
// descendants, or by the sandbox in their MESOS_SANDBOX. A supervisor that exits by itself leaves
// nothing behind (ORDER_RUN_GONE), so no scan is needed.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "proto/mesos.pb-c.h"

struct env;
struct session;

// `leader` is the living supervisor, a subreaper, or 0 if it has ended. `sandbox` must be unique to
// the container, or NULL.
struct session *session_new(pid_t leader, const char *sandbox);
struct session *session_free(struct session *session); // NULL is fine; returns NULL
// The leader has been reaped, so its pid is now only valid as a session id.
void session_leader_gone(struct session *session);

// Stops all members until no new ones appear, then kills them. 0: no process is left. 1: call it
// again a little later. It reads other processes' environments, which may block.
int session_take_down(struct session *session, struct error *err);
// The same for a running loop: a thread reads the environments.
int session_take_down_step(struct session *session, struct env *env, struct error *err);

// Adds a process's CPU time if `cpu`, and its resident memory if `memory`.
void session_add_usage(pid_t pid, bool cpu, bool memory, Mesos__V1__ResourceStatistics *statistics);

// The usage of all members of a session.
struct session_usage {
    pid_t leader;
    bool leader_gone;
    uint64_t start_ticks;
    // The result.
    size_t process_count;
    uint64_t user_ticks, system_ticks, rss_pages;
};
struct session_usage session_ask_usage(const struct session *session);
// Fills in the results with one walk of /proc. It blocks, and is safe on any thread.
void session_measure_all(struct session_usage *usages, size_t count);
void session_keep_usage(struct session *session, const struct session_usage *usage);
// Like session_add_usage, for the result that was kept last.
void session_add_kept_usage(const struct session *session, bool cpu, bool memory,
                            Mesos__V1__ResourceStatistics *statistics);
