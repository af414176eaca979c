// SPDX-License-Identifier: Apache-2.0
//
// The agent core: the agent's state and decisions, without I/O. It takes decoded messages and
// `now`, changes its state, and asks for effects through `struct agent_ops`. It makes no system
// call. state.h has the state, for code that shows it.
//
// The caller must run agent_run_timers() when agent_next_deadline() is due. No function here may be
// called from within an effect.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "base/timer.h"
#include "model/cluster_id.h"
#include "model/container.h"
#include "model/resources.h"
#include "proto/executor.pb-c.h"
#include "proto/link.pb-c.h"
#include "proto/mesos.pb-c.h"

struct agent;
struct agent_task;
struct acls_decision;

// ---- effects ----

struct agent_effect_count {
    uint64_t asked, done;
};

// None of them calls back into the core. Messages are valid during the call only.
struct agent_ops {
    void (*send_to_master)(void *ctx, const Meseta__Link__ToMaster *message);
    // `stream` is what was handed to agent_subscribe.
    void (*send_event)(void *ctx, void *stream, const Mesos__V1__Executor__Event *event);
    // The core forgets the stream with this call.
    void (*close_stream)(void *ctx, void *stream);
    // Takes ownership of `spec`. 0: agent_container_terminated will be called once, later.
    // Negative: refused, and `err` says why.
    int (*container_launch)(void *ctx, struct container_spec *spec, struct error *err);
    int (*container_update)(void *ctx, const char *container_id,
                            const struct container_limits *limits, struct error *err);
    void (*container_destroy)(void *ctx, const char *container_id);
    // Calls the early start of the container's task off, at once. False: it is too late, and the
    // task may have begun. If this and the next are NULL, no task starts early.
    bool (*withhold_task)(void *ctx, const char *container_id);
    // Whether the helper of a container that has just launched has started its task.
    bool (*has_begun_task)(void *ctx, const char *container_id);
    // 0: agent_path_removed or agent_path_stays will be called. A container that is launched below
    // the path meanwhile keeps its sandbox. Negative: the path cannot be removed.
    int (*remove_path)(void *ctx, const char *path);
    // The master is silent, or must hear the agent's state again: close the link and reconnect.
    void (*reconnect)(void *ctx);
    // Called after agent_shutdown, once no executor is left.
    void (*on_shut_down)(void *ctx);
    // Stores the message under `key`, for agent_recover in a later process. A NULL message removes
    // the key. No other effect of this turn may become visible before this one is durable. If the
    // pointer is NULL, the agent stores nothing.
    void (*checkpoint)(void *ctx, const char *key, const ProtobufCMessage *message);
    // Whether some checkpoint is not durable yet. If NULL, all are durable at the end of their
    // turn.
    bool (*is_writing)(void *ctx);
    // How many effects were asked for so far, and how many of them no longer wait for a checkpoint.
    // They leave in order. If NULL, none waits.
    struct agent_effect_count (*count_effects)(void *ctx);
    // Creates the directory of a persistent volume, unless it exists. With `is_mount` the volume is
    // a whole disk, which must exist. The four volume effects may be NULL: then volumes have no
    // directories.
    int (*volume_make)(void *ctx, const char *path, bool is_mount, struct error *err);
    // Starts creating the directory. True once volume_make can report the result without waiting.
    bool (*volume_prepare)(void *ctx, const char *path, bool is_mount);
    // Removes a volume's content. 0: the path shows none of it any more. Positive: in progress;
    // call again after agent_volume_moved. Negative: some content is still there; -ENODEV if its
    // disk is away.
    int (*volume_remove)(void *ctx, const char *path, bool is_mount, struct error *err);
    // A task is about to get the volume. Negative: it cannot now, and `err` says why. May be NULL.
    int (*volume_claim)(void *ctx, const char *path, struct error *err);
    // Finds a container's networks and addresses, which the core copies. A count of 0 means the
    // agent's network. False: no such container. If NULL, all containers are in the agent's
    // network.
    bool (*find_networks)(void *ctx, const char *container_id,
                          Mesos__V1__NetworkInfo *const **ret_networks, size_t *ret_count);
    // A new task has these ports. Ends the containers of former tasks that still map one of them.
    // May be NULL.
    void (*claim_ports)(void *ctx, const Mesos__V1__Value__Ranges *ports);
    // What a container has used, also a nested one that has just ended. May be NULL.
    struct task_use (*find_use)(void *ctx, const char *container_id);
    // A command task ends. Adds the peak of its cgroup, and the use of its GPUs. May be NULL.
    void (*note_end)(void *ctx, const char *container_id, bool has_failed, struct task_use *use);
    // Whether the container has exceeded a limit and is being destroyed for it. May be NULL.
    bool (*is_over_limit)(void *ctx, const char *container_id);
    // Whether the kernel has killed a process of the container for lack of memory. May be NULL.
    bool (*has_oom_kills)(void *ctx, const char *container_id);
    // Whether the container's lease has ended (model/lease.h). If this and the next are NULL, none
    // has.
    bool (*is_paused)(void *ctx, const char *container_id);
    // Thaws such a container, and returns for how long it was paused, in ns. 0: it stays paused.
    int64_t (*resume)(void *ctx, const char *container_id);
    // Sets the volumes that a container sees. Positive: in progress; call again after
    // agent_volumes_updated.
    int (*volumes_update)(void *ctx, const char *container_id,
                          const struct container_volume *volumes, size_t count, struct error *err);
    // With options.is_audited: a task was allowed to run as its user, or refused.
    void (*decided)(void *ctx, const struct acls_decision *decision);
};

