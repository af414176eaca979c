// SPDX-License-Identifier: Apache-2.0
//
// Reads the capabilities and roles of a FrameworkInfo.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "proto/mesos.pb-c.h"

// Returns a bit mask, with bit N for the capability type N.
unsigned framework_capabilities(const Mesos__V1__FrameworkInfo *info);
#define FRAMEWORK_HAS(bits, NAME)                                                                  \
    (((bits) >> MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__##NAME) & 1u)

// Returns `roles` with MULTI_ROLE, otherwise the single `role` (default "*"). The array is in the
// arena.
size_t framework_roles(const Mesos__V1__FrameworkInfo *info, struct arena *arena,
                       const char ***ret_roles);

// mesos-marathon gives its framework this label, which says where its state is kept.
#define FRAMEWORK_SERVICE_LABEL "marathon_state"
bool framework_is_service(const Mesos__V1__FrameworkInfo *info);
