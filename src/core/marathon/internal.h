// SPDX-License-Identifier: Apache-2.0
//
// Private to the services core. Maps in `struct marathon` own the apps, groups, instances and
// deployments. An instance points to its app, which outlives it.
//
// An instance is a slot that holds one task at a time:
//
//   SCHEDULED ──offer──> PROVISIONED ──> STAGING ──> STARTING ──> RUNNING
//       ^                     │             │            │          │ ^
//       └──── its task ended (a stopping instance is removed) ──────┘ │
//                                              UNREACHABLE <──────────┘
//                                                   │ inactiveAfterSeconds
//                                                   v
//                                               INACTIVE ──> gone (expungeAfterSeconds)

#pragma once

#include "base/arena.h"
#include "base/list.h"
#include "base/map.h"
#include "base/prng.h"
#include "base/uuid.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/spec.h"
#include "marathon/marathon.h"
#include "wire/wire.h"

#define MARATHON_MAGIC UINT32_C(0x4d524148)

enum instance_state {
    INSTANCE_SCHEDULED,
    INSTANCE_PROVISIONED, // the launch was sent
    INSTANCE_STAGING,
    INSTANCE_STARTING,
    INSTANCE_RUNNING,
    INSTANCE_UNREACHABLE,
    INSTANCE_INACTIVE, // unreachable, and replaced
};

enum health { HEALTH_UNKNOWN, HEALTH_GOOD, HEALTH_BAD };

// The results of one health check for one task.
struct check_state {
    struct instance *instance;
    struct timer timer; // for the next probe, if the service runs the check
    bool is_asked;      // a probe is in flight
    bool is_unheard;    // the task predates our start, and has no result yet
    enum health health;
    uint32_t failures; // in a row
    int64_t first_success, last_success, last_failure;
    char *cause; // of the last failure; NULL: not known
};

// Only instances that start during a deployment have to pass the readiness check.
enum readiness { READINESS_NOT_ASKED, READINESS_PENDING, READINESS_SHOWN };

struct reservation; // reservation.h

struct instance {
    char *id; // "shop_web.instance-<uuid>"
    struct app *app;
    struct list in_app;
    enum instance_state state;
    enum health health;         // good when all its checks pass
    bool is_stopping;           // it is removed when its task has ended
    bool is_killing;            // the master was asked to end the task
    bool is_condemned;          // the kill is for failing one of our health checks
    int64_t killed_at;          // ms since 1970: when the master was first asked
    int64_t due_at;             // ms: the task's deadline; 0: its grace period applies
    bool is_unanswered;         // the master has not answered its reconciliation yet
    bool has_check;             // its task's definition has health checks
    bool is_unheard;            // some check has had no result since our start
    struct health_plan *plan;   // the checks of that definition; NULL: none
    struct check_state *checks; // one for each of them
    enum readiness readiness;
    int probe_status;              // of the last readiness response; 0: none
    char *probe_type, *probe_body; // of that response, with `preserveLastResponse`
    uint32_t incarnation;          // counts its tasks; part of the task id
    int64_t version;               // of the definition that its task has (ms)
    int64_t configured_at;         // the app's `configured_at` at the launch
    int64_t staged_at;             // ms since 1970; 0: not yet. So are the next two
    int64_t started_at;
    int64_t unreachable_at;
    int64_t unknown_since;                 // monotonic: the master does not know the task; or 0
    char *agent_id, *host, *region, *zone; // NULL while SCHEDULED
    char *agent_ip; // for probes, if `host` cannot be resolved; NULL: not known, or the same
    size_t port_count;
    int32_t *ports;       // host ports; 0: that port is not mapped
    size_t value_count;   // one per constraint
    char **values;        // the agent's values at the launch; NULL: none
    size_t address_count; // of the container
    char **addresses;
    char *check_result;              // `checkResult` as JSON; NULL: none yet
    struct reservation *reservation; // with its persistent volumes; NULL: none yet
    size_t task_count;               // a pod's containers; 0 for an app, or if SCHEDULED
    struct pod_task *tasks;
    uint32_t position, rank; // for a submitted run: its element, and its place among the nodes
    struct list ranks;       // a ring of that element's instances, in the order of their ranks
    struct timer timer;      // the timeout of the current state
    struct marathon *marathon;
};

enum plan_type { PLAN_NONE, PLAN_STOP, PLAN_START, PLAN_SCALE, PLAN_RESTART };

struct app_version {
    int64_t version; // ms
    char *text;      // as it is stored
};

// Why an offer was not used, in the order of the checks.
enum why {
    WHY_NOT, // it fits
    WHY_ROLE,
    WHY_CONSTRAINT,
    WHY_RESERVATION,
    WHY_MAINTENANCE,
    WHY_CPUS,
    WHY_MEMORY,
    WHY_DISK,
    WHY_GPUS,
    WHY_PORTS,
    WHY_SCARCE,
    WHY_COUNT,
};

