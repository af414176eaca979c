// SPDX-License-Identifier: Apache-2.0
//
// What /proc tells of a process beyond its number, which may have gone to another one.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

// Whether its environment has the variable `text` ("NAME=value"); with `is_start`, one that begins
// so. False when it cannot be read.
bool process_has_variable(pid_t pid, const char *text, bool is_start);
