// SPDX-License-Identifier: Apache-2.0
//
// What the commands can show of a job, in Slurm's notation.

#include <grp.h>
#include <inttypes.h>
#include <math.h>
#include <pwd.h>
#include <string.h>

#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "remote/cli_definition.h"
#include "slurm/slurm.h"

// Slurm's priority is the order of starts, so it follows from the place in the queue.
enum { PRIORITY_OF_PLACE_0 = 1000000000 };

const char *slurm_label(const struct json_tree *run, const char *name)
{
    char key[64];
    text_format(key, sizeof(key), "slurm.%s", name);
    return json_tree_text(json_tree_get(run, "labels"), key);
}

static const char *either(const char *text, const char *if_empty)
{
    return text[0] != '\0' ? text : if_empty;
}

static const char *number_text(const struct slurm_job *job, int64_t number)
{
    return arena_printf(job->arena, "%" PRId64, number);
}

static const char *reason_of(const struct slurm_job *job)
{
    static const char *const rows[][2] = {{"Held", "JobHeldUser"},
                                          {"MaxRunning", "JobArrayTaskLimit"},
                                          {"RetryDelay", "BeginTime"},
                                          {"TIMEOUT", "TimeLimit"},
                                          {"OUT_OF_MEMORY", "OutOfMemory"},
                                          {"NODE_FAIL", "NodeDown"},
                                          {"Maintenance", "ReqNodeNotAvail"},
                                          {"Volume", "ReqNodeNotAvail"},
                                          {"UserLimit", "AssociationResourceLimit"},
                                          {"PartitionAccess", "PartitionConfig"},
                                          {"NeverFits", "PartitionConfig"}};
    const char *reason = json_tree_text(job->element, "reason");
    if (json_tree_is_true(job->element, "heldByAdmin"))
        return "JobHeldAdmin";
    if (json_tree_is_true(job->element, "heldByRestore"))
        return "JobHeldRestore";
    if (code_of_name(json_tree_text(job->element, "messageCode")) == CODE_HELD_BY_APPS)
        return "ResourcesHeldByApps";
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        if (strcmp(rows[i][0], reason) == 0 || strcmp(rows[i][0], job->state) == 0)
            return rows[i][1];
    if (strcmp(job->state, "FAILED") != 0)
        return either(reason, "None");
    int64_t signal = json_tree_integer(job->element, "signal");
    if (json_tree_is_true(job->element, "notStarted"))
        return "JobLaunchFailure";
    if (signal == SLURM_LAUNCH_FAILURE)
        return "JobLaunchFailure";
    if (signal == 0 && json_tree_integer(job->element, "exitCode") == 0)
        return "SystemFailure"; // nobody has seen its end, so it may have run
    return "NonZeroExitCode";
}

static const char *exit_of(const struct slurm_job *job)
{
    int64_t code = json_tree_integer(job->element, "exitCode");
    int64_t signal = json_tree_integer(job->element, "signal");
    bool is_failed = strcmp(job->state, "FAILED") == 0;
    if (strcmp(job->state, "OUT_OF_MEMORY") == 0)
        return "0:125";
    if (slurm_is_active(job->state) || (!is_failed && !job->is_step))
        return "0:0";
    return arena_printf(job->arena, "%" PRId64 ":%" PRId64, code,
                        is_failed && code == 0 && signal == 0 ? SLURM_LAUNCH_FAILURE : signal);
}

static const char *hosts_of(const struct slurm_job *job, bool only_first)
{
    struct words hosts = {.arena = job->arena};
    JSON_TREE_FOREACH (cli_run_node_names(job->element), host)
        if (job->started != 0 && (hosts.count == 0 || !only_first))
            words_add(&hosts, host->text);
    return slurm_hosts_fold(&hosts);
}

static const char *path_of(const struct slurm_job *job, const char *label)
{
    const struct json_tree *run = job->run;
    struct words values = {.arena = job->arena};
    words_addf(&values, "A=%" PRId64, job->number);
    words_addf(&values, "a=%" PRId64, job->index >= 0 ? job->index : 4294967294);
    words_addf(&values, "j=%" PRId64, json_tree_integer(job->element, "number"));
    words_addf(&values, "J=%s", words_get(&values, "j"));
    words_addf(&values, "x=%s",
               either(slurm_label(run, "first-name"), json_tree_text(run, "name")));
    words_addf(&values, "u=%s", json_tree_text(run, "user"));
    const char *path =
        slurm_expand(&values, either(slurm_label(run, label), json_tree_text(run, label)));
    return path[0] == '/' || path[0] == '\0'
               ? path
               : arena_printf(job->arena, "%s/%s", slurm_job_value(job, JOB_WORK_DIR), path);
}

