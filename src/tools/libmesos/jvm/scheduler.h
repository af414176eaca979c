// SPDX-License-Identifier: Apache-2.0
//
// What the two files of MesosSchedulerDriver's native methods share: its life and callbacks, and
// its calls.

#pragma once

#include "libmesos/jvm/raw.h"
#include "libmesos/jvm/session.h"
#include "libmesos/jvm/vm.h"

#define CALL(NAME) MESOS__V1__SCHEDULER__CALL__TYPE__##NAME
#define PROTO(name) "L" VM_PROTOS name ";"
#define NATIVE(type, name) JNIEXPORT type JNICALL Java_org_apache_mesos_MesosSchedulerDriver_##name

// Numbers of fields; those of Call are its own, all others are of the message that is named.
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
bool scheduler_acknowledges_itself(
    const struct driver *driver); // implicitly, when statusUpdate returns
// Puts a whole call ACKNOWLEDGE of a TaskStatus. False: it needs none.
bool scheduler_put_acknowledge(struct buf *call, const struct buf *status);
