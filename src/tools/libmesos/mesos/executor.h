// SPDX-License-Identifier: Apache-2.0
//
// libmesos: executors. The library subscribes with the agent that started the process. It keeps
// each update until it is acknowledged, and each task until one of its updates is. With
// checkpointing, it waits for a restarted agent and sends both again. Your code runs the tasks and
// reports their states.
//
// All callbacks run inside mesos_executor_run, in the thread that called it. Call every function
// from that thread, except mesos_executor_wake. Only one thread of a process may use the library at
// a time.

#ifndef MESOS_EXECUTOR_H
#define MESOS_EXECUTOR_H

#include <mesos/message.h>

#ifdef __cplusplus
extern "C" {
#endif

struct mesos_executor;

// Each callback may be NULL.
struct mesos_executor_callbacks {
    size_t size; // sizeof(struct mesos_executor_callbacks)
    // Called after each subscription, including reconnects. The message is a Subscribed, with
    // executor_info, framework_info and agent_info.
    void (*subscribed)(void *ctx, struct mesos_executor *executor,
                       const struct mesos_message *subscribed);
    // Launch a task. The message is a TaskInfo. A task group arrives as one call for each task.
    void (*launch)(void *ctx, struct mesos_executor *executor, const struct mesos_message *task);
    // Kill a task. `grace` is the kill policy's grace period in seconds, or negative if there is
    // none.
    void (*kill)(void *ctx, struct mesos_executor *executor, const char *task_id, double grace);
    // The scheduler sent a message.
    void (*message)(void *ctx, struct mesos_executor *executor, const void *data, size_t size);
    // End all tasks: the agent asked for it, or is gone for good. mesos_executor_run returns right
    // after this callback, unless the callback calls mesos_executor_stop.
    void (*shutdown)(void *ctx, struct mesos_executor *executor, const char *why);
    // Called with every Event, before the callback for its type.
    void (*event)(void *ctx, struct mesos_executor *executor, const struct mesos_message *event);
    // Called after mesos_executor_wake. Several wakes may result in one call.
    void (*woken)(void *ctx, struct mesos_executor *executor);
};

// Reads the executor's identity from the environment. Returns -EINVAL if no agent started the
// process. From then on SIGPIPE is ignored unless it has a handler, so restore it in processes that
// you fork.
MESOS_API int mesos_executor_new(const struct mesos_executor_callbacks *callbacks, void *ctx,
                                 struct mesos_executor **ret_executor, struct mesos_error *err);
// Don't call it from a callback. NULL is allowed. Unacknowledged updates are lost.
MESOS_API void mesos_executor_free(struct mesos_executor *executor);

// Runs until mesos_executor_stop or a shutdown. Returns the status given to stop, or 0.
MESOS_API int mesos_executor_run(struct mesos_executor *executor);
// Makes run return once all updates are acknowledged, or after ten seconds. With checkpointing,
// that timeout doesn't run while the agent is away.
MESOS_API void mesos_executor_stop(struct mesos_executor *executor, int status);
// Makes run call `woken` soon. Safe in any thread and in a signal handler (for SIGCHLD, say).
MESOS_API void mesos_executor_wake(struct mesos_executor *executor);

// Sends a status update, and resends it until it is acknowledged. `state` is a name like
// "TASK_RUNNING". `text` is a message for people, or NULL. `more` is a JSON object with further
// fields of TaskStatus, or NULL. Returns -EINVAL for an unknown state or an invalid `more`.
MESOS_API int mesos_update(struct mesos_executor *executor, const char *task_id, const char *state,
                           const char *text, const char *more, struct mesos_error *err);
// Returns the number of updates that are not acknowledged yet.
MESOS_API size_t mesos_executor_unacknowledged(const struct mesos_executor *executor);
// Sends bytes to the scheduler; delivery is not guaranteed. -ENOTCONN if not subscribed.
MESOS_API int mesos_executor_send(struct mesos_executor *executor, const void *data, size_t size,
                                  struct mesos_error *err);

#ifdef __cplusplus
}
#endif

#endif
