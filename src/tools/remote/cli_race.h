// SPDX-License-Identifier: Apache-2.0
//
// Lists of masters in the command line.

#pragma once

#include "remote/remote.h"
#include "replica/follow/master_list.h"

// Parses cli->master, which is no zk:// URL, and sets TLS up for it (cli_master.c).
int cli_master_list(struct cli *cli, struct master_list *ret_list, struct error *err);
// Waits up to `wait_ns` for one of the masters to lead. It gives up earlier if none can be reached.
// After an error, `ret_leader` is another master that has answered, or has the port 0.
int cli_race(const struct master_list *masters, int64_t wait_ns, struct address *ret_leader,
             struct error *err);
// Finds the mesos-marathon that names itself as the leader, and waits for an election. Without one,
// returns any service that has answered, since that forwards requests or says what is wrong.
int cli_race_services(struct cli *cli, const struct master_list *services,
                      struct address *ret_service, struct error *err);
