// SPDX-License-Identifier: Apache-2.0
//
// Errors that carry their own text. The function that detects an error writes the text, and a
// caller may add context once. Nothing here allocates, so an error path can't fail itself.
//
// Convention for `int f(..., T **ret_x, struct error *err)`: 0 means success. A negative value is a
// negated errno code, which callers pass on unchanged. A positive value comes from the function's
// own enum. Outputs are written only on success. `err` may be NULL.

#pragma once

#include <stdarg.h>
#include <stddef.h>

#define ERROR_TEXT_SIZE 1024 // enough for two sandbox paths

struct error {
    int code;                   // negative errno, or 0 while nothing failed
    unsigned cause;             // an enum code of base/codes.h, if a caller decides by it; else 0
    char text[ERROR_TEXT_SIZE]; // one line, without a full stop at its end
};

// Fills `err` (when not NULL) and returns `code`. A text that does not fit is cut.
int error_set(struct error *err, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Like error_set(), and appends `: <strerror of -code>`. That suffix is never cut off.
int error_errno(struct error *err, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Puts `<formatted>: ` before the existing text. Returns err's code, or `code` if err is NULL.
int error_wrap(struct error *err, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Gives the error that was just set a cause, and returns `code`. error_wrap() keeps the cause, and
// the other functions clear it: `return error_tag(err, CODE_X, error_set(err, -EINVAL, "..."));`
static inline int error_tag(struct error *err, unsigned cause, int code)
{
    if (err != NULL)
        err->cause = cause;
    return code;
}

// The static analyzer sees one file at a time. These macros tell it that the functions above return
// `code`, and that it is negative.
#ifdef __clang_analyzer__
#define ERROR_RETURNED(call, code)                                                                 \
    ({                                                                                             \
        int code_ = (code);                                                                        \
        (void)call;                                                                                \
        if (code_ >= 0)                                                                            \
            __builtin_unreachable();                                                               \
        code_;                                                                                     \
    })
#define error_set(err, code, ...) ERROR_RETURNED(error_set(err, code_, __VA_ARGS__), code)
#define error_errno(err, code, ...) ERROR_RETURNED(error_errno(err, code_, __VA_ARGS__), code)
#define error_wrap(err, code, ...) ERROR_RETURNED(error_wrap(err, code_, __VA_ARGS__), code)
#endif
