// SPDX-License-Identifier: Apache-2.0
//
// The names of a group's members. A name is "host:port" in lower case. Its host is a host name or
// an IPv4 address.

#pragma once

#include <stdint.h>

#include "base/error.h"
#include "env/env.h"
#include "group/group.h"

enum { MEMBER_HOST_SIZE = 254, MEMBER_NAME_SIZE = MEMBER_HOST_SIZE + 6 };

struct member_name {
    char text[MEMBER_NAME_SIZE];
    char host[MEMBER_HOST_SIZE];
    uint16_t port;
};

struct member_names {
    struct member_name names[GROUP_MEMBERS_MAX]; // sorted by their text
    size_t count;
};

// Where a process listens, and what its flags call it.
struct member_self {
    const char *listen_ip;    // "0.0.0.0": on all addresses
    const char *advertise_ip; // NULL: not given
    const char *hostname;     // the same
    uint16_t port;            // at which others reach it
};

// Parses "host" or "host:port". With a `default_port` of 0 the port is required.
int member_name_parse(const char *text, uint16_t default_port, struct member_name *ret_name,
                      struct error *err);
// Parses names that are separated by commas or white space.
int member_names_parse(const char *text, uint16_t default_port, struct member_names *ret_names,
                       struct error *err);
// Finds the one name that means this process. It may block on the name service, so call it before
// the loop runs.
int member_names_find_self(struct env *env, const struct member_names *list,
                           const struct member_self *self, size_t *ret_index, struct error *err);
