// SPDX-License-Identifier: Apache-2.0
//
// The users of this machine who may connect to a port of this command, as with a browser.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct browser_users {
    uid_t uids[4];
    bool has_told_of_stranger, has_told_of_kernel;
};

struct browser_users browser_users_find(void);
bool browser_users_have(const struct browser_users *users, uid_t uid);
// Listens on 127.0.0.1, at `*port` or, for 0, at a free port. Returns the socket, which does not
// block, or a negative errno code.
int browser_users_listen(uint16_t *port);
// `fd` is an accepted TCP connection. The first refusal is reported on standard error.
bool browser_users_admit(struct browser_users *users, int fd);
