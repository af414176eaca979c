// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_timed_log.h"

#include <string.h>

#include "container/output_times.h"
#include "remote/cli_notes.h"
#include "remote/cli_times.h"

enum {
    RECORD_SIZE = OUTPUT_TIMES_RECORD_SIZE,
    LINE_SIZE_MAX = 64 * 1024, // a longer line comes in parts
    SEEK_SLACK = 2048,         // records, which one read returns
};

// ---- the index ----

// Replaces `records` by the piece at `index_at`, and returns the index's number of records. A log
// without an index has none.
static int read_records(struct timed_log *t, uint64_t *ret_count, struct error *err)
{
    struct cli_log index = {.sandbox = t->log.sandbox, .file = t->index_file, .at = t->index_at};
    buf_clear(&t->records);
    t->records_used = 0;
    int r = cli_log_read(&index, &t->records, err);
    if (r != 0 && r != CLI_ERROR_NOT_FOUND)
        return r;
    uint64_t next = r == 0 ? index.at - index.at % RECORD_SIZE : 0;
    *ret_count = index.size / RECORD_SIZE;
    t->has_all_records = next == t->index_at || next / RECORD_SIZE >= *ret_count;
    t->index_at = next;
    return 0;
}

// Returns false if `records` is used up, or the next record is none.
static bool peek_record(const struct timed_log *t, struct time_record *ret_record)
{
    return t->records_used + RECORD_SIZE <= t->records.size &&
           cli_times_parse_record(t->records.data + t->records_used, ret_record);
}

// Moves `time_us` on to the time of that byte of the log. What precedes the first record gets its
// time.
static int find_time(struct timed_log *t, uint64_t offset, struct error *err)
{
    struct time_record record;
    uint64_t count;
    int r = 0;
    while (r == 0 && t->index_file != NULL) {
        if (peek_record(t, &record)) {
            if (record.offset > offset && t->time_us != 0)
                break;
            t->time_us = record.time_us;
            t->records_used += RECORD_SIZE;
        } else if (t->has_all_records) {
            break;
        } else {
            r = read_records(t, &count, err);
        }
    }
    return r;
}

// Skips most of the index before the log's position, and most of the log before `since_us`.
static int bisect_index(struct timed_log *t, int64_t since_us, struct error *err)
{
    uint64_t low = 0, high = 0, count, start = t->log.at;
    if (t->index_file == NULL || (start == 0 && since_us == 0))
        return 0;
    int r = read_records(t, &high, err);
    while (r == 0 && high - low > SEEK_SLACK) {
        uint64_t middle = low + (high - low) / 2;
        struct time_record record;
        t->index_at = middle * RECORD_SIZE;
        r = read_records(t, &count, err);
        if (peek_record(t, &record) && (record.offset <= start || record.time_us < since_us)) {
            low = middle;
            t->log.at = record.offset > start ? record.offset : start;
        } else {
            high = middle;
        }
    }
    t->index_at = low * RECORD_SIZE;
    buf_clear(&t->records);
    return r;
}

// ---- the log ----

int timed_log_seek(struct timed_log *t, uint64_t lines, int64_t since_us, struct error *err)
{
    struct cli_log tail = {
        .sandbox = t->log.sandbox, .file = t->log.file, .hides_notes = t->hides_notes};
    int r = lines != TIMED_LOG_ALL_LINES ? cli_log_seek_lines(&tail, lines, err) : 0;
    t->log.at = tail.at;
    return r != 0 ? r : bisect_index(t, since_us, err);
}

void timed_log_begin_turn(struct timed_log *t, unsigned pieces_max)
{
    t->end = UINT64_MAX;
    t->pieces_left = pieces_max;
}

static int read_piece(struct timed_log *t, struct error *err)
{
    uint64_t before = t->log.at;
    buf_clear(&t->piece);
    t->piece_used = 0;
    if (before >= t->end)
        return TIMED_LOG_AT_END;
    if (t->pieces_left == 0)
        return TIMED_LOG_HAS_MORE;
    t->pieces_left--;
    int r = cli_log_read(&t->log, &t->piece, err);
    if (r == CLI_ERROR_NOT_FOUND)
        t->log.at = 0; // it is yet to be made, or is being rotated
    if (t->log.at < before) {
        t->index_at = 0;
        buf_clear(&t->records);
    }
    if (r != 0)
        return r;
    t->has_all_records = false;
    t->end = t->log.size < t->end ? t->log.size : t->end;
    return t->log.at == before ? TIMED_LOG_AT_END : 0;
}

// Moves the piece's bytes up to its next newline into `line`, without notes.
static int take_segment(struct timed_log *t, struct error *err)
{
    const char *start = t->piece.data + t->piece_used;
    size_t left = t->piece.size - t->piece_used;
    const char *newline = memchr(start, '\n', left);
    size_t size = newline != NULL ? (size_t)(newline - start) + 1 : left;
    uint64_t behind = left - size + 1; // too much if the master has replaced invalid UTF-8
    int r = find_time(t, t->log.at > behind ? t->log.at - behind : 0, err);
    if (r != 0)
        return r;
    t->piece_used += size;
    buf_append(t->hides_notes ? &t->note : &t->line, start, size);
    cli_notes_filter(&t->note, newline != NULL || t->log.at >= t->log.size, &t->line);
    return 0;
}

static void drop_returned_line(struct timed_log *t)
{
    if (t->is_whole)
        buf_clear(&t->line);
    t->is_whole = false;
}

int timed_log_next(struct timed_log *t, struct error *err)
{
    drop_returned_line(t);
    while (!t->is_whole) {
        int r = t->piece_used < t->piece.size ? take_segment(t, err) : read_piece(t, err);
        if (r != 0)
            return r;
        t->continues = t->line.size == 0 || t->line.data[t->line.size - 1] != '\n';
        t->is_whole = !t->continues || t->line.size >= LINE_SIZE_MAX;
    }
    t->line.size -= !t->continues;
    return 0;
}

bool timed_log_take_rest(struct timed_log *t)
{
    drop_returned_line(t);
    if (t->note.size > 0)
        buf_append(&t->line, t->note.data, t->note.size);
    buf_clear(&t->note);
    t->continues = false;
    t->is_whole = true;
    return t->line.size > 0;
}

void timed_log_free(struct timed_log *t)
{
    buf_free(&t->line);
    buf_free(&t->piece);
    buf_free(&t->note);
    buf_free(&t->records);
}
