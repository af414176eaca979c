// SPDX-License-Identifier: Apache-2.0
//
// The master core: a state machine that owns agents, frameworks, tasks and offers. It receives
// decoded messages and the current time, changes its state, and requests effects through struct
// master_ops. It makes no system call and never blocks. src/daemons/masterd drives it in the
// daemon, and tests/sim in the simulator.
//
// The core keeps no pointer into a message after the call returns. Arguments of an op are valid
// only during that op. No op may call back into the core.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "base/timer.h"
#include "proto/link.pb-c.h"
#include "proto/maintenance.pb-c.h"
#include "proto/mesos.pb-c.h"
#include "proto/quota.pb-c.h"
#include "proto/scheduler.pb-c.h"

struct master;
struct framework;
struct agent;
struct task;
struct admission;

// A framework's open event stream. The shell embeds one per stream, zeroed, and finds its own
// record again with CONTAINER_OF.
struct master_subscriber {
    struct framework *framework; // the core sets it
    bool takes_use;              // the shell sets it: updates may have Meseta's figures of use
};

struct acls;
struct arena;
struct acls_decision;

// The master's end of the link to one agent: one channel of a connection. Embedded in the same way.
struct master_channel {
    struct agent *agent;         // once admitted
    struct admission *admission; // while the registry is being written
    struct contest *contest;     // while it may be, or is, the copy of another node
    const char *principal;       // the agent's login, or NULL; must outlive the master
    const char *machine;         // the same for its name in a secure cluster
    // Links are numbered as they connect (master_number_link), so that a late message on an old
    // link is recognized. If this is 0, the first message assigns a number.
    uint64_t number;
    int64_t lease_from_ns; // the agent's newest (model/lease.h); 0: it takes no lease
    // The agent is one of Apache Mesos. The shell then answers retries of REREGISTER itself.
    bool is_mesos;
    // REREGISTER lacks the operations, and master_agent_operations() has yet to bring them.
    bool awaits_operations;
};

// One durable key; a NULL value deletes it.
struct master_item {
    const char *key;
    const void *value;
    size_t size;
};

// A change for ops->notice. The records (see records.h) are valid during that op.
enum master_notice_kind {
    NOTICE_TASK_ADDED,
    NOTICE_TASK_UPDATED, // with `status`
    NOTICE_AGENT_ADDED,
    NOTICE_AGENT_REMOVED, // the agent is freed afterwards
    NOTICE_FRAMEWORK_ADDED,
    NOTICE_FRAMEWORK_UPDATED,
    NOTICE_FRAMEWORK_REMOVED, // it is a completed framework by then
};
struct master_notice {
    enum master_notice_kind kind;
    const struct task *task;
    const Mesos__V1__TaskStatus *status;
    const struct agent *agent;
    const struct framework *framework;
};

// The kinds of record in a snapshot. Each is a struct of records.h.
enum master_record {
    RECORD_AGENT,
    RECORD_RECOVERED_AGENT,
    RECORD_FRAMEWORK, // without its tasks, which are separate records
    RECORD_TASK,
    RECORD_EXECUTOR,
    RECORD_OFFER,
};

