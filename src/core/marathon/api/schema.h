// SPDX-License-Identifier: Apache-2.0
//
// Writes JSON schemas from shapes, in two dialects. The one for editors takes every spelling that
// the service takes without a warning, and marks unknown fields. The one for OpenAPI has only
// the plain spellings, because clients are generated from it. Neither has the rules that span
// several fields.

#pragma once

#include "base/map.h"
#include "wire/shape.h"

enum schema_dialect {
    SCHEMA_EDITORS,
    SCHEMA_EDITORS_LOOSE, // for what shape_read_loosely() reads
    SCHEMA_OPENAPI,       // version 3.0
};

// Where a message occurs.
enum schema_use {
    SCHEMA_IN_REQUEST = 1 << 0,
    SCHEMA_IN_ANSWER = 1 << 1,
    SCHEMA_IN_OUTLINE = 1 << 2, // with only the members that outlines keep
    SCHEMA_EMPTIED = 1 << 3,    // in an outline, without any member
    SCHEMA_IN_PATH = 1 << 4,    // in a request whose path can have its id
};

// The messages of one document.
struct schemas {
    enum schema_dialect dialect;
    const struct shape *top; // of a document for editors
    struct arena *arena;
    struct map by_name; // the caller frees it; the values are in the arena
};

// Adds a message, and those that it has.
void schemas_add(struct schemas *all, const struct shape *shape, enum schema_use use);
// Writes an object with a schema for each message that has been added.
void schemas_put(const struct schemas *all, struct json_writer *w);
// Writes the schema that stands for a message which has been added. Mostly that is a reference.
void schemas_put_reference(const struct schemas *all, const struct shape *shape,
                           struct json_writer *w);

// A field, with the message that declares it.
struct schema_field {
    const struct shape *owner;
    const struct shape_field *rule;
    const ProtobufCFieldDescriptor *type;
    bool is_parameter; // of a query
};
// Returns the fields of a message and its bases, in the arena. The list ends with a NULL `rule`.
const struct schema_field *schema_list_fields(struct arena *arena, const struct shape *shape);
// Writes the schema of a field, with its note.
void schemas_put_field(const struct schemas *all, const struct schema_field *field,
                       struct json_writer *w);

// Returns the message with the fields that are replaced before `shape` is read, or NULL.
const struct shape *schema_find_old_forms(const struct shape *shape);

// Returns the name of the nth schema for editors, such as "app"; or NULL.
const char *schema_name(size_t n);
// Appends that schema as a document of draft 7. Returns false if there is none with this name.
bool schema_write(const char *name, struct buf *out);
