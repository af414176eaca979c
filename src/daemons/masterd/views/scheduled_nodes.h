// SPDX-License-Identifier: Apache-2.0
//
// The machines of the maintenance schedule as nodes. Mesos knows them only by host name and
// address.

#pragma once

#include "masterd/internal.h"
#include "wire/json.h"

// Writes an array of {"name", "hostname", "ip", "labels", "unavailability"}. It is empty for a
// client who may not see the status of maintenance.
void master_put_scheduled_nodes(struct json_writer *w, const struct master_server *server,
                                const struct principal *who, bool is_only_down);
