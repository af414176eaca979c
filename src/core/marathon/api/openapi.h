// SPDX-License-Identifier: Apache-2.0
//
// The OpenAPI description of the service, from the rows of its routes (routes.h).

#pragma once

#include "base/buf.h"
#include "marathon/api/routes.h"

struct openapi_parts {
    const char *version;
    const struct route *more; // the shell's; ends with {0}; may be NULL
    const char *left_out;     // a sentence on the routes that are not described; may be NULL
};
void openapi_write(const struct openapi_parts *parts, struct buf *out);
