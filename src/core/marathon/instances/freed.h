// SPDX-License-Identifier: Apache-2.0
//
// The ids of the latest reservations that were given up. Such a reservation may be offered again
// after its record is gone, because a call was lost or its agent was away. Only this list tells it
// from a reservation that the stored state has never known, which must not be destroyed.

#pragma once

#include "marathon/state/state.h"

void freed_add(struct marathon *m, const char *id);
bool freed_has(const struct marathon *m, const char *id);
