// SPDX-License-Identifier: Apache-2.0
//
// What the files of the simulator tell each other. One `struct sim` is one world, drawn from one
// seed. Nothing in it asks the machine for anything: time is sim->now, chance is sim->prng, and all
// that happens is a timer in sim->timers.
//
// Hosts are numbered: the masters' come first, then ZooKeeper's servers, the agents', the
// frameworks'.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/agent.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/list.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/prng.h"
#include "base/timer.h"
#include "base/uuid.h"
#include "env/env.h"
#include "master/master.h"
#include "model/resources.h"
#include "sim/marks.h"
#include "sim/net.h"
#include "sim/promises.h"
#include "sim/registry.h"
#include "sim/zoo.h"
#include "wire/wire.h"

enum { QUOTA_ROLES = 2, QUOTA_NAMES = 2 };
extern const char *const quota_roles[QUOTA_ROLES];
extern const char *const quota_names[QUOTA_NAMES];

enum { MASTERS_MAX = 5, AGENTS_MAX = 5, FRAMEWORKS_MAX = 4, HOST_ZOO = MASTERS_MAX };

#define NS_PER_MIN (60 * NS_PER_S)

// What the seed decides about a world before it begins.
struct config {
    bool has_scavengers; // see work_preempt.c
    size_t master_count, agent_count, framework_count;
    bool has_operations; // on resources
    bool has_zoo; // else a group, or one master that leads at once and has its registry on a disk
    bool has_group;
    int64_t session_timeout_ns; // with ZooKeeper
    int64_t zoo_lag_ns;         // of its servers behind their leader, at most, when all is well
    int64_t trouble_ns;         // length of the first phase
    int64_t ping_timeout_ns;
    size_t max_ping_timeouts;
    int64_t silence_timeout_ns; // --agent_silence_timeout; 0: none
    bool is_pool;               // see pool.c
    bool is_scripted;           // a scene, and not service_users.c, makes the service's work
    bool has_restores;          // see restores.h
    bool has_stack;             // see shop.h
    bool has_sound_containers;  // they fail only by a fault of faults.c
    int64_t reregister_timeout_ns, offer_timeout_ns, allocation_interval_ns;
    int64_t recovery_timeout_ns; // how long executors wait for their agent
    size_t max_completed_frameworks, max_completed_tasks, max_unreachable_tasks;
    int64_t delay_ns; // of the network, one way; the least
    int64_t disk_ns;  // until a batch is durable, at most, when the disk is well
    size_t text_max;  // bytes that texts may be longer than they need; 0: they are short
    bool has_extreme_times;
    // Who knows the rules (sim->acls); else there are none.
    enum { ACLS_NOWHERE, ACLS_AT_MASTERS, ACLS_AT_AGENTS } acls;
    bool is_large;         // thousands of tasks, none of which is ever forgotten
    unsigned faults;       // bits of enum fault that happen in this world
    int64_t fault_mean_ns; // between two of them
};

struct disk_ops {
    const char *name; // in traces
    // An entry is durable from now on; NULL deletes. May be NULL.
    void (*changes)(struct sim *sim, const char *key, const void *value, size_t size);
    void (*applied)(struct sim *sim, uint64_t token); // the batch of that number is durable
};

// What was written and is not durable yet.
struct disk {
    struct sim *sim;
    const struct disk_ops *ops;
    struct map durable; // key -> struct disk_value
    struct list tail;   // struct batch, oldest first
    struct timer timer; // the oldest one's
    int64_t last_due;
    int64_t slow_until;
};

struct election;
struct store;
struct books;
struct room;
struct services;
struct master_group;
struct other_cluster;

struct master_host {
    struct sim *sim;
    size_t index;
    struct master *core; // NULL while it is down
    struct env *env;
    struct election *election;
    struct store *store; // NULL: the disk
    bool leads, recovered, failed;
    bool leads_calmly;   // it was elected when all was well
    size_t call_size;    // of a framework, while its core is called
    uint64_t steps;      // when its core was called last; see tests/sim/steps.h
    struct books *books; // of its reign
    struct timer step;   // the core's, on env
    struct env_hook turn;
    struct timer start;  // of the process, or its end
    struct list doors;   // its ends of connections
    struct map removed;  // ids of frameworks that its core has removed
    struct map promised; // kills and teardowns that may not be durable yet; see promises.h
    struct map owed;     // those that the agent which is being admitted has yet to get
    struct list writes;  // that its store was asked for
    struct list waiters; // calls of operators
    struct cluster_claim claim;
};

