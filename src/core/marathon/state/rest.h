// SPDX-License-Identifier: Apache-2.0
//
// What the handlers of the API share: reading a request, and writing its answer.

#pragma once

#include "marathon/state/state.h"

struct rest_call {
    struct marathon *marathon;
    const struct marathon_request *request;
    struct marathon_answer *answer;
    struct arena *arena;
    const char *id;             // of the app, group or deployment in the path; "/" for none
    const char *verb;           // the next part of the path: "tasks", "versions", ...; or NULL
    const char *item;           // the part after the verb: a task, a version; or NULL
    bool is_group;              // the path ended with /*: all apps in the group `id`
    struct json_tree *warnings; // texts for the answer; NULL: none
    const char *warning_codes;  // their codes' names, with commas between
    const char *ignored;        // the name of an unknown query parameter; NULL: none
    bool is_replay;             // the core makes a stored request again, whose secrets were checked
};

// ---- the request ----
bool rest_is(const struct rest_call *c, const char *method);
bool rest_is_get(const struct rest_call *c);                         // or HEAD
const char *rest_query(const struct rest_call *c, const char *name); // NULL: absent
// Iterates over the values of a query parameter. Start with *at = 0.
const char *rest_query_next(const struct rest_call *c, const char *name, size_t *at);
bool rest_is_set(const struct rest_call *c, const char *name, bool fallback); // a query flag
bool rest_is_preview(const struct rest_call *c);
// Returns whether the path ends with a slash, or has two in a row. Clients put an id's first slash
// behind "/v2/apps/", so those two do not count.
bool rest_has_empty_part(const struct rest_call *c);
bool rest_read_id(struct rest_call *c, const char *path); // sets c->id; false: it answered 404
struct json_tree *rest_body(struct rest_call *c);         // NULL: it has answered 400

// ---- the answer ----
void answer_name_changed(struct marathon_answer *answer, const char *id); // for the audit log
// Starts the answer anew, and opens the object that is its body.
void answer_open(struct marathon_answer *answer, int status, struct json_writer *w);
void answer_invalid(struct marathon_answer *answer, const char *text); // 422, for the path "/"
// Starts the answer anew, with status 200.
void rest_open(struct rest_call *c, struct json_writer *w);
void rest_open_object(struct rest_call *c, struct json_writer *w); // and opens an object
// Answers 422 if there are problems. Returns whether it did.
bool rest_refuse(struct rest_call *c, const struct problems *p);
void rest_refuse_path(struct rest_call *c); // 404
// Answers 405. `allowed` goes into the Allow header.
void rest_refuse_method(struct rest_call *c, const char *allowed);

// ---- warnings ----
// Adds a warning. It goes into the header Warning, and on success also into the member "warnings".
void rest_warn(struct rest_call *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
// The same with a code of base/codes.h, for a warning that a client acts on.
void rest_warn_of(struct rest_call *c, unsigned code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// `unknown` is as in struct problems.
void warn_of_unknown(struct rest_call *c, const char *id, const struct json_tree *unknown);
void rest_add_warnings(struct rest_call *c); // call after the handler
