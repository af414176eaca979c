// SPDX-License-Identifier: Apache-2.0
//
// Turns a CommandInfo into a file, arguments and an environment to spawn. Tasks and checks use it.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "env/env.h"
#include "proto/mesos.pb-c.h"

// Returns this process's environment for a task, without the executor's token and its other private
// variables. The strings are not copied. The caller frees the array with mem_free.
char **command_inherited(void);
// Returns `base` ("NAME=value", NULL-terminated), overridden by the command's variables and then by
// `last` (or NULL). The result is in the arena. The command's secret variables are skipped.
char **command_environment(char *const *base, const Mesos__V1__CommandInfo *command,
                           const char *last, struct arena *arena);

// Returns the environment of a command task, in the arena: the executor's `variables` without its
// private ones, then the command's, then the task's role.
char **command_task_environment(char *const *variables, const Mesos__V1__TaskInfo *task,
                                struct arena *arena);

// Fills in `file`, `arguments` and `environment` of the order, in the arena. A program without a
// slash is searched for in the environment's PATH. Fails with -ENOENT or -EACCES.
int command_prepare(const Mesos__V1__CommandInfo *command, char **environment, struct arena *arena,
                    struct env_spawn *order, struct error *err);

// Finds a program's absolute path. A `name` with a slash is resolved against the working directory.
// Any other is searched for in `path` (NULL: /usr/local/bin and so on). The caller frees the result
// with mem_free. Fails with -ENOENT or -EACCES.
int command_find_program(const char *name, const char *path, char **ret_file, struct error *err);
