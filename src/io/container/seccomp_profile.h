// SPDX-License-Identifier: Apache-2.0
//
// Compiles a seccomp profile (proto/seccomp.proto) into a filter for the kernel.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

// Appends the filter (struct sock_filter) for a process with these capabilities, one bit each.
int seccomp_compile(const char *text, size_t size, uint64_t capabilities, struct buf *out,
                    struct error *err);
