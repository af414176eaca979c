// SPDX-License-Identifier: Apache-2.0
//
// A daemon as a service of systemd: it says when it is ready and what it is doing, as sd_notify(3)
// describes. Without NOTIFY_SOCKET nothing is sent. There is one such state for the whole process.

#pragma once

#include <stdbool.h>

#include "base/buf.h"
#include "env/env.h"

// Takes systemd's variables out of the environment, so that no child inherits them. Call it before
// the first thread starts.
void service_take_variables(void);
// One of these as it was at the start, or NULL.
const char *service_variable(const char *name);
// Puts them back, for a process that is about to execute itself anew.
void service_restore_variables(void);
// Whether lines on standard error must begin with their priority, such as "<6>". That is so for
// the journal, and when mesos-init-wrapper has set MESETA_LOG_PRIORITIES.
bool service_wants_priorities(void);

// systemd is told "ready" at SERVICE_SERVES, or when the daemon has had its time to get there. So
// commands work right after a start, and a start does not hang while other machines are away.
enum service_state {
    SERVICE_WAITS,    // for other daemons, which may not come: 5 s
    SERVICE_PREPARES, // and lacks only time: 30 s
    SERVICE_SERVES,
};
// Appends one line for `systemctl status`.
typedef enum service_state service_describe_fn(void *ctx, struct buf *out);

// env_run, during which systemd is kept up to date.
int service_run(struct env *env, service_describe_fn *describe, void *ctx);

// Leaves the reason for a daemon's end in `systemctl status`, which shows none of its log while
// systemd waits to restart it.
void service_tell_failure(const struct error *err, const char *unit);

// The outcome of the last SIGHUP ends the status line, where mesos-init-wrapper waits for it:
// "; reload 3 has read its files, but no new settings", or "; reload 3 failed at the rules".
// A reload is over when each of its parts is.
void service_reload_begin(void); // and with it one part
void service_reload_add_part(void);
void service_reload_fail(const char *what); // a constant text, since every user can read it
void service_reload_end_part(void);

// Lifts the 15 s of env_on_end_signal, for an end that systemd limits (signals.c).
void env_allow_slow_end(void);
