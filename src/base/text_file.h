// SPDX-License-Identifier: Apache-2.0
//
// Reads files that people edit: settings, lists, JSON. Windows editors may add a byte order mark,
// end lines with CRLF, or write UTF-16. All three are undone here.

#pragma once

#include <stddef.h>

#include "base/error.h"

// Returns the file's text as UTF-8 with "\n" line ends, without leading and trailing white space.
// The caller frees it with mem_free(). -EFBIG: more than `limit` bytes. -EILSEQ: not text; the
// error names the line.
int text_file_read(const char *path, size_t limit, char **ret_text, struct error *err);
// The same without trimming, for callers that count lines or write the text back.
int text_file_read_whole(const char *path, size_t limit, char **ret_text, struct error *err);
