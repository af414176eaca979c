// SPDX-License-Identifier: Apache-2.0
//
// Connects the overlay (container/overlay/members.h) to the core's tasks and to the master's link.

#pragma once

#include "container/overlay/members.h"

extern const struct overlay_ops agent_overlay_ops; // their context is the daemon
