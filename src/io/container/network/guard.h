// SPDX-License-Identifier: Apache-2.0
//
// Writes the nftables table that guards ports without a login (proto/port_guard.proto). It judges
// only the first packet of a connection, so it needs no connection tracking, and a change of the
// rules cuts no connection.

#pragma once

#include "base/error.h"
#include "proto/network.pb-c.h"

// Replaces the table of `order->guard` in one transaction. It blocks, also on the name service.
int network_guard(const Meseta__NetworkOrder *order, struct error *err);
