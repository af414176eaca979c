// SPDX-License-Identifier: Apache-2.0
//
// Declarations that the files of the master core share. The current time is `m->now`; each entry
// point sets it by calling master_enter().

#pragma once

#include <errno.h>
#include <stdlib.h>

#include "auth/acls.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "master/records.h"
#include "model/framework.h"
#include "model/operation.h"
#include "model/secrets.h"
#include "model/task_details.h"
#include "model/task_state.h"
#include "model/validate.h"
#include "proto/registry.pb-c.h"
#include "wire/wire.h"

#define MASTER_MAGIC 0x6d617374u
#define AGENT_MAGIC 0x61676e74u
#define FRAMEWORK_MAGIC 0x6672616du
#define TASK_MAGIC 0x7461736bu
#define OPERATION_MAGIC 0x6f706572u

// Limit of unacknowledged operations per framework.
enum { OPERATIONS_PER_FRAMEWORK_MAX = 10000 };

#define HEARTBEAT_INTERVAL_NS (15 * NS_PER_S)

// Short names for the generated enum values.
#define STATE(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define REASON(NAME) MESOS__V1__TASK_STATUS__REASON__REASON_##NAME
#define EVENT(NAME) MESOS__V1__SCHEDULER__EVENT__TYPE__##NAME
#define CALL(NAME) MESOS__V1__SCHEDULER__CALL__TYPE__##NAME
#define TO_AGENT(NAME) MESETA__LINK__TO_AGENT__TYPE__##NAME
#define TO_MASTER(NAME) MESETA__LINK__TO_MASTER__TYPE__##NAME
#define OPERATION(NAME) MESOS__V1__OFFER__OPERATION__TYPE__##NAME
#define OPERATION_STATE(NAME) MESOS__V1__OPERATION_STATE__OPERATION_##NAME
enum { REASON_NONE = -1 };

// Puts the formatted text into `err` and evaluates to the HTTP `status`.
#define REFUSE(status, err, ...) ((void)error_set(err, -EINVAL, __VA_ARGS__), status)

// ---- master.c ----
void master_enter(struct master *m, struct instant now);
void master_count(struct master *m, enum counter counter);
struct framework *master_framework(const struct master *m, const char *id); // not completed ones
struct agent *master_agent(const struct master *m, const char *id);
// Parses a dotted IPv4 address into network byte order.
bool master_parse_ipv4(const char *text, uint32_t *ret_address);
// Frees a map and its values, which came from mem_alloc().
void master_map_free_all(struct map *map);

// Call this before a record changes or is freed, so that a running snapshot can read it first. A
// new record starts with `seen` set to m->snapshot.
static inline void master_before_change(const struct master *m, enum master_record kind,
                                        void *record, uint32_t *seen)
{
    if (__builtin_expect(m->snapshot != 0, 0) && master_snapshot_take(m, seen))
        m->ops->before_change(m->ctx, kind, record);
}

static inline void master_before_agent(struct agent *a)
{
    master_before_change(a->master, RECORD_AGENT, a, &a->seen);
}

static inline void master_before_framework(struct framework *f)
{
    master_before_change(f->master, RECORD_FRAMEWORK, f, &f->seen);
}

static inline void master_before_task(struct task *t)
{
    master_before_change(t->framework->master, RECORD_TASK, t, &t->seen);
}

// ---- calls.c ----
// Runs a call that its rate limit delayed. The caller is checked again, since its framework may be
// gone.
int master_call_now(struct master *m, Mesos__V1__Scheduler__Call *call, const char *stream_id,
                    void *waiter, struct error *err);

// ---- limits.c: rate limits of frameworks' calls ----
enum limit_result { LIMIT_PASSES, LIMIT_HELD, LIMIT_DROPPED };
void master_limits_init(struct master *m, const Mesos__V1__RateLimits *limits);
void master_limits_free(struct master *m);
void master_limits_refuse_calls(struct master *m); // the held ones, with 503
// On LIMIT_DROPPED, `err` has the reason and the framework was sent an ERROR event.
enum limit_result master_limit_call(struct framework *f, Mesos__V1__Scheduler__Call *call,
                                    const char *stream_id, void *waiter, struct error *err);
// Call counters per principal. They exist while the principal has a framework.
void master_principal_add(struct framework *f);
size_t master_principal_count_frameworks(const struct master *m, const char *name);
void master_principal_remove(struct framework *f);
void master_principal_count(struct framework *f, bool is_processed);
void master_principals_put(const struct master *m,
                           void (*put)(void *ctx, const char *name, double value), void *ctx);

// ---- authorize.c: checks against --acls; without ACLs everything is allowed ----
// These two return -EACCES with Mesos' text.
int master_authorize_framework(const struct master *m, const Mesos__V1__FrameworkInfo *info,
                               struct error *err);
