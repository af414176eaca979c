// SPDX-License-Identifier: Apache-2.0
//
// Definitions as earlier releases of Marathon took them.

#pragma once

#include "marathon/problems.h"

// Puts today's fields in the place of `uris`, `ipAddress`, and of `network` and `portMappings` in
// container.docker. `ports` stays: what it means depends on the network.
void old_forms_replace(struct problems *p, struct json_tree *app, const struct place *at);
