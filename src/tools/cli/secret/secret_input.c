// SPDX-License-Identifier: Apache-2.0
//
// Reads a secret's value.

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/secret/cli_secret.h"
#include "model/stored_secret.h"

enum { PASTE_PAUSE_MS = 100 };

// ---- the terminal ----

static void erase_character(struct buf *value)
{
    bool is_continuation = true; // of UTF-8
    while (value->size > 0 && is_continuation)
        is_continuation = ((unsigned char)value->data[--value->size] & 0xc0) == 0x80;
}

// Returns false if the user has cancelled.
static bool read_line(const cc_t *keys, struct buf *value)
{
    unsigned char key;
    while (read(STDIN_FILENO, &key, 1) == 1) {
        if (key == '\n' || key == '\r' || key == keys[VEOF])
            return true;
        if (key == keys[VINTR] || key == keys[VQUIT] || key == keys[VSUSP])
            break;
        if (key == keys[VERASE] || key == '\b')
            erase_character(value);
        else if (key == keys[VKILL] || key == keys[VWERASE])
            buf_clear(value);
        else
            buf_putc(value, (char)key);
    }
    return false;
}

// The further lines of a pasted key must not reach the shell. Returns whether there were any.
static bool drop_pasted_lines(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    bool has_more = false;
    char key;
    while (poll(&input, 1, PASTE_PAUSE_MS) > 0 && read(STDIN_FILENO, &key, 1) == 1)
        has_more = has_more || (key != '\n' && key != '\r');
    return has_more;
}

// Reads a hidden line in raw mode. The terminal's editor would cut a long token at 4,095 bytes.
static int ask(const struct termios *usual, const char *prompt, struct buf *value,
               struct error *err)
{
    struct termios hidden = *usual;
    hidden.c_lflag &= ~(tcflag_t)(ECHO | ICANON | ISIG);
    hidden.c_cc[VMIN] = 1;
    hidden.c_cc[VTIME] = 0;
    if (tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden) < 0)
        return error_errno(err, -errno, "Cannot switch the terminal's echo off");
    fprintf(stderr, "%s: ", prompt);
    bool is_entered = read_line(usual->c_cc, value);
    bool has_more = drop_pasted_lines();
    tcsetattr(STDIN_FILENO, TCSAFLUSH, usual);
    fputc('\n', stderr);
    if (!is_entered)
        return error_set(err, CLI_ERROR_FAILED, "Cancelled. Nothing was stored");
    if (has_more)
        return error_set(err, CLI_ERROR_USAGE,
                         "Nothing was stored. For a value of several lines, use --file=PATH");
    return 0;
}

// ---- files and pipes ----

static int read_file(const char *path, struct buf *value, struct error *err)
{
    AUTO_CLOSE int fd = strcmp(path, "-") == 0 ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                               : open(path, O_RDONLY | O_CLOEXEC);
    char piece[4096];
    ssize_t size = -1;
    while (fd >= 0 && (size = read(fd, piece, sizeof(piece))) > 0) {
        buf_append(value, piece, (size_t)size);
        if (value->size > STORED_SECRET_SIZE_MAX)
            return error_set(err, CLI_ERROR_USAGE,
                             "A secret has at most %d KiB. Keep larger data in a volume",
                             STORED_SECRET_SIZE_MAX >> 10);
    }
    if (size < 0)
        return error_set(err, CLI_ERROR_USAGE, "Cannot read '%s': %s", path, strerror(errno));
    return 0;
}

// Whether the value is text without a line break before its end.
static bool is_one_line(const struct buf *value)
{
    return value->size > 0 && memchr(value->data, '\n', value->size - 1) == NULL &&
           memchr(value->data, '\0', value->size) == NULL &&
           utf8_is_valid(value->data, value->size);
}

// Drops the line break that `echo` adds to a single line. A key of several lines keeps its own.
static void drop_only_line_break(struct buf *value)
{
    if (value->size == 0 || memchr(value->data, '\n', value->size) != value->data + value->size - 1)
        return;
    value->size--;
    if (value->size > 0 && value->data[value->size - 1] == '\r')
        value->size--;
}

// Windows' tools add a byte order mark, which no password has.
static void drop_byte_order_mark(struct buf *value)
{
    const size_t size = strlen("\ufeff");
    if (!is_one_line(value) || value->size < size || memcmp(value->data, "\ufeff", size) != 0)
        return;
    value->size -= size;
    memmove(value->data, value->data + size, value->size);
}

// Warns of invisible characters. No command shows a secret, so nobody would find them later.
static void warn_of_invisible(const struct buf *value)
{
    AUTO_FREE char *text = mem_strndup(value->size > 0 ? value->data : "", value->size);
    bool has_invisible = false;
    if (is_one_line(value))
        for (const char *at = text; *at != '\0'; at++)
            has_invisible |= utf8_measure_invisible(at) > 0;
    if (text_starts_with(text, "\xff\xfe") || text_starts_with(text, "\xfe\xff"))
        fputs("Warning: the value begins with the byte order mark of UTF-16, so no variable can "
              "hold it. If it is a password, save it as UTF-8\n",
              stderr);
    else if (text_starts_with(text, "\ufeff"))
        fputs("Warning: the value begins with a byte order mark, which is kept. If it is a "
              "password, save it as UTF-8 without that mark\n",
              stderr);
    else if (has_invisible)
        fputs("Warning: the value has a no-break space or the like, which is kept. If it was "
              "copied with a password, type the password instead\n",
              stderr);
}

static int read_input(const char *prompt, struct buf *value, struct error *err)
{
    struct termios usual;
    int r = tcgetattr(STDIN_FILENO, &usual) == 0 ? ask(&usual, prompt, value, err)
                                                 : read_file("-", value, err);
    drop_byte_order_mark(value);
    drop_only_line_break(value);
    if (r == 0 && value->size == 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "The value is empty, so nothing was stored. For an empty secret, use "
                         "--file=/dev/null");
    return r;
}

int cli_secret_read(const char *path, const char *prompt, struct buf *value, struct error *err)
{
    int r = path != NULL ? read_file(path, value, err) : read_input(prompt, value, err);
    if (r == 0)
        warn_of_invisible(value);
    return r;
}
