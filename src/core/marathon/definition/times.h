// SPDX-License-Identifier: Apache-2.0
//
// Times as text, in the form that Marathon has: "2015-09-25T15:13:48.343Z".

#pragma once

#include <stdint.h>

enum { TIME_TEXT_SIZE = 40 };

// Both count milliseconds since 1970.
const char *marathon_time(int64_t ms, char out[TIME_TEXT_SIZE]); // returns `out`
int marathon_parse_time(const char *text, int64_t *ret_ms);      // -EINVAL for any other form
