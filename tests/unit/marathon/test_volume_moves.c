// SPDX-License-Identifier: Apache-2.0
//
// Moves of named volumes, and their copies after a restart or a restore.

#include "volume_agents.h"

static void test_a_move_survives_a_restart_at_any_time(void **state)
{
    (void)state;
    for (unsigned after = 0; after < 20; after++) {
        struct cluster c;
        struct world *w = begin_with_db(&c);
        move_to(&c, "a2");
        pass(&c, after);
        restart(&c);
        pass(&c, 150);
        expect_db(&c, 2, 2);
        assert_string_equal(list(&c), "data a2 100 ready, data@ a1 100 spare");
        send(&c, "DELETE", path_of(&c, "a2", ""), "", 409, "");
        send(&c, "DELETE", path_of(&c, "a1", ""), "", 204, "");
        pass(&c, 10);
        assert_string_equal(list(&c), "data a2 100 ready");
        assert_false(resources_has_reserved(w->agents[1].left));
        finish(&c);
    }
}

static void test_a_move_that_fails_returns_to_the_original(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    c.copy_status = 503;
    move_to(&c, "a2");
    pass(&c, 100);
    send(&c, "GET", "/v2/volumes/data", "", 200, "The move waits for a2");
    send(&c, "GET", "/v2/apps/db", "", 200, "the volume 'data' is moving to a2");
    assert_int_equal(world_count(w, "/db"), 0);
    send(&c, "POST", "/v2/volumes/data/move", "{'node':'a0'}", 409, "--cancel");
    move_to(&c, "a2");
    send(&c, "DELETE", "/v2/volumes/data/move", "", 200, "");
    pass(&c, 50);
    expect_db(&c, 1, 2);
    c.copy_status = 507;
    move_to(&c, "a0");
    pass(&c, 50);
    expect_db(&c, 1, 3);
    send(&c, "GET", "/v2/volumes/data", "", 200, "The move to a0 has failed");
    assert_string_equal(list(&c), "data a1 100 ready");
    assert_false(resources_has_reserved(w->agents[0].left));
    assert_false(resources_has_reserved(w->agents[2].left));
    finish(&c);
}

// The target may have become the current copy in a later state.
static void test_a_loaded_move_that_is_cancelled_keeps_its_target(void **state)
{
    (void)state;
    struct cluster c;
    begin_with_db(&c);
    c.copy_status = 503;
    move_to(&c, "a2");
    pass(&c, 30);
    restart(&c);
    send(&c, "DELETE", "/v2/volumes/data/move", "", 200, "");
    pass(&c, 50);
    assert_string_equal(list(&c), "data a1 100 ready, data@ a2 100 spare");
    send(&c, "PUT", "/v2/apps/db", "{'instances':0}", 200, "");
    pass(&c, 10);
    send(&c, "POST", path_of(&c, "a2", "/use"), "", 200, "");
    pass(&c, 10);
    send(&c, "GET", "/v2/volumes/data", "", 200, "undecided");
    finish(&c);
}

static void test_a_person_goes_back_to_the_original(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    move_to(&c, "a2");
    pass(&c, 50);
    const char *moved = volume_of(world_task(w, "/db", 0));
    send(&c, "POST", path_of(&c, "a1", "/use"), "", 409, "Scale it to 0");
    send(&c, "PUT", "/v2/apps/db", "{'instances':0}", 200, "");
    pass(&c, 10);
    send(&c, "POST", path_of(&c, "a1", "/use"), "", 200, "");
    send(&c, "PUT", "/v2/apps/db", "{'instances':1}", 200, "");
    pass(&c, 20);
    expect_db(&c, 1, 2);
    assert_true(directory(&c, moved)->is_sealed);
    finish(&c);
}

