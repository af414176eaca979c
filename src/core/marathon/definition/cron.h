// SPDX-License-Identifier: Apache-2.0
//
// Schedules: cron expressions ("30 4 * * mon-fri") and ISO 8601 repetitions
// ("R/2026-01-01T00:00:00Z/PT1H"). Times are seconds since 1970.
//
// When the clock changes, a repeated hour counts once, and a time in a skipped hour is due right
// after the gap. An hourly expression simply fires every elapsed hour.

#pragma once

#include "marathon/definition/zone.h"

struct cron {
    uint64_t minutes; // a bit for each
    uint32_t hours, days, months;
    uint32_t weekdays; // 0 is Sunday. Both day and weekday must match
};

struct repetition {
    int64_t count; // how often; -1: for ever
    bool has_start;
    bool is_local; // the start has no UTC offset, so the schedule's zone applies
    int64_t start;
    int32_t months, days; // the period's calendar part
    int64_t seconds;      // the rest of the period
    const char *period;   // points into the parsed text
};

enum { TIME_NEVER_YEARS = 50 }; // how far ahead the search goes

int cron_read(const char *text, struct cron *ret_cron, struct error *err);
int repetition_read(const char *text, struct repetition *ret_repetition, struct error *err);
// Parses "2026-01-01", "2026-01-01T10:30" or "2026-01-01T10:30:00.5+02:00".
int time_read(const char *text, int64_t *ret_time, bool *ret_is_local, struct error *err);

bool cron_is_hourly(const struct cron *cron); // it names all hours
// The first time after `after`; INT64_MAX: there is none.
int64_t cron_next(const struct cron *cron, const struct zone *zone, int64_t after);
int64_t repetition_next(const struct repetition *r, const struct zone *zone, int64_t after);
