// SPDX-License-Identifier: Apache-2.0
//
// Tells whether an instance's agent could take its successor, once the instance has ended. An
// update asks this before it ends a task for the sake of its room.

#pragma once

#include "marathon/instances/instance.h"

enum vacancy {
    VACANCY_NONE,   // the agent takes no tasks, fails a constraint, or lacks room
    VACANCY_LIKELY, // nothing speaks against it, but only an offer can tell
    VACANCY_SURE,
};

// Returns whether the master's word is recent enough for vacancy_after. If not, asks the master,
// and touches the app afterwards.
bool vacancy_is_known(struct app *app);
// Judges by the app's current definition. What runs hold counts as free, since they end.
enum vacancy vacancy_after(const struct instance *i);
