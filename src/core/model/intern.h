// SPDX-License-Identifier: Apache-2.0
//
// Interned strings: equal strings share one reference-counted object, so they compare by pointer.
// Used for role and resource names. Not thread-safe.

#pragma once

#include <stddef.h>
#include <stdint.h>

struct intern {
    uint32_t references;
    uint32_t size; // without the terminating NUL
    char text[];
};

struct intern *intern_get(const char *text); // the caller drops it with intern_drop
void intern_forget(struct intern *s);        // private: frees it after the last drop

// NULL is fine.
static inline struct intern *intern_hold(struct intern *s)
{
    if (s != NULL)
        s->references++;
    return s;
}

// NULL is fine; returns NULL.
static inline struct intern *intern_drop(struct intern *s)
{
    if (s != NULL && --s->references == 0)
        intern_forget(s);
    return NULL;
}
