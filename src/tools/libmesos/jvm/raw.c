// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/raw.h"

#include <string.h>

enum { RAW_VARINT = 0, RAW_64 = 1, RAW_BYTES = 2, RAW_32 = 5 };

static void put_varint(struct buf *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        buf_putc(out, (char)(value | 0x80));
    buf_putc(out, (char)value);
}

void raw_put(struct buf *out, unsigned field, const void *data, size_t size)
{
    put_varint(out, (uint64_t)field << 3 | RAW_BYTES);
    put_varint(out, size);
    if (size > 0)
        buf_append(out, data, size);
}

enum { LENGTH_SIZE = 5 };

size_t raw_begin(struct buf *out, unsigned field)
{
    put_varint(out, (uint64_t)field << 3 | RAW_BYTES);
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
    put_varint(out, (uint64_t)field << 3 | RAW_VARINT);
    put_varint(out, value);
}

static bool get_varint(const struct buf *message, size_t *at, uint64_t *ret_value)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && *at < message->size; shift += 7) {
        uint8_t byte = (uint8_t)message->data[(*at)++];
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            *ret_value = value;
            return true;
        }
    }
    return false;
}

// Goes on to the next field. Its number and type are in `ret_key`; a number's value is in
// `ret_value`, the bytes of another begin at `*at` less `ret_size`.
static bool next_field(const struct buf *message, size_t *at, uint64_t *ret_key,
                       uint64_t *ret_value, size_t *ret_size)
{
    *ret_value = 0;
    *ret_size = 0;
    if (!get_varint(message, at, ret_key))
        return false;
    if ((*ret_key & 7) == RAW_64)
        *ret_size = 8;
    else if ((*ret_key & 7) == RAW_32)
        *ret_size = 4;
    else if (!get_varint(message, at, ret_value))
        return false;
    if ((*ret_key & 7) == RAW_BYTES)
        *ret_size = *ret_value;
    if (*ret_size > message->size - *at)
        return false;
    *at += *ret_size;
    return true;
}

bool raw_get(const struct buf *message, unsigned field, const void **ret_data, size_t *ret_size)
{
    bool is_found = false;
    uint64_t key, value;
    size_t size;
    for (size_t at = 0; next_field(message, &at, &key, &value, &size);) {
        if (key == ((uint64_t)field << 3 | RAW_BYTES)) {
            *ret_data = message->data + at - size;
            *ret_size = size;
            is_found = size > 0;
        }
    }
    return is_found;
}

bool raw_get_number(const struct buf *message, unsigned field, uint64_t *ret_value)
{
    bool is_found = false;
    uint64_t key, value;
    size_t size;
    for (size_t at = 0; next_field(message, &at, &key, &value, &size);) {
        if (key == ((uint64_t)field << 3 | RAW_VARINT)) {
            *ret_value = value;
            is_found = true;
        }
    }
    return is_found;
}
