// SPDX-License-Identifier: Apache-2.0
//
// The processes of a command task, as the program that runs it sees them. That is a subreaper, so
// every process that the task leaves behind becomes its child: "all descendants" is then all that
// the task has.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"

// Makes this process a subreaper: orphans of its descendants become its children.
int task_process_adopt_orphans(struct error *err);

// Reaps all ended children except those in `keep`, whose status someone else waits for.
void task_process_reap_orphans(const pid_t *keep, size_t count);

// True while this process has any child, ended or not.
bool task_process_has_children(void);

struct task_process_use {
    int64_t cpu_ms;      // with that of the children that they have reaped
    int64_t mem_kib;     // resident now, summed
    int64_t max_mem_kib; // the highest peak of any of them
};

// Measures the descendants that have not been reaped.
struct task_process_use task_process_measure(void);

// Sends `signal` to every living descendant, and returns how many got it. No script sees a child
// end by SIGTERM or SIGKILL before it has the signal itself. That may take a second. *ret_refused
// (may be NULL) counts those that belong to other users, as with sudo.
unsigned task_process_signal_all(int signal, unsigned *ret_refused);

struct task_process_member {
    pid_t pid, parent, group;
    bool is_timeout; // the program of that name
};

// Returns the number of living descendants. Each comes after its parent. The caller frees them.
size_t task_process_list(struct task_process_member **ret_members);

// Like task_process_signal_all with SIGTERM, but those that `spares` chooses get no signal at all.
typedef bool task_process_filter(const void *context, const struct task_process_member *one);
void task_process_terminate_except(task_process_filter *spares, const void *context);

// Kills all processes of the session that a child leads, in any group, and their descendants.
void task_process_kill_session(pid_t leader);

// A process that stays stopped until others have ended. The caller frees `awaited`.
struct task_hold {
    pid_t leader;
    pid_t *awaited;
    size_t count;
};

// Sends SIGTERM to every living descendant. `leader` leads the session of a terminal, so its end
// brings the others SIGHUP. True: the signal would end it, and it is held.
bool task_process_terminate_holding(pid_t leader, struct task_hold *ret);

// Lets the leader go on if the awaited processes have ended. False: call it again later.
bool task_process_release(struct task_hold *hold);
