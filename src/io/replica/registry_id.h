// SPDX-License-Identifier: Apache-2.0
//
// The cluster's id among the entries of a registry, for code that moves or checks one.

#pragma once

#include "model/cluster_id.h"
#include "store/store.h"

// Whether there is no entry, apart from the id and the format that each new registry gets.
bool registry_is_blank(const struct store_item *items, size_t count);
// The claim of a registry.db; empty if that is missing or cannot be read. It blocks.
struct cluster_claim registry_read_cluster(const char *path);
