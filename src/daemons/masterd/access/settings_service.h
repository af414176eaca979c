// SPDX-License-Identifier: Apache-2.0
//
// Checks that the masters would admit mesos-marathon, which exits if they refuse its framework. No
// daemon's parser can foresee that, since it depends on the settings of both daemons.

#pragma once

#include "masterd/access/shell.h"

// Returns -EINVAL if the masters would refuse the service after the change to `proposed`.
int access_check_services(const struct master_access *s, const Meseta__Settings__Stored *proposed,
                          struct error *err);
