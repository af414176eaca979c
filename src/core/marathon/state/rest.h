// SPDX-License-Identifier: Apache-2.0
//
// What the handlers of the API share: the request, its helpers, and the handlers themselves.

#pragma once

#include "marathon/internal.h"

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
};
bool rest_is(const struct rest_call *c, const char *method);
bool rest_is_get(const struct rest_call *c); // or HEAD
void rest_refuse_path(struct rest_call *c);  // 404
// Answers 405. `allowed` goes into the Allow header.
void rest_refuse_method(struct rest_call *c, const char *allowed);
bool rest_is_set(const struct rest_call *c, const char *name, bool fallback); // a query flag
const char *rest_query(const struct rest_call *c, const char *name);          // NULL: absent
// Iterates over the values of a query parameter. Start with *at = 0.
const char *rest_query_next(const struct rest_call *c, const char *name, size_t *at);
bool rest_read_id(struct rest_call *c, const char *path); // sets c->id; false: it answered 404
struct json_tree *rest_body(struct rest_call *c);         // NULL: it has answered 400
// Starts the answer anew, with status 200.
void rest_open(struct rest_call *c, struct json_writer *w);
void rest_open_object(struct rest_call *c, struct json_writer *w); // and opens an object
// Answers 422 if there are problems. Returns whether it did.
bool rest_refuse(struct rest_call *c, const struct problems *p);
struct app *rest_find_app(struct rest_call *c, const char *id); // NULL: it has answered 404
// Answers with the version of an app or pod that the path names, or with 404.
void rest_show_version(struct rest_call *c, const struct app *app);
unsigned rest_embedded(const struct rest_call *c); // the SHOW_... flags that ?embed= asks for
// The input of rest_read_app and rest_read_pod. These turn it into a change, or set an error
// response and return false.
struct rest_update {
    struct json_tree *given;
    const char *id;      // NULL: it is in `given`
    const char *base;    // the group that relative ids are resolved against
    bool is_partial;     // omitted fields keep their values
    struct place *place; // of `given` in the body
};
bool rest_read_app(struct rest_call *c, struct rest_update *update, struct change *ret_change);
bool rest_read_pod(struct rest_call *c, struct rest_update *update, struct change *ret_change);
// `groups` is as in struct change_set.
bool rest_change(struct rest_call *c, struct change *changes, size_t count,
                 const struct map *groups);
void rest_apps(struct rest_call *c);
void rest_pods(struct rest_call *c);
void rest_app_tasks(struct rest_call *c);
void rest_tasks(struct rest_call *c);
void rest_groups(struct rest_call *c);
void rest_queue(struct rest_call *c);
void rest_deployments(struct rest_call *c);
void rest_subscribers(struct rest_call *c);
void rest_jobs(struct rest_call *c);
void rest_job_queue(struct rest_call *c);
void rest_runs(struct rest_call *c);
void rest_chronos(struct rest_call *c);

// ---- rest_query.c ----
// Each returns false after it has answered 400, for what may narrow a change but would be ignored.
bool rest_check_request(struct rest_call *c); // call before the handler
bool rest_check_body(struct rest_call *c, const struct json_tree *body);
bool rest_is_preview(const struct rest_call *c);

// ---- warnings.c ----
// These note warnings. An answer gets them in its header Warning, and a successful one as its
// member "warnings", too.
void rest_warn(struct rest_call *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
void warn_of_app(struct rest_call *c, const struct app *app);
void warn_of_group(struct rest_call *c, const char *id);
// `unknown` is as in struct problems.
void warn_of_unknown(struct rest_call *c, const char *id, const struct json_tree *unknown);
void warn_of_kept_unknown(struct rest_call *c, const struct app *app);
void warnings_keep_unknown(struct app *app, const struct change *change); // after the change
void warnings_add_to_answer(struct rest_call *c);
