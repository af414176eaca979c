// SPDX-License-Identifier: Apache-2.0
//
// Lines of cron, repetitions of ISO 8601, and the clocks that both go by.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "base/fd.h"
#include "base/mem.h"
#include "marathon/definition/cron.h"
#include "zone_file.h"

#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"
#define NEW_YORK "EST5EDT,M3.2.0,M11.1.0"
#define SYDNEY "AEST-10AEDT,M10.1.0,M4.1.0/3"
#define HAVANA "CST5CDT,M3.2.0/0,M11.1.0/1"
#define LORD_HOWE "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0" // half an hour
#define KOLKATA "IST-5:30"

static int64_t time_of(const char *text)
{
    int64_t time;
    bool is_local;
    struct error err = {0};
    if (time_read(text, &time, &is_local, &err) < 0)
        fail_msg("%s", err.text);
    return time;
}

static struct zone read_rule(const char *rule, char file[ZONE_FILE_SIZE_MAX])
{
    struct zone zone;
    struct error err = {0};
    if (zone_read(file, zone_file(rule, file), &zone, &err) < 0)
        fail_msg("%s: %s", rule, err.text);
    return zone;
}

static const struct {
    const char *when, *zone; // NULL: UTC
    const char *after;
    const char *expected[4]; // the next times, one after another
} rows[] = {
    // Plain ones.
    {"* * * * *", NULL, "2026-01-31T23:59:30Z", {"2026-02-01T00:00:00Z", "2026-02-01T00:01:00Z"}},
    {"30 4 * * *", NULL, "2026-01-31T04:30:00Z", {"2026-02-01T04:30:00Z"}},
    {"*/20 8-9 * * *",
     NULL,
     "2026-01-31T08:30:00Z",
     {"2026-01-31T08:40:00Z", "2026-01-31T09:00:00Z", "2026-01-31T09:20:00Z"}},
    {"5,10 0 1 jan,JUL *",
     NULL,
     "2026-01-01T00:07:00Z",
     {"2026-01-01T00:10:00Z", "2026-07-01T00:05:00Z"}},
    {"5/25 12 * * *",
     NULL,
     "2026-01-01T12:10:00Z",
     {"2026-01-01T12:30:00Z", "2026-01-01T12:55:00Z"}},
    {"0 0 * * fri-sun",
     NULL,
     "2026-01-01T00:00:00Z",
     {"2026-01-02T00:00:00Z", "2026-01-03T00:00:00Z", "2026-01-04T00:00:00Z",
      "2026-01-09T00:00:00Z"}},
    {"0 0 * * 7", NULL, "2026-01-01T00:00:00Z", {"2026-01-04T00:00:00Z"}},
    {"10-50/20 0 * * *",
     NULL,
     "2026-01-01T00:40:00Z",
     {"2026-01-01T00:50:00Z", "2026-01-02T00:10:00Z"}},
    {"59 23 31 dec *", NULL, "2026-01-01", {"2026-12-31T23:59:00Z"}},
    {"0 0 */10 */5 *", NULL, "2026-01-22", {"2026-01-31", "2026-06-01", "2026-06-11"}},
    {" 0\t0 * *  0-0 ", NULL, "2026-01-01", {"2026-01-04", "2026-01-11"}},
    {"0 0 * * Tue,wed,thu,sat",
     NULL,
     "2026-01-01",
     {"2026-01-03", "2026-01-06", "2026-01-07", "2026-01-08"}},
    // Day and weekday both: the first Monday, Friday the 13th.
    {"0 9 1-7 * mon",
     NULL,
     "2026-01-01T00:00:00Z",
     {"2026-01-05T09:00:00Z", "2026-02-02T09:00:00Z"}},
    {"0 0 13 * 5", NULL, "2026-01-01T00:00:00Z", {"2026-02-13T00:00:00Z", "2026-03-13T00:00:00Z"}},
    {"0 0 29 2 *", NULL, "2026-01-01T00:00:00Z", {"2028-02-29T00:00:00Z", "2032-02-29T00:00:00Z"}},
    {"0 0 29 2 mon",
     NULL,
     "2045-01-01T00:00:00Z",
     {"2072-02-29T00:00:00Z", "2112-02-29T00:00:00Z"}},
    // In a zone.
    {"0 9 * * *", KOLKATA, "2026-01-01T00:00:00Z", {"2026-01-01T03:30:00Z"}},
    {"0 9 * * *", SYDNEY, "2026-04-03T12:00:00Z", {"2026-04-03T22:00:00Z", "2026-04-04T23:00:00Z"}},
    {"15 * * * *", KOLKATA, "2026-01-01T00:00:00Z", {"2026-01-01T00:45:00Z"}},
    {"0 * * * mon",
     NEW_YORK,
     "2026-01-06T03:30:00Z",
     {"2026-01-06T04:00:00Z", "2026-01-12T05:00:00Z"}},
    {"0 22 1 * *", NEW_YORK, "2026-01-02T01:00:00Z", {"2026-01-02T03:00:00Z"}},
    // The hour from 2 to 3 is left out: what lies in it comes right behind it, once.
    {"30 2 * * *",
     BERLIN,
     "2026-03-28T00:00:00Z",
     {"2026-03-28T01:30:00Z", "2026-03-29T01:00:00Z", "2026-03-30T00:30:00Z"}},
    {"7 2 * * *", BERLIN, "2026-03-28T12:00:00Z", {"2026-03-29T01:00:00Z"}},
    {"59 2 * * *", BERLIN, "2026-03-28T12:00:00Z", {"2026-03-29T01:00:00Z"}},
    {"0,30 2 * * *",
     NEW_YORK,
     "2026-03-08T00:00:00Z",
     {"2026-03-08T07:00:00Z", "2026-03-09T06:00:00Z"}},
    {"0 0 * * *", HAVANA, "2026-03-07T12:00:00Z", {"2026-03-08T05:00:00Z", "2026-03-09T04:00:00Z"}},
    {"15 2 * * *",
     LORD_HOWE,
     "2026-10-03T00:00:00Z",
     {"2026-10-03T15:30:00Z", "2026-10-04T15:15:00Z"}},
    // It comes twice: what lies in it counts once, the first time.
    {"30 2 * * *",
     BERLIN,
     "2026-10-24T12:00:00Z",
     {"2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"}},
    {"30 1 * * *",
     NEW_YORK,
     "2026-11-01T00:00:00Z",
     {"2026-11-01T05:30:00Z", "2026-11-02T06:30:00Z"}},
    {"0 0 * * *", HAVANA, "2026-10-31T12:00:00Z", {"2026-11-01T04:00:00Z", "2026-11-02T05:00:00Z"}},
    // Lines for every hour go on by the hour.
    {"*/30 * * * *",
     BERLIN,
     "2026-10-25T00:10:00Z",
     {"2026-10-25T00:30:00Z", "2026-10-25T01:00:00Z", "2026-10-25T01:30:00Z",
      "2026-10-25T02:00:00Z"}},
    {"15 * * * *",
     BERLIN,
     "2026-03-29T00:00:00Z",
     {"2026-03-29T00:15:00Z", "2026-03-29T01:15:00Z", "2026-03-29T02:15:00Z"}},
    // Repetitions.
    {"R/2026-01-01T00:00:00Z/PT1H",
     NULL,
     "2026-05-01T10:20:00Z",
     {"2026-05-01T11:00:00Z", "2026-05-01T12:00:00Z"}},
    {"R5/2012-10-01T05:52:00Z/PT2S", NULL, "2026-05-01T10:20:00Z", {"2026-05-01T10:20:02Z"}},
    {"R/2026-05-01T12:00:00+02:00/P1D",
     NULL,
     "2026-01-01",
     {"2026-05-01T10:00:00Z", "2026-05-02T10:00:00Z"}},
    {"R/2026-01-31T10:00:00Z/P1M",
     NULL,
     "2026-01-31T10:00:00Z",
     {"2026-02-28T10:00:00Z", "2026-03-31T10:00:00Z", "2026-04-30T10:00:00Z"}},
    {"R/2026-01-01T00:00:00Z/P1Y2M3DT4H", NULL, "2026-01-01", {"2027-03-04T04:00:00Z"}},
    {"R/2026-01-01T00:00:07Z/P2W", NULL, "2026-01-02", {"2026-01-15T00:00:07Z"}},
    {"R/2026-01-01T00:00:00Z/PT1H2M3S", NULL, "2026-01-01", {"2026-01-01T01:02:03Z"}},
    {"R/2026-01-01T00:00:00Z/P1DT1H", NULL, "2026-01-03", {"2026-01-03T02:00:00Z"}},
    // Days follow the clock, hours do not.
    {"R/2026-03-28T09:00:00/P1D",
     BERLIN,
     "2026-03-28T12:00:00Z",
     {"2026-03-29T07:00:00Z", "2026-03-30T07:00:00Z"}},
    {"R/2026-03-28T09:00:00/PT24H",
     BERLIN,
     "2026-03-28T12:00:00Z",
     {"2026-03-29T08:00:00Z", "2026-03-30T08:00:00Z"}},
};

