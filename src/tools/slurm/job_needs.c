// SPDX-License-Identifier: Apache-2.0
//
// What the values of the options of sbatch, salloc and srun mean. Nothing here does I/O.

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"
#include "model/gpu_share.h"
#include "model/preemption.h"
#include "slurm/submit.h"

enum { NICE_DEFAULT = 100, PATIENCE_DEFAULT_S = 1 };

static int check_refused(const struct slurm_options *o, struct error *err)
{
    for (const struct slurm_option *one = o->table; one->name != NULL; one++)
        if (one->is_refused && slurm_has(o, one->name))
            return error_set(err, -EINVAL, "--%s is not supported: %s", one->name, one->help);
    if (slurm_has(o, "no-kill") && strcasecmp(slurm_option(o, "no-kill"), "off") != 0)
        return error_set(err, -EINVAL,
                         "--no-kill is not supported: a job ends when it loses a node. With "
                         "--requeue it starts again");
    return 0;
}

// Of options that exclude each other, the one on the command line overrides the one in the script.
// Returns its place in `names`, `count` if none was given, or an error.
static int choose(const struct slurm_options *o, const char *const *names, int count,
                  struct error *err)
{
    int best = count, rival = count, best_rank = INT_MIN;
    for (int i = 0; i < count; i++) {
        int rank = slurm_option_rank(o, names[i]);
        if (rank > best_rank) {
            best = i;
            best_rank = rank;
            rival = count;
        } else if (rank == best_rank && rank != INT_MIN) {
            rival = i;
        }
    }
    if (rival < count)
        return error_set(err, -EINVAL, "--%s and --%s are mutually exclusive", names[best],
                         names[rival]);
    return best;
}

// ---- numbers ----

static bool parse_count(const char *text, int64_t *ret_count)
{
    return slurm_parse_number(text, ret_count) && *ret_count > 0 && *ret_count <= SLURM_TASKS_MAX;
}

// "2" or "2-4".
static bool parse_nodes(const char *text, int64_t *ret_count)
{
    int64_t most;
    return slurm_take_number(&text, ret_count) && *ret_count > 0 &&
           (*text == '\0' ||
            (*text == '-' && slurm_parse_number(text + 1, &most) && most >= *ret_count));
}

static bool parse_patience(const char *text, int64_t *ret_seconds)
{
    if (text[0] != '\0' && !slurm_parse_number(text, ret_seconds))
        return false;
    *ret_seconds = *ret_seconds > 0 ? *ret_seconds : PATIENCE_DEFAULT_S;
    return true;
}

static bool parse_nice(const char *text, int64_t *ret_priority)
{
    int64_t number = NICE_DEFAULT;
    if (text[0] != '\0' && !slurm_parse_number(text + (text[0] == '-' || text[0] == '+'), &number))
        return false;
    *ret_priority = text[0] == '-' ? number : -number;
    return true;
}

static bool parse_priority(const char *text, int64_t *ret_priority)
{
    *ret_priority = SLURM_NUMBER_MAX;
    return strcasecmp(text, "TOP") == 0 || slurm_parse_number(text, ret_priority);
}

static bool parse_bit(const char *text, int64_t *ret_bit)
{
    return slurm_parse_number(text, ret_bit) && *ret_bit <= 1;
}

static int read_numbers(const struct slurm_options *o, struct slurm_needs *n, struct error *err)
{
    int64_t unused, by_nice = 0;
    const struct {
        const char *name;
        bool (*parse)(const char *text, int64_t *ret_value);
        int64_t *value;
    } rows[] = {
        {"ntasks", parse_count, &n->tasks},
        {"tasks-per-node", parse_count, &n->per_node},
        {"ntasks-per-node", parse_count, &n->per_node},
        {"ntasks-per-gpu", parse_count, &n->tasks_per_gpu},
        {"cpus-per-task", parse_count, &n->cpus_per_task},
        {"cpus-per-gpu", parse_count, &n->cpus_per_gpu},
        {"mincpus", parse_count, &n->least_cpus},
        {"nodes", parse_nodes, &n->nodes},
        {"mem", slurm_parse_memory, &n->memory},
        {"mem-per-cpu", slurm_parse_memory, &n->memory_per_cpu},
        {"mem-per-gpu", slurm_parse_memory, &n->memory_per_gpu},
        {"tmp", slurm_parse_memory, &n->disk},
        {"time", slurm_parse_limit, &n->limit},
        {"immediate", parse_patience, &n->patience},
        {"nice", parse_nice, &by_nice},
        {"priority", parse_priority, &n->priority},
        {"relative", slurm_parse_number, &unused},
        {"wait-all-nodes", parse_bit, &unused},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *text = slurm_option(o, rows[i].name);
        if (text != NULL && !rows[i].parse(text, rows[i].value))
            return slurm_option_refuse(o, rows[i].name, err);
    }
    n->priority += by_nice;
    n->priority = n->priority < SLURM_NUMBER_MAX ? n->priority : SLURM_NUMBER_MAX;
    const char *wait = strcmp(o->command, "srun") == 0 ? slurm_option(o, "wait") : NULL;
    if (wait != NULL && !slurm_parse_number(wait, &n->wait))
        return slurm_option_refuse(o, "wait", err);
    return 0;
}

