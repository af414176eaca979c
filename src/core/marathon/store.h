// SPDX-License-Identifier: Apache-2.0
//
// Writes and loads the stored state.

#pragma once

#include "marathon/state/stored.h"

extern const struct stored_kind stored_cluster, stored_framework, stored_principal;

void marathon_write(struct marathon *m); // writes what marathon_keep has marked
// Loads the items, which have the newest format (migrations.h). Returns -EBADMSG for a damaged one.
int marathon_load(struct marathon *m, const struct marathon_item *items, size_t count,
                  struct error *err);
