// SPDX-License-Identifier: Apache-2.0
//
// Any text as a line of cron and as a repetition of ISO 8601, in UTC and by a clock that is
// changed; any bytes as the file of a time zone. What is taken has next times that go forward.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/definition/cron.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { TIMES = 5 };
#define BEGIN INT64_C(1774656000) // 28 March 2026, a day before clocks are changed in Europe

static void check_zone(const uint8_t *data, size_t size)
{
    struct zone zone;
    if (zone_read(data, size, &zone, NULL) < 0)
        return;
    for (int64_t time = -4000000000; time < 9000000000; time += 100000007)
        zone_time(&zone, zone_local(&zone, time));
}

static void check_text(const char *text, const struct zone *zone)
{
    struct cron cron;
    struct repetition r;
    int64_t after = BEGIN, before = BEGIN;
    if (cron_read(text, &cron, NULL) == 0)
        for (size_t i = 0; i < TIMES && after != INT64_MAX; i++, before = after)
            CHECK((after = cron_next(&cron, zone, before)) > before);
    after = before = BEGIN;
    if (repetition_read(text, &r, NULL) == 0)
        for (size_t i = 0; i < TIMES && after != INT64_MAX; i++, before = after)
            CHECK((after = repetition_next(&r, zone, before)) > before);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct zone berlin = {
        .has_rule = true,
        .has_summer = true,
        .standard = 3600,
        .summer = 7200,
        .begin = {.kind = 'M', .month = 3, .week = 5, .time = 7200},
        .end = {.kind = 'M', .month = 10, .week = 5, .time = 10800},
    };
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    check_text(text, NULL);
    check_text(text, &berlin);
    check_zone(data, size);
    return 0;
}
