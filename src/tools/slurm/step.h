// SPDX-License-Identifier: Apache-2.0
//
// What the commands and mesos-slurm-node tell each other: the variables of a job's task, the
// connection from srun to a node, and the placement of a step's tasks.

#pragma once

#include <signal.h>

#include "slurm/words.h"

// ---- variables ----

// sbatch packs a job's *spec* (README.md), encodes it in base64, and cuts it into the variables
// MESOS_SLURM_ORDER_0, _1 and so on. Linux limits the size of each. Waiting jobs have these names.
#define SLURM_SPEC "MESOS_SLURM_ORDER_"
enum { SLURM_SPEC_PART_SIZE = 96 * 1024 };

// The processes of a job find these.
#define SLURM_KEY "MESOS_SLURM_KEY"     // the job's secret
#define SLURM_NODES "MESOS_SLURM_NODES" // where each node listens: "IP PORT" or "@NAME", by commas
#define SLURM_HOSTS "MESOS_SLURM_HOSTS" // their host names, likewise
#define SLURM_NODE_NAMES "MESOS_SLURM_NAMES" // their node names, likewise; may be unset
#define SLURM_PARENT "MESOS_SLURM_PID"       // of this node's mesos-slurm-node
#define SLURM_TASKS "MESOS_SLURM_TASKS"      // the job's number of tasks
// The job's GPUs on a node, as CUDA names them. The node's number completes the variable's name.
#define SLURM_DEVICES "MESOS_SLURM_DEVICES_"
// The type that the job has asked for. By its prefix it goes wherever Slurm's own variables go.
#define SLURM_GPU_TYPE "SLURM_JOB_GPU_TYPE"

// MPICH sends all variables in plain text. So in a secure cluster the key is in a file, and this
// variable names it instead. The node's number completes the variable's name, because MPICH gives
// each rank the variables of the first node on top of its own.
#define SLURM_KEY_FILE SLURM_KEY "_FILE_"

// The service of a secure cluster sets this one.
#define SLURM_SECURE "MESOS_JOB_SECURE"

// A preempted job with --signal gets SIGTERM so long before the end of its grace period.
enum { SLURM_PREEMPTION_TERM_S = 10 };

// scancel's signals arrive as this one. Its value is the wanted signal, plus 256 times the target.
enum { SLURM_CARRIER = 40, SLURM_TARGET_UNIT = 256 };
enum slurm_target { SLURM_TO_STEPS = 1, SLURM_TO_SCRIPT = 2, SLURM_TO_ALL = 3 };

// An srun outside the job asks the first node to call it, by two queued signals. A process ignores
// both by default, so they do not harm a node that is still starting.
enum { SLURM_CALL_ADDRESS = SIGURG, SLURM_CALL_PORT = SIGWINCH };
// Their values have 31 bits each. Returns false unless `address` is "IP PORT" with IPv4.
bool slurm_call_pack(const char *address, int32_t ret_values[2]);
// Returns "IP PORT", or NULL if the values are of different calls.
const char *slurm_call_unpack(struct arena *arena, const int32_t values[2]);

// A job that could not be started ends with this signal, as in Slurm.
enum { SLURM_LAUNCH_FAILURE = 53 };

enum { SLURM_KILL_WAIT_S = 30 }; // the grace period of a job and of a step

// ---- the connection (step_link.c) ----

enum slurm_frame_type {
    SLURM_HELLO = 1,
    // From srun.
    SLURM_ASK = 3, // for room for a step, at the first node; it lasts while the connection does
    SLURM_START,   // this node's tasks
    SLURM_INPUT,   // for all of them; empty at the end of the input
    // `task` is the signal; the node queues it if it goes to another srun. A SIGTERM with data ends
    // the step.
    SLURM_SIGNAL,
    SLURM_RESIZE, // a struct winsize
    // From the node.
    SLURM_WAIT,    // there is no room yet
    SLURM_GRANT,   // `task` is the step's number; the tasks of each node, then its GPUs, packed
    SLURM_REFUSAL, // a text
    SLURM_TAKEN,   // the tasks have read the last input
    SLURM_OUTPUT,
    SLURM_ERROR,
    SLURM_EXIT,   // the status of waitpid, as a text
    SLURM_NOTICE, // a line for srun's own standard error
    // A step cannot succeed; `task` is an enum slurm_break. srun sends it to the first node, and
    // gets it from a node that is told to end while tasks run there.
    SLURM_BROKEN,
    // From a first node that is ending, to each srun that holds room. srun passes it on to the
    // step's nodes, which end too. `task` is 1 at the time limit.
    SLURM_END,
    // A task's PMI request from its node, or the response from srun (pmi.h). A node sends it only
    // if the step's spec has `pmi`.
    SLURM_PMI,
    // From a node, before the SLURM_EXIT of a task that it has told to end. Also from a first
    // node that is ending, when an srun gives its room back.
    SLURM_CUT_SHORT,
};

enum slurm_break {
    SLURM_BREAK_ENDING,      // a node of the step is ending, so the job ends
    SLURM_BREAK_LOST_DAEMON, // srun has lost a daemon of MPI, so the job ends, and is killed later
    SLURM_BREAK_LOST_NODE,   // srun has lost a node, or cannot reach it; the script goes on
};

struct slurm_frame {
    enum slurm_frame_type type;
    uint32_t task;
    const char *data; // valid until the next frame is taken
    size_t size;
};