// ---- times ----

static int64_t seconds_of(const struct json_tree *object, const char *key)
{
    return json_tree_integer(object, key) / 1000;
}

static int64_t seconds_used(const struct slurm_job *job)
{
    int64_t used = job->started == 0 ? 0 : (job->ended != 0 ? job->ended : job->now) - job->started;
    return used > 0 ? used : 0; // the clocks may differ
}

static int64_t eligible_since(const struct slurm_job *job)
{
    int64_t submitted = seconds_of(job->run, "submitted"), begin = seconds_of(job->run, "begin");
    return begin > submitted ? begin : submitted;
}

static int64_t seconds_waited(const struct slurm_job *job, int64_t since)
{
    int64_t until = job->ended != 0 ? job->ended : job->now;
    until = job->started != 0 ? job->started : until;
    return until > since ? until - since : 0;
}

static int64_t expected_start(const struct slurm_job *job)
{
    if (strcmp(job->state, "PENDING") != 0)
        return job->started;
    if (json_tree_has(job->element, "expectedStart"))
        return seconds_of(job->element, "expectedStart");
    return strcmp(json_tree_text(job->element, "reason"), "BeginTime") == 0 ? eligible_since(job)
                                                                            : 0;
}

static const char *moment_value(const struct slurm_job *job, enum slurm_what what)
{
    int64_t limit = json_tree_integer(job->run, "timeLimit"), start = expected_start(job);
    switch (what) {
    case JOB_SUBMITTED:
        return slurm_text_time(job->arena, seconds_of(job->run, "submitted"), "Unknown");
    case JOB_STARTED:
        return slurm_text_time(job->arena, job->started, "Unknown");
    case JOB_ENDED:
        return slurm_text_time(job->arena, job->ended, "Unknown");
    case JOB_START_EXPECTED:
        return slurm_text_time(job->arena, start, "N/A");
    case JOB_ELIGIBLE:
        return slurm_text_time(job->arena, eligible_since(job), "Unknown");
    default:
        return job->ended == 0 && start != 0
                   ? slurm_text_time(job->arena, limit > 0 ? start + limit : 0, "NONE")
                   : slurm_text_time(job->arena, job->ended, "N/A");
    }
}

static const char *time_value(const struct slurm_job *job, enum slurm_what what, int64_t cpus)
{
    struct arena *arena = job->arena;
    int64_t limit = json_tree_integer(job->run, "timeLimit"), used = seconds_used(job);
    switch (what) {
    case JOB_LIMIT:
    case JOB_LIMIT_FULL:
    case JOB_LEFT:
        return limit == 0 ? "UNLIMITED"
                          : slurm_text_span(arena, what == JOB_LEFT ? limit - used : limit,
                                            what == JOB_LIMIT_FULL);
    case JOB_LIMIT_MINUTES:
        return limit == 0 ? "UNLIMITED" : number_text(job, (limit + 59) / 60);
    case JOB_USED:
    case JOB_USED_FULL:
        return slurm_text_span(arena, used, what == JOB_USED_FULL);
    case JOB_USED_RAW:
        return number_text(job, used);
    case JOB_CPU_TIME:
        return slurm_text_span(arena, used * cpus, true);
    case JOB_CPU_TIME_RAW:
        return number_text(job, used * cpus);
    case JOB_WAITED:
        return slurm_text_span(arena, seconds_waited(job, eligible_since(job)), true);
    case JOB_PENDING_SECONDS:
        return number_text(job, seconds_waited(job, seconds_of(job->run, "submitted")));
    default:
        return moment_value(job, what);
    }
}

// ---- sizes ----

static const char *size_in_unit(struct arena *arena, double megabytes, char unit)
{
    static const char units[] = "KMGTP";
    double size = megabytes * 1024;
    for (const char *at = units; *at != unit && at[1] != '\0'; at++)
        size /= 1024;
    return arena_printf(arena, "%.*f%c", size == floor(size) ? 0 : 2, size, unit);
}

static const char *asked_memory(const struct slurm_job *job, int64_t megabytes)
{
    if (job->unit == 0)
        return slurm_text_memory(job->arena, megabytes);
    if (job->unit == SLURM_AS_KEPT)
        return size_in_unit(job->arena, (double)megabytes, 'M');
    return size_in_unit(job->arena, (double)megabytes, job->unit);
}

int64_t slurm_job_nodes(const struct slurm_job *job)
{
    return json_tree_has(job->run, "nodes") ? json_tree_integer(job->run, "nodes") : 1;
}

