// SPDX-License-Identifier: Apache-2.0
//
// Guesses which name a mistyped word stands for.

#pragma once

#include "wire/json_tree.h"

// Returns the key of `names` that is most similar to `word`, or NULL if none is close.
const char *cli_spelling_find_like(const struct json_tree *names, const char *word);
