// SPDX-License-Identifier: Apache-2.0
//
// An instance is a slot that holds one task at a time. It points to its app, which outlives it.
//
//   SCHEDULED ──offer──> PROVISIONED ──> STAGING ──> STARTING ──> RUNNING
//       ^                     │             │            │          │ ^
//       └──── its task ended (a stopping instance is removed) ──────┘ │
//                                              UNREACHABLE <──────────┘
//                                                   │ inactiveAfterSeconds
//                                                   v
//                                               INACTIVE ──> gone (expungeAfterSeconds, or its task
//                                                            ended and the app has enough others)

#pragma once

#include "marathon/instances/amounts.h"
#include "marathon/instances/app.h"
#include "model/task_state.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME

enum instance_state {
    INSTANCE_SCHEDULED,
    INSTANCE_PROVISIONED, // the launch was sent
    INSTANCE_STAGING,
    INSTANCE_STARTING,
    INSTANCE_RUNNING,
    INSTANCE_UNREACHABLE,
    INSTANCE_INACTIVE, // unreachable or presumed dead, and replaced
};

enum health { HEALTH_UNKNOWN, HEALTH_GOOD, HEALTH_BAD };

// Only instances that start during a deployment have to pass the readiness check.
enum readiness { READINESS_NOT_ASKED, READINESS_PENDING, READINESS_SHOWN };

// Whose an instance is, for what it holds of a node. The last kind has a reservation of its own.
enum tenant { TENANT_RUN, TENANT_APP, TENANT_RESERVED, TENANT_KINDS };

// For the agent of an instance's predecessor (placement/sticky.h). The instance keeps its wish
// while it runs there. Only the first two members are stored, so a new leader begins the wait anew.
struct wish {
    char *agent_id, *host;
    int64_t since; // monotonic: when the wait began; 0: not yet, as during a back-off
    bool is_over;  // the wait has ended
};

struct wish *wish_free(struct wish *wish); // NULL is fine; returns NULL

struct instance {
    char *id; // "shop_web.instance-<uuid>"
    struct app *app;
    struct list in_app;
    enum instance_state state;
    enum health health; // good when all its checks pass
    bool is_stopping;   // it is removed when its task has ended
    bool only_pulls;    // its task only pulls the image (apps/prepull.h)
    bool is_killing;    // the master was asked to end the task
    bool is_draining;   // but not yet: the load balancers still need it. Not stored
    bool has_ended;     // its task has, and cannot come back
    bool is_torn_down;  // its task is of a framework that we have lost
    bool is_condemned;  // the kill is for failing one of our health checks
    bool is_reclaimed;  // its task has a definition that the restored state lacks
    int64_t killed_at;  // ms since 1970: when the master was first asked
    int64_t due_at;     // ms: the task's deadline; 0: its grace period applies
    bool is_doubted;    // its task is from before a restore, so the state may lack its successors
    bool skips_ids;     // a lost state may have given the id of its next task
    bool is_loaded;     // it is from the stored state, which may be an older copy
    bool is_unanswered; // the master has not answered its reconciliation yet
    bool is_silent;     // its agent has fallen silent, and nothing is known since (silent.h)
    bool has_lease;     // its task pauses when its agent is silent (model/lease.h)
    bool keeps_data;    // on its node's disk, by its `check`; so it stays there (sticky.h)
    bool has_check;     // its task has health checks
    bool is_unheard;    // some check has had no result since our start
    struct health_plan *plan;   // the checks of that definition; NULL: none
    struct check_state *checks; // one for each of them
    bool has_image_check;       // its only check is the HEALTHCHECK of its image
    bool has_image;             // its agent has reported that it has the whole image. Not stored
    bool awaits_port;           // its task does not listen yet (model/ready_ports.h)
    enum readiness readiness;
    int probe_status;              // of the last readiness response; 0: none
    char *probe_type, *probe_body; // of that response, with `preserveLastResponse`
    uint32_t incarnation;          // counts its tasks; part of the task id
    int64_t version;               // of the definition that its task has (ms)
    int64_t configured_at;         // the app's `configured_at` at the launch
    int64_t staged_at;             // ms since 1970; 0: not yet. So are the next two
    int64_t started_at;
    int64_t unreachable_at;
    int64_t told_start;    // of a run's task: `started_at` by its agent's clock; 0: not known
    int64_t start_marks;   // of a run's task, for outcome_mark; 0: it has none
    int64_t unknown_since; // monotonic: the master does not know the task; or 0
    char *agent_id, *host, *region, *zone; // NULL while SCHEDULED
    char *node_name;   // NULL: the same as `host`, or not known; see instance_node_name()
    char *agent_ip;    // for probes, if `host` cannot be resolved; NULL: not known, or the same
    char *failed_on;   // the agent that failed its last task, until the next one; NULL: none
    int64_t failed_at; // ms
    struct wish *wish; // for its predecessor's agent (sticky.h); NULL: none
    size_t port_count;
    int32_t *ports;       // host ports; 0: that port is not mapped
    size_t value_count;   // one per constraint
    char **values;        // the agent's values at the launch; NULL: none
    size_t address_count; // of the container
    char **addresses;
    char *pull;                      // the progress of its image's pull; NULL: none. Not stored
    char *published;                 // the task's `published` as JSON; NULL: none
    char *check_result;              // `checkResult` as JSON; NULL: none yet
    struct reservation *reservation; // with its persistent volumes; NULL: none yet
    size_t task_count;               // a pod's containers; 0 for an app, or if SCHEDULED
    struct pod_task *tasks;
    uint32_t position, rank;  // for instances that start together: which set, and its place there
    struct list ranks;        // a ring of that set's instances, in the order of their ranks
    struct list on_node;      // node_table.h
    struct node_entry *entry; // where tenancy.c has counted the next two; NULL: nowhere
    enum tenant tenant;
    struct amounts held;
    int64_t shared_gpu;   // the id of the GPU that its task has a share of; 0: none
    struct task_use used; // by the last of its tasks that was measured
    struct timer timer;   // the timeout of the current state
    struct marathon *marathon;
};

