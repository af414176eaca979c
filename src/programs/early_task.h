// SPDX-License-Identifier: Apache-2.0
//
// What mesos-containerizer tells mesos-executor of a task that it has started (contain_task.c).

#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

struct early_task {
    Mesos__V1__TaskInfo *task; // NULL: no task has begun
    pid_t pid;                 // a child of this process
    int status;                // as waitpid gave it; -1: it has not been reaped
    int64_t began;             // monotonic
};

// If the last argument describes such a task, removes it, and reads the task into the arena.
int early_task_read(int *argc, char **argv, struct arena *arena, struct early_task *ret,
                    struct error *err);
