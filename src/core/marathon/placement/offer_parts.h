// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: what offers.c, fit.c, placing.c and refusal.c share.

#pragma once

#include "marathon/placement/placing.h"

// ---- offers.c ----
void offer_add_range(struct offer *o, struct port_range range); // ignores an empty one
void offer_add_operation(struct offer *o, Mesos__V1__Offer__Operation *operation);
// Adds operations whose result is to be offered at once.
void offer_convert(struct offer *o, Mesos__V1__Offer__Operation *const *operations, size_t count);

uint64_t offers_count_placing(struct marathon *m); // returns a new serial
bool offers_have_plain(const struct marathon *m);  // the round has an agent without GPUs

// ---- fit.c ----
// Returns what is left of the offer in the roles that the spec accepts. The caller frees it.
struct resources *offer_usable(const struct spec *spec, const struct offer *o);
bool port_range_is_usable(const struct spec *spec, const struct port_range *range);
bool placing_finds_port(const struct placing *p, const struct offer *o, int32_t port);

// ---- refusal.c ----
void refusals_begin(struct marathon *m);
void refusals_begin_round(struct marathon *m);
// Each returns whether the launch may be sent. If not, refusals_report fails the instance.
bool refusal_check_task(struct marathon *m, const struct instance *i,
                        const Mesos__V1__TaskInfo *task);
bool refusal_check_pod(struct marathon *m, const struct instance *i,
                       const Mesos__V1__Offer__Operation *operation);
bool refusal_is_round_full(const struct marathon *m); // by the size of its launches
