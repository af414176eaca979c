// SPDX-License-Identifier: Apache-2.0
//
// A call of the HTTP client whose response is collected whole. Use http_client_send to read
// headers, or to act before the response has ended.

#pragma once

#include "base/buf.h"
#include "net/http_client.h"

// `err` is NULL if the response was complete. The callback may free the answer.
typedef void http_answered_fn(void *ctx, const struct error *err);

struct http_answer {
    int status;      // 0 until the head has arrived
    struct buf body; // the caller gives it a limit, checks `overflow`, and frees it
    // Private.
    http_answered_fn *on_answered;
    void *ctx;
};

// Empties `answer`, which must outlive the call, and sends the request.
void http_client_ask(struct http_client *c, const struct http_call_options *options,
                     struct http_answer *answer, http_answered_fn *on_answered, void *ctx);
