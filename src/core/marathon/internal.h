// SPDX-License-Identifier: Apache-2.0
//
// What the files of the core share. Apps, groups, instances and deployments are each owned by a map
// of `struct marathon`; an instance points at its app, which outlives it.
//
// An instance is a place that a task fills, one after another:
//
//   SCHEDULED ──offer──> PROVISIONED ──> STAGING ──> STARTING ──> RUNNING
//       ^                     │             │            │          │ ^
//       └──── its task ended (unless it is to stop: then it goes) ──┘ │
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
#include "marathon/marathon.h"
#include "marathon/rollout.h"
#include "marathon/spec.h"
#include "wire/wire.h"

#define MARATHON_MAGIC UINT32_C(0x4d524148)

enum instance_state {
    INSTANCE_SCHEDULED,
    INSTANCE_PROVISIONED, // its launch is on its way
    INSTANCE_STAGING,
    INSTANCE_STARTING,
    INSTANCE_RUNNING,
    INSTANCE_UNREACHABLE,
    INSTANCE_INACTIVE, // unreachable, and replaced
};

enum health { HEALTH_UNKNOWN, HEALTH_GOOD, HEALTH_BAD };

// What one of an app's health checks has found out about a task.
struct check_state {
    struct instance *instance;
    struct timer timer; // of ours: the next question
    bool is_asked;      // and no answer came yet
    bool is_unheard;    // it has said nothing since we started, and the task ran before
    enum health health;
    uint32_t failures; // in a row
    int64_t first_success, last_success, last_failure;
    char *cause; // of the last failure; NULL: not known
};

// Only who starts during a deployment has to show that he is ready.
enum readiness { READINESS_NOT_ASKED, READINESS_PENDING, READINESS_SHOWN };

struct reservation; // reservation.h

struct instance {
    char *id; // "shop_web.instance-<uuid>"
    struct app *app;
    struct list in_app;
    enum instance_state state;
    enum health health;         // good when all its checks say so
    bool is_stopping;           // it goes when its task has ended
    bool is_killing;            // the master was asked to end the task
    bool is_condemned;          // since a check of ours failed too often
    int64_t killed_at;          // ms since 1970: when the master was first asked
    int64_t due_at;             // likewise: when its task has to be over; 0: by its grace period
    bool has_check;             // the definition that its task has
    bool is_unheard;            // one of its checks has said nothing since we started
    struct health_plan *plan;   // the checks of that definition; NULL: none
    struct check_state *checks; // one for each of them
    enum readiness readiness;
    int probe_status;              // the last answer to its check; 0: none
    char *probe_type, *probe_body; // of that, where it is to be kept
    uint32_t incarnation;          // tasks so far; a part of the task's id
    int64_t version;               // of the definition that its task has (ms)
    int64_t configured_at;         // likewise: that of the app when it was launched
    int64_t staged_at;             // ms since 1970; 0: not yet. Likewise the others
    int64_t started_at;
    int64_t unreachable_at;
    int64_t unknown_since;                 // nobody knows its task (monotonic); 0
    char *agent_id, *host, *region, *zone; // NULL while SCHEDULED
    size_t port_count;
    int32_t *ports;       // of the host; 0: that port has none
    size_t value_count;   // of constraints, when it was launched
    char **values;        // NULL where the agent has none
    size_t address_count; // of the container
    char **addresses;
    char *check_result;              // of `check`, as it is shown; NULL: none yet
    struct reservation *reservation; // with its persistent volumes; NULL: none yet
    size_t task_count;               // of a pod's containers; 0: it is no pod's, or SCHEDULED
    struct pod_task *tasks;
    struct timer timer; // for what its state waits for
    struct marathon *marathon;
};

enum plan_type { PLAN_NONE, PLAN_STOP, PLAN_START, PLAN_SCALE, PLAN_RESTART };

struct app_version {
    int64_t version; // ms
    char *text;      // as it is stored
};

// Why offers were not used, in the order in which it is looked.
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

