// SPDX-License-Identifier: Apache-2.0
//
// The rules of the floor on disks that are too large for a system test.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/floor.h"
#include "agent/state.h"

#define MB (INT64_C(1) << 20)
#define GB (INT64_C(1) << 30)
#define SIZE (4096 * GB)

static struct floor_level level_with(int64_t free, int64_t promised)
{
    const struct disk_room room = {SIZE, (uint64_t)(SIZE - free), (uint64_t)free, 0, 0};
    return floor_level_of(&room, FLOOR_BYTES, promised, false);
}

static void test_levels(void **state)
{
    (void)state;
    assert_int_equal(level_with(600 * GB, 100 * GB).headroom, 480 * GB);
    assert_int_equal(level_with(19 * GB, 0).step, 4 * GB);
    assert_false(level_with(11 * GB, 500 * GB).is_exhausted);
    assert_true(level_with(9 * GB, 0).is_exhausted);
    const struct disk_room without_inodes = {SIZE, SIZE, 0, 0, 0};
    struct floor_level files = floor_level_of(&without_inodes, FLOOR_FILES, 0, true);
    assert_true(files.headroom > files.reserve && !files.is_exhausted);
}

static void test_who_is_stopped(void **state)
{
    (void)state;
    static const struct {
        const char *what;
        int64_t free, promised, growth;
        int64_t writers[3][3]; // growth, excess, and whether they are in a volume
        unsigned stopped;      // a bit for each writer
    } rows[] = {
        {"above the floor", 21 * GB, 0, 900 * GB, {{900 * GB, 900 * GB}}, 0},
        {"below it", 19 * GB, 0, 4 * GB, {{MB, 900 * GB}, {4 * GB, 30 * GB}}, 2},
        {"the room of volumes", 500 * GB, 490 * GB, 4 * GB, {{4 * GB, 30 * GB}}, 1},
        {"other files", 0, 0, 10 * GB, {{GB, 900 * GB}}, 0},
        {"a small job below a broken floor", 12 * GB, 0, 4 * GB, {{4 * GB, 4 * GB}}, 0},
        {"the same job later", 7 * GB, 0, 4 * GB, {{4 * GB, 9 * GB}}, 1},
        {"sizes beyond the disk", 2000 * GB, 3000 * GB, 90 * GB, {{90 * GB, 90 * GB}}, 0},
        {"a job before a database",
         19 * GB,
         0,
         5 * GB,
         {{3 * GB, 900 * GB, true}, {2 * GB, 9 * GB}},
         2},
        {"a database alone", 19 * GB, 0, 4 * GB, {{4 * GB, 900 * GB, true}}, 1},
        {"as many as needed",
         5 * GB,
         0,
         27 * GB,
         {{8 * GB, 8 * GB}, {10 * GB, 10 * GB}, {9 * GB, 9 * GB}},
         6},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct floor_writer writers[ARRAY_COUNT(rows[i].writers)];
        unsigned bits[] = {1, 2, 4}, stopped = 0;
        for (size_t k = 0; k < ARRAY_COUNT(writers); k++) {
            const int64_t *one = rows[i].writers[k];
            writers[k] = (struct floor_writer){one[0], one[1], one[2] != 0, &bits[k]};
        }
        const struct floor_level level = level_with(rows[i].free, rows[i].promised);
        for (size_t k = floor_choose(&level, rows[i].growth, writers, ARRAY_COUNT(writers)); k > 0;
             k--)
            stopped |= *(unsigned *)writers[k - 1].task;
        if (stopped != rows[i].stopped)
            fail_msg("%s: %u, not %u", rows[i].what, stopped, rows[i].stopped);
    }
}

static void test_names_of_jobs(void **state)
{
    (void)state;
    assert_int_equal(agent_job_name_size("Run.17.3.0.8259f9._app.1"), sizeof("Run.17") - 1);
    assert_int_equal(agent_job_name_size("a_b_20260131103000Ab3dE.instance-1._app.1"),
                     sizeof("a_b_") - 1);
    assert_int_equal(agent_job_name_size("shop_a-service-with-a-long-name.instance-1._app.1"), 0);
    assert_int_equal(agent_job_name_size("20260131103000Ab3dE.instance-1._app.1"), 0);
    assert_int_equal(agent_job_name_size("mpi-1-12/runs"), sizeof("mpi-1-12") - 1);
    assert_int_equal(agent_job_name_size("mpi-1.instance-1._app.1"), 0);
    assert_int_equal(agent_job_name_size(""), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_levels),
        cmocka_unit_test(test_who_is_stopped),
        cmocka_unit_test(test_names_of_jobs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