// The volume may have moved away since that order, to a node that has not returned yet.
static void test_a_backup_unseals_nothing(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    const char *original = volume_of(&w->tasks[0]);
    c.copy_status = 503;
    move_to(&c, "a2");
    pass(&c, 30);
    send(&c, "DELETE", "/v2/volumes/data/move", "", 200, "");
    map_put(&w->stored, "backup", TEXT("{}"));
    restart(&c);
    pass(&c, 100);
    assert_true(directory(&c, original)->is_sealed);
    send(&c, "GET", "/v2/volumes/data", "", 200, "undecided");
    send(&c, "POST", "/v2/volumes/data/use", "", 200, "");
    pass(&c, 20);
    expect_db(&c, 1, 2);
    finish(&c);
}

// A person may have gone back to the original since.
static void test_a_backup_with_a_spare_waits_for_a_choice(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    move_to(&c, "a2");
    pass(&c, 50);
    map_put(&w->stored, "backup", TEXT("{}"));
    restart(&c);
    pass(&c, 100);
    assert_string_equal(list(&c), "data a2 100 undecided, data@ a1 100 undecided");
    send(&c, "POST", path_of(&c, "a2", "/use"), "", 200, "");
    pass(&c, 20);
    assert_string_equal(list(&c), "data a2 100 ready, data@ a1 100 spare");
    expect_db(&c, 2, 2);
    finish(&c);
}

static void test_a_backup_shrinks_nothing(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    struct map saved = MAP_INIT;
    MAP_FOREACH (&w->stored, entry)
        if (text_starts_with(entry->key, "volume"))
            map_put(&saved, entry->key, arena_strdup(w->arena, entry->value));
    send(&c, "POST", "/v2/volumes/data/resize", "{'size':300}", 202, "resizing");
    pass(&c, 50);
    MAP_FOREACH (&saved, entry)
        map_put(&w->stored, entry->key, entry->value);
    map_free(&saved);
    map_put(&w->stored, "backup", TEXT("{}"));
    restart(&c);
    pass(&c, 200);
    assert_string_equal(list(&c), "data a1 300 ready");
    finish(&c);
}

// A later state may have found the volume again, and have written to it.
static void test_a_backup_removes_nothing(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 10);
    w->agents[1].is_inactive = true;
    send(&c, "DELETE", "/v2/volumes/data", "", 204, "");
    map_put(&w->stored, "backup", TEXT("{}"));
    restart(&c);
    w->agents[1].is_inactive = false;
    pass(&c, 100);
    assert_string_equal(list(&c), "data a1 100 ready");
    finish(&c);
}

static void test_a_backup_creates_no_volume_that_was_replaced(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    struct map backup = MAP_INIT;
    w->agents[0].is_inactive = w->agents[2].is_inactive = true;
    send(&c, "POST", "/v2/volumes", "{'name':'data','size':100}", 201, "creating");
    MAP_FOREACH (&w->stored, entry)
        map_put(&backup, entry->key, entry->value);
    pass(&c, 20);
    send(&c, "DELETE", "/v2/volumes/data", "", 204, "");
    w->agents[2].is_inactive = false;
    pass(&c, 200);
    send(&c, "POST", "/v2/volumes", "{'name':'data','size':50,'node':'a2'}", 201, "");
    pass(&c, 20);
    map_free(&w->stored);
    w->stored = backup;
    restart(&c);
    pass(&c, 200);
    assert_string_equal(list(&c), "data a2 50 ready");
    finish(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_move_survives_a_restart_at_any_time),
        cmocka_unit_test(test_a_move_that_fails_returns_to_the_original),
        cmocka_unit_test(test_a_loaded_move_that_is_cancelled_keeps_its_target),
        cmocka_unit_test(test_a_person_goes_back_to_the_original),
        cmocka_unit_test(test_a_backup_unseals_nothing),
        cmocka_unit_test(test_a_backup_with_a_spare_waits_for_a_choice),
        cmocka_unit_test(test_a_backup_shrinks_nothing),
        cmocka_unit_test(test_a_backup_removes_nothing),
        cmocka_unit_test(test_a_backup_creates_no_volume_that_was_replaced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