// The definition that an app's instances keep until their turn comes (steps.c).
struct former {
    char *text; // as app_store wrote it
    int64_t version, configured_at;
    char *role;
    size_t part; // the current step of a change in steps
    // The rest is parsed when an instance first needs it.
    struct arena *arena;
    Marathon__App *definition;
    char *shown, *stored;
    struct spec spec;
    struct health_plan *health;
};

struct unused_offer;

struct app {
    char *id;
    struct marathon *marathon;
    struct arena *arena; // of the definition and the spec
    Marathon__App *definition;
    char *shown;  // the definition's members as JSON, in the arena
    char *stored; // its stored form, likewise
    struct spec spec;
    struct health_plan *health, *old_health; // the latter caches a former version's checks
    int64_t version;                         // ms since 1970; unique
    int64_t scaled_at;                       // `lastScalingAt`
    int64_t configured_at; // `lastConfigChangeAt`; a task with another one is outdated
    bool is_removed;       // deleted; freed with its last instance
    size_t version_count;
    struct app_version *versions; // the oldest first
    struct list instances;        // those that are SCHEDULED come first
    size_t instance_count;
    size_t stopping_count;       // instances with `is_stopping`
    size_t inactive_count;       // instances that are INACTIVE
    size_t scheduled_count;      // instances that are SCHEDULED
    struct list reservations;    // struct reservation; those without an instance come first
    struct list waiting;         // in marathon->waiting, while instances wait for offers
    uint64_t round;              // the last round of offers that it has seen
    struct list touched;         // in marathon->touched: something changed
    struct changed_app *change;  // the entry of the deployment that changes its definition; or NULL
    struct changed_app *scaling; // the same for a deployment that changes only its number
    enum plan_type plan;         // what `change` does to it; NONE before its step
    bool is_hidden;              // it belongs to a run, and is not in marathon->apps
    struct job_run *job_run;     // that run of a job, until it ends
    struct run *run;             // or that submitted run
    struct former *former;       // NULL: all instances may have the current definition
    struct autoscale *autoscale; // NULL: no autoscaling
    char *failure;               // the last task failure, as JSON; NULL: none
    char *earlier_failures;      // see failures.c; NULL: none
    char *unknown; // the unknown fields of its last request, as a JSON list; NULL: none
    // Back-off.
    int64_t delay_ns;      // before the next launch; 0: none
    int64_t delayed_until; // monotonic
    int64_t last_end;      // monotonic: when a task last ended unasked
    struct timer timer;    // fires when the delay is over
    // The queue.
    int64_t waiting_since;                // ms
    uint64_t offers[WHY_COUNT];           // the offers seen while it waits, by outcome
    uint64_t last_offers[WHY_COUNT];      // the same for the last round only
    int64_t last_unused_at, last_used_at; // ms; 0: never
    size_t unused_count;
    struct unused_offer *unused; // some of the last round's unused offers
    // For an app that runs on every agent (daemon.c). Both are monotonic.
    int64_t owed_since; // since when ended instances wait for their agents; 0: none do
    int64_t lacking_at; // when an agent without an instance last had too little room; 0: never
    // Monotonic: until when it waits for inherited volumes (inherit.c); 0: it has not waited yet.
    int64_t volumes_due_at;
    int64_t crowded_since; // monotonic: since when only its old instances are in the way; or 0
    char *undone; // what the service has undone or held back since the last change; NULL: nothing
};

struct app_group {
    char *id;
    char *dependencies; // a JSON list
    int64_t version;
};

// What a change replaced.
struct past_item {
    char *id;
    char *before; // the stored app, or a group's dependencies; NULL: it did not exist
    bool is_group;
};
struct past {
    int64_t version; // of the change
    size_t count, capacity;
    struct past_item *items;
};

struct plan_action {
    enum plan_type type;
    char *app_id;
    struct changed_app *changed; // NULL: the app had left the deployment when that was loaded
    bool is_pod;
    bool is_done;
    size_t part;       // the finished steps of a change in steps
    int64_t paused_at; // ms; 0: it is not paused
    int64_t begun_at;  // ms: when the action, or its current part, began
    int64_t limit_ms;  // the timeout from `begun_at`; 0: none
    bool is_quiet;     // its app has not changed since the last check
};

struct step {
    struct plan_action *actions;
    size_t count;
    size_t unkept; // actions that are done, but not stored as done
};

// An entry in a deployment's list: an app that the deployment really changes. The entry locks the
// app. A forced change takes the definition, the number or both away from the entry.
struct changed_app {
    char *id;
    struct deployment *deployment;
    bool is_pod;
    bool sets_definition; // it also creates, restarts or removes the app
    bool sets_number;
    char *before;               // as app_store_whole wrote it; NULL: the app did not exist
    struct plan_action *action; // the latest that has begun; NULL: none has
};

