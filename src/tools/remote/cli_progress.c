// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_progress.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "env/clock.h"

#define ERASE "\r\033[K"
#define NEWS_S 2.0       // between two plain lines, and before the first
#define REPEAT_S 30.0    // between two plain lines with the same text, at first
#define SILENCE_S 900.0  // between two plain lines, at most
#define REQUEST_S 10.0   // a single request counts as a wait from then on
#define REQUEST_LIVE_S 2 // the same in a terminal

enum { BAR_FROM_WIDTH = 60, LONG_BAR_FROM_WIDTH = 110, WIDTH_DEFAULT = 80 };

// ---- the rules ----

static unsigned percent_of(const struct cli_meter *meter)
{
    if (meter->done >= meter->total)
        return 100;
    return (unsigned)((double)meter->done * 100 / (double)meter->total);
}

// Returns the pause between two plain lines. It grows, so that a wait of days does not fill a log.
static double find_gap(const struct cli_meter *meter, bool is_news)
{
    if (!is_news)
        return fmin(fmax(REPEAT_S, meter->told_at / 2), SILENCE_S);
    if (meter->total > 0)
        return fmin(fmax(NEWS_S, meter->told_at / 4), SILENCE_S);
    return NEWS_S;
}

static bool is_news(const struct cli_meter *meter)
{
    return meter->told.size == 0 || strcmp(meter->told.data, meter->text.data) != 0;
}

void cli_meter_put_plain(struct cli_meter *meter, double seconds, struct buf *out)
{
    if (meter->text.size == 0 || seconds - meter->told_at < find_gap(meter, is_news(meter)))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    buf_puts(out, meter->text.data);
    if (meter->total > 0)
        buf_printf(out, " (%u%% after %s)", percent_of(meter), cli_text_age(arena, seconds));
    else if (!is_news(meter))
        buf_printf(out, " (after %s)", cli_text_age(arena, seconds));
    buf_putc(out, '\n');
    buf_clear(&meter->told);
    buf_puts(&meter->told, meter->text.data);
    meter->told_at = seconds;
}

// Characters beyond Latin, Greek and Cyrillic count twice, since a line that wraps is not erased.
static bool put_fitting(const char *text, size_t room, struct buf *out)
{
    for (size_t used = 0; *text != '\0';) {
        uint32_t code;
        size_t size = text_take_character(text, &code);
        used += code >= 0x1100 ? 2 : 1;
        if (size == 0 || used > room)
            return false;
        buf_append(out, text, size);
        text += size;
    }
    return true;
}

bool cli_meter_put_line(const struct cli_meter *meter, double seconds, size_t width,
                        struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf line = BUF_INIT;
    if (meter->total > 0 && width >= BAR_FROM_WIDTH) {
        unsigned size = width >= LONG_BAR_FROM_WIDTH ? 20 : 10;
        unsigned filled = percent_of(meter) * size / 100;
        buf_putc(&line, '[');
        for (unsigned i = 0; i < size; i++)
            buf_putc(&line, i < filled ? '#' : '.');
        buf_puts(&line, "] ");
    }
    if (meter->total > 0)
        buf_printf(&line, "%u%% ", percent_of(meter));
    buf_printf(&line, "%s  %s", cli_text_age(arena, seconds),
               meter->text.size > 0 ? meter->text.data : "");
    return put_fitting(line.data, width > 0 ? width - 1 : 0, out);
}

void cli_meter_free(struct cli_meter *meter)
{
    buf_free(&meter->text);
    buf_free(&meter->told);
    *meter = (struct cli_meter){0};
}

// ---- standard error ----

// A program has one standard error, so it has one line of progress.
static struct {
    struct cli_meter meter;
    double began;     // monotonic; 0: nothing is awaited
    bool is_quiet;    // the command has -q
    bool is_current;  // nothing else was printed since the last call
    bool is_request;  // the text is that of cli_progress_note_request
    FILE *own_stderr; // while the line is drawn, `stderr` is `eraser`, and this is the real one
    FILE *eraser;
} progress;

static double read_clock(void)
{
    return (double)env_read_clock(CLOCK_MONOTONIC) / NS_PER_S;
}