static void test_next(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        char file[ZONE_FILE_SIZE_MAX];
        struct zone zone = {0};
        const struct zone *in = NULL;
        struct cron cron = {0};
        struct repetition r = {0};
        struct error err = {0};
        bool is_repetition = rows[i].when[0] == 'R';
        if (rows[i].zone != NULL) {
            zone = read_rule(rows[i].zone, file);
            in = &zone;
        }
        if ((is_repetition ? repetition_read(rows[i].when, &r, &err)
                           : cron_read(rows[i].when, &cron, &err)) < 0)
            fail_msg("%s: %s", rows[i].when, err.text);
        int64_t time = time_of(rows[i].after);
        for (size_t at = 0; at < ARRAY_COUNT(rows[i].expected) && rows[i].expected[at]; at++) {
            time = is_repetition ? repetition_next(&r, in, time) : cron_next(&cron, in, time);
            if (time != time_of(rows[i].expected[at]))
                fail_msg("%s: %s is expected, and not %lld", rows[i].when, rows[i].expected[at],
                         (long long)time);
        }
    }
}

static void test_never(void **state)
{
    (void)state;
    struct repetition r;
    assert_int_equal(repetition_read("R1/2026-01-01T00:00:00Z/PT0S", &r, NULL), 0);
    assert_int_equal(repetition_next(&r, NULL, time_of("2025-01-01")), time_of("2026-01-01"));
    assert_true(repetition_next(&r, NULL, time_of("2026-01-01")) == INT64_MAX);
}