// ---- making ----

struct agent_options {
    const char *work_dir;     // absolute
    const char *launcher_dir; // absolute; where mesos-executor is
    bool switch_user;
    bool runs_oci;        // containers with OciInfo
    bool has_bridge;      // of model/bridge.h
    bool has_overlay;     // of model/overlay.h
    const char *own_user; // the agent's; NULL: unknown
    // Whether containers can have cpu and memory limits (TaskInfo.limits), and whether the
    // requested cpus are a hard limit.
    bool limits_cpus, limits_mem, enables_cfs;
    int64_t executor_registration_timeout_ns;
    int64_t executor_shutdown_grace_period_ns;
    int64_t registration_backoff_factor_ns;
    int64_t gc_delay_ns;
    double gc_disk_headroom;
    uint64_t max_completed_executors; // per framework
    // Environment of executors before what the agent adds: "NAME=value", NULL-terminated.
    char *const *environment;
    // For executors of checkpointing frameworks. They also set MESOS_RECOVERY_TIMEOUT and
    // MESOS_SUBSCRIPTION_BACKOFF_MAX.
    int64_t recovery_timeout_ns;
    int64_t executor_reregistration_timeout_ns;
    // What the agent reports to the master. `info` is copied, and the core sets its id.
    const Mesos__V1__AgentInfo *info;
    const char *ip;          // as text
    uint64_t seed;           // for uuids and jitter
    const char *cluster_id;  // --cluster_id, a valid one; or NULL
    const char *masters;     // --master; or NULL
    uint64_t volumes_id;     // random; the id that is stored with volumes replaces it
    const char *boot_id;     // changes with each boot; "" when unknown
    const struct acls *acls; // owned by the caller; NULL: every task may run
    bool is_audited;         // report each ACL decision through ops.decided
};

struct agent *agent_new(const struct agent_options *options, const struct agent_ops *ops, void *ctx,
                        struct instant now, struct error *err); // NULL: invalid resources
struct agent *agent_free(struct agent *agent);                  // no effects; NULL is fine

int64_t agent_next_deadline(const struct agent *agent); // monotonic; INT64_MAX: none
void agent_run_timers(struct agent *agent, struct instant now);

