// SPDX-License-Identifier: Apache-2.0
//
// The process that stays root. It passes signals on to the daemon, and ends as the daemon does.

#pragma once

#include <sys/types.h>

// fork(). From then on, the parent's signals wait for parent_stay.
pid_t parent_fork(void);
// Returns only if the daemon is to start again. The caller then executes the program anew.
void parent_stay(pid_t daemon, char **argv);
