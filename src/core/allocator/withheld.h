// SPDX-License-Identifier: Apache-2.0
//
// Tells the master's views which resource of an agent is not offered.

#pragma once

struct allocator;

// Returns the name that allocator_withhold was given; NULL if there is none, or no such agent.
const char *allocator_withheld(const struct allocator *a, const char *agent_id);