// What an app was before a change in steps: the rest of its instances stay so.
struct former {
    struct arena *arena;
    struct json_tree *definition;
    char *shown;
    struct spec spec;
    struct health_plan *health;
    int64_t version, configured_at;
};

struct unused_offer;

struct app {
    char *id;
    struct marathon *marathon;
    struct arena *arena; // of the definition and the spec
    struct json_tree *definition;
    char *shown; // the definition's members as JSON, in the arena
    struct spec spec;
    struct health_plan *health, *old_health; // checks; the latter of the former version read last
    int64_t version;                         // ms since 1970, and no two are the same
    int64_t scaled_at;                       // versionInfo
    int64_t configured_at; // likewise: tasks that were launched with another are outdated
    bool is_removed;       // deleted: it goes with its last instance
    size_t version_count;
    struct app_version *versions; // the oldest first
    struct list instances;        // those that are SCHEDULED come first
    size_t instance_count;
    size_t stopping_count;         // of those
    size_t inactive_count;         // likewise, INSTANCE_INACTIVE
    size_t scheduled_count;        // of those
    struct list reservations;      // struct reservation; those without an instance come first
    struct list waiting;           // in marathon->waiting, while there are such
    uint64_t round;                // of the offers that it was placed with last
    struct list touched;           // in marathon->touched: something changed
    struct deployment *deployment; // that changes it; NULL: none
    enum plan_type plan;           // of its present step; NONE while it waits for that
    struct plan_action *action;    // likewise; NULL: no step has come to it yet
    bool is_hidden;                // it is a job's run's, and not among marathon->apps
    struct run *run;               // that one, until it has ended
    struct former *former;         // NULL: it is not changed in steps, or by the last of them
    struct autoscale *autoscale;   // NULL: its number follows no measure
    size_t part;                   // of a change in steps that is done, or being done
    char *failure;                 // the last one, as JSON; NULL: none
    // Back-off.
    int64_t delay_ns;      // before the next launch; 0: none
    int64_t delayed_until; // monotonic
    int64_t last_end;      // of a task that ended by itself (monotonic)
    struct timer timer;    // when that is over
    // The queue.
    int64_t waiting_since;                // ms
    uint64_t offers[WHY_COUNT];           // looked at while it waits, by what came of it
    uint64_t last_offers[WHY_COUNT];      // the same of the last time that there were any
    int64_t last_unused_at, last_used_at; // ms; 0: never
    size_t unused_count;
    struct unused_offer *unused; // some of those that were of no use last
    // One that runs on every agent (daemon.c), monotonic.
    int64_t owed_since; // instances that were ended wait for their agents; 0: none do
    int64_t lacking_at; // an agent that has none has too little room; 0: never
};

struct group {
    char *id;
    char *dependencies; // a JSON list
    int64_t version;
};

// What a change replaced.
struct past_item {
    char *id;
    char *before; // of an app: as it is stored; of a group: its dependencies. NULL: there was none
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
    bool is_pod;
    bool is_done;
    size_t part;       // of a change in steps: how many are over
    int64_t paused_at; // ms; since when it waits for the next one; 0: it does not
    int64_t begun_at;  // ms; it, or its present part
    int64_t limit_ms;  // for that; 0: none
    bool is_quiet;     // it was looked at, and nothing has happened to its app since
};

struct step {
    struct plan_action *actions;
    size_t count;
    size_t unkept; // that are done, and not yet so in the store
};

// What a deployment changed, to take it back.
struct changed_app {
    char *id;
    bool is_pod;
    char *before; // as it is stored; NULL: there was none
};

