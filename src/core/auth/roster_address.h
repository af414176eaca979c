// SPDX-License-Identifier: Apache-2.0
//
// The present addresses of a roster's masters. A master's `address` and `service` are its *seats*:
// its names in the Raft groups of masters and of services. They are the addresses that it joined
// with, and never change. Its present host is the first of its `hosts`. So a move changes no group.

#pragma once

#include "auth/roster.h"

// mesos-door creates this file beside the roster when another node has answered with this master's
// key. The master then does not change its address by itself. `mesos cluster readdress` removes it.
#define ROSTER_DUPLICATE_FILE "duplicate"
// In this file mesos-door notes the network card with a master's address, and in a second line the
// address that the master has left by itself. `mesos cluster readdress` removes it too.
#define ROSTER_MOVES_FILE "moves"

enum { ROSTER_ADDRESS_SIZE = 304 };

// It is returned by value, so `.text` of a call lasts until the end of the full expression.
struct roster_address {
    char text[ROSTER_ADDRESS_SIZE];
};

// "HOST:PORT" with the first of the hosts, and the seat's port. It is "" if `seat` is NULL.
struct roster_address roster_address_at(const char *seat, char *const *hosts, size_t host_count);
struct roster_address roster_master_host(const Meseta__Roster__Roster__Master *master);
struct roster_address roster_master_address(const Meseta__Roster__Roster__Master *master);
struct roster_address roster_service_address(const Meseta__Roster__Roster__Master *master);

// Returns the master with this seat in either group, or NULL. In these three, `roster` may be NULL.
const Meseta__Roster__Roster__Master *roster_find_seat(const struct roster *roster,
                                                       const char *seat);
// The present address of a seat. A seat that the roster lacks is its own address.
struct roster_address roster_locate(const struct roster *roster, const char *seat);
// Returns the seat of the master or service that is at this address now. Returns NULL if the name
// is only the seat of a master that has moved away, and any other name as it is.
const char *roster_seat_at(const struct roster *roster, const char *name);

// Returns the seats of one group, separated by commas. The caller frees the text.
char *roster_list_seats(const struct roster *roster, bool of_services);
// Gives the master with this key another present host. The version stays, since only the leader
// makes versions. -ENOENT: no master has the key.
int roster_move_master(struct roster *roster, const char *key, const char *host, struct error *err);
