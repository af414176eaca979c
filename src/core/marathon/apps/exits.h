// SPDX-License-Identifier: Apache-2.0
//
// Apps with a `restartPolicy`. An instance whose program exits for good is removed, and the app's
// number falls by one, in place. So the next deploy starts it again, as `docker compose up` does.
//
// A task that is killed, or lost with its node, has not exited, and starts again.

#pragma once

#include "marathon/instances/instance.h"

// What has happened since the app's last change.
struct exits {
    int64_t version;       // of the app when this was counted
    int64_t count;         // of the instances that have exited for good
    int64_t failed_count;  // those of them that have failed
    int64_t restart_count; // after failures
};

struct exits exits_of(const struct app *app);
// Records the end of a task. Returns whether its instance is no longer needed.
bool exits_take_end(const struct instance *i, const Mesos__V1__TaskStatus *status);
void exits_show(const struct app *app, struct json_writer *w); // the member `exitState`, if any

// The member "exits" of a stored app. exits_store appends it with a comma, if a task has exited.
void exits_store(const struct app *app, struct buf *out);
struct exits exits_load(const struct json_tree *stored_app_json);
