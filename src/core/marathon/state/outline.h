// SPDX-License-Identifier: Apache-2.0
//
// The outline of a piece of work is what everybody in a secure cluster may see of it: its user,
// name, state, size, times and machines.

#pragma once

#include "base/buf.h"

// Replaces the JSON value from `start` to the end of `text` by its outline.
void outline_cut(struct buf *text, size_t start);
// Whether outlines keep this member. Other lists and objects are emptied, other values dropped.
bool outline_keeps(const char *key);