int master_authorize_agent(const struct master *m, const char *principal,
                           const Mesos__V1__AgentInfo *info, struct error *err);
// Returns the reason for a refusal, or NULL. `executor` runs the task and may be NULL.
const char *master_authorize_task(const struct framework *f, const Mesos__V1__TaskInfo *task,
                                  const Mesos__V1__ExecutorInfo *executor);
// The same for an operation whose resources are in the new form.
const char *master_authorize_operation(const struct master *m, const char *principal,
                                       const Mesos__V1__Offer__Operation *operation);
// The members among the users of a launch, in m->scratch. `executor` may be NULL.
size_t master_list_members(const struct framework *f, Mesos__V1__TaskInfo *const *tasks,
                           size_t task_count, const Mesos__V1__ExecutorInfo *executor,
                           Meseta__Link__ToAgent__Member ***ret_members);

// ---- registry.c: writes that must be durable before they take effect ----
// A pending registry write. The caller embeds it in a struct that describes the change.
struct write {
    struct master *master;
    void *waiter; // the call that on_durable answers; or NULL
    void (*on_durable)(struct write *write);
    void (*release)(struct write *write); // called after on_durable, or when the master ends first
};
void master_write(struct master *m, struct write *write, const struct master_item *items,
                  size_t count);
void master_writes_free(struct master *m);
// The largest batch that every registry backend accepts. ZooKeeper sets the limit.
enum { MASTER_BATCH_SIZE_MAX = 512 * 1024 };
// Returns -E2BIG if the batch has too many items or bytes.
int master_check_batch(const struct master_item *items, size_t count, struct error *err);
// The entry for a capability that a master needs in order to load this registry.
struct master_item master_capability_item(struct master *m, const char *name, bool is_needed);
// An item that stores `message`. `key` must be in m->scratch or a constant.
struct master_item master_item_put(struct master *m, const char *key,
                                   const ProtobufCMessage *message);

// ---- events.c: notices for the operator event stream ----
void master_notice_task(const struct task *t, const Mesos__V1__TaskStatus *status /* or NULL */);
void master_notice_agent(const struct agent *a, enum master_notice_kind kind);
void master_notice_framework(const struct framework *f, enum master_notice_kind kind);

// ---- events.c: building and sending messages ----
Mesos__V1__FrameworkID *master_make_framework_id(struct arena *arena, const char *id);
Mesos__V1__AgentID *master_make_agent_id(struct arena *arena, const char *id);
Mesos__V1__TaskID *master_make_task_id(struct arena *arena, const char *id);
Mesos__V1__ExecutorID *master_make_executor_id(struct arena *arena, const char *id);
Mesos__V1__OfferID *master_make_offer_id(struct arena *arena, const char *id);
Mesos__V1__Scheduler__Event *master_make_event(struct arena *arena,
                                               Mesos__V1__Scheduler__Event__Type type);
// A task status from the master, in m->scratch and stamped with m->now. `agent_id` may be NULL, and
// `reason` may be REASON_NONE.
Mesos__V1__TaskStatus *master_make_status(struct master *m, const char *task_id,
                                          const char *agent_id, Mesos__V1__TaskState state,
                                          int reason, const char *message);
// The same with the task, agent and executor ids of `t`.
Mesos__V1__TaskStatus *master_make_task_status(const struct task *t, Mesos__V1__TaskState state,
                                               int reason, const char *message);
// A message as JSON, for error texts.
const char *master_json_text(struct arena *arena, const ProtobufCMessage *message);
// Sends and counts the event. Does nothing while the framework is disconnected.
void master_framework_send(struct framework *f, Mesos__V1__Scheduler__Event *event);
void master_framework_send_update(struct framework *f, Mesos__V1__TaskStatus *status);
void master_framework_send_error(struct framework *f, unsigned cause, const char *message);
void master_framework_send_failure(struct framework *f, const char *agent_id,
                                   const char *executor_id, const int *status);
// Refuses a subscription: sends an ERROR event and closes the stream.
void master_subscriber_refuse(struct master *m, struct master_subscriber *subscriber,
                              const Mesos__V1__FrameworkInfo *info, const struct error *why);
// The roles for which a subscription was refused with that cause, in m->scratch (authorize.c).
size_t master_find_refused_roles(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                 unsigned cause, char ***ret_roles);
// Also works before the agent is admitted. With `ends` the agent exits instead of registering anew.
void master_channel_send_shutdown(struct master *m, struct master_channel *channel,
                                  const char *message, bool ends);
