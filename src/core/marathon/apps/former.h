// SPDX-License-Identifier: Apache-2.0
//
// An app's former definition during a change, and how many instances keep it.

#pragma once

#include "marathon/apps/deployed.h"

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
// Returns how many instances may have the current definition.
size_t steps_target(const struct app *app, size_t instances);
// Returns how many waiting instances get the current definition. The others get the former one.
size_t steps_room(const struct app *app);
// Returns the former version, parsed, with the current number of instances. There must be one.
const struct version *steps_former_version(struct app *app);
