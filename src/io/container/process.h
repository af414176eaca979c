// SPDX-License-Identifier: Apache-2.0
//
// Environments: NULL-terminated lists of "NAME=value". NULL counts as an empty list.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/arena.h"

size_t variables_count(char *const *variables);
// Returns the value of a variable, or NULL.
const char *variables_get(char *const *variables, const char *name);
// Returns a new list: `base`, with each variable of `over` replacing the one of its name or added
// at the end. The strings are not copied.
char **variables_merge(struct arena *arena, char *const *base, char *const *over);

// Whether the process's environment has `text` ("NAME=value"), or with `is_start` a variable that
// begins with it. False if the environment cannot be read.
bool process_has_variable(pid_t pid, const char *text, bool is_start);
