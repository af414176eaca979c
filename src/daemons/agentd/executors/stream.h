// SPDX-License-Identifier: Apache-2.0
//
// The stream that carries events to an executor. It is either the HTTP response to its SUBSCRIBE
// (executor.c), or messages that the agent sends to its driver (drivers.c).

#pragma once

#include "agentd/daemon.h"

struct executor_stream;

struct executor_stream_ways {
    // Encodes the event. If `out` stays empty, the event is skipped.
    void (*encode)(struct executor_stream *s, const Mesos__V1__Executor__Event *event,
                   struct buf *out);
    void (*send)(struct executor_stream *s, const struct buf *bytes);
    void (*close)(struct executor_stream *s); // after what was sent before
    void (*free)(struct executor_stream *s);  // closed, and no effect refers to it
};

// The core holds a stream as `void *`. Queued effects may still refer to it after it has closed.
struct executor_stream {
    uint32_t magic;
    const struct executor_stream_ways *ways;
    struct agent_daemon *daemon;
    bool is_open;
    size_t effects; // queued effects that refer to it
    char *framework_id;
    char *executor_id;
};

void executor_stream_init(struct executor_stream *s, struct agent_daemon *daemon,
                          const struct executor_stream_ways *ways,
                          const Mesos__V1__Executor__Call *call);
// Call when the connection to the executor is gone. May free `s`.
void executor_stream_end(struct executor_stream *s);

// Checks the call and its sender. False: the request was refused, and has been answered.
bool executor_api_check(struct agent_daemon *daemon, struct http_request *r,
                        const Mesos__V1__Executor__Call *call);
// The part of that check which is about the sender (caller.c).
bool executor_caller_check(struct agent_daemon *daemon, struct http_request *r,
                           const Mesos__V1__Executor__Call *call);
// Answers with 202, as an effect.
void executor_api_answer(struct agent_daemon *daemon, struct http_request *r);
