// SPDX-License-Identifier: Apache-2.0
//
// The address by which the other machines reach this one, for `init`, `join` and `readdress`.

#pragma once

#include <netinet/in.h>

#include "cli/frame/cli.h"
#include "membership/membership.h"

bool own_host_is_valid(const char *text); // an IP address or a host name
bool own_host_is_here(const char *host);  // it leads to this machine
// Checks the form of --address.
int own_host_check_given(const char *address, enum member_kind kind, struct error *err);
// Asks whether a given address that this machine lacks is meant.
int own_host_confirm(struct cli *cli, const struct member_machine *machine, struct error *err);
// Finds the address that leads to `masters`, which is a list such as "m1:5050,m2". Without masters
// it takes that of the machine's name, or of its default route.
int own_host_find(const char *masters, char ret_ip[INET_ADDRSTRLEN], struct error *err);
