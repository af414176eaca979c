// SPDX-License-Identifier: Apache-2.0
//
// Records the tasks that end (ended.c), and serves /usage, the sums over them (usage.c).

#pragma once

#include "masterd/internal.h"

// Copies of rows, which a thread can read.
struct ended_slice {
    struct arena *arena; // of their texts
    struct buf rows;     // struct ended_task
};

// Without `usage_path` in the options, server->ended stays NULL and nothing is recorded.
void master_ended_new(struct master_server *server, const struct master_server_options *options);
// Writes what still waits, for a few seconds at most.
void master_ended_free(struct master_server *server);
// For master_ops.task_ended; `ctx` is the server.
void master_ended_add(void *ctx, const struct task *task, const char *hostname);
// How many rows there have been, and how many of the first ones would outlast a kill or cannot be
// waited for. master_link_release is called when the latter has grown.
uint64_t master_ended_count_added(const struct master_server *server);
uint64_t master_ended_count_kept(const struct master_server *server);
// Adds the tasks of an agent that is registered or unreachable. Returns how many it has.
size_t master_ended_copy_agent(struct master_server *server, const char *agent_id,
                               struct ended_slice *slice);
// Whether one of the first `added` rows is still on its way to the file. False while a reader
// blocks the file, since that may last for ever.
bool master_ended_is_writing(const struct master_server *server, uint64_t added);
// Adds up to `count_max` rows that wait for the file, the newest first. `*until` begins as
// master_ended_count_added, and goes down. Returns whether no earlier row waits.
bool master_ended_copy_waiting(const struct master_server *server, uint64_t *until,
                               size_t count_max, struct ended_slice *slice);
const char *master_ended_path(const struct master_server *server); // NULL: nothing is recorded
void master_ended_put_metrics(const struct master_server *server, struct api_metric_sink *sink);

extern const struct api_route master_usage_backup_routes[]; // only for a secure cluster
extern const struct api_route master_usage_routes[];
