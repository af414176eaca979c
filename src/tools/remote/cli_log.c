// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_log.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "remote/cli_notes.h"

#define BEYOND_THE_END (UINT64_MAX / 4) // a read there returns only the size

enum { TAIL_SIZE = 64 * 1024, TAIL_LINE_SIZE_MAX = 500 };

// Reads a piece into an arena of its own, since a log may be larger than memory.
static int read_at(struct cli_log *log, uint64_t offset, struct buf *out, uint64_t *ret_next,
                   struct error *err)
{
    struct cli *cli = log->sandbox->cli;
    struct arena *arena = TAKE_PTR(cli->arena);
    cli->arena = arena_new(0, 0);
    int r = cli_sandbox_read(log->sandbox, log->file, offset, out, ret_next, &log->size, err);
    arena_free(cli->arena);
    cli->arena = arena;
    return r;
}

int cli_log_read(struct cli_log *log, struct buf *out, struct error *err)
{
    uint64_t next = 0;
    int r = read_at(log, log->at, log->hides_notes ? &log->held : out, &next, err);
    if (r != 0)
        return r;
    log->at = log->size < log->at ? 0 : next; // 0: it was truncated or rotated
    cli_notes_filter(&log->held, log->at >= log->size, out);
    return 0;
}

// Reads backwards. A piece is larger than a step, so it has the head of each line that it begins.
int cli_log_seek_lines(struct cli_log *log, uint64_t lines, struct error *err)
{
    enum { STEP = 32 * 1024 };
    AUTO_BUF struct buf piece = BUF_INIT;
    uint64_t next, seen = 0;
    int r = read_at(log, BEYOND_THE_END, &piece, &next, err);
    uint64_t end = log->size;
    for (uint64_t begin = end, from; r == 0 && lines > 0 && begin > 0; begin = from) {
        from = begin > STEP ? begin - STEP : 0;
        buf_clear(&piece);
        r = read_at(log, from, &piece, &next, err);
        size_t size = begin - from < piece.size ? (size_t)(begin - from) : piece.size;
        for (; r == 0 && size > 0; size--) {
            // A newline at the very end of the file starts no line.
            if (piece.data[size - 1] != '\n' || from + size == end)
                continue;
            if (log->hides_notes && cli_notes_begin(piece.data + size, piece.size - size))
                continue;
            if (++seen == lines) {
                log->at = from + size;
                return 0;
            }
        }
    }
    if (r == 0)
        log->at = lines > 0 ? 0 : end;
    return r;
}

void cli_log_end(struct cli_log *log, struct buf *out)
{
    if (log->held.size > 0)
        buf_append(out, log->held.data, log->held.size);
    buf_free(&log->held);
}

// ---- the last lines ----

static void put_last_lines(const struct buf *text, size_t lines, const char *indent,
                           struct buf *out)
{
    size_t at = text->size;
    for (size_t seen = 0; at > 0 && seen < lines;) {
        at--;
        seen += text->data[at] != '\n' && (at == 0 || text->data[at - 1] == '\n');
    }
    while (at < text->size) {
        const char *line = text->data + at, *end = memchr(line, '\n', text->size - at);
        size_t size = end != NULL ? (size_t)(end - line) : text->size - at;
        at += size + 1;
        if (size == 0)
            continue;
        buf_puts(out, indent);
        cli_notes_put_harmless(line, size < TAIL_LINE_SIZE_MAX ? size : TAIL_LINE_SIZE_MAX, false,
                               out);
        buf_puts(out, size > TAIL_LINE_SIZE_MAX ? "...\n" : "\n");
    }
}

int cli_log_put_tail(struct cli_sandbox *sandbox, const char *file, size_t lines,
                     const char *indent, struct buf *out, struct buf *check, struct error *err)
{
    struct cli_log log = {.sandbox = sandbox, .file = file};
    AUTO_BUF struct buf piece = BUF_INIT, text = BUF_INIT;
    uint64_t next;
    int r = read_at(&log, 0, &piece, &next, err);
    if (r == 0 && log.size > TAIL_SIZE) {
        buf_clear(&piece);
        r = read_at(&log, log.size - TAIL_SIZE, &piece, &next, err);
        const char *cut = piece.size > 0 ? memchr(piece.data, '\n', piece.size - 1) : NULL;
        if (cut != NULL)
            buf_consume(&piece, (size_t)(cut - piece.data) + 1); // the first line is not whole
    }
    if (r != 0)
        return r;
    if (check != NULL)
        cli_notes_put_check(piece.data, piece.size, check);
    cli_notes_filter(&piece, true, &text);
    put_last_lines(&text, lines, indent, out);
    return 0;
}

void cli_log_put_last_word(struct cli_sandbox *sandbox, struct buf *out)
{
    AUTO_BUF struct buf line = BUF_INIT;
    struct error ignored;
    (void)cli_log_put_tail(sandbox, "mesos-ending.txt", 1, "", &line, NULL, &ignored);
    if (line.size > 0)
        buf_printf(out, ": \"%s\"", text_trim(line.data));
}
