// SPDX-License-Identifier: Apache-2.0
//
// Protobuf without a message type: varints and raw fields.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct wire_varint {
    const uint8_t *next; // NULL: it is cut off, or longer than ten bytes
    uint64_t value;
};
struct wire_varint wire_take_long_varint(const uint8_t *at, const uint8_t *end);

// Reads a varint. Returns the byte after it, or NULL.
static inline const uint8_t *wire_take_varint(const uint8_t *at, const uint8_t *end,
                                              uint64_t *ret_value)
{
    if (__builtin_expect(at < end && *at < 0x80, 1)) {
        *ret_value = *at;
        return at + 1;
    }
    struct wire_varint varint = wire_take_long_varint(at, end);
    *ret_value = varint.value;
    return varint.next;
}

static inline void wire_append_varint(struct buf *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        buf_putc(out, (char)(value | 0x80));
    buf_putc(out, (char)value);
}

struct wire_field {
    uint32_t id;
    unsigned type;       // PROTOBUF_C_WIRE_TYPE_...
    uint64_t number;     // of a varint, 32 or 64 bits
    const uint8_t *data; // of a length-prefixed field; else NULL
    size_t size;
};
// Reads the field at `*at` and advances. Returns NULL, or an error text.
const char *wire_take_field(const uint8_t **at, const uint8_t *end, struct wire_field *ret_field);
