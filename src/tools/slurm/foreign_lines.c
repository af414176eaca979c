// SPDX-License-Identifier: Apache-2.0
//
// The #PBS and #BSUB lines of a script, which Slurm obeys too. Each is turned into options of
// sbatch. What changes the result and has no such option is refused.

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "slurm/options.h"

struct reading {
    struct slurm_options *o;
    struct arena *arena;
    struct words *warnings;
    bool joins_streams;
};

// Returns false for a value that it does not understand.
typedef bool take_fn(struct reading *r, const char *option, const char *value);

struct row {
    const char *name;   // of the option, or of a resource
    take_fn *take;      // NULL: it has no effect
    const char *option; // of sbatch
    bool is_switch;
};

static bool take_same(struct reading *r, const char *option, const char *value)
{
    slurm_option_set(r->o, option, value);
    return true;
}

static bool take_nothing(struct reading *, const char *option, const char *value)
{
    (void)option;
    (void)value;
    return true;
}

static const struct row *find_row(const struct row *rows, const char *name, size_t size)
{
    for (; rows->name != NULL; rows++)
        if (strlen(rows->name) == size && strncmp(rows->name, name, size) == 0)
            return rows;
    return NULL;
}

// Takes each of "a=1,b=2" by its row.
static bool take_pairs(struct reading *r, const struct row *rows, const char *text, char separator)
{
    struct words pairs = words_split(r->arena, text, separator);
    WORDS_FOREACH (&pairs, pair) {
        size_t size = strcspn(pair, "=");
        const struct row *row = pair[size] == '=' ? find_row(rows, pair, size) : NULL;
        if (pair[size] == '\0' && separator == ':') // a property of the nodes
            slurm_option_set(r->o, "constraint", pair);
        else if (row == NULL)
            words_addf(r->warnings, "#PBS %s has no effect in Meseta", pair);
        else if (!row->take(r, row->option, pair + size + 1))
            return false;
    }
    return true;
}

// ---- PBS ----

// "2:ppn=4:gpus=1" or "2:ncpus=8:mpiprocs=4:mem=1gb".
static bool take_chunks(struct reading *r, const char *option, const char *value)
{
    static const struct row rows[] = {{"ppn", take_same, .option = "ntasks-per-node"},
                                      {"mpiprocs", take_same, .option = "ntasks-per-node"},
                                      {"ncpus", take_same, .option = "mincpus"},
                                      {"ompthreads", take_same, .option = "cpus-per-task"},
                                      {"mem", take_same, .option = "mem"},
                                      {"gpus", take_same, .option = "gpus-per-node"},
                                      {"ngpus", take_same, .option = "gpus-per-node"},
                                      {0}};
    int64_t count;
    if (strchr(value, '+') != NULL || !slurm_take_number(&value, &count))
        return false;
    slurm_option_set(r->o, option, arena_printf(r->arena, "%" PRId64, count));
    return (*value == '\0' || *value == ':') && take_pairs(r, rows, value, ':');
}

static bool take_resources(struct reading *r, const char *option, const char *value)
{
    static const struct row rows[] = {{"nodes", take_chunks, .option = "nodes"},
                                      {"select", take_chunks, .option = "nodes"},
                                      {"walltime", take_same, .option = "time"},
                                      {"mem", take_same, .option = "mem"},
                                      {"pmem", take_same, .option = "mem-per-cpu"},
                                      {"file", take_same, .option = "tmp"},
                                      {"ncpus", take_same, .option = "mincpus"},
                                      {"procs", take_same, .option = "ntasks"},
                                      {"mppwidth", take_same, .option = "ntasks"},
                                      {"mppnppn", take_same, .option = "ntasks-per-node"},
                                      {"mppdepth", take_same, .option = "cpus-per-task"},
                                      {"ngpus", take_same, .option = "gpus-per-node"},
                                      {"naccelerators", take_same, .option = "gpus-per-node"},
                                      {"nice", take_same, .option = "nice"},
                                      {0}};
    (void)option;
    return take_pairs(r, rows, value, ',');
}

static bool take_dependency(struct reading *r, const char *option, const char *value)
{
    return text_starts_with(value, "depend=") && take_same(r, option, value + strlen("depend="));
}

static bool take_path(struct reading *r, const char *option, const char *value)
{
    const char *colon = strchr(value, ':'); // a host's name may come first
    return take_same(r, option, colon != NULL ? colon + 1 : value);
}

static bool take_join(struct reading *r, const char *option, const char *value)
{
    (void)option;
    r->joins_streams = strcmp(value, "n") != 0;
    return true;
}

static bool take_priority(struct reading *r, const char *option, const char *value)
{
    return take_same(r, option,
                     value[0] == '-' ? value + 1
                                     : arena_printf(r->arena, "-%s", value + (value[0] == '+')));
}

static bool take_rerun(struct reading *r, const char *option, const char *value)
{
    (void)option;
    return take_same(r, value[0] == 'y' ? "requeue" : "no-requeue", "");
}

static bool take_variables(struct reading *r, const char *option, const char *value)
{
    const char *former = slurm_option(r->o, option);
    return take_same(r, option,
                     arena_printf(r->arena, "%s,%s", former != NULL ? former : "ALL", value));
}

