// SPDX-License-Identifier: Apache-2.0
//
// A service that has lost its state takes its former framework over (marathon_take_over), and
// inherits tasks that it knows nothing about. An inherited task keeps running until an app with its
// id is defined. The app's instances then replace such tasks, a few at a time. Tasks of
// submitted runs go on until they end.

#pragma once

#include "marathon/instances/app.h"

// ---- the framework ----
void inherit_begin(struct marathon *m); // it has been taken over
void inherit_subscribed(struct marathon *m);
void inherit_forget_tasks(struct marathon *m); // the master has ended them all

// ---- tasks ----
bool inherit_has_tasks(const struct marathon *m, const char *app_id);
void inherit_kill(struct marathon *m, const char *task_id); // does nothing for other tasks
// Kills the app's inherited tasks, but for `needed` of them. Each container of a pod counts.
void inherit_keep_only(struct app *app, size_t needed);
// Returns how many of the app's waiting instances may start without running twice.
size_t inherit_room(const struct app *app);
