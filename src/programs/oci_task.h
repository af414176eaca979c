// SPDX-License-Identifier: Apache-2.0
//
// The command executor's side of an OCI container (container/oci/request.h): it starts the task's
// program and its command checks in the container, from outside.

#pragma once

#include <sys/types.h>

#include "base/buf.h"
#include "check/check.h"
#include "check/task_checks.h"
#include "proto/image.pb-c.h"

struct oci_task {
    pid_t pid;          // of the container's first process, a child of this one; 0: not OCI
    int first, spawner; // the sockets; -1: closed
    int stop_signal;
    const Meseta__ImageRuntime *runtime;
    struct oci_probe {
        struct checker *checker; // NULL: this entry is free
        pid_t pid;
        int output; // a memory file
    } probes[TASK_CHECKS_PIDS_MAX];
};

// Takes the last argument off the list if it tells of such a container. There is one in a process.
int oci_task_read(int *argc, char **argv, struct arena *arena, struct oci_task *oci,
                  struct error *err);
// Gives the task the image's health check, unless it has one of its own.
void oci_task_add_health_check(const struct oci_task *oci, Mesos__V1__TaskInfo *task,
                               struct arena *arena);
// Has the first process execute the task's command. After a failure, that process may still wait.
int oci_task_start(struct oci_task *oci, const Mesos__V1__TaskInfo *task, struct error *err);
// Appends why the exec has failed, if that was not known yet when oci_task_start returned.
void oci_task_put_failure(struct oci_task *oci, struct buf *message);

// For task_checks_new.
extern const struct check_command_ops oci_task_command_ops;
// Reaps the checks that have ended, and lists the others. Returns their number.
size_t oci_task_reap_checks(struct oci_task *oci, pid_t ret_pids[TASK_CHECKS_PIDS_MAX]);
// Lets the spawner exit. No check can start afterwards.
void oci_task_end_checks(struct oci_task *oci);
