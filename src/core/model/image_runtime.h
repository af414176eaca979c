// SPDX-License-Identifier: Apache-2.0
//
// What a container of an image executes: the command that was asked for, completed by the image's
// own entry point and arguments, by the rules of Mesos' `docker/runtime`.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "proto/image.pb-c.h"
#include "proto/mesos.pb-c.h"

// By this variable a command task's executor learns what its image has, as JSON.
#define IMAGE_RUNTIME_VARIABLE "MESETA_IMAGE_RUNTIME"

// A command with a value, in the arena; `command` itself where it has one. -EINVAL: neither says
// what to execute.
int image_runtime_complete(const Meseta__ImageRuntime *runtime,
                           const Mesos__V1__CommandInfo *command, struct arena *arena,
                           const Mesos__V1__CommandInfo **ret_command, struct error *err);
