// SPDX-License-Identifier: Apache-2.0
//
// The size of containers' packets. Many clouds have an MTU below Ethernet's, and drop larger
// packets without telling the sender. A container with Ethernet's MTU then hangs at its first large
// reply.

#pragma once

#include <stdbool.h>

enum { MTU_ETHERNET = 1500, MTU_VXLAN_OVERHEAD = 50 };

// Returns the MTU of the default route, up to MTU_ETHERNET. Without that route, the narrowest
// device with an IPv4 address counts, since the agent has one of these addresses. It sends no
// packet.
int mtu_of_uplink(void);
// Returns the MTU of the default route; 0: there is no such route.
int mtu_of_default_route(void);
// Returns the MTU of a device in the network namespace of the socket `fd`; 0: there is no such
// device.
int mtu_of_device(int fd, const char *device);
// Lowers the MTU of such a device to `mtu`. Returns false if the device stays wider.
bool mtu_lower(int fd, const char *device, int mtu);
