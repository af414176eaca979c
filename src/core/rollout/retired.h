// SPDX-License-Identifier: Apache-2.0
//
// The settings that no daemon has any more, since what they switched on now always holds. A daemon
// passes over a stored one, and nobody can store one anew.

#pragma once

#include "rollout/stored.h"

#define RETIRED_TEXT "is no setting any more, since now %s" // follows the name, and takes `holds`

struct retired_setting {
    enum settings_daemon daemon;
    const char *name;  // of the former flag
    const char *holds; // what always holds now, as a clause
};

extern const struct retired_setting retired_settings[];
extern const size_t retired_setting_count;

const struct retired_setting *settings_find_retired(enum settings_daemon daemon, const char *name);
// Returns the values for a daemon that still has these settings, with them switched on.
Meseta__Settings__Values *settings_add_retired(struct arena *arena, enum settings_daemon daemon,
                                               const Meseta__Settings__Values *values);
