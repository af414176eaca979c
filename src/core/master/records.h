// SPDX-License-Identifier: Apache-2.0
//
// The master's records. Only src/core/master writes them; src/daemons/masterd reads them for the
// endpoints. Each has one owner: frameworks own their tasks (running, unreachable and completed),
// agents own executors and operations, and the master owns agents, frameworks and offers.
//
// A task's record and strings share one allocation. Fields that only the endpoints read (labels,
// container, statuses) are kept encoded.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "allocator/allocator.h"
#include "base/arena.h"
#include "base/list.h"
#include "base/map.h"
#include "base/prng.h"
#include "base/shared_bytes.h"
#include "base/timer.h"
#include "base/uuid.h"
#include "master/master.h"
#include "model/resources.h"
#include "model/task_state.h"
#include "proto/allocator.pb-c.h"
#include "proto/maintenance.pb-c.h"
#include "proto/quota.pb-c.h"

enum { TASK_STATE_COUNT = 15, OPERATION_TYPE_COUNT = 15, OPERATION_STATE_COUNT = 10 };

struct packed {
    uint32_t size;
    uint8_t data[];
};

enum task_place {
    TASK_ON_AGENT,    // in framework->tasks and on its agent
    TASK_UNREACHABLE, // in framework->unreachable
    TASK_COMPLETED,   // in framework->completed
};

enum { TASK_STATUSES_INLINE = 2 };

struct task {
    uint32_t magic;
    uint8_t place;    // enum task_place
    bool holds;       // its resources are counted as used
    bool has_update;  // an update that needs an acknowledgement was forwarded
    bool is_reported; // ops->task_ended has its end already
    Mesos__V1__TaskState state;
    Mesos__V1__TaskState update_state; // of the newest forwarded update
    uint8_t update_uuid[UUID_SIZE];
    struct framework *framework;
    struct agent *agent;   // NULL unless TASK_ON_AGENT
    struct agent_use *use; // NULL unless TASK_ON_AGENT
    // Links it into the tasks of its agent, reachable or not. A completed task is linked to the
    // other completed tasks with the same id.
    struct list by_agent;
    struct list by_place;              // framework->unreachable_order or completed
    struct list by_executor;           // executor->tasks
    const struct resources *resources; // allocated to the role it was launched for; shared
    const char *id;                    // these strings are stored after the record
    const char *name;
    const char *agent_id;
    const char *executor_id;  // NULL for a command task
    const void *details;      // see model/task_details.h; not validated
    struct packed **statuses; // encoded TaskStatus, oldest first, without data and ids
    struct packed *few_statuses[TASK_STATUSES_INLINE]; // storage for `statuses` while they fit
    double started;               // the time of its first status; 0: it has none
    struct task_use used;         // once it has ended
    struct split_gpu *shared_gpu; // while it holds a share of a GPU; see gpu_shares.h
    uint32_t status_count;
    uint32_t details_size;           // 0: none
    Mesos__V1__TaskState last_state; // of the latest status
    uint32_t seen;                   // see master_snapshot_take()
};

struct executor {
    struct framework *framework;
    struct agent *agent;
    struct agent_use *use;
    struct list by_agent;
    struct list by_framework;
    struct list tasks; // task.by_executor: those on the agent that were launched for it
    struct resources *resources;
    struct packed *info; // encoded ExecutorInfo, resources normalised, framework id set
    char *id;
    uint64_t instance; // distinguishes executors that reuse an id; 0: unknown
    bool is_bare;      // a returning agent reported it without resources: it may have ended
    uint32_t seen;     // see master_snapshot_take()
};

struct offer {
    struct master *master;
    struct framework *framework;
    struct agent *agent;
    struct list by_framework;
    struct list by_agent;
    struct list unsent; // framework->unsent until the event goes out
    struct resources *resources;
    char *role;
    struct timer timeout;
    int64_t made; // on the listening clock
    char id[64];
    uint32_t seen; // see master_snapshot_take()
};