// These four do nothing while the agent is disconnected.
void master_agent_send(struct agent *a, Meseta__Link__ToAgent *message);
void master_agent_send_shutdown_framework(struct agent *a, const char *framework_id);
void master_agent_send_framework_info(struct agent *a, const struct framework *f);
void master_agent_send_kill(struct agent *a, const char *framework_id, const char *task_id,
                            Mesos__V1__KillPolicy *policy /* or NULL */);
Meseta__Link__ToAgent *master_make_to_agent(struct arena *arena, Meseta__Link__ToAgent__Type type);

// ---- framework_owners.c ----
// The Unix account of the member whose framework this is. NULL: it is no member's.
const char *master_member_user(const struct master *m, const Mesos__V1__FrameworkInfo *info);
void master_spell_framework_owner(char *ending); // makes a user's name fit for an id, in place
// Whether it is a member's framework with an id from before she was one.
bool master_framework_has_former_id(const struct framework *f);
// These two set `privilege`: at a launch, and before an agent's report is merged.
void master_framework_note_task(struct framework *f, const Mesos__V1__TaskInfo *task);
void master_framework_note_report(struct framework *f,
                                  const Meseta__Link__FrameworkOnAgent *on_agent);
// Whether it is in the name of a member who may not subscribe it.
bool master_framework_shuts_out_member(const struct framework *f);
// `info` is a member's, with an id and with her own user. Returns -EACCES or -EAGAIN.
int master_check_framework_is_hers(const struct master *m, const Mesos__V1__FrameworkInfo *info,
                                   struct error *err);
// Gives the framework the principal and user of an authorized subscriber, as far as they may
// change.
void master_framework_take_account(struct framework *f, const Mesos__V1__FrameworkInfo *info);

// ---- frameworks.c ----
struct framework *master_framework_add(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                       const char *const *suppressed, size_t suppressed_count,
                                       bool recovered);
// Stops offers to the framework and takes back those that it holds.
void master_framework_deactivate(struct framework *f);
// Detaches the framework from its event stream, if it has one, and closes the stream.
void master_framework_close_stream(struct framework *f);
// The same, and the scheduler gets time to return, whatever its failover timeout.
void master_framework_cut(struct framework *f);
void master_framework_free(struct framework *f);
// Only stores a copy; master_framework_update also tells the allocator.
void master_framework_set_info(struct framework *f, const Mesos__V1__FrameworkInfo *info,
                               const char *const *suppressed, size_t suppressed_count);
int master_framework_check_info(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                struct error *err);
// Compiles the offer constraints of a SUBSCRIBE or UPDATE_FRAMEWORK; NULL if there are none.
// Returns -EINVAL with Mesos' texts.
struct constraints;
int master_framework_read_constraints(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                      const Mesos__V1__Scheduler__OfferConstraints *message,
                                      struct constraints **ret_constraints, struct error *err);
// Applies the constraints and takes ownership of them.
void master_framework_set_constraints(struct framework *f,
                                      const Mesos__V1__Scheduler__OfferConstraints *message,
                                      struct constraints *constraints);
int master_framework_check_suppressed(const Mesos__V1__FrameworkInfo *info, size_t count,
                                      char **roles, struct arena *arena, struct error *err);
int master_framework_check_update(const struct framework *f, const Mesos__V1__FrameworkInfo *info,
                                  struct error *err);
void master_framework_update(struct framework *f, const Mesos__V1__FrameworkInfo *info,
                             const char *const *suppressed, size_t suppressed_count);
// Sends the FrameworkInfo to each agent that runs something of the framework.
void master_framework_tell_agents(struct framework *f);
// Returns "a, b", cut off at about the size of an error text.
const char *master_join_texts(struct arena *arena, const char *const *texts, size_t count);

// ---- teardown.c ----
// On a teardown or the failover timeout. Returns `status`, or 0 if `waiter` gets it later.
int master_framework_remove(struct framework *f, void *waiter, int status);
void master_clearing_turn(struct timer *timer, struct instant now); // timer callback
// Whether the framework was removed. An agent may still report its tasks long afterwards.
bool master_framework_is_removed(const struct master *m, const char *id);

// ---- orders.c, order_book.c: kills, shutdowns and teardowns, until they are carried out ----
// These three send an order and keep it. They return an HTTP status, or 0 if `waiter` gets it once
// the order is durable. `t` is NULL if no registered agent has the task.
int master_order_kill(struct framework *f, const struct task *t,
                      const Mesos__V1__Scheduler__Call__Kill *call, void *waiter,
                      struct error *err);
int master_order_shutdown(struct framework *f, const Mesos__V1__Scheduler__Call__Shutdown *call,
                          void *waiter, struct error *err);
