// SPDX-License-Identifier: Apache-2.0
//
// mesos-marathon in the simulated world: the real services core (src/core/marathon) in up to three
// processes that elect a leader, as one more framework of the cluster. Users change apps at random
// and know what they were told; books of its calls say what it may do. Whatever is drawn for it
// comes from a stream of numbers of its own, so that the rest of a world is drawn as without it.

#pragma once

#include "marathon/marathon.h"
#include "sim/sim.h"
#include "wire/json_tree.h"

#define WORK_CALM_RUN "calm"       // the name of the array that is submitted after the faults
#define WORK_SCAVENGER "SCAVENGER" // a variable of the runs that are submitted as such
#define WORK_EXCLUSIVE "EXCLUSIVE" // likewise, of those with the label
#define WORK_EXCLUSIVE_LABEL "'labels':{'slurm.exclusive':'1'}"
#define WORK_JOB "chore"
#define WORK_POD "pair"
#define WORK_COMMAND "work " // followed by the nanoseconds that it takes

enum { SERVICE_HOSTS_MAX = 3, SERVICE_APPS = 6, FRACTIONS = 3, WORK_RESERVATIONS = 2 };

enum { SERVICE_PER_HOST_MAX = 4 }; // with `has_moves`; no app has more instances

// What an app is to be, as far as users change it.
struct app_wish {
    bool is_there;
    unsigned command; // its number
    uint32_t instances;
    unsigned least, over; // index of upgradeStrategy's shares among the fractions
    int64_t changed_at;   // tasks from before are to be replaced (monotonic)
};

struct wishes {
    struct list link; // in the history
    uint64_t number;
    struct app_wish of[SERVICE_APPS];
    // The response to the change that led to them names this version of that app. "": none
    char version[32];
    size_t versioned;
};

// An instance, as a process of the service must believe it to be.
struct belief {
    size_t app;
    char *task_id, *agent_id;
    unsigned command;
    struct instant running_since; // when it was first told so; zero: not yet, or to another process
    bool is_there;                // its task was launched, and has not ended or gone away
    bool is_ready;                // ... runs and serves, as far as was told
    bool is_killed;
    bool is_new;   // this process has launched it, and has not heard it run
    bool was_away; // and came back: the service may have given it up, or not
};

// How many instances there may be while an app is being changed.
struct app_bounds {
    size_t ceiling;
    bool is_scaled;     // since it was settled: then instances may end for no upgrade
    unsigned changes;   // since then; more than 1 if that is not known
    int64_t changed_at; // monotonic: the last of them
};

// A reservation of one host.
struct reserved_host {
    char name[32];      // "": there is no such reservation
    int64_t start, end; // ms since 1970
};

struct service_host {
    struct services *all;
    size_t index;
    struct env *env; // NULL while it is down
    struct election *election;
    struct store *store;   // NULL: the disk
    struct marathon *core; // NULL while it is down
    bool leads, recovered, failed;
    bool is_forgotten; // the master has removed the framework: a new one is to be made
    struct env_hook turn;
    struct timer step;    // the core's, on env
    struct timer start;   // of the process, or its end
    struct list effects;  // struct service_effect: since the core's last write
    struct list batches;  // struct service_batch: what waits for writes
    struct list probes;   // struct service_probe
    struct wishes wishes; // what its core was told last
    struct map beliefs;   // id of an instance -> struct belief
    struct map notices;   // id of an agent -> struct notice
    struct app_bounds bounds[SERVICE_APPS];
    // ---- its connection with the master: service_link.c ----
    struct detector detector;
    struct end *stream, *calls;
    size_t stream_master; // whom the stream goes to
    char stream_id[40];
    bool is_subscribed, wants_link;
    unsigned unanswered;
    struct timer retry; // on env
    // ---- the master's list of tasks: service_tasks.c ----
    struct timer list_timer;                // on env
    struct buf listed_tasks, listed_agents; // JSON; empty: it has not come
    // ---- the master's list of nodes: service_nodes.c ----
    struct timer nodes_timer;    // on env
    struct buf listed_nodes;     // JSON; empty: it has not come
    struct timer presence_timer; // on env
    // ---- what its core has shown last: work_queue.c ----
    struct reserved_host reserved[WORK_RESERVATIONS];
};

