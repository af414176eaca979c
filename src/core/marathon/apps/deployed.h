// SPDX-License-Identifier: Apache-2.0
//
// An app or a pod that a user has deployed. instances/ has its definition and its
// instances. This is the rest: what deployments are doing to it, and how it scales.

#pragma once

#include "base/check.h"
#include "marathon/apps/apps.h"
#include "marathon/apps/exits.h"
#include "marathon/apps/once.h"
#include "marathon/apps/schedule.h"
#include "marathon/apps/watch.h"

struct change_set;
struct deployment;
struct launch;

enum plan_type { PLAN_NONE, PLAN_STOP, PLAN_START, PLAN_SCALE, PLAN_RESTART };

// What stacks/ hears of the apps.
struct change_listener {
    // Is called before the first of the changes is made.
    void (*on_change)(struct marathon *m, const struct change_set *set, const struct deployment *d);
    void (*on_app)(struct app *app); // it was defined, or settled
    void (*on_freed)(struct app *app);
    // A stack's releases are versions of its group, too. Adds those before that time, newest first.
    void (*list_versions)(const struct marathon *m, const char *id, int64_t before,
                          struct json_tree *versions, struct arena *arena);
    // Returns the stored apps of such a version as a JSON object, by their ids; or NULL.
    const char *(*find_content)(const struct marathon *m, const char *id, int64_t version,
                                struct arena *arena);
};

struct apps {
    const struct change_listener *listener;
    const struct owner *owner; // of each of them
    struct map by_id;          // struct app
    struct map groups;         // id -> struct app_group; without "/", which always exists
    struct map enforcing;      // see struct definition_rules
    struct map deployments;    // id -> struct deployment
    struct list moved;         // deployments to advance, once for all their apps
    struct moves *moves;       // move_order.c
    struct map subscribers;    // URL that gets events -> its maker's name, or ""
};

// The last request to resolve the app's tag anew (prepull.h). Not stored.
struct tag_lookup {
    int64_t configured_at; // of its task, and so of its digest; no definition has it. 0: none
    char *image;           // NULL: the app's own
    bool is_launched;
    char *failure;  // NULL: none
    unsigned cause; // of that, in base/codes.h
};

struct deployed {
    int64_t instances_before_stop; // 0: it is not stopped (stop.c)

    int64_t scaled_at;           // `lastScalingAt`
    struct changed_app *change;  // the entry of the deployment that changes its definition; or NULL
    struct changed_app *scaling; // the same for a deployment that changes only its number
    enum plan_type plan;         // what `change` does to it; NONE before its step
    struct former *former;       // NULL: all instances may have the current definition
    struct autoscale *autoscale; // NULL: no autoscaling
    struct move *move;           // NULL: no instance is moving off an agent
    int64_t owed_since;    // monotonic: since when a daemon's instances wait for their agents; or 0
    int64_t crowded_since; // monotonic: since when only its old instances are in the way; or 0
    int64_t pulled;        // the `configured_at` that needs no pull any more (prepull.h); or 0
    char *pulled_on;       // the agent whose pull has just made way for the program; or NULL
    int64_t pulled_at;     // monotonic: the end of that pull
    char *unknown;         // the unknown fields of its last request, as a JSON list; NULL: none
    char *undone; // what the service has undone or held back since the last change; NULL: nothing
    struct watch watch;
    struct once once;
    struct timetable timetable;
    struct tag_lookup lookup;
    struct exits exits;
    bool reuses_gpus; // its update has no room for an extra instance (`reuseGpus`)
};

static inline struct deployed *deployed(const struct app *app)
{
    CHECK(app->owner == app->marathon->apps->owner);
    return app->of;
}

// ---- deployed.c ----
struct app *deployed_find(const struct marathon *m, const char *id); // also a removed one; or NULL
struct app *deployed_new(struct marathon *m, const char *id);
void deployed_define(struct app *app, const Marathon__App *definition); // as app_define
void app_set_instances(struct app *app, size_t count); // in place: no new version, no deployment
// Logs what the service has done by itself, and shows it as a warning of the app.
void app_note_undone(struct app *app, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void app_note_once(struct app *app, const char *text); // likewise, unless the warning has it
// Returns false for NULL, or after the app has left the list.
bool changed_is_held(const struct changed_app *changed);
// Returns whether a deployment is starting or replacing the app's instances, or has yet to set
// their number. A paused one does neither.
bool app_is_changing(const struct app *app);
// Whether the app has had that digest, and has returned to its present one.
bool app_has_left_digest(const struct app *app, const char *digest);
const char *plan_name(enum plan_type type);

// ---- apps_restore.c ----
// Whether the state was restored, and it is not known yet which of its instances still run.
bool app_awaits_answers(const struct app *app);
// Call before the instances beyond its number are ended. After a restore nobody has asked for that.
void app_note_surplus(struct app *app);

// ---- deployed_store.c: the caller frees these ----
char *app_store(const struct app *app);
char *app_store_whole(const struct app *app); // the same, with its former definition

// ---- deployed_tasks.c: members of apps_owner ----
size_t deployed_place(struct app *app, size_t *room);
void deployed_set_variables(const struct instance *i, struct variables *v);
void deployed_complete_task(const struct launch *launch, Mesos__V1__TaskInfo *task,
                            struct arena *arena);
void deployed_take_state(struct instance *i);
void deployed_note_digest(struct instance *i);
void deployed_lose_task(struct instance *i);
void deployed_leave_volumes(struct instance *i);
void deployed_take_end(struct instance *i, const Mesos__V1__TaskStatus *status);
