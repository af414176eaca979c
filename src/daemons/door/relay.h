// SPDX-License-Identifier: Apache-2.0
//
// Passes the requests of one local connection on to the leading master or to a service, over TLS.

#pragma once

#include "door/internal.h"

enum relay_target { RELAY_MASTER, RELAY_SERVICE, RELAY_TARGET_COUNT };

struct relay;

// `service_turn` says which service is tried first. All relays share it.
struct relay *door_relay_new(struct door *door, enum relay_target target, unsigned *service_turn);
void door_relay_free(struct relay *relay);
// Takes the request over. The connection to the server shows the certificate of `trust`.
void door_relay_send(struct relay *relay, struct http_request *r, struct tls_trust *trust);
// Ends what is under way with a master that no longer leads.
void door_relay_on_leader(struct relay *relay);
