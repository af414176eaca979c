// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster an agent keeps its id and its tasks at a new address. Its instances then get
// that address, for their checks, their DNS names and the API.

#pragma once

struct marathon;

// Compares each instance with its node. Call it after a new list of the master.
void moved_follow_nodes(struct marathon *m);
// Asks for a new list, since a task that does not respond may have a new address.
void moved_look_for_nodes(struct marathon *m);
