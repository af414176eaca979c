// SPDX-License-Identifier: Apache-2.0
//
// The state of a job, shared by run.c (the state machine) and begin.c (tasks and mpiexec).
//
//   WAITING ──> BEGINNING ──> RUNNING ──> ENDING
//      ^            │ a place was lost before mpiexec began
//    PAUSED <───────┘
//
// WAITING: we hold offers until all ranks fit, or decline them after a while.
// BEGINNING: each chosen agent (a "place") runs one task, which fetches a shell script
// from us. No script is sent until all places have asked, so no user code runs early.
// RUNNING: mpiexec runs locally, and each place gets the command of its MPI proxy as its script.

#pragma once

#include "client/calls.h"
#include "env/env.h"
#include "mpirun/mpirun.h"
#include "mpirun/places.h"
#include "mpirun/serve.h"

enum { JOB_MAGIC = 0x4d70694a };

enum job_phase { JOB_WAITING, JOB_PAUSED, JOB_BEGINNING, JOB_RUNNING, JOB_ENDING };

// A place that the job has taken; it runs one task. The strings are in job->arena.
struct seat {
    const char *agent_id;
    const char *node; // its name, for messages
    const char *hostname;
    const char *ip;
    const char *task_id;
    const char *label; // mpiexec's name for this place
    int64_t ranks;
    bool is_here;     // its agent has asked for the script
    bool has_command; // the script was sent
    bool has_name;    // it gets its own hostname, in a UTS namespace
    bool has_ended;
};

struct job {
    uint32_t magic;
    enum job_phase phase;
    struct env *env;
    struct scheduler *scheduler;
    const struct mpirun_options *options;
    const struct mpirun_mpi *mpi;
    const struct mpirun_files *files;
    const char *role;
    int64_t ranks;
    char directory[64]; // temporary, removed at the end; "" until it is made
    struct places *places;

    // The current attempt to launch, from BEGINNING on.
    unsigned attempt;
    struct arena *arena;
    struct seat *seats;
    size_t seat_count;
    struct serve *serve;
    const char *ip;
    struct launch_ports ports;
    bool has_false_labels;
    bool was_told_of_port; // begin_timer has run once

    pid_t mpiexec;      // 0 while it is not running
    int status;         // our exit status, once ENDING
    int signal;         // the signal that is stopping the job, or 0
    char *loss;         // why a place ended early, or NULL
    bool is_loss_usual; // the proxy exited by itself, so mpiexec explains it
    bool is_loss_told;
    int code; // mpiexec's exit status

    int64_t told_room; // how many ranks fit, as last told to the user; -1: never
    bool has_revived;  // REVIVE was sent since offers were last declined
    bool is_late;      // --wait is over
    bool was_told_of_trouble;
    struct timer keep_timer;  // WAITING: how long offers are kept
    struct timer pause_timer; // PAUSED
    struct timer begin_timer; // BEGINNING: timeout for the agents' requests
    struct timer wait_timer;  // --wait
    struct timer stop_timer;  // until mpiexec is killed
    struct timer exit_timer;  // ENDING: timeout for the last call
    struct timer rest_timer;  // RUNNING: warns if only some places have ended
};

// Prints a line to standard error, after the program's name. Control characters are escaped.
void job_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

// Launches a task on each chosen place. An error is permanent, and means that none was launched.
int job_take_places(struct job *job, struct place *const *chosen, size_t count,
                    const struct serve_callbacks *callbacks, struct error *err);
// Starts mpiexec. Call it when all agents have asked for their scripts.
int job_start_mpiexec(struct job *job, void (*on_exit)(void *ctx, pid_t pid, int status),
                      struct error *err);
// Implements serve_callbacks.on_launch.
int job_launch(void *ctx, const char *label, const char *command, const char **ret_why);
// Frees the current attempt.
void job_drop_places(struct job *job);
