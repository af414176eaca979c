// SPDX-License-Identifier: Apache-2.0
//
// Holds containers to the ports that they have: network/ports.c watches all of them together.

#include "container/isolators/isolator.h"

const struct isolator isolator_network_ports = {.name = "network/ports"};
