// SPDX-License-Identifier: Apache-2.0
//
// Records of earlier formats that no archive of tests/system/upgrade/states has.

#include "image_stories.h"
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

// Returns the version of the change.
static long long deploy(struct world *w, const char *command, int push)
{
    expect_answer(w, "PUT", "/v2/stacks/s",
                  FORMAT(w,
                         "{'pull':true,'apps':[{'id':'web','cmd':'%s','cpus':0.1," WITH_IMAGE
                         ",'labels':{'MESOS_STACK':'s'}}]}",
                         command),
                  200, "");
    run_with_push(w, 20, push);
    return json_tree_integer(doc_parse(w->arena, map_get(&w->stored, "app/s/web")), "version");
}

// Format 2 had no releases. A stack's journal had the cluster's entries, and a rollback's target.
static void store_as_journal(struct world *w, long long rollback, long long target)
{
    struct map journal = MAP_INIT;
    MAP_FOREACH (&w->stored, entry) {
        if (text_starts_with(entry->key, "past/"))
            map_put(&journal, FORMAT(w, "stack-past/s/%s", entry->key + strlen("past/")),
                    entry->value);
        else if (text_starts_with(entry->key, "release/") || text_starts_with(entry->key, "stack/"))
            map_remove(&w->stored, entry->key);
    }
    const char *key = FORMAT(w, "stack-past/s/%lld", rollback), *text = map_get(&journal, key);
    map_put(&journal, key, FORMAT(w, "{\"rolledBackTo\":%lld,%s", target, text + 1));
    MAP_FOREACH (&journal, entry)
        map_put(&w->stored, entry->key, entry->value);
    map_free(&journal);
}

static void test_format_3(void **state)
{
    struct world world, *w = &world;
    open_world_with_images(w, state);
    w->options.trial_ns = 3 * NS_PER_S;
    world_crash(w);
    deploy(w, "one", 1);
    long long second = deploy(w, "one", 2);
    deploy(w, "bad", 3);
    store_as_journal(w, deploy(w, "one", 2), second);
    size_t launched = w->task_count;
    migrate_stored(w);
    MAP_FOREACH (&w->stored, entry)
        assert_false(text_starts_with(entry->key, "stack-past/"));
    world_crash(w);
    run_with_push(w, 10, 4);
    expect_at(w, "/v2/stacks/s", "{'rollbackTo':1}");
    static const char *const releases[] = {
        "'action':'deploy','state':'succeeded','isGood':true,'isCurrent':false",
        "'action':'deploy','state':'succeeded','isGood':true,'isCurrent':false",
        "'action':'deploy','state':'failed','isGood':false,'isCurrent':false",
        "'action':'rollback','state':'succeeded','isGood':true,'isCurrent':true,'restores':2",
    };
    for (int i = 0; i < 4; i++)
        expect_at(w, FORMAT(w, "/v2/stacks/s/releases/%d", i + 1),
                  FORMAT(w, "{%s,'images':{'app':'%s'}}", releases[i],
                         digest_of_push(w, i < 3 ? i + 1 : 2)));
    assert_int_equal(w->task_count, launched);
    assert_int_equal(world_count(w, "/s/web"), 1);

    expect_answer(w, "POST", "/v2/stacks/s/rollback", "", 200, "");
    run_with_push(w, 10, 4);
    expect_at(w, "/v2/stacks/s/releases/5", "{'state':'succeeded','restores':1}");
    assert_int_equal(world_count(w, "/s/web"), 1);
    assert_string_equal(world_task(w, "/s/web", 0)->digest, digest_of_push(w, 1));
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_format_2),
                                       cmocka_unit_test(test_format_3)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
