// SPDX-License-Identifier: Apache-2.0
//
// The OpenAPI description of the service. An operation is a method at a path. Its row names the
// messages of its body and answers. The parameters of a change come from rest_query.c.

#pragma once

#include "wire/shape.h"

// The answer to a request that has succeeded. It may have both forms, or no body.
struct operation_answer {
    int status;                // 0: the slot is unused
    const struct shape *shape; // of its JSON
    const char *type;          // its media type, if it is no JSON
};

struct operation {
    const char *name; // for generated clients; a row with only a name starts a section
    const char *method;
    const char *path; // with the placeholders of openapi.c
    const char *summary;
    struct operation_answer answers[2];
    const char *errors;        // its statuses beside those of all requests, between spaces
    const struct shape *query; // the parameters of a read
    const char *obeys;         // those that any change may have, and this one obeys
    const char *ignores;       // those that rest_query.c lets this one have, without an effect
    const struct shape *body;
    const char *example; // of the body
    bool may_lack_body;
};

extern const struct operation marathon_operations[]; // those of the core; ends with {0}

// Paths that begin with `path` are the same as those with `main`, which alone are described.
struct operation_alias {
    const char *path, *main;
};
extern const struct operation_alias marathon_aliases[]; // ends with {0}

struct openapi_parts {
    const char *version;
    const struct operation *more; // the shell's; ends with {0}; may be NULL
    const char *left_out;         // a sentence on the routes that are not described; may be NULL
};
void openapi_write(const struct openapi_parts *parts, struct buf *out);