// Returns 0 unless a line can be redrawn. A command in the background must not draw over a prompt.
static size_t find_width(void)
{
    struct winsize size;
    if (!isatty(STDERR_FILENO) || text_is_equal(getenv("TERM"), "dumb"))
        return 0;
    pid_t foreground = tcgetpgrp(STDERR_FILENO);
    if (foreground > 0 && foreground != getpgrp())
        return 0;
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) < 0 || size.ws_col == 0)
        return WIDTH_DEFAULT;
    return size.ws_col;
}

static void erase(void)
{
    if (progress.own_stderr == NULL)
        return;
    stderr = progress.own_stderr;
    progress.own_stderr = NULL;
    fputs(ERASE, stderr);
}

void cli_progress_hide(void)
{
    erase();
    progress.is_current = false;
}

static ssize_t on_other_text(void *, const char *data, size_t size)
{
    cli_progress_hide();
    return (ssize_t)fwrite(data, 1, size, stderr);
}

// Wraps `stderr`, so that any warning first erases the line, without its writer knowing of that.
static void guard_line(void)
{
    if (progress.eraser == NULL) {
        progress.eraser = fopencookie(NULL, "w", (cookie_io_functions_t){.write = on_other_text});
        if (progress.eraser == NULL)
            return;
        setvbuf(progress.eraser, NULL, _IONBF, 0);
    }
    progress.own_stderr = stderr;
    stderr = progress.eraser;
}

static void show(void)
{
    AUTO_BUF struct buf out = BUF_INIT;
    AUTO_BUF struct buf line = BUF_INIT;
    struct cli_meter *meter = &progress.meter;
    double seconds = read_clock() - progress.began;
    size_t width = find_width();
    bool is_drawn = width > 0 && seconds >= 0.25;
    bool is_whole = is_drawn && cli_meter_put_line(meter, seconds, width, &line);
    if (width == 0 || (!is_whole && meter->total == 0 && meter->text.size > 0 && is_news(meter)))
        cli_meter_put_plain(meter, seconds, &out);
    buf_append(&out, line.data, line.size);
    if (out.size == 0)
        return;
    cli_flush();
    erase();
    fputs(out.data, stderr);
    if (is_drawn)
        guard_line();
}

static void set(uint64_t done, uint64_t total, const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (progress.began == 0)
        progress.began = read_clock();
    buf_clear(&progress.meter.text);
    buf_puts(&progress.meter.text, cli_clean(arena, text));
    progress.meter.done = done;
    progress.meter.total = total;
    progress.is_current = true;
    progress.is_request = false;
    show();
}

void cli_progress(const struct cli *cli, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (!cli->ids_only)
        set(0, 0, text.data);
}

void cli_progress_bar(const struct cli *cli, uint64_t done, uint64_t total, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (!cli->ids_only)
        set(done, total, text.data);
}

void cli_progress_tell(const struct cli *cli, const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct cli_meter *meter = &progress.meter;
    const char *clean = cli_clean(arena, text);
    if (cli->ids_only)
        return;
    if (meter->told.size == 0 || strcmp(meter->told.data, clean) != 0) {
        fprintf(stderr, "%s\n", clean);
        buf_clear(&meter->told);
        buf_puts(&meter->told, clean);
        meter->told_at = progress.began != 0 ? read_clock() - progress.began : 0;
    }
    set(0, 0, text);
}

void cli_progress_begin(const struct cli *cli)
{
    progress.is_quiet = cli->ids_only;
}

void cli_progress_note_request(double seconds, const char *format, ...)
{
    if (seconds < 1 || progress.is_quiet)
        return;
    if (progress.is_current && !progress.is_request) {
        show();
        return;
    }
    if (seconds < (find_width() > 0 ? REQUEST_LIVE_S : REQUEST_S))
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (progress.began == 0)
        progress.began = read_clock() - seconds;
    set(0, 0, text.data);
    progress.is_request = true;
}

void cli_progress_end_request(void)
{
    if (progress.is_request)
        cli_progress_end();
}

void cli_progress_end(void)
{
    cli_progress_hide();
    cli_meter_free(&progress.meter);
    progress.began = 0;
    progress.is_request = false;
}