int master_order_teardown(struct framework *f, void *waiter, int status);
// Returns 503 if the teardown needs the registry and that has no room for it, otherwise 0.
int master_check_teardown(const struct framework *f, struct error *err);
// For a returning agent that reports a removed framework. master_orders_deliver() sends it.
void master_order_teardown_on(struct agent *a, const char *framework_id);
// Sends a returning agent its orders, once its report is merged.
void master_orders_deliver(struct agent *a);
// Call it when the agent disconnects or is removed, while it still has its tasks.
void master_orders_lose_agent(struct agent *a);
// These four end orders: the agent has reported the effect, or the id names a new task.
bool master_orders_await_teardown(struct master *m, const char *agent_id); // of any framework
void master_orders_task_ended(const struct task *t);
void master_orders_executor_ended(const struct executor *e);
void master_orders_take_receipt(struct agent *a, const char *framework_id);
void master_orders_task_launched(const struct task *t);
// Call it when an agent that was away is forgotten.
void master_orders_review_soon(struct master *m);
void master_orders_review(struct timer *timer, struct instant now); // timer callback
int master_order_load(struct master *m, const char *number_text, ProtobufCMessage *message,
                      struct error *err);
void master_orders_init(struct master *m);
void master_orders_free(struct master *m);

// ---- descriptions.c: the parts of a description that many agents share ----
// Only the resources (in `info`), the version and the capabilities are set.
const Meseta__Link__AgentDescription *master_description_parts(const struct shared_description *d);
struct shared_description *master_description_hold(
    struct master *m, const Meseta__Link__AgentDescription *description);
void master_description_drop(struct master *m, struct shared_description *d); // NULL is fine

// ---- agents.c ----
// Takes ownership of `total`.
struct agent *master_agent_add(struct master *m, const Meseta__Link__AgentDescription *description,
                               const char *id, struct resources *total);
void master_agent_describe(struct agent *a, const Meseta__Link__AgentDescription *description);
// Computes an agent's total: its --resources with the checkpointed reservations and volumes
// applied. Returns -EINVAL if they do not match.
int master_agent_read_total(const Meseta__Link__AgentDescription *description,
                            Mesos__V1__Resource *const *checkpointed, size_t count,
                            struct resources **ret_total, struct error *err);
// Takes ownership of `total`.
void master_agent_set_total(struct agent *a, struct resources *total);
// Takes the agent's list of broken parts, which may be NULL.
void master_agent_withhold(struct agent *a, const char *parts);
void master_agent_connect(struct agent *a, struct master_channel *channel,
                          const Meseta__Link__AgentDescription *description);
// `text` is NULL if the agent can start tasks. `cause` is 0 if it has given none.
void master_agent_set_obstacle(struct agent *a, unsigned cause, const char *text);
// Disconnects an agent that is about to return on another link. It keeps all its tasks.
void master_agent_detach(struct agent *a);
enum agent_removal {
    AGENT_UNREACHABLE, // it is in m->unreachable; its tasks become unreachable
    AGENT_GONE,        // marked gone: its tasks are GONE_BY_OPERATOR; it must exit
    AGENT_DOWN,        // its machine is down: its tasks are lost; it must forget its id
    AGENT_LEFT,        // it unregistered or was replaced: its tasks are lost
};
#define AGENT_REPLACED_TEXT "a new agent registered at the same address"
#define AGENT_DOWN_TEXT "Operator initiated 'Machine DOWN'"
// Removes and frees the agent. Frameworks without PARTITION_AWARE always get TASK_LOST.
void master_agent_remove(struct agent *a, enum agent_removal how, const char *message,
                         int64_t since_ns);
void master_note_removed(struct master *m, const char *agent_id); // for reconciliations
void master_agent_rescind_offers(struct agent *a);
// Rescinds the agent's offers and stops new ones.
void master_agent_deactivate(struct agent *a);
// Resumes offers, unless the agent is disconnected, deactivated or unable to start tasks.
void master_agent_activate(struct agent *a);
void master_agent_free(struct agent *a);
// Updates the `used` sums of the agent and the framework. The allocator is not told.
void master_agent_use_add(struct agent_use *use, const struct resources *amount);
void master_agent_use_remove(struct agent_use *use, const struct resources *amount);
// Counts one more, or one less, task or executor of the framework on the agent, even if it has no
// resources.
struct agent_use *master_agent_hold(struct agent *a, struct framework *f);
void master_agent_unhold(struct agent_use *use);
void master_send_registered(struct agent *a, bool again);
struct executor *master_agent_find_executor(const struct agent *a, const struct framework *f,
                                            const char *executor_id);
// Also compares the instance numbers, unless one of them is 0 (unknown).
struct executor *master_agent_find_instance(const struct agent *a, const struct framework *f,
                                            const char *executor_id, uint64_t instance);
struct executor *master_executor_add(struct agent *a, struct framework *f,
                                     const Mesos__V1__ExecutorInfo *info, uint64_t instance,
                                     struct resources *resources);
