// SPDX-License-Identifier: Apache-2.0
//
// Profiles of seccomp (proto/seccomp.proto) made into what the kernel takes.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

// Appends the filter (struct sock_filter) for a process with these capabilities, a bit each.
int seccomp_compile(const char *text, size_t size, uint64_t capabilities, struct buf *out,
                    struct error *err);
