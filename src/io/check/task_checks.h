// SPDX-License-Identifier: Apache-2.0
//
// Runs the check and the health check of one task, and puts their results into its status updates.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "check/check.h"
#include "env/env.h"
#include "proto/mesos.pb-c.h"

struct task_checks;

struct task_checks_callbacks {
    // Asks to send `status`: the task's latest update, with a check's new result.
    void (*on_update)(void *ctx, const Mesos__V1__TaskStatus *status);
    // The health check has failed too often. Follows on_update.
    void (*on_unhealthy)(void *ctx);
    // Runs command checks, with the same ctx. NULL: they run as children of this process.
    const struct check_command_ops *command_ops;
};

// Returns NULL if the task has no check of either sort. The task and `launcher_dir` must outlive
// the result.
struct task_checks *task_checks_new(struct env *env, const Mesos__V1__TaskInfo *task,
                                    const char *launcher_dir,
                                    const struct task_checks_callbacks *callbacks, void *ctx);
struct task_checks *task_checks_free(struct task_checks *checks); // NULL is fine; returns NULL

// Call for each update that the executor builds itself. Adds an empty check status, and keeps a
// copy as the latest update. The added status is valid until the next call.
void task_checks_complete(struct task_checks *checks, Mesos__V1__TaskStatus *status);

// Makes network probes run in the network namespace of `pid`. Call it before task_checks_start.
void task_checks_look_from(struct task_checks *checks, pid_t pid);
// Starts probing. Call it when the task runs, after task_checks_complete. This and the functions
// below accept NULL.
void task_checks_start(struct task_checks *checks);
// Pausing kills running probes, and stops probes and callbacks. Resuming probes at once.
void task_checks_pause(struct task_checks *checks);
void task_checks_resume(struct task_checks *checks);
// Stops probing for good: task_checks_resume then does nothing.
void task_checks_stop(struct task_checks *checks);

enum { TASK_CHECKS_PIDS_MAX = 2 };
// Lists the child processes of running probes. Returns their number.
size_t task_checks_pids(const struct task_checks *checks, pid_t ret_pids[TASK_CHECKS_PIDS_MAX]);
