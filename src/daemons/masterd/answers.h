// SPDX-License-Identifier: Apache-2.0
//
// Answers that show all of the master's records (/state and its kin, GET_STATE, the first event of
// SUBSCRIBE). Each shows one moment; it is made in pieces, in the background, while the master goes
// on (walk.h), and is then shared by all who asked for it before that moment and may see the same
// (struct principal). Who asks while it is made gets the next one, so that each answer is as new as
// the question. It is sent in pieces too (http_blob).

#pragma once

#include "masterd/internal.h"

// How a kind of answer is made. `made` is what it keeps meanwhile.
struct answer_kind {
    unsigned records; // bits of 1 << enum master_record
    // The moment has come. `parameter`: as of master_answers_ask.
    void *(*begin)(struct master_server *server, const char *parameter);
    void (*visit)(void *made, enum master_record kind, void *record);
    // All was visited. The blob is the caller's. NULL: env_piece_is_over(), and it is called
    // again for the next piece. Records may have changed or gone by then.
    struct http_blob *(*finish)(void *made);
    // Gives back a piece of what was made, as `finish` makes it; false: there is more. Then `free`
    // gives back the rest. NULL: that does not take long.
    bool (*free_piece)(void *made);
    void (*free)(void *made);
    // The id of a framework: only what belongs to it is visited. NULL, and where there is no such
    // function: all.
    const char *(*framework)(const void *made);
    // It visits also what its readers may not see, and tells them nothing of that.
    bool visits_all;
};

// For whom the answer is that is being made: from `begin`, `visit` and `finish`.
const struct principal *master_answers_reader(const struct master_server *server);

// Who wants one; in the record of whoever that is, which stays until `ready` or
// master_answers_leave.
struct answer_reader {
    struct list link; // of the answer
    // The moment has come: what changes from now on is not in the answer. May be NULL.
    void (*begins)(struct answer_reader *reader);
    // Hold the blob to keep it. NULL: the master ends.
    void (*ready)(struct answer_reader *reader, struct http_blob *blob);
};

// `parameter`: what tells one answer of a kind from another; copied.
void master_answers_ask(struct master_server *server, const struct answer_kind *kind,
                        const char *parameter, const struct principal *who,
                        struct answer_reader *reader);
void master_answers_leave(struct answer_reader *reader);
// Asks for the answer and sends it as the response. JSON is wrapped if the request asks for jsonp.
void master_answers_respond_as(struct master_server *server, struct http_request *r,
                               const struct answer_kind *kind, const char *parameter,
                               const char *media_type);
static inline void master_answers_respond(struct master_server *server, struct http_request *r,
                                          const struct answer_kind *kind, const char *parameter)
{
    master_answers_respond_as(server, r, kind, parameter, content_type_name(CONTENT_JSON));
}
// Responds with a copy of a small JSON blob, wrapped in jsonp if the request asks for that.
void master_respond_json(struct http_request *r, struct http_blob *blob);

// For a large answer that is made elsewhere: whether there is room for one more, and counts it
// until all have read it.
bool master_answers_have_room(struct master_server *server);
void master_answers_count(struct master_server *server, struct http_blob *blob);

void master_answers_init(struct master_server *server);
void master_answers_free(struct master_server *server);
// ops->before_change
void master_answers_before_change(void *ctx, enum master_record kind, void *record);
