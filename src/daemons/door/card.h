// SPDX-License-Identifier: Apache-2.0
//
// Which network card has which IPv4 address. A card is told by its name and its MAC address, as in
// "eth0 525400123456". A hypervisor gives the cards of a cloned machine new MAC addresses.

#pragma once

#include <netinet/in.h>

#include "door/internal.h"

// False: no interface with a MAC address has that address.
bool card_find(const char *ip, char ret_card[DOOR_CARD_SIZE]);
// The card's first address that is not link-local. False: it has none, or is not in this machine.
bool card_find_address(const char *card, char ret_ip[INET_ADDRSTRLEN]);
