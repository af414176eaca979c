// SPDX-License-Identifier: Apache-2.0
//
// The words of commands that people paste into a shell. A word is quoted only if it needs that.

#pragma once

#include "base/buf.h"

void shell_word_put(struct buf *out, const char *text);
char *shell_word(const char *text); // the caller frees it
