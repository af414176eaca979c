// SPDX-License-Identifier: Apache-2.0
//
// Image stores that users fill themselves, for `srun --container-image`. They are below the agent's
// work directory, and outlive jobs. Each user makes a directory that is named by her uid, and holds
// a shared lock on it while she uses its store. Root never reads a file in there.

#pragma once

#include "base/error.h"

#define USER_STORES_TOP "user_images"
#define USER_STORES USER_STORES_TOP "/stores"            // like /tmp, but nobody else may list it
#define USER_STORES_REGISTRY USER_STORES_TOP "/registry" // the agent's --docker_registry
#define USER_STORE "store"                               // in a user's directory

// Creates these directories. If that fails, each job keeps its images in its sandbox.
int user_stores_offer(const char *work_dir, const char *registry, struct error *err);
// Removes each store that is not in use, as its user. It blocks.
int user_stores_prune(const char *work_dir, struct error *err);
