// SPDX-License-Identifier: Apache-2.0
//
// The parts of sbatch, salloc and srun.

#pragma once

#include "slurm/slurm.h"

// ---- options (job_options.c) ----

extern const struct slurm_option slurm_job_options[];

// Adds what srun's variables say to its options. Within a job, most of them describe that job.
void slurm_read_srun_variables(struct slurm_options *o, const struct words *environment,
                               bool is_in_job);

// ---- what they ask for (job_needs.c) ----

// 0 stands for "not given".
struct slurm_needs {
    int64_t tasks, nodes, per_node, cpus_per_task, least_cpus;
    int64_t memory, memory_per_cpu, memory_per_gpu, disk; // megabytes
    int64_t gpus, gpus_per_node, gpus_per_task, cpus_per_gpu, tasks_per_gpu;
    int64_t gpu_share; // thousandths of the one GPU on each node; 0: the GPUs are whole
    const char *gpu_type;
    struct slurm_binding binding;
    bool names_gpus; // perhaps to say that it wants none
    bool takes_all_memory, is_exclusive, overcommits;
    int64_t limit;         // seconds
    int64_t begin;         // seconds since 1970
    int64_t priority;      // higher first
    int64_t patience;      // seconds to wait for room
    int64_t wait;          // seconds from the end of the first task to that of all
    int signal, signal_to; // before the limit; an enum slurm_target
    int64_t signal_before; // seconds
    struct words hosts, excluded;
    bool appends, requeues, never_requeues;
    struct words container; // the request for mesos-slurm-container (container.h), or empty
    struct words hints;     // the names of options that have no effect with these values
};
int slurm_read_needs(const struct slurm_options *o, int64_t now, struct slurm_needs *ret_needs,
                     struct error *err);
// The variables that --export passes on.
struct words slurm_export(const char *option, const struct words *environment);

// ---- a job's size (job_size.c); all its nodes get the same resources ----

struct slurm_size {
    int64_t tasks, nodes;
    int64_t cpus, memory, gpus; // of each node
    struct words too_large;     // nodes that an exclusive job would not fill
};
// The size that the options give without a look at the agents.
int slurm_size_make(struct arena *arena, const struct slurm_needs *needs,
                    struct slurm_size *ret_size, struct error *err);
enum slurm_fit {
    SLURM_FITS,
    SLURM_FITS_BESIDE_APPS,  // with a size that follows from what apps leave
    SLURM_FITS_UNLIKE_NODES, // an exclusive job, with the CPUs of its smallest node
    SLURM_FITS_WITHOUT_APPS, // apps keep it off too many nodes
    SLURM_FITS_LATER,        // only with nodes that are down or closed
    SLURM_MISFITS,           // too few nodes are large enough
};
// Adapts it to the nodes that the job may use. Those that are down or closed count only if the
// others are not enough, since they may never return and a job's size cannot change.
enum slurm_fit slurm_size_fit(const struct slurm_needs *needs, const struct slurm_node *nodes,
                              size_t count, struct slurm_size *size);
// Whether one of these nodes may have the memory that the job asks for.
bool slurm_may_have_memory(const struct slurm_needs *n, const struct slurm_node *nodes,
                           size_t count);
// Whether only a node of an unknown size could run the job.
bool slurm_needs_unknown_node(const struct slurm_size *size, const struct slurm_node *nodes,
                              size_t count);
bool slurm_size_fits(const struct slurm_size *size, const struct slurm_node *node);

// ---- submitting (submit.c, submit_trial.c) ----

// Reads the files that options name, then the needs, and warns of what has no effect unless it
// `is_silent`. Returns SLURM_BAD_OPTION after saying what is wrong.
int slurm_take_options(struct slurm *s, bool is_silent, struct slurm_needs *ret_needs);
// Submits a job. `spec` says what its first node runs, and is completed from the options. With
// --test-only it says when the job would start, and `ret_number` is 0.
int slurm_submit(struct slurm *s, const struct slurm_needs *needs, const char *name,
                 const char *command, struct words *spec, int64_t *ret_number, struct error *err);
// This process's variables, without those that describe a job that it is in. Those that choose
// GPUs go too, if they are that job's or if the new one may get its own.
struct words slurm_without_job(const struct slurm *s, bool gets_gpus);
// Sets the variables that jobs and steps have alike. `v` has its SLURM_CPUS_PER_TASK already.
void slurm_put_task_variables(const struct slurm *s, const struct slurm_needs *n, struct words *v);
// --test-only, for a job that may use these nodes.
int slurm_try(struct slurm *s, const struct slurm_needs *needs, const struct slurm_size *size,
              const struct slurm_node *nodes, size_t count, struct error *err);

// ---- jobs that call a command back (callback.c) ----

// The ports that this process's variables choose, as launch_ports_parse takes them. Never NULL.
const char *slurm_launch_ports(const struct slurm *s);
// If they choose none, this adds the cluster's range to them.
int slurm_find_launch_ports(struct slurm *s, struct error *err);