struct services {
    struct sim *sim;
    struct prng prng;
    size_t host_count;
    struct service_host hosts[SERVICE_HOSTS_MAX];
    bool is_in_zoo; // its state; else that is on `disk`
    struct disk disk;
    int64_t skew_ns; // of its wall clock
    uint64_t next_token, next_stream;
    double failover_timeout; // seconds
    int64_t haste_ns;        // between two changes of users, at least
    const char *role;
    char framework_id[128]; // the last one that a process was subscribed as; "": none
    bool is_draining, is_gone;
    struct timer act, trouble;
    // ---- what users know: service_users.c ----
    struct list history;    // struct wishes: from the newest that counts on, the oldest first
    uint64_t last_number;   // of wishes
    uint64_t owner;         // process that has read the state last
    uint64_t read_number;   // which wishes that had
    uint64_t taker;         // process that took the state in ZooKeeper over last; 0: none
    unsigned last_command;  // number of one
    struct map deployments; // id -> struct course
    struct map versions;    // "app time" -> struct app_wish; those that users were told
    struct map tasks;       // id -> struct launched_task, of the whole run
    // ---- drains, windows and releases that crash: service_moves.c ----
    bool has_moves;
    struct prng moves_prng;
    struct timer drainer;
    size_t drained; // the agent's index
    // ---- a lost disk: service_restore.c ----
    struct prng restore_prng;
    struct comeback *comeback; // NULL: the state is in ZooKeeper
    // ---- restores during faults: restores.h ----
    struct restores *restores; // NULL: this world has none
    // ---- the releases of a stack: shop.h ----
    struct shop *shop; // NULL: this world has none
    // ---- runs, a job and a pod: work_users.c, work_books.c ----
    bool has_work;
    struct timer work;
    bool has_calm_array;       // it was submitted, in a world with a bad agent
    unsigned last_run;         // its name
    struct map confirmed_runs; // their names
    struct map work_tasks;     // id -> struct work_task
    // ---- runs that compete: service_nodes.c, work_queue.c ----
    struct prng nodes_prng;
    bool has_queue;
    struct map demands; // name of a run -> struct demand
    // ---- scavengers: work_preempt.c ----
    struct map run_tasks; // id -> struct run_task
    struct map preempted; // id of an instance -> how often, since other work last started
    bool has_preempted;
};

extern const double service_fractions[FRACTIONS];

// ---- service_host.c ----
void services_begin(struct sim *sim, bool has_work);
void services_free(struct sim *sim); // harmless where there are none
void services_calm(struct sim *sim); // nothing fails any more
// Ends all that it has, and then for good.
void services_drain(struct sim *sim);
void services_leave(struct sim *sim);
// From time to time while something is waited for.
void services_tidy(struct sim *sim);
void services_forget(struct sim *sim); // ZooKeeper has lost its data
// To be told of each transaction of ZooKeeper.
void services_zoo_changes(struct sim *sim, const struct zoo_txn *txn, uint64_t process);
bool services_are(const struct sim *sim, const char *framework_id);
uint64_t service_draw(struct services *s, uint64_t bound);
bool service_chance(struct services *s, double probability);
int64_t service_spread(struct services *s, int64_t least, int64_t most); // as draw_spread
struct instant service_now(const struct services *s);
void service_host_touch(struct service_host *host);
void service_host_crash(struct service_host *host);
void service_host_give_up(struct service_host *host, const char *why);
// The process that leads and can hear; NULL: none. More than one may believe so.
struct service_host *service_leading(const struct services *s);
// The answer to a user goes out once what was written is durable: `told` is called then.
typedef void service_told_fn(struct service_host *host, uint64_t number);
void service_answer_later(struct service_host *host, service_told_fn *told, uint64_t number);

// ---- outages.c ----
void outages_configure(struct sim *sim);
void outages_play(struct sim *sim);

// ---- pool.c, pool_table.c ----

void pool_configure(struct sim *sim);
void pool_play(struct sim *sim);
void pool_check_table(struct sim *sim, const struct marathon *m);

// ---- service_link.c ----
void service_link_begin(struct service_host *host); // from now on it is tried until it works
void service_link_end(struct service_host *host, bool is_crash);
void service_link_send(struct service_host *host, Mesos__V1__Scheduler__Call__Type type,
                       struct buf *call);

// ---- service_tasks.c ----
void service_tasks_ask(void *ctx, bool is_whole);
void service_tasks_end(struct service_host *host);

// ---- service_nodes.c ----
void service_nodes_ask(void *ctx);
void service_nodes_ask_presence(void *ctx);
void service_nodes_end(struct service_host *host);

// ---- service_restore.c ----
void service_restore_begin(struct services *s);
void service_restore_free(struct services *s);
// Call when all is calm. Returns whether the apps shall come to run as before once more.
bool services_come_back(struct sim *sim);
bool service_has_come_back(const struct services *s); // on a backup, or without a state
bool service_is_on_backup(const struct services *s);
void service_restore_resume(struct service_host *host); // it has read its state
void service_restore_check_write(struct service_host *host, const char *key);
// These three are for a service that has come back.
void service_restore_launch(struct service_host *host, const char *task_id);
void service_restore_kill(struct service_host *host, const char *task_id);
void service_restore_tidy(struct service_host *host); // ends the unlisted tasks

