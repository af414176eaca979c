// SPDX-License-Identifier: Apache-2.0
//
// A reload of the node's firewall, such as `nft flush ruleset`, deletes the rules that give the
// containers of mesos-bridge their mapped ports and their way out. While such containers run, the
// agent starts `mesos-network repair` every few seconds, which adds those rules again. It also
// restarts a name server that has ended (../overlay/name_server.h), switches IP forwarding on, and
// connects containers to a bridge that the probe has made anew (../probe).

#pragma once

#include "container/network/network.h"

// ---- repair.c: these block ----
// The order's `folder` holds the directories of all containers.
int network_repair(const Meseta__NetworkOrder *order, struct error *err);
void network_restore_forwarding(void); // logs if it was off
// Deletes the rule that only a repair adds. `directory` is that of a container's interface.
void network_undo_repair(const Meseta__NetworkOrder *order, const char *directory);

// ---- repair_timer.c ----
struct containerizer;
struct repair_timer *repair_timer_new(struct containerizer *c);
void repair_timer_free(struct repair_timer *timer); // NULL is fine
