// SPDX-License-Identifier: Apache-2.0
//
// mesos-slurm-node: the first process of a job on each of its nodes. On the first node it runs the
// script (node.c). On all nodes it starts the tasks of steps for srun (node_steps.c).

#pragma once

#include <poll.h>
#include <sys/types.h>

#include "slurm/step.h"

struct node_step;

struct node {
    struct arena *arena;
    struct words spec;        // from sbatch
    struct words environment; // of the script
    struct words own;         // the variables that describe this node; every task gets them
    const char *name, *job, *key, *context;
    bool needs_tls;
    const char *key_file; // NULL: a variable has the key
    size_t rank, count;
    int64_t cpus;       // of each node
    int64_t *free_cpus; // of each node; only the first node keeps count
    uint32_t next_step;
    struct node_step *steps; // one for each connection, oldest first

    pid_t script; // 0 once it has ended
    bool is_over; // the script has ended, with `status`
    int status;
    int notes; // the script's standard error
};

int slurm_node_main(void);
// Prepares a child for exec: signals, limits, a session of its own, and the work directory.
void node_enter_child(const struct node *node, const struct words *spec, const int fds[3]);
// Executes the spec's arguments after `program`, which may be NULL. It does not return.
__attribute__((noreturn)) void node_execute(const struct node *node, const char *program,
                                            const struct words *spec,
                                            const struct words *environment);

// ---- steps ----

// Takes a connection over. With `is_script`, its one task stands for the job's script.
void node_steps_add(struct node *node, int fd, bool is_script);
// Appends what to wait for, as struct pollfd. node_steps_run takes the same items back. Returns
// false if further connections have to wait.
bool node_steps_watch(struct node *node, struct buf *polls);
void node_steps_run(struct node *node, const struct pollfd *polls);
void node_steps_note_exit(struct node *node, pid_t pid, int status);
void node_steps_signal(struct node *node, int signal);
// Writes "*** STEP 1.0 ON n1 <what> ***" to each step's standard error.
void node_steps_tell(struct node *node, const char *what);
// Whether a task runs, or its output is still on the way.
bool node_steps_are_busy(const struct node *node);
void node_steps_free(struct node *node);
