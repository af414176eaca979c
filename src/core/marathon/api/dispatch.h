// SPDX-License-Identifier: Apache-2.0
//
// What the OpenAPI description needs from dispatch.c.

#pragma once

#include "base/arena.h"

// Returns rest_find_parameters() for such a change. The ids in its path must be valid.
const char *dispatch_find_parameters(struct arena *arena, const char *method, const char *path);
