// SPDX-License-Identifier: Apache-2.0
//
// The state of the agent core, for its own files and for the shell (src/daemons/agentd). The shell
// only reads it, except for an executor's `caller`, and keeps no pointer into it beyond a turn.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "agent/agent.h"
#include "base/arena.h"
#include "base/list.h"
#include "base/map.h"
#include "base/prng.h"
#include "base/timer.h"
#include "base/uuid.h"
#include "model/resources.h"
#include "proto/mesos.pb-c.h"

enum {
    AGENT_COMPLETED_TASKS_MAX = 200, // per executor
    AGENT_COMPLETED_FRAMEWORKS_MAX = 50,
    AGENT_STATUSES_MAX = 64, // kept per task; the oldest goes
    AGENT_TASK_STATES = 16,  // above the largest TaskState
};

// A status update, shared by its task and its stream. Immutable once made.
struct agent_status {
    unsigned references;
    struct arena *arena; // owns the message
    Mesos__V1__TaskStatus *message;
};

// The last seconds that a late executor gets (deadline.c).
struct agent_margin {
    struct timer timer;
    unsigned seconds; // that have counted
    uint64_t effects; // so many must have left before the next one counts
};

// What an executor is told that shortens its task's time, until that has left the agent.
struct task_orders {
    struct timer timer;
    uint64_t effects; // so many must have left; 0: not counted yet
    bool has_start, has_kill;
    int64_t grace_ns; // of the kill
    int64_t limit_ns; // 0: no new one
};

// When the agent ends a task that its executor has not (deadline.c). Times are monotonic; 0: none.
struct task_deadline {
    int64_t limit_ns; // as the executor was last told
    int64_t started_at;
    int64_t changed_at; // a shortened limit does not pass before this
    int64_t kill_due;   // the end of the shortest grace period. Not stored: kills are repeated
    bool has_run;       // `started_at` is that of TASK_RUNNING, and so is final
    bool is_unkept;     // the checkpoint is out of date
    bool was_kill_sent; // while the executor was connected
    bool is_missed;     // the first margin is over
    struct task_orders orders;
    struct agent_margin margin; // its timer also waits for the deadline
};

//            launch sent         terminal update      acknowledged
//   QUEUED ---------------> LAUNCHED -----------> TERMINATED -----------> COMPLETED
//      \______ killed before it was sent ____________/
enum agent_task_stage { TASK_QUEUED, TASK_LAUNCHED, TASK_TERMINATED, TASK_COMPLETED };

struct agent_task {
    struct list link; // in the executor's list of its stage
    enum agent_task_stage stage;
    struct agent_executor *executor;
    uint64_t group;      // the same in all tasks that are launched together; 0: launched alone
    struct arena *arena; // owns `info`
    Mesos__V1__TaskInfo *info;
    struct resources *resources;    // allocated; NULL once it ended
    Mesos__V1__TaskState state;     // the newest
    struct task_use used;           // once it has ended
    struct agent_status **statuses; // oldest first
    size_t status_count;
    // Whether the master has said if the task may order an upload, and what it has said.
    bool has_may_order_upload, may_order_upload;
    bool starts_early;     // it asks for that; see early.c
    bool is_to_kill;       // the master has sent KILL_TASK for it
    int64_t kill_grace_ns; // the shortest grace period of those; negative: none had one
    bool has_forwarded;    // an update was sent to the master; the last one is:
    Mesos__V1__TaskState forwarded_state;
    uint8_t forwarded_uuid[UUID_SIZE];
    bool is_leaving;        // Its peers in the overlay are told that it is being killed.
    struct timer leave;     // The kill waits for this timer.
    int64_t leave_grace_ns; // of that kill; negative: the task's own
    struct task_deadline deadline;
};

//               SUBSCRIBE            SHUTDOWN, timeout           container gone
//   REGISTERING ---------> RUNNING -----------------> TERMINATING -----------> TERMINATED
//   (each of them goes to TERMINATED when its container is gone)
enum agent_executor_state {
    EXECUTOR_REGISTERING,
    EXECUTOR_RUNNING,
    EXECUTOR_TERMINATING,
    EXECUTOR_TERMINATED,
    EXECUTOR_STATES
};