// ---- life cycle ----
struct instance *instance_add(struct app *app); // it waits for offers
// Makes an instance that is in no queue, for an owner that places it at once.
struct instance *instance_new(struct marathon *m, struct app *app, const char *id);
void instance_remove(struct marathon *m, struct instance *i);
void instance_set_state(struct marathon *m, struct instance *i, enum instance_state state);
void instance_start_again(struct instance *i);  // forgets its task; it is SCHEDULED
void instance_set_inactive(struct instance *i); // as if its agent had been away for too long

// ---- lookup ----
const struct map *instances_all(const struct marathon *m); // id -> struct instance
// Finds the instance for "<instance>._app.<n>" or "<instance>.<container>.<n>". Returns NULL if
// there is none.
struct instance *instance_of_task(const struct marathon *m, const char *task_id,
                                  uint32_t *ret_incarnation);
void instance_put_task_id(const struct instance *i, struct buf *out);
void instance_send_order(const struct instance *i, const char *order); // model/task_message.h

// ---- killing ----
// Kills the task. The instance then starts again, or with `for_good` is removed.
void instance_kill(struct marathon *m, struct instance *i, bool for_good);
// Kills the task for a user. A task on an unreachable agent is given up, and killed if it returns.
// May free the instance.
void instance_end_task(struct marathon *m, struct instance *i);
// Kills the instance for good, with a deadline. This also shortens a kill that is under way.
void instance_hurry(struct marathon *m, struct instance *i, int64_t within_ms);
int64_t instance_kill_end(const struct instance *i); // when a kill's grace period ends, in ms
void instance_kill_again(struct marathon *m, struct instance *i); // only if a kill is under way
void instance_review_drain(struct instance *i);                   // after a load balancer's report

// ---- questions ----
// Returns whether the instance counts towards the app's `instances`.
bool instance_is_alive(const struct instance *i);
bool instance_is_ready(const struct instance *i); // runs, and is healthy
// The same by results that may be a former leader's: enough to show it, but not to kill others.
bool instance_seems_ready(const struct instance *i);
// Returns whether it has a task with another configuration than that version's.
bool instance_differs(const struct instance *i, const struct version *version);
bool instance_is_outdated(const struct instance *i); // it differs from the current version
// Returns a result of the instance's checks as it may be shown. A good result counts only while
// the agent answers.
enum health instance_shown_health(const struct instance *i, enum health result);
const char *instance_condition(const struct instance *i);
Mesos__V1__TaskState instance_task_state(const struct instance *i);

// ---- instance_store.c ----
void instance_keep(const struct instance *i); // has it written at the end of the step
char *instance_write(const struct marathon *m, const char *id); // for a struct stored_kind
// Restores an instance of `app`, which may be NULL. Returns NULL if the record is invalid.
struct instance *instance_read(struct app *app, const char *id, const struct json_tree *json);

// ---- events.c: each writes a key and its value ----
void show_ports(const struct instance *i, struct json_writer *w);
void show_addresses(const struct instance *i, struct json_writer *w);
