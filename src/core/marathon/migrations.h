// SPDX-License-Identifier: Apache-2.0
//
// The formats of the service's store (model/migration.h).

#pragma once

#include "model/migration.h"

extern const struct format marathon_format;
