// SPDX-License-Identifier: Apache-2.0
//
// A published port is a fixed `hostPort` of an app with the runtime oci. Its clients know the node
// and the number, so nobody else may get the port while the app has no task. The service reserves
// the port with this label, and the agent binds each port that has the label.
//
// A `publishedPort`, such as 5432, is an alias of such a port. It is no resource, so no framework
// is offered it. The reservation asks for it by a label, and the agent maps it too if it can.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "proto/mesos.pb-c.h"

#define PUBLISHED_LABEL_APP "meseta_published_by" // the app's id
#define PUBLISHED_LABEL_ALIAS "meseta_published_as"
#define PUBLISHED_LABEL_LOCAL                                                                      \
    "meseta_local_port" // of a NetworkInfo: it is mapped only on 127.0.0.1

// The network must have `labels`.
void published_mark_local(Mesos__V1__NetworkInfo *network, uint32_t host_port, struct arena *arena);
bool published_is_local(const Mesos__V1__NetworkInfo *network, uint32_t host_port);
