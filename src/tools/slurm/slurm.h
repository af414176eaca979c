// SPDX-License-Identifier: Apache-2.0
//
// Slurm's commands on the API of runs of mesos-marathon. One program has all their names. It finds
// the service and logs in with the code of `mesos`, and allocates from one arena.

#pragma once

#include "model/node_name.h"
#include "remote/remote.h"
#include "slurm/options.h"
#include "slurm/step.h"
#include "wire/json_tree.h"

#define SLURM_VERSION "22.05.8" // whose options and texts these are
#define SLURM_CLUSTER "mesos"
#define SLURM_PARTITION "batch" // the default, unless an admin has chosen another
// Where a job's commands look for the master if their machine has no setting for it.
#define SLURM_MASTER "MESOS_SLURM_MASTER"
#define SLURM_OWN_JOB "MESOS_SLURM_OWN_JOB" // is set for the srun that a job was made for

enum {
    SLURM_MIN_JOB_AGE_S = 300, // squeue and scontrol know an ended job for so long
    SLURM_MEM_PER_CPU_MB = 1024,
    SLURM_BAD_OPTION = 255, // the exit status of sbatch and srun
};

struct slurm {
    struct arena *arena;
    struct cli cli;
    struct slurm_options options;
    const char *const *args;  // as given, without the command's name
    struct words environment; // of this process
    const char *user;
    int64_t now;            // seconds since 1970
    struct words *held;     // warnings that wait for slurm_say_held; NULL: they are said at once
    bool is_hasty;          // a question does not wait for a service that is away
    bool has_partial_nodes; // the last list of nodes may lack some
    const struct json_tree *partitions; // from that list; NULL: the service has not told them
};

struct slurm_command {
    const char *name, *usage;
    const struct slurm_option *options;
    bool starts_jobs;    // its options end at the first other word
    const char *if_away; // what it says first when the service cannot be reached
    // Returns an exit status, or a negative error code.
    int (*run)(struct slurm *s, struct error *err);
};
extern const struct slurm_command slurm_sacct, slurm_sbatch, slurm_scancel, slurm_scontrol,
    slurm_sinfo, slurm_squeue, slurm_srun;
extern const struct slurm_command slurm_sacctmgr, slurm_seff, slurm_sprio, slurm_sshare,
    slurm_sstat;

// ---- main.c ----

