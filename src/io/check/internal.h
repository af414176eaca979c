// SPDX-License-Identifier: Apache-2.0
//
// Private to this folder: a checker, and its probes.
//
//             delay, interval             result, or timeout
//   WAITING -------------------> PROBING --------------------> WAITING
//      ^  \_______________________/
//      |            | pause
//      |  resume    v
//      +--------- PAUSED

#pragma once

#include <netinet/in.h>
#include <uv.h>

#include "base/arena.h"
#include "base/timer.h"
#include "check/check.h"
#include "env/program.h"
#include "model/check_kind.h"

enum { CHECKER_MAGIC = 0x43484b52, CHECK_TEXT_SIZE = 1024 };

enum checker_state { CHECKER_WAITING, CHECKER_PROBING, CHECKER_PAUSED };

enum probe_outcome {
    PROBE_SUCCEEDED,   // `value` has the result
    PROBE_FAILED,      // `text` says why
    PROBE_UNAVAILABLE, // does not count
};

// The result of one probe.
struct probe_result {
    enum probe_outcome outcome;
    int value; // exit status, HTTP status, or whether the connection succeeded
    char text[CHECK_TEXT_SIZE];
};

// How one kind of check is made.
struct probe {
    int (*start)(struct checker *checker, struct error *err); // 0, or -errno with a text
    void (*stop)(struct checker *checker);                    // called only while it runs
};

struct checker {
    uint32_t magic;
    enum checker_state state;
    struct arena *arena; // owns the messages and texts
    struct check_place place;
    const char *name; // "HTTP health check"
    // The target.
    const struct check_kind *kind;
    const Mesos__V1__CommandInfo *command;
    const char *url;
    struct sockaddr_storage address;           // for network probes
    int64_t delay_ns, interval_ns, timeout_ns; // no timeout: INT64_MAX
    // Interprets each result.
    void (*on_result)(struct checker *checker, const struct probe_result *result);
    void *ctx;
    // For a check.
    checker_status_fn *on_status;
    bool was_known; // the last probe had a result
    int last_value; // that result
    // For a health check.
    checker_health_fn *on_health;
    int64_t grace_ns;
    int64_t start; // monotonic
    uint32_t failures, failures_max;
    bool was_healthy;       // at least once
    int64_t start_delay_ns; // of the extra probes while the task starts; INT64_MAX: there are none
    // Timing, and the running probe.
    int64_t regular_at;        // monotonic: a probe that starts earlier is an extra probe
    bool is_extra;             // the running or last probe
    struct timer timer;        // WAITING: the next probe; PROBING: the timeout
    struct program *program;   // a command, or mesos-http-check
    void *connection;          // the state of a probe that connects from this process
    bool is_command_elsewhere; // command_ops.start was called
};

// ---- checker.c ----
void checker_start(struct checker *checker);
// Ends the extra probes. The interval counts from now. Call it from `on_result`.
void checker_end_start(struct checker *checker);
// A probe calls this when it ends, but never from within its `start`.
void checker_finish(struct checker *checker, const struct probe_result *result);

// ---- network.c ----
// Moves this thread into the network namespace of `pid`, until network_leave. 0 does nothing.
int network_enter(pid_t pid, int *ret_own_fd, struct error *err);
void network_leave(int own_fd);

// ---- probes ----
extern const struct probe probes[CHECK_KINDS_MAX]; // indexed by check_kind.type
int probe_command_start(struct checker *checker, struct error *err);
void probe_command_stop(struct checker *checker);
int probe_http_start(struct checker *checker, struct error *err);
void probe_http_stop(struct checker *checker);
int probe_http_here_start(struct checker *checker, struct error *err);
void probe_http_here_stop(struct checker *checker);
