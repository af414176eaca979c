// SPDX-License-Identifier: Apache-2.0
//
// The commands that open a node's firewall. The agent only says which firewall it has found, and
// changes no rule of the operator's.

#pragma once

#include "model/trouble.h"

// Returns this table's copy of the name. An unknown name, or NULL, gives "unknown".
const char *firewalls_find_name(const char *name);
// Writes the pattern of the command for a trouble whose first value names a firewall. For other
// troubles, `out` stays empty.
void firewalls_put_pattern(struct buf *out, const struct trouble *trouble);
