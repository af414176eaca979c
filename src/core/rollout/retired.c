// SPDX-License-Identifier: Apache-2.0
//
// To retire a setting: a row here, its name in packaging/retired-settings, and a step in the
// release notes.

#include "rollout/retired.h"

#include <string.h>

#include "base/mem.h"
#include "wire/wire.h"

const struct retired_setting retired_settings[] = {
    {SETTINGS_MASTER, "confine_projects",
     "a project gets a node's paths and network only by `mesos project allow`"},
    {SETTINGS_MARATHON, "compatibility_level", "all clusters behave alike"},
    {SETTINGS_MARATHON, "job_node_names", "Slurm's variables have the nodes' names"},
    {SETTINGS_MARATHON, "owned_domains", "the names below a host name are kept for its owner"},
    {SETTINGS_MARATHON, "personal_groups", "the group /NAME is kept for the user NAME"},
    {SETTINGS_MARATHON, "request_before_ready",
     "a site without a check of its own is ready once it answers a request"},
    {SETTINGS_MARATHON, "rollback_skips_steps", "a rollback repeats no one-time step"},
    {SETTINGS_AGENT, "isolate_gpus", "a task can open only its own GPUs"},
    {SETTINGS_AGENT, "private_job_shm",
     "a job gets its own /dev/shm, unless it has MESOS_PRIVATE_SHM=0"},
};

const size_t retired_setting_count = ARRAY_COUNT(retired_settings);

const struct retired_setting *settings_find_retired(enum settings_daemon daemon, const char *name)
{
    for (size_t i = 0; i < retired_setting_count; i++)
        if (retired_settings[i].daemon == daemon && strcmp(retired_settings[i].name, name) == 0)
            return &retired_settings[i];
    return NULL;
}

Meseta__Settings__Values *settings_add_retired(struct arena *arena, enum settings_daemon daemon,
                                               const Meseta__Settings__Values *values)
{
    Meseta__Settings__Values *all = arena_dup(arena, values, sizeof(*values));
    all->values = arena_calloc(arena, all->n_values + retired_setting_count, sizeof(*all->values));
    memcpy(all->values, values->values, all->n_values * sizeof(*all->values));
    for (size_t i = 0; i < retired_setting_count; i++) {
        const char *name = retired_settings[i].name;
        if (retired_settings[i].daemon != daemon || settings_find_value(values, name) != NULL)
            continue;
        Meseta__Settings__Values__Value *value =
            WIRE_NEW(arena, Meseta__Settings__Values__Value, meseta__settings__values__value);
        value->name = (char *)name;
        value->value = (char *)(strcmp(name, "compatibility_level") == 0 ? "0.5.0" : "true");
        all->values[all->n_values++] = value;
    }
    settings_sort(all);
    return all;
}
