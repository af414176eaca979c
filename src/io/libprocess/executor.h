// SPDX-License-Identifier: Apache-2.0
//
// Translates an executor driver's messages to v1 API calls, and v1 events to driver messages.

#pragma once

#include "base/arena.h"
#include "libprocess/message.h"
#include "proto/executor.pb-c.h"

// Like libprocess_read_call(). `ret_is_back`: this SUBSCRIBE is a re-registration.
int libprocess_read_executor_call(const char *name, struct arena *arena, const void *data,
                                  size_t size, Mesos__V1__Executor__Call **ret_call,
                                  bool *ret_is_back, struct error *err);

// The state needed to write events. All but `route` and `is_back` is copied from SUBSCRIBED into
// `arena`.
struct libprocess_executor {
    struct libprocess_route route;
    bool is_back;
    struct arena *arena;
    Mesos__V1__FrameworkInfo *framework;
    Mesos__V1__ExecutorID *id;
    Mesos__V1__AgentID *agent_id;
};
// Appends the event as a message, or nothing if drivers have no such message.
void libprocess_put_executor_event(struct libprocess_executor *executor,
                                   const Mesos__V1__Executor__Event *event, struct buf *out);
// Asks an executor to register again, after the agent restarted or lost the connection.
void libprocess_put_reconnect(const struct libprocess_route *route, const char *agent_id,
                              struct buf *out);
