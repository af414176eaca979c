// SPDX-License-Identifier: Apache-2.0
//
// What apps and pods say of the walls around a container, as messages.

#pragma once

#include "proto/mesos.pb-c.h"
#include "wire/json_tree.h"

// `resourceLimits`; harmless where there are none.
void isolation_add_limits(Mesos__V1__TaskInfo *task, const struct json_tree *limits,
                          struct arena *arena);
// `linuxInfo`. NULL: it says nothing.
Mesos__V1__LinuxInfo *isolation_make_linux(const struct json_tree *given, struct arena *arena);
