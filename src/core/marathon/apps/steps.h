// SPDX-License-Identifier: Apache-2.0
//
// Changes in steps, during which an app has two definitions.

#pragma once

#include "marathon/apps/deployment.h"

struct change;

// The definition that an app's instances keep until their turn comes.
struct former {
    char *text; // as app_store wrote it
    char *role;
    size_t part;            // the current step of a change in steps
    struct version version; // its definition is parsed when an instance first needs it
};

// Sets the app's former definition to a copy of `text`, which app_store wrote. NULL clears it.
void steps_set_former(struct app *app, const char *text, size_t part);
// Reads the former definition from what app_store_whole wrote.
void steps_read_former(struct app *app, const struct json_tree *stored);
// Chooses the former definition for a change, and may set its `configured_at`. The app does not
// have the new definition yet.
void steps_prepare(struct app *app, struct change *change, bool is_return);
// Call when an action of a deployment begins, or resumes after a restart.
void steps_begin(struct marathon *m, struct deployment *d, struct plan_action *action);
// Call when the current part is done. Returns whether the action has to pause.
bool steps_pause(struct marathon *m, struct deployment *d, struct plan_action *action);
// Clears the former definition, unless the app is in one of its steps.
void steps_end(struct app *app);
void steps_recover(struct app *app);                        // call when the stored state is loaded
void steps_watch(struct marathon *m, struct deployment *d); // sets its timer
// Resumes the paused app `id`, or all if that is NULL. Returns how many apps resume.
size_t steps_continue(struct marathon *m, struct deployment *d, const char *id);
// Returns how many instances may have the current definition.
size_t steps_target(const struct app *app, size_t instances);
// Returns how many waiting instances get the current definition. The others get the former one.
size_t steps_room(const struct app *app);
// Returns the former version, parsed, with the current number of instances. There must be one.
const struct version *steps_former_version(struct app *app);
void show_pause(const struct app *app, const struct plan_action *action, struct json_writer *w);
