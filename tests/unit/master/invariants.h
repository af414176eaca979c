// SPDX-License-Identifier: Apache-2.0
//
// The master's invariants (src/core/master/README.md), for unit tests and the simulator.

#pragma once

struct master;

// Walks all records and aborts if they contradict each other.
void master_check(const struct master *m);
