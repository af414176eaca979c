// SPDX-License-Identifier: Apache-2.0
//
// What mesos-containerizer tells mesos-executor of a task that it has started (contain_task.c).

#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

struct handover {
    Mesos__V1__TaskInfo *task; // NULL: nothing was handed over
    pid_t pid;                 // a child of this process
    int status;                // as waitpid gave it; -1: it has not been reaped
    int64_t began;             // monotonic
};

// Takes the last argument off the list if it is a handover, and reads the task into the arena.
int handover_read(int *argc, char **argv, struct arena *arena, struct handover *ret,
                  struct error *err);
