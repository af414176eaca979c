// SPDX-License-Identifier: Apache-2.0
//
// Assertions that stay on in release builds. A failed one prints the condition and its place to
// standard error, and aborts. Failover and recovery then take care of the bug's effects.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#define CHECK(condition)                                                                           \
    (__builtin_expect(!!(condition), 1) ? (void)0 : check_failed(#condition, __FILE__, __LINE__))

// Casts a callback's `void *` back to its struct, and checks the struct's `uint32_t magic`.
#define CHECK_CAST(type, magic_value, pointer)                                                     \
    ({                                                                                             \
        struct type *cast_ = (pointer);                                                            \
        CHECK(cast_ != NULL && cast_->magic == (magic_value));                                     \
        cast_;                                                                                     \
    })

// For code that uses global state without a lock. A worker thread that calls it fails at once, and
// not in a rare race.
#define CHECK_NOT_ON_WORKER() CHECK(!check_is_on_worker)
extern _Thread_local bool check_is_on_worker;

_Noreturn void check_failed(const char *condition, const char *file, int line);
