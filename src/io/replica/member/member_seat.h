// SPDX-License-Identifier: Apache-2.0
//
// Which member of a group this process is. In a secure cluster its key says that, and the group
// knows it by its seat (auth/roster_address.h). Elsewhere a member's address is its name.

#pragma once

#include "replica/member/member_names.h"

struct member_seat {
    size_t index;               // in the list
    struct member_name address; // where the others look for this member
    // This machine lacks that address: it has moved, or is the clone of a master. Until the cluster
    // or an operator has decided which, the member must not open its log.
    bool is_displaced;
};

// Parses a list of members, in which a present address may stand for a seat, and finds this process
// in it. It may block on the name service.
int member_seat_find(struct env *env, const char *members, enum group_kind kind,
                     const struct member_self *self, struct member_names *ret_list,
                     struct member_seat *ret_seat, struct error *err);
