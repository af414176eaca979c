// SPDX-License-Identifier: Apache-2.0
//
// The users of a partition, an account or a reservation: a map whose keys are the names that an
// admin has given, and the members of the Unix groups among those (batch/queue/groups.h).

#pragma once

#include "base/map.h"
#include "wire/json.h"

#define GROUP_MARK '@' // begins the name of a group

// Writes the users who are there only by a group as "groupUsers", if the list names a group.
void user_list_put_members(const struct map *users, struct json_writer *w);
extern char user_list_by_group; // its address is the value of such a user
