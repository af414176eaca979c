// SPDX-License-Identifier: Apache-2.0
//
// The owners' stored secrets (model/stored_secret.h). The rules of access.h apply. The shell
// decides who may act for an owner.

#pragma once

#include "access/access.h"

// An owner may take only a share of the space that the other owners leave. So some space is always
// left for the next owner.
enum {
    SECRETS_COUNT_SHARES = 50,
    SECRETS_SIZE_SHARES = 8,
    CLUSTER_SECRETS_MAX = 50000,
    CLUSTER_SECRETS_MIB_MAX = 128, // A restore writes the whole registry as one batch.
};

// Returns NULL if the owner has no such secret.
const Meseta__Access__Secret *access_find_secret(const struct access *a, const char *owner,
                                                 const char *name);
// Returns the owner's secret with that value, named `stem` and a part without a dot; or NULL.
const Meseta__Access__Secret *access_match_secret(const struct access *a, const char *owner,
                                                  const char *stem, ProtobufCBinaryData value);
// Stores a copy. Returns 1, and changes nothing, if the secret has that value already.
int access_put_secret(struct access *a, const Meseta__Access__Secret *secret, struct error *err);
int access_remove_secret(struct access *a, const char *owner, const char *name, struct error *err);
