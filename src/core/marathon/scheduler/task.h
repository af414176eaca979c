// SPDX-License-Identifier: Apache-2.0
//
// The parts of the messages that launch a task or a pod.

#pragma once

#include "marathon/scheduler/launch.h"

struct resources;

// ---- task.c ----
// Builds the task of a placed instance, without its resources.
Mesos__V1__TaskInfo *task_make(const struct launch *l, const Mesos__V1__AgentID *agent_id,
                               struct arena *arena);
// The functions below build parts of a task. Pods use them, too.
Mesos__V1__Labels *task_labels(Marathon__TextEntry *const *from, size_t count, size_t room,
                               struct arena *arena);
// `from` may be NULL.
Mesos__V1__CommandInfo *task_command(const Marathon__Command *from, struct arena *arena);
void task_add_uris(Mesos__V1__CommandInfo *command, Marathon__Artifact *const *from, size_t count,
                   struct arena *arena);
// `config` names a registry login among the app's secrets, or is NULL.
Mesos__V1__Image *task_image(const Marathon__App *app, const char *name,
                             const Marathon__SecretReference *config, bool is_pulled,
                             struct arena *arena);
void task_add_limits(Mesos__V1__TaskInfo *task, const Marathon__Limits *limits,
                     struct arena *arena);
// Converts `linuxInfo`. Returns NULL if that is absent.
Mesos__V1__LinuxInfo *task_linux_info(const Marathon__LinuxInfo *given, struct arena *arena);
// Describes `count` of the instance's ports, from `first` on.
Mesos__V1__DiscoveryInfo *task_discovery(const struct launch *l, size_t first, size_t count,
                                         struct arena *arena);
// Returns a port as seen inside the container: the container port if the container has its own
// network, otherwise the host port.
int32_t task_inner_port(const struct launch *l, size_t at);
void task_add_networks(const struct launch *l, Mesos__V1__ContainerInfo *container,
                       struct arena *arena);

// ---- environment.c ----
Mesos__V1__Environment *task_environment(const struct launch *l, const char *task_id,
                                         struct arena *arena);
// The same for a container of a pod.
Mesos__V1__Environment *task_pod_environment(const struct launch *l,
                                             const Marathon__PodContainer *container,
                                             const char *task_id, const char *executor_id,
                                             struct arena *arena);

// ---- task_checks.c: each returns NULL if the executor has no such check to run ----
Mesos__V1__CheckInfo *task_check_make(const struct launch *l, struct arena *arena);
Mesos__V1__HealthCheck *app_health_make(const struct launch *l, struct arena *arena);
Mesos__V1__HealthCheck *pod_health_make(const struct launch *l,
                                        const Marathon__PodContainer *container,
                                        struct arena *arena);
void task_check_take(struct instance *i, const Mesos__V1__TaskStatus *status); // `checkResult`

// ---- pod_launch.c ----
// Builds the operation that launches a pod's instance on the resources `found`.
Mesos__V1__Offer__Operation *pod_make_launch(const struct launch *l,
                                             const Mesos__V1__AgentID *agent_id,
                                             const struct resources *found, struct arena *arena);
