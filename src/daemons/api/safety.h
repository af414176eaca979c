// SPDX-License-Identifier: Apache-2.0
//
// What a daemon says when it is less safe than its user may think.

#pragma once

#include <stdint.h>

// Logs that everybody who reaches this address may do everything.
void api_warn_open(const char *ip, uint16_t port);
