// SPDX-License-Identifier: Apache-2.0
//
// Reads a growing file of a sandbox piece by piece, with or without the executor's notes
// (cli_notes.h).

#pragma once

#include "remote/remote.h"

struct cli_log {
    struct cli_sandbox *sandbox;
    const char *file;
    bool hides_notes;
    uint64_t at;     // where the next piece begins
    uint64_t size;   // of the file, at the last read
    struct buf held; // was read, and may begin a note
};

// Appends the next piece to `out`. Starts anew if the file has shrunk.
int cli_log_read(struct cli_log *log, struct buf *out, struct error *err);
// Moves to the start of the last `lines` lines.
int cli_log_seek_lines(struct cli_log *log, uint64_t lines, struct error *err);
// Appends what is still held to `out`, and frees the log's memory.
void cli_log_end(struct cli_log *log, struct buf *out);

// Appends the last `lines` lines that are not empty, from the last 64 KB of the file. Each has
// `indent` before it, is harmless for a terminal, and has a limited length. Notes are left out. If
// one says why a health check has failed, `check` gets that. It may be NULL.
int cli_log_put_tail(struct cli_sandbox *sandbox, const char *file, size_t lines,
                     const char *indent, struct buf *out, struct buf *check, struct error *err);
// Appends `: "WORDS"` if the task says in mesos-ending.txt what its end waits for. A file that is
// missing, or cannot be read, adds nothing.
void cli_log_put_last_word(struct cli_sandbox *sandbox, struct buf *out);
