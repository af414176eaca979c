// SPDX-License-Identifier: Apache-2.0
//
// What is wrong with a definition, as Marathon tells it: a list of places, each with its errors.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "marathon/doc.h"

struct problems {
    struct arena *arena;
    struct json_tree *details; // [{"path": "/id", "errors": ["..."]}]; NULL: nothing is wrong
    bool is_of_type;           // one of them: a value has the wrong type, or is missing
};

// Where something stands in a definition: on the stack of whoever reads it.
struct place {
    const struct place *parent; // NULL: the whole
    const char *name;           // of a member; NULL: an item of a list, or the whole
    size_t index;               // of that item
};

void problem_add(struct problems *p, const struct place *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// For a member of what stands at `at`.
void problem_add_member(struct problems *p, const struct place *at, const char *member,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));
// Returns whether `value` has that type, and reports a problem if it has not.
bool problem_expect(struct problems *p, const struct place *at, const struct json_tree *value,
                    enum json_tree_type type);
// A value of another type than was expected: "jsstring", "jsnumber", ...
void problem_add_type(struct problems *p, const struct place *at, const char *expected);
