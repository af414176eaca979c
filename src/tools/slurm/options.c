// SPDX-License-Identifier: Apache-2.0

#include "slurm/options.h"

#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"

#define DIRECTIVE "#SBATCH"
#define OLD_DIRECTIVE "#SLURM "

static const struct slurm_option common[] = {
    {.name = "help", .help = "show this help"},
    {.name = "version", .letter = 'V', .help = "show the version of Slurm that is imitated"},
    {0},
};

struct slurm_options slurm_options_make(struct arena *arena, const char *command,
                                        const struct slurm_option *table)
{
    struct words empty = {.arena = arena};
    return (struct slurm_options){
        .command = command, .table = table, .values = empty, .ranks = empty, .words = empty};
}

static bool belongs_to(const struct slurm_option *option, const char *command)
{
    size_t size = strlen(command);
    for (const char *at = option->only; at != NULL; at = strchr(at, ' ')) {
        at += *at == ' ';
        if (strncmp(at, command, size) == 0 && (at[size] == ' ' || at[size] == '\0'))
            return true;
    }
    return option->only == NULL;
}

// Steps through the command's options, and then the common ones. Start with NULL.
static const struct slurm_option *next(const struct slurm_options *o, const struct slurm_option *at)
{
    if (at == &common[1])
        return NULL;
    at = at != NULL ? at + 1 : o->table;
    while (at->name != NULL && !belongs_to(at, o->command))
        at++;
    return at->name != NULL ? at : common;
}
#define OPTIONS_FOREACH(o, one)                                                                    \
    for (const struct slurm_option *one = next(o, NULL); one != NULL; one = next(o, one))

static void set(struct slurm_options *o, const struct slurm_option *option, const char *value)
{
    const char *former = slurm_option(o, option->name);
    if (former != NULL && words_get_number(&o->ranks, option->name) > o->rank)
        return;
    bool joins = option->kind == SLURM_LIST && former != NULL;
    words_putf(&o->values, "%s=%s%s%s", option->name, joins ? former : "", joins ? "," : "", value);
    words_putf(&o->ranks, "%s=%d", option->name, o->rank);
}

enum {
    GOT_WORD = 1,  // getopt_long()'s result for a word that is no option
    GOT_LONG = 256 // and for the first long option
};

// Returns the long options for getopt_long(), and appends the short ones to `letters`.
static struct option *list_options(const struct slurm_options *o, struct buf *letters)
{
    size_t count = 0;
    OPTIONS_FOREACH (o, one)
        count++;
    struct option *all = mem_calloc(count + 1, sizeof(*all)), *end = all;
    OPTIONS_FOREACH (o, one) {
        int has_value = one->kind == SLURM_SWITCH     ? no_argument
                        : one->kind == SLURM_OPTIONAL ? optional_argument
                                                      : required_argument;
        // An abbreviation is ambiguous only among options with different results.
        *end = (struct option){one->name, has_value, NULL, GOT_LONG + (int)(end - all)};
        end++;
        if (one->letter != 0)
            buf_printf(letters, "%c%.*s", one->letter, has_value, "::");
    }
    return all;
}

// Calls getopt_long(). Its messages are also Slurm's, but it can only print them, so stderr is
// replaced during the call.
static int get_option(const struct words *args, const char *letters, const struct option *all,
                      struct error *err)
{
    char said[sizeof(err->text)] = "";
    FILE *usual = stderr, *memory = fmemopen(said, sizeof(said) - 1, "w");
    CHECK(memory != NULL);
    stderr = memory;
    int got = getopt_long((int)args->count, (char *const *)args->items, letters, all, NULL);
    stderr = usual;
    fclose(memory);
    if (got != '?')
        return got < 0 ? 0 : got;
    const char *word = args->items[optind - 1];
    if (optopt == 0 && (strcmp(word, "--copy") == 0 || text_starts_with(word, "--copy=")))
        return error_set(err, -EINVAL,
                         "unrecognized option '--copy'. To upload a directory, use `mesos job "
                         "submit --copy=DIR`");
    return error_set(err, -EINVAL, "%s", text_trim(said + strlen(": ")));
}

int slurm_options_parse(struct slurm_options *o, const char *const *args, struct error *err)
{
    struct words line = {.arena = o->words.arena};
    words_add(&line, ""); // the program's name, which begins each message
    for (; args != NULL && *args != NULL; args++)
        words_add(&line, *args);
    AUTO_BUF struct buf letters = BUF_INIT;
    buf_putc(&letters, o->stops_at_word ? '+' : '-'); // both keep the order of the words
    AUTO_FREE struct option *all = list_options(o, &letters);
    int got;
    for (optind = 0; (got = get_option(&line, letters.data, all, err)) > 0;) {
        const struct slurm_option *found = next(o, NULL);
        for (int n = GOT_LONG; found != NULL && got != n && got != found->letter; n++)
            found = next(o, found);
        CHECK(got == GOT_WORD || found != NULL);
        if (got == GOT_WORD)
            words_add(&o->words, optarg);
        else
            set(o, found, optarg != NULL ? optarg : "");
    }
    for (size_t i = (size_t)optind; got == 0 && i < line.count; i++)
        words_add(&o->words, line.items[i]);
    return got;
}

