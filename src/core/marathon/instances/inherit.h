// SPDX-License-Identifier: Apache-2.0
//
// A service that has lost its state takes its former framework over (marathon_take_over), and
// inherits tasks that it knows nothing about. An inherited task keeps running until an app with its
// id is defined. The app's instances then replace such tasks, a few at a time. Tasks of
// submitted runs go on until they end.

#pragma once

#include "marathon/internal.h"

// ---- storage and life cycle ----
char *inherit_store(const struct marathon *m); // the caller frees it; NULL: nothing was taken over
void inherit_read(struct marathon *m, const struct json_tree *json);
void inherit_free(struct marathon *m);
void inherit_forget_tasks(struct marathon *m); // the master has ended them all
void inherit_subscribed(struct marathon *m);
// Call at each reconciliation. Returns whether the next one should follow soon.
bool inherit_reconcile(struct marathon *m);

// ---- tasks ----
// Takes the status of a task that belongs to no instance. Returns whether the task is inherited.
bool inherit_take_status(struct marathon *m, const Mesos__V1__TaskStatus *status);
bool inherit_has_tasks(const struct marathon *m, const char *app_id);
void inherit_kill(struct marathon *m, const char *task_id); // does nothing for other tasks
// Kills as many of the app's inherited tasks as its minimum health allows.
void inherit_settle(struct marathon *m, struct app *app);
// Returns how many of the app's waiting instances may start without running twice.
size_t inherit_room(const struct app *app);
// Returns false while the app's former persistent volumes may still be offered.
bool inherit_may_reserve(struct app *app);