int slurm_main(int argc, char **argv);
// Prints "sbatch: <text>" to standard error.
void slurm_say(const struct slurm *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
// Says the warnings in `s->held`, with `start` before each. Any other message does that first, too.
void slurm_say_held(const struct slurm *s, const char *start);
// Refuses other clusters, and names the options that have no effect.
int slurm_check_options(const struct slurm *s, struct error *err);
void slurm_print_line(const struct slurm_columns *columns, slurm_value_fn *value, const void *ctx);
// The users that a list names, by name or by number.
struct words slurm_option_users(const struct slurm *s, const char *name);
const char *slurm_uid_of(struct arena *arena, const char *user); // "" if unknown

// ---- jobs (jobs.c) ----

// Calls the service. While it cannot be reached, this tries again for some seconds, and then
// returns CLI_ERROR_UNREACHABLE. Only a GET is ever sent twice. `ret_json` may be NULL.
int slurm_ask(struct slurm *s, const char *target, const struct json_tree *body,
              struct json_tree **ret_json, struct error *err);
// The same for a change by any method. `body` may be NULL.
int slurm_change(struct slurm *s, const char *method, const char *target,
                 const struct json_tree *body, struct json_tree **ret_json, struct error *err);

// What a job has used, over its tasks. A negative amount is unknown, and so is a NULL host.
struct slurm_measure {
    double sum, most, least;
    const char *most_host, *least_host;
};

// An element of a run.
struct slurm_job {
    struct arena *arena; // is freed with its page
    const struct json_tree *run, *element;
    int64_t now;
    int64_t number, index; // the run's number; the index is -1 unless it is an array
    const char *state;
    int64_t started, ended;           // 0: not yet
    const char *indices;              // if it stands for several pending elements, or NULL
    const char *submit_line;          // NULL: not fetched, or unknown
    bool is_step;                     // it stands for its step "batch"
    char unit;                        // of its query
    struct slurm_measure cpu, memory; // seconds; megabytes
};

struct slurm_query {
    struct words ids; // as users write them
    struct words users, names, partitions, accounts, hosts;
    struct words former_hosts; // of the nodes in `hosts`, for jobs that have no names of nodes
    struct words qoses, wckeys, reservations;
    struct words states;  // long names; "active" stands for those that have not ended
    int64_t since, until; // the job had not ended before `since`, and was submitted by `until`
    char unit; // in which memory is shown: one of "KMGTP", SLURM_AS_KEPT, or 0 for a fitting one
    bool wants_first_waiting; // slurm_walk_runs gives each run that element, if it has one
};
enum { SLURM_AS_KEPT = '=' };
// Adds the filters of a command's variables to its options. Returns 1 after a warning if a filter
// is empty, since that selects nothing. With `is_strict`, that is an error.
int slurm_read_filters(struct slurm *s, bool is_strict, struct error *err);
// Makes a query from those of the options --jobs, --user, --me, --name, --partition, --account,
// --qos, --wckey, --reservation, --nodelist, --units and --noconvert that were given, and from the
// option that `states` names.
int slurm_query_make(struct slurm *s, const char *states, struct slurm_query *ret_query,
                     struct error *err);
// Visits the jobs in the order of their numbers. A result other than 0 ends the walk.
typedef int slurm_job_fn(void *ctx, const struct slurm_job *job, struct error *err);
int slurm_walk(struct slurm *s, const struct slurm_query *query, slurm_job_fn *visit, void *ctx,
               struct error *err);
// Visits each run once, as a job without an element. It cannot select by hosts or indices.
int slurm_walk_runs(struct slurm *s, const struct slurm_query *query, slurm_job_fn *visit,
                    void *ctx, struct error *err);
bool slurm_is_active(const char *state);
const char *slurm_short_state(const char *state);
// Those of the states that can occur here.
struct words slurm_states_of_service(const struct words *wanted);
// Applies an action to the job that `id` names. Returns the number of changed elements, or
// CLI_ERROR_NOT_FOUND. `body` may be NULL.
int slurm_act(struct slurm *s, const struct slurm_id *id, const char *action,
              struct json_tree *body, struct error *err);
// Gets the run that a number names, with at most one element.
int slurm_get_run(struct slurm *s, int64_t number, struct json_tree **ret_run, struct error *err);
// Checks that the jobs in `after` exist. An element's own number becomes its run and its index.
int slurm_resolve_conditions(struct slurm *s, struct json_tree *definition, struct error *err);

// ---- a submitted job's spec (job_script.c) ----

struct words slurm_read_spec(struct arena *arena,
                             const struct json_tree *run); // with its definition
// The value is NULL if the spec lacks it, or if the caller may not read the spec.
// Returns -ESRCH if the job does not exist.
int slurm_get_from_spec(struct slurm *s, int64_t number, const char *name, const char **ret_value,
                        struct error *err);
// `scontrol write batch_script`. `path` is "-" for standard output, or NULL for slurm-JOB.sh.
int slurm_write_script(struct slurm *s, const char *job, const char *path, struct error *err);

// ---- what the commands can show of a job (job_values.c) ----

enum slurm_what {
    JOB_ID,
    JOB_NUMBER,
    JOB_ARRAY,
    JOB_INDEX,
    JOB_NAME,
    JOB_USER,
    JOB_UID,
    JOB_GROUP,
    JOB_GID,
    JOB_CLUSTER,
    JOB_STATE,
    JOB_STATE_SHORT,
    JOB_STATE_BY,
    JOB_REASON,
    JOB_HOSTS_OR_REASON,
    JOB_EXIT,
    JOB_PLACE,
    JOB_PRIORITY,
    JOB_PRIORITY_FRACTION,
    JOB_NICE,
    JOB_REQUEUE,
    JOB_THROTTLE,
    JOB_RESERVATION,
    JOB_HOSTS,
    JOB_HOSTS_ASSIGNED,
    JOB_FIRST_HOST,
    JOB_NODES,
    JOB_CPUS,
    JOB_TASKS,
    JOB_CPUS_PER_TASK,
    JOB_NODE_CPUS,
    JOB_NODE_MEMORY,
    JOB_MEMORY,
    JOB_DISK,
    JOB_GRES,
    JOB_TRES,
    JOB_RESTARTS,
    JOB_LIMIT,
    JOB_LIMIT_FULL,
    JOB_LIMIT_MINUTES,
    JOB_LEFT,
    JOB_USED,
    JOB_USED_FULL,
    JOB_USED_RAW,
    JOB_CPU_TIME,
    JOB_CPU_TIME_RAW,
    JOB_SUBMITTED,
    JOB_STARTED,
    JOB_ENDED,
    JOB_START_EXPECTED,
    JOB_END_EXPECTED,
    JOB_ELIGIBLE,
    JOB_WAITED,
    JOB_PENDING_SECONDS,
    JOB_TOTAL_CPU,
    JOB_AVERAGE_CPU,
    JOB_LEAST_CPU,
    JOB_LEAST_CPU_HOST,
    JOB_AVERAGE_RSS,
    JOB_MOST_RSS,
    JOB_MOST_RSS_HOST,
    JOB_TOTAL_USE,
    JOB_AVERAGE_USE,
    JOB_MOST_USE,
    JOB_LEAST_USE,
    JOB_PREEMPTED_AT,
    JOB_PREEMPTED_FOR,
    JOB_WORK_DIR,
    JOB_SUBMIT_LINE,
    JOB_STDOUT,
    JOB_STDERR,
    JOB_PARTITION,
    JOB_ACCOUNT,
    JOB_COMMAND,
    JOB_COMMENT,
    JOB_QOS,
    JOB_WCKEY,
    JOB_DEPENDENCY,
    JOB_FEATURES,
    JOB_WANTED_HOSTS,
    JOB_EXCLUDED_HOSTS,
    JOB_NOT_KEPT,
};
const char *slurm_job_value(const void *job, int what);                 // "" if there is none
const char *slurm_label(const struct json_tree *run, const char *name); // of sbatch; "" if none
// For the spans and sizes of squeue, whose texts do not sort. Returns false for other values.
bool slurm_job_amount(const struct slurm_job *job, int what, double *ret_amount);
int64_t slurm_job_nodes(const struct slurm_job *job);
int64_t slurm_job_tasks(const struct slurm_job *job);

// ---- nodes (cluster.c) ----

struct slurm_node {
    const char *name; // its host, if agents with other hosts have the same node name
    const char *address;
    struct node_names names;
    // "idle", "mixed", "allocated", "maint", "draining", "drained", "down", "fail" or "failing".
    const char *state;
    bool is_down, is_closed; // the second: draining or drained
    bool is_in_maintenance;  // its window has begun
    bool lacks_agent;        // it is down for maintenance
    bool is_resting;         // from some work
    const char *reason;      // why it is down, closed or resting; else NULL
    int64_t since;           // seconds since 1970: in that state; 0: not known
    // Its maintenance window, likewise. An end of 0: it has none. INT64_MAX: an open end.
    int64_t window_start, window_end;
    struct words partitions, features;
    const char *gpu_type;             // NULL: it names none
    int64_t cpus, memory, gpus, disk; // all 0 if it is down and its size is not known
    int64_t used_cpus, used_memory, used_gpus;
    int64_t app_cpus, app_memory, app_gpus; // how much less than its size apps leave to jobs
    int64_t kept_cpus, kept_memory;         // likewise, apps and their headroom
    int64_t gpu_rest; // thousandths by which shares of GPUs are rounded up in `used_gpus`
};
// All agents, and the nodes that are down for maintenance, sorted by name.
// This asks the master only if the service cannot tell.
int slurm_get_nodes(struct slurm *s, struct slurm_node **ret_nodes, size_t *ret_count,
                    struct error *err);
// The same for a command that only shows them: it waits for a service that is away only if the
// master cannot tell either. `ret_reservations` may be NULL, and stays if the master tells.
int slurm_look_at_nodes(struct slurm *s, const struct json_tree **ret_reservations,
                        struct slurm_node **ret_nodes, size_t *ret_count, struct error *err);
// Replaces each word by the name of the node that it means, and drops repetitions. A word that
// means no node stays, and *ret_unknown is the first such word or NULL. An ambiguous word is an
// error.
int slurm_resolve_nodes(const struct slurm_node *nodes, size_t count, struct words *list,
                        const char **ret_unknown, struct error *err);
// Whether a reservation's list has the node, by its name or its host.
bool slurm_lists_node(const struct words *list, const struct slurm_node *node);
// The names of their partitions; the default comes first.
struct words slurm_list_partitions(const struct slurm *s, const struct slurm_node *nodes,
                                   size_t count);
// These go by the last list of nodes. A partition without settings gives an empty object.
const char *slurm_default_partition(const struct slurm *s);
const struct json_tree *slurm_find_partition(const struct slurm *s, const char *name);
// Its time of that name, or else `none`.
const char *slurm_partition_time(const struct slurm *s, const char *name, const char *key,
                                 bool is_full, const char *none);
// The users of a partition, an account or a reservation, with the members of its groups.
struct words slurm_list_users(struct arena *arena, const struct json_tree *settings);
const char *slurm_text_gres(struct arena *arena, const char *type, int64_t count); // "gpu:a100:2"

// ---- what submit.h shares with the other commands ----

extern const struct slurm_command slurm_salloc;

// Adds the members for --dependency to a run's definition.
int slurm_parse_dependency(struct arena *arena, const char *text, struct json_tree *definition,
                           struct error *err);
