// SPDX-License-Identifier: Apache-2.0
//
// Passes the requests of one local connection on to the leading master or to a service, over TLS.
// The door's ports use it, and so do `mesos dashboard` and the master's portal.

#pragma once

#include "auth/roster.h"
#include "net/address.h"
#include "net/http.h"

enum relay_target { RELAY_MASTER, RELAY_SERVICE, RELAY_TARGET_COUNT };

struct relay;

// Where the servers are. All relays of a program share one, and its owner keeps it up to date.
struct relay_map {
    struct env *env;
    const char *name; // begins an error text: "The door"
    const struct roster *roster;
    bool has_leader;
    struct address leader;
    // A 401 loses its challenge, so a browser shows no prompt. A lost request gets a 502, since a
    // browser would repeat it after a closed connection.
    bool is_for_browsers;
    bool says_goodbye;     // see goodbye.h; turn it off before the program closes its clients
    unsigned service_turn; // which service is tried first; add 1 to go to the next
};

struct relay *member_relay_new(struct relay_map *map, enum relay_target target);
void member_relay_free(struct relay *relay);
// Takes the request over. The connection to the server shows the certificate of `trust`, or
// the program's own for NULL.
void member_relay_send(struct relay *relay, struct http_request *r, struct tls_trust *trust);
// The same with another target, and a header that names the client. The strings must live as long
// as the request.
void member_relay_send_for(struct relay *relay, struct http_request *r, struct tls_trust *trust,
                           const char *target, struct http_header client);
bool member_relay_is_busy(const struct relay *relay); // It has a request, or sends a response.
void member_relay_hang_up(struct relay *relay);       // Ends that, as the loss of the server would.
// Ends what is under way with a master that no longer leads.
void member_relay_on_leader(struct relay *relay);
// The same with a service that no longer answers.
void member_relay_on_lost_service(struct relay *relay, const struct address *service);
// The service whose turn it is. False: the roster lists none.
bool member_relay_find_service(struct relay_map *map, struct address *ret_address);
