// SPDX-License-Identifier: Apache-2.0
//
// What drivers.c and driver_login.c share: where drivers are, and who has logged in.

#pragma once

#include "libprocess/out.h"
#include "masterd/internal.h"

struct master_drivers {
    struct libprocess_out *out;
    struct map by_address;                // of the driver, as text -> struct driver
    bool is_advertised;                   // see struct master_server_options
    bool are_trusted;                     // they are where they say
    bool is_alone;                        // nobody tells them of another master than this one
    uint64_t logins_asked, deactivations; // messages that came
    struct map sessions;                  // of logging in: who does it, as text -> struct session
    struct map logins;                    // address of a driver, as text -> struct driver_login
};

// Our own name and address as a driver has it, which it compares: of an election, or what it
// connected to.
void master_driver_self(const struct master_server *server, const struct http_request *r,
                        struct libprocess_address *ret_address);
// Where a driver is answered, and where it connects from. False: its connection has gone.
bool master_driver_ips(const struct master_server *server, const struct http_request *r,
                       const struct libprocess_address *driver, char ret_ip[LIBPROCESS_IP_MAX + 1],
                       char ret_peer_ip[LIBPROCESS_IP_MAX + 1]);

// driver_login.c
void master_driver_login_free(struct master_server *server);
