// SPDX-License-Identifier: Apache-2.0
//
// The roles that the framework subscribes with: its own, those of its apps and runs, and those for
// which something is still reserved.

#pragma once

#include "marathon/state/state.h"

void roles_begin(struct marathon *m);
void roles_free(struct marathon *m);
void roles_tell(struct marathon *m); // tells the master, if they have changed
// Has the roles sent again if they changed while a subscription was in flight.
void roles_repeat(struct marathon *m);
