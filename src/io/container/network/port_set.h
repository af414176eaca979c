// SPDX-License-Identifier: Apache-2.0
//
// Keeps a list of ports bound (port_hold.h), for TCP and UDP. A list has a number in each line, and
// ends before the first line without a number.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#define PORT_SET_FILE "published_ports" // the list, in the agent's directory `meta`

struct port_set { // starts as all zero
    size_t count;
    struct held_port *ports;
};

// Releases the other ports, so "" frees the set. Returns false, and logs it once, if some port is
// not bound: call it again later. It does not block.
bool port_set_hold(struct port_set *set, const char *list);
// Holds the ports of PORT_SET_FILE in `directory`, goes into the background, and follows that file.
// It returns only after a failure, with -errno.
int port_set_serve(const char *directory);