static void test_times(void **state)
{
    (void)state;
    static const char *const same[] = {
        "2026-01-01T12:00:00Z",     "2026-01-01t12:00z",         "2026-01-01T12:00:00.999Z",
        "2026-01-01T12:00:00,5Z",   "2026-01-01T17:30:00+05:30", "2026-01-01T08:30:00-03:30",
        "2026-01-01T08:30:00-0330", "2026-01-01T14:00+02",
    };
    int64_t time;
    bool is_local;
    for (size_t i = 0; i < ARRAY_COUNT(same); i++) {
        assert_int_equal(time_read(same[i], &time, &is_local, NULL), 0);
        assert_int_equal(time, 1767268800);
        assert_false(is_local);
    }
    assert_int_equal(time_read("1970-01-01T00:00:09", &time, &is_local, NULL), 0);
    assert_true(time == 9 && is_local);
    struct repetition r;
    assert_int_equal(repetition_read("R123456789//P100Y", &r, NULL), 0);
    assert_true(r.count == 123456789 && !r.has_start);
}

static void test_names_of_zones(void **state)
{
    (void)state;
    static const char *const names[][2] = {
        {"europe/BERLIN", "Europe/Berlin"},
        {"pst", "America/Los_Angeles"},
        {"CST", "America/Chicago"},
        {"IST", "Asia/Kolkata"},
        {"JST", "Asia/Tokyo"},
        {"EST", "Etc/GMT+5"},
        {"GMT+2", "Etc/GMT-2"},
        {"utc-2", "Etc/GMT+2"},
        {"+03:00", "Etc/GMT-3"},
    };
    static const char *const unknown[] = {"BST", "GMT+2:30", "GMT+2x", "GMT2", "Europe", ""};
    struct zone zones[ARRAY_COUNT(names)];
    struct map all = MAP_INIT;
    const struct zone *found;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        map_put(&all, names[i][1], &zones[i]);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        assert_true(zone_find(&all, names[i][0], &found) && found == &zones[i]);
    for (size_t i = 0; i < ARRAY_COUNT(unknown); i++)
        assert_false(zone_find(&all, unknown[i], &found));
    assert_true(zone_find(&all, "utc", &found) && found == NULL);
    map_free(&all);
}

