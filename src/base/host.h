// SPDX-License-Identifier: Apache-2.0
//
// Classifies a host by its text alone, without a DNS lookup.

#pragma once

#include <stdbool.h>

// Whether it is "localhost", or an IP address of loopback in any spelling.
bool host_is_loopback(const char *host);
