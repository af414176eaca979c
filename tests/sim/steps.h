// SPDX-License-Identifier: Apache-2.0
//
// `meson setup -Dsteps=true` puts this before each source file of the cores: each member of a list
// or map that a walk comes to is counted, so that the simulator sees a core that walks over all of
// something, whatever the machine's speed. No other build has it.

#pragma once

// Not in tests/sim itself, nor where the cores' headers are not at hand.
#if !defined(STEPS_ARE_NOT_COUNTED) && __has_include("base/list.h")

#include <stdint.h>

#include "base/list.h"
#include "base/map.h"

__attribute__((weak)) uint64_t steps_taken;

#undef LIST_ENTRY
#define LIST_ENTRY(pointer, type, member) (steps_taken++, CONTAINER_OF(pointer, type, member))
#define map_next(map, position) (steps_taken++, map_next(map, position))

#endif
