// SPDX-License-Identifier: Apache-2.0
//
// One message on the wire: an HTTP request that posts a protobuf to a process by its full name.

#pragma once

#include <protobuf-c/protobuf-c.h>

#include "base/buf.h"
#include "libprocess/address.h"

// Who speaks to whom.
struct libprocess_route {
    struct libprocess_address from;
    struct libprocess_address to;
};

// Appends the whole request.
void libprocess_put(const struct libprocess_route *route, const ProtobufCMessage *message,
                    struct buf *out);

// The name of a message that came, from the path that it was posted to; "" when it has none.
const char *libprocess_name(const char *path);