int64_t slurm_job_tasks(const struct slurm_job *job)
{
    int64_t tasks;
    bool has_tasks = slurm_parse_number(slurm_label(job->run, "tasks"), &tasks) && tasks > 0;
    return has_tasks ? tasks : slurm_job_nodes(job);
}

static const char *gres_of(const struct slurm_job *job)
{
    const char *type = json_tree_get(job->run, "gpuType")->text;
    int64_t gpus = json_tree_integer(job->run, "gpus");
    if (gpus == 0)
        return "N/A";
    if (json_tree_has(job->run, "gpuShare"))
        return arena_printf(job->arena, "gres:gpu:%s%s%g", type != NULL ? type : "",
                            type != NULL ? ":" : "", json_tree_number(job->run, "gpuShare"));
    return arena_printf(job->arena, "gres:%s", slurm_text_gres(job->arena, type, gpus));
}

static const char *size_value(const struct slurm_job *job, enum slurm_what what)
{
    const struct json_tree *run = job->run;
    int64_t nodes = job->is_step ? 1 : slurm_job_nodes(job);
    int64_t cpus = (int64_t)ceil(json_tree_number(run, "cpus"));
    int64_t memory = (int64_t)ceil(json_tree_number(run, "mem"));
    double gpus = json_tree_number(run, json_tree_has(run, "gpuShare") ? "gpuShare" : "gpus");
    switch (what) {
    case JOB_NODES:
        return number_text(job, nodes);
    case JOB_TASKS:
        return number_text(job, slurm_job_tasks(job));
    case JOB_CPUS:
        return number_text(job, nodes * cpus);
    case JOB_NODE_CPUS:
        return number_text(job, cpus);
    case JOB_NODE_MEMORY:
        return asked_memory(job, memory);
    case JOB_MEMORY:
        return asked_memory(job, nodes * memory);
    case JOB_DISK:
        return json_tree_number(run, "disk") > 0
                   ? asked_memory(job, (int64_t)ceil(json_tree_number(run, "disk")))
                   : "0";
    case JOB_GRES:
        return gres_of(job);
    case JOB_TRES:
        return arena_printf(job->arena, "cpu=%" PRId64 "%s%s,mem=%s,node=%" PRId64, nodes * cpus,
                            gpus > 0 ? ",gres/gpu=" : "",
                            gpus > 0 ? arena_printf(job->arena, "%.12g", (double)nodes * gpus) : "",
                            asked_memory(job, nodes * memory), nodes);
    default:
        return time_value(job, what, nodes * cpus);
    }
}

bool slurm_job_amount(const struct slurm_job *job, int what, double *ret_amount)
{
    double limit =
        json_tree_has(job->run, "timeLimit") ? json_tree_number(job->run, "timeLimit") : INFINITY;
    switch (what) {
    case JOB_LIMIT:
        *ret_amount = limit;
        return true;
    case JOB_LEFT:
        *ret_amount = limit - (double)seconds_used(job);
        return true;
    case JOB_USED:
        *ret_amount = (double)seconds_used(job);
        return true;
    case JOB_NODE_MEMORY:
    case JOB_DISK:
        *ret_amount = json_tree_number(job->run, what == JOB_DISK ? "disk" : "mem");
        return true;
    default:
        return false;
    }
}

// ---- measured use; the step "batch" stands for all tasks ----

static const char *used_memory(const struct slurm_job *job, double megabytes)
{
    if (megabytes < 0)
        return "";
    double kilobytes = round(megabytes * 1024);
    if (job->unit == SLURM_AS_KEPT)
        return arena_printf(job->arena, "%.0f", kilobytes * 1024);
    if (job->unit == 0)
        return size_in_unit(job->arena, kilobytes / 1024, 'K');
    return size_in_unit(job->arena, kilobytes / 1024, job->unit);
}

static const char *used_time(const struct slurm_job *job, double seconds)
{
    return seconds < 0 ? "" : slurm_text_span(job->arena, (int64_t)seconds, true);
}

// Slurm has 00:00:00 where nothing was measured, and clients cannot read an empty text.
static const char *total_time(const struct slurm_job *job)
{
    if (job->cpu.sum < 0)
        return "00:00:00";
    int64_t ms = llround(job->cpu.sum * 1000);
    if (ms >= INT64_C(3600000))
        return used_time(job, job->cpu.sum);
    return arena_printf(job->arena, "%02d:%02d.%03d", (int)(ms / 60000), (int)(ms / 1000 % 60),
                        (int)(ms % 1000));
}

