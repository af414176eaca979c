// SPDX-License-Identifier: Apache-2.0
//
// Chooses the fixed `hostPort` that each `publishedPort` needs (model/published_port.h).

#pragma once

#include "marathon/apps/change.h"

// Completes the definitions. A new `hostPort` that no node offers becomes the `publishedPort`.
void host_ports_assign(const struct marathon *m, struct change_set *set);
