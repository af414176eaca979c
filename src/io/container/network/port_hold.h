// SPDX-License-Identifier: Apache-2.0
//
// Binds a mapped port on the node. A mapping takes the traffic of whichever program has its port,
// and a program on the IPv6 port gets the clients of `localhost`, so no other program may have
// either. It needs only the C library.

#pragma once

#include <stdbool.h>

enum { PORT_HOLD_SOCKETS = 2 };

// The caller closes the sockets; the second is -1 on a node without IPv6. Returns 0 or -errno.
int port_hold_now(int port, bool is_udp, int ret_fds[PORT_HOLD_SOCKETS]);
// The same, but waits up to five seconds, since the port's last program may still be ending.
int port_hold(int port, bool is_udp, int ret_fds[PORT_HOLD_SOCKETS]);
// Whether no socket has the port, for TCP or UDP. A hold can succeed beside a program of root.
bool port_is_unused(int port);