// Draws a nonzero instance number for a new executor.
uint64_t master_make_instance(struct master *m);
void master_executor_remove(struct executor *e, bool recover);

// ---- absent.c ----
// The agent is given up after `timeout_ns`. With -1 it shares the recovery timeout.
void master_recovered_add(struct master *m, const Mesos__V1__AgentInfo *info, int64_t timeout_ns);
void master_recovered_remove(struct master *m, const char *id);
void master_unreachable_add(struct master *m, const char *id,
                            const Meseta__Registry__Unreachable *entry);
// Also frees the records of the agent's tasks.
void master_unreachable_remove(struct master *m, const char *id);
// Ends the agent's tasks as `how` says, AGENT_GONE or another, and tells their frameworks.
// The framework was told that this task is unreachable. It is then also told of the task's end.
void master_unreachable_note_asked(struct unreachable_agent *u, const struct framework *f,
                                   const char *task_id);
void master_unreachable_end_tasks(struct master *m, struct unreachable_agent *u,
                                  enum agent_removal how, const char *reason);
// Forgets an unreachable agent that will not return, and reports its tasks as lost. Its
// reregistration must not be pending.
void master_unreachable_give_up(struct master *m, struct unreachable_agent *u, bool is_replaced);
// Gives up the agents that are away and had the address of this new agent.
void master_absent_replace(const struct agent *a);
// Whether a new agent has registered at the address of this recovered one.
bool master_recovered_is_replaced(const struct recovered_agent *r);
void master_unreachable_free(struct unreachable_agent *u);
void master_gone_add(struct master *m, const char *id, int64_t since_ns);
// Timer callback: forgets unreachable and gone agents that are too old or too many.
void master_forget_agents(struct timer *timer, struct instant now);

// ---- admission_check.c ----
int master_check_description(const struct master *m, const char *principal,
                             const Meseta__Link__AgentDescription *description,
                             Mesos__V1__Resource *const *checkpointed, size_t checkpointed_count,
                             struct resources **ret_total, struct error *err);
// Adds the revocable resources in use to `total`. A returning agent does not report oversubscribed
// resources until it sends its next estimate.
void master_agent_add_revocable(struct master *m, const Meseta__Link__ToMaster__Reregister *message,
                                struct resources *total);
// Checks that a returning agent's tasks and executors fit into `total`, which includes the above.
int master_check_tasks(struct master *m, Meseta__Link__ToMaster__Reregister *message,
                       const struct resources *total, struct error *err);

// ---- admission.c: registration, reregistration, the registry ----
void master_agent_register(struct master *m, struct master_channel *channel,
                           Meseta__Link__ToMaster__Register *message);
void master_agent_reregister(struct master *m, struct master_channel *channel,
                             Meseta__Link__ToMaster *message);
void master_agent_mark_unreachable(struct agent *a, const char *message);
void master_admission_forget_channel(struct master_channel *channel);
// Marks a recovered agent unreachable, one that never reregistered with this master.
void master_recovered_mark_unreachable(struct recovered_agent *r, const char *reason);
void master_registry_forget_agent(struct master *m, const char *id);
// Writes the agent's entry again, without waiting. Returns false if another write is pending.
bool master_registry_renew_agent(const struct agent *a);
// Fills in the batch that marks an agent gone. Returns the number of items.
size_t master_registry_gone_items(struct master *m, const char *id, int64_t since_ns,
                                  struct master_item ret_items[4]);

// ---- weights.c, quota.c ----
int master_weight_load(struct master *m, const Mesos__V1__WeightInfo *info, struct error *err);
// Called after the registry was read. Returns -E2BIG if --weights is too large to store.
int master_weights_recovered(struct master *m, struct error *err);
int master_quota_load(struct master *m, const Mesos__V1__Quota__QuotaConfig *config,
                      struct error *err);
void master_quotas_free(struct master *m);
bool master_role_is_allowed(const struct master *m, const char *role); // by --roles

// ---- maintenance.c, inverse.c ----
struct maintenance *master_maintenance_new(void);
void master_maintenance_free(struct maintenance *maintenance);
int master_schedule_load(struct master *m, const Mesos__V1__Maintenance__Schedule *schedule,
                         struct error *err);
int master_packed_schedule_load(struct master *m, const Meseta__Registry__PackedSchedule *packed,
                                struct error *err);
int master_machine_load(struct master *m, const Mesos__V1__MachineInfo *info, struct error *err);
// The machine in the schedule, or NULL. Either text may be NULL.
const struct machine *master_find_machine(struct master *m, const char *hostname, const char *pid);
bool master_machine_is_down(struct master *m, const Meseta__Link__AgentDescription *description);
// If the agent's tasks prove that its machine has been brought up since the registry was written,
// begins to make the machine DRAINING, and returns true.
bool master_machine_outlive_down(struct master *m,
                                 const Meseta__Link__ToMaster__Reregister *message);