struct deployment {
    char id[UUID_TEXT_SIZE];
    int64_t version;
    size_t changed_count;
    struct changed_app *changed;
    size_t held_count; // entries that still set something
    bool is_gated;     // it waits for an app that another deployment has taken
    bool is_stuck;     // its automatic rollback is refused, which has been logged
    bool is_restore;   // it brings apps back from a backup, so no time-out rolls it back
    bool is_old;       // an earlier release has stored it, and it is not converted yet
    size_t step_count;
    struct step *steps;
    size_t current;     // index of the current step
    bool is_return;     // it rolls another deployment back
    const char *reason; // why it failed; NULL: no reason is given
    struct marathon *marathon;
    struct list moved;  // in marathon->moved, after one of its apps was settled
    struct timer timer; // for the end of a pause, or a timeout
};

struct change;

struct marathon {
    uint32_t magic;
    struct marathon_effects effects;
    void *ctx;
    struct arena *arena; // of the options
    struct marathon_options options;
    struct definition_rules rules;
    struct prng prng;
    struct instant now;
    struct timers timers;
    struct map apps;         // id -> struct app
    struct map groups;       // id -> struct app_group; without "/", which always exists
    struct map enforcing;    // see definition_rules
    struct map instances;    // id -> struct instance
    struct map deployments;  // id -> struct deployment
    struct map reservations; // id -> struct reservation
    struct map freed;        // id of a reservation that was given up -> when (freed.c)
    struct map strays;       // id of a reservation that is not stored -> any value: it was logged
    struct map jobs;         // id -> struct job
    struct map run_apps;     // id -> struct app, of runs that are active
    struct runs *runs;       // the submitted runs
    struct map zones;        // name -> struct zone
    struct map subscribers;  // URL -> any value: events are sent there
    int64_t due_at;          // monotonic: when a job's timer last fired
    size_t due_count;        // how many fired at that moment
    size_t freeing_count;    // reservations that wait to be freed
    bool may_have_other_roles;
    bool has_unheard_roles; // the roles changed while there was no subscription
    char *roles;            // as last sent to the master, one per line; NULL: not yet
    bool asks_no_feedback;  // an agent has refused operation feedback
    char *reserver;         // the framework id in reservation labels; NULL: none yet
    struct map unwritten;   // key -> any value: to be written at the end of the step
    struct list waiting;    // apps with instances that wait for offers
    struct list touched;
    struct list later; // apps that count as touched in the next step
    size_t add_room;   // how many more instances this step may create
    struct list moved; // deployments to advance, once for all their apps
    size_t past_count;
    struct past *past;      // the oldest first
    struct map past_groups; // the groups that the newest entry of `past` has recorded
    bool is_recovered;      // the stored state has been loaded
    int64_t last_version;
    char *framework_id;              // "" while there is none
    char *region;                    // the master's; NULL: it has none
    struct inheritance *inheritance; // NULL: no framework was taken over
    struct names *names;             // NULL: DNS is off
    bool holds_launches;
    bool is_subscribed;
    bool is_suppressed;
    bool wants_revival; // something new is to be placed
    int64_t revived_at;
    struct timer revive_timer;
    struct timer reconcile_timer;
    struct timer ask_timer; // reconciles the unanswered instances again
    int64_t ask_pause_ns;
    struct timer look_timer; // for the next query about other roles' guarantees
    bool is_looking;         // that query is in flight
    bool was_short;          // the last query found too little room for them
    struct list offers;      // struct offer: to be used, or declined, at the end of the step
    struct list new_offers;  // offers that arrived during the current round
    struct list kept_offers; // offers that wait for more, for a run on several nodes
    uint64_t round;          // counts rounds, in which all waiting apps see the offers
    bool is_placing;         // the current round needs another step
    size_t launch_room;      // how many more launches this round may make
    size_t round_size;       // bytes of this round's launches
    struct map refusals;     // id of an instance -> why its launch is not sent
    uint64_t launched, ended;
};

// ---- marathon.c ----
// Marks an object to be written at the end of the step. `kind` is a key's prefix (store.c). If the
// object is gone by then, its key is deleted.
void marathon_keep(struct marathon *m, const char *kind, const char *id);
void marathon_touch(struct marathon *m, struct app *app);
void marathon_touch_later(struct marathon *m, struct app *app); // settles it in the next step
int64_t marathon_now_ms(const struct marathon *m);
// Returns the time since `*since`. If that lies in the future, the clock was set back, and `*since`
// is reset to now.
int64_t marathon_age_ms(const struct marathon *m, int64_t *since);
int marathon_parse_time(const char *text, int64_t *ret_ms);
// Returns a version that is later than all earlier ones.
int64_t marathon_next_version(struct marathon *m);
void marathon_call(struct marathon *m, Mesos__V1__Scheduler__Call *call,
                   Mesos__V1__Scheduler__Call__Type type);

