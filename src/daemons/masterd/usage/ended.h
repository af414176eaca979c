// SPDX-License-Identifier: Apache-2.0
//
// Records the tasks that end (ended.c), and serves /usage, the sums over them (usage.c).

#pragma once

#include "masterd/internal.h"

// Without `usage_path` in the options, server->ended stays NULL and nothing is recorded.
void master_ended_new(struct master_server *server, const struct master_server_options *options);
// Writes what still waits, for a few seconds at most.
void master_ended_free(struct master_server *server);
// For master_ops.task_ended; `ctx` is the server.
void master_ended_add(void *ctx, const struct task *task, const char *hostname);
const char *master_ended_path(const struct master_server *server); // NULL: nothing is recorded
void master_ended_put_metrics(const struct master_server *server, struct api_metric_sink *sink);

extern const struct api_route master_usage_routes[];
