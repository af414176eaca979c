// SPDX-License-Identifier: Apache-2.0
//
// Quotes the words of commands that people paste into a shell, but only where that is needed.

#pragma once

#include "base/buf.h"

void shell_word_put(struct buf *out, const char *text);
char *shell_word(const char *text); // the caller frees it
