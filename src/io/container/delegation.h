// SPDX-License-Identifier: Apache-2.0
//
// Finds the cgroup of version 2 in which an agent without root may create cgroups. That is its own
// cgroup, if that is delegated to it. Otherwise the user's systemd makes a delegated scope, and
// moves the agent there. The agent itself has to move: it can start a process in a cgroup only if
// it may write to a cgroup that contains both.
//
// The scope's name follows from the work directory. It lasts while it has a process, so the next
// agent joins it and finds its containers at the same place.

#pragma once

#include "base/error.h"

struct containerizer_options;

// Gives the cgroup's path in its tree: "/user.slice/...", or "" for the top. The error names the
// way out. It waits for systemd, so call it only before the loop runs.
int delegation_find(const struct containerizer_options *options, char **ret_path,
                    struct error *err);
