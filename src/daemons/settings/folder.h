// SPDX-License-Identifier: Apache-2.0
//
// The files with a member's settings (README.md). `folder` is the membership directory. All
// functions block.

#pragma once

#include <sys/types.h>

#include "rollout/stored.h"

enum settings_file { SETTINGS_GOOD, SETTINGS_NEXT, SETTINGS_TRIAL, SETTINGS_FAILED };

// The result is in the arena. It is NULL if there is no such file.
int settings_folder_read(const char *folder, enum settings_daemon daemon, enum settings_file file,
                         struct arena *arena, Meseta__Settings__Values **ret_values,
                         struct error *err);
// Replaces the file in one step. Only the owner of its directory can read it.
[[nodiscard]] int settings_folder_write(const char *folder, enum settings_daemon daemon,
                                        enum settings_file file,
                                        const Meseta__Settings__Values *values, struct error *err);
int settings_folder_move(const char *folder, enum settings_daemon daemon, enum settings_file from,
                         enum settings_file to, struct error *err);
void settings_folder_remove(const char *folder, enum settings_daemon daemon,
                            enum settings_file file);

// For root, before the daemon becomes that user: makes the directory of these files the user's.
// After a failure, the daemon's first write reports why it cannot use the directory.
void settings_folder_give(const char *folder, uid_t uid, gid_t gid);

// Gives a new member's daemon the values for its first start. With NULL it gets none.
int settings_folder_begin(const char *folder, enum settings_daemon daemon,
                          const Meseta__Settings__Values *values, struct error *err);
// The same for all daemons of the first master, from the settings of the founding.
int settings_folder_seed(const char *folder, Meseta__Settings__Setting **settings, size_t count,
                         struct error *err);
