// SPDX-License-Identifier: Apache-2.0
//
// A driver's address, such as "scheduler-8d0c@10.0.0.7:41234": a name within its process, and the
// IP address and port that the process listens on.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

enum {
    LIBPROCESS_NAME_MAX = 200,
    LIBPROCESS_IP_MAX = 46,
    LIBPROCESS_TEXT_SIZE = LIBPROCESS_NAME_MAX + LIBPROCESS_IP_MAX + 10,
};

struct libprocess_address {
    char name[LIBPROCESS_NAME_MAX + 1]; // only characters that are safe in a URL path
    char ip[LIBPROCESS_IP_MAX + 1];     // an address, no host name; without brackets
    uint16_t port;                      // not 0
    char text[LIBPROCESS_TEXT_SIZE];    // all of it, as drivers write it
};

// Returns -EINVAL if the text is not such an address.
int libprocess_address_parse(const char *text, struct libprocess_address *ret_address,
                             struct error *err);
void libprocess_address_make(const char *name, const char *ip, uint16_t port,
                             struct libprocess_address *ret_address);

// The address that a message's sender claims, from the header `Libprocess-From` or `User-Agent`
// ("libprocess/..."). Either may be NULL. Returns -EINVAL if neither has one.
int libprocess_address_of_sender(const char *from, const char *user_agent,
                                 struct libprocess_address *ret_address, struct error *err);

// Extracts the IP address from "10.0.0.7:41234" or "[::1]:5050". Returns false if there is none.
bool libprocess_peer_ip(const char *peer, char ret_ip[LIBPROCESS_IP_MAX + 1]);
