// SPDX-License-Identifier: Apache-2.0
//
// The calls that every framework makes, in a line each. All return what scheduler_send does.

#pragma once

#include <stddef.h>

#include "client/scheduler.h"

// One whose type says it all: TEARDOWN, SUPPRESS, REVIVE.
int scheduler_call(struct scheduler *scheduler, Mesos__V1__Scheduler__Call__Type type);
// All offers must be of one agent.
int scheduler_accept(struct scheduler *scheduler, Mesos__V1__OfferID **offer_ids, size_t count,
                     Mesos__V1__Offer__Operation *operation);
// `refuse_seconds`: for which the same is not to be offered again; negative: as the master likes.
int scheduler_decline(struct scheduler *scheduler, Mesos__V1__OfferID **offer_ids, size_t count,
                      double refuse_seconds);
// Nothing is sent for an update that needs no acknowledgement.
int scheduler_acknowledge(struct scheduler *scheduler, const Mesos__V1__TaskStatus *status);
int scheduler_reconcile(struct scheduler *scheduler, Mesos__V1__Scheduler__Call__Reconcile *body);
int scheduler_kill(struct scheduler *scheduler, const char *task_id, const char *agent_id);
