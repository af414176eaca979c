// SPDX-License-Identifier: Apache-2.0
//
// Volumes of apps and pods: what a definition may say of them, and what the agent gets. Those that
// are persistent are disks of the task, made and kept by reservation.c; they need no message here.

#pragma once

#include "marathon/shape.h"
#include "proto/mesos.pb-c.h"

extern const struct field persistent_fields[]; // of `persistent`, in apps and pods

// container.volumes of an app, for its table of fields.
field_read_fn volumes_read;
// Whether any of an app's volumes outlives its tasks: "persistent" or "external".
bool volumes_have(const struct json_tree *app, const char *kind);
// Sets the defaults that such volumes imply, in an app or in a pod's `scheduling`.
void volumes_set_defaults(struct problems *p, struct json_tree *holder, const char *upgrade_key,
                          bool is_persistent);
void volumes_check(struct problems *p, const struct json_tree *app, const struct place *at);

// Of one that is persistent.
void volume_check_persistent(struct problems *p, const struct json_tree *volume,
                             const struct place *at);

// What persistent volumes ask of the rest of an app or a pod, and where it is written.
struct residence {
    const char *role;
    const struct json_tree *placement;  // has acceptedResourceRoles
    const struct json_tree *scheduling; // has unreachableStrategy, and `upgrade`
    const struct place *at, *placement_at, *scheduling_at;
    const char *upgrade; // the name of that member
};
void volumes_check_residence(struct problems *p, const struct residence *r);

// Adds those volumes of `list` that are no persistent ones. `holder` has the secrets.
void volumes_add(Mesos__V1__ContainerInfo *container, const struct json_tree *holder,
                 const struct json_tree *list, struct arena *arena);