static const char *use_text(const struct slurm_job *job, double seconds, double megabytes)
{
    struct words parts = {.arena = job->arena};
    if (seconds >= 0)
        words_addf(&parts, "cpu=%s", used_time(job, seconds));
    if (megabytes >= 0)
        words_addf(&parts, "mem=%s", used_memory(job, megabytes));
    return words_join(&parts, ",");
}

static const char *use_value(const struct slurm_job *job, enum slurm_what what)
{
    const struct slurm_measure *cpu = &job->cpu, *memory = &job->memory;
    double tasks = (double)slurm_job_tasks(job);
    if (what == JOB_TOTAL_CPU)
        return total_time(job);
    if (!job->is_step)
        return "";
    switch (what) {
    case JOB_AVERAGE_CPU:
        return used_time(job, cpu->sum / tasks);
    case JOB_LEAST_CPU:
        return used_time(job, cpu->least);
    case JOB_LEAST_CPU_HOST:
        return cpu->least_host != NULL ? cpu->least_host : "";
    case JOB_AVERAGE_RSS:
        return used_memory(job, memory->sum / tasks);
    case JOB_MOST_RSS:
        return used_memory(job, memory->most);
    case JOB_MOST_RSS_HOST:
        return memory->most_host != NULL ? memory->most_host : "";
    case JOB_TOTAL_USE:
        return use_text(job, cpu->sum, memory->sum);
    case JOB_AVERAGE_USE:
        return use_text(job, cpu->sum / tasks, memory->sum / tasks);
    case JOB_MOST_USE:
        return use_text(job, cpu->most, memory->most);
    default:
        return use_text(job, cpu->least, memory->least);
    }
}

// ---- who and where in the queue ----

static const char *group_value(const struct slurm_job *job, enum slurm_what what)
{
    const struct passwd *user = getpwnam(json_tree_text(job->run, "user"));
    if (user == NULL)
        return "";
    const struct group *group = what == JOB_GROUP ? getgrgid(user->pw_gid) : NULL;
    return group != NULL ? arena_strdup(job->arena, group->gr_name)
                         : number_text(job, user->pw_gid);
}

// As in Slurm, 0 means that it is held, and 1 is the lowest.
static int64_t priority_of(const struct slurm_job *job)
{
    int64_t place = json_tree_integer(job->element, "place");
    if (strcmp(json_tree_text(job->element, "reason"), "Held") == 0)
        return 0;
    return place > 0 && place < PRIORITY_OF_PLACE_0 ? PRIORITY_OF_PLACE_0 - place : 1;
}

static const char *queue_value(const struct slurm_job *job, enum slurm_what what)
{
    switch (what) {
    case JOB_PLACE:
        return either(json_tree_text(job->element, "place"), "N/A");
    case JOB_PRIORITY:
        return number_text(job, priority_of(job));
    case JOB_PRIORITY_FRACTION:
        return arena_printf(job->arena, "%.14f", (double)priority_of(job) / UINT32_MAX);
    case JOB_NICE:
        return number_text(job, -json_tree_integer(job->run, "priority"));
    case JOB_THROTTLE:
        return json_tree_text(job->run, "maxRunning");
    case JOB_REQUEUE:
        return json_tree_is_true(job->run, "requeue") ? "1" : "0";
    default:
        return json_tree_text(job->run, "reservation");
    }
}

static const char *id_value(const struct slurm_job *job, enum slurm_what what)
{
    const char *step = job->is_step ? ".batch" : "";
    const char *index = job->indices != NULL ? job->indices : number_text(job, job->index);
    if (what == JOB_INDEX)
        return job->index >= 0 ? index : "N/A";
    if (what == JOB_ARRAY)
        return number_text(job, job->number);
    if (what == JOB_NUMBER || job->index < 0)
        return arena_printf(job->arena, "%" PRId64 "%s", json_tree_integer(job->element, "number"),
                            step);
    return arena_printf(job->arena,
                        job->indices != NULL ? "%" PRId64 "_[%s]%s" : "%" PRId64 "_%s%s",
                        job->number, index, step);
}

static const char *state_value(const struct slurm_job *job, enum slurm_what what)
{
    const char *by = json_tree_text(job->element, "cancelledBy");
    if (what == JOB_STATE_SHORT)
        return slurm_short_state(job->state);
    if (job->is_step &&
        (strcmp(job->state, "TIMEOUT") == 0 || strcmp(job->state, "PREEMPTED") == 0))
        return "CANCELLED";
    if (what == JOB_STATE_BY && !job->is_step && by[0] != '\0' &&
        strcmp(job->state, "CANCELLED") == 0)
        return arena_printf(job->arena, "CANCELLED by %s",
                            either(slurm_uid_of(job->arena, by), by));
    return job->state;
}

