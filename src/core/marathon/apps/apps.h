// SPDX-License-Identifier: Apache-2.0
//
// Users' apps and pods, with their groups and deployments. Others see only this header.

#pragma once

#include "marathon/instances/owner.h"
#include "marathon/recovery/inherit.h"

struct findings;
struct rest_call;

extern const struct owner apps_owner;

// ---- life cycle ----
void apps_begin(struct marathon *m);
void apps_resume(struct marathon *m);        // call when the stored state is loaded
void deployments_resume(struct marathon *m); // call after all owners have resumed
void apps_free(struct marathon *m);

// ---- an older copy of the state ----
void apps_restore(struct marathon *m);
void apps_adopt(struct app *app, const struct newer_task *task); // after VERDICT_ADOPT

// ---- a step ----
bool deployments_have_moved(const struct marathon *m); // an app of some has been settled
void deployments_advance(struct marathon *m);          // those that have moved; may touch apps
// Takes a probe's result. Returns false if `id` is not an autoscaling request's.
bool autoscale_take_answer(struct marathon *m, const char *id, int status, const char *body);

// ---- questions ----
const struct map *apps_all(const struct marathon *m); // id -> struct app, also the removed ones
struct app *app_find(const struct marathon *m, const char *id);   // NULL for a removed app, too
void apps_add_roles(const struct marathon *m, struct map *roles); // as keys
void apps_count(const struct marathon *m, struct marathon_counts *counts);
bool apps_find_troubles(struct findings *f);                 // a findings_fn
void deployments_cancel(struct marathon *m, const char *id); // if there is one; without a rollback

// ---- the package `backup` (backups.c) ----
void backups_begin(struct marathon *m);
void backups_free(struct marathon *m);
bool backups_are_installed(struct marathon *m);
bool backups_find_troubles(struct findings *f); // a findings_fn

// ---- the API ----
// Returns the version of the app, pod or group with that id, or 0 if there is none.
int64_t apps_find_version(const struct marathon *m, const char *id);
void rest_backups(struct rest_call *c);
void rest_apps(struct rest_call *c);
void rest_pods(struct rest_call *c);
void rest_groups(struct rest_call *c);
void rest_images(struct rest_call *c);
void rest_schedules(struct rest_call *c);
void rest_tasks(struct rest_call *c);
void rest_queue(struct rest_call *c);
void rest_deployments(struct rest_call *c);
void rest_drains(struct rest_call *c);
void rest_subscribers(struct rest_call *c);

// ---- what it stores ----
extern const struct stored_kind stored_app, stored_group, stored_deployment, stored_past;
extern const struct stored_kind stored_newest;
extern const struct stored_kind stored_subscribers;

// ---- what a drain relies on (rest_drains.c) ----
// Returns whether others may be ended because this one serves. Its agent must also be present.
bool instance_is_dependable(const struct instance *i);
size_t app_ready_needed(const struct app *app); // that a drain leaves it
