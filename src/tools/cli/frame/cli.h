// SPDX-License-Identifier: Apache-2.0
//
// mesos: the operator's command line. Tables of commands (cli_commands.h) give the words, flags,
// help and examples. The parser, `mesos help`, shell completion and the manual's reference are
// derived from them. The program uses only the public HTTP APIs of masters and agents, one request
// at a time. It runs a single command, and allocates from one arena.
//
// The code of a command's error becomes the exit status, and its text goes to standard error.

#pragma once

#include "remote/remote.h"

enum cli_exit cli_exit_status(int code);

// ---- the tables of commands (cli_commands.c) ----

// The kind of value that a word or flag takes. Shell completion offers values of that kind. A
// CLI_TEXTS flag may be repeated (cli->many).
enum cli_kind {
    CLI_TEXT,
    CLI_TEXTS,
    CLI_AGENT,
    CLI_FRAMEWORK,
    CLI_TASK,
    CLI_ROLE,
    CLI_FILE,
    CLI_CHOICE
};

struct cli_flag {
    char letter;         // 0: none
    const char *name;    // without dashes; NULL ends a list
    const char *value;   // the value's name in the help; NULL for a switch
    const char *help;    // one sentence
    const char *choices; // for CLI_CHOICE: the allowed values, separated by spaces
    enum cli_kind kind;
};

struct cli_word {
    const char *name; // NULL ends a list
    enum cli_kind kind;
    bool is_optional;
    bool is_many;        // takes all remaining words
    const char *choices; // with CLI_CHOICE
};

struct cli_example {
    const char *command; // without "mesos "; NULL ends a list
    const char *what;
};

enum { CLI_WORDS_MAX = 3, CLI_FLAGS_MAX = 48, CLI_EXAMPLES_MAX = 6 };

struct cli_command {
    const char *name;    // "agent list", or one word: "state"; NULL ends a table
    const char *summary; // a line
    const char *help;    // sentences
    struct cli_word words[CLI_WORDS_MAX];
    struct cli_flag flags[CLI_FLAGS_MAX];
    struct cli_example examples[CLI_EXAMPLES_MAX];
    bool has_output;  // accepts -o
    bool has_ids;     // accepts -q
    bool passes_rest; // words after the first go unparsed to another program
    bool takes_files; // `-f FILE` is no --force, but a value of the repeatable "file", as in Docker
    bool needs_no_master;
    bool runs_program; // its exit status is that program's, so an error gives CLI_NOT_RUN
    bool edits_config; // it takes --master, and its help lists the keys
    const char *done;  // NULL, or the verb of a command that tells a story (cli_story.h)
    // Returns an exit status, or a negative error code.
    int (*run)(struct cli *cli, struct error *err);
};

extern const struct cli_flag cli_global_flags[]; // ends with a NULL name

struct cli_group {
    const char *name; // NULL in the last group, which holds the commands of one word
    const struct cli_command *commands;
    const char *summary;
};
extern const struct cli_group *cli_groups; // those that cli_main was given

// These return NULL if there is no such group, command or flag.
const struct cli_group *cli_group_find(const char *name); // NULL finds the last group
const struct cli_command *cli_command_find(const struct cli_group *group, const char *word);
const struct cli_command *cli_command_at(size_t index); // counts through all groups
// Counts through the command's own flags, then the global ones that it takes. `command` may be
// NULL.
const struct cli_flag *cli_flag_at(const struct cli_command *command, size_t index);

const char *cli_command_word(const struct cli_command *command);     // "list" for "agent list"
bool cli_command_follows_setting(const struct cli_command *command); // that is, `core.output`

// ---- one run ----

// The value of one of the command's flags, NULL when it was not given; "" for a switch.
const char *cli_flag_value(const struct cli *cli, const char *name);
const char *cli_flag_if_taken(const struct cli *cli, const char *name); // the command may lack it
bool cli_has_flag(const struct cli *cli, const char *name);
void cli_imply_flag(struct cli *cli, const char *name); // which takes no value

int cli_main(const struct cli_group *groups, int argc, char **argv);
// Parses the command line into `cli`, or returns CLI_ERROR_USAGE. Sets `ret_help` if the help is to
// be printed instead.
int cli_parse(struct cli *cli, int argc, char **argv, bool *ret_help, struct error *err);

