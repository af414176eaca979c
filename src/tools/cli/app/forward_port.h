// SPDX-License-Identifier: Apache-2.0
//
// A port of `mesos app port-forward`, as the user writes it.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"

struct forward_port {
    uint16_t local;    // 0: any free port
    uint16_t remote;   // its number, or with `is_assigned` its index
    bool is_assigned;  // it is one of the instance's $PORT0, $PORT1 …
    const char *shown; // the remote port, as it was given
};

// Reads REMOTE, LOCAL:REMOTE or :REMOTE. `shown` points into the text.
bool forward_port_parse(struct arena *arena, const char *text, struct forward_port *ret_port);
