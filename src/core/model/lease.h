// SPDX-License-Identifier: Apache-2.0
//
// A job's task on a silent node is given up only when a *lease* proves that it cannot run.
//
//   1. An agent that can freeze containers puts its clock into registrations and pongs. The master
//      repeats the newest reading in its pings, with a length. The node's lease ends that long
//      after the reading, so no delay of a message can extend it.
//   2. If another master could take over, the service's offers of that agent have LEASE_ATTRIBUTE.
//      Jobs that it launches with such an offer get LEASE_VARIABLE.
//   3. When the lease ends, these tasks are *paused*: frozen with their executors.
//   4. The service gives a task up only when a master says that its agent has been unreachable for
//      LEASE_WAIT_S, or unknown for as long. No wall clock measures that: the timestamp of a
//      master's answer is `unreachable_time` plus the monotonic time for which that master has
//      known of it. So a new leader outwaits the leases of the former one.
//   5. A new lease does not thaw a paused task. Its agent sends LEASE_PAUSED to the service, which
//      answers LEASE_RESUME unless it has given the task up. A kill ends a paused task unthawed.
//
// A task without a lease is never given up for silence. Nor is a task of a framework that the
// service has lost: the master calls it gone only when its agent has confirmed the teardown.

#pragma once

#define LEASE_ATTRIBUTE "mesos_leases"
#define LEASE_VARIABLE "MESOS_TASK_LEASE" // with any value

// Messages of the task's executor and to it. The agent sends and takes them in its place.
#define LEASE_PAUSED "paused"
#define LEASE_RESUME "resume"

enum {
    LEASE_PINGS = 16,    // its length, in units of --agent_ping_timeout
    LEASE_PINGS_MIN = 4, // if fewer fit into the next, no task gets a lease
    LEASE_MAX_S = 240,
    LEASE_WAIT_S = 300,
};