static int choose_sizes(const struct slurm_options *o, struct slurm_needs *n, struct error *err)
{
    int memory = choose(o, (const char *[]){"mem", "mem-per-cpu", "mem-per-gpu"}, 3, err);
    if (memory < 0)
        return memory;
    int64_t *const amounts[] = {&n->memory, &n->memory_per_cpu, &n->memory_per_gpu};
    for (int i = 0; i < 3; i++)
        *amounts[i] = i == memory ? *amounts[i] : 0;
    n->takes_all_memory = memory < 3 && *amounts[memory] == 0;
    int cpus = choose(o, (const char *[]){"cpus-per-task", "cpus-per-gpu"}, 2, err);
    if (cpus < 0)
        return cpus;
    n->cpus_per_task = cpus == 0 ? n->cpus_per_task : 0;
    n->cpus_per_gpu = cpus == 1 ? n->cpus_per_gpu : 0;
    return 0;
}

// ---- sockets and cores: agents do not tell them, so they only give a number of tasks ----

// "2", "2-4" or "*", which is 0.
static bool parse_least(const char *text, int64_t *ret_count)
{
    *ret_count = 0;
    return strcmp(text, "*") == 0 ||
           (parse_nodes(text, ret_count) && *ret_count <= SLURM_TASKS_MAX);
}

static int read_layout(const struct slurm_options *o, struct slurm_needs *n, int64_t *ret_sockets,
                       struct error *err)
{
    static const char *const names[] = {"sockets-per-node", "cores-per-socket", "extra-node-info"};
    struct words levels = words_split(o->values.arena, slurm_option(o, "extra-node-info"), ':');
    int64_t counts[3] = {0}, product = 1;
    for (size_t i = 0; i < levels.count; i++)
        if (i == ARRAY_COUNT(counts) || !parse_least(levels.items[i], &counts[i]))
            return slurm_option_refuse(o, "extra-node-info", err);
    for (size_t i = 0; i < 2; i++)
        if (slurm_has(o, names[i]) && !parse_least(slurm_option(o, names[i]), &counts[i]))
            return slurm_option_refuse(o, names[i], err);
    for (size_t i = 0; i < ARRAY_COUNT(counts); i++)
        product *= counts[i] > 0 ? counts[i] : 1;
    *ret_sockets = counts[0];
    if (product > 1 && n->nodes > 0 && n->tasks + n->per_node + n->tasks_per_gpu == 0) {
        n->per_node = product <= SLURM_TASKS_MAX ? product : SLURM_TASKS_MAX + 1;
        return 0;
    }
    for (size_t i = 0; i < ARRAY_COUNT(names) && !slurm_has(o, "gpus-per-socket"); i++)
        if (slurm_has(o, names[i]))
            words_add(&n->hints, names[i]);
    return 0;
}

// ---- GPUs ----

enum { SHARDS_PER_GPU = 8 };

// Takes "0.25" as one GPU with a share, and "2.0" as two GPUs. Returns 0 for any other word.
static int take_decimal(const char *name, const char *word, struct slurm_needs *n,
                        int64_t *ret_count, struct error *err)
{
    char *end;
    double number = strtod(word, &end);
    if (*end != '\0' || strchr(word, '.') == NULL)
        return 0;
    bool is_whole = number >= 0 && number <= SLURM_TASKS_MAX && number == (double)(int64_t)number;
    n->gpu_share = gpu_share_from_double(number);
    if (!is_whole && n->gpu_share == 0)
        return error_set(err, -EINVAL, "--%s: no GPU has a share of %g: " GPU_SHARE_LIMITS, name,
                         number);
    *ret_count = is_whole ? (int64_t)number : 1;
    return 1;
}

