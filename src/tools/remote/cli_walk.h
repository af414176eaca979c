// SPDX-License-Identifier: Apache-2.0
//
// Decodes the lists in a big protobuf message one item at a time. A response with all tasks of a
// cluster may exceed the decoder's size limit, and would need much memory at once.

#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"

struct cli_walk_list {
    unsigned number; // of the repeated field
    const ProtobufCMessageDescriptor *descriptor;
};

// `path` holds the field numbers that lead to the message with the lists, and ends with 0. Each
// item is decoded into `arena`, which is then reset. Returns -EREMOTEIO for malformed input.
int cli_walk(const void *data, size_t size, const unsigned *path, const struct cli_walk_list *lists,
             size_t list_count, struct arena *arena,
             void (*on_item)(void *ctx, unsigned number, const ProtobufCMessage *item), void *ctx,
             struct error *err);
// Counts the items of field `number` in the message at `path`.
size_t cli_walk_count(const void *data, size_t size, const unsigned *path, unsigned number);