struct deployment {
    char id[UUID_TEXT_SIZE];
    int64_t version;
    size_t changed_count;
    struct changed_app *changed;
    size_t step_count;
    struct step *steps;
    size_t current;     // the step
    bool is_return;     // it takes another one back
    const char *reason; // why it failed; NULL: nobody says
    struct marathon *marathon;
    struct list moved;  // in marathon->moved: an app of it was settled
    struct timer timer; // when a pause or its time is over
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
    struct map groups;       // id -> struct group; "/" is always there, and not in it
    struct map enforcing;    // see definition_rules
    struct map instances;    // id -> struct instance
    struct map deployments;  // id -> struct deployment
    struct map reservations; // id -> struct reservation
    struct map jobs;         // id -> struct job
    struct map run_apps;     // id -> struct app, of runs that are active
    struct map zones;        // name -> struct zone
    struct map subscribers;  // URL -> any value: events are sent there
    int64_t due_at;          // when jobs were looked at last (monotonic)
    size_t due_count;        // and how many were due then
    size_t freeing_count;    // of those that are to be freed
    bool may_have_other_roles;
    bool has_unheard_roles; // they were told while there was no subscription
    char *roles;            // that the master knows, a line each; NULL: those of the start
    bool asks_no_feedback;  // after operations: not all agents know it
    char *reserver;         // the framework's id in their labels: the first one's; NULL: none yet
    struct map unwritten;   // key -> any value: to be written at the end of the step
    struct list waiting;    // apps with instances that wait for offers
    struct list touched;
    struct list later; // likewise, for the next step
    size_t add_room;   // for how many new instances the present one has room yet
    struct list moved; // deployments to be looked at, once for all of their apps
    size_t past_count;
    struct past *past;      // the oldest first
    struct map past_groups; // those that the last of them names
    bool is_recovered;      // what was stored is read
    int64_t last_version;
    char *framework_id; // "" while there is none
    char *region;       // the master's; NULL: it has none
    bool is_subscribed;
    bool is_suppressed;
    bool wants_revival; // something new is to be placed
    int64_t revived_at;
    struct timer revive_timer;
    struct timer reconcile_timer;
    struct timer look_timer; // for others' guarantees
    bool is_looking;         // the master was asked
    bool was_short;          // of room for them, when it was asked last
    struct list offers;      // struct offer: to be used, or declined, at the end of the step
    struct list new_offers;  // likewise those that came while these were looked at
    uint64_t round;          // how often offers were looked at, by all that waits
    bool is_placing;         // the present round needs another step
    size_t launch_room;      // for how many it has room yet
    uint64_t launched, ended;
};

// ---- marathon.c ----
// To be written at the end of the step: "app", "instance", "deployment", "group", "failure", with
// an id. Whether the object is still there is looked at then.
void marathon_keep(struct marathon *m, const char *kind, const char *id);
void marathon_touch(struct marathon *m, struct app *app);
void marathon_touch_later(struct marathon *m, struct app *app); // there is more to do than fits
int64_t marathon_now_ms(const struct marathon *m);
// How long ago that was. A time to come is of a clock that was set back since: it counts from now
// on.
int64_t marathon_age_ms(const struct marathon *m, int64_t *since);
int marathon_parse_time(const char *text, int64_t *ret_ms);
// Each is later than the one before it.
int64_t marathon_next_version(struct marathon *m);
void marathon_call(struct marathon *m, Mesos__V1__Scheduler__Call *call,
                   Mesos__V1__Scheduler__Call__Type type);

// ---- roles.c ----
void marathon_note_role(struct marathon *m, const char *role); // somebody begins or ends to have it
void marathon_tell_roles(struct marathon *m);                  // if they have changed
// The subscription may have been on its way with the former ones when they were told.
void marathon_repeat_roles(struct marathon *m);

// ---- store.c ----
void marathon_write(struct marathon *m); // what is unwritten
char *app_store(const struct app *app);  // from mem_alloc

