// SPDX-License-Identifier: Apache-2.0
//
// Finds labels, variables and ports in messages. Each takes NULL for an empty list.

#pragma once

#include <string.h>

#include "proto/mesos.pb-c.h"

// Returns the first label with that key, or NULL.
static inline const Mesos__V1__Label *labels_find(const Mesos__V1__Labels *labels, const char *key)
{
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
        if (strcmp(labels->labels[i]->key, key) == 0)
            return labels->labels[i];
    return NULL;
}

// Returns NULL also for a label without a value.
static inline const char *labels_find_value(const Mesos__V1__Labels *labels, const char *key)
{
    const Mesos__V1__Label *label = labels_find(labels, key);
    return label != NULL ? label->value : NULL;
}

// Returns the first variable with that name, or NULL. The name may be followed by "=VALUE".
static inline const Mesos__V1__Environment__Variable *command_find_variable(
    const Mesos__V1__CommandInfo *command, const char *name)
{
    const Mesos__V1__Environment *all = command != NULL ? command->environment : NULL;
    size_t size = strcspn(name, "=");
    for (size_t i = 0; all != NULL && i < all->n_variables; i++)
        if (strncmp(all->variables[i]->name, name, size) == 0 &&
            all->variables[i]->name[size] == '\0')
            return all->variables[i];
    return NULL;
}

// Returns NULL also for a variable without a value, such as a secret.
static inline const char *command_find_value(const Mesos__V1__CommandInfo *command,
                                             const char *name)
{
    const Mesos__V1__Environment__Variable *variable = command_find_variable(command, name);
    return variable != NULL ? variable->value : NULL;
}

static inline bool resources_list_has_port(Mesos__V1__Resource *const *list, size_t count,
                                           uint64_t port)
{
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Value__Ranges *ranges =
            strcmp(list[i]->name, "ports") == 0 ? list[i]->ranges : NULL;
        for (size_t k = 0; ranges != NULL && k < ranges->n_range; k++)
            if (ranges->range[k]->begin <= port && port <= ranges->range[k]->end)
                return true;
    }
    return false;
}
