// SPDX-License-Identifier: Apache-2.0
//
// Reads settings as people write them: on several lines, indented, and with comments. A comment
// lasts to the end of its line. It starts with "#" or "//" where an item could start, or with a "#"
// between blanks. So "colour: #fff" has no comment.

#pragma once

#include <stdbool.h>

// Skips white space and lines of comments.
const char *settings_skip(const char *text);

// Whether a value is meant as a JSON object or list, rather than as a path or as plain text. It may
// start with a comment, which the JSON parser then names as the mistake.
bool settings_is_json(const char *text);

// Cuts the next item out of a list, without the white space around it. Returns NULL at the end. A
// line end or one of `separators` ends an item, except within [] or {}.
char *settings_next(char **rest, const char *separators);
