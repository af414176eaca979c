// SPDX-License-Identifier: Apache-2.0
//
// Tells whether an instance's agent could take its successor, once the instance has ended. An
// update asks this before it ends a task for the sake of its room.

#pragma once

#include "marathon/instances/instance.h"

// Returns whether the master's word is recent enough for vacancy_follows. If not, asks the master,
// and touches the app afterwards.
bool vacancy_is_known(struct app *app);
// Returns whether nothing speaks against it, by the app's current definition. Only an offer can
// tell of ports and quotas.
bool vacancy_follows(const struct instance *i);
