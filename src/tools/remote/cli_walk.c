// SPDX-License-Identifier: Apache-2.0
//
// Splits a message into fields with wire/raw.h, and decodes single items with wire/wire.h.

#include "remote/cli_walk.h"

#include <errno.h>
#include <stdint.h>

#include "remote/remote.h"
#include "wire/raw.h"
#include "wire/wire.h"

static int broken(struct error *err)
{
    return error_set(err, -EREMOTEIO, "The answer cannot be read: it is no protobuf message");
}

// Follows the path into nested messages. Of a repeated field the last counts; a missing one is
// empty.
static int descend(const uint8_t **data, const uint8_t **end, const unsigned *path,
                   struct error *err)
{
    for (; *path != 0; path++) {
        const uint8_t *at = *data;
        const uint8_t *inner = *end;
        size_t inner_size = 0;
        while (at < *end) {
            struct wire_field field;
            if (wire_take_field(&at, *end, &field) != NULL)
                return broken(err);
            if (field.id == *path && field.data != NULL) {
                inner = field.data;
                inner_size = field.size;
            }
        }
        *data = inner;
        *end = inner + inner_size;
    }
    return 0;
}

int cli_walk(const void *data, size_t size, const unsigned *path, const struct cli_walk_list *lists,
             size_t list_count, struct arena *arena,
             void (*on_item)(void *ctx, unsigned number, const ProtobufCMessage *item), void *ctx,
             struct error *err)
{
    const uint8_t *at = data;
    const uint8_t *end = at + size;
    int r = descend(&at, &end, path, err);
    while (r == 0 && at < end) {
        struct wire_field field;
        if (wire_take_field(&at, end, &field) != NULL)
            return broken(err);
        for (size_t i = 0; i < list_count && r == 0; i++) {
            if (lists[i].number != field.id || field.data == NULL)
                continue;
            ProtobufCMessage *message;
            r = wire_decode(lists[i].descriptor, arena, field.data, field.size, &message, err);
            if (r < 0) {
                r = cli_wrap(err, -EREMOTEIO, "The answer cannot be read");
            } else {
                on_item(ctx, field.id, message);
                arena_reset(arena);
            }
        }
    }
    return r;
}

size_t cli_walk_count(const void *data, size_t size, const unsigned *path, unsigned number)
{
    const uint8_t *at = data;
    const uint8_t *end = at + size;
    size_t count = 0;
    if (descend(&at, &end, path, NULL) < 0)
        return 0;
    struct wire_field field;
    while (at < end && wire_take_field(&at, end, &field) == NULL)
        count += field.id == number;
    return count;
}
