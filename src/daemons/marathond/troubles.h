// SPDX-License-Identifier: Apache-2.0
//
// The service's troubles, and the metrics that its inspections find
// (docs/troubleshooting/status.md).

#pragma once

#include "marathond/internal.h"

void service_troubles_begin(struct marathon_server *server); // call once it listens
void service_troubles_renew(struct marathon_server *server); // call when its role has changed
void service_troubles_free(struct marathon_server *server);  // before the core; also if not begun
void service_troubles_serve(void *ctx, struct http_request *r);     // GET /v1/troubles
void service_troubles_serve_own(void *ctx, struct http_request *r); // GET /troubles/own
// Appends them in Prometheus' text format.
void service_troubles_put_metrics(const struct marathon_server *server, struct buf *out);
