// SPDX-License-Identifier: Apache-2.0

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/figures.h"

// A field that breaks the rules in usage.proto fails a CHECK here.
static void each_figure_has_a_unit(void **state)
{
    (void)state;
    for (size_t i = 0; i < figures_count(); i++)
        assert_false(figures_get(NULL, i).is_set);
    assert_string_equal(figures_get(NULL, 0).name, "tasks");
    assert_int_equal(figures_get(NULL, 0).unit, FIGURE_COUNT);
    assert_int_equal(figures_get(NULL, 2).unit, FIGURE_HOURS);
    assert_int_equal(figures_get(NULL, 7).unit, FIGURE_MEGABYTES);
}

static void rows_add_up_and_the_largest_peak_stays(void **state)
{
    (void)state;
    Meseta__Usage__Report__Row sum = MESETA__USAGE__REPORT__ROW__INIT;
    static const double peaks[] = {64, 512, 128};
    for (size_t i = 0; i < 3; i++) {
        Meseta__Usage__Report__Row part = MESETA__USAGE__REPORT__ROW__INIT;
        part.tasks = 5;
        part.failed = i;
        part.cpu_hours = 1.5;
        part.measured_cpu_hours = 0.25;
        part.peak_mem_mb = peaks[i];
        figures_add(&sum, &part);
    }
    assert_int_equal(sum.tasks, 15);
    assert_int_equal(sum.failed, 3);
    assert_true(sum.cpu_hours == 4.5 && sum.measured_cpu_hours == 0.75 && sum.gpu_hours == 0);
    assert_true(sum.peak_mem_mb == 512);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_figure_has_a_unit),
        cmocka_unit_test(rows_add_up_and_the_largest_peak_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
