// SPDX-License-Identifier: Apache-2.0
//
// Runs the locksmith of a cluster that is locked in place.

#pragma once

#include "env/env.h"
#include "membership/locking.h"

// NULL: the member's folder, which is the working directory, has no locksmith's state.
struct locksmith *locksmith_new(struct env *env, const struct address *address);
void locksmith_free(struct locksmith *locksmith);                 // NULL is fine
const char *locksmith_trouble(const struct locksmith *locksmith); // NULL: none
