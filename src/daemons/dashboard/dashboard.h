// SPDX-License-Identifier: Apache-2.0
//
// The dashboard: its files, and the data that they draw.

#pragma once

#include "masterd/server.h"

extern const struct master_page dashboard;
