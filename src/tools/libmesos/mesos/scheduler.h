// SPDX-License-Identifier: Apache-2.0
//
// libmesos: frameworks' schedulers. The library finds the leading master, by address or through
// ZooKeeper, and subscribes. If the connection breaks or goes silent, it resubscribes with back-off
// under the same framework id. It also acknowledges status updates. Your code answers offers and
// handles updates.
//
// All callbacks run inside mesos_scheduler_run, in the thread that called it. Call every function
// from that thread, inside or outside of callbacks, except mesos_scheduler_wake. Only one thread of
// a process may use the library at a time.

#ifndef MESOS_SCHEDULER_H
#define MESOS_SCHEDULER_H

#include <mesos/message.h>

#ifdef __cplusplus
extern "C" {
#endif

struct mesos_scheduler;

struct mesos_scheduler_options {
    size_t size;              // sizeof(struct mesos_scheduler_options)
    const char *master;       // "host:port,...", "zk://host:port,.../path", "file:///where/one/is"
    const char *name;         // of the framework
    const char *user;         // tasks run as this user; NULL: the current user
    const char *const *roles; // ends with NULL; NULL: "*"
    const char *const *capabilities; // besides MULTI_ROLE, e.g. "PARTITION_AWARE"; NULL ends
    const char *framework_id;        // an earlier id, for a failover; NULL: a new one
    double failover_timeout;         // seconds that tasks survive a disconnected scheduler
    bool checkpoint;                 // tasks outlive a restart of their agent
    const char *framework_info;      // JSON with further FrameworkInfo fields; these win
    const char *principal;           // with `secret`: the login
    const char *secret;
    bool explicit_acknowledgements; // you call mesos_acknowledge for each update
    bool json;                      // send JSON instead of protobuf, for debugging
};

// Each callback may be NULL.
struct mesos_scheduler_callbacks {
    size_t size; // sizeof(struct mesos_scheduler_callbacks)
    // Called after each subscription, including reconnects. Save the id for a failover.
    void (*subscribed)(void *ctx, struct mesos_scheduler *scheduler, const char *framework_id);
    // The connection was lost. Unused offers are void. Calls fail with -ENOTCONN until
    // `subscribed`.
    void (*disconnected)(void *ctx, struct mesos_scheduler *scheduler, const char *why);
    // The master refused this framework. There is no retry: run returns -EPERM.
    void (*refused)(void *ctx, struct mesos_scheduler *scheduler, const char *why);
    // The message is an Offer. Without this callback, offers are declined.
    void (*offer)(void *ctx, struct mesos_scheduler *scheduler, const struct mesos_message *offer);
    void (*rescinded)(void *ctx, struct mesos_scheduler *scheduler, const char *offer_id);
    // The message is a TaskStatus. It is acknowledged when the callback returns.
    void (*update)(void *ctx, struct mesos_scheduler *scheduler,
                   const struct mesos_message *status);
    // An executor sent a message.
    void (*message)(void *ctx, struct mesos_scheduler *scheduler, const char *agent_id,
                    const char *executor_id, const void *data, size_t size);
    // An agent was lost, or, if executor_id is not NULL, an executor ended with this waitpid
    // status.
    void (*failure)(void *ctx, struct mesos_scheduler *scheduler, const char *agent_id,
                    const char *executor_id, int status);
    // The master answered a call with an HTTP status other than 200 or 202.
    void (*call_refused)(void *ctx, struct mesos_scheduler *scheduler, const char *call, int status,
                         const char *why);
    // Called with every Event, before the callback for its type.
    void (*event)(void *ctx, struct mesos_scheduler *scheduler, const struct mesos_message *event);
    // Called after mesos_scheduler_wake. Several wakes may result in one call.
    void (*woken)(void *ctx, struct mesos_scheduler *scheduler);
};

// Copies everything except `ctx`. It doesn't connect until mesos_scheduler_run. From then on
// SIGPIPE is ignored, unless it has a handler.
MESOS_API int mesos_scheduler_new(const struct mesos_scheduler_options *options,
                                  const struct mesos_scheduler_callbacks *callbacks, void *ctx,
                                  struct mesos_scheduler **ret_scheduler, struct mesos_error *err);
// Closes the connection. The master kills the framework's tasks after failover_timeout, unless a
// scheduler subscribes with the same id. Don't call it from a callback. NULL is allowed.
MESOS_API void mesos_scheduler_free(struct mesos_scheduler *scheduler);

// Runs until mesos_scheduler_stop and returns that status, or -EPERM if the master refused.
MESOS_API int mesos_scheduler_run(struct mesos_scheduler *scheduler);
// Makes run return once all calls are answered. Call it from a callback.
MESOS_API void mesos_scheduler_stop(struct mesos_scheduler *scheduler, int status);
// Makes run call `woken` soon. Safe in any thread and in a signal handler.
MESOS_API void mesos_scheduler_wake(struct mesos_scheduler *scheduler);
MESOS_API bool mesos_scheduler_is_subscribed(const struct mesos_scheduler *scheduler);
MESOS_API const char *mesos_scheduler_framework_id(const struct mesos_scheduler *scheduler);

// ---- calls ----
// These return 0 if the call was queued, and -EINVAL for an invalid argument. They return -ENOTCONN
// while not subscribed. The call is then dropped, because its offer or task may be gone by the next
// subscription.

struct mesos_task {
    size_t size;            // sizeof(struct mesos_task)
    const char *task_id;    // never used before by this framework
    const char *name;       // NULL: the id
    const char *command;    // a shell command; NULL if `more` has a command or executor
    double cpus, mem, disk; // mem and disk in MB; 0: none
    const char *more;       // JSON with further TaskInfo fields, which win; or NULL
};

// Accepts an offer and launches tasks on its agent. Unused resources are offered to other
// frameworks at once, and to this one after `refuse_seconds` (negative: the default of 5 s).
MESOS_API int mesos_launch(struct mesos_scheduler *scheduler, const struct mesos_message *offer,
                           const struct mesos_task *tasks, size_t count, double refuse_seconds,
                           struct mesos_error *err);
MESOS_API int mesos_decline(struct mesos_scheduler *scheduler, const struct mesos_message *offer,
                            double refuse_seconds, struct mesos_error *err);
// Kills a task. `agent_id` may be NULL. The result arrives as an update.
MESOS_API int mesos_kill(struct mesos_scheduler *scheduler, const char *task_id,
                         const char *agent_id, struct mesos_error *err);
// Asks for the states of these tasks, which arrive as updates. `task_ids` ends with NULL. If it is
// NULL itself, the master reports all tasks that it knows.
MESOS_API int mesos_reconcile(struct mesos_scheduler *scheduler, const char *const *task_ids,
                              struct mesos_error *err);
// With explicit_acknowledgements, acknowledges a status that `update` received. Does nothing for a
// status without a uuid.
MESOS_API int mesos_acknowledge(struct mesos_scheduler *scheduler,
                                const struct mesos_message *status, struct mesos_error *err);
// mesos_suppress stops offers. mesos_revive resumes them, and clears all refuse_seconds filters.
MESOS_API int mesos_suppress(struct mesos_scheduler *scheduler, struct mesos_error *err);
MESOS_API int mesos_revive(struct mesos_scheduler *scheduler, struct mesos_error *err);
// Sends bytes to an executor; delivery is not guaranteed.
MESOS_API int mesos_send(struct mesos_scheduler *scheduler, const char *agent_id,
                         const char *executor_id, const void *data, size_t size,
                         struct mesos_error *err);
// Ends the framework and all its tasks.
MESOS_API int mesos_teardown(struct mesos_scheduler *scheduler, struct mesos_error *err);
// These send any call of the scheduler API, as JSON ("{\"type\":\"REQUEST\",...}") or as the
// protobuf bytes of a mesos.v1.scheduler.Call. The library fills in framework_id.
MESOS_API int mesos_call(struct mesos_scheduler *scheduler, const char *json,
                         struct mesos_error *err);
MESOS_API int mesos_call_protobuf(struct mesos_scheduler *scheduler, const void *data, size_t size,
                                  struct mesos_error *err);

#ifdef __cplusplus
}
#endif

#endif
