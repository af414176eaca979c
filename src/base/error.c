// SPDX-License-Identifier: Apache-2.0
//
// See error.h. A text that is too long is truncated.

#include "base/error.h"

#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

#ifdef __clang_analyzer__
#undef error_set
#undef error_errno
#undef error_wrap
#endif

// Like vsnprintf and snprintf, but they truncate only between UTF-8 characters. They return the
// size written.

static size_t put_args(char *out, size_t size, const char *format, va_list args)
    __attribute__((format(printf, 3, 0)));
static size_t put(char *out, size_t size, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static size_t put_args(char *out, size_t size, const char *format, va_list args)
{
    int n = vsnprintf(out, size, format, args);
    if (n >= 0 && (size_t)n < size)
        return (size_t)n;
    size_t whole = utf8_whole_size(out, strlen(out));
    out[whole] = '\0';
    return whole;
}

static size_t put(char *out, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    size_t written = put_args(out, size, format, args);
    va_end(args);
    return written;
}

int error_set(struct error *err, int code, const char *format, ...)
{
    va_list args;

    if (err == NULL)
        return code;
    err->code = code;
    err->cause = 0;
    va_start(args, format);
    put_args(err->text, sizeof(err->text), format, args);
    va_end(args);
    return code;
}

int error_errno(struct error *err, int code, const char *format, ...)
{
    va_list args;
    size_t size;
    char buffer[128];

    if (err == NULL)
        return code;
    err->code = code;
    err->cause = 0;
    const char *reason = strerror_r(code < 0 ? -code : code, buffer, sizeof(buffer));
    va_start(args, format);
    size = put_args(err->text, sizeof(err->text) - strlen(reason) - 2, format, args);
    va_end(args);
    put(err->text + size, sizeof(err->text) - size, ": %s", reason);
    return code;
}

int error_wrap(struct error *err, int code, const char *format, ...)
{
    char former[ERROR_TEXT_SIZE];
    va_list args;
    size_t size;

    if (err == NULL)
        return code;
    memcpy(former, err->text, sizeof(former));
    va_start(args, format);
    size = put_args(err->text, sizeof(err->text), format, args);
    va_end(args);
    put(err->text + size, sizeof(err->text) - size, ": %s", former);
    return err->code != 0 ? err->code : code;
}
