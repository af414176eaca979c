// SPDX-License-Identifier: Apache-2.0
//
// Finds repeated keys in JSON that people write. The other readers here accept them, and keep one
// of the values. docs/reference/definitions.md says who refuses such a text, and who warns.

#pragma once

#include "wire/json_tree.h"

// Fails with -EINVAL if an object has a key twice, with values that are written differently. The
// error names the key and both lines, and quotes no value. The keys "//", "#" and "_comment" are
// comments, and may repeat. Syntax errors are left to the reader: the check ends at the first.
int json_check_repeats(const char *text, size_t size, struct error *err);
