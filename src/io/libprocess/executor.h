// SPDX-License-Identifier: Apache-2.0
//
// What an executor's driver says, as calls of the v1 API; and that API's events as the driver
// hears them.

#pragma once

#include "base/arena.h"
#include "libprocess/message.h"
#include "proto/executor.pb-c.h"

// As of libprocess_read_call. `ret_is_back`: of SUBSCRIBE, it had registered before.
int libprocess_read_executor_call(const char *name, struct arena *arena, const void *data,
                                  size_t size, Mesos__V1__Executor__Call **ret_call,
                                  bool *ret_is_back, struct error *err);

// What must be known to write events. All but `route` and `is_back` are learnt from SUBSCRIBED, and
// lie in `arena`.
struct libprocess_executor {
    struct libprocess_route route;
    bool is_back;
    struct arena *arena;
    Mesos__V1__FrameworkInfo *framework;
    Mesos__V1__ExecutorID *id;
    Mesos__V1__AgentID *agent_id;
};
// Appends the event as a message; nothing when drivers have no word for it.
void libprocess_put_executor_event(struct libprocess_executor *executor,
                                   const Mesos__V1__Executor__Event *event, struct buf *out);
// Asks an executor that an earlier agent knew to register again.
void libprocess_put_reconnect(const struct libprocess_route *route, const char *agent_id,
                              struct buf *out);
