// SPDX-License-Identifier: Apache-2.0
//
// The principal of the service's framework. A secure cluster stores it, because a service that
// joins later may lack the flag, and a new master knows it only by an agent's word.

#pragma once

struct marathon;

// Returns the principal of the options, or else the stored principal, or NULL.
const char *marathon_principal(const struct marathon *m);
// Stores the principal in a secure cluster. Call this once the master has accepted it.
void marathon_keep_principal(struct marathon *m);