// Where the leading master is, as agents and frameworks find out.
struct detector {
    struct sim *sim;
    struct env *env; // NULL: not running
    struct election *election;
    bool knows;
    size_t leader; // index of a master, when it knows one
    size_t host;
    struct timer ask; // for the leader of a group
    void (*on_change)(void *ctx);
    void *ctx;
};

struct agent_host {
    struct sim *sim;
    size_t index;
    struct agent *core; // NULL while it is down
    unsigned generation;
    const char *resources;
    char id[128]; // as the core had it at the last look
    struct detector detector;
    struct end *link;
    size_t link_master; // whom it goes to
    bool has_joined;    // its disk has outlasted a registration; see other_cluster.h
    bool link_is_open;
    int64_t retry_ns;
    struct timer step, retry, start, dropped, disk_watch;
    struct list containers;
    struct map disk;         // key -> struct buf: its checkpoints
    struct list puts, notes; // of this turn; see agent_disk.c
    bool is_armed;           // the next turn in which something is to be done is its last
    bool is_doomed, doom_commits;
    size_t doom_left; // effects that are still done
    struct timer death;
    unsigned boots;
    int64_t down_since;
    int64_t admitted_at; // monotonic: by a master, last
    bool cleans_up;      // the next start is with --recover=cleanup
    bool is_ending;      // an operator stopped it: it starts anew when it has ended
    bool stays_down;
    bool is_hindered;
    size_t attribute_size; // 0: it has none
    bool has_told;         // of the end of a container, in this turn
    int64_t skew_ns;       // of its wall clock
};

// How a framework behaves while there is trouble.
struct manners {
    bool operates, shares;
    bool picky, hoards, partition_aware, multi_role, refinement, custom_executors, checkpoint;
    bool is_patient; // its executors may take their time for ever when they are to end
    const char *role;
    double failover_timeout; // seconds
    size_t live_max;
    int64_t act_ns, ack_ns_max, task_ns_max;
};

struct framework_host {
    struct sim *sim;
    size_t index;
    struct manners manners;
    char *color;        // a label of all its executors
    unsigned life;      // counts ids: after a teardown it begins anew
    char id[96];        // "" while it has none
    char stream_id[40]; // of the stream that is open
    bool is_subscribed;
    struct detector detector;
    struct end *stream, *calls;
    size_t unanswered;  // calls
    size_t teardown_in; // which answer is the TEARDOWN's: 1 is the next one; 0: none
    struct timer act, reconnect;
    struct map tasks;   // id -> struct fw_task, of this life
    size_t live_count;  // of them that are not over
    struct list offers; // struct fw_offer
    struct list acks;   // struct fw_ack that wait for their time
    unsigned next_operation;
    unsigned next_task, finished; // tasks that ran to their end since the world is calm
    bool is_suppressed, is_draining, is_gone;
    bool wants_teardown; // was asked for; until the master has answered
    bool leaves;         // ... and then it does not begin anew
    int64_t last_reconcile, last_revive;
    bool was_explicit; // the last reconciliation
};

// Of a role, in thousandths; 0: none of that name.
struct quota_limit {
    bool is_known; // an operator's call may be under way
    int64_t of[QUOTA_NAMES];
};

struct sim {
    uint64_t seed;
    struct prng prng;
    struct instant now;
    struct timers timers;
    struct arena *scratch; // reset between events
    struct arena *spare;   // for an event that a framework gets; may be NULL
    struct config config;
    struct acls *acls; // by which tasks run as "joe" only; NULL: some run as "root"
    bool calm;         // the second phase
    bool trace;
    uint64_t digest;     // of everything that crossed the wire, and when
    uint64_t events_now; // at this moment
    uint64_t event_count, check_count, process_count;
    struct net net;
    struct disk disk;
    struct zoo zoo;
    struct master_group *group;             // NULL: this world has none
    const struct master_host *group_leader; // that has read the registry last
    struct other_cluster *other;            // NULL: this world has none
    struct registry registry;
    struct promises promises;
    struct master_host masters[MASTERS_MAX];
    unsigned generation; // of masters: counts their starts
    struct agent_host agents[AGENTS_MAX];
    struct framework_host frameworks[FRAMEWORKS_MAX];
    struct ledger *ledger;
    struct map gone;          // ids of agents that an operator was told to be gone
    bool may_forget_gone;     // years went by, as the wall clocks have it
    uint64_t next_volume;     // of operators
    bool is_down[AGENTS_MAX]; // machines, as an operator was told
    uint64_t machine_calls[AGENTS_MAX];
    struct quota_limit limits[QUOTA_ROLES];
    uint64_t quota_calls[QUOTA_ROLES];
    struct timer fault;
    struct list heals;         // faults that end by themselves
    uint64_t *marks;           // by enum mark
    struct services *services; // mesos-marathon's; NULL: this world has none
};

