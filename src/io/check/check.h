// SPDX-License-Identifier: Apache-2.0
//
// Checks and health checks of a task. A checker probes the task periodically: it runs a command,
// sends an HTTP request, or opens a TCP connection. model/check_kind.h lists the kinds.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"
#include "proto/mesos.pb-c.h"

struct checker;

// Runs command checks somewhere other than in a child of this process. A successful `start` must be
// followed by one checker_command_ended, unless `stop` is called first. That call must not come
// from within `start`.
struct check_command_ops {
    int (*start)(void *ctx, struct checker *checker, const Mesos__V1__CommandInfo *command,
                 struct error *err);
    void (*stop)(void *ctx, struct checker *checker);
};

// Where the task runs. The checker copies everything except `environment`, `command_ops` and
// `command_ctx`, which must outlive it.
struct check_place {
    struct env *env;
    const char *task_id;      // for the log
    const char *launcher_dir; // absolute; has mesos-http-check. NULL: probe in this process
    char *const *environment; // of command checks: "NAME=value", NULL-terminated
    int output_fd;            // receives the output of command checks
    pid_t network_pid;        // network probes use this process's namespace; 0: our own
    const struct check_command_ops *command_ops; // NULL: commands run as our children
    void *command_ctx;
};

// Reports a new status of a check. The message is valid during the call. After a failed probe it
// has a type but no result.
typedef void checker_status_fn(void *ctx, const Mesos__V1__CheckStatusInfo *status);
// Reports that the task became healthy, or failed once more. `kills` means that it has reached the
// limit of consecutive failures.
typedef void checker_health_fn(void *ctx, bool is_healthy, bool kills);

// The first probe follows the check's delay. The message must be valid (model/validate.h), and is
// copied. Callbacks come from the loop.
struct checker *checker_new(const struct check_place *place, const Mesos__V1__CheckInfo *check,
                            checker_status_fn *on_status, void *ctx);
struct checker *checker_new_health(const struct check_place *place,
                                   const Mesos__V1__HealthCheck *check,
                                   checker_health_fn *on_health, void *ctx);
// Must not be called from a callback. NULL is fine; returns NULL.
struct checker *checker_free(struct checker *checker);

// checker_pause stops the current probe, and all further probes and callbacks. checker_resume
// probes at once. Both may be called from a callback, repeatedly, and with NULL.
void checker_pause(struct checker *checker);
void checker_resume(struct checker *checker);

// Whether the running probe is an extra probe of a starting task, whose output belongs in no log.
bool checker_is_quiet(const struct checker *checker);

// Returns the pid of the probe's child process, or 0 if there is none. Accepts NULL.
pid_t checker_pid(const struct checker *checker);

// Completes check_command_ops.start. `status` is as from waitpid. A negative `code` means that
// there is no status: -EAGAIN discards this probe, and any other code counts as a failure.
void checker_command_ended(struct checker *checker, int code, int status, const char *text);

// Appends a status as text, such as "HTTP status code 200".
void check_status_put(const Mesos__V1__CheckStatusInfo *status, struct buf *out);
