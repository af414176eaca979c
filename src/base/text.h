// SPDX-License-Identifier: Apache-2.0
//
// Parses and formats durations, sizes and numbers as Mesos does (stout's duration.hpp and
// bytes.hpp; rapidjson's doubles). Also has small string helpers.

#pragma once

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

bool text_is_equal(const char *a, const char *b); // NULL equals only NULL
bool text_is_equal_nocase(const char *a, const char *b);
bool text_starts_with(const char *s, const char *prefix);
bool text_ends_with(const char *s, const char *suffix);
char *text_trim(char *s);  // in place; returns within s
char *text_lower(char *s); // A to Z in place; returns s

// The value of a hexadecimal digit, or -1.
int text_hex_digit(char c);
// Writes a number in decimal, without a NUL: at most TEXT_U64_SIZE bytes. Returns their end.
enum { TEXT_U64_SIZE = 20 };
char *text_write_u64(char *at, uint64_t value);

// These fail unless the whole string is a number: "12", "-3".
int text_parse_i64(const char *s, int64_t *ret_value, struct error *err);
int text_parse_u64(const char *s, uint64_t *ret_value, struct error *err);
int text_parse_double(const char *s, double *ret_value, struct error *err); // finite

// "10secs", "1.5mins", units ns us ms secs mins hrs days weeks; nanoseconds.
int text_parse_duration(const char *s, int64_t *ret_ns, struct error *err);
// Formats as Mesos does. It takes the largest unit that gives 1 or more, or the next smaller unit
// if only that gives a whole number: "5secs", "90secs", "100ms", "1.234567891secs".
void text_put_duration(struct buf *out, int64_t ns);

// "512B", "10KB", "2GB", "1TB" (powers of 1024); bytes.
int text_parse_bytes(const char *s, uint64_t *ret_bytes, struct error *err);
void text_put_bytes(struct buf *out, uint64_t bytes); // "2GB", largest unit that divides it

// Writes the shortest decimal that parses back to the same double. Whole numbers get ".0". Outside
// [1e-6, 1e21) it uses an exponent ("1e30", "1.5e-7"). Infinity and NaN become "null".
void text_put_double(struct buf *out, double value);

// snprintf for texts that may be cut: the compiler does not warn of that here.
int text_format(char *out, size_t size, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// ---- showing untrusted text ----

// Decodes the UTF-8 character at `s`. Returns its size in bytes, or 0 if it is malformed.
size_t text_take_character(const char *s, uint32_t *ret_code);
// Whether a character could disguise the text around it: a control character (such as newline or
// escape), a bidirectional override, or an invisible one.
bool text_is_hidden(uint32_t code);
// Appends text with such characters escaped: "a\nb", "\x1b[0m", "\u202e". Bytes that aren't UTF-8
// become "\xff".
void text_put_visible(struct buf *out, const char *text);
// Appends text quoted as one shell word.
void text_put_word(struct buf *out, const char *text);

// RFC 3986 percent coding. Decoding fails (-EINVAL) on a bad escape or an encoded NUL; `+` is a
// space when `form` is set. The result is NUL-terminated and owned by the caller (mem_free).
int text_percent_decode(const char *s, size_t size, bool form, char **ret_text);
void text_percent_encode(struct buf *out, const char *s); // keeps unreserved characters only
