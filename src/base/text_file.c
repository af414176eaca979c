// SPDX-License-Identifier: Apache-2.0

#include "base/text_file.h"

#include <errno.h>
#include <iconv.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"

// Converts UTF-16 to UTF-8, including its byte order mark. After a failure the result ends there
// with a NUL, so that find_wrong_line() names the line.
static char *convert(const char *encoding, char *data, size_t *size)
{
    size_t left = *size, room = 2 * left;
    char *text = mem_zalloc(room + 1), *end = text;
    iconv_t converter = iconv_open("UTF-8", encoding);
    if (converter != (iconv_t)-1) {
        (void)iconv(converter, &data, &left, &end, &room);
        iconv_close(converter);
    }
    *size = (size_t)(end - text) + (left > 0);
    return text;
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
    size_t size;
    int r = file_read(path, limit, &data, &size, err);
    if (r < 0)
        return r;
    // The static build knows these two spellings (packaging/static/main.c).
    const char *encoding = text_starts_with(data, "\xff\xfe")   ? "UTF16LE"
                           : text_starts_with(data, "\xfe\xff") ? "UTF16BE"
                                                                : NULL;
    AUTO_FREE char *text = encoding != NULL ? convert(encoding, data, &size) : TAKE_PTR(data);
    size_t line = find_wrong_line(text, size);
    if (line > 0) {
        return error_set(err, -EILSEQ,
                         "Line %zu of '%s' is not text in UTF-8. Save the file in that encoding",
                         line, path);
    }
    drop_returns(text);
    *ret_text = mem_strdup(text + (text_starts_with(text, "\ufeff") ? 3 : 0));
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