// Takes "2" or "a100:2". With `is_gres` also "a100" and "", which are one GPU.
static int take_gpus(const struct slurm_options *o, const char *name, const char *text,
                     struct slurm_needs *n, int64_t *count, struct error *err)
{
    struct words parts = words_split(o->values.arena, text, ':');
    int64_t number = 0;
    bool has_number = parts.count > 0 && slurm_parse_number(parts.items[parts.count - 1], &number);
    if (has_number && number > 0)
        n->gpu_share = 0; // as with counts, the later option wins
    int r = has_number || parts.count == 0
                ? 0
                : take_decimal(name, parts.items[parts.count - 1], n, &number, err);
    if (r < 0)
        return r;
    has_number |= r > 0;
    size_t types = parts.count - has_number;
    if (types > 1 || number > SLURM_TASKS_MAX || (!has_number && strcmp(name, "gres") != 0))
        return slurm_option_refuse(o, name, err);
    if (types == 1 && n->gpu_type != NULL && strcmp(n->gpu_type, parts.items[0]) != 0)
        return error_set(err, -EINVAL, "--%s: all GPUs of a job have one type, not %s and %s", name,
                         n->gpu_type, parts.items[0]);
    n->gpu_type = types == 1 ? parts.items[0] : n->gpu_type;
    n->names_gpus = true;
    *count = has_number ? number : 1;
    return 0;
}

// `text` is what follows "shard", such as ":a100:2".
static int take_shards(const struct slurm_options *o, const char *text, struct slurm_needs *n,
                       struct error *err)
{
    int64_t count = 0;
    int r = take_gpus(o, "gres", text, n, &count, err);
    if (r != 0 || count == 0)
        return r;
    if (count > SHARDS_PER_GPU || n->gpu_share != 0 || n->gpus_per_node > 0)
        return error_set(
            err, -EINVAL,
            "--gres: a job gets either whole GPUs, or 1 to %d shards of one GPU, which has %d",
            SHARDS_PER_GPU, SHARDS_PER_GPU);
    n->gpus_per_node = 1;
    n->gpu_share = count % SHARDS_PER_GPU * GPU_WHOLE / SHARDS_PER_GPU;
    return 0;
}

static int read_gres(const struct slurm_options *o, struct slurm_needs *n, struct error *err)
{
    struct words list = slurm_option_list(o, "gres");
    int r = 0;
    WORDS_FOREACH (&list, one) {
        const char *text = text_starts_with(one, "gres:") ? one + strlen("gres:") : one;
        bool is_gpu = strcmp(text, "gpu") == 0 || text_starts_with(text, "gpu:");
        if (strcasecmp(text, "none") == 0)
            n->names_gpus = true;
        else if (is_gpu)
            r = take_gpus(o, "gres", text + strlen("gpu"), n, &n->gpus_per_node, err);
        else if (strcmp(text, "shard") == 0 || text_starts_with(text, "shard:"))
            r = take_shards(o, text + strlen("shard"), n, err);
        else if (!text_ends_with(text, ":0"))
            r = error_set(
                err, -EINVAL,
                "Invalid generic resource (gres) specification: %s. --gres has only "
                "'gpu' and 'shard'; --tmp gives disk space, and --constraint other hardware",
                text);
        if (r != 0)
            break;
    }
    return r;
}

static int read_gpu_counts(const struct slurm_options *o, int64_t sockets, struct slurm_needs *n,
                           struct error *err)
{
    int64_t per_socket = 0;
    const struct {
        const char *name;
        int64_t *count;
    } rows[] = {{"gpus", &n->gpus},
                {"gpus-per-node", &n->gpus_per_node},
                {"gpus-per-task", &n->gpus_per_task},
                {"gpus-per-socket", &per_socket}};
    int r = read_gres(o, n, err);
    for (size_t i = 0; i < ARRAY_COUNT(rows) && r == 0; i++) {
        struct words list = slurm_option_list(o, rows[i].name);
        if (slurm_has(o, rows[i].name) && list.count == 0)
            r = slurm_option_refuse(o, rows[i].name, err);
        for (size_t k = 0; k < list.count && r == 0; k++)
            r = take_gpus(o, rows[i].name, list.items[k], n, rows[i].count, err);
    }
    if (r != 0 || per_socket == 0)
        return r;
    if (sockets == 0)
        return error_set(err, -EINVAL, "--gpus-per-socket needs --sockets-per-node");
    n->gpus_per_node =
        per_socket * sockets <= SLURM_TASKS_MAX ? per_socket * sockets : SLURM_TASKS_MAX;
    return 0;
}