// An operation that was sent to an agent. The record lives until the terminal status is
// acknowledged: by the framework if the operation has an id, otherwise by the master.
struct operation {
    uint32_t magic;
    struct agent *agent;
    struct framework *framework; // NULL for an operator, or if the framework is unknown
    struct list by_agent;
    struct list by_framework; // framework->operations
    char *framework_id;       // NULL: an operator's
    char *id;                 // chosen by the framework; or NULL
    uint8_t uuid[UUID_SIZE];
    char uuid_text[UUID_TEXT_SIZE];
    Mesos__V1__Offer__Operation__Type type;
    Mesos__V1__OperationState state; // the newest
    struct packed *info;             // an encoded Offer.Operation
    struct packed **statuses;        // encoded OperationStatus, oldest first
    size_t status_count;
    void *waiter;          // an operator's call that waits for the agent's status; or NULL
    struct timer patience; // of that call
};

// What a framework holds on an agent.
struct agent_use {
    struct framework *framework;
    struct agent *agent;
    struct list by_framework; // framework->uses
    struct resources *used;
    size_t holders;                // tasks and executors; the record is freed at zero
    size_t info_size;              // of the FrameworkInfo, as counted in agent->report_size
    struct map executors;          // id -> struct executor
    struct split_gpu *shared_gpus; // a list; see gpu_shares.h
};

// The latest losses of an agent's link that followed each other closely. Monotonic.
struct flaps {
    int64_t first, last, count;
};

// What the master makes of an agent that does not answer (silence.h).
enum silence { SILENCE_NONE, SILENCE_AWAITED, SILENCE_PRESUMED_DEAD };

// The state of silence.c.
struct silence_watch {
    struct timer timer;
    size_t listed_count;   // the agents in the last list that services got
    size_t late_count;     // the agents whose answers were late at the last check
    size_t late_count_min; // the lowest such number during the present hold
    int64_t held_until;    // on the listening clock: no agent is presumed dead before
    bool is_majority_late; // at the last check
    bool has_service;      // a mesos-marathon has subscribed to this leader
};

struct agent {
    uint32_t magic;
    struct master *master;
    char *id;
    struct arena *arena;               // of info and pid
    Mesos__V1__AgentInfo *info;        // `id` is set; the resources belong to `shared`
    struct labeled *labeled;           // owns the attributes of `info`, or NULL (labels.h)
    struct shared_description *shared; // owns `capabilities` and `version`
    Mesos__V1__AgentInfo__Capability **capabilities;
    size_t capability_count;
    const char *version;
    const char *pid;
    struct master_channel *channel; // NULL: disconnected
    uint64_t channel_number;        // of the newest link that it was admitted over
    bool active;                    // gets offers
    uint16_t broken_parts;          // a set of enum agent_part
    struct probed *probed;          // see probes.h; NULL: it has reported no probe
    struct packed *gpus;            // its last report (gpus.h); or NULL
    char *obstacle;                 // why it cannot start tasks, as it reports; or NULL
    unsigned obstacle_cause;        // of base/codes.h; 0 without an obstacle
    bool was_cleaned_up;            // `rebooted_at` is of a cleanup, and not of a reboot
    int64_t rebooted_at;            // wall: when it last came back from a reboot; or 0
    uint32_t seen;                  // see master_snapshot_take()
    const struct resources *total;  // shared
    struct resources *used;         // all frameworks
    struct resources *offered;
    struct map uses;              // framework id -> struct agent_use
    struct agent_use *recent_use; // cache of the last lookup in `uses`; or NULL
    struct list tasks;            // task.by_agent
    struct list executors;
    struct list offers;
    struct list operations; // operation.by_agent
    size_t report_size;     // see master_check_report_room()
    // The agent came back with less than its tasks hold, because it never received some operations.
    // The master is asking it about those tasks.
    bool unsettled;
    struct timer ping;
    int64_t ping_armed;      // when `ping` was set; on the listening clock
    int64_t silence_ns;      // how long pings have been unanswered; on the same clock
    int64_t ping_opened;     // when `ping_open` became true; on the same clock
    enum silence silence;    // by the last check; any message resets it
    bool ping_open;          // nothing has come since the last ping
    struct map inverse;      // framework id -> struct inverse
    struct list unavailable; // master->unavailable, while it is in a maintenance schedule
    bool marking;            // it is being marked unreachable in the registry
    int64_t disconnected;    // when the link broke; on the listening clock
    bool gives_receipts;     // for teardowns
    bool runs_oci;           // containers with OciInfo
    bool has_bridge;         // of model/bridge.h
    bool has_overlay;        // of model/overlay.h
    bool shares_gpus;        // it has GPUs, and knows model/gpu_share.h
    bool reports_troubles;   // of its machine
    bool is_mesos;           // its latest channel is that of an agent of Apache Mesos
    bool leaving;            // master_agent_remove() is running
    int64_t registered;      // wall clock, ns
    int64_t reregistered;    // 0: never
    int64_t returned;        // `reregistered` on the monotonic clock
    struct flaps flaps;
    uint64_t boot, volumes_id; // as in its description; 0: it has told none
    const char *key_name;      // the `machine` of its latest channel, or NULL
};

