// SPDX-License-Identifier: Apache-2.0
//
// The problems of a definition, in Marathon's format: a list of JSON paths, each with its errors.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "marathon/doc.h"

struct problems {
    struct arena *arena;
    struct json_tree *details; // [{"path": "/id", "errors": ["..."]}]; NULL: nothing is wrong
    bool is_of_type;           // some value has the wrong type, or is missing
};

// A JSON path within a definition, as a linked list on the reader's stack.
struct place {
    const struct place *parent; // NULL: the root
    const char *name;           // of a member; NULL for an item of a list, or the root
    size_t index;               // of that item
};

void problem_add(struct problems *p, const struct place *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// Reports a problem at the member of `at`.
void problem_add_member(struct problems *p, const struct place *at, const char *member,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));
// Returns whether `value` has that type, and reports a problem if it has not.
bool problem_expect(struct problems *p, const struct place *at, const struct json_tree *value,
                    enum json_tree_type type);
// Reports a wrong type. `expected` is "jsstring", "jsnumber", ...
void problem_add_type(struct problems *p, const struct place *at, const char *expected);
