// SPDX-License-Identifier: Apache-2.0

#include "slurm/options.h"

#include <errno.h>
#include <string.h>

#include "base/text.h"

#define DIRECTIVE "#SBATCH"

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

// Steps through the command's options, and then the common ones. Start with NULL.
static const struct slurm_option *next(const struct slurm_options *o, const struct slurm_option *at)
{
    if (at == &common[1])
        return NULL;
    at = at != NULL ? at + 1 : o->table;
    while (at->name != NULL && at->only != NULL && strcmp(at->only, o->command) != 0)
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

static bool needs_value(const struct slurm_option *option)
{
    return option->kind == SLURM_VALUE || option->kind == SLURM_LIST;
}

static int take_long(struct slurm_options *o, const char *word, const char *const **at,
                     struct error *err)
{
    const struct slurm_option *found = NULL;
    size_t size = strcspn(word, "="), count = 0;
    OPTIONS_FOREACH (o, one) {
        if (size == 0 || strncmp(one->name, word, size) != 0)
            continue;
        found = one;
        count = one->name[size] == '\0' ? 1 : count + 1;
        if (one->name[size] == '\0')
            break;
    }
    if (found == NULL)
        return error_set(err, -EINVAL, "unrecognized option '--%s'", word);
    if (count > 1)
        return error_set(err, -EINVAL, "option '--%s' is ambiguous", word);
    if (word[size] == '=' && found->kind == SLURM_SWITCH)
        return error_set(err, -EINVAL, "option '--%s' doesn't allow an argument", found->name);
    if (word[size] != '=' && needs_value(found) && **at == NULL)
        return error_set(err, -EINVAL, "option '--%s' requires an argument", found->name);
    set(o, found, word[size] == '=' ? word + size + 1 : needs_value(found) ? *(*at)++ : "");
    return 0;
}

static int take_short(struct slurm_options *o, const char *word, const char *const **at,
                      struct error *err)
{
    while (*word != '\0') {
        const struct slurm_option *found = next(o, NULL);
        while (found != NULL && found->letter != *word)
            found = next(o, found);
        if (found == NULL)
            return error_set(err, -EINVAL, "invalid option -- '%c'", *word);
        word++;
        if (found->kind == SLURM_SWITCH) {
            set(o, found, "");
            continue;
        }
        if (*word == '\0' && needs_value(found) && **at == NULL)
            return error_set(err, -EINVAL, "option requires an argument -- '%c'", found->letter);
        set(o, found, *word != '\0' || !needs_value(found) ? word : *(*at)++);
        break;
    }
    return 0;
}

int slurm_options_parse(struct slurm_options *o, const char *const *args, struct error *err)
{
    bool has_ended = false;
    int r = 0;
    while (r == 0 && args != NULL && *args != NULL) {
        const char *word = *args++;
        if (has_ended || word[0] != '-' || word[1] == '\0') {
            words_add(&o->words, word);
            has_ended = has_ended || o->stops_at_word;
        } else if (strcmp(word, "--") == 0) {
            has_ended = true;
        } else {
            r = word[1] == '-' ? take_long(o, word + 2, &args, err)
                               : take_short(o, word + 1, &args, err);
        }
    }
    return r;
}

// Splits a line as a shell does. '#' outside of quotes starts a comment.
static int split_line(const char *at, struct words *words, struct error *err)
{
    while (*(at += strspn(at, " \t")) != '\0' && *at != '#') {
        AUTO_BUF struct buf word = BUF_INIT;
        char quote = 0;
        for (; *at != '\0' && (quote != 0 || strchr(" \t#", *at) == NULL); at++)
            if (*at == '\\' && at[1] != '\0')
                buf_putc(&word, *++at);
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
    int r = split_line(line, &args, err);
    if (r == 0)
        r = slurm_options_parse(o, args.items, err);
    if (r == 0 && o->words.count > before)
        return error_set(err, -EINVAL, "Invalid directive found in batch script: %s",
                         o->words.items[before]);
    return r;
}

int slurm_options_parse_script(struct slurm_options *o, const char *script, size_t *ret_late,
                               struct error *err)
{
    bool has_command = false;
    size_t number = 0;
    *ret_late = 0;
    for (const char *at = script; *at != '\0' && *ret_late == 0;) {
        size_t size = strcspn(at, "\n"), start = strlen(DIRECTIVE);
        number++;
        if (!text_starts_with(at, DIRECTIVE))
            has_command = has_command || strchr("#\n", at[strspn(at, " \t")]) == NULL;
        else if (has_command)
            *ret_late = number;
        else if (parse_line(o, arena_strndup(o->words.arena, at + start, size - start), err) < 0)
            return error_wrap(err, -EINVAL, DIRECTIVE " in line %zu", number);
        at += size + (at[size] != '\0');
    }
    return 0;
}

void slurm_options_read_variables(struct slurm_options *o, const struct words *environment)
{
    OPTIONS_FOREACH (o, one) {
        const char *value = one->variable != NULL ? words_get(environment, one->variable) : NULL;
        if (value != NULL && value[0] != '\0')
            set(o, one, value);
    }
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
        buf_printf(out, "  %s --%-26s %s\n",
                   one->letter != 0 ? (char[]){'-', one->letter, ',', '\0'} : "   ", name,
                   one->help != NULL ? one->help : "accepted with a warning; it has no effect");
    }
}
