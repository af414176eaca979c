// SPDX-License-Identifier: Apache-2.0
//
// Alphabets for strspn, and checks of a text against an alphabet. The locale has no effect.

#pragma once

#include <stdbool.h>
#include <string.h>

#define ASCII_DIGITS "0123456789"
#define ASCII_HEX ASCII_DIGITS "abcdef"
#define ASCII_LOWER "abcdefghijklmnopqrstuvwxyz"
#define ASCII_ALNUM ASCII_LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ" ASCII_DIGITS

// Returns whether the text has 1 to `size_max` characters, all from the alphabet.
static inline bool ascii_is_word(const char *text, const char *alphabet, size_t size_max)
{
    size_t size = strspn(text, alphabet);
    return size > 0 && size <= size_max && text[size] == '\0';
}

// Returns whether the text is exactly `count` lower-case hexadecimal digits.
static inline bool ascii_is_hex(const char *text, size_t count)
{
    return strspn(text, ASCII_HEX) == count && text[count] == '\0';
}