enum { SLURM_HELLO_SIZE = 16, SLURM_FRAME_SIZE_MAX = 8 << 20 };

struct slurm_terms {
    bool is_node;
    const char *key;
    const char *context; // names the job and the node, so that a handshake fits no other
};

// Both ends first prove that they know the job's key, without showing it. Other frames pass only
// after that, and by TLS.
struct slurm_link {
    int fd; // non-blocking
    struct slurm_terms terms;
    bool is_trusted;
    bool is_lost;            // it was reset or has timed out, and was not closed by the peer
    struct tls_session *tls; // NULL before the hello
    struct buf sealed;       // received, and not yet decrypted
    struct buf in, held;     // frames: received, and waiting for the handshake
    struct buf out;          // for the socket
    size_t taken;            // of `in`
    struct error cause;      // why slurm_link_next has failed, if it has
};

// Takes `fd` over. The strings are not copied.
void slurm_link_open(struct slurm_link *link, int fd, const struct slurm_terms *terms);
// Lets the link break if its peer's machine is silent for ten minutes, and not after the kernel's
// two hours. Only for salloc and guests: the jobs and steps of earlier releases outlast that.
void slurm_link_limit_silence(const struct slurm_link *link);
void slurm_link_close(struct slurm_link *link);
void slurm_link_send(struct slurm_link *link, enum slurm_frame_type type, uint32_t task,
                     const void *data, size_t size);
void slurm_link_send_words(struct slurm_link *link, enum slurm_frame_type type, uint32_t task,
                           const struct words *words);
short slurm_link_events(const struct slurm_link *link); // for poll
void slurm_link_flush(struct slurm_link *link);         // writes what the socket allows
// Writes and reads what the socket allows. Returns false once the peer has gone.
bool slurm_link_pump(struct slurm_link *link);
// Returns 1 for a frame, 0 if none is complete, or -EACCES if the peer is a stranger or its bytes
// were altered.
int slurm_link_next(struct slurm_link *link, struct slurm_frame *ret_frame);
// For the user of srun: why the link has failed or ended.
const char *slurm_link_explain(const struct slurm_link *link, struct arena *arena);

// An address is "IP PORT", or "@NAME" for an abstract Unix socket. Both return a socket or -errno.
int slurm_connect(const char *address, struct error *err);
int slurm_begin_connect(const char *address, struct error *err); // it does not wait
int slurm_listen(const char *address, struct error *err);
const char *slurm_text_address(struct arena *arena, const char *address); // "IP port PORT"
const char *slurm_random_text(struct arena *arena);                       // 128 bits

// ---- what a process starts with (step_process.c) ----

// Lets this process open as many files as it may. Its children call it with `false` to undo that.
void slurm_allow_many_files(bool is_wanted);
// `list` is the value of --propagate, or NULL.
bool slurm_is_limit_list(struct arena *arena, const char *list);
void slurm_put_limits(struct words *spec, const char *list); // this process's soft limits
void slurm_set_limits(const struct words *spec);             // as far as the hard limits allow
// Sets CUDA's variable to `list`, and those of AMD and Intel if the agent has set them for the job.
void slurm_put_devices(const struct words *of_job, const char *list, struct words *environment);
// Adds the variables that keep MPI to the ports that `range` names. A NULL `range` adds none.
void slurm_put_mpi_ports(const char *range, struct words *environment);
// The same for a job's script, which may also start Open MPI's own mpirun.
void slurm_put_script_ports(const char *range, struct words *environment);
// Like open, but a file that is to be created gets its folders, too. Returns -errno.
int slurm_open(const char *path, int flags);
// Whether this is a daemon of mpiexec. Its step needs all of its job, whatever the variables say.
bool slurm_is_mpi_daemon(const char *program);

// ---- placement (step_place.c) ----

enum { SLURM_TASKS_MAX = 1000000, SLURM_GPUS_MAX = 64 };

// A set of GPUs has a bit for each of the job's GPUs on a node.
struct slurm_room {
    int64_t cpus;
    uint64_t gpus;
};

struct slurm_wish {
    int64_t tasks;
    int64_t cpus;     // of each task; 0: the tasks need no room
    int64_t nodes;    // exactly so many; 0: up to one for each task
    int64_t per_node; // at most so many tasks; 0: no limit
    const char *uses; // a letter for each node: 'r' required, 'a' allowed, anything else excluded
    int64_t gpus, gpus_per_task, tasks_per_gpu; // the first is for each node; all 0: it holds none
};
// Spreads the tasks evenly, given what each node has free. Returns false if they don't fit.
bool slurm_place(const struct slurm_wish *wish, const struct slurm_room *free, size_t node_count,
                 int64_t *ret_tasks);
// The GPUs that so many tasks hold on a node.
uint64_t slurm_place_gpus(const struct slurm_wish *wish, int64_t tasks, uint64_t free);
// How many of a job's tasks belong to one of its nodes.
int64_t slurm_tasks_of_node(int64_t tasks, size_t node_count, size_t node);

// Which of a step's GPUs each task sees. Without any of these, it sees all.
struct slurm_binding {
    int64_t per_task, tasks_per_gpu;
    const uint64_t *sets; // for the tasks of a node in turn; the bits count the step's GPUs
    size_t set_count;
};
bool slurm_parse_binding(struct arena *arena, const char *text, struct slurm_binding *ret_binding);
// The GPUs of a node's task number `local`, out of the step's `gpus`.
uint64_t slurm_bind(const struct slurm_binding *binding, uint64_t gpus, size_t local);
