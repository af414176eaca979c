// SPDX-License-Identifier: Apache-2.0
//
// Reads a log of a sandbox line by line, with each line's time from the log's index
// (container/output_times.h). It holds one piece of each file, so many logs can be merged.

#pragma once

#include "remote/cli_log.h"

struct timed_log {
    // The caller sets these. `log.sandbox` must have the right path in each call.
    struct cli_log log;
    bool hides_notes;       // see cli_notes.h
    const char *index_file; // NULL: the lines get no times

    // The result of timed_log_next.
    struct buf line; // without its newline
    int64_t time_us; // since 1970, when its last byte was written; 0: not known
    bool continues;  // it is a part of a very long line

    // The rest is private.
    bool is_whole;        // `line` was returned
    uint64_t end;         // of this turn, in the log
    unsigned pieces_left; // in this turn
    struct buf piece;     // of the log, ending at log.at
    size_t piece_used;    // bytes
    struct buf note;      // what may be the start of a note
    uint64_t index_at;    // where the next piece of the index begins
    struct buf records;   // a piece of the index
    size_t records_used;  // bytes
    bool has_all_records; // for `piece`
};

// Begins a turn, which reads at most that many pieces. It also ends at the size that the log has at
// its first read, since a log may grow without end.
void timed_log_begin_turn(struct timed_log *t, unsigned pieces_max);
// Before the first line: moves to the last `lines` lines, and past most lines before `since_us`.
#define TIMED_LOG_ALL_LINES UINT64_MAX
int timed_log_seek(struct timed_log *t, uint64_t lines, int64_t since_us, struct error *err);
// Returns 0 with the next line, or a condition at the end of the turn.
enum { TIMED_LOG_AT_END = 1, TIMED_LOG_HAS_MORE };
int timed_log_next(struct timed_log *t, struct error *err);
// For a log that is read no more: makes `line` of an unfinished one. Returns false if there is
// none.
bool timed_log_take_rest(struct timed_log *t);
void timed_log_free(struct timed_log *t);
