// SPDX-License-Identifier: Apache-2.0
//
// Shorthands for the common scheduler calls. They return the result of scheduler_send.

#pragma once

#include <stddef.h>

#include "client/scheduler.h"

// A call, as in SCHEDULER_CALL(KILL, .kill = &body). It is valid until the end of the enclosing
// block.
#define SCHEDULER_CALL(name, ...)                                                                  \
    (&(Mesos__V1__Scheduler__Call){                                                                \
        PROTOBUF_C_MESSAGE_INIT(&mesos__v1__scheduler__call__descriptor), .has_type = true,        \
        .type = MESOS__V1__SCHEDULER__CALL__TYPE__##name, __VA_ARGS__})

// Sends a call that has no body: TEARDOWN, SUPPRESS, REVIVE.
int scheduler_call(struct scheduler *scheduler, Mesos__V1__Scheduler__Call__Type type);
// All offers must be from one agent.
int scheduler_accept(struct scheduler *scheduler, Mesos__V1__OfferID **offer_ids, size_t count,
                     Mesos__V1__Offer__Operation *operation);
// The resources are not offered again for `refuse_seconds`. Negative means the master's default.
int scheduler_decline(struct scheduler *scheduler, Mesos__V1__OfferID **offer_ids, size_t count,
                      double refuse_seconds);
// Nothing is sent for an update that needs no acknowledgement.
int scheduler_acknowledge(struct scheduler *scheduler, const Mesos__V1__TaskStatus *status);
int scheduler_reconcile(struct scheduler *scheduler, Mesos__V1__Scheduler__Call__Reconcile *body);
int scheduler_kill(struct scheduler *scheduler, const char *task_id, const char *agent_id);
