// SPDX-License-Identifier: Apache-2.0
//
// Text in UTF-8: is it, and how to mend it where it is not.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Whether the bytes are well-formed UTF-8 (no surrogates, no overlong forms).
bool utf8_is_valid(const void *data, size_t size);

// The code point at the front of `data` and the bytes that it takes, or 0 when it is malformed.
unsigned utf8_take(const unsigned char *data, size_t size, uint32_t *ret_code);

// Writes a code point, in at most UTF8_SIZE_MAX bytes. Returns their number.
enum { UTF8_SIZE_MAX = 4 };
size_t utf8_put(char *out, uint32_t code);

// Makes it well-formed in place: each byte that belongs to no character becomes '?'.
void utf8_repair(void *data, size_t size);

// For a text that was cut: its size without the character that is incomplete at its end.
size_t utf8_whole_size(const char *text, size_t size);
