// SPDX-License-Identifier: Apache-2.0
//
// Which frameworks count as a mesos-marathon. Anybody can give a framework any name and label.

#pragma once

#include "master/master.h"

struct framework;

// Returns false for the framework of a secure cluster's member, even after she was removed.
bool master_is_operators_framework(const struct framework *f);

// Whether it is a mesos-marathon: it is an operator's, and has a service's label. Only such a
// framework gets a service's rights.
bool master_is_service(const struct framework *f);

// Whether this task of the framework may order an upload, which is any user's files. The master
// tells the agent, whose roster may be older.
bool master_may_order_upload(const struct framework *f, const Mesos__V1__TaskInfo *task);

// For views: also true for Mesosphere's Marathon, which has only its name.
bool master_counts_as_service(const struct framework *f);

// Whether its owner may run tasks as anybody, and so gains nothing by the passwords that a page
// at its address could collect.
bool master_vouches_for_framework(const struct framework *f);
