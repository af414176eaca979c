// SPDX-License-Identifier: Apache-2.0
//
// Writes the help texts and the generated part of docs/reference/cli.md from the tables of
// commands.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_commands.h"

enum { WIDTH_MAX = 100, NAME_WIDTH = 26, COMMAND_WIDTH = 22 };

static const struct {
    int status;
    const char *meaning;
} exits[] = {
    {CLI_DONE, "the command succeeded"},
    {CLI_FAILED, "the master or the agent refused the request, or the request failed there"},
    {CLI_USAGE, "the command line or the configuration is wrong"},
    {CLI_UNREACHABLE, "the leading master or the agent could not be reached"},
    {CLI_NOT_FOUND, "there is no such agent, framework, task, file or role"},
    {CLI_AMBIGUOUS, "the id is ambiguous; the error message lists the matches"},
    {CLI_DENIED, "access was denied: the credentials are missing or wrong, or lack the permission"},
    {CLI_DOUBTFUL, "only for `status`: there are warnings, or something is not known"},
    {CLI_NOT_RUN,
     "only for `task exec`: the command could not be run, for any of the reasons above"},
};

// Wraps `text` to `width` and indents each line but the first, which the caller has started.
static void put_wrapped(const char *text, size_t indent, size_t width, struct buf *out)
{
    size_t column = indent;
    while (*text != '\0') {
        size_t size = strcspn(text, " \n");
        if (column > indent && column + 1 + size > width) {
            buf_printf(out, "\n%*s", (int)indent, "");
            column = indent;
        } else if (column > indent) {
            buf_putc(out, ' ');
            column++;
        }
        buf_append(out, text, size);
        column += size;
        text += size;
        text += strspn(text, " \n");
    }
    buf_putc(out, '\n');
}

static void put_usage(const struct cli_command *command, struct buf *out)
{
    buf_printf(out, "mesos %s", command->name);
    if (command->flags[0].name != NULL)
        buf_puts(out, " [FLAG...]");
    for (size_t i = 0; i < CLI_WORDS_MAX && command->words[i].name != NULL; i++) {
        const struct cli_word *word = &command->words[i];
        buf_printf(out, " %s%s%s%s", word->is_optional ? "[" : "", word->name,
                   word->is_many ? "..." : "", word->is_optional ? "]" : "");
    }
}

static void put_flag_name(const struct cli_flag *flag, struct buf *out)
{
    if (flag->letter != 0)
        buf_printf(out, "-%c, ", flag->letter);
    buf_printf(out, "--%s%s%s", flag->name, flag->value != NULL ? "=" : "",
               flag->value != NULL ? flag->value : "");
}

static void put_flag(const struct cli_flag *flag, size_t width, struct buf *out)
{
    AUTO_BUF struct buf name = BUF_INIT;
    AUTO_BUF struct buf help = BUF_INIT;
    if (flag->letter == 0)
        buf_puts(&name, "    ");
    put_flag_name(flag, &name);
    buf_puts(&help, flag->help);
    if (flag->choices != NULL && strcmp(flag->name, "output") != 0)
        buf_printf(&help, " One of: %s.", flag->choices);
    buf_printf(out, "  %s", name.data);
    if (name.size + 2 >= NAME_WIDTH)
        buf_printf(out, "\n%*s", NAME_WIDTH, "");
    else
        buf_printf(out, "%*s", (int)(NAME_WIDTH - 2 - name.size), "");
    put_wrapped(help.data, NAME_WIDTH, width, out);
}

void cli_put_help(const struct cli_command *command, unsigned width, struct buf *out)
{
    size_t columns = width > 0 && width < WIDTH_MAX ? width : WIDTH_MAX;
    buf_puts(out, "Usage: ");
    put_usage(command, out);
    buf_puts(out, "\n\n");
    put_wrapped(command->summary, 0, columns, out);
    put_wrapped(command->help, 0, columns, out);
    buf_puts(out, "\nFlags:\n");
    const struct cli_flag *flag;
    for (size_t i = 0; (flag = cli_flag_at(command, i)) != NULL; i++)
        put_flag(flag, columns, out);
    for (size_t i = 0; command->run == cli_config_run && i < cli_config_key_count; i++) {
        buf_printf(out, "%s  %-28s", i == 0 ? "\nKeys:\n" : "", cli_config_keys[i].name);
        put_wrapped(cli_config_keys[i].help, 30, columns, out);
    }
    buf_puts(out, "\nExamples:\n");
    for (size_t i = 0; i < CLI_EXAMPLES_MAX && command->examples[i].command != NULL; i++) {
        buf_printf(out, "  # %s\n  mesos %s\n", command->examples[i].what,
                   command->examples[i].command);
    }
}

static void put_group(const struct cli_group *group, size_t width, struct buf *out)
{
    put_wrapped(group->summary, 0, width, out);
    for (const struct cli_command *one = group->commands; one->name != NULL; one++) {
        buf_printf(out, "  %-*s", COMMAND_WIDTH, one->name);
        put_wrapped(one->summary, COMMAND_WIDTH + 2, width, out);
    }
    buf_puts(out, "\n");
}

void cli_put_overview(const char *group, unsigned width, struct buf *out)
{
    size_t columns = width > 0 && width < WIDTH_MAX ? width : WIDTH_MAX;
    buf_printf(out, "Usage: mesos %s COMMAND [FLAG...] [WORD...]\n\n",
               group != NULL ? group : "[GROUP]");
    for (size_t i = 0; group == NULL && cli_groups[i].name != NULL; i++)
        put_group(&cli_groups[i], columns, out);
    put_group(cli_group_find(group), columns, out);
    put_wrapped("Run `mesos COMMAND --help` for details and examples. You can shorten an id to a "
                "unique prefix.",
                0, columns, out);
}