// ---- app.c ----
struct app *app_find(const struct marathon *m, const char *id); // NULL also for one that is removed
struct app *app_new(struct marathon *m, const char *id);
struct app *app_new_of_run(struct marathon *m, const char *id, struct run *run); // a hidden one
void app_free(struct app *app);
// For app->shown: lists of all apps are asked for often.
char *app_show_members(struct arena *arena, const struct json_tree *definition);
// Puts a definition, a normal one, in the place of the former.
void app_define(struct app *app, const struct json_tree *definition);
void app_keep_version(struct app *app); // the present one, among its versions
bool app_is_delayed(const struct app *app);
void app_reset_delay(struct app *app);
void app_delay(struct app *app); // a task of it ended by itself
const struct app_version *app_version_find(const struct app *app, int64_t version);
// Parses that version as app_store wrote it. Returns NULL if it is not kept.
struct json_tree *app_read_version(const struct app *app, int64_t version, struct arena *arena);
void app_set_instances(struct app *app, size_t count); // in place: no new version, no deployment
struct task_failure {
    const char *task_id, *state, *message, *host, *agent_id;
    int64_t version;
};
void app_note_failure(struct app *app, const struct task_failure *failure); // `lastTaskFailure`
struct app_tally {
    size_t staged, running, healthy, unhealthy;
};
struct app_tally app_count(const struct app *app);

// ---- group.c ----
struct group *group_add(struct marathon *m, const char *id); // and those above it
void group_remove(struct marathon *m, const char *id);       // and those in it
void group_drop(struct marathon *m, struct group *group);    // it alone
void group_drop_replaced(struct marathon *m);                // those that lie in an app now
// Whether its name is the role of all that is put into it, as `enforceRole` says: top groups alone.
void group_enforce_role(struct marathon *m, const char *id, bool is_on);
bool group_enforces_role(const struct marathon *m, const char *id); // that which `id` lies in
bool group_exists(const struct marathon *m, const char *id);

// ---- history.c ----
// Of the change with the last version: what an app or a group was before.
void history_note(struct marathon *m, const char *id, const char *before, bool is_group);
void history_free(struct marathon *m);
char *history_store(const struct marathon *m, int64_t version); // NULL: it is not kept any more
void history_read(struct marathon *m, int64_t version, const struct json_tree *json);
void show_versions(const struct marathon *m, const char *group, int64_t present,
                   struct json_writer *w); // a list
struct former_state {
    struct map apps;   // id -> as it is stored
    struct map groups; // id -> its dependencies, as JSON
};
// What lay in a group after that change. False: it is not known.
bool history_find(const struct marathon *m, const char *group, int64_t version, struct arena *arena,
                  struct former_state *ret_state);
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
// "<instance>._app.<n>", or with the name of a container. NULL: none is called so.
struct instance *instance_of_task(const struct marathon *m, const char *task_id,
                                  uint32_t *ret_incarnation);
// Ends its task, and it starts again elsewhere; with `for_good` it goes.
void instance_kill(struct marathon *m, struct instance *i, bool for_good);
// Ends it for good, within that time from now on, even if it is ending already.
void instance_hurry(struct marathon *m, struct instance *i, int64_t within_ms);
// Its task is over, and nobody will tell of it. May free the instance.
void instance_forget_task(struct marathon *m, struct instance *i);
void instance_kill_again(struct marathon *m, struct instance *i); // if it was asked for already
// Whether it counts towards what the app shall have.
bool instance_is_alive(const struct instance *i);
bool instance_is_ready(const struct instance *i); // runs, and is healthy
bool instance_is_outdated(const struct instance *i);
const char *instance_condition(const struct instance *i);
Mesos__V1__TaskState instance_task_state(const struct instance *i);
void instance_set_timer(struct marathon *m, struct instance *i); // as its state asks for

// ---- status.c ----
void marathon_take_status(struct marathon *m, const Mesos__V1__TaskStatus *status);
void marathon_reconcile(struct marathon *m);

// ---- readiness.c ----
void instance_probe(struct marathon *m, struct instance *i);
void show_readiness(const struct app *app, struct json_writer *w); // a list

