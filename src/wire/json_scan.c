// SPDX-License-Identifier: Apache-2.0
//
// See json_scan.h. Every function here moves s->at forward only, so a text is walked once.

#include "wire/json_scan.h"

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "base/utf8.h"

static const char escape_names[] = "\"\\/bfnrt";
static const char escape_values[] = "\"\\/\b\f\n\r\t";

void json_scan_init(struct json_scan *s, const char *text, size_t size)
{
    size_t mark_size = size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    s->start = text + mark_size;
    s->at = s->start;
    s->end = text + size;
    s->error.code = 0;
    s->error.text[0] = '\0';
    // Detect UTF-16 by its byte order mark, or by a zero byte in the first character.
    if (size >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0 ||
                      (text[0] == '\0') != (text[1] == '\0'))) {
        error_set(&s->error, -EBADMSG, "the text is in UTF-16: save it as UTF-8");
    }
}

// Names the common mistakes of files that people write.
static const char *find_hint(const struct json_scan *s)
{
    const char *before = s->at;
    if (s->at == s->end)
        return "";
    while (before > s->start && memchr(" \t\r\n", before[-1], 4) != NULL)
        before--;
    char c = s->at[0], next = s->end - s->at > 1 ? s->at[1] : ' ';
    if (c == '#' || (c == '/' && (next == '/' || next == '*')))
        return ": JSON has no comments";
    if ((c == '}' || c == ']') && before > s->start && before[-1] == ',')
        return ": JSON has no comma after the last item";
    char character[UTF8_SIZE_MAX + 1] = "";
    size_t left = (size_t)(s->end - s->at);
    memcpy(character, s->at, left < UTF8_SIZE_MAX ? left : UTF8_SIZE_MAX);
    if (utf8_measure_invisible(character) > 0)
        return ": there is a no-break space, or the like. Use plain spaces";
    return c == '`' ? ": remove Markdown's ```" : "";
}

int json_scan_fail(struct json_scan *s, const char *what)
{
    if (s->error.code != 0)
        return s->error.code;
    size_t line = 1;
    const char *line_start = s->start;
    for (const char *p = s->start; p < s->at; p++) {
        if (*p == '\n') {
            line++;
            line_start = p + 1;
        }
    }
    return error_set(&s->error, -EBADMSG, "%s at line %zu, column %zu%s", what, line,
                     (size_t)(s->at - line_start) + 1,
                     strstr(what, "expected") != NULL ? find_hint(s) : "");
}

char json_scan_peek(struct json_scan *s)
{
    while (s->at < s->end) {
        char c = *s->at;
        if (c != ' ' && c != '\n' && c != '\r' && c != '\t')
            return c;
        s->at++;
    }
    return '\0';
}

int json_scan_char(struct json_scan *s, char wanted)
{
    if (json_scan_peek(s) != wanted || s->at == s->end) {
        char what[32] = "expected ' '";
        what[10] = wanted;
        return json_scan_fail(s, s->at == s->end ? "unexpected end of the text" : what);
    }
    s->at++;
    return 0;
}

int json_scan_literal(struct json_scan *s, const char *literal)
{
    size_t size = strlen(literal);
    if ((size_t)(s->end - s->at) < size || memcmp(s->at, literal, size) != 0)
        return json_scan_fail(s, "expected a value");
    s->at += size;
    return 0;
}

// The value of four hex digits at `p`, or -1.
static int hex4(const char *p, const char *end)
{
    if (end - p < 4)
        return -1;
    int value = 0;
    for (int i = 0; i < 4; i++) {
        int digit = text_hex_digit(p[i]);
        if (digit < 0)
            return -1;
        value = value << 4 | digit;
    }
    return value;
}

// Checks the escape whose backslash is at s->at, and moves past it.
static int scan_escape(struct json_scan *s)
{
    const char *p = s->at + 1;
    if (p == s->end)
        return json_scan_fail(s, "unterminated string");
    if (*p != 'u') {
        if (memchr(escape_names, *p, sizeof(escape_names) - 1) == NULL)
            return json_scan_fail(s, "bad escape in a string");
        s->at += 2;
        return 0;
    }
    int code = hex4(p + 1, s->end);
    if (code < 0)
        return json_scan_fail(s, "bad \\u escape in a string");
    if (code < 0xd800 || code > 0xdfff) {
        s->at += 6;
        return 0;
    }
    p += 5;
    int low = s->end - p >= 6 && p[0] == '\\' && p[1] == 'u' ? hex4(p + 2, s->end) : -1;
    if (code > 0xdbff || low < 0xdc00 || low > 0xdfff)
        return json_scan_fail(s, "half a surrogate pair in a string");
    s->at += 12;
    return 0;
}

// False for bytes that need attention inside a string: quote, backslash, control, non-ASCII.
static inline bool is_plain(unsigned char c)
{
    return c >= 0x20 && c < 0x80 && c != '"' && c != '\\';
}

