// SPDX-License-Identifier: Apache-2.0
//
// Reserves published ports (model/published_port.h) in a secure cluster. A launch reserves the port
// on its node, and the reservation lasts until the app no longer names the port. The reservation's
// labels are the only record. Another app of the same user can take the port over.

#pragma once

#include "marathon/placement/placing.h"

// Returns whether the offer has the port in a reservation that the version may use.
bool published_is_offered(const struct placing *p, const struct offer *o, int32_t port);
// Returns a fitting offer of a node on which the app's user has its first published port, or NULL.
struct offer *published_choose(struct placing *p);
// Adds the version's published ports to a task's resources, and reserves the ports. The offer must
// have the ports that `resources` lacks.
void published_take(const struct placing *p, struct offer *o, struct resources *resources);
// Unreserves the offer's ports that their apps no longer publish.
void published_sweep(struct marathon *m, struct offer *o);
