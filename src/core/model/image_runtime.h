// SPDX-License-Identifier: Apache-2.0
//
// Combines a container's command with its image's entry point and arguments, by the rules of Mesos'
// `docker/runtime` isolator.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "proto/image.pb-c.h"
#include "proto/mesos.pb-c.h"

// This environment variable passes the image's runtime settings, as JSON, to a command executor.
#define IMAGE_RUNTIME_VARIABLE "MESETA_IMAGE_RUNTIME"
// With this variable and value, a command's arguments replace the image's whole Cmd, as in `docker
// run`. By Mesos' rule, the first word of Cmd stays if the image has no entry point.
#define IMAGE_CMD_VARIABLE "MESOS_IMAGE_CMD"
#define IMAGE_CMD_REPLACE "replace"

// Returns `command` if it has a value, or else a completed copy in the arena. Returns -EINVAL if
// neither the command nor the image names a program.
int image_runtime_complete(const Meseta__ImageRuntime *runtime,
                           const Mesos__V1__CommandInfo *command, struct arena *arena,
                           const Mesos__V1__CommandInfo **ret_command, struct error *err);
