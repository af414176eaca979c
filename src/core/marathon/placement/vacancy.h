// SPDX-License-Identifier: Apache-2.0
//
// Tells whether an instance's agent could take its successor, once the instance has ended. An
// update asks this before it ends a task for the sake of its room.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/instances/instance.h"

// Returns whether the master's word is recent enough for vacancy_follows. If not, asks the master,
// and touches the app afterwards.
bool vacancy_is_known(struct app *app);
// Returns whether nothing speaks against it, by the app's current definition. Only an offer can
// tell of ports and quotas.
bool vacancy_follows(const struct instance *i);
// Returns how many more instances of the spec fit into what seems free on the node, up to `most`.
size_t vacancy_count(const struct node *node, const struct spec *spec, size_t most);
// Returns what the node could give to the spec if no job ran there.
struct amounts vacancy_find_room(const struct node *node, const struct spec *spec);