static void put_json_command(const struct cli_command *command, struct json_writer *w)
{
    const struct cli_flag *flag;
    json_object_open(w);
    JSON_KEY_STRING(w, "name", command->name);
    JSON_KEY_STRING(w, "summary", command->summary);
    JSON_KEY_STRING(w, "help", command->help);
    JSON_KEY(w, "words");
    json_array_open(w);
    for (size_t i = 0; i < CLI_WORDS_MAX && command->words[i].name != NULL; i++) {
        json_object_open(w);
        JSON_KEY_STRING(w, "name", command->words[i].name);
        JSON_KEY_BOOL(w, "optional", command->words[i].is_optional);
        JSON_KEY_BOOL(w, "many", command->words[i].is_many);
        json_object_close(w);
    }
    json_array_close(w);
    JSON_KEY(w, "flags");
    json_array_open(w);
    for (size_t i = 0; (flag = cli_flag_at(command, i)) != NULL; i++) {
        json_object_open(w);
        JSON_KEY_STRING(w, "name", flag->name);
        if (flag->value != NULL)
            JSON_KEY_STRING(w, "value", flag->value);
        JSON_KEY_STRING(w, "help", flag->help);
        json_object_close(w);
    }
    json_array_close(w);
    json_object_close(w);
}

// Writes a list of the one command, or else of those in the group, or else of all.
static void put_json(const struct cli_command *command, const char *group, struct buf *out)
{
    const struct cli_command *one;
    struct json_writer w;
    json_begin(&w, out);
    json_array_open(&w);
    for (size_t i = 0; (one = cli_command_at(i)) != NULL; i++) {
        bool is_in_group = group == NULL ||
                           (text_starts_with(one->name, group) && one->name[strlen(group)] == ' ');
        if (command != NULL ? one == command : is_in_group)
            put_json_command(one, &w);
    }
    json_array_close(&w);
    buf_putc(out, '\n');
}

int cli_help(struct cli *cli, struct error *err)
{
    AUTO_BUF struct buf out = BUF_INIT;
    const char *first = cli->words[0];
    const char *second = first != NULL ? cli->words[1] : NULL;
    bool is_group = first != NULL && cli_group_find(first) != NULL;
    const char *word = is_group ? second : first;
    const struct cli_command *command =
        word != NULL ? cli_command_find(cli_group_find(is_group ? first : NULL), word) : NULL;
    bool is_command = command != NULL && cli->words[is_group ? 2 : 1] == NULL;
    if (cli->output == CLI_JSON && (is_command || word == NULL)) {
        put_json(command, first, &out);
    } else if (is_command) {
        cli_put_help(command, cli->width, &out);
    } else if (word == NULL) {
        cli_put_overview(first, cli->width, &out);
    } else {
        return error_set(err, CLI_ERROR_USAGE, "There is no command `mesos %s%s%s`", first,
                         second != NULL ? " " : "", second != NULL ? second : "");
    }
    cli_write(out.data, out.size);
    return 0;
}

// ---- docs/reference/cli.md ----

static void put_page_flags(const struct cli_command *command, struct buf *out)
{
    for (size_t i = 0; i < CLI_FLAGS_MAX && command->flags[i].name != NULL; i++) {
        const struct cli_flag *flag = &command->flags[i];
        buf_puts(out, i == 0 ? "\n| flag | |\n|---|---|\n| `" : "| `");
        put_flag_name(flag, out);
        buf_printf(out, "` | %s", flag->help);
        if (flag->choices != NULL)
            buf_printf(out, " One of: %s.", flag->choices);
        buf_puts(out, " |\n");
    }
}

static void put_page_command(const struct cli_command *command, struct buf *out)
{
    buf_printf(out, "\n### mesos %s\n\n%s %s\n\n    ", command->name, command->summary,
               command->help);
    put_usage(command, out);
    buf_puts(out, "\n");
    put_page_flags(command, out);
    if (command->run == cli_config_run) {
        buf_puts(out, "\n| key | |\n|---|---|\n");
        for (size_t i = 0; i < cli_config_key_count; i++)
            buf_printf(out, "| `%s` | %s |\n", cli_config_keys[i].name, cli_config_keys[i].help);
    }
    buf_puts(out, "\nExamples:\n\n");
    for (size_t i = 0; i < CLI_EXAMPLES_MAX && command->examples[i].command != NULL; i++) {
        buf_printf(out, "    mesos %s%*s # %s\n", command->examples[i].command,
                   (int)(strlen(command->examples[i].command) < 50
                             ? 50 - strlen(command->examples[i].command)
                             : 1),
                   "", command->examples[i].what);
    }
}

void cli_put_page(struct buf *out)
{
    buf_puts(out, "## Flags of every command\n\n"
                  "A command refuses one of these if it has no use for it, as `app logs` refuses "
                  "`-q`. Its `--help` lists those that it takes.\n\n"
                  "| flag | |\n|---|---|\n");
    for (const struct cli_flag *flag = cli_global_flags; flag->name != NULL; flag++) {
        buf_puts(out, "| `");
        put_flag_name(flag, out);
        buf_printf(out, "` | %s |\n", flag->help);
    }
    buf_puts(out, "\n## Exit statuses\n\n| status | |\n|--:|---|\n");
    for (size_t i = 0; i < ARRAY_COUNT(exits); i++)
        buf_printf(out, "| %d | %s |\n", exits[i].status, exits[i].meaning);
    buf_puts(out, "\n## Commands\n");
    for (size_t i = 0; cli_command_at(i) != NULL; i++)
        put_page_command(cli_command_at(i), out);
}
