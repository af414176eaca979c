// SPDX-License-Identifier: Apache-2.0
//
// Checks that need only the message, not the cluster's state: ids, roles, framework infos,
// commands, executors, tasks and health checks. The texts and the order are those of Mesos
// (src/master/validation.cpp, src/common/validation.cpp, src/checks/*). Each returns 0 or -EINVAL.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"
#include "proto/executor.pb-c.h"
#include "proto/mesos.pb-c.h"
#include "proto/scheduler.pb-c.h"

struct resources;

// Limits for one call, well above normal use. docs/reference/limits.md lists all limits.
enum {
    VALIDATE_ROLE_SIZE_MAX = 1024,         // bytes of a name
    VALIDATE_FRAMEWORK_SIZE_MAX = 4 << 20, // bytes of a FrameworkInfo
    VALIDATE_TASK_SIZE_MAX = 4 << 20,      // bytes of a TaskInfo, without `data`
    VALIDATE_TASKS_PER_CALL_MAX = 10 * 1000,
    VALIDATE_ROLES_MAX = 10 * 1000, // of a framework
    // Per task, executor or operation. Parsing them takes quadratic time.
    VALIDATE_RESOURCES_MAX = 1000,
};

// An id has 1 to 255 bytes (NAME_MAX), is not "." or "..", and has no slash, backslash or control
// character.
int validate_id(const char *id, struct error *err);
// A role is "*", or components separated by single slashes. A component is not "*", "." or "..",
// does not start with '-', and has no white space.
int validate_role(const char *role, struct error *err);

int validate_framework_info(const Mesos__V1__FrameworkInfo *info, struct error *err);
// An amount in an offer filter or a quota: finite, not subnormal and not negative.
int validate_quantity(double value, struct error *err);

int validate_command(const Mesos__V1__CommandInfo *command, struct error *err);
int validate_container(const Mesos__V1__ContainerInfo *container, struct error *err);
// Checks an executor's type, id, grace period, command and container.
int validate_executor(const Mesos__V1__ExecutorInfo *executor, struct error *err);
int validate_health_check(const Mesos__V1__HealthCheck *check, struct error *err);
int validate_check(const Mesos__V1__CheckInfo *check, struct error *err);
// Checks each resource, that gpus are whole, and that volumes and reservations are consistent.
int validate_resources(Mesos__V1__Resource *const *resources, size_t count, struct error *err);

// Checks everything about a task that does not depend on the framework, agent or offer, except its
// id. The master checks the ids, whether the resources were offered, and whether the agent supports
// limits. *resources has the task's parsed resources; if it is NULL, they are parsed into it. The
// caller frees it, even on failure.
int validate_task(const Mesos__V1__TaskInfo *task, struct resources **resources, struct error *err);

// The same for a task in a group. Its executor must be filled in.
int validate_group_task(const Mesos__V1__TaskInfo *task, struct error *err);
// Checks an executor's resources.
int validate_executor_resources(const Mesos__V1__ExecutorInfo *executor, struct error *err);
// Checks that a group's tasks and executor fit together, after each has passed its own checks. A
// task with an equal executor must point to `executor` itself.
int validate_group(const Mesos__V1__TaskGroupInfo *group, const Mesos__V1__ExecutorInfo *executor,
                   struct error *err);
// Checks that either all tasks share the executor's cgroups, or none does.
int validate_group_cgroups(const Mesos__V1__TaskGroupInfo *group,
                           const Mesos__V1__ExecutorInfo *executor, struct error *err);
bool validate_shares_cgroups(const Mesos__V1__ContainerInfo *container); // NULL: yes
#define VALIDATE_MIXED_CGROUPS                                                                     \
    "If set, the value of 'share_cgroups' must be the same for all tasks in each task group and "  \
    "under a single executor"

// Checks that a scheduler call has the body that its type needs, with consistent ids.
int validate_scheduler_call(const Mesos__V1__Scheduler__Call *call, struct error *err);
// Checks a task's size and its numbers of resources. Call it before anything parses these.
// `executor` is that of the task's group, or NULL.
int validate_task_bounds(const Mesos__V1__TaskInfo *task, const Mesos__V1__ExecutorInfo *executor,
                         struct error *err);
// Checks a status from an executor's UPDATE or SUBSCRIBE. Unlike Mesos, it also rejects the states
// that only the master may report: UNREACHABLE, GONE_BY_OPERATOR and UNKNOWN.
int validate_executor_status(const char *framework_id, const char *executor_id,
                             const Mesos__V1__TaskStatus *status, struct error *err);
// Checks that an executor call has the body that its type needs.
int validate_executor_call(const Mesos__V1__Executor__Call *call, struct error *err);
