// SPDX-License-Identifier: Apache-2.0
//
// Spreads an app's instances over all nodes that could take them. A round has only some of those
// on offer: the others may be on offer to another role or framework. So a round leaves as many
// instances waiting as those nodes should get. Only an offer proves that a node has room, so that
// wait is short.

#pragma once

#include "marathon/placement/placing.h"

size_t spread_count_volumes(const struct node_entry *entry); // of all apps
// Returns whether the next instance or new volume should wait for an emptier node than that of the
// offer. If so, sets `has_refused`, and has offers asked for again.
bool spread_refuses(struct placing *p, const struct offer *o);

// More than two thirds of an app's instances are on one host.
struct pile {
    size_t count, total; // the instances there, and all
    const char *host;
    const char *free_host; // has none of them, and could take one; NULL: no such node is known
};
// Returns whether the app has a pile that a restart could spread. The names are valid until the
// core's next input.
bool spread_find_pile(struct app *app, struct pile *ret_pile);
