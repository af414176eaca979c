// SPDX-License-Identifier: Apache-2.0
//
// What the files behind package.h share.

#pragma once

#include "cli/package/package.h"

// Replaces each ${...} in `json`, which is from `file`. *ret_json is NULL if a "when" removes it.
int package_fill(struct arena *arena, const struct package *package, const struct json_tree *given,
                 const char *file, const struct json_tree *json, struct json_tree **ret_json,
                 struct error *err);

// Reads a file of the package `name` into the arena. Returns -ENOENT if it does not exist.
int package_read_file(struct arena *arena, const char *name, const char *folder, const char *file,
                      const char **ret_text, struct error *err);

// Returns "text", "number", "boolean", "list" or "object".
const char *package_option_type(const struct json_tree *option);
// Checks a value's type, and that it is one of the option's choices.
int package_check_value(const struct json_tree *option, const struct json_tree *value,
                        struct error *err);
// Checks all values in `given`, and the bounds of all options.
int package_check_given(const struct package *package, const struct json_tree *given,
                        struct error *err);

double package_number(const struct json_tree *value); // 0 if it is no number
// Null, false, 0, an empty text and an empty list are off.
bool package_is_on(const struct json_tree *value);
