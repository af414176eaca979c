// SPDX-License-Identifier: Apache-2.0
//
// A message on the old wire is an HTTP POST of a protobuf. The path names the receiver and the
// message type.

#pragma once

#include <protobuf-c/protobuf-c.h>

#include "base/buf.h"
#include "libprocess/address.h"

// Sender and receiver.
struct libprocess_route {
    struct libprocess_address from;
    struct libprocess_address to;
};

// Appends the whole request.
void libprocess_put(const struct libprocess_route *route, const ProtobufCMessage *message,
                    struct buf *out);

// The message type in a request's path, or "" if there is none.
const char *libprocess_name(const char *path);
