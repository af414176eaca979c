// SPDX-License-Identifier: Apache-2.0
//
// Spreads the retries of many machines over time.

#pragma once

#include "env/env.h"

// Between half of `ns` and all of it.
static inline int64_t env_jitter(int64_t ns)
{
    return ns / 2 + (int64_t)(env_random_u64() % (uint64_t)(ns / 2 + 1));
}
