// SPDX-License-Identifier: Apache-2.0
//
// Functions on the record of the cluster's settings. Those that change the record take a copy that
// lives in `arena`. A NULL `node` stands for any node that has no settings of its own.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/settings.pb-c.h"

// In the order of a rollout.
enum settings_daemon { SETTINGS_MASTER, SETTINGS_MARATHON, SETTINGS_AGENT, SETTINGS_DAEMON_COUNT };
extern const char *const settings_daemon_names[SETTINGS_DAEMON_COUNT];
int settings_find_daemon(const char *name); // -1: there is none

enum { SETTINGS_COUNT_MAX = 2000, SETTINGS_SIZE_MAX = 256 * 1024 };

// ---- reading ----

// Without `with_trials`, a setting that no daemon has started with has its former value. The result
// points into `stored`.
Meseta__Settings__Values *settings_values(struct arena *arena,
                                          const Meseta__Settings__Stored *stored,
                                          enum settings_daemon daemon, const char *node,
                                          bool with_trials);
void settings_sort(Meseta__Settings__Values *values); // by name
// It depends only on the names and values.
uint64_t settings_digest(const Meseta__Settings__Values *values);
const char *settings_find_value(const Meseta__Settings__Values *values, const char *name);
// NULL: the settings of that kind were never changed.
const Meseta__Settings__Revision *settings_revision(const Meseta__Settings__Stored *stored,
                                                    enum settings_daemon daemon);
// Whether that daemon's values contain a trial.
bool settings_has_trial(const Meseta__Settings__Stored *stored, enum settings_daemon daemon,
                        const char *node);
int settings_check_size(const Meseta__Settings__Stored *stored, struct error *err); // -EINVAL

// ---- changing ----

// Sets or unsets one setting, as a trial.
void settings_change(struct arena *arena, Meseta__Settings__Stored *stored,
                     const Meseta__Settings__Setting *change);
// Begins a new revision, without a rejection. Daemons that have failed then try again.
Meseta__Settings__Revision *settings_revise(struct arena *arena, Meseta__Settings__Stored *stored,
                                            enum settings_daemon daemon, int64_t now_ms);
// That daemon has started with its values. `local` lists the flags that it has overridden, as in
// "a, b". Returns whether this has ended a trial.
bool settings_confirm(Meseta__Settings__Stored *stored, enum settings_daemon daemon,
                      const char *node, const char *local);
// Takes back the trials among that daemon's values, and notes why.
void settings_take_back(struct arena *arena, Meseta__Settings__Stored *stored,
                        enum settings_daemon daemon, const char *node, const char *why,
                        int64_t now_ms);
void settings_drop_node(Meseta__Settings__Stored *stored, const char *node);