struct agent_executor {
    uint32_t magic;
    struct list link; // among the completed ones, once it is
    struct agent_framework *framework;
    struct arena *arena; // owns `info`
    Mesos__V1__ExecutorInfo *info;
    const char *id;    // in `info`
    uint64_t instance; // the master's number for it; 0: it has none
    bool is_generated; // made by the agent for a command task
    enum agent_executor_state state;
    char container_id[UUID_TEXT_SIZE];
    char *directory;          // its sandbox
    char *user;               // NULL: the agent's own
    pid_t pid;                // 0 while unknown
    void *stream;             // owned by the shell; NULL while it is not connected
    bool uses_volumes;        // it, or a task that it had, named a persistent volume
    struct map named_volumes; // as keys, the ids of those that it or such a task mounts
    bool is_pulling;          // its container waits for an image, so `timer` is not set
    char *image_digest;       // for its task's statuses (model/image_report.h); NULL: not known
    char *image_volumes;      // likewise
    bool has_image_check;     // likewise. None is checkpointed
    bool was_sent_task;
    bool was_told_to_end; // by SHUTDOWN
    bool is_recovering;   // recovered from a checkpoint; neither back nor gone yet
    bool has_unsent_exit; // ended before the agent had reregistered
    int exit_status;      // as waitpid gives it, or -1
    struct list queued;   // struct agent_task, in order of arrival
    struct list launched;
    struct list terminated;
    struct list completed;
    size_t completed_count;
    struct list held; // the framework's messages, until it subscribes (early.c)
    size_t held_count;
    struct resources *allocated;                 // its own resources plus those of its live tasks
    int64_t own_cpus, own_mem;                   // thousandths
    struct hard_limit_sum cpus_limit, mem_limit; // of its live tasks
    bool has_mem_extra;                          // see agent_set_memory_limit
    int64_t mem_extra_bytes;                     // added to its memory limit
    struct timer timer; // registration timeout, later the shutdown grace period
    struct timer heartbeat;
    struct agent_margin idle;     // a built-in executor must exit after its last task
    bool has_pending_termination; // the agent destroys the container; its tasks get:
    Mesos__V1__TaskState pending_state;
    Mesos__V1__TaskStatus__Reason pending_reason;
    char *pending_message;
    // For the shell, which checks who calls in this executor's name (agentd/executors/caller.c).
    struct {
        bool uses_token;
        char address[64]; // of its last SUBSCRIBE
    } caller;
    // For the shell: the monotonic end of its last pause for a live export. INT64_MAX while that
    // lasts; 0: it has had none.
    int64_t thawed_at;
};

// Whether the agent itself supplies the executor's program. Such an executor sends its token.
static inline bool agent_executor_is_built_in(const struct agent_executor *e)
{
    return e->is_generated || e->info->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
}

// NULL: there is no such executor, or it has completed.
struct agent_executor *agent_find_executor(const struct agent *agent, const char *framework_id,
                                           const char *executor_id);

struct agent_framework {
    uint32_t magic;
    struct list link; // among the completed ones, once it is
    struct agent *agent;
    struct arena *arena; // owns `info`
    Mesos__V1__FrameworkInfo *info;
    const char *id;        // in `info`
    unsigned capabilities; // bits, see model/framework.h
    bool is_terminating;
    bool was_ending;                 // its checkpoint says that it was being shut down
    struct map executors;            // id -> struct agent_executor
    struct map tasks;                // id -> struct agent_task; queued, launched, terminated
    struct list completed_executors; // oldest first
    size_t completed_executor_count;
};

struct agent_metrics {
    uint64_t tasks_ended[AGENT_TASK_STATES]; // by terminal state
    uint64_t executors_terminated, executors_preempted, container_launch_errors;
    uint64_t valid_status_updates, invalid_status_updates;
    uint64_t valid_framework_messages, invalid_framework_messages;
    uint64_t removals_succeeded, removals_failed;
    uint64_t recovery_errors;
};

// An operation whose status the master has not acknowledged. The status is terminal: an operation
// is applied, or fails, when it comes.
struct agent_operation {
    struct agent *agent;
    struct arena *arena; // owns all below
    char *key;           // the uuid as text
    uint8_t uuid[UUID_SIZE];
    const char *framework_id; // NULL: an operator asked for it
    Mesos__V1__Offer__Operation *info;
    Mesos__V1__OperationStatus *status; // with a uuid
    struct timer timer;                 // resends the status
    int64_t delay_ns;
};

//                  link opened            (RE)REGISTERED
//   DISCONNECTED ---------------> CONNECTED -------------> REGISTERED
//         ^___________________________|___________________________|      link closed
//   From each of them agent_shutdown leads to TERMINATING.
enum agent_state { AGENT_DISCONNECTED, AGENT_CONNECTED, AGENT_REGISTERED, AGENT_TERMINATING };

// Paths that are scheduled for removal, ordered by deadline.
struct agent_gc {
    struct list entries;
    struct list results;       // the same for the paths of jobs
    struct map around_results; // as keys, the folders that have had such paths
    struct map folders;        // path -> struct gc_folder (gc.c)
    struct gc_entry *newest;   // the last one that was added, or NULL
    size_t count;              // of paths
    size_t removing;           // handed to remove_path, not yet reported
    struct timer timer;
    int64_t age_max_ns; // how old a sandbox may get at the current disk usage
    size_t batch;       // paths that the last report of the usage made due; 0: none
    bool has_more;      // more were too old, but may stay if that batch frees enough
};

