// SPDX-License-Identifier: Apache-2.0
//
// The codes of the service's warnings. They come in a header, and the texts come in the body.

#pragma once

#include "base/codes.h"
#include "wire/json_tree.h"

// Call these two in turn for an answer. `header` is NULL if it has none.
void cli_warning_codes_note_header(struct arena *arena, const char *header);
void cli_warning_codes_note_body(const struct json_tree *body);
// Takes an entry of the member "warnings" of any answer so far.
enum code cli_warning_code(const struct json_tree *warning);
