// SPDX-License-Identifier: Apache-2.0
//
// Holds members' apps and groups to the limits of their owners (state/owner_limits.h). An admin's
// request is never refused, but its apps count.

#pragma once

#include "marathon/apps/change.h"

struct rest_call;

// These two refuse a member's request that cannot pass, before the work of reading all of it. They
// return false after they have answered.
bool app_limits_check_body(struct rest_call *c);
bool app_limits_check_count(struct rest_call *c, size_t count); // of apps that it names at least

// Call after plan_changes. Sets `owner` and `new_groups` of the set. Returns false after it has set
// an error response.
bool app_limits_check(const struct marathon *m, struct change_set *set,
                      struct marathon_answer *answer);
// Call after the change is made. Records the owner of its groups, and drops her oldest versions
// while she has too many.
void app_limits_charge(struct marathon *m, const struct change_set *set);
