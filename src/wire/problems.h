// SPDX-License-Identifier: Apache-2.0
//
// The problems of a JSON document, in Marathon's format: a list of JSON paths, each with its
// errors.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "wire/json_tree.h"

struct problems {
    struct arena *arena;
    struct json_tree *details; // [{"path": "/id", "errors": ["..."]}]; NULL: nothing is wrong
    size_t count;              // of errors
    bool is_of_type;           // some value has the wrong type, or is missing
    // Unknown fields, which are no errors: ["/instanses (did you mean 'instances'?)"]. The texts
    // fit into a quoted string of an HTTP header. NULL: none.
    struct json_tree *unknown;
};

// A JSON path within a document, as a linked list on the reader's stack.
struct place {
    const struct place *parent; // NULL: the root
    const char *name;           // of a member; NULL for an item of a list, or the root
    size_t index;               // of that item
};

// The place of a member, and of an item of the list in a member. Both last until the block ends.
#define PLACE(at, member) (&(const struct place){.parent = (at), .name = (member)})
#define PLACE_ITEM(at, list, i) (&(const struct place){.parent = PLACE(at, list), .index = (i)})

void problem_add(struct problems *p, const struct place *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// Reports a problem at the member of `at`. That may be a path: "container/docker".
void problem_add_member(struct problems *p, const struct place *at, const char *member,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));
// Returns whether `value` has that type, and reports a problem if it has not.
bool problem_expect(struct problems *p, const struct place *at, const struct json_tree *value,
                    enum json_tree_type type);
// Reports a wrong type. `expected` is "jsstring", "jsnumber", ...
void problem_add_type(struct problems *p, const struct place *at, const char *expected);
void problem_add_missing(struct problems *p, const struct place *at);

// Notes an unknown field by its path from `root`. `meant` is a field with a similar name, or NULL.
void problem_add_unknown(struct problems *p, const struct place *root, const struct place *at,
                         const char *meant);
// Whether an entry of `unknown` has that `meant`.
bool problem_unknown_means(const struct json_tree *entry, const char *meant);
bool problem_takes_unknown(const struct problems *p); // false once the list is full
