// SPDX-License-Identifier: Apache-2.0
//
// The verdicts, and what stamps tell of a task whatever the clocks say.

#include "marathon/recovery/stamp.h"
#include "older_stories.h"
#include "upgrade.h"

#define APP(id) "{'id':'" id "','cmd':'x','cpus':0.1}"

// ---- the table ----

// The first row that matches decides. A dot matches anything. The columns are the origin (Unknown,
// Own, Lost), known, given up, has work, foreign, risks data, ordered, fits, and has a place.
static const struct {
    const char *facts;
    enum task_verdict verdict;
    size_t count; // of the combinations that it decides
} rows[] = {
    {".1.......", VERDICT_KNOWN, 384},   {".01......", VERDICT_GIVEN_UP, 192},
    {"O00......", VERDICT_GIVEN_UP, 64}, {".001001..", VERDICT_REPLACE, 8},
    {"L00100011", VERDICT_ADOPT, 1},     {".........", VERDICT_LEAVE, 119},
};

static bool matches(const char *pattern, unsigned origin, unsigned bits)
{
    bool is_match = pattern[0] == '.' || pattern[0] == "UOL"[origin];
    for (unsigned at = 0; at < 8; at++)
        is_match &= pattern[at + 1] == '.' || pattern[at + 1] == "01"[bits >> at & 1];
    return is_match;
}

static void test_the_whole_table(void **state)
{
    size_t counts[ARRAY_COUNT(rows)] = {0};
    (void)state;
    for (unsigned origin = ORIGIN_UNKNOWN; origin <= ORIGIN_LOST; origin++) {
        for (unsigned bits = 0; bits < 256; bits++) {
            const struct task_facts facts = {origin,    bits & 1,  bits & 2,  bits & 4,  bits & 8,
                                             bits & 16, bits & 32, bits & 64, bits & 128};
            size_t row = 0;
            while (!matches(rows[row].facts, origin, bits))
                row++;
            assert_int_equal(verdict_of(&facts), rows[row].verdict);
            counts[row]++;
        }
    }
    for (size_t row = 0; row < ARRAY_COUNT(rows); row++)
        assert_int_equal(counts[row], rows[row].count);
}

// ---- stamps ----

static void test_other_texts_are_no_stamps(void **state)
{
    static const char *const texts[] = {"",
                                        "::::",
                                        "0123456789abcdef:1:0:",
                                        "0123456789abcdef:0:0::",
                                        "0123456789abcdef:x:0::",
                                        "0123456789abcdef0:1:0::",
                                        "0123456789abcde/:1:0::"};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct stamp stamp;
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        assert_false(stamp_parse(texts[i], arena, &stamp));
    assert_true(stamp_parse("0123456789abcdef:7:ff:r:ann", arena, &stamp));
    assert_true(stamp.serial == 7 && stamp.hash == 255);
    assert_string_equal(stamp.reservation, "r");
    assert_string_equal(stamp.user, "ann");
}

static void test_each_launch_has_one_stamp_that_no_user_sets(void **state)
{
#define LABELS "'labels':{'" STAMP_LABEL "':'0123456789abcdef:9:0::'}"
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", "{'id':'/web','cmd':'x','cpus':0.1," LABELS "}", 201);
    change(&s, "POST", "/v2/pods",
           "{'id':'/p','containers':[{'name':'a','exec':{'command':{'shell':'x'}},"
           "'resources':{'cpus':0.1,'mem':32}," LABELS "}]}",
           201);
    ask(&s, "POST", "/v1/jobs", "{'id':'j'," LABELS ",'run':{'cmd':'x','cpus':0.1,'mem':32}}", 201);
    change(&s, "POST", "/v1/jobs/j/runs", NULL, 201);
    change(&s, "POST", "/v1/runs", "{" LABELS ",'run':{'cmd':'x','cpus':0.1}}", 201);
    story_restart(&s);
    assert_int_equal(w->task_count, 4);
    for (size_t at = 0; at < w->task_count; at++) {
        const Mesos__V1__Labels *labels = w->tasks[at].info->labels;
        struct stamp stamp = {0};
        size_t count = 0;
        for (size_t i = 0; i < labels->n_labels; i++)
            if (strcmp(labels->labels[i]->key, STAMP_LABEL) == 0)
                count += stamp_parse(labels->labels[i]->value, w->arena, &stamp);
        assert_int_equal(count, 1);
        assert_int_equal(stamp.serial, at + 1);
        assert_int_equal(stamp_origin(w->core, &stamp), ORIGIN_OWN);
    }
    story_end(&s);
}

// The task is given up while its agent is away, and `given-up/` has dropped it since.
static void test_only_a_stamp_tells_of_a_task_that_was_given_up(void **state)
{
    for (int has_stamp = 0; has_stamp < 2; has_stamp++) {
        struct story s;
        struct world *w = begin(&s, state, 1);
        change(&s, "POST", "/v2/apps", APP("/web"), 201);
        s.unstamped = !has_stamp;
        world_lose_agent(w, 0);
        world_add_agent(w);
        story_pass(&s, 1000);
        MAP_FOREACH (&w->stored, entry)
            if (text_starts_with(entry->key, "given-up/"))
                map_remove(&w->stored, entry->key);
        story_restart(&s);
        story_pass(&s, 3);
        world_return_agent(w, 0);
        story_pass(&s, 30);
        assert_int_equal(w->tasks[0].is_killed, has_stamp);
        assert_int_equal(count_killed(w), has_stamp);
        assert_int_equal(strstr(show(&s, "/v2/apps/web"), "are orphaned") == NULL, has_stamp);
        story_end(&s);
    }
}

