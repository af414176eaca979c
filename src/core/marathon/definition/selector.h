// SPDX-License-Identifier: Apache-2.0
//
// Label selectors, for ?label= of /v2/apps.

#pragma once

#include "base/error.h"
#include "proto/marathon.shape.h"

// Matches labels against a selector: "a", "a==b", "a!=b", "a in (b, c)" or "a notin (b, c)", joined
// by commas. Returns -EINVAL for bad syntax.
int selector_matches(const char *selector, Marathon__TextEntry *const *labels, size_t count,
                     bool *ret_matches, struct error *err);
