// SPDX-License-Identifier: Apache-2.0
//
// A stream of events: one POST whose response is an open-ended RecordIO stream. Schedulers and
// executors both subscribe this way.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"
#include "env/env.h"
#include "net/address.h"
#include "net/http.h"
#include "wire/content.h"

struct event_stream;

struct event_stream_order {
    const struct address *address;
    const char *target;                           // "/api/v1/scheduler"
    const char *authorization;                    // header value, or NULL
    struct http_header header;                    // one more, if it has a name
    enum content_type content;                    // of the request and of the events
    const ProtobufCMessage *call;                 // SUBSCRIBE
    const ProtobufCMessageDescriptor *descriptor; // of the events
};

struct event_stream_callbacks {
    // The response's status is 200. Its headers can be read from `call`.
    void (*on_open)(void *ctx, const struct http_call *call);
    // The response has another status, and on_end follows. May be NULL.
    void (*on_other_status)(void *ctx, const struct http_call *call);
    // Gets an event before it is decoded. Returning true skips on_event. May be NULL.
    bool (*on_record)(void *ctx, const void *record, size_t size);
    // One event; the message lives until the callback returns.
    void (*on_event)(void *ctx, const ProtobufCMessage *event);
    // The last callback, and the only one that may free the stream. `status` is the response's, or
    // 0 if none came. `err` says why the stream ended; for a status other than 200 it holds the
    // body. `location` is the Location header, or "".
    void (*on_end)(void *ctx, int status, const char *location, const struct error *err);
};

// True for a 4xx status that a retry would get again.
bool event_stream_is_refusal(int status);

// Copies everything in `order`.
struct event_stream *event_stream_new(struct env *env, const struct event_stream_order *order,
                                      const struct event_stream_callbacks *callbacks, void *ctx);
// No callback comes after it. NULL is fine; returns NULL.
struct event_stream *event_stream_free(struct event_stream *stream);
