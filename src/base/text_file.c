// SPDX-License-Identifier: Apache-2.0

#include "base/text_file.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"

enum encoding { UTF_8, UTF_16_LITTLE, UTF_16_BIG };

// Goes by the byte order mark. Without one, a zero byte in the first character means UTF-16.
static enum encoding find_encoding(const unsigned char *data, size_t size, size_t *ret_mark_size)
{
    *ret_mark_size = 0;
    if (size >= 3 && memcmp(data, "\xef\xbb\xbf", 3) == 0) {
        *ret_mark_size = 3;
        return UTF_8;
    }
    if (size < 2 || size % 2 != 0)
        return UTF_8;
    if (memcmp(data, "\xff\xfe", 2) == 0 || memcmp(data, "\xfe\xff", 2) == 0) {
        *ret_mark_size = 2;
        return data[0] == 0xff ? UTF_16_LITTLE : UTF_16_BIG;
    }
    return data[0] != 0 && data[1] == 0   ? UTF_16_LITTLE
           : data[0] == 0 && data[1] != 0 ? UTF_16_BIG
                                          : UTF_8;
}

static void put_utf8(struct buf *out, uint32_t code)
{
    char bytes[UTF8_SIZE_MAX];
    buf_append(out, bytes, utf8_put(bytes, code));
}

// A lone surrogate is passed through. The result is then invalid UTF-8, and is refused later.
static void decode_utf16(const unsigned char *data, size_t size, bool is_big, struct buf *out)
{
    uint32_t high = 0;
    for (size_t i = 0; i + 1 < size; i += 2) {
        uint32_t unit = (uint32_t)data[i + !is_big] << 8 | data[i + is_big];
        if (high != 0 && unit >= 0xdc00 && unit < 0xe000) {
            put_utf8(out, 0x10000 + ((high - 0xd800) << 10 | (unit - 0xdc00)));
            high = 0;
            continue;
        }
        if (high != 0)
            put_utf8(out, high);
        high = unit >= 0xd800 && unit < 0xdc00 ? unit : 0;
        if (high == 0)
            put_utf8(out, unit);
    }
    if (high != 0)
        put_utf8(out, high);
}

// The number of the first line that has a NUL or invalid UTF-8, or 0.
static size_t find_wrong_line(const char *text, size_t size)
{
    size_t line = 1;
    for (size_t at = 0; at < size; line++) {
        const char *end = memchr(text + at, '\n', size - at);
        size_t length = end != NULL ? (size_t)(end - text) - at : size - at;
        if (memchr(text + at, '\0', length) != NULL || !utf8_is_valid(text + at, length))
            return line;
        at += length + 1;
    }
    return 0;
}

// Converts line ends to "\n". In a text without any "\n", a "\r" counts as a line end.
static void drop_returns(char *text)
{
    char *to = text;
    if (strchr(text, '\n') == NULL) {
        for (; (to = strchr(to, '\r')) != NULL;)
            *to = '\n';
        return;
    }
    for (const char *from = text; *from != '\0'; from++)
        if (from[0] != '\r' || from[1] != '\n')
            *to++ = *from;
    *to = '\0';
}

int text_file_read_whole(const char *path, size_t limit, char **ret_text, struct error *err)
{
    AUTO_FREE char *data = NULL;
    size_t size, mark_size;
    int r = file_read(path, limit, &data, &size, err);
    if (r < 0)
        return r;
    AUTO_BUF struct buf decoded = BUF_INIT;
    enum encoding encoding = find_encoding((unsigned char *)data, size, &mark_size);
    char *text = data + mark_size;
    size -= mark_size;
    if (encoding != UTF_8) {
        decode_utf16((unsigned char *)text, size, encoding == UTF_16_BIG, &decoded);
        text = decoded.data != NULL ? decoded.data : data;
        size = decoded.size;
    }
    size_t line = find_wrong_line(text, size);
    if (line > 0) {
        return error_set(err, -EILSEQ,
                         "Line %zu of '%s' is not text in UTF-8. Save the file in that encoding",
                         line, path);
    }
    text[size] = '\0';
    drop_returns(text);
    *ret_text = mem_strdup(text);
    return 0;
}

int text_file_read(const char *path, size_t limit, char **ret_text, struct error *err)
{
    AUTO_FREE char *text = NULL;
    int r = text_file_read_whole(path, limit, &text, err);
    if (r == 0)
        *ret_text = mem_strdup(text_trim(text));
    return r;
}