int json_scan_string(struct json_scan *s, struct json_slice *ret_slice)
{
    if (s->at == s->end || *s->at != '"')
        return json_scan_fail(s, "expected a string");
    const char *first = ++s->at;
    bool escaped = false;
    for (;;) {
        while (s->at < s->end && is_plain((unsigned char)*s->at))
            s->at++;
        if (s->at == s->end)
            return json_scan_fail(s, "unterminated string");
        unsigned char c = (unsigned char)*s->at;
        if (c == '"') {
            *ret_slice = (struct json_slice){first, (size_t)(s->at - first), escaped};
            s->at++;
            return 0;
        }
        if (c == '\\') {
            escaped = true;
            int r = scan_escape(s);
            if (r < 0)
                return r;
        } else if (c < 0x20) {
            return json_scan_fail(s, "raw control character in a string");
        } else {
            uint32_t code;
            unsigned length =
                utf8_take((const unsigned char *)s->at, (size_t)(s->end - s->at), &code);
            if (length == 0)
                return json_scan_fail(s, "invalid UTF-8");
            s->at += length;
        }
    }
}

static bool take_digits(struct json_scan *s)
{
    const char *first = s->at;
    while (s->at < s->end && *s->at >= '0' && *s->at <= '9')
        s->at++;
    return s->at > first;
}

int json_scan_number(struct json_scan *s, struct json_slice *ret_slice)
{
    const char *first = s->at;
    if (s->at < s->end && *s->at == '-')
        s->at++;
    if (s->at < s->end && *s->at == '0')
        s->at++;
    else if (!take_digits(s))
        return json_scan_fail(s, s->at == first ? "expected a value" : "malformed number");
    if (s->at < s->end && *s->at == '.') {
        s->at++;
        if (!take_digits(s))
            return json_scan_fail(s, "malformed number");
    }
    if (s->at < s->end && (*s->at == 'e' || *s->at == 'E')) {
        s->at++;
        if (s->at < s->end && (*s->at == '+' || *s->at == '-'))
            s->at++;
        if (!take_digits(s))
            return json_scan_fail(s, "malformed number");
    }
    *ret_slice = (struct json_slice){first, (size_t)(s->at - first), false};
    return 0;
}

static int skip_scalar(struct json_scan *s, char c)
{
    struct json_slice slice;
    switch (c) {
    case '"':
        return json_scan_string(s, &slice);
    case 't':
        return json_scan_literal(s, "true");
    case 'f':
        return json_scan_literal(s, "false");
    case 'n':
        return json_scan_literal(s, "null");
    case '\0':
        return json_scan_fail(s,
                              s->at == s->end ? "unexpected end of the text" : "expected a value");
    default:
        return json_scan_number(s, &slice);
    }
}

int json_scan_key(struct json_scan *s, struct json_slice *ret_key)
{
    json_scan_peek(s);
    int r = json_scan_string(s, ret_key);
    return r < 0 ? r : json_scan_char(s, ':');
}

int json_scan_skip(struct json_scan *s, unsigned depth_max)
{
    char c = json_scan_peek(s);
    if (c != '{' && c != '[')
        return skip_scalar(s, c);
    if (depth_max == 0)
        return json_scan_fail(s, "nested too deeply");
    char close = c == '{' ? '}' : ']';
    s->at++;
    for (bool has_more = json_scan_peek(s) != close; has_more; s->at += has_more) {
        struct json_slice key;
        int r = c == '{' ? json_scan_key(s, &key) : 0;
        if (r == 0)
            r = json_scan_skip(s, depth_max - 1);
        if (r < 0)
            return r;
        has_more = json_scan_peek(s) == ',';
    }
    return json_scan_char(s, close);
}

int json_scan_finish(struct json_scan *s)
{
    json_scan_peek(s);
    return s->at == s->end ? 0 : json_scan_fail(s, "unexpected text behind the value");
}

size_t json_unescape(const struct json_slice *slice, char *out)
{
    if (!slice->escaped) {
        memcpy(out, slice->data, slice->size);
        return slice->size;
    }
    const char *p = slice->data;
    const char *end = p + slice->size;
    size_t size = 0;
    while (p < end) {
        if (*p != '\\') {
            out[size++] = *p++;
            continue;
        }
        char c = p[1];
        p += 2;
        if (c != 'u') {
            out[size++] = escape_values[strchr(escape_names, c) - escape_names];
            continue;
        }
        uint32_t code = (uint32_t)hex4(p, end);
        p += 4;
        if (code >= 0xd800 && code <= 0xdbff) {
            code = 0x10000 + ((code - 0xd800) << 10) + ((uint32_t)hex4(p + 2, end) - 0xdc00);
            p += 6;
        }
        size += utf8_put(out + size, code);
    }
    return size;
}
