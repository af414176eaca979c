// SPDX-License-Identifier: Apache-2.0
//
// The environments of other processes.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/variables.h"

// Returns the environment that the process was started with, or NULL if it cannot be read.
char **process_read_variables(pid_t pid, struct arena *arena);
// Whether the process's environment has `text` ("NAME=value"), or with `is_start` a variable that
// begins with it. False if the environment cannot be read.
bool process_has_variable(pid_t pid, const char *text, bool is_start);
