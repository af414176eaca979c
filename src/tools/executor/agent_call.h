// SPDX-License-Identifier: Apache-2.0
//
// One call to the agent's operator API (POST /api/v1). Each call has its own connection, because a
// response may take as long as a container lives.

#pragma once

#include <stdint.h>

#include "base/error.h"
#include "client/executor.h"
#include "env/env.h"
#include "proto/agent.pb-c.h"

struct agent_call;

// The result, for the call's only callback. The callback may free the call.
struct agent_call_answer {
    int status;                                 // HTTP status; 0: no response, and `text` says why
    const char *text;                           // unless the status is 200: the body's first line
    const Mesos__V1__Agent__Response *response; // NULL unless a 200 has a body
};
typedef void agent_call_fn(void *ctx, struct agent_call *call,
                           const struct agent_call_answer *answer);

// `environment` must outlive the call.
struct agent_call *agent_call_send(struct env *env, const struct executor_environment *environment,
                                   const Mesos__V1__Agent__Call *message, agent_call_fn *on_answer,
                                   void *ctx);
// Cancels the callback. NULL is fine; returns NULL.
struct agent_call *agent_call_free(struct agent_call *call);
