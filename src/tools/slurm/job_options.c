// SPDX-License-Identifier: Apache-2.0
//
// The options of sbatch and srun, and what their values mean.

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"
#include "slurm/slurm.h"

#define BOTH(name, letter, kind, help, variable) {name, letter, SLURM_##kind, help, NULL, variable}
#define SBATCH(name, letter, kind, help, variable)                                                 \
    {name, letter, SLURM_##kind, help, "sbatch", variable}
#define SRUN(name, letter, kind, help) {name, letter, SLURM_##kind, help, "srun", NULL}
#define IGNORED(name, letter, kind) {name, letter, SLURM_##kind, NULL, NULL, NULL}

const struct slurm_option slurm_job_options[] = {
    BOTH("account", 'A', VALUE, "a note that squeue and sacct show", "SBATCH_ACCOUNT"),
    SBATCH("array", 'a', VALUE, "run once for each index, as in 1,3,7-20:2%4", "SBATCH_ARRAY_INX"),
    BOTH("chdir", 'D', VALUE, "the work directory", NULL),
    BOTH("clusters", 'M', VALUE, "all, or " SLURM_CLUSTER, "SBATCH_CLUSTERS"),
    BOTH("comment", 0, VALUE, "a note that squeue and sacct show", NULL),
    BOTH("constraint", 'C', VALUE, "features of the agents, as in a&b or a|b", "SBATCH_CONSTRAINT"),
    SRUN("cpu-bind", 0, VALUE, "none; tasks are never bound to processors"),
    BOTH("cpus-per-task", 'c', VALUE, "CPUs of each task", NULL),
    BOTH("dependency", 'd', VALUE, "after, afterok, afternotok, afterany, aftercorr, singleton",
         NULL),
    IGNORED("distribution", 'm', VALUE),
    BOTH("error", 'e', VALUE, "the file for standard error", "SBATCH_ERROR"),
    SRUN("exact", 0, SWITCH, "the step takes only the CPUs of its tasks, as always"),
    BOTH("exclude", 'x', VALUE, "not on these nodes", NULL),
    BOTH("exclusive", 0, OPTIONAL, "the job takes all CPUs of its nodes", "SBATCH_EXCLUSIVE"),
    BOTH("export", 0, VALUE, "the variables to pass on: ALL, NONE, NAME, NAME=VALUE",
         "SBATCH_EXPORT"),
    SBATCH("get-user-env", 0, OPTIONAL, "start from the variables of a login",
           "SBATCH_GET_USER_ENV"),
    BOTH("gpus", 'G', VALUE, "GPUs of the job", "SBATCH_GPUS"),
    BOTH("gpus-per-node", 0, VALUE, "GPUs on each node", "SBATCH_GPUS_PER_NODE"),
    BOTH("gpus-per-task", 0, VALUE, "GPUs for each task; a node's tasks share them",
         "SBATCH_GPUS_PER_TASK"),
    BOTH("gres", 0, VALUE, "gpu:N on each node", "SBATCH_GRES"),
    IGNORED("hint", 0, VALUE),
    BOTH("hold", 'H', SWITCH, "wait for `scontrol release`", NULL),
    BOTH("input", 'i', VALUE, "the file for standard input", "SBATCH_INPUT"),
    BOTH("job-name", 'J', VALUE, "the job's name", "SBATCH_JOB_NAME"),
    SRUN("kill-on-bad-exit", 'K', OPTIONAL, "end the step when a task fails"),
    SBATCH("kill-on-invalid-dep", 0, VALUE, "yes: cancel the job if its dependency fails", NULL),
    SRUN("label", 'l', SWITCH, "put the task's number before each line"),
    IGNORED("mail-type", 0, VALUE),
    IGNORED("mail-user", 0, VALUE),
    BOTH("mem", 0, VALUE, "memory on each node; 0 is all", "SBATCH_MEM_PER_NODE"),
    BOTH("mem-per-cpu", 0, VALUE, "memory for each CPU; default: 1G", "SBATCH_MEM_PER_CPU"),
    SRUN("mpi", 0, VALUE, "pmi2 for MPICH, pmix for Open MPI, or none; default: by the program"),
    IGNORED("nice", 0, OPTIONAL),
    SBATCH("no-requeue", 0, SWITCH, "refuse `scontrol requeue`", "SBATCH_NO_REQUEUE"),
    BOTH("nodelist", 'w', VALUE, "on these nodes", NULL),
    BOTH("nodes", 'N', VALUE, "the number of nodes; of MIN-MAX it takes MIN", NULL),
    BOTH("ntasks", 'n', VALUE, "the number of tasks", NULL),
    BOTH("ntasks-per-node", 0, VALUE, "tasks on each node", NULL),
    BOTH("open-mode", 0, VALUE, "append or truncate", "SBATCH_OPEN_MODE"),
    BOTH("output", 'o', VALUE, "the file for standard output", "SBATCH_OUTPUT"),
    SRUN("overcommit", 'O', SWITCH, "within a job, allow more tasks than CPUs"),
    SRUN("overlap", 0, SWITCH, "share CPUs with other steps"),
    SBATCH("parsable", 0, SWITCH, "print only the job's number", NULL),
    BOTH("partition", 'p', VALUE, SLURM_PARTITION ", or an agent's attribute `partition`",
         "SBATCH_PARTITION"),
    SRUN("pty", 0, SWITCH, "give the first task a terminal"),
    IGNORED("qos", 'q', VALUE),
    BOTH("quiet", 'Q', SWITCH, "print only warnings and errors", NULL),
    SBATCH("requeue", 0, SWITCH, NULL, NULL),
    BOTH("signal", 0, VALUE, "a signal before the time limit, as in USR1@90 or B:USR1@90",
         "SBATCH_SIGNAL"),
    BOTH("tasks-per-node", 0, VALUE, "the same as --ntasks-per-node", NULL),
    IGNORED("threads-per-core", 0, VALUE),
    BOTH("time", 't', VALUE, "the time limit: MINUTES, H:MM:SS or DAYS-H", "SBATCH_TIMELIMIT"),
    BOTH("tmp", 0, VALUE, "disk space in $MESOS_SANDBOX", NULL),
    SRUN("unbuffered", 'u', SWITCH, "pass output on before a line is complete"),
    IGNORED("verbose", 'v', SWITCH),
    SBATCH("wait", 'W', SWITCH, "wait for the job, and return its exit code", "SBATCH_WAIT"),
    BOTH("wckey", 0, VALUE, "a note that squeue and sacct show", "SBATCH_WCKEY"),
    SBATCH("wrap", 0, VALUE, "run this text instead of a script", NULL),
    {0},
};

// "2" or "2-4".
static bool parse_nodes(const char *text, int64_t *ret_count)
{
    int64_t most;
    return slurm_take_number(&text, ret_count) && *ret_count > 0 &&
           (*text == '\0' ||
            (*text == '-' && slurm_parse_number(text + 1, &most) && most >= *ret_count));
}

// "gpu", "gpu:2" or "none". Agents do not tell the types of their GPUs.
static bool parse_gres(const char *text, int64_t *ret_count)
{
    if (strcasecmp(text, "none") == 0)
        return true;
    *ret_count = 1;
    return strcmp(text, "gpu") == 0 ||
           (text_starts_with(text, "gpu:") && slurm_parse_number(text + strlen("gpu:"), ret_count));
}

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

// Of --mem and --mem-per-cpu, the one on the command line overrides the one in the script.
static int choose_memory(const struct slurm_options *o, struct slurm_needs *n, struct error *err)
{
    bool has_whole = slurm_has(o, "mem"), has_part = slurm_has(o, "mem-per-cpu");
    int64_t lead = words_get_number(&o->ranks, "mem") - words_get_number(&o->ranks, "mem-per-cpu");
    if (has_whole && has_part && lead == 0)
        return error_set(err, -EINVAL, "--mem and --mem-per-cpu are mutually exclusive");
    if (has_whole && (!has_part || lead > 0))
        n->memory_per_cpu = 0;
    else
        n->memory = 0;
    n->takes_all_memory = (has_whole || has_part) && n->memory + n->memory_per_cpu == 0;
    return 0;
}

int slurm_read_needs(const struct slurm_options *o, struct slurm_needs *ret_needs,
                     struct error *err)
{
    struct arena *arena = o->values.arena;
    struct slurm_needs n = {0};
    const struct {
        const char *name;
        bool (*parse)(const char *text, int64_t *ret_value); // NULL: a number above 0
        int64_t *value;
    } rows[] = {
        {"ntasks", NULL, &n.tasks},
        {"tasks-per-node", NULL, &n.per_node},
        {"ntasks-per-node", NULL, &n.per_node},
        {"cpus-per-task", NULL, &n.cpus_per_task},
        {"nodes", parse_nodes, &n.nodes},
        {"mem", slurm_parse_memory, &n.memory},
        {"mem-per-cpu", slurm_parse_memory, &n.memory_per_cpu},
        {"tmp", slurm_parse_memory, &n.disk},
        {"gpus", slurm_parse_number, &n.gpus},
        {"gres", parse_gres, &n.gpus_per_node},
        {"gpus-per-node", slurm_parse_number, &n.gpus_per_node},
        {"gpus-per-task", slurm_parse_number, &n.gpus_per_task},
        {"time", slurm_parse_limit, &n.limit},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *text = slurm_option(o, rows[i].name);
        if (text != NULL &&
            !(rows[i].parse != NULL ? rows[i].parse(text, rows[i].value)
                                    : slurm_parse_number(text, rows[i].value) &&
                                          *rows[i].value > 0 && *rows[i].value <= SLURM_TASKS_MAX))
            return slurm_option_refuse(o, rows[i].name, err);
    }
    const char *signal = slurm_option(o, "signal"), *mode = slurm_option(o, "open-mode");
    if (signal != NULL && !parse_warning(arena, signal, &n))
        return slurm_option_refuse(o, "signal", err);
    if (mode != NULL && (mode[0] == '\0' || strchr("aAtT", mode[0]) == NULL))
        return slurm_option_refuse(o, "open-mode", err);
    n.appends = mode != NULL && strchr("aA", mode[0]) != NULL;
    int r = choose_memory(o, &n, err);
    if (r == 0)
        r = slurm_hosts_parse(arena, slurm_option(o, "nodelist"), &n.hosts, err);
    if (r == 0)
        r = slurm_hosts_parse(arena, slurm_option(o, "exclude"), &n.excluded, err);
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
            return error_set(err, -EINVAL, "Job dependency problem: %s", part);
    }
    json_tree_set(definition, "after", after);
    json_tree_set(definition, "afterAny", json_tree_new_bool(arena, is_any));
    return 0;
}

struct words slurm_export(const char *option, const struct words *environment)
{
    // Without these, the job's own commands would not find the job or the service.
    static const char *const always[] = {"SLURM_",           "MESOS_SLURM_",
                                         "MESOS_MASTER=",    "MESOS_CLI_CONFIG=",
                                         "LIBPROCESS_SSL_",  "MARATHON_HTTP_CREDENTIALS=",
                                         "MESOS_MEMBERSHIP="};
    struct words wanted = words_split(environment->arena, option, ',');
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
