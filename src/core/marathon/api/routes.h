// SPDX-License-Identifier: Apache-2.0
//
// The row that describes a route of the service: a path, with all paths below it. The dispatch, the
// rights, the check of parameters, /help and the OpenAPI description all read these rows. The
// core's rows are in routes.c, and the shell's in src/daemons/marathond/http.c.

#pragma once

#include "wire/shape.h"

struct http_request;
struct rest_call;

// What the members and viewers of a secure cluster may ask (docs/admin/users.md).
enum route_access {
    FOR_ADMINS,  // nothing
    FOR_READERS, // they read; the handler shows only outlines of other users' work
    FOR_OWNERS,  // members change too; the handler checks whose work it is, and what it asks for
    FOR_VIEWERS, // only in the shell: they use any method
    FOR_ANYBODY, // only in the shell: it needs no login; the handler asks for any key or token
};

// The query parameters that the handler obeys in some of a route's changes. Each parameter has a
// line in ChangeQuery (proto/marathon_requests.proto).
struct route_parameters {
    const char *names;  // between spaces
    const char *verb;   // with a slash if an item follows it; NULL: any
    const char *method; // NULL: any
    const char *below;  // what follows the route's path starts with this; NULL: anything
};
#define PARAMETERS_OF_DEFINITIONS "plan dryRun restart"

// The answer to a request that has succeeded. It may have both forms, or no body.
struct operation_answer {
    int status;                // 0: the slot is unused
    const struct shape *shape; // of its JSON
    const char *type;          // its media type, if it is no JSON
};

// A method at a path, for the OpenAPI description.
struct operation {
    const char *name; // for generated clients
    const char *method;
    const char *path; // with the placeholders of openapi.c
    const char *summary;
    struct operation_answer answers[2];
    const char *errors;        // its statuses beside those of all requests, between spaces
    const struct shape *query; // the parameters of a read
    const char *obeys;         // those that any change may have, and this one obeys
    const char *ignores;       // those of the route's parameters that it takes, without an effect
    const struct shape *body;
    const char *example; // of the body
    bool may_lack_body;
    const char *section; // NULL: the route's
};

struct route {
    const char *path;
    const char *help; // for /help; NULL: this row does not add the path to the HTTP server
    enum route_access access;
    const char *methods;                // "GET,HEAD"; NULL: the handler refuses the wrong methods
    const char *section;                // of the OpenAPI description
    const struct operation *operations; // ends with {0}; may be NULL
    const char *same_as;                // the route that is described in its place; or NULL

    // Only in the core:
    void (*handler)(struct rest_call *c);
    // The verbs that may follow an id, with spaces around each. NULL: the handler parses the path.
    const char *verbs;
    const struct route_parameters *parameters; // the first that fits counts; may be NULL
    bool has_narrower_paths; // a longer path deletes less, so a DELETE may have no empty part
    bool has_versions; // an app, a pod or a group follows the path, so a change may have If-Match

    // Only in the shell:
    void (*serve)(void *ctx, struct http_request *r);
    const char *follows; // /help lists the core's routes up to this path first; or NULL
};

extern const struct route marathon_routes[]; // the core's; ends with {0}

// Returns the core's route with the longest path that `path` is at or below, or NULL.
const struct route *routes_find(const char *path);

// ---- for writing rows ----
#define PARAMETERS(...) .parameters = ((const struct route_parameters[]){__VA_ARGS__, {0}})
#define OPERATIONS(...) .operations = ((const struct operation[]){__VA_ARGS__, {0}})
#define ANSWER(message) .answers = {{200, .shape = &shape_##message}}
#define CREATED(message) .answers = {{201, .shape = &shape_##message}}
#define CREATED_OR(message, other)                                                                 \
    .answers = {{201, .shape = &shape_##message}, {200, .shape = &shape_##other}}
#define STATUS(number) .answers = {{.status = (number)}}
#define PLAIN_TEXT .answers = {{200, .type = "text/plain"}}
#define QUERY(message) .query = &shape_##message
#define BODY(message, json) .body = &shape_##message, .example = (json)