static void test_no_clock_decides(void **state)
{
    for (int64_t days = -1; days <= 1; days++) {
        struct story s;
        struct world *w = begin(&s, state, 1);
        change(&s, "POST", "/v2/apps", APP("/web"), 201);
        story_save(&s);
        w->now.wall += days * 86400 * NS_PER_S;
        change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
        change(&s, "POST", "/v2/apps", APP("/newer"), 201);
        w->now.wall -= 2 * days * 86400 * NS_PER_S;
        story_restore(&s);
        story_pass(&s, 30);
        assert_int_equal(w->task_count, 3);
        assert_true(!w->tasks[1].is_killed && !w->tasks[2].is_killed);
        assert_true(is_listed(&s, &w->tasks[1]));
        assert_null(strstr(show(&s, "/v2/apps/web"), "another definition"));
        story_end(&s);
    }
}

static void test_a_newer_task_without_a_stamp_waits_for_a_person(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", APP("/web"), 201);
    story_save(&s);
    change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
    s.unstamped = 2;
    story_restore(&s);
    story_restart(&s);
    story_pass(&s, 60);
    assert_true(w->task_count == 2 && !w->tasks[1].is_killed);
    assert_non_null(strstr(show(&s, "/v2/apps/web"), "are orphaned"));
    change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
    assert_true(w->task_count == 3 && w->tasks[1].is_killed);
    story_end(&s);
}

// The copy has none of the newer task's work, and the newer task is of a later epoch.
static void test_one_restore_accounts_for_an_epoch(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    story_save(&s);
    story_restart(&s);
    change(&s, "POST", "/v2/apps", APP("/newer"), 201);
    story_restore(&s);
    const char *record = map_get(&w->stored, "restored");
    assert_non_null(record);
    story_restart(&s);
    story_pass(&s, 10);
    assert_string_equal(map_get(&w->stored, "restored"), record);
    story_end(&s);
}

static void test_a_copy_from_after_a_loss_is_noticed(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    story_lose_state(&s);
    change(&s, "POST", "/v2/apps", APP("/web"), 201);
    story_save(&s);
    story_restart(&s);
    change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
    story_restore(&s);
    story_pass(&s, 30);
    assert_true(w->task_count == 2 && !w->tasks[1].is_killed && is_listed(&s, &w->tasks[1]));
    story_end(&s);
}

// The second agent has a task of an epoch that the state lacks, and returns to a later process.
static void test_a_late_agent_keeps_its_newer_task(void **state)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        struct story s;
        struct world *w = begin(&s, state, 2);
        change(&s, "POST", "/v2/apps", APP("/web"), 201);
        story_save(&s);
        story_restart(&s);
        change(&s, "POST", "/v2/apps", APP("/newer"), 201);
        w->agents[w->tasks[1].agent].is_away = true;
        if (is_lost)
            story_lose_state(&s);
        else
            story_restore(&s);
        story_restart(&s);
        story_pass(&s, 3);
        world_return_agent(w, w->tasks[1].agent);
        story_pass(&s, 30);
        assert_false(w->tasks[1].is_killed);
        story_end(&s);
    }
}

static void test_a_label_from_before_the_upgrade_causes_no_restore(void **state)
{
    for (int has_ended = 0; has_ended < 2; has_ended++) {
        struct story s;
        struct world *w = begin(&s, state, 1);
        change(&s, "POST", "/v2/apps", APP("/web"), 201);
        if (has_ended)
            change(&s, "DELETE", "/v2/apps/web", NULL, 200);
        const Mesos__V1__Labels *labels = w->tasks[0].info->labels;
        labels->labels[labels->n_labels - 1]->value =
            arena_strdup(w->arena, "0123456789abcdef:1:0::");
        MAP_FOREACH (&w->stored, entry)
            if (text_starts_with(entry->key, "epoch/") || text_starts_with(entry->key, "given-up/"))
                map_remove(&w->stored, entry->key);
        story_restart(&s);
        story_pass(&s, 3);
        change(&s, "DELETE", "/v2/apps/web", NULL, has_ended ? 404 : 200);
        change(&s, "POST", "/v2/apps", APP("/other"), 201);
        story_restart(&s);
        story_pass(&s, 3);
        assert_false(map_has(&w->stored, "restored"));
        story_end(&s);
    }
}

static void test_records_of_earlier_releases_leave_no_doubt(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", APP("/web"), 201);
    map_put(&w->stored, "known", arena_strdup(w->arena, "{}"));
    map_put(&w->stored, "seen-user/db.1", arena_strdup(w->arena, "ann"));
    migrate_stored(w);
    story_restart(&s);
    story_pass(&s, 3);
    assert_false(s.is_whole);
    assert_false(map_has(&w->stored, "known") || map_has(&w->stored, "seen-user/db.1"));
    assert_string_equal(
        json_tree_text(doc_parse(w->arena, map_get(&w->stored, "stray/db.1")), "user"), "ann");
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_whole_table),
        cmocka_unit_test(test_other_texts_are_no_stamps),
        WITH(backup, test_each_launch_has_one_stamp_that_no_user_sets),
        WITH(backup, test_only_a_stamp_tells_of_a_task_that_was_given_up),
        WITH(backup, test_a_late_agent_keeps_its_newer_task),
        WITH(backup, test_a_label_from_before_the_upgrade_causes_no_restore),
        WITH(backup, test_records_of_earlier_releases_leave_no_doubt),
        WITH_BOTH(test_no_clock_decides),
        WITH_BOTH(test_a_copy_from_after_a_loss_is_noticed),
        WITH_BOTH(test_a_newer_task_without_a_stamp_waits_for_a_person),
        WITH_BOTH(test_one_restore_accounts_for_an_epoch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
