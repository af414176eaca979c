// SPDX-License-Identifier: Apache-2.0
//
// Messages that people write, in Marathon's dialect of JSON. A message's shape is the table of its
// rules: names, limits, fixed words. proto/shapes.py generates the shapes from the options in
// proto/shape.proto.
//
// A message is read, adjusted by its user, and then completed. Until then its has_ flags tell what
// was given. A list that was given is not NULL, even if it is empty.

#pragma once

#include "wire/problems.h"
#include "wire/wire.h"

// Checks one value that has been read without a problem. `slot` points to the string, number or
// message pointer.
typedef void shape_check_fn(struct problems *p, void *slot, const struct place *at);

struct shape;

// proto/shape.proto explains the members.
struct shape_field {
    const char *key;
    const struct shape *shape; // of a message
    double min, max;
    const char *infinite, *words, *refused;
    const char *note, *pattern; // NULL: none
    shape_check_fn *verify;
    bool is_map, whole, internal, lax, bare, always, dropped, as_given, unshown, unstored, live;
    bool nullable;
};

struct shape {
    const ProtobufCMessageDescriptor *type;
    const struct shape_field *fields; // in the order of the type's
    const char *const *reserved;      // ends with NULL
    const char *closed, *note;
    const struct shape *base;
};

// ---- shape_read.c ----
// Each returns a message that shares its texts with `given`, or NULL if that is no object. null
// counts as absent.

// Reports all problems, and notes unknown fields in `p`. Invalid values are left out.
void *shape_read(struct problems *p, const struct shape *shape, const struct json_tree *given,
                 const struct place *at);
// The same for Chronos, which takes "0.5" for 0.5 and the reverse. Empty fields count as absent,
// and numbers have no limits.
void *shape_read_loosely(struct problems *p, const struct shape *shape,
                         const struct json_tree *given);
// Reads what was stored. No rule applies, because whatever was once accepted must load again.
void *shape_load(struct arena *arena, const struct shape *shape, const struct json_tree *given);
// Replaces *text by the one of `words` that it equals in any letter case, or reports a problem.
bool shape_match_word(struct problems *p, const char *words, char **text, const struct place *at);

// ---- shape.c ----

// Sets all defaults, at every depth. Afterwards required and `always` fields are never NULL.
void shape_complete(struct arena *arena, const struct shape *shape, void *message);
// Gives `message` the fields of `former` that it lacks. They are not copied.
void shape_inherit(const struct shape *shape, void *message, const void *former);
// Compares complete messages, and returns the key of a field that differs, or NULL. The order of a
// map's entries doesn't matter.
const char *shape_find_difference(const struct shape *shape, const void *a, const void *b,
                                  bool skips_live);

enum shape_use { SHAPE_SHOWN, SHAPE_STORED };
// Writes the fields that are set.
void shape_put(struct json_writer *w, const struct shape *shape, const void *message,
               enum shape_use use);
// The same into an object that is open.
void shape_put_members(struct json_writer *w, const struct shape *shape, const void *message,
                       enum shape_use use);

// An empty list that is written as [] or {}. wire_copy() keeps it.
extern void *shape_empty_list[1];

// ---- typed access; `m` may be NULL in the first three ----

#define WIRE_GET(m, field) ((m) != NULL ? (m)->field : (__typeof__((m)->field))0)
// Two arguments: the list and its length.
#define WIRE_LIST(m, list) WIRE_GET(m, list), WIRE_GET(m, n_##list)
// Also declares item##_index.
#define WIRE_FOREACH(m, list, item)                                                                \
    for (size_t item##_index = 0, item##_go = 1;                                                   \
         item##_go && item##_index < WIRE_GET(m, n_##list); item##_index++)                        \
        for (__typeof__(*(m)->list) item = (item##_go = 0, (m)->list[item##_index]); !item##_go;   \
             item##_go = 1)
#define WIRE_SET(m, field, value) ((m)->has_##field = true, (m)->field = (value))
// Lets `to` share a list of `from`.
#define WIRE_SHARE(to, list, from, other)                                                          \
    ((to)->list = (from)->other, (to)->n_##list = (from)->n_##other)
#define WIRE_CLEAR(m, list) ((m)->list = NULL, (m)->n_##list = 0)
// Moves a list to an array that has room for `more` calls of WIRE_PUSH.
#define WIRE_RESERVE(arena, m, list, more)                                                         \
    ((m)->list = shape_grow((arena), (m)->list, (m)->n_##list, (more), sizeof(*(m)->list)))
#define WIRE_PUSH(m, list, value) ((m)->list[(m)->n_##list++] = (value))
void *shape_grow(struct arena *arena, const void *list, size_t count, size_t more, size_t size);
