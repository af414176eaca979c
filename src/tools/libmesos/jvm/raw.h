// SPDX-License-Identifier: Apache-2.0
//
// Protobuf by field numbers: calls are put together from the bytes of Java's messages, in any
// thread. v0's messages and v1's have the same numbers.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

void raw_put(struct buf *out, unsigned field, const void *data,
             size_t size); // text, bytes, message
// What is appended in between is the field. Its length takes five bytes, so that nothing moves.
size_t raw_begin(struct buf *out, unsigned field); // for raw_end
void raw_end(struct buf *out, size_t begin);
void raw_put_text(struct buf *out, unsigned field, const char *text);
void raw_put_number(struct buf *out, unsigned field, uint64_t value);
// The last such field of text, bytes or a message. False: there is none, or it is empty. The bytes
// are those of an encoder.
bool raw_get(const struct buf *message, unsigned field, const void **ret_data, size_t *ret_size);
// The last such number. False: there is none.
bool raw_get_number(const struct buf *message, unsigned field, uint64_t *ret_value);