struct framework {
    uint32_t magic;
    struct master *master;
    char *id;
    struct arena *arena;            // of info, roles, suppressed
    Mesos__V1__FrameworkInfo *info; // `id` is set; pinned to `packed_info`
    struct shared_bytes *packed_info;
    unsigned capabilities; // bits as in model/framework.h
    const char **roles;
    size_t role_count;
    const char **suppressed; // as of the last SUBSCRIBE
    size_t suppressed_count;
    Mesos__V1__Scheduler__OfferConstraints *offer_constraints; // in `arena`; NULL: none
    struct master_subscriber *subscriber;                      // NULL: not connected
    char stream_id[UUID_TEXT_SIZE];
    bool active;           // gets offers
    bool recovered;        // reported by agents, not subscribed yet
    bool may_be_elsewhere; // an agent that is away may run more of it than `uses` says
    bool completed;        // removed; kept for the endpoints
    uint32_t seen;         // see master_snapshot_take()
    const char *privilege; // in a secure cluster: what it has had that no member may; or NULL
    struct reconciliation *reconciliation; // unanswered RECONCILE calls; or NULL
    bool has_reported;                     // its troubles, during this subscription
    int64_t reported;                      // when it last did; on the listening clock
    struct timer heartbeat;
    struct timer failover;
    struct resources *used;        // scalars only; see master_framework_used()
    struct resources *offered;     // scalars only
    size_t used_others;            // additions to `used` that had ranges or sets
    size_t offered_others;         // the same for `offered`
    struct map tasks;              // task id -> struct task, TASK_ON_AGENT
    struct map unreachable;        // task id -> struct task
    struct list unreachable_order; // oldest first
    struct list completed_tasks;   // oldest first
    size_t completed_count;
    struct map completed_by_id; // task id -> one completed task with that id
    struct list offers;         // oldest first
    int64_t had_offer;          // when its last offer has ended, on the listening clock; 0: never
    struct list unsent;         // offers that wait for the end of the allocator's round
    struct list sending;        // master->sending, while `unsent` has offers
    struct list executors;
    struct list operations;   // operation.by_framework
    struct map operation_ids; // operation id -> struct operation
    struct list uses;         // agents where it holds something: agent_use.by_framework
    struct list inverse;      // inverse.by_framework
    struct list in_completed; // master->completed
    struct list clearing;     // master->clearing, while it is completed and still has tasks
    int64_t registered, reregistered, unregistered;  // wall clock, ns; 0: never
    uint64_t calls[20];                              // by Call.Type
    uint64_t events[12];                             // by Event.Type
    uint64_t operation_counts[OPERATION_TYPE_COUNT]; // accepted, by Offer.Operation.Type
    uint64_t offers_sent, offers_accepted, offers_declined, offers_rescinded;
    size_t states[TASK_STATE_COUNT];     // `tasks` and `unreachable`, by state
    uint64_t terminal[TASK_STATE_COUNT]; // tasks that ended, by state
};

