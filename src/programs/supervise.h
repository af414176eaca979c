// SPDX-License-Identifier: Apache-2.0
//
// The supervisor: a parent process that stays with a container. The agent's child forks. The new
// process becomes the container; the old one waits for it, and writes down its exit status for a
// later agent. The supervisor adopts the container's orphans, and kills them when the container's
// process has ended. It keeps the agent's user, out of the container's reach, and holds the lock on
// the run file while it lives. It exits with the same status as the container. It also copies
// the container's output to the sandbox (output_copy.h), so logs need no running agent.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "container/order.h"

struct supervision {
    bool ends_with_agent; // kill the container when the agent's process ends
    // The pid namespace for the new process. A path: join that one. "": make a new one, with an
    // init process that reaps orphans. NULL: stay in the current one.
    const char *processes;
    bool is_first; // the new process is process 1 of its new namespace, so there is no init
    bool has_task; // the order has an early task
};
// Forks, and returns only in the child, with its parent's pid. Both functions exit on failure
// (contain.h).
pid_t supervise_fork(const struct supervision *how);
// Makes this process die with the supervisor. Call it after the last change of user, which clears
// the setting.
void supervise_bind(pid_t supervisor);
// In the child, before the change of user: writes to the run file that an early task may begin.
// False: that failed, so it must not.
bool supervise_announce_task(void);
// After that: says what has become of the task. The supervisor writes it when the child has ended.
void supervise_note_task(enum order_task_state state, int64_t cpu_us, int64_t memory_kib);
