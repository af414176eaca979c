// SPDX-License-Identifier: Apache-2.0
//
// A small HTTP/1.1 client for Mesos' own APIs. It has one connection, sends requests in order, and
// streams the responses. Other servers are reached with libcurl, which tolerates more.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "net/http.h"

struct http_client;
struct http_call;
struct tls_trust;

struct http_call_options {
    const char *method;                // "POST"
    const char *target;                // "/api/v1/scheduler"
    const char *host;                  // for the header Host; NULL: the server's address
    const struct http_header *headers; // Host, Content-Length are added
    size_t header_count;
    const void *body; // copied
    size_t body_size;
    // Timeout until the response's head; 0: 30 s. It restarts while responses to earlier calls are
    // arriving.
    int64_t timeout_ns;
};

struct http_call_callbacks {
    // The response's head has arrived. Header values are valid during the call.
    void (*on_head)(void *ctx, struct http_call *call, int status);
    // Body bytes as they arrive, chunk framing removed.
    void (*on_data)(void *ctx, struct http_call *call, const void *data, size_t size);
    // The last callback; the call is freed after it. `err` is NULL if the response was complete.
    void (*on_end)(void *ctx, struct http_call *call, const struct error *err);
};

// Connects at the first call, and reconnects when needed. `host` is an IP address or a name.
struct http_client *http_client_new(struct env *env, const char *host, uint16_t port);
// Turns TLS off for this client, whatever the process' settings are. Call it before the first send.
void http_client_speak_plainly(struct http_client *c);
// New connections speak TLS with this trust, in place of the process' settings. It holds a
// reference.
void http_client_use_trust(struct http_client *c, struct tls_trust *trust);
// In a secure cluster, a server must have a master's key unless this is called before the first
// send. `machine` is the agent's name in the cluster; with NULL, its certificate must name the
// host.
void http_client_expect_agent(struct http_client *c, const char *machine);
// Enables pipelining: up to `under_way_max` calls (by default 1) may be in flight, once the
// connection has delivered a response. If it breaks, the calls in flight fail, and the peer may or
// may not have handled them.
void http_client_pipeline(struct http_client *c, size_t under_way_max);
struct http_client *http_client_free(struct http_client *c); // running calls end without callback
struct http_call *http_client_send(struct http_client *c, const struct http_call_options *options,
                                   const struct http_call_callbacks *callbacks, void *ctx);
// Stops or resumes reading from the connection, so that TCP slows the peer down.
void http_client_pause(struct http_client *c, bool is_paused);
const char *http_call_header(const struct http_call *call, const char *name); // in on_head
// Likewise. Returns false behind the last header.
bool http_call_header_at(const struct http_call *call, size_t index, struct http_header *ret);
// False: the server has seen nothing of it. Valid until on_end returns.
bool http_call_was_sent(const struct http_call *call);
void http_call_cancel(struct http_call *call); // no further callback
