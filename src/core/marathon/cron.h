// SPDX-License-Identifier: Apache-2.0
//
// When something is due that comes again: a line of cron ("30 4 * * mon-fri"), or a repetition of
// ISO 8601 ("R/2026-01-01T00:00:00Z/PT1H"). Times are seconds since 1970.
//
// What a change of the clock does to a line: an hour that comes twice counts once, and what lay in
// one that is left out is due right behind it. A line for every hour goes on by the hour instead.

#pragma once

#include "marathon/zone.h"

struct cron {
    uint64_t minutes; // a bit for each
    uint32_t hours, days, months;
    uint32_t weekdays; // 0 is Sunday. Day and weekday both have to fit
};

struct repetition {
    int64_t count; // how often; -1: for ever
    bool has_start;
    bool is_local; // the start names no offset: it counts in the schedule's zone
    int64_t start;
    int32_t months, days; // by the calendar
    int64_t seconds;      // and behind that
    const char *period;   // its text, within the one that was read
};

enum { TIME_NEVER_YEARS = 50 }; // so far ahead it is looked

int cron_read(const char *text, struct cron *ret_cron, struct error *err);
int repetition_read(const char *text, struct repetition *ret_repetition, struct error *err);
// "2026-01-01", "2026-01-01T10:30", "2026-01-01T10:30:00.5+02:00".
int time_read(const char *text, int64_t *ret_time, bool *ret_is_local, struct error *err);

// The first time after `after`; INT64_MAX: there is none.
int64_t cron_next(const struct cron *cron, const struct zone *zone, int64_t after);
int64_t repetition_next(const struct repetition *r, const struct zone *zone, int64_t after);