// ---- sim.c: time, chance, trace ----
uint64_t draw(struct sim *sim, uint64_t bound);
bool chance(struct sim *sim, double probability);
// Even, and with even logarithm: small values as likely as large ones.
int64_t draw_between(struct sim *sim, int64_t least, int64_t most);
int64_t draw_spread(struct sim *sim, int64_t least, int64_t most);
void after(struct sim *sim, struct timer *timer, int64_t delay_ns);    // timer->run is set
struct instant sim_skewed_now(const struct sim *sim, int64_t skew_ns); // as such a clock shows it
void sim_run_until(struct sim *sim, int64_t mono);
void sim_digest(struct sim *sim, const void *data, size_t size);
// Prints the seed, the moment and the text, and ends the process.
_Noreturn void sim_fail(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void sim_trace(struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define TRACE(sim, ...)                                                                            \
    do {                                                                                           \
        if ((sim)->trace)                                                                          \
            sim_trace((sim), __VA_ARGS__);                                                         \
    } while (0)
#define REQUIRE(sim, condition, ...)                                                               \
    do {                                                                                           \
        if (!(condition))                                                                          \
            sim_fail((sim), __VA_ARGS__);                                                          \
    } while (0)
static inline void mark(struct sim *sim, enum mark name)
{
    sim->marks[name]++;
}
// ---- extremes.c: in the scratch arena; `stem` is where the text begins ----
char *draw_text(struct sim *sim, const char *stem);
double draw_seconds(struct sim *sim, uint64_t usual_max);
int64_t draw_nanoseconds(struct sim *sim, int64_t least, int64_t most); // usually between these

size_t host_of_master(size_t index);
size_t host_of_agent(const struct sim *sim, size_t index);
size_t host_of_framework(const struct sim *sim, size_t index);

// ---- detector.c ----
// With `on_change` and `ctx` filled in. Without ZooKeeper the leader is known at once.
void detector_start(struct detector *d, struct sim *sim, size_t host);
void detector_end(struct detector *d, bool is_crash); // harmless when not running

// ---- disk.c ----
void disk_init(struct disk *disk, struct sim *sim, const struct disk_ops *ops);
void disk_free(struct disk *disk);
void disk_apply(struct disk *disk, const struct master_item *items, size_t count, uint64_t token);
// Of what is not durable, a part from the front survives.
void disk_crash(struct disk *disk);
void disk_replace(struct disk *disk, const struct master_item *items,
                  size_t count); // after a crash
size_t disk_load(const struct disk *disk, struct arena *arena, struct master_item **ret_items);

// ---- master_host.c ----
void master_host_init(struct sim *sim, size_t index);
void master_host_start(struct master_host *host);
void master_host_crash(struct master_host *host);
void master_host_stop(struct master_host *host); // in good order
void master_host_free(struct master_host *host);
void master_host_teardown(struct master_host *host, const char *framework_id);
// The one that leads and has read the registry; NULL: none, or more than one believes so.
struct master_host *master_leading(const struct sim *sim);

void master_host_touch(struct master_host *host); // something is to be done in this turn
// Around a call of its core; `what` it was.
void master_host_touches(struct master_host *host);
void master_host_touched(struct master_host *host, const char *what);
void master_host_give_up(struct master_host *host, const char *why); // ends with this turn

void master_host_recover(struct master_host *host, const struct master_item *items, size_t count);

// ---- master_group.c ----
void master_group_begin(struct sim *sim);
void master_group_free(struct sim *sim);
void master_group_start(struct master_host *host);
void master_group_end(struct master_host *host);
void master_group_apply(struct master_host *host, const struct master_item *items, size_t count,
                        void (*done)(void *ctx, int result, const struct error *err), void *ctx);
void master_group_acknowledged(struct master_host *host, size_t waiting);

// ---- master_store.c ----
void master_host_apply(void *ctx, const struct master_item *items, size_t count, uint64_t token);
extern const struct disk_ops master_disk_ops;
// The store failed so since ZooKeeper has lost its data in the process's life.
bool registry_was_lost(const struct master_host *host, int result);
void master_host_forget_writes(struct master_host *host);
// Leaves those in `items` that are the core's; returns how many.
size_t master_host_own_items(struct master_item *items, size_t count);

// ---- operator.c ----
void operator_act(struct sim *sim);
void operator_mark_gone(struct sim *sim, const char *agent_id);
// Everything is taken back, as far as it can be now.
void operator_tidy(struct sim *sim);
void operator_answered(struct master_host *host, void *waiter, int status);
void operator_forget(struct master_host *host);
// The registry lost what operators were told to hold.
void operator_forget_answers(struct sim *sim);
void operator_note_write(struct sim *sim, const struct master_item *item);
// The host name of an agent's machine; in the scratch arena.
char *operator_machine(const struct sim *sim, size_t index);

// ---- master_look.c: what the leading core says of itself, for the checks ----
bool master_has_framework(const struct sim *sim, const char *id);
bool master_host_has_framework(const struct master_host *host, const char *id);
bool master_is_settled(const struct sim *sim); // nobody is awaited, nothing is being written
bool master_has_active_agent(const struct sim *sim, const char *id);
size_t master_agent_count(const struct sim *sim);
size_t master_framework_count(const struct sim *sim);
size_t master_timer_count(const struct sim *sim); // without the one that forgets old agents
size_t master_offer_count(const struct sim *sim);
// What it has, as master and agent know it, and operations that are not acknowledged. NULL: that is
// as it must be in the end.
const char *master_lacks_resources(struct sim *sim, const struct agent_host *a);
// What the leading master is told of the machine: nothing, that it is to go down, that it is down.
enum machine_state { MACHINE_UP, MACHINE_DRAINING, MACHINE_DOWN };
enum machine_state master_machine_state(const struct sim *sim, const char *hostname);
size_t master_list_deactivated(const struct sim *sim, struct arena *arena, const char ***ret_ids);
// Frameworks that a master knows and nobody stands for are an operator's to remove.
void master_teardown_strangers(struct sim *sim);
// A master remembers only --max_completed_frameworks, so a delayed SUBSCRIBE may bring an older one
// back. This removes one such framework again.
void master_teardown_forgotten(struct sim *sim);
// "framework/task=STATE" of each task on the agent, ended ones that wait for their acknowledgement
// included; in the arena, sorted.
size_t master_list_tasks(const struct sim *sim, const char *agent_id, struct arena *arena,
                         const char ***ret);
// The lists of /tasks and /slaves. The master's real code writes each entry.
void master_put_tasks(const struct master_host *host, const char *framework_id, struct buf *out);
void master_put_agents(const struct master_host *host, struct buf *out);
bool master_lists_task(const struct master_host *host, const char *framework_id, const char *id);
// GET /slaves?brief=true. It leaves out what the framework `without` uses, unless that is NULL.
void master_put_nodes(const struct master_host *host, const char *without, struct buf *out);
void master_fill_room(const struct master_host *host, struct room *room); // its agents' ids
// Those of the leader that have so many thousandths of unreserved CPUs unused.
size_t master_count_agents_with(const struct sim *sim, int64_t cpus);
void master_count_marks(struct master_host *host);
// What is booked on each agent, for the text of a failure.
void master_put_books(const struct sim *sim, struct buf *out);

// ---- agent_host.c ----
void agent_host_init(struct sim *sim, size_t index);
void agent_host_start(struct agent_host *a);
void agent_host_crash(struct agent_host *a, int64_t down_ns);
void agent_host_stop(struct agent_host *a); // as an operator does
void agent_host_free(struct agent_host *a);
void agent_host_touch(struct agent_host *a);
struct instant agent_host_now(const struct agent_host *a);

// A part of its next turn is lost, and then it is.
void agent_host_kill_in_turn(struct agent_host *a);
void agent_host_leave(struct agent_host *a); // as SIGTERM does: what outlives it goes on
// It can start no task, or it can again.
void agent_host_hinder(struct agent_host *a, bool is_hindered);
// All that it had is removed; it begins anew with an attribute of that size.
void agent_host_replace(struct agent_host *a, size_t attribute_size);
// The machine: nothing outlives that.
void agent_host_reboot(struct agent_host *a, int64_t down_ns);

// ---- agent_disk.c ----
void agent_disk_init(struct agent_host *a);
// A record of what runs or waits; NULL: there is none.
const char *agent_disk_leftover(const struct agent_host *a);
bool agent_disk_has_volume(const struct agent_host *a, const char *volume_id);
void agent_disk_wipe(struct agent_host *a);
void agent_disk_free(struct agent_host *a);
// Asked before each effect: whether the process comes that far.
bool agent_disk_may_act(struct agent_host *a);
void agent_disk_put(struct agent_host *a, const char *key, const ProtobufCMessage *message);
void agent_disk_note_said(struct agent_host *a, const char *framework_id, const char *task_id,
                          Mesos__V1__TaskState state);
void agent_disk_note_acknowledged(struct agent_host *a, const char *framework_id,
                                  const char *task_id, const uint8_t *uuid);
void agent_disk_note_operation(struct agent_host *a,
                               const Meseta__Link__ToAgent__AcknowledgeOperation *message);
bool agent_disk_end_turn(struct agent_host *a); // false: the process was killed in it
size_t agent_disk_load(struct agent_host *a, struct arena *arena, struct agent_record **ret);

// ---- agent_look.c ----
const char *agent_host_id(const struct agent_host *a); // NULL: not registered
// After something that may have made more run there.
void agent_host_check(struct agent_host *a);
// After anything else: now and then.
void agent_host_look(struct agent_host *a);
bool agent_knows_container(const struct agent_host *a, const char *container_id);
// The n-th of those that a new process waits for; NULL: no more.
const char *agent_recovering_container(const struct agent_host *a, size_t n);
bool agent_host_is_registered(const struct agent_host *a);
// A framework with streams of updates there, or NULL; not one that the master has long forgotten.
const char *agent_stream_framework(const struct agent_host *a);
size_t agent_list_tasks(const struct agent_host *a, struct arena *arena, const char ***ret);
struct resources *agent_host_total(const struct agent_host *a);
size_t agent_operation_count(const struct agent_host *a);
// Whether an executor's update of that task counts: it is here and has not ended.
bool agent_awaits_update(const struct agent_host *a, const char *framework_id, const char *task_id,
                         bool in_subscribe);

// ---- container.c, executor.c: containers and what runs in them ----
int containers_launch(struct agent_host *a, const struct container_spec *spec, struct error *err);
int containers_update(struct agent_host *a, const char *container_id, struct error *err);
void containers_destroy(struct agent_host *a, const char *container_id);
void containers_send(struct agent_host *a, void *stream, const Mesos__V1__Executor__Event *event);
void containers_close_stream(struct agent_host *a, void *stream);
// The agent's process is gone: what does not outlive it ends. `is_reboot`: all of them.
void containers_crash(struct agent_host *a, bool is_reboot);
// A new process has read its records: it hears of those that it knows; the others are destroyed.
void containers_recover(struct agent_host *a);
// That the agent was told of their end is durable.
void containers_forget_told(struct agent_host *a);
// One that runs and that the agent does not know, or NULL.
const char *containers_stray(const struct agent_host *a);
bool containers_break_stream(struct agent_host *a);
bool containers_kill_one(struct agent_host *a);

// ---- framework.c ----
void framework_init(struct sim *sim, size_t index);
void framework_free(struct framework_host *f);
void framework_restart(struct framework_host *f); // the scheduler's process
void framework_fail_over(struct framework_host *f);
void framework_stand_still(struct framework_host *f); // it asks, and does not read the answers
bool framework_is_content(const struct framework_host *f);
bool framework_is_drained(const struct framework_host *f);

// ---- faults.c ----
void faults_begin(struct sim *sim);
void faults_end(struct sim *sim); // heals everything
// A host and some others do not hear each other for so long.
void faults_cut_off(struct sim *sim, size_t host, size_t from, size_t count, int64_t length_ns);
extern const char *const fault_names[];
