// SPDX-License-Identifier: Apache-2.0
//
// Keeps containers out of the agent's systemd unit, so that no signal to that unit and no restart
// of it reaches them. An agent of root has systemd make a scope, mesos-tasks-XXXXXXXX.scope, for
// all that outlives the agent. A scope lasts while it has a process. So containers stay in the
// scope of the agent that started them, and each agent keeps one idle process in its own.
//
// The scope is delegated. systemd then keeps all controllers switched on. Otherwise each unit that
// switches one on or off makes systemd move processes out of their version 1 cgroups.
//
// The limits of a container are in its cgroups below --cgroups_root. In version 2 a process has
// only one cgroup, so a container with limits is in no unit at all.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"

struct container;
struct containerizer;
struct containerizer_options;
struct scope;

// Whether an agent with these options has a scope.
bool scope_is_wanted(const struct containerizer_options *options);

// Waits until systemd has made the scope. If that fails, it warns and tries again from the loop.
// Returns NULL without systemd, with --no-systemd_enable_support, or without root (delegation.h).
struct scope *scope_new(struct containerizer *c);
struct scope *scope_free(struct scope *scope);

// All that follow accept a NULL scope.

// Opens the scope's version 2 directory for env_spawn.cgroup_fd. -1: the child must enter itself.
int scope_open_directory(const struct scope *scope);
// Lists the files that a new process with one thread writes "0" to. Without `with_v2` it leaves
// out version 2, where the process has its place already.
enum { SCOPE_FILES_MAX = 2 };
size_t scope_list_files(const struct scope *scope, bool with_v2,
                        const char *ret_files[SCOPE_FILES_MAX]);

// Moves a running container into the scope, unless it is in one. Returns whether it was outside.
bool scope_take_in(const struct scope *scope, const struct container *container);
// Moves out of the agent's unit what serves containers but is in none, such as their loggers.
void scope_take_in_helpers(const struct scope *scope);
