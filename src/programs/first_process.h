// SPDX-License-Identifier: Apache-2.0
//
// Support for a daemon that is pid 1, as in a container that starts nothing else. The kernel makes
// pid 1 the parent of every orphan.

#pragma once

#include "base/error.h"

// Does nothing unless this is pid 1. Then it returns in a child, while pid 1 reaps orphans,
// forwards signals and exits with the child's status. Call it before any thread starts.
int first_process_leave(struct error *err);
