// SPDX-License-Identifier: Apache-2.0
//
// Shared by the two files of MesosSchedulerDriver: scheduler.c (life cycle and callbacks) and
// scheduler_calls.c.

#pragma once

#include "libmesos/jvm/raw.h"
#include "libmesos/jvm/session.h"
#include "libmesos/jvm/vm.h"

#define CALL(NAME) MESOS__V1__SCHEDULER__CALL__TYPE__##NAME
#define PROTO(name) "L" VM_PROTOS name ";"
#define NATIVE(type, name, ...) VM_NATIVE(type, MesosSchedulerDriver_##name, ##__VA_ARGS__)

// Field numbers of the message scheduler.Call.
enum scheduler_call_field {
    CALL_TYPE = 2,
    CALL_ACCEPT = 4,
    CALL_DECLINE = 5,
    CALL_KILL = 6,
    CALL_ACKNOWLEDGE = 8,
    CALL_RECONCILE = 9,
    CALL_MESSAGE = 10,
    CALL_REQUEST = 11,
    CALL_REVIVE = 15,
    CALL_SUPPRESS = 16,
    CALL_UPDATE_FRAMEWORK = 19,
};

extern const struct session_kind scheduler_kind;
// True if updates are acknowledged implicitly, when statusUpdate returns.
bool scheduler_acknowledges_itself(const struct driver *driver);
// Writes the ACKNOWLEDGE call for a TaskStatus. Returns false if the status needs none.
bool scheduler_put_acknowledge(struct buf *call, const struct buf *status);
