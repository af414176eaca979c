// SPDX-License-Identifier: Apache-2.0
//
// Guards the ports of the packages that have no login: Spark, Hadoop and ZooKeeper.
//
//   open cluster     they admit the networks of api/strangers.h
//   secure cluster   they admit the nodes and --trusted_networks. On a node, only members, the
//                    daemons and the users of its tasks may connect to them, wherever they are.
//
// The agent reports its guarded ports, and the leader sends all agents its *view* of the nodes and
// their ports. Until the first view, the networks of an open cluster count. `mesos-network guard`
// writes the rules. They outlast the agent, and so does their copy in its runtime directory.

#pragma once

#include "agentd/daemon.h"
#include "model/trouble.h"

struct port_guard *port_guard_new(struct agent_daemon *d); // after the recovery
void port_guard_free(struct port_guard *guard);            // NULL is fine
// Returns true if the container has guarded ports. It then waits for containerizer_sandbox_filled.
bool port_guard_hold(struct port_guard *guard, const char *container_id);
void port_guard_hear(struct port_guard *guard, const Meseta__Link__ToAgent *message);
// `guard` may be NULL.
void port_guard_judge(const struct port_guard *guard, struct troubles *set, const char *host,
                      struct instant now);
