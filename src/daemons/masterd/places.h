// SPDX-License-Identifier: Apache-2.0
//
// The places where --registry can keep the registry. A new backend of src/io/store gets a row in
// places.c, and a sentence in the help text there.

#pragma once

#include "env/env.h"
#include "masterd/flags.h"
#include "store/store.h"

extern const char master_place_help[]; // of --registry

// Checks that the flags name a place, and give it what it needs.
int master_place_check(const struct master_flags *flags, struct error *err);
// Opens the place that the checked flags name, and logs which it is.
int master_place_open(struct env *env, const struct master_flags *flags, struct store **ret_store,
                      struct error *err);
