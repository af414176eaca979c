// SPDX-License-Identifier: Apache-2.0
//
// What a definition says beyond Marathon's of how instances come about: a change in steps
// (`upgradeStrategy.steps`), one instance on every agent (`scheduler`), and a number that follows a
// measure (`autoscale`). All of a whole one.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "marathon/problems.h"

// May put whole ids into the place of relative ones.
void rollout_check(struct problems *p, struct json_tree *app, const struct place *at);

bool rollout_is_daemon(const struct json_tree *app);
// How many of the instances have the new definition after that step, counted from 0; after the last
// one all.
size_t rollout_target(const struct json_tree *app, size_t step, size_t instances);
size_t rollout_count(const struct json_tree *app); // of steps
// How long the change stops after that step; negative: until somebody lets it go on.
int64_t rollout_wait_ms(const struct json_tree *app, size_t step);
// How long a step may take before the change is taken back; 0: as long as it wants.
int64_t rollout_limit_ms(const struct json_tree *app);
// A member that differs, and that no running task can take on; NULL: there is none.
const char *rollout_find_restart(const struct json_tree *before, const struct json_tree *after);
