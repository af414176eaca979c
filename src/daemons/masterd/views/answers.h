// SPDX-License-Identifier: Apache-2.0
//
// Responses that show all of the master's records: /state and similar, GET_STATE, and the first
// event of SUBSCRIBE. Each answer shows one moment. It is made in pieces in the background
// (walk.h), and sent in pieces (http_blob). All readers share it who asked before that moment and
// may see the same records (struct principal). A reader that asks while it is being made gets the
// next one, so an answer is never older than its request.

#pragma once

#include "masterd/internal.h"

// The callbacks that make one kind of answer. `made` is their state, as returned by `begin`.
struct answer_kind {
    unsigned records; // bits of 1 << enum master_record
    // Called at the moment that the answer shows. `parameter` is that of master_answers_ask.
    void *(*begin)(struct master_server *server, const char *parameter);
    void (*visit)(void *made, enum master_record kind, void *record);
    // Called after the last visit; the caller owns the blob. Returns NULL when env_piece_is_over(),
    // and is then called again. Records may have changed or gone by then.
    struct http_blob *(*finish)(void *made);
    // Frees a piece of `made`, and returns false while there is more. Then `free` frees the rest.
    // May be NULL if freeing is quick.
    bool (*free_piece)(void *made);
    void (*free)(void *made);
    // Returns a framework's id to visit only its records, or NULL for all. May be NULL.
    const char *(*framework)(const void *made);
    // True: also visit records that the readers may not see. The callbacks must not reveal them.
    bool visits_all;
};

// The principal for whom the current answer is made. Valid in `begin`, `visit` and `finish`.
const struct principal *master_answers_reader(const struct master_server *server);

// A reader that waits for an answer. It must stay alive until `ready` or master_answers_leave.
struct answer_reader {
    struct list link; // of the answer
    // Called at the answer's moment: later changes are not in it. May be NULL.
    void (*begins)(struct answer_reader *reader);
    // Take a reference to keep the blob. The blob is NULL if the master is shutting down.
    void (*ready)(struct answer_reader *reader, struct http_blob *blob);
};

// `parameter` distinguishes answers of one kind; it is copied.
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

// For a large response that is made elsewhere: the first checks that there is room for it, and the
// second counts it until it has been sent.
bool master_answers_have_room(struct master_server *server);
void master_answers_count(struct master_server *server, struct http_blob *blob);

void master_answers_init(struct master_server *server);
void master_answers_free(struct master_server *server);
// ops->before_change
void master_answers_before_change(void *ctx, enum master_record kind, void *record);
