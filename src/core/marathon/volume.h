// SPDX-License-Identifier: Apache-2.0
//
// Volumes of apps and pods: their fields, their checks, and the messages for the agent. Persistent
// volumes need no message here. They are disk resources of the task, which reservation.c manages.

#pragma once

#include "marathon/shape.h"
#include "proto/mesos.pb-c.h"

extern const struct field persistent_fields[]; // of `persistent`, in apps and pods

// Reads an app's container.volumes.
field_read_fn volumes_read;
// Returns whether the app has a volume of that kind: "persistent" or "external".
bool volumes_have(const struct json_tree *app, const char *kind);
// Sets the defaults that such volumes imply, in an app or in a pod's `scheduling`.
void volumes_set_defaults(struct problems *p, struct json_tree *holder, const char *upgrade_key,
                          bool is_persistent);
void volumes_check(struct problems *p, const struct json_tree *app, const struct place *at);

// Checks one persistent volume.
void volume_check_persistent(struct problems *p, const struct json_tree *volume,
                             const struct place *at);

// The fields that persistent volumes restrict. Apps and pods have them in different places.
struct residence {
    const char *role;
    const struct json_tree *placement;  // has acceptedResourceRoles
    const struct json_tree *scheduling; // has unreachableStrategy, and `upgrade`
    const struct place *at, *placement_at, *scheduling_at;
    const char *upgrade; // the key of the upgrade strategy
};
void volumes_check_residence(struct problems *p, const struct residence *r);

// Adds the volumes of `list` that are not persistent. `holder` has the secrets.
void volumes_add(Mesos__V1__ContainerInfo *container, const struct json_tree *holder,
                 const struct json_tree *list, struct arena *arena);
