// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_notes.h"

#include <string.h>

#include "base/text.h"
#include "base/words.h"

// A note is a line of glog: "I1230 03:35:52.123456 4711 one_task.c:289] Received LAUNCH event".
#define STAMP "0000 00:00:00.000000 "
#define CHECK_FILES "check.c checker.c task_checks.c"
#define NOTE_FILES CHECK_FILES " mesos_executor.c mesos_docker_executor.c one_task.c fetcher"

enum { HEAD_SIZE_MAX = 96, NOTE_SIZE_MAX = 8192 }; // the second is the limit of the log's lines

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

// Returns the size of a note's head with its "] ", or 0 if no note begins here.
static size_t measure_head(const char *text, size_t size)
{
    if (size < sizeof(STAMP) || (text[0] != 'I' && text[0] != 'W'))
        return 0;
    for (size_t i = 0; i < strlen(STAMP); i++)
        if (STAMP[i] == '0' ? !is_digit(text[i + 1]) : STAMP[i] != text[i + 1])
            return 0;
    char head[HEAD_SIZE_MAX + 1] = "";
    memcpy(head, text, size < HEAD_SIZE_MAX ? size : HEAD_SIZE_MAX);
    char *file = head + sizeof(STAMP);
    file += strspn(file, " 0123456789"); // the process
    char *colon = file + strcspn(file, ":]");
    const char *end = colon + strspn(colon, ":0123456789");
    if (!text_starts_with(end, "] "))
        return 0;
    *colon = '\0';
    // Checks fail while a program starts, so their warnings are routine too.
    return words_have(text[0] == 'I' ? NOTE_FILES : CHECK_FILES, file) ? (size_t)(end - head) + 2
                                                                       : 0;
}

bool cli_notes_begin(const char *text, size_t size)
{
    return measure_head(text, size) > 0;
}

void cli_notes_filter(struct buf *held, bool is_at_end, struct buf *out)
{
    size_t done = 0, at = 0;
    // An executor writes each line at once, so the end of the file cuts no head.
    size_t undecided = is_at_end ? 0 : HEAD_SIZE_MAX;
    while (at + undecided < held->size) {
        size_t left = held->size - at;
        if (!cli_notes_begin(held->data + at, left)) {
            at++;
            continue;
        }
        const char *end =
            memchr(held->data + at, '\n', left < NOTE_SIZE_MAX ? left : NOTE_SIZE_MAX);
        if (end == NULL && left < NOTE_SIZE_MAX)
            break; // its end is yet to come
        if (end == NULL) {
            at++; // it is too long for a note
            continue;
        }
        buf_append(out, held->data + done, at - done);
        done = at = (size_t)(end - held->data) + 1;
    }
    if (at == 0)
        return;
    buf_append(out, held->data + done, at - done);
    buf_consume(held, at);
}

void cli_notes_put_check(const char *text, size_t size, struct buf *out)
{
    static const char mark[] = "' failed: ";
    for (size_t at = size; at-- > 0;) {
        size_t head = text[at] == 'W' ? measure_head(text + at, size - at) : 0;
        if (head == 0)
            continue;
        const char *start = text + at + head;
        size_t left = size - at - head;
        const char *end = memchr(start, '\n', left < NOTE_SIZE_MAX ? left : NOTE_SIZE_MAX);
        const char *why =
            end != NULL ? memmem(start, (size_t)(end - start), mark, strlen(mark)) : NULL;
        if (why != NULL) {
            why += strlen(mark);
            buf_append(out, why, (size_t)(end - why));
            return;
        }
    }
}

// Returns the size of a sequence such as "\033[1;31m", or 0.
static size_t measure_colour(const char *text, size_t size)
{
    size_t at = 2;
    if (size < 3 || text[0] != '\033' || text[1] != '[')
        return 0;
    while (at < size && (is_digit(text[at]) || text[at] == ';'))
        at++;
    return at < size && text[at] == 'm' ? at + 1 : 0;
}

void cli_notes_put_harmless(const char *line, size_t size, bool keeps_colours, struct buf *out)
{
    bool has_colour = false;
    size -= size > 0 && line[size - 1] == '\r';
    for (size_t at = 0; at < size;) {
        size_t left = size - at, colour = measure_colour(line + at, left);
        if (colour > 0) {
            buf_append(out, line + at, keeps_colours ? colour : 0);
            has_colour = keeps_colours;
            at += colour;
            continue;
        }
        char character[5] = "";
        uint32_t code = 0;
        memcpy(character, line + at, left < 4 ? left : 4);
        size_t taken = line[at] != '\0' ? text_take_character(character, &code) : 0;
        if (taken > 0 && (code == '\t' || !text_is_hidden(code)))
            buf_append(out, character, taken);
        else
            buf_putc(out, '?');
        at += taken > 0 ? taken : 1;
    }
    if (has_colour)
        buf_puts(out, "\033[0m");
}