static int read_gpus(const struct slurm_options *o, int64_t sockets, struct slurm_needs *n,
                     struct error *err)
{
    int r = read_gpu_counts(o, sockets, n, err);
    if (r != 0)
        return r;
    int share = choose(o, (const char *[]){"gpus-per-task", "ntasks-per-gpu"}, 2, err);
    if (share < 0)
        return share;
    n->gpus_per_task = share == 0 ? n->gpus_per_task : 0;
    n->tasks_per_gpu = share == 1 ? n->tasks_per_gpu : 0;
    n->names_gpus = n->names_gpus || n->tasks_per_gpu > 0;
    const char *text = slurm_option(o, "gpu-bind");
    if (text == NULL) {
        n->binding =
            (struct slurm_binding){.per_task = n->gpus_per_task, .tasks_per_gpu = n->tasks_per_gpu};
    } else if (text_ends_with(text, "closest")) {
        words_add(&n->hints, "gpu-bind=closest");
    } else if (!slurm_parse_binding(o->values.arena, text, &n->binding)) {
        return slurm_option_refuse(o, "gpu-bind", err);
    }
    return 0;
}

// ---- the rest ----

// "[B:]SIGNAL[@SECONDS]"
static bool parse_warning(struct arena *arena, const char *text, struct slurm_needs *needs)
{
    bool is_batch = strncasecmp(text, "B:", 2) == 0;
    text += is_batch ? 2 : 0;
    size_t size = strcspn(text, "@");
    needs->signal_to = is_batch ? SLURM_TO_SCRIPT : SLURM_TO_STEPS;
    needs->signal_before = 60;
    return slurm_parse_signal(arena_strndup(arena, text, size), &needs->signal) &&
           (text[size] == '\0' || slurm_parse_number(text + size + 1, &needs->signal_before));
}

static int read_texts(const struct slurm_options *o, int64_t now, struct slurm_needs *n,
                      struct error *err)
{
    struct arena *arena = o->values.arena;
    const char *signal = slurm_option(o, "signal"), *mode = slurm_option(o, "open-mode");
    const char *begin = slurm_option(o, "begin");
    if (signal != NULL && !parse_warning(arena, signal, n))
        return slurm_option_refuse(o, "signal", err);
    if (mode != NULL && (mode[0] == '\0' || strchr("aAtT", mode[0]) == NULL))
        return slurm_option_refuse(o, "open-mode", err);
    n->appends = mode != NULL && strchr("aA", mode[0]) != NULL;
    if (begin != NULL && !slurm_parse_begin(begin, now, &n->begin))
        return slurm_option_refuse(o, "begin", err);
    if (!slurm_is_limit_list(arena, slurm_option(o, "propagate")))
        return slurm_option_refuse(o, "propagate", err);
    int r = slurm_hosts_parse(arena, slurm_option(o, "nodelist"), &n->hosts, err);
    return r != 0 ? r : slurm_hosts_parse(arena, slurm_option(o, "exclude"), &n->excluded, err);
}

int slurm_read_needs(const struct slurm_options *o, int64_t now, struct slurm_needs *ret_needs,
                     struct error *err)
{
    struct slurm_needs n = {
        .is_exclusive = slurm_has(o, "exclusive"),
        .overcommits = slurm_has(o, "overcommit"),
        .requeues = slurm_option_rank(o, "requeue") > slurm_option_rank(o, "no-requeue"),
        .hints = {.arena = o->values.arena},
    };
    const char *qos = slurm_option(o, "qos");
    if (qos != NULL && strcasecmp(qos, QOS_SCAVENGER) != 0 && strcasecmp(qos, "normal") != 0)
        words_add(&n.hints, "qos");
    n.never_requeues = slurm_has(o, "no-requeue") && !n.requeues;
    int64_t sockets = 0;
    int r = check_refused(o, err);
    if (r == 0)
        r = read_numbers(o, &n, err);
    if (r == 0)
        r = choose_sizes(o, &n, err);
    if (r == 0)
        r = read_layout(o, &n, &sockets, err);
    if (r == 0)
        r = read_gpus(o, sockets, &n, err);
    if (r == 0)
        r = read_texts(o, now, &n, err);
    if (r == 0)
        *ret_needs = n;
    return r;
}

