// SPDX-License-Identifier: Apache-2.0
//
// Agents that are closed: they get no new instances, and apps move theirs away. An agent is closed
// while somebody drains it, and from `draining_ns` before its maintenance window to that window's
// end. Both reasons run out by themselves, so a forgotten drain closes no agent for ever.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/state/stored.h"

#define CLOSING_DRAIN_NS (60 * NS_PER_S) // a drain lasts this long, unless it is asked for again

extern const struct stored_kind stored_closing;

void closings_begin(struct marathon *m);
void closings_free(struct marathon *m);
// Begins a drain, or extends it. Returns false if there are too many.
bool closing_drain(struct marathon *m, const char *agent_id);
void closing_end_drain(struct marathon *m, const char *agent_id);
bool closing_is_drained(const struct marathon *m, const char *agent_id);
// The service knows of a window while the master's inverse offer for that agent is open.
void closings_take_inverse_offers(struct marathon *m,
                                  const Mesos__V1__Scheduler__Event__InverseOffers *offers);
void closings_take_rescind(struct marathon *m, const char *offer_id);
void closings_take_subscribed(struct marathon *m);
void closings_restore(struct marathon *m); // forgets those of an older copy of the state

bool closings_exist(const struct marathon *m); // false: no agent is closed
// Returns since when the agent is closed, in ms since 1970, or 0 if it is open.
int64_t closing_since(const struct marathon *m, const char *agent_id);
bool closings_have_any(const struct marathon *m); // false: no drain or window is known
// Returns the start of the agent's coming or current window, in ms since 1970, or 0 without one.
int64_t closing_window_start(const struct marathon *m, const char *agent_id);
// Also looks at the node's own window, because an agent without our tasks has no inverse offer.
bool closing_forbids(const struct marathon *m, const struct node *node);
