// SPDX-License-Identifier: Apache-2.0
//
// Brings JSON into the shape that a table describes: fields in the table's order, with their
// defaults, of the right types and within their limits. null counts as absent, and fields that the
// table does not have are left out.

#pragma once

#include "marathon/problems.h"

enum field_kind {
    FIELD_TEXT,
    FIELD_NUMBER,  // written with a point: 1.0
    FIELD_INTEGER, // a number without a fraction
    FIELD_BOOL,
    FIELD_TEXTS,   // a list of texts
    FIELD_MAP,     // an object whose values are texts; with `fields` they may be such objects, too
    FIELD_OBJECT,  // of `fields`
    FIELD_OBJECTS, // a list of these
    FIELD_NAMED,   // an object whose values are these
    FIELD_OTHER,   // what `read` makes of it
    FIELD_NOT_YET, // refused, unless it says nothing
};

// Returns NULL for a value that is to be left out, or is invalid; the latter is reported in `p`.
typedef struct json_tree *field_read_fn(struct problems *p, const struct json_tree *given,
                                        const struct place *at);

struct field {
    const char *name;
    enum field_kind kind;
    // The text of the value that stands in for one that is absent: "128.0", "tcp"; "{}" for an
    // object, a map or a list that is shown also when it is empty. NULL: it is left out.
    const char *fallback;
    bool is_required;
    double least, most;         // of numbers; `most` 0: none
    const char *const *words;   // that a text may be; NULL: any
    const struct field *fields; // with {0} at the end
    const char *why;            // FIELD_NOT_YET: what stands behind its name; NULL: just that
    field_read_fn *read;
};

// The parts of `given` that are kept are shared with what is returned.
struct json_tree *shape_object(struct problems *p, const struct json_tree *given,
                               const struct field *fields, const struct place *at);
// The same for one value. Returns NULL if it is invalid.
struct json_tree *shape_value(struct problems *p, const struct field *f,
                              const struct json_tree *given, const struct place *at);
