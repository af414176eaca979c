// SPDX-License-Identifier: Apache-2.0
//
// The causes of statuses, for cases that Mesos has no reason code for. A master or an agent gives
// each status a cause, at least CODE_OTHER. Only a status without a cause is judged by its message.

#pragma once

#include <stdbool.h>

#include "base/codes.h"
#include "proto/mesos.pb-c.h"

// An executor's status has CODE_OTHER whatever it says, since its task may have written that.
enum code status_cause(const Mesos__V1__TaskStatus *status);
enum code operation_cause(const Mesos__V1__OperationStatus *status);
// Returns how the message for a task that an agent lacks ends, if the task may have run all the
// same. Returns "" for any other cause.
const char *cause_tell_forgetting(enum code cause);
// Whether the message is an agent's report of a kill for memory. A pod's executor passes that on.
bool status_has_memory_report(const Mesos__V1__TaskStatus *status);
// How the task's command has ended, as a status of waitpid. -1: the status does not tell.
int status_wait_status(const Mesos__V1__TaskStatus *status);

// For both kinds of status, and a scheduler's error. CODE_NONE becomes CODE_OTHER.
#define STATUS_SET_CAUSE(status, code)                                                             \
    ((status)->has_meseta_cause = true,                                                            \
     (status)->meseta_cause = (unsigned)(code) != CODE_NONE ? (unsigned)(code) : CODE_OTHER)
