// SPDX-License-Identifier: Apache-2.0
//
// Parses the header WWW-Authenticate (RFC 9110, section 11.6.1), in which a registry says how to
// log in. It can hold several challenges. Schemes and names have any letter case.

#pragma once

#include <stdbool.h>

#include "base/arena.h"

struct challenges {
    bool has_basic;
    // Of the first Bearer challenge that names a token server. NULL: not given.
    const char *realm, *service, *scope;
};

// Adds the challenges of one header line. Skips what it cannot read. The strings are in `arena`.
void challenges_read(const char *header, struct arena *arena, struct challenges *challenges);
