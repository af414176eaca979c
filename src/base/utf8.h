// SPDX-License-Identifier: Apache-2.0
//
// Validates, decodes, encodes and repairs UTF-8.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Whether the bytes are well-formed UTF-8 (no surrogates, no overlong forms).
bool utf8_is_valid(const void *data, size_t size);

// Decodes the first character. Returns its size in bytes, or 0 if it is malformed.
unsigned utf8_take(const unsigned char *data, size_t size, uint32_t *ret_code);

// Writes a code point, in at most UTF8_SIZE_MAX bytes. Returns their number.
enum { UTF8_SIZE_MAX = 4 };
size_t utf8_put(char *out, uint32_t code);

// Repairs in place: each byte that isn't part of a valid character becomes '?'.
void utf8_repair(void *data, size_t size);

// The size of a truncated text without the incomplete character at its end, if any.
size_t utf8_whole_size(const char *text, size_t size);

// Returns the size of the odd space at the start of `text`, or 0. Odd spaces come with text that
// was copied from a web page or a chat: the no-break space, and Unicode's other white space.
size_t utf8_measure_odd_space(const char *text);
// The same, and for the characters without a width too: U+200B and the byte order mark.
size_t utf8_measure_invisible(const char *text);
// Cuts plain and odd spaces off the end, in place.
void utf8_trim_end(char *text);
