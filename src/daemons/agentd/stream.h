// SPDX-License-Identifier: Apache-2.0
//
// How an executor hears of its events: by the HTTP answer to its SUBSCRIBE (executor.c), or by
// messages that are sent to it (drivers.c). Each embeds this.

#pragma once

#include "agentd/daemon.h"

struct executor_stream;

struct executor_stream_ways {
    // What is sent for the event; nothing: it is passed over.
    void (*encode)(struct executor_stream *s, const Mesos__V1__Executor__Event *event,
                   struct buf *out);
    void (*send)(struct executor_stream *s, const struct buf *bytes);
    void (*close)(struct executor_stream *s); // in order
    void (*free)(struct executor_stream *s);  // it has ended, and no effect names it
};

// The core holds it by `void *`; effects that wait may name it after it has ended.
struct executor_stream {
    uint32_t magic;
    const struct executor_stream_ways *ways;
    struct agent_daemon *daemon;
    bool is_open;
    size_t effects; // that name it
    char *framework_id;
    char *executor_id;
};

void executor_stream_init(struct executor_stream *s, struct agent_daemon *daemon,
                          const struct executor_stream_ways *ways,
                          const Mesos__V1__Executor__Call *call);
// The executor does not hear us any more. `s` may be gone after it.
void executor_stream_end(struct executor_stream *s);

// Whether an executor may make that call, and now. False: it has been answered.
bool executor_api_check(struct agent_daemon *daemon, struct http_request *r,
                        const Mesos__V1__Executor__Call *call);
// The part of that check which asks who is calling (caller.c).
bool executor_caller_check(struct agent_daemon *daemon, struct http_request *r,
                           const Mesos__V1__Executor__Call *call);
// Answers with 202, as an effect.
void executor_api_answer(struct agent_daemon *daemon, struct http_request *r);
