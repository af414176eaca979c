// SPDX-License-Identifier: Apache-2.0
//
// The fields of an app that stand for options of `docker run`, such as --tmpfs and --cap-drop. They
// need the runtime oci.

#pragma once

#include "marathon/definition/definition.h"
#include "proto/mesos.pb-c.h"

// For an app of another runtime, where these fields count as unknown.
void oci_options_drop(struct problems *p, Marathon__App *app);
void oci_options_check(struct problems *p, const Marathon__App *app, const struct place *at);
// Completes a task's container, which has an OciInfo.
void oci_options_add(Mesos__V1__ContainerInfo *info, const Marathon__Container *container,
                     struct arena *arena);
