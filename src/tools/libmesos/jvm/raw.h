// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes protobuf by field numbers. Any thread can assemble calls from the bytes of
// Java's messages with it. The v0 and v1 messages have the same field numbers.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

void raw_put(struct buf *out, unsigned field, const void *data, size_t size);
// The bytes appended between these two calls become one field. Its length always takes five bytes,
// so nothing has to be moved.
size_t raw_begin(struct buf *out, unsigned field); // for raw_end
void raw_end(struct buf *out, size_t begin);
void raw_put_text(struct buf *out, unsigned field, const char *text);
void raw_put_number(struct buf *out, unsigned field, uint64_t value);
// Finds the last string, bytes or message field with this number. Returns false if it is missing or
// empty.
bool raw_get(const struct buf *message, unsigned field, const void **ret_data, size_t *ret_size);
// Finds the last varint field with this number. Returns false if there is none.
bool raw_get_number(const struct buf *message, unsigned field, uint64_t *ret_value);
