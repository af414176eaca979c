// SPDX-License-Identifier: Apache-2.0
//
// The master's part in the probes of nodes' networks (io/container/probe/README.md). The agents
// that send beacons stand in a line, and an agent's peers are the two before it and the two after
// it. So a change concerns five agents at most, in a cluster of any size.
//
// Work stays off a node with a fault only while other nodes have passed that probe. A fault that
// all nodes share would otherwise stop work that never needed the blocked path.

#pragma once

#include <netinet/in.h>
#include <stdbool.h>

#include "proto/overlay.pb-c.h"

struct agent;
struct master;

void master_probes_take(struct agent *a, const Meseta__Overlay__Probe *probe);
void master_probes_forget(struct agent *a);      // when its link ends
void master_probes_judge(const struct agent *a); // raises its troubles, in a survey

// Returns the id of the agent whose port the master should try next, or NULL if none is due.
const char *master_probes_next_port(struct master *m, struct sockaddr_in *ret_address);
void master_probes_take_port(struct master *m, const char *agent_id, bool is_open);