bool master_unreachable_is_down(struct master *m, const struct unreachable_agent *u);
// Whether the description has another host name or IP address than the agent.
bool master_agent_is_elsewhere(const struct agent *a,
                               const Meseta__Link__AgentDescription *description);
// Looks the agent up in the schedule after a (re)registration; its address may have changed.
void master_agent_enter_maintenance(struct agent *a);
// Rescinds the agent's inverse offers and forgets the answers. New ones follow if `is_unavailable`.
void master_inverse_reset(struct agent *a, bool is_unavailable);
void master_inverse_rescind(struct agent *a);            // keeps the answers
void master_inverse_free(struct agent *a);               // sends no event
void master_inverse_forget_filters(struct framework *f); // it will be asked again
// Drops the inverse offers and filters of a framework that disconnected or was removed.
void master_inverse_forget_framework(struct framework *f, bool is_removed);
void master_inverse_turn(struct timer *timer, struct instant now); // timer callback
void master_call_answer_inverse_offers(struct framework *f, Mesos__V1__OfferID *const *ids,
                                       size_t count, const Mesos__V1__Filters *filters,
                                       bool accepts);

// ---- operator.c: agents that an operator takes out of service ----
void master_deactivation_load(struct master *m, const char *agent_id,
                              const Meseta__Registry__Deactivation *message);
const char *master_deactivation_key(struct master *m, const char *agent_id);
void master_deactivation_drop(struct master *m, const char *agent_id); // in memory only
void master_deactivations_free(struct master *m);
// Answers a call that waited for the registry. `waiter` may be NULL.
void master_answer(struct master *m, void *waiter, int status, const char *text);
void master_name_refusal(struct master *m, void *waiter, unsigned code, const char *roles);
// Sends the drain request again to a returning agent.
void master_agent_resume_drain(struct agent *a);
// Finishes a drain if nothing is left on the agent. Call it when a task or operation ends.
void master_agent_check_drained(struct agent *a);

// ---- removal.c: the queue of agents to be marked unreachable ----
// `reason` must be a string constant.
void master_removal_schedule(struct master *m, const char *agent_id, const char *reason);
// Takes the agent out of the queue. `why` is logged after "because".
void master_removal_cancel(struct master *m, const char *agent_id, const char *why);
void master_removal_free_all(struct master *m);
void master_removal_turn(struct timer *timer, struct instant now);     // timer callback
void master_recovery_is_over(struct timer *timer, struct instant now); // timer callback

// ---- reregister.c: the tasks and executors that a returning agent reports ----
// For an agent that has just been added to m->agents.
void master_agent_take_over(struct agent *a, Meseta__Link__ToMaster__Reregister *message,
                            bool was_unreachable, bool was_recovered);
// The instance number of the executor at `index`, or 0 if it is unknown.
uint64_t master_named_instance(const Meseta__Link__FrameworkOnAgent *on_agent, size_t index);
// Reports the end of each task that an unreachable agent returns without.
void master_unreachable_report_missing(struct master *m,
                                       Meseta__Link__ToMaster__Reregister *message);
// For an agent that stayed in m->agents while it was disconnected.
void master_agent_return(struct agent *a, Meseta__Link__ToMaster__Reregister *message);

// ---- tasks.c ----
// Copies what it needs of `task` and `details` (see model/task_details.h). Takes ownership of
// `resources`.
struct task *master_task_add(struct agent *a, struct framework *f, const Mesos__V1__Task *task,
                             ProtobufCBinaryData details, struct resources *resources);
// Records the status. If the task has ended, its resources go back to the allocator.
void master_task_update(struct task *t, const Mesos__V1__TaskStatus *status,
                        Mesos__V1__TaskState latest);
void master_task_finish(struct task *t);           // moves it to the completed tasks
void master_task_make_unreachable(struct task *t); // moves it to the unreachable tasks
void master_task_free(struct task *t);
void master_task_report_end(const struct task *t, const char *hostname); // see ops->task_ended
bool master_task_state_counts(Mesos__V1__TaskState state); // whether it holds resources
// In a secure cluster: whether the task is another agent's, so that `a` has no say about it.
bool master_task_is_foreign(const struct agent *a, const struct framework *f, const char *task_id);
void master_agent_status_update(struct agent *a, Meseta__Link__ToMaster__StatusUpdate *message);
void master_call_acknowledge(struct framework *f, Mesos__V1__Scheduler__Call__Acknowledge *call);
// Copies health, check status and container status from the task's latest status.
void master_task_copy_condition(const struct task *t, struct arena *arena,
                                Mesos__V1__TaskStatus *status);
