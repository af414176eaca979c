// SPDX-License-Identifier: Apache-2.0
//
// Recent durations of something, reported like Mesos' timers: the newest value and, given two or
// more samples, their count, minimum, maximum and percentiles.

#pragma once

#include <stddef.h>
#include <stdint.h>

struct api_metric_sink;

enum { TIMING_COUNT_MAX = 1000 };

struct timing_sample {
    int64_t at; // monotonic, ns
    double ms;
};

// A ring of the newest samples. All zero is an empty one.
struct timing {
    struct timing_sample *samples; // made with the first one
    size_t first;
    size_t count;
};

void timing_free(struct timing *timing);
void timing_add(struct timing *timing, int64_t now_ns, int64_t took_ns);
// Adds the metric `name` ("registrar/state_store_ms") and its statistics. Drops samples older than
// `window_ns`.
void timing_put(struct timing *timing, const char *name, int64_t now_ns, int64_t window_ns,
                struct api_metric_sink *sink);
