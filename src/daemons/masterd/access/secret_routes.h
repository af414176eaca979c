// SPDX-License-Identifier: Apache-2.0
//
// The routes of stored secrets (model/stored_secret.h). People set, list and remove the secrets of
// the owners for which they act. Only a master's key reads a value.

#pragma once

#include "masterd/internal.h"

extern const struct api_route access_secret_routes[];

// For master_ops.find_secret. `ctx` is the server.
const ProtobufCBinaryData *master_access_find_secret(void *ctx, const char *owner,
                                                     const char *name);
