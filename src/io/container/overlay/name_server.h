// SPDX-License-Identifier: Apache-2.0
//
// Each container of a private network has a name server at the address that Docker's users know. It
// is a dnsmasq in the container's network namespace, which needs neither the agent nor a master. It
// knows the container's names, and forwards other queries. The container's rules translate port 53,
// so the container can have a name server of its own.
//
// These functions block. The caller holds the lock of the order's directory.

#pragma once

#include "base/error.h"
#include "proto/network.pb-c.h"

#define NAME_SERVER_ADDRESS "127.0.0.11"
#define NAME_SERVER_PORT "789"

// Takes the servers of the directory's resolv.conf as the upstream servers, and puts the name
// server in their place. Call it once, before the container starts.
int name_server_configure(const Meseta__NetworkOrder *order, struct error *err);
// Replaces the names by these lines, which have the form of /etc/hosts.
int name_server_set_names(const Meseta__NetworkOrder *order, const char *lines, struct error *err);
// Does nothing if the name server runs, or is not configured. Returns when it listens.
int name_server_start(const Meseta__NetworkOrder *order, struct error *err);
void name_server_remove(const Meseta__NetworkOrder *order); // if there is any
