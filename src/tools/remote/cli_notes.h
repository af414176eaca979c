// SPDX-License-Identifier: Apache-2.0
//
// An executor and the fetcher share a sandbox's `stderr` with the task's program. Mesos' clients
// look for their lines there, so the file stays as it is. The commands leave the routine lines, the
// *notes*, out when they show that file. Errors of the executor and the fetcher are no notes.

#pragma once

#include "base/buf.h"

// Returns whether a note begins at `text`.
bool cli_notes_begin(const char *text, size_t size);
// Moves text from `held` to `out`, without the notes. A note may follow an unfinished line of the
// program. What may be the start of a note stays in `held`. `is_at_end` says that `held` reaches to
// the present end of the file.
void cli_notes_filter(struct buf *held, bool is_at_end, struct buf *out);
// Appends why a health check has last failed, if a note says so.
void cli_notes_put_check(const char *text, size_t size, struct buf *out);

// Appends a line of a program so that it cannot move a terminal's cursor. Tabs stay.
void cli_notes_put_harmless(const char *line, size_t size, bool keeps_colours, struct buf *out);