static const char *preemption_value(const struct slurm_job *job, enum slurm_what what)
{
    const struct json_tree *last = json_tree_get(job->element, "preemption");
    if (what == JOB_PREEMPTED_AT)
        return slurm_text_time(job->arena, json_tree_integer(last, "time") / 1000, "N/A");
    if (job->is_step || !json_tree_has(last, "cause"))
        return "";
    return arena_printf(job->arena, "Preempted for %s", json_tree_text(last, "cause"));
}

static bool is_only_of_jobs(int what)
{
    switch (what) {
    case JOB_USER ... JOB_GID:
    case JOB_PLACE ... JOB_RESERVATION:
    case JOB_PARTITION:
    case JOB_REASON:
    case JOB_LIMIT_FULL:
    case JOB_LIMIT_MINUTES:
    case JOB_WAITED:
    case JOB_MEMORY:
    case JOB_COMMENT:
        return true;
    default:
        return false;
    }
}

const char *slurm_job_value(const void *ctx, int what)
{
    static const char *const labels[][2] = {[JOB_CPUS_PER_TASK] = {"cpus-per-task", "1"},
                                            [JOB_PARTITION] = {"partition", SLURM_PARTITION},
                                            [JOB_ACCOUNT] = {"account", ""},
                                            [JOB_COMMAND] = {"command", ""},
                                            [JOB_COMMENT] = {"comment", ""},
                                            [JOB_QOS] = {"qos", "normal"},
                                            [JOB_WCKEY] = {"wckey", ""},
                                            [JOB_DEPENDENCY] = {"dependency", ""},
                                            [JOB_FEATURES] = {"constraint", ""},
                                            [JOB_WANTED_HOSTS] = {"nodelist", ""},
                                            [JOB_EXCLUDED_HOSTS] = {"exclude", ""},
                                            [JOB_NOT_KEPT] = {"", ""}};
    const struct slurm_job *job = ctx;
    const struct json_tree *run = job->run;
    if (job->is_step && is_only_of_jobs(what))
        return "";
    if (what == JOB_ACCOUNT && json_tree_has(run, "account")) // older jobs have only the label
        return json_tree_text(run, "account");
    if (what == JOB_PARTITION && json_tree_has(run, "partition"))
        return json_tree_text(run, "partition");
    if (what == JOB_QOS && json_tree_has(run, "qos"))
        return json_tree_text(run, "qos");
    if (labels[what][0] != NULL)
        return either(slurm_label(run, labels[what][0]), labels[what][1]);
    switch (what) {
    case JOB_ID ... JOB_INDEX:
        return id_value(job, what);
    case JOB_NAME:
        return job->is_step ? "batch" : json_tree_text(run, "name");
    case JOB_USER:
        return json_tree_text(run, "user");
    case JOB_UID:
        return slurm_uid_of(job->arena, json_tree_text(run, "user"));
    case JOB_GROUP ... JOB_GID:
        return group_value(job, what);
    case JOB_PLACE ... JOB_RESERVATION:
        return queue_value(job, what);
    case JOB_TOTAL_CPU ... JOB_LEAST_USE:
        return use_value(job, what);
    case JOB_CLUSTER:
        return SLURM_CLUSTER;
    case JOB_STATE ... JOB_STATE_BY:
        return state_value(job, what);
    case JOB_REASON:
        return reason_of(job);
    case JOB_HOSTS_OR_REASON:
        return strcmp(job->state, "PENDING") == 0 || strcmp(reason_of(job), "None") != 0
                   ? arena_printf(job->arena, "(%s)", reason_of(job))
                   : hosts_of(job, false);
    case JOB_EXIT:
        return exit_of(job);
    case JOB_HOSTS:
        return hosts_of(job, false);
    case JOB_HOSTS_ASSIGNED:
        return either(hosts_of(job, job->is_step), "None assigned");
    case JOB_FIRST_HOST:
        return either(hosts_of(job, true), "n/a");
    case JOB_RESTARTS:
        return number_text(job, json_tree_integer(job->element, "attempt"));
    case JOB_PREEMPTED_AT:
    case JOB_PREEMPTED_FOR:
        return preemption_value(job, what);
    case JOB_WORK_DIR:
        return either(slurm_label(run, "chdir"), json_tree_text(run, "workDir"));
    case JOB_SUBMIT_LINE:
        return job->submit_line != NULL ? job->submit_line : "";
    case JOB_STDOUT:
    case JOB_STDERR:
        return path_of(job, what == JOB_STDOUT ? "stdout" : "stderr");
    default:
        return size_value(job, what);
    }
}
