// SPDX-License-Identifier: Apache-2.0
//
// The processes of a command task, as the program that runs it sees them. That is a subreaper, so
// every process that the task leaves behind becomes its child: "all descendants" is then all that
// the task has.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/error.h"

// Makes this process a subreaper: orphans of its descendants become its children.
int task_process_adopt_orphans(struct error *err);

// Reaps all ended children except those in `keep`, whose status someone else waits for.
void task_process_reap_orphans(const pid_t *keep, size_t count);

// True while this process has any child, ended or not.
bool task_process_has_children(void);

// Sends `signal` to every living descendant, and returns how many got it. No script sees a child
// end by SIGTERM or SIGKILL before it has the signal itself. That may take a second. *ret_refused
// (may be NULL) counts those that belong to other users, as with sudo.
unsigned task_process_signal_all(int signal, unsigned *ret_refused);

// The same with SIGTERM, where `leader` leads the session of a terminal. Its end would bring the
// others SIGHUP. So if the signal would end it, it stays stopped until task_process_release().
void task_process_terminate_holding(pid_t leader);

// Lets `leader` go on, unless other descendants live. False: call it again later.
bool task_process_release(pid_t leader);
