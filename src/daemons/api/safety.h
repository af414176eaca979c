// SPDX-License-Identifier: Apache-2.0
//
// The warning of a daemon that requires no password.

#pragma once

#include <stdint.h>

// Logs that everybody who reaches this address may do everything.
void api_warn_open(const char *ip, uint16_t port);
