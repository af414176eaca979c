// SPDX-License-Identifier: Apache-2.0
//
// What a long command is waiting for, on standard error. A terminal gets one line that is redrawn,
// with the time so far. A file or a pipe gets plain lines, ever less often. A short wait prints
// nothing, and neither does -q.
//
// Call cli_progress in each round of a wait, also if nothing has changed. Any other output of the
// program erases the line first, and so does its end.

#pragma once

#include "remote/remote.h"

// The text is cleaned. If it is wider than the terminal, it is also printed whole.
void cli_progress(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
// The same for a text that users must not miss. Each new one is printed at once, and stays.
void cli_progress_tell(const struct cli *cli, const char *text);
// The same with a bar, for `done` of `total` things.
void cli_progress_bar(const struct cli *cli, uint64_t done, uint64_t total, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
// Erases the line. The next wait counts its time anew.
void cli_progress_end(void);

// For cli_stdout.c: erases the line until the next call of cli_progress.
void cli_progress_hide(void);
// Call it before a command that may have -q runs.
void cli_progress_begin(const struct cli *cli);
// For requests that have been under way for `seconds`. A slow one shows the text, unless the
// command has said what it waits for.
void cli_progress_note_request(double seconds, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void cli_progress_end_request(void);

// ---- the rules, without a clock or a file ----

struct cli_meter {
    struct buf text;      // what is awaited
    uint64_t done, total; // `total` is 0 without a bar
    struct buf told;      // the text of the last plain line
    double told_at;       // seconds since the wait began; 0: there was no such line
};

// Appends the plain line that is due after a wait of `seconds`, if one is.
void cli_meter_put_plain(struct cli_meter *meter, double seconds, struct buf *out);
// Appends the line for a terminal, which is narrower than `width`. Returns false if it was cut.
bool cli_meter_put_line(const struct cli_meter *meter, double seconds, size_t width,
                        struct buf *out);
void cli_meter_free(struct cli_meter *meter);
