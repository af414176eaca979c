// SPDX-License-Identifier: Apache-2.0
//
// The world's master and its agents. Only world.c calls these; tests use world.h.

#pragma once

#include "world.h"

struct world_task *master_find_task(struct world *w, const char *id);
void master_take_call(struct world *w, const Mesos__V1__Scheduler__Call *call);
void master_offer(struct world *w);
void master_move_tasks(struct world *w);
void master_tell_room(struct world *w);
void master_tell_agents(struct world *w);
void master_tell_nodes(struct world *w); // world_nodes.c
