// SPDX-License-Identifier: Apache-2.0
//
// The membership of a laptop: a person's key, her pass and the roster. A laptop has no door, so
// each program keeps the folder up to date by itself. All of this blocks.

#pragma once

#include "base/error.h"
#include "net/tls_trust.h"

// Renews the pass and the roster if they need it, and makes a trust that shows the pass.
//   -EACCES       the cluster has removed the laptop, or it has logged out
//   -EAGAIN       no master answers
//   -EINPROGRESS  the masters cannot give a pass now, as in an election
int laptop_get_trust(const char *folder, struct tls_trust **ret_trust, struct error *err);

// Keeps other programs from writing the folder until the descriptor is closed. It waits for some
// seconds. Returns -1 if it gets no lock.
int laptop_lock(const char *folder);
// Writes what a master has sent. The roster comes last, since its version speaks for the pass too.
[[nodiscard]] int laptop_save(const char *folder, const char *certificate,
                              const struct roster *roster, struct error *err);