// Counts a task that ended in `state`. `status` may be an earlier update.
void master_count_task_end(struct master *m, const Mesos__V1__TaskStatus *status,
                           Mesos__V1__TaskState state);
struct packed *master_pack(const ProtobufCMessage *message);
// Decodes what master_pack() encoded.
ProtobufCMessage *master_unpack(const ProtobufCMessageDescriptor *descriptor,
                                const struct packed *packed, struct arena *arena);

// ---- offers.c ----
void master_offers_send(struct master *m); // after the allocator's round
void master_offer_arrived(void *ctx, const char *framework_id, const char *role,
                          const char *agent_id, const struct resources *offered);
struct offer *master_offer(const struct master *m, const char *id);
// Removes the offer and returns its resources to the allocator. refuse_ns < 0 sets no filter.
void master_offer_discard(struct offer *o, int64_t refuse_ns);
void master_offer_rescind(struct offer *o);
void master_offer_remove(struct offer *o); // its resources stay allocated to the framework
Mesos__V1__URL *master_agent_url(struct arena *arena, const struct agent *a);
int64_t master_filters_refuse_ns(const Mesos__V1__Filters *filters);

// ---- accept.c ----
// Returns the HTTP status. The offers are used up in every case.
int master_call_accept(struct framework *f, Mesos__V1__Scheduler__Call__Accept *call,
                       struct error *err);
// The state of an ACCEPT while its operations run. All resources are allocated to `role`.
struct accepting {
    struct framework *framework;
    struct agent *agent;
    const char *role;
    struct resources *remaining;
    struct resources *resized; // resized volumes; later operations cannot use them
    bool has_converted;        // an operation has changed resources
    struct resources *shared;  // shared volumes; any number of tasks may use them
    size_t launch_count;       // messages to the agent, each with the FrameworkInfo
    size_t secrets_size;       // of the stored secrets in these messages
};
// Returns why the agent's link cannot take one more launch from this ACCEPT, or NULL.
const char *master_check_link_room(const struct accepting *c);
// Subtracts from the remaining resources. Any number of tasks may use a shared volume. Each holds
// its own copy, so more copies are allocated than were offered if necessary.
void master_take_consumed(struct accepting *c, const struct resources *consumed);
// Reports and counts the end of a task that was never launched.
void master_refuse_task(struct framework *f, const Mesos__V1__TaskInfo *task,
                        Mesos__V1__TaskState state, int reason, const char *text);
// Builds a Task from a TaskInfo. The Task points into `info`.
Mesos__V1__Task *master_make_task(struct arena *arena, struct framework *f,
                                  const Mesos__V1__TaskInfo *info);

// ---- launch_group.c ----
// Launches all tasks of the group or none, and subtracts their resources from `c->remaining`.
void master_launch_group(struct accepting *c, Mesos__V1__Offer__Operation__LaunchGroup *operation);

// ---- operate.c ----
bool master_agent_can(const struct agent *a, Mesos__V1__AgentInfo__Capability__Type type);
// Runs any operation except LAUNCH and LAUNCH_GROUP. Modifies `operation`.
void master_operate_accepted(struct accepting *c, Mesos__V1__Offer__Operation *operation);

// ---- operations.c ----
// Records the operation and sends it to the agent. `f` is NULL for an operator's operation.
// `waiter` is answered when the agent reports the result; it may be NULL.
void master_operation_begin(struct agent *a, struct framework *f, Mesos__V1__Offer__Operation *info,
                            void *waiter);
// Answers the call that waits for the operation, if there is one, with 503.
void master_operation_refuse_call(struct operation *o);
// Rejects an operation with OPERATION_ERROR.
void master_operation_drop(struct framework *f, const Mesos__V1__Offer__Operation *operation,
                           unsigned cause, const char *text);
// Reports `state` for each operation on the agent that has an id. The records stay.
void master_operations_tell(struct agent *a, Mesos__V1__OperationState state, const char *text);
void master_operations_remove(struct agent *a);
void master_operations_give_up(struct agent *a);    // the same, but logs unfinished ones
void master_operations_adopt(struct framework *f);  // the framework was added
void master_operations_orphan(struct framework *f); // the framework was removed
void master_operations_resend(struct framework *f); // a new scheduler has connected
// Adds the operations that a returning agent reports, and asks it about the missing ones.
void master_operations_take_over(struct agent *a, Mesos__V1__Operation *const *messages,
                                 size_t count);
void master_agent_operation_status(struct agent *a,
                                   Meseta__Link__ToMaster__OperationStatus *message);
void master_call_acknowledge_operation(
    struct framework *f, const Mesos__V1__Scheduler__Call__AcknowledgeOperationStatus *call);
