// SPDX-License-Identifier: Apache-2.0
//
// The tokenizer under this folder's JSON readers. It takes strings, numbers and literals from a
// text in memory, and allocates nothing. It accepts strict RFC 8259: valid UTF-8, no raw control
// characters, no lone surrogates. Private to src/wire.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

struct json_scan {
    const char *start;  // of the whole text
    const char *at;     // where the next token begins
    const char *end;    // after the last byte
    struct error error; // of the first failure
};

// A string (without its quotes) or a number, as written in the text.
struct json_slice {
    const char *data;
    size_t size;
    bool escaped; // holds backslash escapes; see json_unescape()
};

// Skips a byte order mark. For UTF-16 input the first token fails, with an error that says so.
void json_scan_init(struct json_scan *s, const char *text, size_t size);

// Records `what` with the line and column of s->at, unless an error is set already. Returns
// -EBADMSG.
int json_scan_fail(struct json_scan *s, const char *what);

// Skips white space. Returns the next byte, or '\0' at the end. A NUL in the text also gives '\0';
// no token begins with it, so reading one fails.
char json_scan_peek(struct json_scan *s);

// Each of these takes one token that begins at s->at. They return 0 or -EBADMSG.
int json_scan_string(struct json_scan *s, struct json_slice *ret_slice);
int json_scan_number(struct json_scan *s, struct json_slice *ret_slice);
int json_scan_literal(struct json_scan *s, const char *literal);
int json_scan_char(struct json_scan *s, char wanted);

// Takes `"key":` with the white space before it.
int json_scan_key(struct json_scan *s, struct json_slice *ret_key);

// Skips one value, nested at most `depth_max` levels deep.
int json_scan_skip(struct json_scan *s, unsigned depth_max);

// After the last value: only white space may follow.
int json_scan_finish(struct json_scan *s);

// Writes a string with its escapes decoded. `out` must hold slice->size bytes. Returns the size.
size_t json_unescape(const struct json_slice *slice, char *out);
