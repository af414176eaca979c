// SPDX-License-Identifier: Apache-2.0
//
// Looks up the Unix groups that the queue's settings name, on a thread.

#pragma once

#include "marathond/internal.h"

void unix_groups_look_up(void *ctx, const struct map *names); // for marathon_effects
void unix_groups_free(struct marathon_server *server);