// ---- roles.c ----
void marathon_note_role(struct marathon *m, const char *role); // an object gains or loses that role
void marathon_tell_roles(struct marathon *m); // tells the master, if they have changed
// Sends the roles again if they changed while a subscription was in flight.
void marathon_repeat_roles(struct marathon *m);

// ---- store.c ----
void marathon_write(struct marathon *m);      // writes what marathon_keep has marked
char *app_store(const struct app *app);       // the caller frees it
char *app_store_whole(const struct app *app); // the same, with its former definition

// Restores an instance of `app`, which may be NULL. Returns NULL if the record is invalid.
struct instance *instance_read(struct app *app, const char *id, const struct json_tree *json);

// ---- deployment_store.c ----
char *deployment_store(const struct deployment *d); // the caller frees it
void deployment_read(struct marathon *m, const char *id, const struct json_tree *json);

// ---- app.c ----
struct app *app_find(const struct marathon *m, const char *id); // NULL for a removed app, too
struct app *app_new(struct marathon *m, const char *id);
struct app *app_new_of_run(struct marathon *m, const char *id, struct job_run *run); // a hidden app
void app_free(struct app *app);
// Formats app->shown. It is cached because clients often list all apps.
char *app_show_members(struct arena *arena, const Marathon__App *definition);
// Replaces the app's definition by a copy of a normalized one.
void app_define(struct app *app, const Marathon__App *definition);
// Adds the current definition to the app's versions. `is_scaling`: only the number has changed.
void app_keep_version(struct app *app, bool is_scaling);
bool app_is_delayed(const struct app *app);
void app_reset_delay(struct app *app);
void app_delay(struct app *app); // backs off, after a task has ended unasked
const struct app_version *app_version_find(const struct app *app, int64_t version);
// Returns the newest version that is not later than `version`, or NULL.
const struct app_version *app_version_at(const struct app *app, int64_t version);
// Reads the definition from what app_store wrote. Returns NULL if `text` is NULL or has none.
Marathon__App *app_parse(const char *text, struct arena *arena);
// Parses that version as app_store wrote it. Returns NULL if it is not kept.
struct json_tree *app_read_version(const struct app *app, int64_t version, struct arena *arena);
void app_set_instances(struct app *app, size_t count); // in place: no new version, no deployment
// Logs what the service has done by itself, and shows it as a warning of the app.
void app_note_undone(struct app *app, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
// Settles the app again by that monotonic time, and asks for offers then.
void app_wake(struct app *app, int64_t deadline);
struct task_failure {
    const char *task_id, *state, *message, *host, *agent_id;
    int64_t version;
};
void app_note_failure(struct app *app, const struct task_failure *failure); // `lastTaskFailure`
void app_keep_failure(struct app *app); // adds the last failure to the earlier ones
struct app_tally {
    size_t staged, running, healthy, unhealthy;
};
struct app_tally app_count(const struct app *app);

// ---- group.c ----
struct app_group *group_add(struct marathon *m, const char *id); // adds its ancestors, too
void group_remove(struct marathon *m, const char *id);           // removes its subgroups, too
void group_drop(struct marathon *m, struct app_group *group);    // removes only this group
void group_drop_replaced(struct marathon *m); // drops the groups at or below an app's id
// Sets `enforceRole` of a top-level group: new apps in the group must have its name as their role.
void group_enforce_role(struct marathon *m, const char *id, bool is_on);
bool group_enforces_role(const struct marathon *m, const char *id); // by its top-level group
void group_set_dependencies(struct marathon *m, struct app_group *group, const char *dependencies);
// What a change did to groups, without those that later changes have touched.
struct group_changes {
    struct map replaced; // id -> its former dependencies, as JSON
    struct map created;  // id -> any value
};
// Restores the replaced groups, and drops the created ones that are empty.
void group_take_back(struct marathon *m, const struct group_changes *changes);
bool group_exists(const struct marathon *m, const char *id);

// ---- history.c ----
// Records what an app or a group was before the newest change.
void history_note(struct marathon *m, const char *id, const char *before, bool is_group);
void history_free(struct marathon *m);
char *history_store(const struct marathon *m, int64_t version); // NULL: that version has expired
void history_read(struct marathon *m, int64_t version, const struct json_tree *json);
void show_versions(const struct marathon *m, const char *group, int64_t present,
                   struct json_writer *w); // a list
struct former_state {
    struct map apps;   // id -> as it is stored
    struct map groups; // id -> its dependencies, as JSON
};
// Rebuilds a group's contents as they were after that change. Returns false for an unknown version.
bool history_find(const struct marathon *m, const char *group, int64_t version, struct arena *arena,
                  struct former_state *ret_state);
// Adds the group changes of `version` to `changes`. Finds none if that version has expired.
void history_find_groups(const struct marathon *m, int64_t version, struct arena *arena,
                         struct group_changes *changes);
void former_state_free(struct former_state *state);

// ---- instance.c ----
struct instance *instance_add(struct marathon *m, struct app *app);
struct instance *instance_new(struct marathon *m, struct app *app, const char *id);
void instance_restore(struct marathon *m, struct instance *i, enum instance_state state);
void instance_remove(struct marathon *m, struct instance *i);
void instance_set_state(struct marathon *m, struct instance *i, enum instance_state state);
void instance_clear_task(struct instance *i);
const char *instance_draw_id(const struct app *app, struct arena *arena);
void instance_put_task_id(const struct instance *i, struct buf *out);
// Iterates over the ids of its tasks that have not ended. Start with *at = 0; NULL is the end.
char *instance_next_task_id(const struct instance *i, size_t *at, struct arena *arena);
// Finds the instance for "<instance>._app.<n>" or "<instance>.<container>.<n>". Returns NULL if
// there is none.
struct instance *instance_of_task(const struct marathon *m, const char *task_id,
                                  uint32_t *ret_incarnation);
// Kills the task. The instance then starts again, or with `for_good` is removed.
void instance_kill(struct marathon *m, struct instance *i, bool for_good);
// Kills the task for a user. A task on an unreachable agent is given up, and killed if it returns.
// May free the instance.
void instance_end_task(struct marathon *m, struct instance *i);
// Kills the instance for good, with a deadline. This also shortens a kill that is under way.
void instance_hurry(struct marathon *m, struct instance *i, int64_t within_ms);
// Gives up a task for which no final status will come. May free the instance.
void instance_forget_task(struct marathon *m, struct instance *i);
void instance_kill_again(struct marathon *m, struct instance *i); // only if a kill is under way
// Returns whether the instance counts towards the app's `instances`.
bool instance_is_alive(const struct instance *i);
bool instance_is_ready(const struct instance *i); // runs, and is healthy
// Returns how long a new instance still has to run until it counts in a replacement.
int64_t instance_trial_left_ms(const struct instance *i);
bool instance_is_outdated(const struct instance *i);
// Returns whether it has a definition that came after the app's former one, and was given up.
bool instance_is_abandoned(const struct instance *i);
const char *instance_condition(const struct instance *i);
Mesos__V1__TaskState instance_task_state(const struct instance *i);
void instance_set_timer(struct marathon *m, struct instance *i); // sets the timeout for its state

// ---- status.c ----
void marathon_take_status(struct marathon *m, const Mesos__V1__TaskStatus *status);
void marathon_reconcile(struct marathon *m);
// Kills a task that belongs to no instance. `agent_id` may be NULL.
void marathon_kill_task(struct marathon *m, const char *task_id, const char *agent_id);

// ---- readiness.c ----
void instance_probe(struct marathon *m, struct instance *i);
void show_readiness(const struct app *app, struct json_writer *w); // a list

// ---- health.c ----
// Reads a definition's checks. Its tasks share the plan. Returns NULL if there are no checks.
struct health_plan *health_plan_new(const Marathon__App *definition, int64_t version);
struct health_plan *health_plan_drop(struct health_plan *plan); // NULL is fine; returns NULL
void health_begin(struct instance *i);   // for a new task, with the app's current definition
void health_recover(struct instance *i); // for a stored instance that has checks
void health_clear(struct instance *i);
void health_follow(struct marathon *m, struct instance *i); // call when its state has changed
void health_take_status(struct marathon *m, struct instance *i,
                        const Mesos__V1__TaskStatus *status); // the executor's result
// Takes a probe's result. Returns false if `id` is not a health check's.
bool health_take_answer(struct marathon *m, const char *id, int status, const char *text);
const char *health_cause(const struct instance *i); // of the last failure; "": unknown
void show_health(const struct instance *i, struct json_writer *w); // a list
void event_checks(struct marathon *m, const struct app *app, bool had_some);

// ---- settle.c ----
// Starts and stops instances, as the app's definition and its deployment's current step require.
void app_settle(struct marathon *m, struct app *app);
struct census {
    size_t total;              // includes those that are ending
    size_t alive;              // of any definition
    size_t waiting;            // alive, and waiting for an offer
    size_t ready;              // alive and ready, and no longer on trial
    size_t old, old_ready;     // alive, with an outdated definition
    size_t fresh, fresh_ready; // alive, with the current definition or waiting for an offer
    size_t abandoned;          // of the old ones
    size_t ending;
};
struct census app_census(const struct app *app);
// Kills the `count` least important instances for which `choose` is true. They start again unless
// `for_good` is set.
void app_end_some(struct marathon *m, struct app *app, size_t count,
                  bool (*choose)(const struct instance *i), bool for_good);
// Returns whether an action of that type is done.
bool app_is_settled(const struct app *app, enum plan_type type);
bool app_waits_for_step(const struct app *app); // of a deployment

// ---- daemon.c ----
void daemon_settle(struct marathon *m, struct app *app);
bool daemon_is_settled(const struct app *app, enum plan_type type);
// Returns true for a daemon app in which only the spare instance waits.
bool daemon_is_complete(const struct app *app);

// ---- autoscale.c ----
void autoscale_follow(struct app *app); // call when the definition has changed
void autoscale_end(struct app *app);
void autoscale_keep_number(const struct app *app, struct change *change);
// Takes a probe's result. Returns false if `id` is not an autoscaling request's.
bool autoscale_take_answer(struct marathon *m, const char *id, int status, const char *body);
void autoscale_set_number(struct app *app, uint32_t count);
// Stops the app from scaling up while the guarantee of `role` is unmet. NULL lifts that.
void autoscale_wait_for(struct app *app, const char *role);
size_t autoscale_least(const struct app *app);
int64_t autoscale_yield_ms(const struct app *app);                 // `yieldSeconds`
void show_autoscale(const struct app *app, struct json_writer *w); // key and value, or nothing

// ---- yield.c ----
void yield_begin(struct marathon *m); // call when an app can give instances back

// ---- steps.c ----
// Sets the app's former definition to a copy of `text`, which app_store wrote. NULL clears it.
void steps_set_former(struct app *app, const char *text, size_t part);
// Reads the former definition from what app_store_whole wrote.
void steps_read_former(struct app *app, const struct json_tree *stored);
// Chooses the former definition for a change, and may set its `configured_at`. The app does not
// have the new definition yet.
void steps_prepare(struct app *app, struct change *change, bool is_return);
// Call when an action of a deployment begins, or resumes after a restart.
void steps_begin(struct marathon *m, struct deployment *d, struct plan_action *action);
// Call when the current part is done. Returns whether the action has to pause.
bool steps_pause(struct marathon *m, struct deployment *d, struct plan_action *action);
// Clears the former definition, unless the app is in one of its steps.
void steps_end(struct app *app);
void steps_recover(struct app *app);                        // call when the stored state is loaded
void steps_watch(struct marathon *m, struct deployment *d); // sets its timer
// Resumes the paused app `id`, or all if that is NULL. Returns how many apps resume.
size_t steps_continue(struct marathon *m, struct deployment *d, const char *id);
// Returns how many instances may have the current definition.
size_t steps_target(const struct app *app, size_t instances);
// Returns how many waiting instances get the current definition. The others get the former one.
size_t steps_room(const struct app *app);
void steps_swap(struct app *app); // swaps the former and the current definition
void show_pause(const struct app *app, const struct plan_action *action, struct json_writer *w);

// ---- offers.c ----
void marathon_take_offers(struct marathon *m, const Mesos__V1__Scheduler__Event__Offers *offers);
void marathon_rescind(struct marathon *m, const char *offer_id);
void marathon_use_offers(struct marathon *m); // places waiting instances; declines the rest
void marathon_drop_offers(struct marathon *m);

// ---- refusal.c ----
// Each returns whether the launch may be sent. If not, refusal_report fails the instance.
bool refusal_check_task(struct marathon *m, const struct instance *i,
                        const Mesos__V1__TaskInfo *task);
bool refusal_check_pod(struct marathon *m, const struct instance *i,
                       const Mesos__V1__Offer__Operation *operation);
bool refusal_is_round_full(const struct marathon *m); // by the size of its launches
void refusal_report(struct marathon *m);              // call while no app is being placed

// ---- revive.c ----
void marathon_ask_for_offers(struct marathon *m); // sends REVIVE or SUPPRESS, as needed

// ---- unused.c ----
struct offer_text; // an offer as JSON, shared by the apps that could not use it
struct offer_text *offer_text_drop(struct offer_text *text); // NULL is fine; returns NULL
// Records that the app could not use the offer. Creates `*text` if that is NULL.
void unused_note(struct app *app, const Mesos__V1__Offer *offer, struct offer_text **text,
                 enum why why);
void unused_clear(struct app *app);
void show_unused(const struct app *app, struct json_writer *w); // key and value

// ---- task.c ----
// Builds the task of a placed instance, without its resources.
Mesos__V1__TaskInfo *task_make(const struct marathon *m, const struct instance *i,
                               const Mesos__V1__AgentID *agent_id, struct arena *arena);
// The functions below build parts of a task. Pods use them, too.
Mesos__V1__Labels *task_labels(Marathon__TextEntry *const *from, size_t count, size_t room,
                               struct arena *arena);
// `from` may be NULL.
Mesos__V1__CommandInfo *task_command(const Marathon__Command *from, struct arena *arena);
void task_add_uris(Mesos__V1__CommandInfo *command, Marathon__Artifact *const *from, size_t count,
                   struct arena *arena);
// `config` names a registry login among the app's secrets, or is NULL.
Mesos__V1__Image *task_image(const Marathon__App *app, const char *name,
                             const Marathon__SecretReference *config, bool is_pulled,
                             struct arena *arena);
// `labels` must have room for it. The texts are not copied.
void task_add_label(Mesos__V1__Labels *labels, const char *key, const char *value,
                    struct arena *arena);
void task_add_limits(Mesos__V1__TaskInfo *task, const Marathon__Limits *limits,
                     struct arena *arena);
// Converts `linuxInfo`. Returns NULL if that is absent.
Mesos__V1__LinuxInfo *task_linux_info(const Marathon__LinuxInfo *given, struct arena *arena);
Mesos__V1__KillPolicy *task_kill_policy(int64_t grace_ns, struct arena *arena);
// Describes `count` of the instance's ports, from `first` on.
Mesos__V1__DiscoveryInfo *task_discovery(const struct instance *i, size_t first, size_t count,
                                         struct arena *arena);
// Returns a port as seen inside the container: the container port if the container has its own
// network, otherwise the host port.
int32_t task_inner_port(const struct instance *i, size_t at);
void task_add_networks(const struct instance *i, Mesos__V1__ContainerInfo *container,
                       struct arena *arena);

// ---- environment.c ----
Mesos__V1__Environment *task_environment(const struct marathon *m, const struct instance *i,
                                         const char *task_id, struct arena *arena);
// The same for a container of a pod.
Mesos__V1__Environment *task_pod_environment(const struct marathon *m, const struct instance *i,
                                             const Marathon__PodContainer *container,
                                             const char *task_id, const char *executor_id,
                                             struct arena *arena);

// ---- change.c ----
struct change {
    const char *id;
    Marathon__App *definition;            // normalized; NULL: remove the app
    int64_t configured_at;                // tasks with this configuration stay; 0: none do
    const struct json_tree *stored;       // for a deployment's rollback: the app as it was; or NULL
    const struct json_tree *dependencies; // as the request has them; or NULL
    const struct json_tree *unknown;      // the request's unknown fields, as in struct problems
    bool is_written; // by a user; otherwise the definition came from the service
    bool is_copy;    // the definition is one that a service has shown, as a backup has it
    bool is_restart; // restart even if nothing changed
    bool is_scaling; // the request is about the number of instances alone
    // These are set by plan.c.
    enum plan_type type;
    bool sets_definition, sets_number;
    bool is_pod;
    unsigned depth; // in the graph of dependencies
};
struct change_set {
    struct arena *arena;
    struct change *changes;
    size_t count;
    const struct map *groups; // groups to create: id -> dependencies, a JSON list; or NULL
    bool is_forced;
    bool is_dry;               // only report the steps
    bool keeps_tasks;          // restart nothing; 422 if that is impossible
    struct deployment *undone; // the deployment that it rolls back; NULL: none
    bool replaces_groups;      // an app replaces an empty group; set by plan.c
};
// Applies the changes and starts a deployment, whose id goes into the response. Returns false if
// nothing was changed; the response then says why.
bool marathon_change(struct marathon *m, struct change_set *set, struct marathon_answer *answer);
// Rolls the deployment back by starting a new one.
bool deployment_revert(struct marathon *m, struct deployment *d, struct marathon_answer *answer);

// ---- deployment.c ----
struct deployment *deployment_new(struct marathon *m, const char *id, size_t changed_max);
void deployment_free(struct deployment *d);
// Locks the apps on its list, and starts its current step or resumes it after a restart.
void deployment_start(struct marathon *m, struct deployment *d, bool is_resumed);
void deployment_touch(struct marathon *m, struct changed_app *changed); // its app was settled
void deployment_advance(struct marathon *m, struct deployment *d);      // may free it
// Takes an app off the list, for a forced change. May free the deployment.
void deployment_leave(struct marathon *m, struct changed_app *changed);
// Call when the app gets tasks or volumes from before a loss of the state.
void deployment_note_inherited(struct app *app);
void deployment_cancel(struct marathon *m, struct deployment *d); // without a rollback
bool changed_is_held(
    const struct changed_app *changed); // false for NULL, or after the app has left
// Returns whether a deployment is starting or replacing the app's instances, or has yet to set
// their number. A paused one does neither.
bool app_is_changing(const struct app *app);

// ---- plan.c ----
// Sets each change's depth in the graph of dependencies. Returns -EINVAL for a cycle, and -EEXIST
// if an app or a pod would have a group's id.
int plan_order(const struct marathon *m, struct change_set *set, struct error *err);
// Assigns the service ports that are 0.
int plan_ports(const struct marathon *m, struct change_set *set, struct error *err);
// Keeps the current `instances` of daemon apps. Autoscaled apps keep theirs as well, unless the
// change sets nothing else.
void plan_daemons(const struct marathon *m, struct change_set *set);
// Whether nothing but `instances` differs.
bool plan_is_scaling_only(const Marathon__App *a, const Marathon__App *b);
// Returns -EINVAL if all apps together would have too many instances.
int plan_count(const struct marathon *m, const struct change_set *set, struct error *err);
// Decides what each change really changes, and what that requires of its app.
void plan_changes(const struct marathon *m, struct change_set *set);
// Sets `instances`, unless the definition does not allow that number.
void plan_set_number(Marathon__App *definition, int64_t count, struct arena *arena);
// Returns -EINVAL if one of the changes needs a restart.
int plan_keep_tasks(const struct marathon *m, const struct change_set *set, struct error *err);
const char *plan_name(enum plan_type type);

// ---- jobs: job.h has the rest ----
void jobs_free(struct marathon *m);
void jobs_resume(struct marathon *m); // call when the stored state is loaded
int job_read(struct marathon *m, const char *id, const struct json_tree *json, struct error *err);
int job_run_read(struct marathon *m, const char *ids, const struct json_tree *json,
                 struct error *err);
char *job_value_of(const struct marathon *m, const char *key); // for "job/" and "run/" keys
// Handles the end of a run's task. May free the instance.
void job_run_take_end(struct marathon *m, struct instance *i, const Mesos__V1__TaskStatus *status);
void job_run_forget_task(struct marathon *m, struct instance *i); // no final status will come
void job_run_settle(struct marathon *m, struct job_run *run);
// Returns whether the launch never reached an agent, or the task was killed before it ran.
bool instance_never_ran(const struct instance *i, const Mesos__V1__TaskStatus *status);

// ---- events.c ----
struct event {
    struct marathon *marathon;
    const char *type;
    struct buf text;
    struct json_writer w;
};
// Write the event's own members between these two calls.
void event_open(struct marathon *m, struct event *e, const char *type);
void event_close(struct event *e);
void event_instance_changed(struct marathon *m, const struct instance *i, const char *condition);
void event_status(struct marathon *m, const struct instance *i,
                  const Mesos__V1__TaskStatus *status);
// Reports the end of a task that belongs to no instance.
void event_unknown_end(struct marathon *m, const char *task_id, const char *condition);
void event_health(struct marathon *m, const struct instance *i);
void event_deployment(struct marathon *m, const char *type, const struct deployment *d);
void event_group_change(struct marathon *m);
void event_api_post(struct marathon *m, const struct marathon_request *r, const struct app *app);

// ---- subscribers.c ----
char *subscribers_store(const struct marathon *m); // the caller frees it; NULL: there are none
void subscribers_read(struct marathon *m, const struct json_tree *json);

// ---- show.c ----
enum { SHOW_TASKS = 1, SHOW_FAILURE = 2, SHOW_READINESS = 4, SHOW_STATS = 8, SHOW_EARLIER = 16 };
void show_definition(const struct app *app, struct json_writer *w); // of an app or a pod
// Shows the definition of an app or pod, from the form that app_store writes.
void show_stored(const struct json_tree *stored, struct arena *arena, struct json_writer *w);
void show_app(const struct app *app, unsigned what, struct json_writer *w);
void show_app_versions(const struct app *app, struct json_writer *w); // a list, the newest first
void show_task(const struct instance *i, bool with_service_ports, struct json_writer *w);
void show_time(struct json_writer *w, const char *key, int64_t ms);   // writes nothing if `ms` is 0
void show_ports(const struct instance *i, struct json_writer *w);     // key and value
void show_addresses(const struct instance *i, struct json_writer *w); // key and value
void show_deployment(const struct marathon *m, const struct deployment *d, struct json_writer *w);
void deployment_answer(const struct deployment *d, struct marathon_answer *answer); // id, version
void show_steps(const struct deployment *d, struct json_writer *w);
void show_step(const struct step *step, struct json_writer *w);
const char *why_name(enum why why); // its name in the API
void show_queue_item(const struct app *app, bool with_offers, struct json_writer *w);

// ---- rest.c: rest.h has the rest ----
// Starts the answer anew, and opens the object that is its body.
void answer_open(struct marathon_answer *answer, int status, struct json_writer *w);
void answer_invalid(struct marathon_answer *answer, const char *text); // 422, for the path "/"

// ---- selector.c ----
// Matches labels against a selector: "a", "a==b", "a!=b", "a in (b, c)" or "a notin (b, c)", joined
// by commas. Returns -EINVAL for bad syntax.
int selector_matches(const char *selector, Marathon__TextEntry *const *labels, size_t count,
                     bool *ret_matches, struct error *err);
