// SPDX-License-Identifier: Apache-2.0
//
// Finds the new address of a machine that has lost its own. The renewer then tells the leader.

#pragma once

#include "door/internal.h"

struct mover;

// `address` is NULL if the machine cannot move now, and `why` then says why.
typedef void mover_fn(void *ctx, const char *address, const char *why);

struct mover *mover_new(struct door *door, mover_fn *on_found, void *ctx);
void mover_free(struct mover *mover);
// Call it before each attempt to renew. If the machine may have moved, it begins a search, and
// returns true. `on_found` then runs from the loop.
bool mover_look(struct mover *mover);
