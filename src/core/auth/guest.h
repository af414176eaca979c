// SPDX-License-Identifier: Apache-2.0
//
// A *guest* is a person without a Unix account. The `user` of her account is GUEST_PREFIX and her
// name. So her own work runs like a project's, and she shares nothing with a Unix user of her name.

#pragma once

#include <string.h>

#include "base/text.h"
#include "model/project.h"

#define GUEST_PREFIX PROJECT_PREFIX "@" // No project's name has an '@'.

static inline bool user_is_guest(const char *user) // `user` may be NULL
{
    return user != NULL && text_starts_with(user, GUEST_PREFIX);
}

// Returns what a message calls that owner: a guest by her name, and any other owner as she is.
static inline const char *owner_display_name(const char *owner)
{
    return user_is_guest(owner) ? owner + strlen(GUEST_PREFIX) : owner;
}
