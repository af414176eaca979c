// SPDX-License-Identifier: Apache-2.0
//
// What the description of the API asks the dispatch.

#pragma once

#include "base/arena.h"

// Returns rest_find_parameters() for such a change. The ids in its path must be valid.
const char *dispatch_find_parameters(struct arena *arena, const char *method, const char *path);
