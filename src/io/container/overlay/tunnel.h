// SPDX-License-Identifier: Apache-2.0
//
// mesos-network's side of the overlay: makes a container's namespace and its names match the
// order's view. It blocks on ip, bridge, nft and conntrack. The secrets reach those programs only
// through standard input.

#pragma once

#include "base/error.h"
#include "proto/network.pb-c.h"

// Creates the device if the directory has no saved view. The caller holds the directory's lock.
// After a failed update, the next call repairs what is missing.
int overlay_apply(const Meseta__NetworkOrder *order, struct error *err);

// Runs a program from PATH. Does nothing if `input` is NULL, as the data of an empty buffer is.
int overlay_run(const Meseta__NetworkOrder *order, const char *const *words, const char *input,
                struct error *err);