int slurm_split_line(const char *line, struct words *words, struct error *err)
{
    const char *at = line;
    while (*(at += strspn(at, " \t")) != '\0' && *at != '#' && strcmp(at, "\\") != 0) {
        AUTO_BUF struct buf word = BUF_INIT;
        char quote = 0;
        for (; *at != '\0' && (quote != 0 || strchr(" \t#", *at) == NULL); at++)
            if (*at == '\\' && at[1] != '\0')
                buf_putc(&word, *++at);
            else if (*at == '\\')
                continue; // at the end, as if the next line went on with this one
            else if (*at == quote)
                quote = 0;
            else if (quote == 0 && (*at == '"' || *at == '\''))
                quote = *at;
            else
                buf_putc(&word, *at);
        if (quote != 0)
            return error_set(err, -EINVAL, "Unmatched %c", quote);
        words_addf(words, "%s", word.size > 0 ? word.data : "");
    }
    return 0;
}

static int parse_line(struct slurm_options *o, const char *line, struct error *err)
{
    struct words args = {.arena = o->words.arena};
    size_t before = o->words.count;
    int r = slurm_split_line(line, &args, err);
    if (r == 0)
        r = slurm_options_parse(o, args.items, err);
    if (r == 0 && o->words.count > before)
        return error_set(err, -EINVAL, "Invalid directive found in batch script: %s",
                         o->words.items[before]);
    return r;
}

bool slurm_starts_with_option(const char *text)
{
    text += strspn(text, " \t");
    size_t dashes = strspn(text, "-");
    return (dashes == 1 || dashes == 2) && isalpha((unsigned char)text[dashes]);
}

static bool is_old_directive(const char *line)
{
    _Static_assert(sizeof(OLD_DIRECTIVE) == sizeof(DIRECTIVE), "their options begin alike");
    return text_starts_with(line, OLD_DIRECTIVE) &&
           slurm_starts_with_option(line + strlen(OLD_DIRECTIVE));
}

int slurm_options_parse_script(struct slurm_options *o, const char *script, struct words *warnings,
                               struct error *err)
{
    bool has_command = false;
    size_t number = 0;
    for (const char *at = script, *end; *at != '\0'; at = end + (*end != '\0')) {
        bool is_old = is_old_directive(at);
        const char *mark = is_old ? "#SLURM" : DIRECTIVE;
        end = strchrnul(at, '\n');
        number++;
        has_command = has_command || strchr("#\n", at[strspn(at, " \t")]) == NULL;
        if (!is_old && !text_starts_with(at, DIRECTIVE))
            continue;
        if (has_command) {
            words_addf(warnings, SLURM_LATE_LINE, mark, number);
            break;
        }
        const char *rest = at + strlen(DIRECTIVE);
        if (parse_line(o, arena_strndup(o->words.arena, rest, (size_t)(end - rest)), err) < 0)
            return error_wrap(err, -EINVAL, "%s in line %zu", mark, number);
    }
    return 0;
}

void slurm_options_read_variables(struct slurm_options *o, const struct words *environment)
{
    OPTIONS_FOREACH (o, one) {
        const char *name = one->variable;
        if (name != NULL && strcmp(o->command, "salloc") == 0)
            name = arena_printf(o->values.arena, "SALLOC%s", strchr(name, '_'));
        const char *value = name != NULL ? words_get(environment, name) : NULL;
        if (value != NULL && value[0] != '\0')
            set(o, one, value);
    }
}

void slurm_option_set(struct slurm_options *o, const char *name, const char *value)
{
    OPTIONS_FOREACH (o, one)
        if (strcmp(one->name, name) == 0)
            set(o, one, value);
}

int slurm_option_rank(const struct slurm_options *o, const char *name)
{
    return slurm_has(o, name) ? (int)words_get_number(&o->ranks, name) : INT_MIN;
}

const char *slurm_option(const struct slurm_options *o, const char *name)
{
    return words_get(&o->values, name);
}

bool slurm_has(const struct slurm_options *o, const char *name)
{
    return slurm_option(o, name) != NULL;
}

struct words slurm_option_list(const struct slurm_options *o, const char *name)
{
    return words_split(o->values.arena, slurm_option(o, name), ',');
}

int slurm_option_refuse(const struct slurm_options *o, const char *name, struct error *err)
{
    return error_set(err, -EINVAL, "Invalid --%s specification: %s", name, slurm_option(o, name));
}

void slurm_options_put_help(const struct slurm_options *o, struct buf *out)
{
    static const char *const values[] = {"", "=VALUE", "=LIST", "[=VALUE]"};
    OPTIONS_FOREACH (o, one) {
        const char *name = arena_printf(o->words.arena, "%s%s", one->name, values[one->kind]);
        buf_printf(out, "  %s --%-26s %s%s\n",
                   one->letter != 0 ? (char[]){'-', one->letter, ',', '\0'} : "   ", name,
                   one->is_refused ? "refused: " : "",
                   one->help != NULL ? one->help : "accepted with a warning; it has no effect");
    }
}
