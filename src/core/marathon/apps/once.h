// SPDX-License-Identifier: Apache-2.0
//
// Apps with `runOnce`, such as a database's migration. Their number of instances is 0. Each
// configuration gets one extra instance, until its task has succeeded or has no retry left. The
// app's deployment goes on only after a success, so the apps that depend on it stay as they are.
//
// A task that is lost with its node, or ended by a drain or a reboot, starts again, and uses up no
// retry. A success is *stale* once a volume of the step, or of an app that it depends on, has got
// other files. The step then runs again with its next deploy.

#pragma once

#include "marathon/instances/instance.h"

enum once_state { ONCE_PENDING, ONCE_SUCCEEDED, ONCE_FAILED };

// What has become of the tasks of one configuration.
struct once {
    int64_t configured_at; // 0: no task has ended
    int64_t failure_count;
    bool has_succeeded;
    bool is_stale;            // a volume was replaced since the last task that succeeded
    char *task_id, *agent_id; // of the task that ended last; empty after once_skip without one
};

bool app_runs_once(const struct app *app);
bool app_is_scheduled(const struct app *app); // it has a `schedule`, and so no standing instance
enum once_state once_state(const struct app *app); // ONCE_PENDING for other apps
bool once_is_stale(const struct app *app);
// Returns whether a step of the app's stack, or among its dependencies, has yet to succeed.
bool once_holds_back(const struct app *app);
void once_note_replaced_volume(struct marathon *m, const char *name, const struct app *holder);
void once_settle(struct app *app);
// Records the end of a task. Returns whether its instance is no longer needed.
bool once_take_end(const struct instance *i, const Mesos__V1__TaskStatus *status);
void once_skip(struct app *app); // counts the current configuration as succeeded
void once_show(const struct app *app, struct json_writer *w); // the member `runOnceState`, if any

// The member "once" of a stored app. once_store appends it with a comma, if a task has ended.
void once_store(const struct once *once, struct buf *out);
void once_load(struct once *once, const struct json_tree *stored_app_json);
void once_clear(struct once *once);