// The effects that the core requests. None can fail: a broken stream is reported to the core later,
// as an input.
struct master_ops {
    void (*send_event)(void *ctx, struct master_subscriber *subscriber,
                       const Mesos__V1__Scheduler__Event *event);
    // Bytes of events that the subscriber has not read. May be NULL.
    size_t (*count_waiting)(void *ctx, const struct master_subscriber *subscriber);
    // Whether another master would take over if this one failed. May be NULL.
    bool (*has_standbys)(void *ctx);
    // The core has released the subscriber. Do not call master_subscriber_closed() for it.
    void (*close_subscriber)(void *ctx, struct master_subscriber *subscriber);
    void (*send_agent)(void *ctx, struct master_channel *channel,
                       const Meseta__Link__ToAgent *message);
    // The core has released the channel. Do not call master_channel_closed() for it.
    void (*close_agent)(void *ctx, struct master_channel *channel);
    // Stores `items` atomically, after all earlier batches, then calls master_applied(token). With
    // token 0 nobody waits for that call.
    void (*apply)(void *ctx, const struct master_item *items, size_t count, uint64_t token);
    // The master must exit, for the given reason. May be NULL if recovery_agent_removal_limit is 1.
    void (*give_up)(void *ctx, const char *why);
    // Answers a call that waited for the registry, an agent or a rate limit, with an HTTP status
    // and a text or NULL. `waiter` is the pointer that came with the call. May be NULL if no call
    // has a waiter.
    void (*answer)(void *ctx, void *waiter, int status, const char *text);
    // Gives the refusal that `waiter` gets next a code of base/codes.h. `roles` is the value of
    // CODE_ROLES_HEADER, or NULL. The function may be NULL.
    void (*name_refusal)(void *ctx, void *waiter, unsigned code, const char *roles);
    // Reports a change for the operator event stream. May be NULL. See master_notify_tasks().
    void (*notice)(void *ctx, const struct master_notice *notice);
    // A task has ended, and no later master may hear of it: its end was acknowledged, its agent may
    // forget it or has, or it is unreachable and will be forgotten. A task that was taken for lost
    // is reported again with its real end. May be NULL.
    void (*task_ended)(void *ctx, const struct task *task, const char *hostname);
    // Returns the value of a stored secret (model/stored_secret.h), or NULL. May be NULL.
    const ProtobufCBinaryData *(*find_secret)(void *ctx, const char *owner, const char *name);
    // Returns a signature that all masters of a secure cluster make alike, and no agent can make.
    // It is called only for agents whose channel has a `machine`.
    char *(*sign)(void *ctx, struct arena *arena, const char *text);
    // During a snapshot (see records.h): `record` is about to change or be freed.
    void (*before_change)(void *ctx, enum master_record kind, void *record);
    // Reports each authorization decision, if options.is_audited is set.
    void (*decided)(void *ctx, const struct acls_decision *decision);
    // Called before and after each allocation round, so that the shell can time it. May be NULL.
    void (*round)(void *ctx, bool begins);
};

struct master_options {
    // The master's identity. If `id` is NULL, a UUID is drawn from the seed.
    const char *id;
    const char *ip; // the address that clients connect to
    uint16_t port;
    const char *hostname;
    const char *pid;          // NULL: "master@<ip>:<port>"
    const char *const *roles; // --roles; NULL: any role
    size_t role_count;
    bool root_submissions;
    int64_t allocation_interval_ns; // 0: offer as soon as something is free
    const char *min_allocatable_resources;
    const char *fair_sharing_excluded;
    bool filter_gpu_resources;
    bool role_sorter_random, framework_sorter_random;
    bool demand_aware_shares, offer_packing; // see struct allocator_options
    // Size limits for the regular expressions in offer constraints.
    size_t constraints_memory_max, constraints_program_max;
    const Mesos__V1__DomainInfo *domain; // if NULL, agents must not have a domain either
    bool require_agent_domain;
    // If there are quotas, offers pause after a failover until this fraction of the agents is back
    // or the timeout expires.
    double allocator_agent_recovery_factor;
    int64_t allocator_recovery_timeout_ns;
    int64_t offer_timeout_ns; // 0: offers do not expire
    int64_t agent_ping_timeout_ns;
    size_t max_agent_ping_timeouts;
    int64_t agent_silence_timeout_ns; // 0: not given (silence.h)
    int64_t agent_reregister_timeout_ns;
    // The master gives up if more than this fraction (0 to 1) of the registry's agents does not
    // reregister after a failover.
    double recovery_agent_removal_limit;
    int64_t agent_removal_interval_ns; // between two agents marked unreachable; 0: none
    // At this interval, unreachable agents are forgotten if they are too old or too many.
    int64_t registry_gc_interval_ns;
    int64_t registry_max_agent_age_ns;
    size_t registry_max_agent_count;
    const char *oci_ids;      // one that id_area_parse() accepts; NULL: the default
    const char *launch_ports; // of srun and MPI, for a firewall's remedy: "FIRST-LAST" or "any"
    size_t max_orders;        // in the registry; calls that need another one get a 503
    size_t max_frameworks;
    size_t max_completed_frameworks;
    size_t max_completed_tasks_per_framework;
    size_t max_unreachable_tasks_per_framework;
    bool publish_per_framework_metrics;
    const struct acls *acls;                  // owned by the caller; NULL allows everything
    bool is_audited;                          // report decisions to ops->decided
    const Mesos__V1__RateLimits *rate_limits; // see master_check_rate_limits(); or NULL
    uint64_t seed;
};

// Checks that no principal appears twice and that all rates are positive.
int master_check_rate_limits(const Mesos__V1__RateLimits *limits, struct error *err);

// Fills in Mesos' defaults.
void master_options_init(struct master_options *options);

