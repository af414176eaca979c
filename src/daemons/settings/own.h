// SPDX-License-Identifier: Apache-2.0
//
// The cluster's settings with which this process has started. There is one such state for the whole
// process. A daemon that is no member has no settings, and all these functions are harmless there.

#pragma once

#include "base/flags.h"
#include "settings/folder.h"

// mesos-init-wrapper lists here, with commas, the flags that only repeat a default of the package.
// A setting of the cluster replaces such a flag.
#define SETTINGS_WEAK_VARIABLE "MESETA_PACKAGE_DEFAULTS"

struct settings_program {
    enum settings_daemon daemon;
    const char *prefix; // of its variables: "MESOS_"
    const struct flag_table *tables;
    size_t table_count;
};

// Reads the member's settings, before the flags are parsed. With `is_passive`, the process will not
// serve, so it takes the values that have worked and changes no file.
int settings_own_load(const struct settings_program *program, int argc, char *const argv[],
                      bool is_passive, struct error *err);

// What the daemon's parser is to read. It stays valid, and shares its strings with the originals.
struct settings_command {
    int argc;
    char **argv, **environment;
};
struct settings_command settings_own_apply(int argc, char *const argv[]);

const char *settings_own_folder(void);    // NULL: no --membership is given
bool settings_own_has(const char *name);  // the cluster has that setting
bool settings_own_uses(const char *name); // and no local flag overrides it
// Whether the process tries new values, or follows a start that has failed with them.
bool settings_own_is_trying(void);
void settings_own_log(void); // says which settings count, without their values

// Call it after the loop has ended, or could not begin. `failure` is NULL for an orderly end.
// Returns true if the process should start again, since it has failed with new values.
bool settings_own_end(const char *failure);

// ---- for follow.c ----

struct settings_own {
    struct settings_program program;
    char *folder;
    struct arena *arena;
    const Meseta__Settings__Values *values; // that the daemon has taken
    const Meseta__Settings__Values *failed; // NULL: no values have failed since
    enum { SETTINGS_SETTLED, SETTINGS_ON_TRIAL, SETTINGS_AFTER_FAILURE } phase;
};
struct settings_own *settings_own(void);
// Whether the cluster's value would count: no local flag overrides it, and it is not retired.
bool settings_own_heeds(const char *name);
// Returns the text of a flag that overrides the setting, or NULL.
const char *settings_own_find_local(const char *name);
// Refuses values that this program does not know, or must not take from the cluster.
int settings_check_values(const struct settings_program *program,
                          const Meseta__Settings__Values *values, struct error *err);
// Appends "PREFIXNAME=value" for each value to a list of variables. The result is in the arena.
char **settings_add_variables(struct arena *arena, const char *prefix, char *const *variables,
                              const Meseta__Settings__Values *values);
