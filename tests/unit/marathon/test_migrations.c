// SPDX-License-Identifier: Apache-2.0
//
// Records of format 1 that no archive of tests/system/upgrade/states has.

#include "upgrade.h"

static void test_format_2(void **state)
{
    static const char *const rows[][3] = {
        // A preempted element, one that is being preempted, and a failed one.
        {"batch-page/1/0", "{\"rows\":[[1,4,4,32769],[1,2,4,32768],[1,4,4,1]]}",
         "{\"rows\":[[1,9,9,1],[1,2,9,0],[1,4,4,1]]}"},
        {"batch-page/2/0", "{\"rows\":[[1,4", "{\"rows\":[[1,4"}, // the core names the damage
        {"restored", "{\"at\":5}", "{\"at\":5,\"version\":9223372036854775807}"},
        {"reservation/claimed", "{}", "{}"},
        {"stray/claimed", "{}", NULL},
        {"stray/other", "{}", "{}"},
        {"seen-user/other", "ann", NULL},
        {"origin", "0.4.0", NULL},
    };
    struct world w;
    (void)state;
    world_open(&w, 1);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        map_put(&w.stored, rows[i][0], arena_strdup(w.arena, rows[i][1]));
    migrate_stored(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(map_get(&w.stored, rows[i][0]) ?: "none", rows[i][2] ?: "none");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_format_2)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
