// SPDX-License-Identifier: Apache-2.0
//
// An app, as far as its instances need it: a definition, the instances, their place in the queue,
// and the back-off. Users' apps and pods are such apps. So is each run of a job, and each submitted
// run that has tasks. The app's owner decides which instances there are (owner.h).

#pragma once

#include "marathon/definition/spec.h"
#include "marathon/state/state.h"

struct owner;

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
    WHY_SCARCE, // the agent has GPUs, and is offered only for runs (nodes.h)
    WHY_COUNT,
};

// A definition, and all that is derived from it.
struct version {
    int64_t time;          // ms since 1970; unique. The API calls it "version"
    int64_t configured_at; // `lastConfigChangeAt`; a task with another one is outdated
    struct arena *arena;   // of the rest; NULL: there is no definition yet
    Marathon__App *definition;
    char *shown;  // the definition's members as JSON, because clients often list all apps
    char *stored; // its stored form
    size_t stored_size;
    uint64_t hash; // of the definition without its number of instances; for stamps
    struct spec spec;
    struct health_plan *health; // NULL: it has no checks
};

// An earlier version, or the current one, as it is stored.
struct kept_version {
    int64_t time;
    char *text;
};

// What the service's own health checks have shown, of one app or of all (doubt.h).
struct doubt {
    int64_t passed_at; // monotonic: when a check last passed; 0: never
    int64_t killed_at; // monotonic: when an instance was killed since; 0: none was
    bool is_told;      // the log says that instances are spared
};

struct app {
    char *id;
    struct marathon *marathon;
    const struct owner *owner;
    void *of; // the owner's own record
    struct version current;
    bool is_removed;      // its owner frees it with its last instance
    bool is_exclusive;    // a job that shares its nodes with no other job
    bool is_command;      // a job that is being placed as a service's command, so like an app
    char *wait_text;      // the last result of holds_tell_wait
    uint64_t command_run; // the number of the last run that has started as its command
    bool has_published;   // one of its definitions has published ports
    size_t version_count;
    struct kept_version *versions;  // the oldest first
    struct health_plan *old_health; // caches the checks of one of them
    size_t digest_count;
    struct resolved_tag *digests; // of its configurations (digests.h)
    struct list touched;          // in a list of the fleet: something has changed
    // The instances.
    struct list instances; // those that are SCHEDULED come first
    size_t instance_count;
    size_t stopping_count;    // instances with `is_stopping`
    size_t inactive_count;    // instances that are INACTIVE
    size_t scheduled_count;   // instances that are SCHEDULED
    struct list reservations; // those without an instance come first
    int64_t volumes_due_at;   // monotonic: until when it waits for inherited volumes; 0: not yet
    struct holding *holding;  // of its user's limits (holding.h); NULL: nothing yet
    // Failures.
    char *failure;          // the last one, as JSON; NULL: none
    char *earlier_failures; // NULL: none
    char *ended_tasks;      // likewise; also those that have not failed
    int64_t delay_ns;       // before the next launch; 0: none
    int64_t delayed_until;  // monotonic
    int64_t last_end;       // monotonic: when a task last ended unasked
    struct timer timer;     // fires when the delay is over
    struct doubt doubt;
    int64_t silent_at; // monotonic: when a task last left a health check unanswered; 0: never
    // The queue.
    struct list waiting;                  // in the queue, while instances wait for offers
    int64_t waiting_since;                // ms
    uint64_t round;                       // the last round of offers that it has seen
    uint64_t offers[WHY_COUNT];           // the offers seen while it waits, by outcome
    uint64_t last_offers[WHY_COUNT];      // the same for the last round only
    bool lacks_oci;                       // all agents of that round lacked the runtime oci
    bool lacks_bridge;                    // likewise, its bridge
    bool lacks_traffic;                   // only a network probe ruled an agent of that round out
    bool lacks_part;                      // an agent of that round had a part broken that it needs
    int64_t last_unused_at, last_used_at; // ms; 0: never
    int64_t lacking_at;   // monotonic: when an agent last had too little room; 0: never
    int64_t spread_until; // monotonic: the end of its last wait for emptier nodes (spread.h)
    struct list holds;    // struct room_hold (placement/holds.h)
    int64_t free_since;   // monotonic: its room has been free but not offered since; 0: it has not
    int64_t scanned_at;   // monotonic: when all nodes were last searched for its holds; 0: never
    size_t unused_count;
    struct unused_offer *unused; // some of the last round's unused offers
};

// ---- app.c ----
struct app *app_new(struct marathon *m, const char *id, const struct owner *owner, void *of);
void app_free(struct app *app);                                     // it must have no instance
struct app *app_find_any(const struct marathon *m, const char *id); // also a removed one; or NULL
// Replaces the app's definition by a copy of a normalized one.
void app_define(struct app *app, const Marathon__App *definition);
const char *app_user(const struct app *app); // as definition_user
bool app_is_barred(const struct app *app);   // its maker's account may start no work
bool app_is_held(const struct app *app);     // that lasts only until a restore is confirmed
void app_touch(struct app *app);             // its owner settles it in this step
// Touches the app again by that monotonic time, and asks for offers then.
void app_wake(struct app *app, int64_t deadline);
// Adds as many instances as this step allows, and touches the app in the next step for the rest.
void app_add_instances(struct app *app, size_t count);
void app_extend_delay(struct app *app, int64_t ms); // nothing is launched for at least that long
void app_delay(struct app *app);                    // backs off, after a task has ended unasked
void app_reset_delay(struct app *app);
bool app_is_delayed(const struct app *app);
struct app_tally {
    size_t staged, running, healthy, unhealthy;
};
struct app_tally app_count(const struct app *app);

// ---- versions.c ----
// Gives the version a copy of a normalized definition. Its times stay.
void version_define(struct version *version, const Marathon__App *definition);
void version_clear(struct version *version); // frees what it holds
// Adds the current version to the kept ones. `text` is a JSON object with a member "definition".
// `is_scaling`: only the number has changed.
void app_keep_version(struct app *app, const char *text, bool is_scaling);
size_t app_drop_version(struct app *app, size_t at); // not the newest; returns its bytes
// Marks the kept versions from `time` on that have its configuration, as a release that was given
// up before its instances were replaced.
void app_mark_unfinished(struct app *app, int64_t time);
void app_mark_finished(struct app *app); // clears that mark for the current configuration
int64_t version_read_configured(const struct kept_version *version); // its `configured_at`
#define UNFINISHED_MARK "{\"unfinished\":true," // begins the text of a release that was given up
bool version_is_unfinished(const struct kept_version *version);
const struct kept_version *app_version_find(const struct app *app, int64_t time); // or NULL
// Returns the newest version that is not later than `time`, or NULL.
const struct kept_version *app_version_at(const struct app *app, int64_t time);
// Reads the definition from such a text. Returns NULL if `text` is NULL or has none.
Marathon__App *app_parse(const char *text, struct arena *arena);
// Parses a kept version's text. Returns NULL if it is not kept.
struct json_tree *app_read_version(const struct app *app, int64_t time, struct arena *arena);

// ---- failures.c ----
struct task_failure {
    const char *task_id, *state, *message, *host, *agent_id;
    const char *node_name; // NULL: the same as `host`
    int64_t version;
    bool never_started; // its agent could not start it, so it has no output
    bool is_repeat;     // its instance had started again, and nobody has stopped it
};
void app_note_failure(struct app *app, const struct task_failure *failure); // `lastTaskFailure`
void app_note_ended(struct app *app, const struct task_failure *end);       // `endedTasks`
