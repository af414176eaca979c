// SPDX-License-Identifier: Apache-2.0
//
// The formats of the registry (model/migration.h).

#pragma once

#include "model/migration.h"

extern const struct format master_format;
