// SPDX-License-Identifier: Apache-2.0
//
// Translates a scheduler driver's messages to v1 API calls, and v1 events to driver messages.
// Drivers of all versions understand the messages written here.

#pragma once

#include "base/arena.h"
#include "libprocess/message.h"
#include "proto/scheduler.pb-c.h"

struct libprocess_call {
    Mesos__V1__Scheduler__Call *call;
    // For SUBSCRIBE: the driver replaces the framework's current scheduler. If false, it expects
    // that none is connected.
    bool takes_over;
    // The driver was aborted. `call` suppresses its offers; the caller must decline those
    // outstanding.
    bool is_deactivated;
};

// `name` comes from libprocess_name(). Fails with -ENOENT if schedulers send no such message, or
// like wire_decode(). `pinned` applies to calls that already have the v1 format
// (wire_decode_pinned()).
int libprocess_read_call(const char *name, struct arena *arena, const void *data, size_t size,
                         const ProtobufCMessageDescriptor *pinned, struct libprocess_call *ret_call,
                         struct error *err);

// The state needed to write events.
struct libprocess_scheduler {
    struct libprocess_route route;
    const char *framework_id; // NULL until SUBSCRIBED was written
    bool is_back;             // the same driver re-registers; false: new, or a failover
};
// Appends the event as a message, or nothing if drivers have no such message.
void libprocess_put_event(const struct libprocess_scheduler *scheduler,
                          const Mesos__V1__Scheduler__Event *event, struct buf *out);
void libprocess_put_error(const struct libprocess_route *route, const char *text, struct buf *out);