// ---- service_users.c ----
void users_init(struct services *s);
void users_free(struct services *s);
void users_act(struct timer *timer, struct instant now);
// A process has read the state: all that counts must be in it.
void users_look_at_read(struct service_host *host);
void users_forget(struct services *s);
void users_begin_with(struct services *s, const struct wishes *wishes); // and forget all others
bool users_are_done(const struct services *s);  // nothing is torn, or is to be ended
size_t service_app_of(const char *instance_id); // SERVICE_APPS: none
const char *service_app_id(size_t app);
bool service_app_has_check(size_t app);
bool service_app_is_patient(size_t app); // it has an unreachableStrategy
// A GET that has to work; in the scratch arena.
const struct json_tree *service_get(struct service_host *host, const char *path, const char *query);

// ---- service_books.c: what the service does, as its calls say it ----
void service_books_begin(struct service_host *host); // of a new process that has read its state
void service_books_free(struct service_host *host);
void service_books_clear(struct service_host *host); // the framework's tasks are gone
void service_books_call(struct service_host *host, const Mesos__V1__Scheduler__Call *call);
void service_books_sent(struct service_host *host, const Mesos__V1__Scheduler__Call *call);
void service_books_update(struct service_host *host, const Mesos__V1__TaskStatus *status);
void service_books_silence(struct service_host *host,
                           const Mesos__V1__Scheduler__Event__SilentAgents *list);
void service_books_change(struct service_host *host, const struct wishes *before);
void service_books_free_tasks(struct services *s);
// What runs on the agents is as users want it, or what lacks. NULL: all is well.
const char *services_lack(struct sim *sim);
const char *services_lack_drain(struct sim *sim);

// ---- service_moves.c ----
void service_moves_begin(struct services *s);
void service_moves_clear(struct service_host *host);
bool service_release_crashes(const struct sim *sim, const char *command); // soon after its start
void service_moves_offers(struct service_host *host,
                          const Mesos__V1__Scheduler__Event__Offers *all);
// Returns whether a task that starts now, and lasts so long, meets the window in the last offer.
bool service_moves_meets_window(struct service_host *host, const char *agent_id, int64_t length_ms);
void service_moves_launch(struct service_host *host, const struct belief *belief);
void service_moves_kill(struct service_host *host, const struct belief *killed);

// ---- work_queue.c ----
void work_queue_free(struct services *s);
void work_queue_read(struct service_host *host); // its reservations
void work_queue_act(struct service_host *host);
// Appends the members of the run with that name: its `run`, and perhaps more.
void work_queue_put_run(struct service_host *host, unsigned name, struct buf *body);
// After the faults, returns whether the waiting run cannot start, whatever the service does.
bool work_queue_is_hopeless(struct service_host *host, const struct json_tree *run);
void work_queue_check_launch(struct service_host *host, const Mesos__V1__TaskInfo *info);

// ---- work_preempt.c ----
void work_preempt_free(struct services *s);
void work_preempt_call(struct service_host *host, const Mesos__V1__Scheduler__Call *call);
void work_preempt_update(struct services *s, const Mesos__V1__TaskStatus *status);
void work_preempt_excuse(struct services *s, int64_t run); // a user acts on it; 0: on all

// ---- work_users.c ----
// Returns the status. `body` is JSON with single quotes. Only 2xx and `refusal` may come.
int work_ask(struct service_host *host, const char *method, const char *path, const char *body,
             int refusal);
void work_act(struct timer *timer, struct instant now);
// The pod runs as it is defined, and all runs have ended. Else returns what lacks.
const char *work_lack(struct service_host *host);
// No confirmed run is missing, and no element is COMPLETED without cause.
void work_check_history(struct service_host *host);

// ---- work_books.c ----
bool work_has_task(const char *task_id); // it is a run's, the job's or the pod's
const char *work_variable(const Mesos__V1__TaskInfo *info, const char *name); // NULL: none
// Returns whether the world has an agent on which every run and job fails. It is the last one.
bool work_has_bad_agent(const struct sim *sim);
bool work_fails_on(const struct agent_host *a, const char *task_id);
void work_books_free(struct services *s);
void work_books_launch(struct services *s, const Mesos__V1__TaskInfo *info); // the core wants it
void work_books_sent(struct service_host *host, const Mesos__V1__TaskInfo *info);
void work_books_update(struct services *s, const Mesos__V1__TaskStatus *status);
// Does what `mesos status` advises for jobs that wait for an agent that will never return.
void work_books_remove_lost_agents(struct services *s);
void work_books_begin_command(struct services *s, const char *task_id); // on an agent
bool work_books_has_finished(const struct services *s, const char *task_id);
// Counts the pod's running tasks. Returns the id of one with another command, or NULL.
const char *work_books_count_pod(struct services *s, const char *command, size_t *ret_running);