// An agent that is in the registry but has not reregistered with this master.
struct recovered_agent {
    struct master *master;
    char *id;
    struct arena *arena;
    Mesos__V1__AgentInfo *info;
    struct labeled *labeled; // as in struct agent
    struct timer timeout;    // if unset, master->recovery applies
    int64_t awaited_since;   // on the listening clock
    enum silence silence;    // by the last check
    bool marking;
    uint32_t seen; // see master_snapshot_take()
};

struct unreachable_agent {
    char *id;
    int64_t since_ns;  // wall clock
    int64_t noted_at;  // monotonic: when this master marked it, or loaded that mark
    struct list tasks; // task.by_agent: its unreachable tasks
    char *hostname;    // NULL if that is not known
    char *pid;         // NULL if that is not known
    char *address;     // its key in master->unreachable_at; or NULL
    // "FRAMEWORK/TASK": tasks from before a failover that their frameworks have asked about
    struct map asked;
};

// How an operator took an agent out of service. The agent may be registered, recovered or
// unreachable.
struct deactivation_state {
    bool is_deactivated;
    bool is_draining; // or drained: see `state`
    Mesos__V1__DrainState state;
    bool mark_gone; // once it is drained
    bool has_grace_period;
    int64_t grace_period_ns; // kill grace period at most
};

struct deactivation {
    char *id;                         // of the agent
    struct deactivation_state now;    // durable and in effect
    struct deactivation_state wanted; // of the latest request
    size_t writes;                    // pending registry writes
    int64_t drain_started;            // wall clock; 0 if this master has not started a drain
};

// A machine in the maintenance schedule. It lives in the arena of its struct maintenance.
struct machine {
    Mesos__V1__MachineID *id;
    Mesos__V1__Unavailability *unavailability; // of its window
    bool is_down;                              // else it is draining
    size_t number;                             // its index in the schedule
    int64_t down_since_ns; // wall time, if the registry had it so at this master's start; else 0
};

// One version of the maintenance schedule and the state of its machines.
struct maintenance {
    struct arena *arena;
    Mesos__V1__Maintenance__Schedule *schedule;
    struct map machines; // "host name|ip" -> struct machine
    bool is_packed;      // stored compressed in the registry
};

// The inverse offer to one framework for one agent, and the framework's answer.
struct inverse {
    struct agent *agent;
    struct list by_framework; // framework->inverse
    char *framework_id;
    char offer_id[64];      // of the open inverse offer; "" when there is none
    int64_t offered;        // monotonic
    int64_t filtered_until; // monotonic
    Mesos__V1__Allocator__InverseOfferStatus__Status answer; // with `answered`
    int64_t answered;                                        // wall clock; 0: not yet
};

struct quota {
    struct arena *arena; // of `config`
    Mesos__V1__Quota__QuotaConfig *config;
};

// Kills, shutdowns and teardowns that agents have yet to carry out (orders.c).
struct orders {
    struct map by_agent;     // agent id -> struct map: name -> struct order
    struct map teardowns;    // framework id -> number of its open teardowns
    struct map disconnected; // ids of the agents in master->agents that have no link
    struct list unwritten;   // order.unwritten, oldest first
    struct timer write_turn; // writes the next batch of those
    bool is_batch_open;      // the last batch is not durable yet
    size_t write_count;      // pending writes, that batch included
    size_t stored_count;     // orders that have a registry entry
    uint64_t last_number;    // of those entries
    struct timer review;     // ends the orders that no agent will carry out
    int64_t aged_at;         // wall: when old agents were last forgotten; 0: never
};

