// SPDX-License-Identifier: Apache-2.0
//
// A program's output for -o json: one object for each line, as {"taskId", "file", "line"}. A line
// of more than 64 KB comes in pieces, and all but the last have "continues". Bytes that are no
// UTF-8 become U+FFFD.

#pragma once

#include "cli/frame/cli.h"

struct cli_lines {
    const char *task_id;  // NULL: left out
    const int64_t *index; // of a run's element; NULL: left out
    const char *file;
    struct buf held; // an unfinished line
};

// Appends an object and a newline to `out` for each line that is whole now.
void cli_lines_put(struct cli_lines *lines, const char *data, size_t size, struct buf *out);
// Appends the unfinished line, if there is one, and frees it.
void cli_lines_end(struct cli_lines *lines, struct buf *out);

// These write to standard output: as such objects with -o json, and otherwise unchanged.
void cli_lines_print(const struct cli *cli, struct cli_lines *lines, const char *data, size_t size);
void cli_lines_print_end(struct cli_lines *lines);
