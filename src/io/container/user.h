// SPDX-License-Identifier: Apache-2.0
//
// The user that a container runs as. The agent looks it up, so its helpers need no user database.

#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "container/lookup.h"

struct user {
    uid_t uid;
    gid_t gid;
    gid_t *groups; // supplementary ones, `gid` among them
    size_t group_count;
    char *home;
};

// Finds a struct user by its name. The lookup's number is the first id of the owner's range, or 0.
// A project has that id as its uid and gid.
extern const struct lookup_kind user_lookup;
struct user *user_copy(const struct user *user);
struct user *user_free(struct user *user); // NULL is fine; returns NULL
