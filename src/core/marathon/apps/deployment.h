// SPDX-License-Identifier: Apache-2.0
//
// A deployment: the apps that have changed, and the steps that bring their instances in line.

#pragma once

#include "base/uuid.h"
#include "marathon/apps/deployed.h"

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
    bool is_same;      // a restart with the same definition and digest; not stored
    bool is_ahead;     // it has begun while an app of an earlier step is still on trial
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
    size_t step_count;
    struct step *steps;
    size_t current;     // index of the current step
    bool is_return;     // it rolls another deployment back
    const char *reason; // why it failed; NULL: no reason is given
    struct marathon *marathon;
    struct list moved;  // in `moved` of struct apps, after one of its apps was settled
    struct timer timer; // for the end of a pause, or a timeout
};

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
