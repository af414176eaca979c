// SPDX-License-Identifier: Apache-2.0
//
// Base64 with the standard alphabet.

#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "base/buf.h"

void base64_encode(const void *data, size_t size, struct buf *out); // padded
// Decodes the standard or the URL-safe alphabet, with or without padding. `ret_data` must hold
// text_size / 4 * 3 + 3 bytes. White space is ignored, since most tools break lines. Returns the
// number of bytes written, or -EINVAL.
ssize_t base64_decode(const char *text, size_t text_size, void *ret_data);