// ---- health.c ----
// The checks of a definition, which are shared by the tasks that have it. NULL: none.
struct health_plan *health_plan_new(const struct json_tree *definition, int64_t version);
struct health_plan *health_plan_drop(struct health_plan *plan); // NULL is fine; returns NULL
void health_begin(struct instance *i);   // it gets a task with the app's present definition
void health_recover(struct instance *i); // one that was read and has checks
void health_clear(struct instance *i);
void health_follow(struct marathon *m, struct instance *i); // its state has changed
void health_take_status(struct marathon *m, struct instance *i,
                        const Mesos__V1__TaskStatus *status); // what the executor says
// The answer to a question of ours. False: it was none.
bool health_take_answer(struct marathon *m, const char *id, int status, const char *text);
const char *health_cause(const struct instance *i);                // of a failure; "": not known
void show_health(const struct instance *i, struct json_writer *w); // a list
void event_checks(struct marathon *m, const struct app *app, bool had_some);

// ---- settle.c ----
// Starts and stops instances, as far as the app and the present step of its deployment ask for it.
void app_settle(struct marathon *m, struct app *app);
struct census {
    size_t total;              // also those that are ending
    size_t alive;              // of any definition
    size_t waiting;            // of those: for an offer
    size_t ready;              // likewise
    size_t old, old_ready;     // alive, with an outdated definition
    size_t fresh, fresh_ready; // alive, with today's, or waiting for an offer
    size_t ending;
};
struct census app_census(const struct app *app);
// Of those that `choose` takes, the ones that matter least. Unless it is for good they start again.
void app_end_some(struct marathon *m, struct app *app, size_t count,
                  bool (*choose)(const struct instance *i), bool for_good);
// Whether the present step has nothing more to do with the app.
bool app_is_settled(const struct app *app);

// ---- daemon.c ----
void daemon_settle(struct marathon *m, struct app *app);
bool daemon_is_settled(const struct app *app);
// Whether nothing waits but the instance for an agent that may come.
bool daemon_is_complete(const struct app *app);

// ---- autoscale.c ----
void autoscale_follow(struct app *app); // its definition is new
void autoscale_end(struct app *app);
void autoscale_keep_number(const struct app *app, struct change *change, struct arena *arena);
// The answer to a question of ours. False: it was none.
bool autoscale_take_answer(struct marathon *m, const char *id, int status, const char *body);
void autoscale_set_number(struct app *app, uint32_t count);
// It gets no more instances while the role lacks what it was promised; NULL: none does.
void autoscale_wait_for(struct app *app, const char *role);
size_t autoscale_least(const struct app *app);
int64_t autoscale_yield_ms(const struct app *app);                 // `yieldSeconds`
void show_autoscale(const struct app *app, struct json_writer *w); // a member, if it has one

// ---- yield.c ----
void yield_begin(struct marathon *m); // there is an app that can give instances back

// ---- steps.c ----
// An action of a deployment begins, or is found again after a restart.
void steps_begin(struct marathon *m, struct deployment *d, struct plan_action *action);
// Whether it has to wait before it goes on, now that its app is as the present part wants it.
bool steps_pause(struct marathon *m, struct deployment *d, struct plan_action *action);
void steps_end(struct app *app);
void steps_watch(struct marathon *m, struct deployment *d);      // sets its timer
size_t steps_continue(struct marathon *m, struct deployment *d); // how many apps go on
// How many instances may have the present definition.
size_t steps_target(const struct app *app, size_t instances);
// How many of the waiting ones get the present definition; the others get the former one.
size_t steps_room(const struct app *app);
void steps_swap(struct app *app); // the former definition and the present one
void show_pause(const struct app *app, const struct plan_action *action, struct json_writer *w);

// ---- offers.c ----
void marathon_take_offers(struct marathon *m, const Mesos__V1__Scheduler__Event__Offers *offers);
void marathon_rescind(struct marathon *m, const char *offer_id);
void marathon_use_offers(struct marathon *m); // places what waits, and declines the rest
void marathon_drop_offers(struct marathon *m);

