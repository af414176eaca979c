// SPDX-License-Identifier: Apache-2.0
//
// Volumes of apps and pods: their defaults, their checks, and the messages for the agent.
// Persistent volumes need no message here. They are disk resources of the task, which reservation.c
// manages.

#pragma once

#include "marathon/definition/definition.h"
#include "proto/mesos.pb-c.h"

enum { VOLUME_SIZE_DEFAULT = 1024 }; // MB
enum { VOLUMES_MAX = 100 };          // of an app
#define VOLUME_NAME_RULE                                                                           \
    "must have 1 to 100 letters, digits, '_', '.' and '-', and begin with a letter or digit"
bool volume_name_is_valid(const char *name);

// These take an app or a pod.
bool volumes_have_persistent(const Marathon__App *app);
bool volumes_bind_to_node(const Marathon__App *app); // some volume is persistent or named
bool volumes_stay(const Marathon__App *app);         // or external
bool volumes_have_state(const Marathon__App *app);   // or a path of the host that it may write
// Sets the defaults of the volumes, and those that they imply. `upgrade_strategy` must not be NULL.
void volumes_fit(struct arena *arena, Marathon__App *app);

void volumes_check(struct problems *p, const Marathon__App *app, const struct place *at);
// Checks the member `persistent` of the volume at `at`.
void volume_check_persistent(struct problems *p, const Marathon__Persistent *persistent,
                             const struct place *at);
// Checks the fields that persistent volumes restrict, in an app or a pod.
void volumes_check_residence(struct problems *p, const Marathon__App *app, const struct place *at);

// Adds the app's volumes that are not persistent. A named one has its name in place of its id.
void volumes_add(Mesos__V1__ContainerInfo *container, const Marathon__App *app,
                 struct arena *arena);