enum counter {
    COUNT_SLAVE_REGISTRATIONS,
    COUNT_SLAVE_REREGISTRATIONS,
    COUNT_SLAVE_REMOVALS,
    COUNT_SLAVE_REMOVALS_UNHEALTHY,
    COUNT_SLAVE_REMOVALS_UNREGISTERED,
    COUNT_SLAVE_REMOVALS_REGISTERED,
    COUNT_SLAVE_UNREACHABLE_SCHEDULED,
    COUNT_SLAVE_UNREACHABLE_COMPLETED,
    COUNT_SLAVE_UNREACHABLE_CANCELED,
    // Always zero, as in Mesos, which marks agents unreachable instead of shutting them down.
    COUNT_SLAVE_SHUTDOWNS_SCHEDULED,
    COUNT_SLAVE_SHUTDOWNS_COMPLETED,
    COUNT_SLAVE_SHUTDOWNS_CANCELED,
    COUNT_RECOVERY_SLAVE_REMOVALS,
    COUNT_TASKS_ERROR,
    COUNT_TASKS_FAILED,
    COUNT_TASKS_FINISHED,
    COUNT_TASKS_KILLED,
    COUNT_TASKS_LOST,
    COUNT_TASKS_DROPPED,
    COUNT_TASKS_GONE,
    COUNT_TASKS_GONE_BY_OPERATOR,
    COUNT_DROPPED_MESSAGES,
    COUNT_MESSAGES_REGISTER_FRAMEWORK,
    COUNT_MESSAGES_REREGISTER_FRAMEWORK,
    COUNT_MESSAGES_UNREGISTER_FRAMEWORK,
    COUNT_MESSAGES_KILL_TASK,
    COUNT_MESSAGES_STATUS_UPDATE_ACK,
    COUNT_MESSAGES_LAUNCH_TASKS,
    COUNT_MESSAGES_DECLINE_OFFERS,
    COUNT_MESSAGES_REVIVE_OFFERS,
    COUNT_MESSAGES_SUPPRESS_OFFERS,
    COUNT_MESSAGES_RESOURCE_REQUEST,
    COUNT_MESSAGES_RECONCILE_TASKS,
    COUNT_MESSAGES_RECONCILE_OPERATIONS,
    COUNT_MESSAGES_OPERATION_ACK,
    COUNT_MESSAGES_FRAMEWORK_TO_EXECUTOR,
    COUNT_MESSAGES_EXECUTOR_TO_FRAMEWORK,
    COUNT_MESSAGES_REGISTER_SLAVE,
    COUNT_MESSAGES_REREGISTER_SLAVE,
    COUNT_MESSAGES_UNREGISTER_SLAVE,
    COUNT_MESSAGES_STATUS_UPDATE,
    COUNT_MESSAGES_EXITED_EXECUTOR,
    COUNT_MESSAGES_UPDATE_SLAVE,
    COUNT_VALID_FRAMEWORK_TO_EXECUTOR,
    COUNT_INVALID_FRAMEWORK_TO_EXECUTOR,
    COUNT_VALID_EXECUTOR_TO_FRAMEWORK,
    COUNT_INVALID_EXECUTOR_TO_FRAMEWORK,
    COUNT_VALID_STATUS_UPDATES,
    COUNT_INVALID_STATUS_UPDATES,
    COUNT_VALID_STATUS_UPDATE_ACKS,
    COUNT_INVALID_STATUS_UPDATE_ACKS,
    COUNT_VALID_OPERATION_ACKS,
    COUNT_INVALID_OPERATION_ACKS,
    COUNT_MESSAGES_OPERATION_STATUS,
    COUNT_VALID_OPERATION_STATUSES,
    COUNT_INVALID_OPERATION_STATUSES,
    COUNTER_COUNT,
};