// ---- revive.c ----
void marathon_ask_for_offers(struct marathon *m); // or to make none, as needed

// ---- unused.c ----
struct offer_text; // an offer as JSON, which all who note it share
struct offer_text *offer_text_drop(struct offer_text *text); // NULL is fine; returns NULL
// That the offer, whose text is made when it is first needed, was of no use.
void unused_note(struct app *app, const Mesos__V1__Offer *offer, struct offer_text **text,
                 enum why why);
void unused_clear(struct app *app);
void show_unused(const struct app *app, struct json_writer *w); // a member

// ---- task.c ----
// The task of an instance that is placed, but for its resources.
Mesos__V1__TaskInfo *task_make(const struct marathon *m, const struct instance *i,
                               const Mesos__V1__AgentID *agent_id, struct arena *arena);
// Parts of it, for those of pods, too.
Mesos__V1__Labels *task_labels(const struct json_tree *from, size_t room, struct arena *arena);
// Of {"shell": "..."} or {"argv": ["...", ...]}.
Mesos__V1__CommandInfo *task_command(const struct json_tree *from, struct arena *arena);
Mesos__V1__CommandInfo__URI **task_uris(const struct json_tree *fetch, size_t *ret_count,
                                        struct arena *arena);
// `config` is the {"secret": ...} of a login, or nothing; `definition` has the secrets.
Mesos__V1__Image *task_image(const struct json_tree *definition, const char *name,
                             const struct json_tree *config, bool is_pulled, struct arena *arena);
// `labels` must have room for it. The texts are not copied.
void task_add_label(Mesos__V1__Labels *labels, const char *key, const char *value,
                    struct arena *arena);
void task_add_limits(Mesos__V1__TaskInfo *task, const struct json_tree *limits,
                     struct arena *arena);
// Converts `linuxInfo`. Returns NULL if that is absent.
Mesos__V1__LinuxInfo *task_linux_info(const struct json_tree *given, struct arena *arena);
Mesos__V1__KillPolicy *task_kill_policy(int64_t grace_ns, struct arena *arena);
// Of so many of its ports.
Mesos__V1__DiscoveryInfo *task_discovery(const struct instance *i, size_t first, size_t count,
                                         struct arena *arena);
// The port that is reached from where checks are made: in the container's own network its own.
int32_t task_inner_port(const struct instance *i, size_t at);
void task_add_network(const struct instance *i, const struct json_tree *network,
                      Mesos__V1__ContainerInfo *container, struct arena *arena);

// ---- environment.c ----
Mesos__V1__Environment *task_environment(const struct marathon *m, const struct instance *i,
                                         const char *task_id, struct arena *arena);
// Of a container of a pod.
Mesos__V1__Environment *task_pod_environment(const struct marathon *m, const struct instance *i,
                                             const struct json_tree *container, const char *task_id,
                                             const char *executor_id, struct arena *arena);

// ---- deployment.c ----
struct change {
    const char *id;
    struct json_tree *definition; // a normal one; NULL: the app goes
    int64_t configured_at;        // of one that is put back: tasks that have it stay; 0: none
    bool is_restart;              // also if nothing changed
    bool is_pod;                  // marathon_change's
    unsigned depth;               // among the dependencies; plan.c's
};
struct change_set {
    struct arena *arena;
    struct change *changes;
    size_t count;
    const struct map *groups; // that are to be there: id -> its dependencies, a JSON list; or NULL
    bool is_forced;
    bool is_dry;          // only the steps are told
    bool keeps_tasks;     // what runs stays: 422 if that cannot be
    bool is_return;       // of another deployment
    bool replaces_groups; // apps come where empty groups are; plan.c's
};
// Makes the changes and a deployment of them; the answer has its id. False: nothing was changed,
// and the answer says why.
bool marathon_change(struct marathon *m, struct change_set *set, struct marathon_answer *answer);
void deployment_advance(struct marathon *m, struct deployment *d); // may free apps
// Takes it back by a new one.
bool deployment_revert(struct marathon *m, struct deployment *d, struct marathon_answer *answer);
void deployment_cancel(struct marathon *m, struct deployment *d); // and leaves all as it is
void deployment_answer(const struct deployment *d, struct marathon_answer *answer); // id, version
void deployment_free(struct deployment *d);
void deployment_resume(struct marathon *m, struct deployment *d); // after a restart

