// SPDX-License-Identifier: Apache-2.0
//
// The documents that describe the service to programs: its OpenAPI description, and the JSON
// schemas of definitions.

#pragma once

#include "base/buf.h"
#include "base/error.h"
#include "net/http.h"

// Appends the document "openapi", or the schema with that name. Returns -ENOENT if there is none.
int description_write(const char *name, struct buf *out, struct error *err);

// The handlers of /v1/openapi.json and /v1/schemas. A standby answers by itself.
void description_serve_api(void *ctx, struct http_request *r);
void description_serve_schema(void *ctx, struct http_request *r);
