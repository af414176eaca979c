// SPDX-License-Identifier: Apache-2.0
//
// The fields that Meseta adds to Marathon's apps: a change in steps (`upgradeStrategy.steps`), one
// instance on every agent (`scheduler`), autoscaling (`autoscale`), and successors that stay on
// their agents (`sticky`). All functions take a normalized definition.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "marathon/definition/definition.h"

// Checks these fields, and makes `autoscale.app` an absolute id.
void rollout_check(struct problems *p, const struct definition_rules *rules, Marathon__App *app,
                   const struct place *at);

bool rollout_is_sticky(const Marathon__App *app);
bool rollout_is_daemon(const Marathon__App *app);
// Returns how many instances have the new definition after `step`, counted from 0. Beyond the last
// step, all have it.
size_t rollout_target(const Marathon__App *app, size_t step, size_t instances);
size_t rollout_count(const Marathon__App *app); // of steps
// Returns the pause after `step`. A negative value means until a user resumes the change.
int64_t rollout_wait_ms(const Marathon__App *app, size_t step);
// Returns how long a step may take before the change is rolled back. 0 means no limit.
int64_t rollout_limit_ms(const Marathon__App *app);
// Returns how long a new instance must run before it may replace an old one. `usual_ms` is for an
// app that says nothing.
int64_t rollout_trial_ms(const Marathon__App *app, int64_t usual_ms);