// ---- plan.c ----
// Finds out how deep each change lies among the dependencies. -EINVAL: they go round in a circle;
// -EEXIST: an app or a pod would be where there is a group.
int plan_order(const struct marathon *m, struct change_set *set, struct error *err);
// Gives service ports to those that ask for any.
int plan_ports(const struct marathon *m, struct change_set *set, struct error *err);
// Apps that run on every agent keep the number that there are; likewise those whose number follows
// a measure, unless it is all that changes.
void plan_daemons(const struct marathon *m, struct change_set *set);
// Whether nothing but `instances` differs.
bool plan_is_scaling_only(const struct json_tree *a, const struct json_tree *b);
// -EINVAL: all apps together would have more instances than there is memory for.
int plan_count(const struct marathon *m, const struct change_set *set, struct error *err);
// What has to be done with an app, whose definition is still the former one.
enum plan_type plan_of(const struct app *app, const struct change *change, bool keeps_tasks);
// For changes that must not restart anything. -EINVAL: one needs it.
int plan_keep_tasks(const struct marathon *m, const struct change_set *set, struct error *err);
const char *plan_name(enum plan_type type);

// ---- jobs: job.h has the rest ----
void jobs_free(struct marathon *m);
void jobs_resume(struct marathon *m); // all has been read
int job_read(struct marathon *m, const char *id, const struct json_tree *json, struct error *err);
int run_read(struct marathon *m, const char *ids, const struct json_tree *json, struct error *err);
char *job_value_of(const struct marathon *m, const char *key); // of "job/" and "run/"
// The end of the task of a run's instance, which may go with it.
void run_take_end(struct marathon *m, struct instance *i, const Mesos__V1__TaskStatus *status);
void run_forget_task(struct marathon *m, struct instance *i); // nobody will tell of it any more
void run_settle(struct marathon *m, struct run *run);

// ---- events.c ----
struct event {
    struct marathon *marathon;
    const char *type;
    struct buf text;
    struct json_writer w;
};
// Between the two, the event's own members are written.
void event_open(struct marathon *m, struct event *e, const char *type);
void event_close(struct event *e);
void event_instance_changed(struct marathon *m, const struct instance *i, const char *condition);
void event_status(struct marathon *m, const struct instance *i,
                  const Mesos__V1__TaskStatus *status);
// Of a task that no instance has.
void event_unknown_end(struct marathon *m, const char *task_id, const char *condition);
void event_health(struct marathon *m, const struct instance *i);
void event_deployment(struct marathon *m, const char *type, const struct deployment *d);
void event_group_change(struct marathon *m);
void event_api_post(struct marathon *m, const struct marathon_request *r, const struct app *app);

// ---- subscribers.c ----
char *subscribers_store(const struct marathon *m); // from mem_alloc; NULL: there are none
void subscribers_read(struct marathon *m, const struct json_tree *json);

// ---- show.c ----
enum { SHOW_TASKS = 1, SHOW_FAILURE = 2, SHOW_READINESS = 4, SHOW_STATS = 8 };
void show_definition(const struct app *app, struct json_writer *w); // of an app or a pod
// Shows the definition of an app or pod, from the form that app_store writes.
void show_stored(const struct json_tree *stored, struct arena *arena, struct json_writer *w);
void show_app(const struct app *app, unsigned what, struct json_writer *w);
void show_app_versions(const struct app *app, struct json_writer *w); // a list, the newest first
void show_task(const struct instance *i, bool with_service_ports, struct json_writer *w);
void show_time(struct json_writer *w, const char *key, int64_t ms);   // a member; 0: none
void show_ports(const struct instance *i, struct json_writer *w);     // a member
void show_addresses(const struct instance *i, struct json_writer *w); // likewise
void show_deployment(const struct marathon *m, const struct deployment *d, struct json_writer *w);
void show_steps(const struct deployment *d, struct json_writer *w);
void show_step(const struct step *step, struct json_writer *w);
const char *why_name(enum why why); // as the API has it
void show_queue_item(const struct app *app, bool with_offers, struct json_writer *w);

