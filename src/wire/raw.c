// SPDX-License-Identifier: Apache-2.0

#include "wire/raw.h"

#include <protobuf-c/protobuf-c.h>
#include <string.h>

struct wire_varint wire_take_long_varint(const uint8_t *at, const uint8_t *end)
{
    if (end - at >= 2 && at[0] >= 0x80 && at[1] < 0x80) // the size of most larger messages
        return (struct wire_varint){at + 2, (at[0] & 0x7fu) | (unsigned)at[1] << 7};
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 70 && at < end; shift += 7) {
        uint8_t byte = *at++;
        value |= (uint64_t)(byte & 0x7f) << (shift < 64 ? shift : 63);
        if (byte < 0x80)
            return (struct wire_varint){at, value};
    }
    return (struct wire_varint){NULL, 0};
}

const char *wire_take_field(const uint8_t **at, const uint8_t *end, struct wire_field *ret_field)
{
    static const char cut_off[] = "cut off or bad value";
    uint64_t tag, size;
    const uint8_t *next = wire_take_varint(*at, end, &tag);
    if (next == NULL || tag >> 3 == 0 || tag >> 3 > 0x1fffffff)
        return "bad field tag";
    *ret_field = (struct wire_field){.id = (uint32_t)(tag >> 3), .type = (unsigned)(tag & 7)};
    switch (ret_field->type) {
    case PROTOBUF_C_WIRE_TYPE_VARINT:
        next = wire_take_varint(next, end, &ret_field->number);
        if (next == NULL)
            return cut_off;
        *at = next;
        return NULL;
    case PROTOBUF_C_WIRE_TYPE_64BIT:
        if (end - next < 8)
            return cut_off;
        memcpy(&ret_field->number, next, 8); // both are little-endian
        *at = next + 8;
        return NULL;
    case PROTOBUF_C_WIRE_TYPE_32BIT:
        if (end - next < 4)
            return cut_off;
        memcpy(&ret_field->number, next, 4);
        *at = next + 4;
        return NULL;
    case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED:
        next = wire_take_varint(next, end, &size);
        if (next == NULL || size > (uint64_t)(end - next))
            return cut_off;
        ret_field->data = next;
        ret_field->size = (size_t)size;
        *at = next + size;
        return NULL;
    default:
        return "unsupported wire type";
    }
}
