// SPDX-License-Identifier: Apache-2.0
//
// What each rank of a secure cluster may do (docs/admin/users.md). acls.c asks here first.

#pragma once

#include <stdbool.h>

#include "auth/action.h"
#include "auth/roster.h"

// On which objects a rank may perform an action.
enum reach { REACH_NONE, REACH_SOME, REACH_ALL };
enum reach rank_find_reach(enum rank rank, enum action action);

// Returns NULL if the rank allows the action on `object`, which may be NULL. Otherwise it returns
// the reason, a constant phrase such as "a viewer may not do this".
const char *rank_find_refusal(struct standing standing, enum action action, const char *object);
