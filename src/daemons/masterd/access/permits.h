// SPDX-License-Identifier: Apache-2.0
//
// Signs the permits for private networks (core/master/overlay.h). The key derives from the key of
// the cluster's first CA and outlasts its rotation, so running tasks keep their permits, also after
// a restore.

#pragma once

#include "access/access.h"

// The cluster must be founded.
char *access_find_permit_key(const struct access *a, struct arena *arena);
// For master_ops.sign. `ctx` is the server. Returns NULL while the registry has no CA.
char *master_access_sign(void *ctx, struct arena *arena, const char *text);
