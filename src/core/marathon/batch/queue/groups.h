// SPDX-License-Identifier: Apache-2.0
//
// Unix groups in the queue's settings: "@students" stands for the members of that group.

#pragma once

#include "marathon/batch/queue/queue_parts.h"
#include "marathon/state/user_list.h"

void groups_begin(struct order *order);
void groups_free(struct order *order);
// Gives the partitions, reservations, accounts and users' terms the members of the groups that they
// name. Call it after any of these has changed.
void groups_apply(struct marathon *m);
// For a request that names these users and groups. Returns false after it has answered: with 422
// for a group that does not exist, or provisionally until the groups are looked up.
bool groups_check(struct rest_call *c, const char *const *names, size_t count);
