// SPDX-License-Identifier: Apache-2.0
//
// Command lines as GNU getopt reads them, and #SBATCH lines. A long option may be cut short, and
// short ones may be joined.

#pragma once

#include "slurm/words.h"

enum slurm_kind {
    SLURM_SWITCH,
    SLURM_VALUE,
    SLURM_LIST,     // repeated values are joined by commas
    SLURM_OPTIONAL, // a value only after '='
};

// A table of these ends with a NULL name.
struct slurm_option {
    const char *name;
    char letter; // 0: none
    enum slurm_kind kind;
    const char *help;     // NULL: the option has no effect, and a warning says so
    const char *only;     // the commands that have it, with spaces between; NULL: all of its table
    const char *variable; // its default comes from there
    bool is_refused;      // `help` says why, and the way out
};

struct slurm_options {
    const char *command; // "sbatch"
    const struct slurm_option *table;
    bool stops_at_word; // the options end at the first word that is none
    // Where the next options come from. A value replaces one of the same or a lower rank.
    int rank;
    struct words values; // "name=value"; the value of a switch is empty
    struct words ranks;  // "name=rank"
    struct words words;  // what is no option
};

struct slurm_options slurm_options_make(struct arena *arena, const char *command,
                                        const struct slurm_option *table);
// Every command has --help and --version, too. `args` ends with NULL.
int slurm_options_parse(struct slurm_options *o, const char *const *args, struct error *err);
// Reads the #SBATCH and #SLURM lines before a script's first command. An error names the line.
// Adds the first such line after that command to `warnings`.
#define SLURM_LATE_LINE "the %s in line %zu is only a comment, because a command comes before it"
int slurm_options_parse_script(struct slurm_options *o, const char *script, struct words *warnings,
                               struct error *err);
// Reads the #PBS and #BSUB lines before a script's first command (foreign_lines.c). Adds to
// `warnings` what has no effect.
int slurm_options_parse_foreign(struct slurm_options *o, const char *script, struct words *warnings,
                                struct error *err);
// After any mark but #SBATCH, other text is a comment: "#PBS settings", "#SLURM ------".
bool slurm_starts_with_option(const char *text);
// Splits a line as a shell does. '#' outside of quotes starts a comment.
int slurm_split_line(const char *line, struct words *words, struct error *err);
// salloc reads SALLOC_X where the table has SBATCH_X.
void slurm_options_read_variables(struct slurm_options *o, const struct words *environment);
// Gives an option a value, unless it has one of a higher rank.
void slurm_option_set(struct slurm_options *o, const char *name, const char *value);
int slurm_option_rank(const struct slurm_options *o, const char *name); // INT_MIN if not given

const char *slurm_option(const struct slurm_options *o, const char *name); // NULL if not given
bool slurm_has(const struct slurm_options *o, const char *name);
struct words slurm_option_list(const struct slurm_options *o, const char *name);
// Returns -EINVAL with "Invalid --NAME specification: VALUE".
int slurm_option_refuse(const struct slurm_options *o, const char *name, struct error *err);
void slurm_options_put_help(const struct slurm_options *o, struct buf *out);
