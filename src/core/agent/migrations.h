// SPDX-License-Identifier: Apache-2.0
//
// The formats of an agent's checkpoints (model/migration.h).

#pragma once

#include "model/migration.h"

extern const struct format agent_format;
