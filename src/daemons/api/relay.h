// SPDX-License-Identifier: Apache-2.0
//
// Forwards a request to another daemon, and streams the response back. Only a bounded amount is
// queued here; a slow client makes the peer wait. Without progress, both connections are closed. A
// truncated response is truncated here too, and never looks complete.
//
// The response appears under our own origin, so browsers are told to run nothing in it. Only a few
// headers are passed in either direction.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "net/http.h"

// A daemon's forwarded requests. None is left once its http_server is freed.
struct relays {
    struct env *env;
    size_t peer_max; // limit per peer, so that a hanging one blocks no others; 0: none
    size_t count;
    struct relay *first;
};

// All texts live as long as the request.
struct relay_order {
    const char *host;
    uint16_t port;
    const char *name;   // the peer, for error texts: "Agent X"
    const char *target; // "/files/read?path=..."
    bool is_agent;
    bool is_own;         // in a secure cluster the daemon asks in its own name, not the client's
    const char *machine; // of an agent in a secure cluster; NULL: unknown
    // A header's value; NULL: none. In a secure cluster, API_FOR_HEADER is sent in its place.
    const char *authorization;
    // If set, `authorization` is the daemon's own login, and is sent only when the peer asks for
    // this realm. A 401 from the peer then reaches the client as 403.
    const char *own_realm;
    // If set, a 200 response is collected, up to 16 MiB, and this responds in its place.
    void (*rewrite)(void *ctx, struct http_request *r, const struct buf *body);
    void *ctx;
};

// Responds now or later; with 503 if too many requests are being forwarded.
void relay_request(struct relays *relays, struct http_request *r, const struct relay_order *order);
