// SPDX-License-Identifier: Apache-2.0
//
// A cluster in one process and in simulated time: the real cores of the master, with its allocator,
// and of mesos-marathon. They exchange the protocol's messages, without delay. The agents are
// simulated: a task starts at once, and ends when its benchmark says so. Nothing is stored.

#pragma once

#include "base/buf.h"
#include "marathon/marathon.h"

struct cluster;

struct cluster_options {
    size_t agents;
    int cpus; // of each, with 1 GB of memory for each
    bool keeps_arrival_order;
    double headroom; // as the flag
    // A task of the run with that number starts; an app's has the number 0. Returns its length, or
    // INT64_MAX.
    int64_t (*start_task)(void *ctx, uint64_t number, int64_t now_ns);
    void *ctx;
};

struct cluster *cluster_new(const struct cluster_options *options);
void cluster_free(struct cluster *c);
int64_t cluster_now(const struct cluster *c);     // ns since its start
int64_t cluster_wall_ms(const struct cluster *c); // since 1970
// Gives the first `count` agents a maintenance window, each a second later than the one before. The
// hosts are named n0, n1 and so on.
void cluster_set_windows(struct cluster *c, size_t count, int64_t start_ms, int64_t length_ms);
// The answer must have that status. The caller frees it.
struct marathon_answer cluster_ask(struct cluster *c, const char *method, const char *path,
                                   const char *query, const char *body, int status);
// Lets the time pass, and stops at each end of a task. Timers run on time for some seconds after
// each such end and each request. Later ones may be up to `lateness_ns` late.
void cluster_run_until(struct cluster *c, int64_t time_ns, int64_t lateness_ns);
void cluster_end_tasks(struct cluster *c, size_t count); // the oldest, at once
size_t cluster_count_tasks(const struct cluster *c);     // that run
// Returns the processor time of the service's longest step since the last call, in ms.
double cluster_take_longest_step(struct cluster *c);
double cluster_clock_ms(void); // the processor time of this process
