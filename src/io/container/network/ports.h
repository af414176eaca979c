// SPDX-License-Identifier: Apache-2.0
//
// Sets of ports, for the isolator network/ports.

#pragma once

#include "base/error.h"

// port_set_read parses "[31000-31009, 8080-8080]"; blanks are optional. -EINVAL: malformed.
enum { PORT_COUNT = 65536 };
struct port_set {
    unsigned char bits[PORT_COUNT / 8];
};
int port_set_read(const char *text, struct port_set *ret_set, struct error *err);