// "afterok:1:2_3"
static bool add_conditions(struct arena *arena, const char *text, struct json_tree *after)
{
    static const char *const kinds[][2] = {{"after", "start"},
                                           {"afterany", "end"},
                                           {"afterok", "success"},
                                           {"aftercorr", "success"},
                                           {"afternotok", "failure"}};
    struct words parts = words_split(arena, text, ':');
    const char *on = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(kinds) && parts.count > 1; i++)
        on = strcasecmp(parts.items[0], kinds[i][0]) == 0 ? kinds[i][1] : on;
    for (size_t i = on != NULL; i < parts.count; i++) {
        struct slurm_id id;
        int64_t index = 0;
        if (!slurm_parse_id(arena, parts.items[i], &id) || id.step != NULL ||
            (id.indices != NULL && !slurm_parse_number(id.indices, &index)))
            return false;
        struct json_tree *one = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(one, "run", json_tree_new_integer(arena, id.number));
        json_tree_set(one, "on", json_tree_new(arena, JSON_TREE_TEXT, on != NULL ? on : "end"));
        if (id.indices != NULL)
            json_tree_set(one, "index", json_tree_new_integer(arena, index));
        if (strcasecmp(parts.items[0], "aftercorr") == 0)
            json_tree_set(one, "each", json_tree_new_bool(arena, true));
        json_tree_add(after, one);
    }
    return parts.count > 0;
}

int slurm_parse_dependency(struct arena *arena, const char *text, struct json_tree *definition,
                           struct error *err)
{
    bool is_any = strchr(text, '?') != NULL;
    struct words parts = words_split(arena, text, is_any ? '?' : ',');
    struct json_tree *after = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    WORDS_FOREACH (&parts, part) {
        if (strcasecmp(part, "singleton") == 0 && !is_any)
            json_tree_set(definition, "singleton", json_tree_new_bool(arena, true));
        else if (!add_conditions(arena, part, after))
            return error_set(err, -EINVAL, "Job dependency problem: %s%s", part,
                             strchr(part, '+') != NULL
                                 ? ". Meseta has no delay after a job: use --begin, or let the "
                                   "script sleep first"
                                 : "");
    }
    json_tree_set(definition, "after", after);
    json_tree_set(definition, "afterAny", json_tree_new_bool(arena, is_any));
    return 0;
}

// Splits at commas, except between quotes. These stay in the value, as in Slurm.
static struct words split_exports(struct arena *arena, const char *text)
{
    struct words list = {.arena = arena};
    for (const char *at = text != NULL ? text : ""; *at != '\0';) {
        const char *end = at;
        for (; *end != '\0' && *end != ','; end++) {
            const char *closing =
                strchr("'\"[", *end) != NULL ? strchr(end + 1, *end == '[' ? ']' : *end) : NULL;
            end = closing != NULL ? closing : end;
        }
        if (end > at)
            words_add(&list, arena_strndup(arena, at, (size_t)(end - at)));
        at = end + (*end != '\0');
    }
    return list;
}

struct words slurm_export(const char *option, const struct words *environment)
{
    // Without these, the job's own commands would not find the job or the service.
    static const char *const always[] = {"SLURM_",           "MESOS_SLURM_",
                                         "MESOS_MASTER=",    "MESOS_CLI_CONFIG=",
                                         "LIBPROCESS_SSL_",  "MARATHON_HTTP_CREDENTIALS=",
                                         "MESOS_MEMBERSHIP="};
    struct words wanted = split_exports(environment->arena, option);
    struct words result = {.arena = environment->arena};
    bool takes_all = option == NULL;
    WORDS_FOREACH (&wanted, word)
        takes_all = takes_all || strcasecmp(word, "ALL") == 0;
    WORDS_FOREACH (environment, pair) {
        bool is_taken =
            takes_all || words_has(&wanted, arena_strndup(result.arena, pair, strcspn(pair, "=")));
        for (size_t i = 0; i < ARRAY_COUNT(always); i++)
            is_taken = is_taken || text_starts_with(pair, always[i]);
        if (is_taken)
            words_add(&result, pair);
    }
    WORDS_FOREACH (&wanted, word)
        if (strchr(word, '=') != NULL)
            words_put(&result, word);
    return result;
}
