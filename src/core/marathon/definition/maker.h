// SPDX-License-Identifier: Apache-2.0
//
// Whose a definition is. It belongs to the Unix account that it runs as. If a member has made it, a
// label names her account too, so that nothing starts once that is removed.

#pragma once

#include "marathon/definition/definition.h"

#define MAKER_LABEL "MESOS_MEMBER"

// Returns NULL if it names no user, or is a pod, whose executor runs as mesos-marathon's user.
const char *definition_user(const Marathon__App *definition);
const char *definition_maker(const Marathon__App *definition); // NULL: no member has made it
// Whether a member has made it, or it is a project's, which has no such label.
bool definition_is_of_members(const Marathon__App *definition);
// Sets that label in a copy of the list. A `principal` of NULL removes it.
void maker_set(struct arena *arena, Marathon__TextEntry ***labels, size_t *count,
               const char *principal);