struct master {
    uint32_t magic;
    struct master_options options;
    const struct master_ops *ops;
    void *ctx;
    struct arena *arena;   // of options and info
    struct arena *scratch; // reset at the start of each input
    struct arena *lent;    // holds the current message; a handler may take it
    struct prng prng;
    struct timers timers;
    struct allocator *allocator;
    Mesos__V1__MasterInfo *info;
    char *id;
    struct instant now; // of the input that is being handled
    struct instant started;
    struct agent *recent_agent;         // cache of master_agent()
    struct framework *recent_framework; // cache of master_framework()
    struct map agents;                  // id -> struct agent
    struct map agent_owners;            // id -> the name of its machine
    struct map labels;                  // node name -> struct node_labels
    struct map agents_by_pid;           // pid -> struct agent
    struct map volume_holders;          // volumes_id as text -> struct agent
    struct map key_holders;             // key_name -> the struct agent that came last
    struct map generations;             // agent id -> struct generation (generations.c)
    struct map generations_by_volumes;  // volumes_id as text -> the same records
    int64_t next_generation_write;      // monotonic
    struct map contests;                // see duplicates.c
    uint64_t contest_count;             // the last challenge
    struct map missed;         // ids of unknown agents on which a service has tasks or volumes
    struct map descriptions;   // hash -> struct shared_description
    struct map recovered;      // id -> struct recovered_agent
    struct map unreachable;    // id -> struct unreachable_agent
    struct map unreachable_at; // pid, else "hostname:port" -> struct unreachable_agent
    size_t unreachable_asked;  // the sum of all unreachable agents' `asked`
    struct map newcomers;      // "[machine ]hostname:port" of new agents, while some are recovered
    struct map gone;           // id -> int64_t *: since when, wall clock
    struct map removed;        // ids of agents that this master has taken down or seen leave
    struct map marking_gone;   // ids of agents that are being marked gone
    struct map deactivations;  // agent id -> struct deactivation
    struct map frameworks;     // id -> struct framework
    struct map completed_ids;  // id -> struct framework
    struct map removed_ids;    // of frameworks dropped from `completed`
    struct list completed;     // oldest first
    size_t completed_count;
    struct list clearing;       // removed frameworks that still have tasks
    struct timer clearing_turn; // removes the next of those tasks
    struct map offers;          // id -> struct offer
    struct map operations;      // uuid as text -> struct operation
    // Counts by type and state. Terminal states accumulate since the master started.
    uint64_t operation_states[OPERATION_TYPE_COUNT][OPERATION_STATE_COUNT];
    struct orders orders;
    struct map writes;                      // token as text -> struct write
    struct map writing;                     // agent id -> number of pending writes
    struct map weights;                     // role -> double *
    bool weights_recovered;                 // the weights came from the registry
    struct map quotas;                      // role -> struct quota; durable
    struct map quotas_wanted;               // the same, with pending writes
    struct maintenance *maintenance;        // durable
    struct maintenance *maintenance_wanted; // the same, or of the last pending write
    struct list unavailable;                // agents in the schedule: agent.unavailable
    struct map inverse_offers;              // id -> struct inverse
    struct timer inverse_round;             // set while `unavailable` has agents
    uint64_t next_agent, next_framework, next_offer, next_token;
    uint64_t channel_count;  // the last link number
    struct list sending;     // frameworks with offers to send: framework.sending
    struct timer forgetting; // set while there are unreachable or gone agents
    struct timer recovery;   // deadline for recovered agents to reregister
    int64_t recovered_at;    // monotonic
    size_t recovered_count;  // agents in the registry at recovery
    struct map removals;     // agent id -> struct removal
    struct silence_watch silence;
    struct list removal_queue;
    struct timer removal_turn; // for the first in the queue
    int64_t removal_next;      // earliest time of the next removal, monotonic
    size_t timers_run;         // in this step
    bool holds_offers;         // see master_hold_offers()
    bool offering;             // within the allocator's round
    uint32_t snapshot;         // number of the running snapshot; 0: none
    uint32_t snapshot_newest;
    bool notifies_tasks;   // see master_notify_tasks
    uint64_t task_changes; // counts task notices, sent or not
    uint64_t counters[COUNTER_COUNT];
    struct map task_losses;                 // metric name -> uint64_t *
    struct map limiters;                    // principal -> struct limiter
    struct limiter *default_limiter;        // for other principals; NULL: no limit
    struct map principals;                  // name -> struct principal
    struct id_ranges *ids;                  // see id_ranges.h
    struct probed *last_probed;             // the end of the line of probes.h; or NULL
    struct list probed_ports;               // struct probed, the longest untried first
    size_t proven_bridges, proven_overlays; // how many agents' probes have passed
    struct master_overlay *overlay;         // see overlay.h; NULL: no agent has announced
    struct member_limits *member_limits;    // see member_limits.h; NULL: none
    struct troubles *troubles;              // see troubles.h
    struct map backups;                     // their schedules (troubles.c)
    struct map clocks;                      // agent id -> int64_t, if its clock is off (clocks.c)
};

