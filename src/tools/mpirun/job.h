// SPDX-License-Identifier: Apache-2.0
//
// What run.c (the states of a job) and begin.c (from offers to tasks and mpiexec) share.
//
//   WAITING ──> BEGINNING ──> RUNNING ──> ENDING
//      ^            │ a place was lost before mpiexec began
//    PAUSED <───────┘
//
// WAITING: offers are kept until all places fit, or go back. BEGINNING: each place is a task, whose
// agent fetches its order from us; none gets it until all have asked. So either all places are
// ours, or nothing of the user's has run. RUNNING: mpiexec runs here, and gives each place the
// command of its proxy.

#pragma once

#include "client/calls.h"
#include "env/env.h"
#include "mpirun/mpirun.h"
#include "mpirun/places.h"
#include "mpirun/serve.h"

enum { JOB_MAGIC = 0x4d70694a };

enum job_phase { JOB_WAITING, JOB_PAUSED, JOB_BEGINNING, JOB_RUNNING, JOB_ENDING };

// A place that the job has taken: one task. The strings are in the arena of the attempt.
struct seat {
    const char *agent_id;
    const char *hostname;
    const char *ip;
    const char *task_id;
    const char *label; // by which mpiexec knows it
    int64_t ranks;
    bool is_here;     // its agent waits for the order
    bool has_command; // and got it
    bool has_name;    // a host name of its own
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
    char directory[64]; // of this run, removed at its end; "" before
    struct places *places;

    // The attempt, from BEGINNING on.
    unsigned attempt;
    struct arena *arena;
    struct seat *seats;
    size_t seat_count;
    struct serve *serve;
    const char *ip;
    bool has_false_labels;

    pid_t mpiexec;      // 0: it does not run
    int status;         // of the program, once it ends
    int signal;         // that is to end it, or 0
    char *loss;         // why a place ended before its time, or NULL
    bool is_loss_usual; // mpiexec has told more about it
    bool is_loss_told;
    int code; // of mpiexec, once it has ended

    int64_t told_room; // ranks that there was room for when the user was last told; -1: never
    bool has_revived;  // since offers are kept
    bool is_late;      // --wait is over
    bool was_told_of_trouble;
    struct timer keep_timer;  // WAITING: how long offers are kept
    struct timer pause_timer; // PAUSED
    struct timer begin_timer; // BEGINNING: for all agents to come
    struct timer wait_timer;  // --wait
    struct timer stop_timer;  // until mpiexec is killed
    struct timer exit_timer;  // ENDING: for the last call to be answered
    struct timer rest_timer;  // RUNNING: for all places to end after one has
};

// To the user, with our name before it. Text of others is made visible.
void job_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

// Takes the chosen places. Negative: nothing was taken, for a reason that will stay.
int job_take_places(struct job *job, struct place *const *chosen, size_t count,
                    const struct serve_callbacks *callbacks, struct error *err);
// All agents have come.
int job_start_mpiexec(struct job *job, void (*on_exit)(void *ctx, pid_t pid, int status),
                      struct error *err);
// As of serve_callbacks.on_launch.
int job_launch(struct job *job, const char *label, const char *command, const char **ret_why);
// Forgets the attempt.
void job_drop_places(struct job *job);
