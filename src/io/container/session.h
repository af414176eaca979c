// SPDX-License-Identifier: Apache-2.0
//
// Containers without cgroups: the processes of a session, found by walking /proc. Whatever the
// container's supervisor started belongs to it, and all descends from it while it lives. When it
// was killed, what is left is found as a member of a session that was seen among its descendants,
// or because its environment names the container's sandbox (MESOS_SANDBOX). A supervisor that ended
// by itself left nothing (ORDER_RUN_GONE), and nobody looks.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "proto/mesos.pb-c.h"

struct session;

// `leader` lives, and adopts what loses its parent (PR_SET_CHILD_SUBREAPER); 0: it has ended, and
// nothing is known but `sandbox`, which is the container's alone, or NULL.
struct session *session_new(pid_t leader, const char *sandbox);
struct session *session_free(struct session *session); // NULL is fine; returns NULL
// The leader was reaped: its number means something only as the number of its session from now on.
void session_leader_gone(struct session *session);

// One step: stops what it finds until nothing new turns up, then kills it. 0: nothing is alive, and
// nothing was started by what ended meanwhile.
// 1: call again a little later.
int session_take_down(struct session *session, struct error *err);

// Adds the resident memory and the cpu time of a process; each only when asked for.
void session_add_usage(pid_t pid, bool cpu, bool memory, Mesos__V1__ResourceStatistics *statistics);

// The same for all members.
int session_usage(struct session *session, bool cpu, bool memory,
                  Mesos__V1__ResourceStatistics *statistics, struct error *err);
