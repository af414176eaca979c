// SPDX-License-Identifier: Apache-2.0
//
// For a command that can do without the master. remote.h has the requests.

#pragma once

#include <stdint.h>

// Limits each later request to a master that has no limit of its own. 0 ends that.
void cli_master_set_timeout(int64_t timeout_ms);
