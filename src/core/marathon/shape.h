// SPDX-License-Identifier: Apache-2.0
//
// Validates and normalizes JSON by a table of fields. The result has the fields in the table's
// order, with their defaults, of the right types and within their limits. null counts as absent.
// Fields that are not in the table are dropped.

#pragma once

#include "marathon/problems.h"

enum field_kind {
    FIELD_TEXT,
    FIELD_NUMBER,  // written with a point: 1.0
    FIELD_INTEGER, // a number without a fraction
    FIELD_BOOL,
    FIELD_TEXTS,   // a list of texts
    FIELD_MAP,     // an object of texts; with `fields`, a value may be such an object
    FIELD_OBJECT,  // an object with `fields`
    FIELD_OBJECTS, // a list of such objects
    FIELD_NAMED,   // an object whose values are such objects
    FIELD_OTHER,   // `read` parses it
    FIELD_NOT_YET, // refused, unless it is empty or false
};

// Returns NULL for a value that is to be left out, or is invalid; the latter is reported in `p`.
typedef struct json_tree *field_read_fn(struct problems *p, const struct json_tree *given,
                                        const struct place *at);

struct field {
    const char *name;
    enum field_kind kind;
    // The default, as text: "128.0", "tcp". "{}" or "[]" makes an empty object, map or list appear
    // in the result. With NULL an absent field stays absent.
    const char *fallback;
    bool is_required;
    double least, most;         // limits of a number; `most` 0: no upper limit
    const char *const *words;   // the allowed texts; NULL: any
    const struct field *fields; // with {0} at the end
    const char *why;            // FIELD_NOT_YET: the error's text after the name; or NULL
    field_read_fn *read;
};

// The result shares its texts with `given`.
struct json_tree *shape_object(struct problems *p, const struct json_tree *given,
                               const struct field *fields, const struct place *at);
// The same for one value. Returns NULL if it is invalid.
struct json_tree *shape_value(struct problems *p, const struct field *f,
                              const struct json_tree *given, const struct place *at);
