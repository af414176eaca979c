// SPDX-License-Identifier: Apache-2.0
//
// The metrics of this process. A standby answers for itself.

#pragma once

#include "marathond/internal.h"

// Writes the body of /metrics.
void service_metrics_put_json(const struct marathon_server *server, struct buf *out);
// Appends that of /metrics/prometheus.
void service_metrics_put_prometheus(const struct marathon_server *server, struct buf *out);
