// SPDX-License-Identifier: Apache-2.0
//
// Sends all calls other than SUBSCRIBE, as POSTs on one connection. Responses come in order.

#pragma once

#include "base/error.h"
#include "env/env.h"
#include "net/address.h"
#include "wire/content.h"

struct poster;

struct poster_order {
    const struct address *address;
    const char *target;
    const char *authorization; // header value, or NULL
    const char *stream_id;     // Mesos-Stream-Id, or NULL
    enum content_type content;
};

// Gets the response to one call: the `tag` it was sent with, the status, and the body's first line.
// If no response came, `status` is 0 and `text` says why.
typedef void poster_answer_fn(void *ctx, int tag, int status, const char *text);

struct poster *poster_new(struct env *env, const struct poster_order *order);
// Drops unanswered calls without a callback. Don't call it from one. NULL is fine; returns NULL.
struct poster *poster_free(struct poster *poster);
// During `on_answer`: the roles that a refusal names, with spaces between. NULL: it has no code.
const char *poster_refused_roles(const struct poster *poster);
// `on_answer` may be NULL.
void poster_send(struct poster *poster, const ProtobufCMessage *call, int tag,
                 poster_answer_fn *on_answer, void *ctx);
// The same for a call that is already encoded in the poster's content type.
void poster_send_body(struct poster *poster, const struct buf *body, int tag,
                      poster_answer_fn *on_answer, void *ctx);
