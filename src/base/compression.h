// SPDX-License-Identifier: Apache-2.0
//
// Recognizes compressed files, so that a refusal can name the program that helps.

#pragma once

#include <stddef.h>

// Both return "gzip", "xz", "zstd", "bzip2", "zip", or NULL.
const char *compression_of_data(const void *start, size_t size);
const char *compression_of_name(const char *path);
