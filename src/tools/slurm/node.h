// SPDX-License-Identifier: Apache-2.0
//
// mesos-slurm-node: the first process of a job on each of its nodes. On the first node it runs the
// script (node.c). On all nodes it starts the tasks of steps for srun (node_steps.c).

#pragma once

#include <poll.h>
#include <sys/types.h>

#include "net/launch_ports.h"
#include "slurm/step.h"

struct node_step;

struct node_firewall {
    struct launch_ports ports; // of MPI; all 0: no connection of the job is watched
    int64_t next_ms, pause_ms; // the next look, and the pause after that look
    bool has_told;
};

struct node {
    struct arena *arena;
    struct words hosts;       // by node_choose_hosts
    struct words spec;        // from sbatch
    struct words environment; // of the script
    struct words own;         // the variables that describe this node; every task gets them
    struct words facts;       // those that describe the running job; only the first node has them
    const char *host;         // for connections, variables and file names; `name` is for messages
    const char *name, *job, *key, *context;
    const char *key_file; // NULL: a variable has the key
    size_t rank, count;
    int64_t cpus;            // of each node
    struct words devices;    // this node's GPUs, as CUDA names them
    struct words numbers;    // the same, as the machine counts them
    bool knows_devices;      // the agent has named them
    struct slurm_room *free; // of each node; only the first node keeps count
    int32_t call[2];         // the values of the last signals that ask for a call
    uint32_t next_step;
    struct node_step *steps; // one for each connection, oldest first
    struct node_firewall firewall;

    pid_t script; // 0 once it has ended
    bool is_over; // the script has ended, with `status`
    int status;
    bool has_broken_step;  // a step has lost a node, or an ending node has cancelled or refused it
    bool is_ending;        // this one was told so
    bool hears_of_end;     // an srun has said that another one was
    int64_t echo_ends_ms;  // it has ended for that; until then, its own SIGTERM is no news
    int64_t grace_ends_ms; // of its last SIGTERM to all
    int64_t kill_ms;       // when it kills all, since an srun has lost a daemon of MPI; 0: none has
    bool is_preempted;     // the service has said that its next SIGTERM is for that
    int preemption_grace_s;
    int64_t terminate_ms; // the job has had its own signal, and gets SIGTERM then; 0: it has not
    bool waits_for_mpi;   // ranks ran here when it was told to end
    bool is_out_of_time;  // the job's time limit has ended it
    int notes;            // the script's standard error
    int output_socket;    // see container/output_handover.h; -1: the script writes its files itself
};

int slurm_node_main(void);
bool node_is_in_grace(const struct node *node); // all have just had SIGTERM for the job's end
// Prepares a child for exec: signals, limits, a session of its own, and the work directory.
void node_enter_child(const struct node *node, const struct words *spec, const int fds[3]);
// Executes the spec's arguments after `program`, which may be NULL. It does not return.
__attribute__((noreturn)) void node_execute(const struct node *node, const char *program,
                                            const struct words *spec,
                                            const struct words *environment);

// ---- variables (node_variables.c) ----

const char *node_getenv(const char *name); // of this process; "" if it is not set
void node_make_own_variables(struct node *node);
// On the first node, sets `facts` and `environment`. `addresses` are where the nodes listen.
void node_make_environment(struct node *node, const struct words *addresses);
void node_put_name(const char *host, struct words *environment); // the variables that name a node
// Tells the srun that stands in for one outside the job where that one is. `fd` leads to it.
void node_put_caller(int fd, struct words *environment);
// Removes XDG_RUNTIME_DIR if it names a directory that only the submitter's machine has.
void node_drop_missing_directory(struct words *environment);

// ---- steps ----

enum node_role {
    NODE_STEP,   // an srun within the job has connected
    NODE_SCRIPT, // we have called the job's submitter; its one task stands for the job's script
    NODE_GUEST,  // we have called an srun outside the job; its one task is an srun within
};
// Takes a connection over.
void node_steps_add(struct node *node, int fd, enum node_role role);
// What each node has for the job's steps.
struct slurm_room node_whole_room(const struct node *node);
// Appends what to wait for, as struct pollfd. node_steps_run takes the same items back. Returns
// false if further connections have to wait.
bool node_steps_watch(struct node *node, struct buf *polls);
void node_steps_run(struct node *node, const struct pollfd *polls);
void node_steps_note_exit(struct node *node, pid_t pid, int status);
// Append process groups, as pid_t: those of all tasks, and those that have had SIGTERM for the end
// of their step.
void node_steps_list_tasks(const struct node *node, struct buf *groups);
void node_steps_list_warned(const struct node *node, struct buf *groups);
// Writes "*** STEP 1.0 ON n1 <what> ***" to each step's standard error.
void node_steps_tell(struct node *node, const char *what);
// This node is ending. If a step has tasks here, the first node learns that it is broken.
void node_steps_break(struct node *node);
// This node is ending. The steps that wait for room get none, and count as broken.
void node_steps_refuse_waiting(struct node *node);
// The first node is ending. The other nodes of its steps learn that they have to end, too.
void node_steps_spread_end(struct node *node);
// Sends a line at once to each srun that does not write to the script's standard error.
void node_steps_shout(struct node *node, const char *line);
// Whether a task runs, or its output is still on the way. The first node also counts the steps that
// run elsewhere.
bool node_steps_are_busy(const struct node *node, bool only_script);
void node_steps_free(struct node *node);

// ---- who gets a signal (node_signals.c) ----

// Signals the process `groups`, and appends and signals those of MPI's ranks: all on this node, or
// those that descend from the groups. MPI's launchers are left out.
void node_signal_groups(struct buf *groups, bool with_all_ranks, int signal);
// The same with SIGTERM and SIGCONT, for the end of a step.
void node_terminate_groups(struct buf *groups);
// Sends SIGCONT to all processes, and SIGTERM to all but MPI's launchers, a `timeout` that has
// started one, and the `warned` groups.
void node_terminate_all(const struct buf *warned);
bool node_has_ranks(void);
bool node_has_launchers(void);

// ---- blocked ports (node_firewall.c) ----

void node_firewall_expect(struct node_firewall *firewall); // programs are about to start
// Call each second. Returns a line for the job's standard error, once, if a port seems blocked.
const char *node_firewall_look(struct node *node);

// ---- kills for memory (node_memory.c) ----

struct node_memory {
    const char *folder; // of the job's own cgroup; NULL: it has none, or the kill has been told
    bool is_v1;
    struct pollfd event; // its `fd` is -1 before node_memory_watch, or if that has failed
};
struct node_memory node_memory_find(struct arena *arena);
void node_memory_watch(struct node_memory *memory);
// Returns true once, when the kernel kills a process of the job for its memory.
bool node_memory_has_run_out(struct node_memory *memory, bool has_event);

// ---- node_names.c ----

// What the variables call the job's nodes. Only the first node's choice counts.
struct words node_choose_hosts(const struct node *node);
