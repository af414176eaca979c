// SPDX-License-Identifier: Apache-2.0
//
// GET /metrics: all metrics in Prometheus' text format. A row in prometheus_rows.c maps each name
// of /metrics/snapshot. The daemon adds the metrics that exist only with labels (containers,
// versions).

#pragma once

#include <stddef.h>

#include "api/rope.h"
#include "base/buf.h"

#define PROMETHEUS_MEDIA_TYPE "text/plain; version=0.0.4; charset=utf-8"

enum prometheus_kind {
    PROMETHEUS_GAUGE,
    PROMETHEUS_COUNTER,
    PROMETHEUS_NONE, // left out: a sum that Prometheus can compute from labels
};

struct prometheus_row {
    // The name of a metric. "{label}" matches a part without a slash; "{role}" and "{principal}"
    // may also match slashes. The first matching row is used.
    const char *pattern;
    const char *family; // rows of one family stand one after another
    enum prometheus_kind kind;
    double scale;       // 0: 1
    const char *labels; // further labels, already formatted; NULL: none
    const char *help;   // of the family's first row
};

extern const struct prometheus_row prometheus_rows[];
extern const size_t prometheus_row_count;

struct prometheus_label {
    const char *name;
    const char *value; // any text
};

// The help text for a name of /metrics/snapshot, or NULL if no row matches.
const char *prometheus_find_help(const char *name);

// "# HELP" and "# TYPE", before a family's samples.
void prometheus_put_head(struct buf *out, const char *family, enum prometheus_kind kind,
                         const char *help);
void prometheus_put_sample(struct buf *out, const char *family,
                           const struct prometheus_label *labels, size_t count, double value);

// Collects samples, grouped by family.
struct prometheus_text;
struct prometheus_text *prometheus_text_new(void);
void prometheus_text_free(struct prometheus_text *t); // NULL is fine
void prometheus_text_add(struct prometheus_text *t, const char *name, double value);
// Moves all of it to the end of `out`, family after family.
void prometheus_text_take(struct prometheus_text *t, struct rope *out);
