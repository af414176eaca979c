// SPDX-License-Identifier: Apache-2.0
//
// The environments, ages and children of other processes.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/variables.h"

// Returns the environment that the process was started with, or NULL if it cannot be read.
char **process_read_variables(pid_t pid, struct arena *arena);
// Whether the process's environment has `text` ("NAME=value"), or with `is_start` a variable that
// begins with it. False if the environment cannot be read.
bool process_has_variable(pid_t pid, const char *text, bool is_start);

// Writes a text that no other process with that pid has, not even after a reboot. It begins with
// the clock ticks from the boot to the process's start. False: the process has ended.
enum { PROCESS_BIRTH_SIZE = 64 };
bool process_find_birth(pid_t pid, char ret_birth[PROCESS_BIRTH_SIZE]);
// Lists up to `room` children of the process, oldest first. Returns their number.
size_t process_list_children(pid_t pid, pid_t *ret_children, size_t room);