void master_call_reconcile_operations(struct framework *f,
                                      const Mesos__V1__Scheduler__Call__ReconcileOperations *call);

// ---- report_size.c ----
size_t master_task_report_size(const char *name, size_t details_size);
// Checks that the agent could still report everything after this launch. `executor` may be NULL.
// On failure *ret_text has the reason, in m->scratch.
int master_check_report_room(struct framework *f, const struct agent *a,
                             Mesos__V1__TaskInfo *const *tasks, size_t count,
                             const Mesos__V1__ExecutorInfo *executor, const char **ret_text);

// ---- validate.c ----
// Looks the offers up and checks that they may be used together. The array is in m->scratch.
int master_validate_offers(struct framework *f, Mesos__V1__OfferID *const *ids, size_t count,
                           struct offer ***ret_offers, struct error *err);
// Checks, in Mesos' order, that a task which needs `wanted` can be launched on `a` from
// `available`. If the task's executor is new, the caller gets its resources in *ret_executor;
// otherwise NULL. On failure *ret_text has the reason, in m->scratch, since it may be too long for
// a struct error.
int master_validate_launch(struct framework *f, struct agent *a, Mesos__V1__TaskInfo *task,
                           struct resources *wanted, const struct resources *available,
                           struct resources **ret_executor, const char **ret_text);

// The same for a task group. *ret_tasks, in m->scratch, has the resources of each task.
int master_validate_group(struct framework *f, struct agent *a,
                          const Mesos__V1__TaskGroupInfo *group, Mesos__V1__ExecutorInfo *executor,
                          const struct resources *available, struct resources ***ret_tasks,
                          struct resources **ret_executor, const char **ret_text);

// Sets the framework id and converts the resources to the new form, so that equivalent infos encode
// to the same bytes.
void master_normalise_executor(struct framework *f, Mesos__V1__ExecutorInfo *info,
                               const struct resources *resources);

// ---- reconcile.c ----
void master_call_reconcile(struct framework *f, const Mesos__V1__Scheduler__Call__Reconcile *call);
struct reconciliation *master_reconciliation_free(struct reconciliation *r); // returns NULL

// ---- troubles.c ----
void master_troubles_take_agents(struct agent *a, const ProtobufCBinaryData *report);
void master_troubles_lose_link(struct agent *a);
// These drop what it has reported.
void master_troubles_forget_agent(struct agent *a);
void master_troubles_forget_framework(struct framework *f);

// ---- agent_owners.c; outside a secure cluster `machine` is NULL, and these do nothing ----
bool master_owner_is_other(const struct master *m, const char *id, const char *machine);
void master_owner_set(struct master *m, const char *id, const char *machine);
void master_owner_forget(struct master *m, const char *id);
void master_owners_free(struct master *m);
// Returns the agent's registry entry with its owner added.
struct master_item master_owner_add(struct master *m, struct master_item item, const char *machine);
// Takes the owner out of such an entry, and returns the size of the rest.
size_t master_owner_load(struct master *m, const char *id, const struct master_item *item);

// ---- generations.c ----
void master_generation_take(struct agent *a, uint64_t generation); // from a PONG
void master_generation_forget(struct master *m, const char *agent_id);
void master_generations_free(struct master *m);
// Returns the agent's registry entry with its generation added. The owner comes after it.
struct master_item master_generation_add(struct master *m, struct master_item item,
                                         const char *agent_id);
// Takes the generation out of such a value, and returns the size of the rest.
size_t master_generation_load(struct master *m, const char *agent_id, const void *value,
                              size_t size);
// These return the id of an agent, or NULL: the agent that has told a later generation than this
// description; the agent that had these volumes last; the other agent that has this agent's now.
const char *master_generation_find_newer(struct master *m,
                                         const Meseta__Link__AgentDescription *description);
const char *master_generation_find_holder(struct master *m, uint64_t volumes_id);
const char *master_generation_find_successor(struct master *m, const char *agent_id);

// ---- duplicates.c ----
// Returns the host name of a registered, recovered or unreachable agent, with its address if that
// is known. The text is in m->scratch.
const char *master_name_agent(struct master *m, const char *id);
// Returns true if the agent must not be admitted now. It is then refused, or made to try again.
bool master_contest_begin(struct master *m, struct master_channel *channel,
                          const Meseta__Link__AgentDescription *description);
void master_contest_take_answer(const struct agent *a, uint64_t number); // of a challenge
void master_contest_raise(const struct contest *contest);                // for a survey
void master_contest_drop(struct master_channel *channel);
// Records what a connected agent holds.
void master_claims_take(struct agent *a, const Meseta__Link__AgentDescription *description);
void master_claims_drop(struct agent *a);
void master_duplicates_free(struct master *m);
