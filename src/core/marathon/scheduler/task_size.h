// SPDX-License-Identifier: Apache-2.0
//
// Finds a definition whose tasks are too large to start, when it is deployed.

#pragma once

#include "marathon/state/rest.h"

enum { POD_SIZE_MAX = 32 * 1024 * 1024 }; // of a launch, with all containers

// `definition` is an app, a pod, or the app of a job's run, and `id` is what users call it. Returns
// false after it has answered 422.
bool task_size_check(struct rest_call *c, const char *id, const Marathon__App *definition);
