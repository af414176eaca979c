// SPDX-License-Identifier: Apache-2.0
//
// A client for the v1 executor API. It subscribes with the agent that its environment names. It
// keeps each update until it is acknowledged, and each task until one of its updates is, and sends
// both with each new subscription. With checkpointing, it reconnects to a restarted agent until the
// recovery timeout passes. Without, it ends when the agent is lost.
//
//   (start) ──> SUBSCRIBING ── 200 ──> SUBSCRIBED
//                 ^   │ 503, 404, lost     │ lost
//        back-off │   v                    │
//               WAITING <──────────────────┤ (checkpoint, or not yet refused)
//                 └──> ENDED <─────────────┘ (no checkpoint, or the recovery timeout has passed)

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "env/env.h"
#include "model/task_state.h"
#include "net/address.h"
#include "proto/executor.pb-c.h"
#include "wire/content.h"

// What the agent tells an executor through its environment. The strings belong to the environment.
// Addresses and token hold for the executor's start; contact.h has the current ones.
struct executor_environment {
    const char *framework_id;         // MESOS_FRAMEWORK_ID
    const char *executor_id;          // MESOS_EXECUTOR_ID
    struct address agent;             // MESOS_AGENT_ENDPOINT, or the end of MESOS_SLAVE_PID
    struct address agent_api;         // MESOS_DOMAIN_SOCKET if set, else `agent`
    const char *directory;            // MESOS_DIRECTORY, or NULL
    const char *sandbox;              // MESOS_SANDBOX, or NULL
    const char *token;                // MESOS_EXECUTOR_AUTHENTICATION_TOKEN, or NULL
    const char *contact_folder;       // MESOS_EXECUTOR_CONTACT, or NULL
    const char *token_socket;         // MESOS_EXECUTOR_SOCKET, or NULL
    bool is_local;                    // MESOS_LOCAL
    bool checkpoint;                  // MESOS_CHECKPOINT is "1"
    int64_t recovery_timeout_ns;      // MESOS_RECOVERY_TIMEOUT; required with checkpoint
    int64_t backoff_max_ns;           // MESOS_SUBSCRIPTION_BACKOFF_MAX; likewise
    int64_t shutdown_grace_period_ns; // MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD; 5 s when not there
    // From no variable: a task that the executor has without a LAUNCH, or NULL.
    const Mesos__V1__TaskInfo *task;
};

// Reads the variables, and starts TLS if it is needed (tls_start_client). Returns -EINVAL with
// Mesos' text, such as "Expecting 'MESOS_FRAMEWORK_ID' to be set in the environment".
int executor_environment_read(char *const environment[], struct executor_environment *ret,
                              struct error *err);

struct executor;

struct executor_callbacks {
    // Gets each event in order. The message is valid until the callback returns. For ACKNOWLEDGED,
    // the update and its task have already been removed.
    void (*on_event)(void *ctx, const Mesos__V1__Executor__Event *event);
    // The subscription was lost. The client retries until a SUBSCRIBED event or on_ended. May be
    // NULL.
    void (*on_disconnected)(void *ctx);
    // The agent is gone for good or refused this executor, so shut down. This is the last callback.
    void (*on_ended)(void *ctx, const struct error *why);
};

// Starts at once; callbacks come from the loop, never from within a call here. `environment` is
// copied, its strings are not. executor_free may not be called from a callback.
struct executor *executor_new(struct env *env, const struct executor_environment *environment,
                              enum content_type content, const struct executor_callbacks *callbacks,
                              void *ctx);
struct executor *executor_free(struct executor *executor);

// Copies a status and sends it, again after each reconnect, until it is acknowledged. Fills in
// unset fields: uuid, timestamp, source (SOURCE_EXECUTOR) and executor_id.
void executor_update(struct executor *executor, const Mesos__V1__TaskStatus *status);
// The same for a terminal status, with what the task has used.
void executor_update_with_use(struct executor *executor, const Mesos__V1__TaskStatus *status,
                              struct task_use used);
// Sends bytes to the scheduler, best effort. Returns -ENOTCONN while not subscribed.
int executor_message(struct executor *executor, const void *data, size_t size, struct error *err);

bool executor_is_subscribed(const struct executor *executor);
// Returns the number of unacknowledged updates.
size_t executor_unacknowledged(const struct executor *executor);
