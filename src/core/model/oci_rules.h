// SPDX-License-Identifier: Apache-2.0
//
// What an image's configuration means by Docker's rules, for containers with ContainerInfo.oci.
// image_runtime.h has Mesos' rules.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "proto/image.pb-c.h"
#include "proto/mesos.pb-c.h"

// Docker's default capabilities, one bit each. They count only in the container's user namespace.
#define OCI_CAPABILITIES UINT64_C(0xa80425fb)

// In the sandbox of a group's task: a part of its image's configuration as JSON, for the executor.
#define OCI_HEALTH_CHECK_FILE ".mesos-health-check"

// Returns the command to execute, in the arena; its first argument is the program's name. A shell
// command replaces the entry point and Cmd. Otherwise `value` replaces both, as `--entrypoint`
// does, and `arguments` replace Cmd. Returns -EINVAL if nothing names a program.
int oci_complete_command(const Meseta__ImageRuntime *runtime, const Mesos__V1__CommandInfo *command,
                         struct arena *arena, const Mesos__V1__CommandInfo **ret_command,
                         struct error *err);

// Reads the image's STOPSIGNAL; SIGTERM if it has none. Returns -EINVAL for an unknown signal.
int oci_stop_signal(const Meseta__ImageRuntime *runtime, int *ret_signal, struct error *err);

// Returns the image's HEALTHCHECK as a task's, in the arena; or NULL.
Mesos__V1__HealthCheck *oci_health_check(const Meseta__ImageRuntime *runtime, struct arena *arena);
