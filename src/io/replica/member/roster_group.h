// SPDX-License-Identifier: Apache-2.0
//
// Makes a group of a secure cluster follow the roster. It cuts the links of removed machines, and
// restarts a member that has moved. For services, it also adds and removes members.

#pragma once

#include "replica/member/member.h"

struct roster_group;

// `has_services`: the members are to be the roster's services. Returns NULL without a membership.
struct roster_group *roster_group_new(struct env *env, struct member *member, bool has_services);
// Call it after member_stop. NULL is fine; returns NULL.
struct roster_group *roster_group_free(struct roster_group *group);

// Appends that a service's group has lost its quorum by removals, and the way out. Returns false if
// it has not.
bool roster_group_put_loss(const struct member *member, struct buf *out);