// `options` and all its texts are copied; `ops` must live as long as the master.
struct master *master_new(const struct master_options *options, const struct master_ops *ops,
                          void *ctx, struct instant now);
// Frees the master without calling an op for subscribers or channels. NULL is fine; returns NULL.
struct master *master_free(struct master *m);
// Loads the registry. Call it once, before any other input. -EBADMSG: an entry cannot be read.
int master_recover(struct master *m, const struct master_item *items, size_t count,
                   struct instant now, struct error *err);
// Sets a weight from --weights; call it before master_recover(). Weights in the registry override
// it.
void master_set_weight(struct master *m, const char *role, double weight);
// Turns the frequent notices about tasks on or off. They are on by default.
void master_notify_tasks(struct master *m, bool is_wanted);
// Only agents on these hosts are offered. NULL: all.
void master_set_whitelist(struct master *m, const char *const *hosts, size_t count);

// master_next() returns the next deadline on the monotonic clock, or INT64_MAX. Once that is
// reached, call master_step() at the end of the turn; it runs the timers and the allocator. If
// more than MASTER_STEP_TIMERS_MAX timers are due, the rest wait for the next step.
enum { MASTER_STEP_TIMERS_MAX = 1024 };
int64_t master_next(const struct master *m);
void master_step(struct master *m, struct instant now);
// While offers are held, no round runs. Offers cause most of a master's work, so the shell holds
// them when it cannot keep up.
void master_hold_offers(struct master *m, bool is_held);
void master_rescind_offers(struct master *m, struct instant now); // all of them
// Whether the allocator has a round to run at `now`.
bool master_round_is_due(const struct master *m, struct instant now);

// Reports that a batch is durable. A nonzero `result` aborts, since the master cannot go on.
void master_applied(struct master *m, uint64_t token, int result, struct instant now);

// ---- frameworks ----
// Handles SUBSCRIBE on a new stream whose HTTP head was sent. A refusal is an ERROR event followed
// by a close. `call` must have passed validate_scheduler_call(), and the core may modify it.
// `stream_id` is copied.
void master_subscribe(struct master *m, Mesos__V1__Scheduler__Call__Subscribe *call,
                      struct master_subscriber *subscriber, const char *stream_id,
                      struct instant now);
void master_subscriber_closed(struct master *m, struct master_subscriber *subscriber,
                              struct instant now);
// The same, where the daemon has ended the stream because the scheduler's login has changed. The
// scheduler gets time to return, whatever its failover timeout.
void master_subscriber_cut(struct master *m, struct master_subscriber *subscriber,
                           struct instant now);
// Turns a framework id that a member has invented into one of hers, always the same. Other ids
// stay. Returns -EAGAIN while agents may yet report whose the id is.
int master_complete_framework_id(const struct master *m, const char *principal, struct arena *arena,
                                 Mesos__V1__FrameworkID *id, struct instant now, struct error *err);
// Whether an admin who subscribes replaces the framework's principal and user. She does if these
// may be only an agent's word, or if its member may not have it any more.
bool master_framework_is_unsettled(const struct framework *f);
// Handles any other validated call. `stream_id` is the request's header or NULL. Returns the HTTP
// status: 200, 202, or an error with its text in `err`. Returns 0 if the call waits for a rate
// limit or for the registry; ops->answer then gets `waiter` later, and `call` and `stream_id` must
// stay valid until then. `waiter` may be NULL only without rate limits; the call then waits for
// nothing.
int master_call(struct master *m, Mesos__V1__Scheduler__Call *call, const char *stream_id,
                void *waiter, struct instant now, struct error *err);
// Answers every call that still waits with 503. Call it when the master gives up, and before
// master_free().
void master_refuse_held_calls(struct master *m);
// An operator's teardown. Returns 200, an error with its text in `err`, or 0 as master_call() does.
int master_teardown(struct master *m, const char *framework_id, void *waiter, struct instant now,
                    struct error *err);

// ---- operators ----
// Runs RESERVE, UNRESERVE, CREATE, DESTROY, GROW_VOLUME or SHRINK_VOLUME on an agent's free or
// offered resources. Modifies `operation`. `principal` is the caller or NULL. Returns 400, 403 or
// 409 with Mesos' text in *ret_text, which is valid until the next input. Returns 0 once the
// operation is sent; `waiter` then gets 202 when the agent has stored the result, or else 409 or
// 503. Without a waiter it returns 202 instead.
int master_operate(struct master *m, const char *agent_id, Mesos__V1__Offer__Operation *operation,
                   const char *principal, void *waiter, struct instant now, const char **ret_text);