// ---- rest.c and its parts ----
// Starts the answer anew, and opens the object that is its body.
void answer_open(struct marathon_answer *answer, int status, struct json_writer *w);
void answer_invalid(struct marathon_answer *answer, const char *text); // 422, about the whole
struct rest_call {
    struct marathon *marathon;
    const struct marathon_request *request;
    struct marathon_answer *answer;
    struct arena *arena;
    const char *id;   // of the app, group or deployment in the path; "/" for none
    const char *verb; // what the path says behind it: "tasks", "versions", ...; NULL: nothing
    const char *item; // and behind that: a task, a time; NULL: nothing
    bool is_group;    // the path ended with /*: all apps in the group `id`
};
bool rest_is(const struct rest_call *c, const char *method);
bool rest_is_get(const struct rest_call *c); // or HEAD
void rest_refuse_path(struct rest_call *c);  // 404
// 405, with those that there are.
void rest_refuse_method(struct rest_call *c, const char *allowed);
bool rest_is_set(const struct rest_call *c, const char *name, bool fallback); // of the query
const char *rest_query(const struct rest_call *c, const char *name);          // NULL: not there
// All values of a name, one after another: start with *at = 0.
const char *rest_query_next(const struct rest_call *c, const char *name, size_t *at);
bool rest_read_id(struct rest_call *c, const char *path); // sets c->id; false: it answered 404
struct json_tree *rest_body(struct rest_call *c);         // NULL: the answer is an error
// A new answer, with 200.
void rest_open(struct rest_call *c, struct json_writer *w);
void rest_open_object(struct rest_call *c, struct json_writer *w); // and opens an object
// Answers 422 if there are problems. Returns whether it did.
bool rest_refuse(struct rest_call *c, const struct problems *p);
struct app *rest_find_app(struct rest_call *c, const char *id); // NULL: the answer is 404
// Answers with the version of an app or pod that the path names, or with 404.
void rest_show_version(struct rest_call *c, const struct app *app);
unsigned rest_embedded(const struct rest_call *c); // SHOW_..., by ?embed=
// Makes a change of an app out of what was given for it. False: the answer is an error.
struct rest_update {
    struct json_tree *given;
    const char *id;      // NULL: it is in `given`
    const char *base;    // the group that ids count from
    bool is_partial;     // fields that are not given stay
    struct place *place; // of `given` in the body
};
bool rest_read_app(struct rest_call *c, struct rest_update *update, struct change *ret_change);
bool rest_read_pod(struct rest_call *c, struct rest_update *update, struct change *ret_change);
// `groups`: as in a change set.
bool rest_change(struct rest_call *c, struct change *changes, size_t count,
                 const struct map *groups);
void rest_apps(struct rest_call *c);
void rest_pods(struct rest_call *c);
void rest_app_tasks(struct rest_call *c);
void rest_tasks(struct rest_call *c);
void rest_groups(struct rest_call *c);
void rest_queue(struct rest_call *c);
void rest_deployments(struct rest_call *c);
void rest_subscribers(struct rest_call *c);
void rest_jobs(struct rest_call *c);
void rest_job_queue(struct rest_call *c);
void rest_chronos(struct rest_call *c);

// ---- selector.c ----
// A selector of labels: "a", "a==b", "a!=b", "a in (b, c)", "a notin (b, c)", joined by commas.
// -EINVAL: it is none.
int selector_matches(const char *selector, const struct json_tree *labels, bool *ret_matches,
                     struct error *err);