// The end of all tasks, for a machine that shuts down (closing.c). Times are monotonic.
struct agent_closing {
    const char *why; // NULL: it has not begun
    int64_t began;
    int64_t patient_until; // for acknowledgements
    struct timer look;
};

// See cluster.c.
struct agent_cluster {
    char id[CLUSTER_ID_SIZE];     // whose masters it follows; "": any
    char stored[CLUSTER_ID_SIZE]; // in the checkpoint
    const char *joined_by;        // in the checkpoint, and in the agent's arena; or NULL
    struct cluster_claim met;     // of the master on the link
};

struct agent_id_range {
    char *owner; // in the agent's arena
    uint32_t first_id;
};

struct agent {
    uint32_t magic;
    struct arena *arena;          // owns options' texts
    struct agent_options options; // `info` is NULL here
    struct agent_ops ops;
    void *ctx;
    struct timers timers;
    struct prng prng;
    double start_time; // seconds since 1970

    struct arena *info_arena;         // owns `info`
    Mesos__V1__AgentInfo *info;       // `id` is NULL until registered
    Mesos__V1__AgentInfo *first_info; // when it got its id, in `arena`; NULL: the same
    char *ip;
    char *kept_ip;                    // in the checkpoint; NULL: none
    char *pid;                        // "slave(1)@ip:port"
    struct resources *oversubscribed; // revocable; NULL: there is no estimator
    struct resources *total;          // with dynamic reservations and volumes
    struct agent_shortage *shortage;  // NULL: `info` has only the resources that are there
    struct map operations;            // uuid as text -> struct agent_operation
    struct map doomed;                // path -> struct doomed_volume (volumes.c)
    struct timer doomed_turn;         // moves their content, once that is checkpointed

    enum agent_state state;
    bool is_resetting;             // removed by the master: forgets its id when idle
    char *obstacle;                // why no task can be started; NULL: it can
    unsigned obstacle_cause;       // of base/codes.h
    unsigned refusal_cause;        // likewise, while it has a `refusal`
    bool was_cleaned_up;           // that is no reboot, but counts as one in `rebooted_until`
    int64_t rebooted_until;        // monotonic: so long it tells the master of a reboot; or 0
    bool has_ended;                // on_shut_down was called
    bool keeps_id;                 // keep the id on exit: marked gone, or --recover=cleanup
    Mesos__V1__DrainConfig *drain; // NULL: it is not draining
    struct arena *drain_arena;     // owns `drain`
    double drain_start_time;       // seconds since 1970, with `drain`
    struct timer drain_again;      // repeats the kills of a drain
    bool is_recovering;            // does not register yet
    bool is_loading;               // during agent_recover, which sums `allocated` at its end
    bool is_cleanup;               // shuts down the recovered executors, then exits
    size_t recovering_executors;   // with is_recovering
    struct timer recovery;         // until the executors must be back
    double recovery_time_s;        // what the recovery took; negative before its end
    struct timer registration;
    int64_t registration_backoff_ns;
    char *refusal;           // the master's answer on the current link; NULL: it has not refused
    bool has_named_obstacle; // in a registration, and no OBSTACLE has followed
    char *broken_parts;      // a list of model/broken_parts.h; NULL: none
    bool are_parts_unsent;   // that list has changed while a registration was on its way
    // These are the fields of AgentDescription with the same names. `arena` holds the texts.
    uint64_t volumes_id, generation;
    bool has_moved;
    char *duplicate_of;
    bool has_volumes;  // persistent volumes, by the record "resources"
    bool was_asked;    // a registration was sent on the current link
    struct list exits; // executors that ended while that registration was pending
    uint64_t connection_count;
    struct timer ping;
    int64_t ping_timeout_ns;
    struct arena *master_arena;    // owns `master`
    Mesos__V1__MasterInfo *master; // of the last registration, or NULL
    struct agent_cluster cluster;
    struct agent_id_range *id_ranges; // id_ranges.c
    size_t id_range_count;

    uint64_t group_count;             // task groups so far; numbers them
    struct map frameworks;            // id -> struct agent_framework
    struct list completed_frameworks; // oldest first
    size_t completed_framework_count;
    struct map containers; // id -> struct agent_executor, until it is gone
    // user -> enum member_use (launch.c): what the master has said at that user's last launch
    struct map members;
    struct map streams; // framework id -> struct stream_group (streams.c)
    struct agent_gc gc;
    struct agent_closing closing;

    size_t task_states[AGENT_TASK_STATES]; // live tasks by state
    size_t executor_states[EXECUTOR_STATES];
    struct agent_metrics metrics;
};