// ---- agents ----
// The core forwards these message types unchanged. A shell may pin them while decoding
// (wire_decode_pinned), which saves encoding them again.
#define MASTER_AGENT_MESSAGE_PINNED (&mesos__v1__task_status__descriptor)
#define MASTER_CALL_PINNED (&mesos__v1__task_info__descriptor)
void master_agent_message(struct master *m, struct master_channel *channel,
                          Meseta__Link__ToMaster *message, struct instant now);
// Like master_agent_message(), for a message that lies wholly in `arena`. The core may keep the
// arena instead of copying the message. Returns the arena, or NULL if the core kept it. beyond the
// call, instead of copying it. Returns the arena, or NULL when it was kept.
struct arena *master_agent_message_in(struct master *m, struct master_channel *channel,
                                      Meseta__Link__ToMaster *message, struct arena *arena,
                                      struct instant now);
// Takes the unacknowledged operations of an admitted agent whose channel awaits them.
void master_agent_operations(struct master *m, struct master_channel *channel,
                             Mesos__V1__Operation *const *operations, size_t count,
                             struct instant now);
// Returns the number for all channels of a newly connected link.
uint64_t master_number_link(struct master *m);
void master_channel_closed(struct master *m, struct master_channel *channel, struct instant now);
// The channel's machine was removed from a secure cluster, so its agent is unreachable at once.
void master_channel_revoke(struct master *m, struct master_channel *channel, struct instant now);
// The same for all agents of that machine, also those that are awaited. `visit` gets each one's id.
void master_machine_revoke(struct master *m, const char *machine, struct instant now,
                           void (*visit)(void *ctx, const char *agent_id), void *ctx);
// The machine of a secure cluster to which the agent's id belongs, or NULL.
const char *master_agent_owner(const struct master *m, const char *id);

// ---- operators ----
// These return 0 if ops->answer will get `waiter` once the change is durable. Otherwise they return
// the HTTP status, with a text in `err` unless it is 200.

// Removes the agent permanently: its tasks are lost, and it may not return.
int master_mark_agent_gone(struct master *m, const char *agent_id, void *waiter, struct instant now,
                           struct error *err);
// Stops offers of the agent until it is reactivated.
int master_deactivate_agent(struct master *m, const char *agent_id, void *waiter,
                            struct instant now, struct error *err);
int master_reactivate_agent(struct master *m, const char *agent_id, void *waiter,
                            struct instant now, struct error *err);
struct master_drain_options {
    bool has_grace_period;
    int64_t grace_period_ns; // the longest that its tasks may take to end
    bool mark_gone;          // mark the agent gone once it is drained
};
// Deactivates the agent and kills its tasks.
int master_drain_agent(struct master *m, const char *agent_id,
                       const struct master_drain_options *options, void *waiter, struct instant now,
                       struct error *err);

int master_update_weights(struct master *m, Mesos__V1__WeightInfo *const *infos, size_t count,
                          void *waiter, struct instant now, struct error *err);
// `force` allows guarantees above the cluster's capacity and limits below current use.
int master_update_quota(struct master *m, Mesos__V1__Quota__QuotaConfig *const *configs,
                        size_t count, bool force, void *waiter, struct instant now,
                        struct error *err);
int master_set_quota(struct master *m, const Mesos__V1__Quota__QuotaRequest *request, void *waiter,
                     struct instant now, struct error *err);
// `where` is the path of an HTTP DELETE, used in error texts, or NULL.
int master_remove_quota(struct master *m, const char *role, const char *where, void *waiter,
                        struct instant now, struct error *err);

// Replaces the maintenance schedule. Frameworks are asked to leave the machines in it.
int master_update_schedule(struct master *m, const Mesos__V1__Maintenance__Schedule *schedule,
                           void *waiter, struct instant now, struct error *err);
// Start takes draining machines down and removes their agents. Stop brings machines up and removes
// them from the schedule.
int master_start_maintenance(struct master *m, Mesos__V1__MachineID *const *ids, size_t count,
                             void *waiter, struct instant now, struct error *err);
int master_stop_maintenance(struct master *m, Mesos__V1__MachineID *const *ids, size_t count,
                            void *waiter, struct instant now, struct error *err);

// ---- queries ----
const Mesos__V1__MasterInfo *master_info(const struct master *m);