// Submits a job, and waits until its first node calls. That node then runs one task as the job's
// script, and the job ends with the link. A signal withdraws the job. With --test-only,
// `ret_number` is 0 and there is no link.
int slurm_allocate(struct slurm *s, const struct slurm_needs *needs, const char *name,
                   const char *command, struct slurm_link *ret_link, int64_t *ret_number,
                   struct error *err);
// Waits until a submitted job runs, for one that does not call.
int slurm_await_start(struct slurm *s, const struct slurm_needs *needs, int64_t number,
                      struct error *err);
// Asks the first node of the user's running job to call. That node then runs one task beside the
// script. `ret_variables` are those that the job was submitted with.
int slurm_join(struct slurm *s, const char *id, struct slurm_link *ret_link,
               struct words *ret_variables, struct error *err);
// After the loss of the link to a job: says so if the job has run out of memory.
void slurm_explain_loss(struct slurm *s, const char *id);
// Returns 1 for a frame, 0 after `timeout_ms`, or an error. It also returns 0 once the peer has
// proved itself.
int slurm_await_frame(struct slurm_link *link, int timeout_ms, struct slurm_frame *ret_frame);
// The spec of a task that runs `args` in this process's folder, with its umask and limits.
struct words slurm_task_spec(const struct slurm *s, const char *const *args);

// ---- a step (srun.c, srun_room.c, srun_mpi.c, srun_command.c, srun_tasks.c) ----

struct slurm_part { // of a step, on one node
    const char *name;
    size_t node; // its place in the job
    struct slurm_link link;
    int64_t tasks;  // that have not ended
    bool has_input; // they have yet to read it
    uint64_t gpus;  // which of the job's GPUs on that node the step has
};

struct slurm_step {
    struct slurm *s;
    struct slurm_needs needs;
    const char *job, *key;
    struct words hosts, addresses; // of the job
    bool has_own_job;
    bool is_relayed;        // this srun stands in for one outside the job
    const char *devices;    // the GPUs that the script has chosen by hand, or NULL
    struct words command;   // of each task
    struct slurm_link room; // holds the step's CPUs and GPUs
    const char *number;
    struct slurm_part *parts;
    int64_t *counts; // the tasks of each part
    size_t count;
    int64_t tasks;
    bool has_gpus; // the parts' `gpus` are known
};

int slurm_step_connect(const struct slurm_step *step, size_t node, struct slurm_link *link,
                       struct error *err);
// Gets room from the job's first node, and fills in the step from `room` on.
int slurm_step_get_room(struct slurm_step *step, struct error *err);
struct words slurm_step_variables(const struct slurm_step *step); // of its tasks

struct mpirun_mpi;
// Returns whether the step's tasks get a PMI server, if srun starts them by itself.
bool slurm_step_has_pmi(const struct slurm_step *step);
// Returns 1 if an mpiexec has to start `program`.
int slurm_find_mpi(const struct slurm_step *step, const char *program, struct mpirun_mpi *ret_mpi,
                   struct error *err);
// Returns the step's exit code, or a negative error.
int slurm_run_mpiexec(struct slurm_step *step, const struct mpirun_mpi *mpi, struct error *err);

// Turns the file of --multi-prog into a shell script that executes the program of $SLURM_PROCID.
// `ret_program` is the first program that it names.
int slurm_parse_programs(struct arena *arena, const char *text, int64_t tasks,
                         const char **ret_script, const char **ret_program, struct error *err);
// Sets the step's `command`, by --multi-prog, --task-prolog and --task-epilog. `ret_program` is a
// program that the tasks run.
int slurm_step_make_command(struct slurm_step *step, const char **ret_program, struct error *err);
// Runs the program of --prolog or --epilog, if there is one.
void slurm_run_hook(const struct slurm *s, const char *option, const char *job);
// Adds SIGHUP to the signals that are to be blocked and read, unless nohup has had it ignored.
// Linux keeps a blocked signal even then.
void slurm_add_hangup(sigset_t *set);
// Starts a program on this machine, with no signal blocked. Returns 0 or -errno.
int slurm_spawn(const struct words *args, const struct words *environment, pid_t *ret_pid);

int slurm_output_flags(const struct slurm *s, const struct slurm_needs *needs); // for open
// Starts the tasks by `spec`, and carries their input, output and signals until all have ended.
// Returns the highest exit status, which is not 0 if the step was cut short. Without a `step` and
// its `room`, the one task is an srun that does all else.
int slurm_run_tasks(struct slurm *s, const struct slurm_needs *needs, const char *step,
                    struct slurm_link *room, struct slurm_part *parts, size_t count,
                    const struct words *spec, struct error *err);
// Tells the job's first node at once, since the script may kill srun before the step's end. `room`
// may be NULL.
void slurm_report_break(struct slurm_link *room, enum slurm_break cause);

// ---- submit_mail.c ----
void slurm_check_mail(struct slurm *s);
