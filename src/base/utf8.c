// SPDX-License-Identifier: Apache-2.0

#include "base/utf8.h"

#include <string.h>

unsigned utf8_take(const unsigned char *p, size_t size, uint32_t *ret_code)
{
    if (size == 0)
        return 0;
    if (p[0] < 0x80) {
        *ret_code = p[0];
        return 1;
    }
    unsigned length = p[0] >= 0xf0 ? 4 : p[0] >= 0xe0 ? 3 : 2;
    if (p[0] < 0xc2 || p[0] > 0xf4 || size < length)
        return 0;
    uint32_t code = p[0] & (0xffu >> (length + 1));
    for (unsigned i = 1; i < length; i++) {
        if ((p[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | (p[i] & 0x3fu);
    }
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    if (code < least[length] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        return 0;
    *ret_code = code;
    return length;
}

size_t utf8_put(char *out, uint32_t code)
{
    static const unsigned char first[] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = size - 1; i > 0; i--, code >>= 6)
        out[i] = (char)(0x80 | (code & 0x3f));
    out[0] = (char)(first[size] | code);
    return size;
}

bool utf8_is_valid(const void *data, size_t size)
{
    const unsigned char *p = data;
    const unsigned char *end = p + size;
    while (p < end) {
        while (end - p >= 8) {
            uint64_t word;
            memcpy(&word, p, sizeof(word));
            if ((word & UINT64_C(0x8080808080808080)) != 0)
                break;
            p += 8;
        }
        while (p < end && *p < 0x80)
            p++;
        uint32_t code;
        unsigned length = utf8_take(p, (size_t)(end - p), &code);
        if (p < end && length == 0)
            return false;
        p += length;
    }
    return true;
}

void utf8_repair(void *data, size_t size)
{
    unsigned char *p = data;
    for (size_t at = 0; at < size;) {
        uint32_t code;
        unsigned length = utf8_take(p + at, size - at, &code);
        if (length == 0) {
            p[at] = '?';
            length = 1;
        }
        at += length;
    }
}

size_t utf8_whole_size(const char *text, size_t size)
{
    const unsigned char *p = (const unsigned char *)text;
    size_t first = size; // byte of the last character
    while (first > 0 && size - first < 4 && (p[first - 1] & 0xc0) == 0x80)
        first--;
    if (first == 0 || p[first - 1] < 0xc0)
        return size;
    first--;
    size_t length = p[first] >= 0xf0 ? 4 : p[first] >= 0xe0 ? 3 : 2;
    return size - first < length ? first : size;
}

// ---- odd spaces ----

size_t utf8_measure_odd_space(const char *text)
{
    uint32_t code = 0;
    size_t size = utf8_take((const unsigned char *)text, strnlen(text, UTF8_SIZE_MAX), &code);
    bool is_space = code == 0x85 || code == 0xa0 || code == 0x1680 ||
                    (code >= 0x2000 && code <= 0x200a) || code == 0x2028 || code == 0x2029 ||
                    code == 0x202f || code == 0x205f || code == 0x3000;
    return is_space ? size : 0;
}

size_t utf8_measure_invisible(const char *text)
{
    if (strncmp(text, "\u200b", 3) == 0 || strncmp(text, "\ufeff", 3) == 0)
        return 3;
    return utf8_measure_odd_space(text);
}

void utf8_trim_end(char *text)
{
    char *end = text;
    while (*text != '\0') {
        size_t size = strspn(text, " \t\r\n\f\v");
        size += utf8_measure_odd_space(text + size);
        text += size;
        if (size == 0)
            end = ++text;
    }
    *end = '\0';
}
