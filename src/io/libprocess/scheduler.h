// SPDX-License-Identifier: Apache-2.0
//
// What a scheduler's driver says, as calls of the v1 API; and that API's events as the driver
// hears them. Drivers of all versions understand the messages that are written here.

#pragma once

#include "base/arena.h"
#include "libprocess/message.h"
#include "proto/scheduler.pb-c.h"

struct libprocess_call {
    Mesos__V1__Scheduler__Call *call;
    // Of SUBSCRIBE. True: whoever is connected for the framework goes. False: the driver thinks
    // that nobody else is.
    bool takes_over;
    // The driver was aborted. `call` suppresses its offers; those that it has are to be declined.
    bool is_deactivated;
};

// `name` is the message's, as libprocess_name gives it. -ENOENT: no scheduler says that; or an
// error of wire_decode. Of what comes as it is in the v1 API messages are pinned (wire_decode).
int libprocess_read_call(const char *name, struct arena *arena, const void *data, size_t size,
                         const ProtobufCMessageDescriptor *pinned, struct libprocess_call *ret_call,
                         struct error *err);

// What must be known to write events.
struct libprocess_scheduler {
    struct libprocess_route route;
    const char *framework_id; // NULL until SUBSCRIBED was written
    bool is_back;             // it says itself that it goes on; else it begins, or takes over
};
// Appends the event as a message; nothing when drivers have no word for it.
void libprocess_put_event(const struct libprocess_scheduler *scheduler,
                          const Mesos__V1__Scheduler__Event *event, struct buf *out);
void libprocess_put_error(const struct libprocess_route *route, const char *text, struct buf *out);