// ---- help and completion (cli_help.c, cli_completion.c) ----

void cli_put_help(const struct cli_command *command, unsigned width, struct buf *out);
// Lists the commands of a group, or the everyday commands if `group` is NULL.
void cli_put_overview(const char *group, unsigned width, struct buf *out);
int cli_put_completion(const char *shell, struct buf *out, struct error *err);

// ---- output (cli_output.c) ----

enum cli_column_kind {
    CLI_COLUMN_TEXT,
    CLI_COLUMN_NUMBER, // right-aligned
    CLI_COLUMN_ID,     // shortened to its last part if space is tight
    CLI_COLUMN_STATE,  // coloured by its value
};
struct cli_column {
    const char *title;
    enum cli_column_kind kind;
};

struct cli_table;
// `columns` is not copied. cli_table_print makes each column as wide as its content. On a narrow
// terminal it cuts the widest columns.
struct cli_table *cli_table_new(struct cli *cli, const struct cli_column *columns, size_t count);
// Adds the next cell, filling the table row by row. The text is copied.
void cli_table_add(struct cli_table *table, const char *text);
void cli_table_addf(struct cli_table *table, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void cli_table_print(struct cli_table *table);
// For an empty table, prints the text to standard error instead, if that is a terminal.
void cli_table_print_or(struct cli_table *table, const char *text_if_empty);

// Prints a "Name:   value" line. A NULL or empty value prints nothing.
void cli_field(struct cli *cli, const char *name, const char *value);
void cli_fieldf(struct cli *cli, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void cli_heading(struct cli *cli, const char *text);
// Prints a line that says what was done, unless -q was given. With -o json it goes to standard
// error.
void cli_say(const struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));

// Reports a finished operation: as {"<key>": id, "done": verb} with -o json, else like cli_say.
void cli_done(const struct cli *cli, const char *key, const char *id, const char *verb,
              const char *format, ...) __attribute__((format(printf, 5, 6)));
void cli_json_put(const ProtobufCMessage *message); // one object and a newline
void cli_app_put_json(struct cli *cli, const struct json_tree *json);

// Prints items in the chosen format: one id a line, a JSON array, or a table. The array is not
// opened before its first item, so an earlier failure leaves no half-written JSON.
struct cli_list {
    struct cli *cli;
    struct cli_table *table;
    bool has_items;
};
void cli_list_open(struct cli_list *list, struct cli *cli, const struct cli_column *columns,
                   size_t column_count);
// Prints the item as an id or JSON. For table output it returns true, and the caller adds the row.
bool cli_list_put(struct cli_list *list, const char *id, const ProtobufCMessage *message);
void cli_list_close(struct cli_list *list, const char *text_if_empty); // see cli_table_print_or

// Asks a yes/no question, unless --yes was given. Returns CLI_ERROR_FAILED for "no", and
// CLI_ERROR_USAGE if there is no terminal.
int cli_confirm(struct cli *cli, struct error *err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// ---- a container's input and output (cli_io.c) ----

struct cli_lines; // cli_lines.h
struct cli_io_options {
    const struct address *agent;
    const Mesos__V1__Agent__Call *call; // LAUNCH_..._SESSION or ATTACH_CONTAINER_OUTPUT
    const Mesos__V1__ContainerID *container_id;
    bool takes_input;              // forward standard input to the container
    bool ends_input;               // without takes_input: close the container's input at once
    bool is_terminal;              // use raw mode, and forward window size changes
    bool may_detach;               // ctrl-p ctrl-q
    const struct cli_lines *lines; // names standard output in JSON; NULL: as "stdout"
};
enum cli_io_end { CLI_IO_ENDED, CLI_IO_DETACHED, CLI_IO_SIGNALLED };
// Runs until the output ends, the user detaches, or a signal arrives (see `ret_signal`).
int cli_io_run(struct cli *cli, const struct cli_io_options *options, enum cli_io_end *ret_end,
               int *ret_signal, struct error *err);
// Gets the size of the terminal on standard input. Returns false if there is none.
bool cli_io_window_size(uint32_t *ret_rows, uint32_t *ret_columns);
