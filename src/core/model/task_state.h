// SPDX-License-Identifier: Apache-2.0
//
// Task states: their names, and which are terminal.

#pragma once

#include <stdbool.h>

#include "proto/mesos.pb-c.h"

// FINISHED, FAILED, KILLED, ERROR, LOST, DROPPED, GONE and GONE_BY_OPERATOR.
bool task_state_is_terminal(Mesos__V1__TaskState state);
const char *task_state_name(Mesos__V1__TaskState state); // "TASK_RUNNING"
