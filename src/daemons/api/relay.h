// SPDX-License-Identifier: Apache-2.0
//
// Hands a request on to another daemon, and the answer back as it comes: what the one side has not
// read yet waits with the other, in the kernel, but for a bounded queue. Without progress both are
// given up; an answer that ends early is cut here too, and never looks whole.
//
// What is answered appears on our own origin: browsers are told to run nothing of it. Few headers
// go either way.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "net/http.h"

// What a daemon has handed on. Nothing is under way once its http_server was freed.
struct relays {
    struct env *env;
    size_t peer_max; // requests at one peer, so that one that hangs leaves room for others; 0: all
    size_t count;
    struct relay *first;
};

// All texts live as long as the request.
struct relay_order {
    const char *host;
    uint16_t port;
    const char *name;          // of whom is asked, for error texts: "Agent X"
    const char *target;        // "/files/read?path=..."
    const char *authorization; // a header's value; NULL: none
    // The daemon logs in by itself, in this realm, and only if it is asked to: then `authorization`
    // is its own. Who asked for something gets a 403 then where the peer says 401.
    const char *own_realm;
};

// Answers the request, now or later: with 503 when too many are under way.
void relay_request(struct relays *relays, struct http_request *r, const struct relay_order *order);
