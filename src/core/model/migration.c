// SPDX-License-Identifier: Apache-2.0

#include "model/migration.h"

#include "base/buf.h"
#include "wire/wire.h"

void migrating_put(struct migrating *state, const char *key, const void *bytes, size_t size)
{
    struct record_value *value = map_get(&state->records, key);
    if (value == NULL) {
        value = arena_calloc(state->arena, 1, sizeof(*value));
        map_put(&state->records, key, value);
    }
    *value = (struct record_value){bytes, size};
    map_put(&state->changes, key, value);
}

void migrating_put_message(struct migrating *state, const char *key,
                           const ProtobufCMessage *message)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    wire_encode(message, &bytes);
    migrating_put(state, key, bytes.size > 0 ? arena_dup(state->arena, bytes.data, bytes.size) : "",
                  bytes.size);
}

void *migrating_get_message(struct migrating *state, const char *key,
                            const ProtobufCMessageDescriptor *descriptor)
{
    const struct record_value *value = map_get(&state->records, key);
    ProtobufCMessage *message;
    struct error ignored;
    if (value == NULL || value->bytes == NULL ||
        wire_decode_own(descriptor, state->arena, value->bytes, value->size, NULL, &message,
                        &ignored) < 0)
        return NULL;
    return message;
}
