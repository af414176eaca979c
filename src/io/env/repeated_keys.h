// SPDX-License-Identifier: Apache-2.0
//
// Remembers which flags of this process have JSON with a repeated key (wire/json_repeats.h), for
// the log and for `mesos status`. A daemon does not refuse such JSON. Any thread may call these
// functions.

#pragma once

#include "base/flags.h"

// Checks the text that a flag has given, and logs a warning if the finding is new. A later text of
// the same flag and path replaces the finding. `flag` is a constant. `path` is NULL if the text is
// the flag's value. A text that is not JSON has no repeated key.
void repeated_keys_check(const char *flag, const char *path, const char *text);
// Checks the value of each flag. A reader of a file that a flag names checks that file itself.
void repeated_keys_check_flags(const struct flag_table *tables, size_t table_count,
                               const void *values);
// Returns the name of a flag that has a repeated key, or NULL.
const char *repeated_keys_find_flag(void);