// The C library reads a rule in TZ, too. Each change is on a full or a half hour.
static void test_rules(void **state)
{
    (void)state;
    static const char *const rules[] = {BERLIN,
                                        SYDNEY,
                                        LORD_HOWE,
                                        "AAA3BBB,J60/1:30,J300",
                                        "AAA3BBB,J59,J300",
                                        "AAA3BBB,59,300/-1"};
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++) {
        char file[ZONE_FILE_SIZE_MAX];
        struct zone zone = read_rule(rules[i], file);
        setenv("TZ", rules[i], 1);
        tzset();
        for (time_t at = time_of("2027-01-01"), end = time_of("2029-01-01"); at < end; at += 1800) {
            struct tm tm;
            assert_int_equal(zone_offset(&zone, at), localtime_r(&at, &tm)->tm_gmtoff);
        }
    }
}

static void test_refused(void **state)
{
    (void)state;
    static const struct {
        const char *text, *why;
    } wrong[] = {
        {"", "0 fields"},
        {"* * * *", "4 fields"},
        {"0 * * * * *", "6 fields"},
        {"@daily", "no minute"},
        {"60 * * * *", "0-59"},
        {"* 24 * * *", "0-23"},
        {"* * 0 * *", "1-31"},
        {"* * * 13 *", "1-12"},
        {"* * * * 8", "0-7"},
        {"30-10 * * * *", "backwards"},
        {"*/0 * * * *", "step"},
        {"1,,2 * * * *", "no minute"},
        {"1-x * * * *", "no range"},
        {"* * L * *", "L, W, # and ? are not supported"},
        {"* * 15W * *", "not supported"},
        {"* * * * 5#2", "not supported"},
        {"* * ? * *", "not supported"},
        {"* * * foo *", "no month"},
        {"0 0 31 feb,apr *", "such a day"},
        {"99999999999999999999 * * * *", "0-59"},
        {"R", "no repetition"},
        {"R/2026-01-01", "no repetition"},
        {"R/yesterday/PT1H", "no time"},
        {"R/2026-02-30/PT1H", "no time"},
        {"R/2026-01-01T25:00:00Z/PT1H", "no time"},
        {"5-0 * * * *", "backwards"},
        {"* * * * 5-1", "backwards"},
        {"*-5 * * * *", "no minute"},
        {"*/ * * * *", "step"},
        {"0000000000000000000000000000000000000001 * * * *", "too long"},
        {"R/2026x01-01/PT1H", "no time"},
        {"R/2026-01x01/PT1H", "no time"},
        {"R/2026-01-01T10x00/PT1H", "no time"},
        {"R/2026-01-01T10:/PT1H", "no time"},
        {"R/2026-01-01T10:00:60/PT1H", "no time"},
        {"Rx2026-01-01/PT1H", "no repetition"},
        {"R/2026-01-01/X1D", "no period"},
        {"R/2026-01-01/P1DT", "no period"},
        {"R/2026-01-01/PT1HT1M", "no period"},
        {"R/2026-13-01/PT1H", "no time"},
        {"R/2026-01-01T10:60Z/PT1H", "no time"},
        {"R/2026-01-01T10:00:00.Z/PT1H", "no time"},
        {"R/2026-01-01T10:00+24:00/PT1H", "no time"},
        {"R/2026-01-01T10:00+01:60/PT1H", "no time"},
        {"R/2026-01-01T10:00Zx/PT1H", "no time"},
        {"R/2026-01-01/P1D1D", "no period"},
        {"R/2026-01-01/PTH", "no period"},
        {"R/2026-01-01/P36601D", "hundred years"},
        {"R/2026-01-01/PT900000H", "hundred years"},
        {"R2/2026-01-01/P0D", "no length"},
        {"R/1969-12-31/PT1H", "before 1970"},
        {"R/2026-01-01/P", "no period"},
        {"R/2026-01-01/PT", "no period"},
        {"R/2026-01-01/1H", "no period"},
        {"R/2026-01-01/P1H", "no period"},
        {"R/2026-01-01/PT5M3H", "no period"},
        {"R/2026-01-01/PT0S", "no length"},
        {"R/2026-01-01/P101Y", "hundred years"},
        {"R12345678901/2026-01-01/PT1H", "no repetition"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        struct cron cron;
        struct repetition r;
        struct error err = {0};
        bool is_repetition = wrong[i].text[0] == 'R';
        assert_true((is_repetition ? repetition_read(wrong[i].text, &r, &err)
                                   : cron_read(wrong[i].text, &cron, &err)) < 0);
        if (strstr(err.text, wrong[i].why) == NULL)
            fail_msg("'%s': '%s' is not in: %s", wrong[i].text, wrong[i].why, err.text);
    }
}

// The system's library knows them all as well.
static void test_system_zones(void **state)
{
    static const char *const names[] = {
        "Europe/Berlin",     "Europe/Dublin",       "America/New_York", "America/Sao_Paulo",
        "America/Nuuk",      "America/Havana",      "Asia/Kathmandu",   "Asia/Gaza",
        "Africa/Casablanca", "Australia/Lord_Howe", "Pacific/Apia",     "Antarctica/Troll",
    };
    (void)state;
    size_t compared = 0;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        AUTO_FREE char *path = mem_printf("/usr/share/zoneinfo/%s", names[i]);
        AUTO_FREE char *data = NULL;
        size_t size;
        struct zone zone;
        if (file_read(path, 65536, &data, &size, NULL) < 0)
            continue;
        assert_int_equal(zone_read(data, size, &zone, NULL), 0);
        setenv("TZ", names[i], 1);
        tzset();
        for (int64_t at = -1000000000; at < INT64_C(5000000000); at += 777777) {
            time_t time = (time_t)at;
            struct tm tm;
            localtime_r(&time, &tm);
            if (tm.tm_gmtoff != zone_offset(&zone, at))
                fail_msg("%s at %lld: %ld is expected, and not %d", names[i], (long long)at,
                         tm.tm_gmtoff, zone_offset(&zone, at));
        }
        if (i == 0) { // the very second of a change
            assert_int_equal(zone_offset(&zone, time_of("1990-03-25T00:59:59Z")), 3600);
            assert_int_equal(zone_offset(&zone, time_of("1990-03-25T01:00:00Z")), 7200);
        }
        compared++;
    }
    if (compared == 0)
        skip(); // there is no tzdata
}

