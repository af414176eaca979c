// SPDX-License-Identifier: Apache-2.0

#include "cli/frame/cli_lines.h"

#include <string.h>

#include "base/utf8.h"
#include "wire/json.h"

enum { PIECE_SIZE_MAX = 64 * 1024 };

static void put_line(const struct cli_lines *lines, const char *text, size_t size, bool continues,
                     struct buf *out)
{
    AUTO_BUF struct buf object = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &object);
    json_object_open(&w);
    if (lines->task_id != NULL)
        JSON_KEY_STRING(&w, "taskId", lines->task_id);
    if (lines->index != NULL)
        JSON_KEY_I64(&w, "index", *lines->index);
    JSON_KEY_STRING(&w, "file", lines->file);
    JSON_KEY(&w, "line");
    json_string_n(&w, text, size);
    if (continues)
        JSON_KEY_BOOL(&w, "continues", true);
    json_object_close(&w);
    buf_append(out, object.data, object.size);
    buf_putc(out, '\n');
}

void cli_lines_put(struct cli_lines *lines, const char *data, size_t size, struct buf *out)
{
    size_t at = 0;
    buf_append(&lines->held, data, size);
    while (at < lines->held.size) {
        const char *text = lines->held.data + at;
        size_t left = lines->held.size - at;
        const char *end = memchr(text, '\n', left <= PIECE_SIZE_MAX ? left : PIECE_SIZE_MAX + 1);
        if (end == NULL && left <= PIECE_SIZE_MAX)
            break;
        size_t taken = end != NULL ? (size_t)(end - text) : utf8_whole_size(text, PIECE_SIZE_MAX);
        put_line(lines, text, taken, end == NULL, out);
        at += taken + (end != NULL);
    }
    if (at > 0)
        buf_consume(&lines->held, at);
}

void cli_lines_end(struct cli_lines *lines, struct buf *out)
{
    if (lines->held.size > 0)
        put_line(lines, lines->held.data, lines->held.size, false, out);
    buf_free(&lines->held);
}

void cli_lines_print(const struct cli *cli, struct cli_lines *lines, const char *data, size_t size)
{
    AUTO_BUF struct buf json = BUF_INIT;
    if (cli->output != CLI_JSON) {
        cli_write(data, size);
        return;
    }
    cli_lines_put(lines, data, size, &json);
    cli_write(json.data, json.size);
}

void cli_lines_print_end(struct cli_lines *lines)
{
    AUTO_BUF struct buf json = BUF_INIT;
    cli_lines_end(lines, &json);
    cli_write(json.data, json.size);
}