// Sets the agent's address, if it was not known at the start (no --ip). Call before it registers.
void agent_set_address(struct agent *agent, const char *ip, const char *hostname);
// Stores the present address and host name. The next process finds them in `kept_ip` and `info`.
void agent_keep_address(struct agent *agent);

// ---- recovery ----

// A record that an earlier process stored through ops.checkpoint.
struct agent_record {
    const char *key;
    const void *value; // NULL if the store found it damaged
    size_t size;
};

// The CPUs and memory that the agent would have detected without the limits of its cgroups, in
// thousandths. 0: no limit has lowered that resource.
struct agent_unlimited {
    int64_t cpus, mem;
};

struct agent_recovery {
    const struct agent_record *records;
    size_t count;
    bool is_strict;      // an unreadable record is an error, instead of being skipped
    bool is_additive;    // the agent may have more than before, instead of the same
    bool is_any;         // its resources, attributes and domain may be any
    bool is_cleanup;     // end what still runs, then on_shut_down
    bool is_new_agent;   // drop the id and tasks; keep reservations and volumes
    bool takes_hostname; // the host name is not known yet: use the stored one
    // The boot in which the last agent has stopped with all its records on the disk; or NULL.
    const char *stopped_boot_id;
    // The name of a detected resource whose detection may have missed some; or NULL. The agent then
    // keeps its former amount. After a reboot it does so only if `has_detection_failed`.
    const char *detected_resource;
    bool has_detection_failed;
    // Unless `is_any`, the agent keeps a former amount up to this, so that it recovers.
    struct agent_unlimited unlimited;
};

// Loads the records; call it before anything else. Afterwards agent->containers has the containers
// that may still run. The caller must report each with agent_container_launched or
// agent_container_terminated, and call agent_recovery_start. The agent registers only when all
// executors are back or gone, or after --executor_reregistration_timeout. `ret_is_rebooted`: the
// machine has rebooted, so no container is alive. Errors: -EBADMSG for invalid records, -EINVAL if
// the agent's configuration changed too much.
int agent_recover(struct agent *agent, const struct agent_recovery *recovery, bool *ret_is_rebooted,
                  struct instant now, struct error *err);
void agent_recovery_start(struct agent *agent, struct instant now);

// ---- the master ----
// The id of the cluster whose masters it follows, or "". The text changes in place, and lives as
// long as the agent.
const char *agent_cluster_id(const struct agent *agent);
// Takes the claim of a master whose link has opened. False: it leads another cluster, so close the
// link in place of agent_link_opened.
bool agent_meet_master(struct agent *agent, const struct cluster_claim *claim);
void agent_link_opened(struct agent *agent, struct instant now);
void agent_link_closed(struct agent *agent, struct instant now);
void agent_receive(struct agent *agent, const Meseta__Link__ToAgent *message, struct instant now);
// False if the message creates a volume whose directory is not ready, or still holds a destroyed
// volume. The caller should then delay this message and all later ones. If it is passed on anyway,
// the operation fails.
bool agent_is_ready_for(const struct agent *agent, const Meseta__Link__ToAgent *message);

// ---- executors ----
// Validates an executor's call. Returns 0, or the HTTP status of the refusal with its text in
// `err`.
int agent_check_call(const struct agent *agent, const Mesos__V1__Executor__Call *call,
                     struct error *err);
// Handles a valid SUBSCRIBE. The core uses `stream` until it calls close_stream, or until
// agent_stream_closed reports that the connection broke.
void agent_subscribe(struct agent *agent, const Mesos__V1__Executor__Call *call, void *stream,
                     struct instant now);
void agent_stream_closed(struct agent *agent, const char *framework_id, const char *executor_id,
                         void *stream);
// Handles a valid UPDATE, MESSAGE or HEARTBEAT.
void agent_call(struct agent *agent, const Mesos__V1__Executor__Call *call, struct instant now);

// ---- containers ----
// Reports that a container starts or stops waiting for an image. Its executor's time to register
// does not run meanwhile; the containerizer limits the wait.
void agent_container_pulling(struct agent *agent, const char *container_id, bool is_pulling,
                             struct instant now);
