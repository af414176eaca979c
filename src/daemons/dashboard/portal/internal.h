// SPDX-License-Identifier: Apache-2.0

#pragma once

#include "access/sessions.h"
#include "masterd/access/shell.h"
#include "net/member_relay.h"

struct portal {
    struct master_server *server;
    struct portal_relays *relays;
};

// ---- relays.c ----

struct portal_relays *portal_relays_new(struct master_server *server);
void portal_relays_free(struct portal_relays *relays);
// Takes the request over, and sends it as the session's user. `target` lives as long as `r`.
void portal_relays_send(struct portal_relays *relays, struct http_request *r,
                        const Meseta__Access__Session *session, enum relay_target daemon,
                        const char *target);
// Cuts the requests and streams whose session has ended.
void portal_relays_sweep(struct portal_relays *relays);

// ---- invitations.c ----

void portal_serve_sessions(void *ctx, struct http_request *r); // `ctx` is the portal
