// SPDX-License-Identifier: Apache-2.0
//
// A task lingers if its instance has given it up, and it may still run: its agent was silent then,
// or has returned with it. Such a task counts against its app's constraints on that agent, and the
// service asks about it until the master reports another state than a live one. Nothing is stored,
// since a new leader's reconciliation shows these tasks again.

#pragma once

#include "marathon/instances/instance.h"

// Both ignore a task whose id names no app.
void lingering_add(struct marathon *m, const char *task_id, const char *agent_id);
void lingering_remove(struct marathon *m, const char *task_id);
// Returns a map from an app's id to a map from a task's id to its agent's id.
const struct map *lingering_all(const struct marathon *m);
void lingering_free(struct marathon *m);
