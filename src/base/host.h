// SPDX-License-Identifier: Apache-2.0
//
// What the text of a host says by itself, without a name service.

#pragma once

#include <stdbool.h>

// Whether it is "localhost", or an IP address of loopback in any spelling.
bool host_is_loopback(const char *host);
