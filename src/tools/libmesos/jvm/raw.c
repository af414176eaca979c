// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/raw.h"

#include <string.h>

#include "wire/raw.h"

enum { RAW_VARINT = 0, RAW_BYTES = 2 };

void raw_put(struct buf *out, unsigned field, const void *data, size_t size)
{
    wire_append_varint(out, (uint64_t)field << 3 | RAW_BYTES);
    wire_append_varint(out, size);
    if (size > 0)
        buf_append(out, data, size);
}

enum { LENGTH_SIZE = 5 };

size_t raw_begin(struct buf *out, unsigned field)
{
    wire_append_varint(out, (uint64_t)field << 3 | RAW_BYTES);
    buf_append(out, "\x80\x80\x80\x80\0", LENGTH_SIZE);
    return out->size;
}

void raw_end(struct buf *out, size_t begin)
{
    size_t size = out->size - begin;
    for (size_t i = begin - LENGTH_SIZE; i < begin; i++, size >>= 7)
        out->data[i] = (char)(out->data[i] | (size & 0x7f));
}

void raw_put_text(struct buf *out, unsigned field, const char *text)
{
    raw_put(out, field, text, strlen(text));
}

void raw_put_number(struct buf *out, unsigned field, uint64_t value)
{
    wire_append_varint(out, (uint64_t)field << 3 | RAW_VARINT);
    wire_append_varint(out, value);
}

// Finds the last field with this number and wire type. Stops at malformed bytes.
static bool find(const struct buf *message, unsigned id, unsigned type,
                 struct wire_field *ret_field)
{
    bool is_found = false;
    struct wire_field field;
    if (message->size == 0)
        return false;
    const uint8_t *at = (const uint8_t *)message->data, *end = at + message->size;
    while (at < end && wire_take_field(&at, end, &field) == NULL) {
        if (field.id == id && field.type == type) {
            *ret_field = field;
            is_found = true;
        }
    }
    return is_found;
}

bool raw_get(const struct buf *message, unsigned field, const void **ret_data, size_t *ret_size)
{
    struct wire_field found;
    if (!find(message, field, RAW_BYTES, &found))
        return false;
    *ret_data = found.data;
    *ret_size = found.size;
    return found.size > 0;
}

bool raw_get_number(const struct buf *message, unsigned field, uint64_t *ret_value)
{
    struct wire_field found;
    if (!find(message, field, RAW_VARINT, &found))
        return false;
    *ret_value = found.number;
    return true;
}
