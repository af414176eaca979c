// SPDX-License-Identifier: Apache-2.0
//
// The supervisor's part of a lease (container/lease.h): it freezes its container, and so itself,
// if the agent has not.

#pragma once

#include "container/order.h"

// Takes ORDER_LEASE. It returns only while the lease holds, so no program begins without one.
void supervise_lease_take(const struct order_record *record);
// Starts a thread for that, since the supervisor may hang in a write of the container's output.
// Call it before a pid namespace is entered, after which the kernel refuses threads.
void supervise_lease_watch(void);
void supervise_lease_close(void); // in the supervisor's child
