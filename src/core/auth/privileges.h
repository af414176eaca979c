// SPDX-License-Identifier: Apache-2.0
//
// Finds what a task asks for beyond the rights that its user has by ssh. A member may not ask for
// such a thing.
//
// Each function returns NULL, or a phrase such as "a volume of a host's path". `user` is the only
// Unix account that a command may name. The messages may be NULL, and need not be valid yet.

#pragma once

#include "proto/mesos.pb-c.h"

// Includes the task's executor and checks. Only a task may join the agent's bridge, since a mapped
// port must be among its resources.
const char *privileges_find_in_task(const Mesos__V1__TaskInfo *task, const char *user);
const char *privileges_find_in_executor(const Mesos__V1__ExecutorInfo *executor, const char *user);
const char *privileges_find_in_command(const Mesos__V1__CommandInfo *command, const char *user);
const char *privileges_find_in_container(const Mesos__V1__ContainerInfo *container);

// Quotas and fair share count only requested memory, and memory beyond that cannot be reclaimed. So
// a member may not set a higher limit. The master and the service check only new requests.
#define PRIVILEGE_OF_MEMORY "a memory limit above the requested `mem` (request more instead)"
const char *privileges_find_in_limits(const Mesos__V1__TaskInfo *task);