// ---- for the endpoints ----

// A snapshot shows the records as they were at one moment, though it is read in pieces while the
// master runs. The reader calls master_snapshot_take() for each record and reads it if that returns
// true. If an unread record is about to change or be freed, the core passes it to
// ops->before_change. Records created later are left out. Only one snapshot runs at a time.
void master_snapshot_begin(struct master *m);
void master_snapshot_end(struct master *m);
// Returns true once per record and snapshot. `seen` is the record's field: the number of the last
// snapshot that read it, or that was running when it was created.
static inline bool master_snapshot_take(const struct master *m, uint32_t *seen)
{
    bool is_new = *seen != m->snapshot;
    *seen = m->snapshot;
    return is_new;
}

// Totals over agents for the metrics. Start with zeros and call master_sum_agent() for each.
enum { AGENT_SUM_COUNT = 4 }; // cpus, gpus, mem, disk
struct agent_sums {
    size_t count, connected, active;
    int64_t total[AGENT_SUM_COUNT][2]; // active agents, thousandths; [1]: revocable
    int64_t used[AGENT_SUM_COUNT][2];
};
void master_sum_agent(struct agent_sums *sums, const struct agent *a);
// Reports all metrics except the per-framework ones, under Mesos' names.
void master_put_cluster_metrics(const struct master *m, const struct agent_sums *sums,
                                struct instant now,
                                void (*put)(void *ctx, const char *name, double value), void *ctx);
// The prefix of a framework's metric names. The caller frees it.
char *master_framework_metrics_prefix(const struct framework *f);
// Reports a framework's metrics, sorted by name; its roles keep their own order.
void master_put_framework_metrics(const struct framework *f, const char *prefix,
                                  void (*put)(void *ctx, const char *name, double value),
                                  void *ctx);

// The resources that a framework uses, or is offered, summed over all agents. Ranges and sets are
// merged. The caller frees the result.
struct resources *master_framework_used(const struct framework *f);
struct resources *master_framework_offered(const struct framework *f);

// The role for which an agent needs `reserve_resources` to register this resource, or NULL.
const char *master_reserved_role(const Mesos__V1__Resource *r);
bool master_agent_is_deactivated(const struct agent *a);
// The agent's machine in the maintenance schedule, or NULL.
const struct machine *master_agent_machine(const struct agent *a);
// The offer as its framework receives it, in the arena.
Mesos__V1__Offer *master_offer_message(const struct offer *o, struct arena *arena);
// NULL when no inverse offer is open. In the arena.
Mesos__V1__InverseOffer *master_inverse_message(const struct inverse *i, struct arena *arena);
// NULL unless the agent is draining or drained. In the arena.
Mesos__V1__DrainInfo *master_deactivation_drain_info(const struct deactivation *d,
                                                     struct arena *arena);
// The operation with all its statuses, in the arena.
Mesos__V1__Operation *master_operation_message(const struct operation *o, struct arena *arena);
