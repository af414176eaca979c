// SPDX-License-Identifier: Apache-2.0
//
// Writes the help texts from the tables of commands. packaging/manual makes the reference pages
// from their JSON form.

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"

enum { WIDTH_MAX = 100, NAME_WIDTH = 26, COMMAND_WIDTH = 22, EVERYDAY_WIDTH = 17 };

// What `mesos --help` lists. The whole text must fit a terminal of 80 by 40 characters.
static const struct {
    const char *heading;
    const char *commands[6]; // ends with NULL
} everyday[] = {
    {"Get started:", {"cluster init", "cluster join", "user add", "status", "dashboard"}},
    {"Batch jobs (sbatch, squeue and srun work too):",
     {"job submit", "job list", "job logs", "job cancel", "queue list"}},
    {"Services (from Docker Compose files too):",
     {"app deploy", "app list", "app logs", "app scale", "package install"}},
    {"Nodes and tasks:", {"node list", "node label", "node drain", "task list", "task exec"}},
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
    for (size_t i = 0; command->edits_config && i < cli_config_key_count; i++) {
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
        buf_printf(out, "  %-*s  ", COMMAND_WIDTH - 2, one->name);
        put_wrapped(one->summary, COMMAND_WIDTH + 2, width, out);
    }
    buf_puts(out, "\n");
}

// Lists all commands of a group, or of all groups if `group` is NULL.
static void put_commands(const char *group, unsigned width, struct buf *out)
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

static void put_everyday_command(const char *name, size_t width, struct buf *out)
{
    const struct cli_command *command;
    for (size_t i = 0; (command = cli_command_at(i)) != NULL; i++)
        if (strcmp(command->name, name) == 0)
            break;
    CHECK(command != NULL);
    buf_printf(out, "  %-*s", EVERYDAY_WIDTH, name);
    put_wrapped(command->summary, EVERYDAY_WIDTH + 2, width, out);
}

static void put_everyday(unsigned width, struct buf *out)
{
    size_t columns = width > 0 && width < 80 ? width : 80;
    AUTO_BUF struct buf groups = BUF_INIT;
    buf_puts(out, "Usage: mesos [GROUP] COMMAND [FLAG...] [WORD...]\n");
    put_wrapped("Run batch jobs and services on a Meseta cluster, and manage its nodes.", 0,
                columns, out);
    for (size_t i = 0; i < ARRAY_COUNT(everyday); i++) {
        buf_printf(out, "\n%s\n", everyday[i].heading);
        for (const char *const *name = everyday[i].commands; *name != NULL; name++)
            put_everyday_command(*name, columns, out);
    }
    for (size_t i = 0; cli_groups[i].name != NULL; i++)
        buf_printf(&groups, "%s%s", i > 0 ? ", " : "", cli_groups[i].name);
    buf_puts(out, "\nGroups:\n  ");
    put_wrapped(groups.data, 2, columns, out);
    buf_putc(out, '\n');
    put_wrapped("`mesos help --all` lists all commands, and `mesos GROUP` lists a group's.", 0,
                columns, out);
    put_wrapped("`mesos COMMAND --help` has a command's flags and examples.", 0, columns, out);
    put_wrapped("The manual is in the dashboard, and in /usr/share/doc/meseta/html.", 0, columns,
                out);
}

void cli_put_overview(const char *group, unsigned width, struct buf *out)
{
    if (group != NULL)
        put_commands(group, width, out);
    else
        put_everyday(width, out);
}

static void put_json_examples(const struct cli_command *command, struct json_writer *w)
{
    JSON_KEY(w, "examples");
    json_array_open(w);
    for (size_t i = 0; i < CLI_EXAMPLES_MAX && command->examples[i].command != NULL; i++) {
        json_object_open(w);
        JSON_KEY_STRING(w, "command", command->examples[i].command);
        JSON_KEY_STRING(w, "what", command->examples[i].what);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_json_config_keys(struct json_writer *w)
{
    JSON_KEY(w, "keys");
    json_object_open(w);
    for (size_t i = 0; i < cli_config_key_count; i++)
        json_key_string(w, cli_config_keys[i].name, cli_config_keys[i].help);
    json_object_close(w);
}

static void put_json_command(const struct cli_command *command, struct json_writer *w)
{
    const struct cli_flag *flag;
    json_object_open(w);
    JSON_KEY_STRING(w, "name", command->name);
    JSON_KEY_STRING(w, "summary", command->summary);
    JSON_KEY_STRING(w, "help", command->help);
    AUTO_BUF struct buf usage = BUF_INIT;
    put_usage(command, &usage);
    JSON_KEY_STRING(w, "usage", usage.data);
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
        const char letter[] = {flag->letter, '\0'};
        if (flag->letter != 0)
            JSON_KEY_STRING(w, "letter", letter);
        if (flag->choices != NULL)
            JSON_KEY_STRING(w, "choices", flag->choices);
        JSON_KEY_BOOL(w, "global", i >= CLI_FLAGS_MAX || flag != &command->flags[i]);
        json_object_close(w);
    }
    json_array_close(w);
    put_json_examples(command, w);
    if (command->edits_config)
        put_json_config_keys(w);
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
    } else if (word == NULL && cli_has_flag(cli, "all")) {
        put_commands(first, cli->width, &out);
    } else if (word == NULL) {
        cli_put_overview(first, cli->width, &out);
    } else {
        return error_set(err, CLI_ERROR_USAGE, "There is no command `mesos %s%s%s`", first,
                         second != NULL ? " " : "", second != NULL ? second : "");
    }
    cli_write(out.data, out.size);
    return 0;
}