static void test_damaged_zones(void **state)
{
    (void)state;
    char file[ZONE_FILE_SIZE_MAX];
    struct zone zone;
    size_t size = zone_file(BERLIN, file);
    assert_int_equal(zone_read(file, size, &zone, NULL), 0);
    for (size_t cut = 0; cut < size; cut++) {
        AUTO_FREE char *copy = mem_dup(file, cut + 1);
        assert_true(zone_read(copy, cut, &zone, NULL) < 0);
    }
    // The two marks, the version, and in the second header the counts of leap seconds and offsets.
    static const size_t changes[][2] = {{0, 'x'},     {51, 'x'},    {4, 0},
                                        {51 + 31, 1}, {51 + 39, 0}, {102, 'x'}};
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        AUTO_FREE char *copy = mem_dup(file, size);
        copy[changes[i][0]] = (char)changes[i][1];
        assert_true(zone_read(copy, size, &zone, NULL) < 0);
    }
    assert_int_equal(zone_read(file, zone_file("", file), &zone, NULL), 0);
    assert_false(zone.has_rule);
    static const char *const rules[] = {"CE-1",
                                        "CET",
                                        "CET-1CEST",
                                        "CET-1CEST,M13.1.0,M3.5.0",
                                        "CET-1CEST,M3.5.0",
                                        "CET-1x",
                                        "CET-1CEST,M0.1.0,M3.5.0",
                                        "CET-1CEST,M3.0.0,M3.5.0",
                                        "CET-1CEST,M3.5.0,M10.5.0x",
                                        "CET-0001"};
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++)
        assert_true(zone_read(file, zone_file(rules[i], file), &zone, NULL) < 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_next),           cmocka_unit_test(test_never),
        cmocka_unit_test(test_refused),        cmocka_unit_test(test_system_zones),
        cmocka_unit_test(test_damaged_zones),  cmocka_unit_test(test_times),
        cmocka_unit_test(test_names_of_zones), cmocka_unit_test(test_rules),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
