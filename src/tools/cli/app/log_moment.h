// SPDX-License-Identifier: Apache-2.0
//
// Parses the times that users type for logs, to microseconds since 1970.

#pragma once

#include <stdint.h>

// Reads the value of --since or --until: an age such as 1h30m or 10mins, seconds since 1970, or a
// date with an optional time of RFC 3339. Without a zone, that is local.
bool cli_times_parse_moment(const char *text, int64_t now_us, int64_t *ret_us);