// The Task message for the master and the operator API. It is allocated in `arena`, and points into
// the task.
Mesos__V1__Task *agent_task_message(const struct agent_task *task, struct arena *arena);
// The same for an operation.
Mesos__V1__Operation *agent_operation_message(const struct agent_operation *operation,
                                              struct arena *arena);
// The volumes that the executor and its tasks use, in the arena.
size_t agent_executor_volumes(const struct agent_executor *executor, struct arena *arena,
                              struct container_volume **ret_volumes);
// A directory for persistent volumes: a volume, also a destroyed one whose content is still there,
// or a disk of --resources as container/disk_marks.h defines it.
struct agent_place {
    const char *path;
    bool is_mount, is_volume;
    const char *root; // of its MOUNT or PATH disk, as the resource spells it; or NULL
};
size_t agent_list_places(const struct agent *agent, struct arena *arena,
                         struct agent_place **ret_places);
// A persistent volume of the agent.
struct agent_volume {
    const char *id, *path;
    const char *name; // NULL: it is no named volume
    const char *user; // the owner; NULL: only admins
    double size_mb;
    bool is_mount; // it is a MOUNT disk
    bool is_copy;  // it is the target of a move
    const Mesos__V1__Resource *resource;
};
// Lists the volumes in the arena: all, or those with that id. Each role may have the same id.
size_t agent_list_volumes(const struct agent *agent, const char *id, struct arena *arena,
                          struct agent_volume **ret_volumes);
// Whether an executor's container has the volume, or is about to get it.
bool agent_volume_is_used(const struct agent *agent, const char *path);
bool agent_executor_has_volume(const struct agent_executor *executor, const char *path);
// The size of the first part of an executor's id, which names its batch job or cron job. 0: the
// executor is no job's.
size_t agent_job_name_size(const char *executor_id);
// Lists the executors' folders of jobs that have ended, the oldest first. Some may be gone.
size_t agent_gc_list_results(const struct agent *agent, struct arena *arena,
                             const char ***ret_paths);
// Whether the directory is that of a named volume, unless that is a MOUNT disk.
bool agent_path_is_named(const char *path);
// Returns the first id of the owner's newest range on this node, or 0. `owner` may be NULL.
uint32_t agent_find_first_id(const struct agent *agent, const char *owner);
// Fills in `spec->named` for a container of `user`. `executor` is that of the outermost container,
// or NULL.
int agent_resolve_named(const struct agent *agent, const struct agent_executor *executor,
                        const char *user, struct container_spec *spec, struct error *err);
// The directory of a persistent volume in the new form. The text may be in the arena.
const char *agent_volume_path_in(const char *work_dir, const Mesos__V1__Resource *volume,
                                 struct arena *arena, bool *ret_is_mount);
struct container_limits agent_executor_limits(const struct agent_executor *executor);
// The spec of the executor's container, without the parts that only a launch needs.
struct container_spec *agent_executor_describe(const struct agent_executor *executor);
// Copies the networks into the status. Without any, the container has the agent's address.
void agent_set_networks(const struct agent *agent, Mesos__V1__ContainerStatus *status,
                        Mesos__V1__NetworkInfo *const *networks, size_t count, struct arena *arena);
// The id as the containerizer writes it: "PARENT.CHILD".
const char *agent_container_id_text(const Mesos__V1__ContainerID *id, struct arena *arena);
// The resources of all executors together. The caller frees them.
struct resources *agent_used_resources(const struct agent *agent);
// The capabilities that the agent announces to the master.
size_t agent_capabilities(const Mesos__V1__AgentInfo__Capability__Type **ret_types);
const char *agent_executor_state_name(enum agent_executor_state state); // "REGISTERING"

// What a nested container asks for that the executor may not have in a secure cluster, or NULL.
// The executor runs as `user`. `is_in_other`: the new container's parent does not. `command` and
// `container` may be NULL.
const char *agent_executor_find_privilege(const struct agent_executor *executor, const char *user,
                                          bool is_in_other, const Mesos__V1__CommandInfo *command,
                                          const Mesos__V1__ContainerInfo *container);
// The same for a member who has that user.
const char *agent_member_find_privilege(const struct agent_executor *executor, const char *user,
                                        bool is_in_other, const Mesos__V1__CommandInfo *command,
                                        const Mesos__V1__ContainerInfo *container);
// Whether a member commands that Unix user, who must then not have the cluster's keys. A person who
// runs the agent herself does not count: she has its key anyway. `user` may be NULL.
bool agent_is_members_user(const struct agent *agent, const char *user);
// Whether work of that user would run as the agent's instead, who has the agent's key. A secure
// cluster refuses that.
bool agent_lends_own_user(const struct agent *agent, const char *user);
// The user that the task asks for.
const char *agent_task_user(const Mesos__V1__TaskInfo *task,
                            const Mesos__V1__ExecutorInfo *executor,
                            const Mesos__V1__FrameworkInfo *framework);