// Passes news of a command task's image on to its framework (model/image_report.h).
struct image_report;
void agent_container_image(struct agent *agent, const char *container_id,
                           const struct image_report *report, struct instant now);
void agent_container_launched(struct agent *agent, const char *container_id, pid_t pid,
                              struct instant now);
// Sets the memory limit of an executor's container, for an operator. The limit follows later
// changes of its tasks by the same amount. -ENOENT: no such executor is running.
int agent_set_memory_limit(struct agent *agent, const char *container_id, uint64_t bytes,
                           struct error *err);
void agent_container_terminated(struct agent *agent, const char *container_id,
                                const struct container_termination *termination,
                                struct instant now);

// Whether a task that has not ended maps that host port, in the executor around the container.
bool agent_has_mapping(const struct agent *agent, const char *container_id, uint32_t port);
// Reports that ops.volumes_update has finished or failed.
void agent_volumes_updated(struct agent *agent, const char *container_id);

// ---- disk ----
// Reports that one of the calls of ops.volume_remove has finished or failed.
void agent_volume_moved(struct agent *agent, struct instant now);
// Reports how full the work directory's file system is, from 0 to 1, every --disk_watch_interval.
// The fuller it is, the sooner old sandboxes are removed, except those of jobs. One call removes
// only a batch of the oldest. If `gc.has_more` is set afterwards, call it again once they are gone.
void agent_disk_usage(struct agent *agent, double usage, struct instant now);
// Destroys an executor's container, and fails its tasks with the message. Harmless if it has ended.
void agent_stop_for_disk(struct agent *agent, const char *container_id, const char *message);
// No peer in the overlay needs the leaving task any more, so its kill goes on.
void agent_release_task(struct agent_task *task, struct instant now);
void agent_path_removed(struct agent *agent, bool succeeded);
// Reports that a path could not be removed. The core calls ops.remove_path again later.
void agent_path_stays(struct agent *agent, const char *path, struct instant now);
// Reports a sandbox of an earlier process, with the time since its last change. Call after
// agent_recover, for the youngest first.
void agent_leftover_found(struct agent *agent, const char *path, int64_t age_ns,
                          struct instant now);

// Sets the reason why no task can start, or clears it with NULL. While it is set, the master does
// not offer the agent, and tasks that need a new executor are dropped with this text.
// `cause` is of base/codes.h.
void agent_set_obstacle(struct agent *agent, unsigned cause, const char *text);

// ---- oversubscription ----
// Sets the resources to offer a second time, as revocable. The master is told of each change.
void agent_set_oversubscribed(struct agent *agent, const struct resources *estimate);
// Destroys every executor that uses revocable resources. Returns their number.
size_t agent_preempt_revocable(struct agent *agent);

// ---- the end ----
// Unregisters, shuts the executors down, and then calls on_shut_down.
void agent_shutdown(struct agent *agent, const char *message, struct instant now);
// Ends all tasks with their kill policies, reports that to the master, and then calls on_shut_down.
// The agent keeps its id. `why` is shown as the reason why it takes no tasks.
void agent_close(struct agent *agent, const char *why, struct instant now);
// Lets no further task start early. Returns whether all that have begun have their executors, or
// have ended. An agent of Apache Mesos would take the success of the others for a failure.
bool agent_settle_early_tasks(struct agent *agent);
// Destroys all containers, without a grace period.
void agent_destroy_containers(struct agent *agent);

// Later registrations say that a master has found this agent to be a copy of `original`.
void agent_set_duplicate(struct agent *agent, const char *original);
// Sets what the master is told of the disk: its durable generation, and whether it was last in use
// on other hardware.
void agent_set_generation(struct agent *agent, uint64_t generation, bool has_moved);
// Tells the master which parts are broken. `list` is as in model/broken_parts.h, or NULL.
void agent_set_broken_parts(struct agent *agent, const char *list);