static const struct row pbs_rows[] = {
    {"a", take_same, .option = "begin"},
    {"A", take_same, .option = "account"},
    {"c", .take = NULL},
    {"d", take_same, .option = "chdir"},
    {"e", take_path, .option = "error"},
    {"h", take_same, "hold", .is_switch = true},
    {"j", .take = take_join},
    {"J", take_same, .option = "array"},
    {"k", .take = NULL},
    {"l", .take = take_resources},
    {"m", .take = NULL},
    {"M", .take = NULL},
    {"N", take_same, .option = "job-name"},
    {"o", take_path, .option = "output"},
    {"p", take_priority, .option = "nice"},
    {"P", take_same, .option = "account"},
    {"q", take_same, .option = "partition"},
    {"r", .take = take_rerun},
    {"S", .take = NULL},
    {"t", take_same, .option = "array"},
    {"v", take_variables, .option = "export"},
    {"V", take_nothing, .is_switch = true}, // all variables go along in any case
    {"w", take_same, .option = "chdir"},
    {"W", take_dependency, .option = "dependency"},
    {"z", take_same, "quiet", .is_switch = true},
    {0},
};

// ---- LSF ----

// "name" or "name[1-10]%2".
static bool take_name(struct reading *r, const char *option, const char *value)
{
    size_t size = strcspn(value, "[");
    if (value[size] != '\0')
        take_same(r, "array", value + size);
    return take_same(r, option, arena_strndup(r->arena, value, size));
}

// "MINUTES" or "HOURS:MINUTES".
static bool take_hours(struct reading *r, const char *option, const char *value)
{
    bool has_hours = strchr(value, ':') != NULL && strchr(value, ':') == strrchr(value, ':');
    return take_same(r, option, has_hours ? arena_printf(r->arena, "%s:00", value) : value);
}

static bool take_pattern(struct reading *r, const char *option, const char *value)
{
    char *pattern = arena_strdup(r->arena, value);
    for (char *at = pattern; (at = strchr(at, '%')) != NULL && at[1] != '\0'; at += 2)
        at[1] = (char)(at[1] == 'J' ? 'A' : at[1] == 'I' ? 'a' : at[1]);
    return take_same(r, option, pattern);
}

static bool take_hosts(struct reading *r, const char *option, const char *value)
{
    struct words hosts = words_split(r->arena, value, ' ');
    return take_same(r, option, words_join(&hosts, ","));
}

static const struct row lsf_rows[] = {
    {"B", .is_switch = true},
    {"cwd", take_same, .option = "chdir"},
    {"e", take_pattern, .option = "error"},
    {"eo", take_pattern, .option = "error"},
    {"J", take_name, .option = "job-name"},
    {"m", take_hosts, .option = "nodelist"},
    {"M", take_same, .option = "mem-per-cpu"},
    {"n", take_same, .option = "ntasks"},
    {"N", .is_switch = true},
    {"o", take_pattern, .option = "output"},
    {"oo", take_pattern, .option = "output"},
    {"P", take_same, .option = "account"},
    {"q", take_same, .option = "partition"},
    {"u", .take = NULL},
    {"W", take_hours, .option = "time"},
    {"x", take_same, "exclusive", .is_switch = true},
    {0},
};

// ---- lines ----

static int take_line(struct reading *r, const char *mark, const struct row *rows, const char *line,
                     struct error *err)
{
    struct words words = {.arena = r->arena};
    int code = slurm_split_line(line, &words, err);
    for (size_t i = 0; i < words.count && code == 0; i++) {
        const char *word = words.items[i], *value = "";
        const struct row *row = word[0] == '-' ? find_row(rows, word + 1, strlen(word + 1)) : NULL;
        if (row == NULL && word[0] == '-' && word[1] != '\0') {
            row = find_row(rows, word + 1, 1);
            value = word + 2;
        }
        if (row == NULL || (row->is_switch && value[0] != '\0'))
            return error_set(err, -EINVAL, "%s is not supported", word);
        if (!row->is_switch && value[0] == '\0' && (value = words.items[++i]) == NULL)
            return error_set(err, -EINVAL, "%s requires an argument", word);
        if (row->take == NULL)
            words_addf(r->warnings, "%s -%s has no effect in Meseta", mark, row->name);
        else if (!row->take(r, row->option, value))
            return error_set(err, -EINVAL, "-%s %s is not supported", row->name, value);
    }
    return code;
}

int slurm_options_parse_foreign(struct slurm_options *o, const char *script, struct words *warnings,
                                struct error *err)
{
    struct reading r = {.o = o, .arena = o->values.arena, .warnings = warnings};
    size_t number = 0;
    bool has_command = false;
    for (const char *at = script, *end; *at != '\0'; at = end + (*end != '\0')) {
        const char *mark = text_starts_with(at, "#PBS") ? "#PBS" : "#BSUB";
        end = strchrnul(at, '\n');
        number++;
        has_command = has_command || strchr("#\n", at[strspn(at, " \t")]) == NULL;
        if (!text_starts_with(at, mark))
            continue;
        const char *rest = at + strlen(mark);
        if (!slurm_starts_with_option(rest))
            continue;
        if (has_command) {
            words_addf(warnings, SLURM_LATE_LINE, mark, number);
            break;
        }
        struct error cause;
        if (take_line(&r, mark, mark[1] == 'P' ? pbs_rows : lsf_rows,
                      arena_strndup(r.arena, rest, (size_t)(end - rest)), &cause) < 0)
            return error_set(err, -EINVAL, "%s in line %zu: %.150s. --ignore-pbs skips such lines",
                             mark, number, cause.text);
    }
    if (r.joins_streams)
        slurm_option_set(o, "error", "");
    return 0;
}
