// SPDX-License-Identifier: Apache-2.0
//
// The format of run files. A container that outlives its agent has one,
// <runtime_dir>/containers/<id>. Its supervisor (ORDER_SUPERVISE in order.h) locks the file while
// it lives, and writes its own pid and later the exit status there. The supervisor inherits the
// lock from the agent by the fork, so there is no gap. A held lock means that the supervisor lives
// under that pid. A free lock means that it has ended, even if the pid has been reused.
//
// A *foreign* container was started by Apache Mesos, and has no such supervisor (inherited.h). Its
// run file says when its first process began, which tells that from a later one with the same pid.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/buf.h"
#include "container/process.h"
#include "model/container.h"

enum { RUN_FILE_SIZE_MAX = 1024, RUN_FILE_USER_SIZE = 257, CONTAINER_SECCOMP_NAME_MAX = 255 };

struct run_file {
    bool exists;
    bool is_sound;   // every line is valid
    bool is_alive;   // the lock is held, or the foreign process lives
    pid_t pid;       // 0: not written
    pid_t inner;     // 0: not written
    pid_t first;     // the same, for the first process of an OCI container that has an executor
    int stop_signal; // of an OCI container; 0: it is none
    bool has_status;
    int status;
    bool is_gone; // no process was left when the supervisor ended
    enum container_early early;
    struct task_use used; // with EARLY_FINISHED
    bool is_foreign;
    char birth[PROCESS_BIRTH_SIZE]; // of a foreign one's process; "": it had ended
    bool is_transient;              // no checkpoint names it, so it ends soon after its agent
    bool has_seccomp;
    char seccomp[CONTAINER_SECCOMP_NAME_MAX + 1];
    // For nested and standalone containers only.
    bool is_standalone;
    char user[RUN_FILE_USER_SIZE]; // "": the agent's own
    bool is_session;
    bool has_tty, has_mounts, has_resolver;
    bool owns_limits;
    struct container_limits limits;
};

// Appends the lines that come before the supervisor's.
void run_file_put_head(const struct run_file *file, struct buf *out);
// Adds what the lines say to `file`. It leaves `is_alive` alone.
void run_file_parse(int fd, struct run_file *file);
// Reads the file of container `id`. `folder` is directly in the runtime directory.
void run_file_read(const char *folder, const char *id, struct run_file *ret_file);
// Returns a pidfd of the process `file->pid`, or -1 if it has ended meanwhile.
int run_file_open_process(const char *folder, const char *id, const struct run_file *file);
