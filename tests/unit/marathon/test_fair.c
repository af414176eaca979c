// SPDX-License-Identifier: Apache-2.0
//
// The order between users: shares, weights, ageing, priorities and limits.

#include "member_stories.h"
#include "queue_stories.h"

#define MANY ",'array':'1-100000'"

// ---- shares ----

static void test_bob_gets_the_next_slot_behind_any_backlog(void **state)
{
    static const struct {
        double cpus;
        bool is_array;
    } rows[] = {{1, true}, {3, true}, {4, true}, {1, false}, {3, false}, {4, false}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 1 + i % 2, state);
        for (int count = rows[i].is_array ? 1 : 50; count > 0; count--)
            job(&w, "ann", rows[i].cpus, 0, rows[i].is_array ? MANY : "");
        world_turn(&w, 5);
        unsigned bob = job(&w, "bob", rows[i].cpus, 0, "");
        world_turn(&w, 2);
        PLACE_IS(&w, bob, 1);
        end_oldest(&w, "ann");
        IS(&w, bob, "RUNNING");
        world_close(&w);
    }
}

static void test_one_round_divides_the_cluster(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    job(&w, "ann", 1, 0, MANY);
    job(&w, "bob", 1, 0, MANY);
    job(&w, "cid", 2, 0, MANY);
    world_turn(&w, 1);
    assert_int_equal(count_of(&w, "ann"), 4);
    assert_int_equal(count_of(&w, "bob"), 4);
    assert_int_equal(count_of(&w, "cid"), 2);
    world_close(&w);
}

static void test_two_busy_users_do_not_swing(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    job(&w, "bob", 1, 0, MANY);
    for (int i = 0; i < 60; i++) {
        skip_time(&w, MINUTE);
        end_oldest(&w, i < 4 || i % 5 == 0 ? "ann" : "bob"); // bob's are shorter
        if (i >= 4) // at first, bob makes up for her head start
            assert_in_range(count_of(&w, "ann"), i < 20 ? 3 : 4, 4);
    }
    world_close(&w);
}

// The master offers the room of a very short task before it tells of its end.
static void test_short_tasks_keep_their_slots(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    job(&w, "bob", 1, 0, MANY);
    for (int i = 0; i < 4; i++)
        end_oldest(&w, "ann");
    w.is_connected = false;
    for (size_t i = 8; i < w.task_count; i++)
        exit_task(&w, &w.tasks[i], 0);
    w.is_connected = true;
    world_turn(&w, 3);
    assert_int_equal(count_of(&w, "bob"), 4);
    world_close(&w);
}

static void test_the_dominant_resource_counts(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'user':'ann','cpus':0.1,'mem':1024", MANY);
    submit(&w, ",'user':'bob','cpus':0.5,'mem':512", MANY);
    world_turn(&w, 3);
    assert_int_equal(count_of(&w, "ann"), 4);
    assert_int_equal(count_of(&w, "bob"), 8);
    world_close(&w);
}

static void test_splitting_work_gives_no_advantage(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    for (int i = 0; i < 20; i++)
        submit(&w, FORMAT(&w, ",'user':'ann','mem':%d,'maxCompletionTime':%d", 10 + i, 100 + i),
               FORMAT(&w, ",'name':'n%d','account':'a%d','array':'1-9'", i, i));
    job(&w, "bob", 1, 0, MANY);
    world_turn(&w, 3);
    assert_int_equal(count_of(&w, "bob"), 4);
    world_close(&w);
}

static void test_one_users_runs_keep_their_order(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    for (int i = 0; i < 8; i++)
        submit(&w, FORMAT(&w, ",'cpus':4,'mem':%d,'maxCompletionTime':%d", 10 + i % 3, 900 - i),
               "");
    turn(&w, 3);
    for (unsigned number = 1; number <= 8; number++)
        end(&w, number, 0);
    world_close(&w);
}

// Each takes the whole cluster, so only the use can tell whose turn it is.
static void test_users_with_whole_clusters_share_the_time(void **state)
{
    struct world w;
    int64_t anns_s = 0, all_s = 0;
    open_world(&w, 1, state);
    job(&w, "ann", 4, 0, MANY);
    job(&w, "bob", 4, 0, MANY);
    world_turn(&w, 3);
    for (int i = 0; i < 100; i++) {
        int64_t length_s = count_of(&w, "ann") > 0 ? 4 * MINUTE : MINUTE;
        anns_s += count_of(&w, "ann") > 0 ? length_s : 0;
        all_s += length_s;
        skip_time(&w, length_s);
        end_all(&w);
    }
    assert_in_range(100 * anns_s / all_s, 45, 55);
    world_close(&w);
}

// dan's agent would be empty of ann's tasks as soon as the third, but of use only in 20 hours.
static void test_an_agent_with_a_long_run_is_no_stand_in(void **state)
{
    const char *anns = ",'user':'ann','cpus':1,'mem':900"; // too large for cid's agent
    struct world w;
    open_world(&w, 1, state);
    job(&w, "dan", 1, 20 * HOUR, "");
    submit(&w, anns, ",'array':'1-3'");
    world_turn(&w, 3);
    world_add_agent(&w);
    submit(&w, ",'user':'cid','cpus':1,'mem':3500", "");
    world_turn(&w, 3);
    world_add_agent(&w);
    submit(&w, anns, MANY);
    world_turn(&w, 3);
    unsigned bob = job(&w, "bob", 4, HOUR, "");
    for (int i = 0; i < 100 && count_of(&w, "bob") == 0; i++) {
        skip_time(&w, 1);
        end_oldest(&w, "ann");
    }
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// The first plan is for an agent that dan blocks. bob's run needs the two others, which drain one
// after the other. So their offers do not come together.
static void drain_for_a_second_plan(void **state, const char *first_user, int anns_limit_s)
{
    const char *pin = ",'placement':{'constraints':[{'attribute':'@hostname','operator':'IS',"
                      "'value':'a0'}]}";
    struct world w;
    open_world(&w, 1, state);
    job(&w, "dan", 3, 0, "");
    world_turn(&w, 3);
    world_add_agent(&w);
    world_add_agent(&w);
    job(&w, "ann", 2, anns_limit_s, MANY);
    world_turn(&w, 3);
    skip_time(&w, 5);
    unsigned first = submit(
        &w, FORMAT(&w, ",'user':'%s','cpus':4,'maxCompletionTime':300%s", first_user, pin), "");
    unsigned bob = job(&w, "bob", 4, 5 * MINUTE, ",'nodes':2");
    IS(&w, first, "Resources");
    for (int i = 0; i < 3; i++) {
        skip_time(&w, 3);
        end_oldest(&w, "ann");
    }
    assert_int_equal(count_of(&w, "ann"), 1);
    struct world_agent *drained = &w.agents[3 - w.tasks[w.task_count - 1].agent];
    skip_time(&w, 3);
    drained->is_offered = true; // its offer is on the way
    end_oldest(&w, "ann");
    assert_int_equal(count_of(&w, "ann"), 0);
    drained->is_offered = false;
    w.wants_offers = true;
    world_turn(&w, 3);
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// bob's run is short enough to pass the first plan, but that must not cost it its own.
static void test_a_later_plan_keeps_the_agents_that_have_drained(void **state)
{
    drain_for_a_second_plan(state, "cid", MINUTE);
    drain_for_a_second_plan(state, "cid", 0);
}

static void test_her_second_run_gets_a_plan_though_no_offer_holds_it(void **state)
{
    drain_for_a_second_plan(state, "bob", MINUTE);
    drain_for_a_second_plan(state, "bob", 0);
}

// The plan holds a0 to a2. The two other agents are free, but another framework has their offers.
static void test_a_run_takes_a_gap_while_other_offers_stay_away(void **state)
{
    const char *pin = ",'placement':{'constraints':[{'attribute':'@hostname',"
                      "'operator':'LIKE','value':'a[012]'}]}";
    struct world w;
    open_world(&w, 1, state);
    job(&w, "dan", 4, 60 * MINUTE, "");
    world_turn(&w, 3);
    for (int i = 0; i < 4; i++)
        world_add_agent(&w);
    unsigned wide = submit(&w, FORMAT(&w, ",'user':'cid','cpus':4,'maxCompletionTime':3600%s", pin),
                           ",'nodes':3");
    world_turn(&w, 3);
    skip_time(&w, 5);
    IS(&w, wide, "Resources");
    w.agents[3].is_offered = w.agents[4].is_offered = true;
    unsigned bob = job(&w, "bob", 4, 5 * MINUTE, ",'nodes':2");
    world_turn(&w, 3);
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// ---- the past ----

static void use_for_weeks(struct world *w, const char *user)
{
    job(w, user, 1, 0, FORMAT(w, ",'array':'1-%zu'", 4 * w->agent_count));
    world_turn(w, 3);
    skip_time(w, 28 * DAY);
    end_all(w);
}

static void test_who_has_used_little_goes_first(void **state)
{
    for (int crashes = 0; crashes <= 1; crashes++) {
        struct world w;
        open_world(&w, 1, state);
        use_for_weeks(&w, "ann");
        job(&w, "cid", 1, 0, ",'array':'1-4'");
        skip_time(&w, MINUTE);
        if (crashes)
            world_crash(&w);
        unsigned ann = job(&w, "ann", 1, 0, ""), bob = job(&w, "bob", 1, 0, "");
        world_turn(&w, 3);
        end_oldest(&w, "cid");
        IS(&w, bob, "RUNNING");
        IS(&w, ann, "Resources");
        world_close(&w);
    }
}

static void test_a_newcomer_leaves_a_quarter_to_a_heavy_past(void **state)
{
    struct world w;
    open_world(&w, 8, state);
    use_for_weeks(&w, "ann");
    job(&w, "ann", 1, 0, MANY);
    job(&w, "bob", 1, 0, MANY);
    world_turn(&w, 3);
    assert_int_equal(count_of(&w, "ann"), 8);
    assert_int_equal(count_of(&w, "bob"), 24);
    world_close(&w);
}

static double number_of(struct world *w, const char *list, const char *name, const char *key)
{
    JSON_TREE_FOREACH (json_tree_get(world_get(w, "/v1/queue/shares"), list), one)
        if (doc_is(one, "user", name) || doc_is(one, "account", name))
            return json_tree_number(one, key);
    return -1;
}

// Nothing has ended, so only running work can have been counted.
static void test_running_work_is_use_also_for_a_new_leader(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "ann", 3, 0, "");
    job(&w, "bob", 1, 0, "");
    world_turn(&w, 3);
    skip_time(&w, MINUTE);
    skip_time(&w, 50 * MINUTE);
    world_crash(&w);
    assert_float_equal(number_of(&w, "users", "ann", "usage"), 0.75, 0.01);
    world_close(&w);
}

static void test_use_halves_in_a_week_and_is_forgotten(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    for (int i = 0; i < 2; i++) {
        job(&w, i == 0 ? "ann" : "bob", 4, 0, "");
        world_turn(&w, 3);
        skip_time(&w, HOUR);
        end_all(&w);
        skip_time(&w, 7 * DAY - HOUR);
    }
    assert_float_equal(number_of(&w, "users", "ann", "usage"), 1.0 / 3, 0.01);
    skip_time(&w, 200 * DAY);
    expect_at(&w, "/v1/queue/shares", "{'users':[]}");
    MAP_FOREACH (&w.stored, entry)
        assert_false(text_starts_with(entry->key, "queue-user"));
    world_close(&w);
}

static void test_use_is_written_rarely(void **state)
{
    struct world w;
    size_t writes = 0;
    const char *last = NULL;
    open_world(&w, 1, state);
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    for (int i = 0; i < 100; i++) { // 30 s
        end_oldest(&w, NULL);
        writes += map_get(&w.stored, "queue-user/1") != last;
        last = map_get(&w.stored, "queue-user/1");
    }
    assert_in_range(writes, 3, 5);
    world_close(&w);
}

// ---- weights and accounts ----

static void test_weights(void **state)
{
    struct world w;
    open_world(&w, 4, state);
    put(&w, "users/ann", "{'weight':6}");
    put(&w, "users/*", "{'weight':2}");
    job(&w, "ann", 1, 0, ",'array':'1-200'");
    job(&w, "bob", 1, 0, ",'array':'1-200'");
    turn(&w, 3);
    for (int day = 0; day < 10; day++) { // the past must not undo them
        assert_int_equal(count_of(&w, "ann"), 12);
        skip_time(&w, 2 * HOUR);
        end_all(&w);
    }
    assert_float_equal(number_of(&w, "users", "ann", "share"), 0.75, 1e-9);
    expect_answer(&w, "DELETE", "/v1/queue/users/ann", "", 204, "");
    expect_answer(&w, "DELETE", "/v1/queue/users/ann", "", 404, "Nothing is set");
    assert_float_equal(number_of(&w, "users", "ann", "share"), 0.5, 1e-9);
    world_close(&w);
}

static void test_an_account_divides_its_weight_among_its_busy_users(void **state)
{
    // Whether cid names his account, another or none, he gets the same.
    static const char *const rows[] = {",'account':'small'", ",'account':'made-up'", ""};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 4, state);
        put(&w, "accounts/large", "{'weight':3,'users':['ann','idle']}");
        put(&w, "accounts/small", "{'users':['bob','cid']}");
        turn(&w, 1);
        job(&w, "ann", 1, 0, ",'array':'1-20','account':'large'");
        job(&w, "bob", 1, 0, ",'array':'1-20','account':'small'");
        job(&w, "cid", 1, 0, FORMAT(&w, ",'array':'1-20'%s", rows[i]));
        world_turn(&w, 3);
        assert_int_equal(count_of(&w, "ann"), 12);
        assert_int_equal(count_of(&w, "cid"), 2);
        assert_float_equal(number_of(&w, "accounts", "large", "share"), 0.75, 1e-9);
        assert_float_equal(number_of(&w, "accounts", "large", "usage"), 0.75, 1e-3);
        expect_answer(&w, "POST", "/v1/runs", "{'account':'large','run':{'cmd':'x','user':'bob'}}",
                      422, "does not list the user");
        world_close(&w);
    }
}

// ---- ageing ----

// ann's backlog is days old, and cid has had the cluster meanwhile.
static void test_an_old_backlog_passes_bob_only_once(void **state)
{
    for (int row = 0; row < 4; row++) {
        struct world w;
        double cpus = row < 2 ? 1 : 4;
        open_world(&w, 1, state);
        job(&w, "cid", cpus, 0, FORMAT(&w, ",'array':'1-%g'", 4 / cpus));
        world_turn(&w, 3);
        for (int count = row % 2 == 0 ? 1 : 310; count > 0; count--)
            job(&w, "ann", cpus, HOUR, row % 2 == 0 ? ",'array':'1-9'" : "");
        skip_time(&w, 5 * DAY);
        size_t first = w.task_count;
        job(&w, "bob", cpus, 0, "");
        world_turn(&w, 3);
        end_oldest(&w, NULL);
        skip_time(&w, 30 * MINUTE);
        end_oldest(&w, NULL);
        assert_string_equal(starts_from(&w, first), "ab");
        world_close(&w);
    }
}

static void test_an_old_backlog_that_moves_is_not_overdue(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    for (int i = 0; i < 50; i++)
        job(&w, "ann", 4, 0, "");
    world_turn(&w, 3);
    for (int i = 0; i < 10; i++) {
        skip_time(&w, 10 * HOUR);
        end_all(&w);
    }
    unsigned bob = job(&w, "bob", 4, 0, "");
    skip_time(&w, 10 * HOUR);
    end_all(&w);
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// Her run that never fits has kept her in the queue.
static void test_a_held_run_does_not_grow_old(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    use_for_weeks(&w, "ann");
    job(&w, "cid", 1, 0, ",'array':'1-4'");
    world_turn(&w, 3);
    job(&w, "ann", 9, 0, "");
    unsigned ann = job(&w, "ann", 1, 0, ",'hold':true");
    skip_time(&w, 5 * DAY);
    unsigned bob = job(&w, "bob", 1, 0, "");
    act(&w, FORMAT(&w, "%u", ann), "release", "");
    end_oldest(&w, "cid");
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// Each newcomer has used less than ann.
static void test_nobody_waits_for_ever(void **state)
{
    for (int crashes = 0; crashes <= 1; crashes++) {
        struct world w;
        int hours = 0;
        open_world(&w, 1, state);
        use_for_weeks(&w, "ann");
        job(&w, "first", 1, 0, ",'array':'1-4'");
        world_turn(&w, 3);
        unsigned ann = job(&w, "ann", 1, 0, "");
        for (; strcmp(word_of(&w, ann), "RUNNING") != 0 && hours < 100; hours++) {
            job(&w, FORMAT(&w, "new%d", hours), 1, 0, "");
            skip_time(&w, HOUR);
            if (crashes)
                world_crash(&w);
            world_turn(&w, 3);
            end_oldest(&w, NULL);
        }
        assert_int_equal(hours, 24);
        world_close(&w);
    }
}

static void test_overdue_runs_start_by_their_age(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "cid", 4, 0, "");
    world_turn(&w, 3);
    job(&w, "ann", 4, HOUR, "");
    job(&w, "ann", 4, HOUR, "");
    job(&w, "dan", 4, HOUR, "");
    skip_time(&w, 2 * DAY);
    job(&w, "cid", 4, 0, "");
    job(&w, "bob", 4, 0, "");
    for (int i = 0; i < 5; i++)
        end_all(&w);
    assert_string_equal(starts_from(&w, 1), "aadbc");
    world_close(&w);
}

// Her backlog is older than his, and each of her runs ages while the one before it runs.
static void test_ageing_gives_long_runs_no_more_than_their_share(void **state)
{
    static const struct {
        int length_h;
        const char *terms;
        int least, most; // per cent
    } rows[] = {{25, "{}", 45, 58}, {100, "{}", 45, 66}, {10, "{'weight':0.001}", 5, 16}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        int anns_h = 0, all_h = 0;
        open_world(&w, 1, state);
        put(&w, "users/ann", rows[i].terms);
        job(&w, "ann", 4, 0, MANY);
        world_turn(&w, 3);
        job(&w, "bob", 4, 0, MANY);
        while (all_h < 1000) {
            int length_h = count_of(&w, "ann") > 0 ? rows[i].length_h : 2;
            anns_h += count_of(&w, "ann") > 0 ? length_h : 0;
            all_h += length_h;
            skip_time(&w, length_h * HOUR);
            end_all(&w);
            if (all_h % 7 == 0)
                world_crash(&w);
            world_turn(&w, 3);
        }
        assert_in_range(100 * anns_h / all_h, rows[i].least, rows[i].most);
        world_close(&w);
    }
}

// ---- priorities ----

static void test_a_members_priority_orders_only_her_own_runs(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.login = "zoe";
    job(&w, "zoe", 4, 0, ",'array':'1-4'");
    world_turn(&w, 3);
    w.login = "ann";
    unsigned last = job(&w, "ann", 4, 0, ",'priority':-9");
    unsigned low = job(&w, "ann", 4, 0, ",'priority':-5");
    w.login = "bob";
    unsigned bob = job(&w, "bob", 4, 0, "");
    w.login = "zoe";
    unsigned lowered = job(&w, "cid", 4, 0, ",'priority':-1");
    unsigned urgent = job(&w, "zoe", 4, 0, ",'priority':1");
    const unsigned order[] = {urgent, low, bob, last, lowered};
    for (size_t i = 0; i < ARRAY_COUNT(order); i++)
        PLACE_IS(&w, order[i], i + 1);
    for (size_t i = 0; i < ARRAY_COUNT(order); i++) {
        end_oldest(&w, NULL);
        IS(&w, order[i], "RUNNING");
    }
    close_cluster(&w);
}

static void test_an_update_moves_a_run_and_checks_its_names(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    put(&w, "accounts/lab", "{'users':['bob']}");
    for (int i = 0; i < 3; i++)
        job(&w, "ann", 4, HOUR, "");
    turn(&w, 3);
    expect_answer(&w, "POST", "/v1/runs/2/actions/update", "{'account':'lab'}", 422, "not list");
    expect_answer(&w, "POST", "/v1/runs/2/actions/update", "{'reservation':'r'}", 422,
                  "there is no");
    act(&w, "2", "update", "{'priority':-1,'timeLimit':60}");
    PLACE_IS(&w, 2, 2);
    end(&w, 1, 0);
    IS(&w, 3, "RUNNING");
    world_close(&w);
}

static void test_arrival_keeps_the_order_of_numbers(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    keep_arrival_order(&w);
    job(&w, "ann", 1, 0, ",'array':'1-2000'");
    unsigned bob = job(&w, "bob", 1, 0, "");
    world_turn(&w, 3);
    end_oldest(&w, NULL);
    assert_int_equal(count_of(&w, "ann"), 4);
    PLACE_IS(&w, bob, 1996);
    unsigned urgent = job(&w, "bob", 1, 0, ",'priority':1");
    end_oldest(&w, NULL);
    IS(&w, urgent, "RUNNING");
    world_close(&w);
}

// ---- limits ----

static void test_limits(void **state)
{
    static const char *const rows[] = {"{'maxCpus':3.5}", "{'maxMem':384}", "{'maxGpus':3}",
                                       "{'maxRunning':3}"};
    for (size_t i = 0; i < 2 * ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open_as(&w, 2, "*", "cpus:4;mem:4096;gpus:4");
        allow_gpus(&w);
        (void)state;
        if (i >= ARRAY_COUNT(rows))
            keep_arrival_order(&w);
        put(&w, i % 2 == 0 ? "users/ann" : "users/*", rows[i % ARRAY_COUNT(rows)]);
        world_turn(&w, 1);
        world_crash(&w);
        submit(&w, ",'user':'ann','gpus':1", ",'array':'1-2'");
        unsigned more = submit(&w, ",'user':'ann','gpus':1", ",'array':'1-9'");
        world_turn(&w, 3);
        assert_int_equal(count_of(&w, "ann"), 3);
        IS(&w, more + 1, "UserLimit");
        end_oldest(&w, "ann");
        assert_int_equal(count_of(&w, "ann"), 3);
        put(&w, "users/ann", "{'maxCpus':99,'maxMem':9999,'maxGpus':99,'maxRunning':99}");
        world_turn(&w, 3);
        assert_int_equal(count_of(&w, "ann"), 8);
        world_close(&w);
    }
}

static void test_her_small_runs_do_not_starve_her_large_one_at_her_limit(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    put(&w, "users/ann", "{'maxCpus':3}");
    unsigned never = job(&w, "ann", 4, 0, "");
    assert_non_null(strstr(json_tree_text(w.json, "warning"), "more than its user's limit"));
    job(&w, "ann", 1, 0, ",'array':'1-3'");
    unsigned large = job(&w, "ann", 3, 0, ""), small = job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    for (int i = 0; i < 3; i++)
        end_oldest(&w, "ann");
    IS(&w, large, "RUNNING");
    IS(&w, small, "UserLimit");
    IS(&w, never, "UserLimit");
    world_close(&w);
}

static void test_a_limit_on_gpus_stops_no_run_without_them(void **state)
{
    struct world w;
    (void)state;
    world_open_as(&w, 1, "*", "cpus:4;mem:4096;gpus:4");
    allow_gpus(&w);
    put(&w, "users/*", "{'maxGpus':1}");
    submit(&w, ",'gpus':1", ",'array':'1-2'");
    submit(&w, "", "");
    world_turn(&w, 3);
    IS(&w, 2, "UserLimit");
    IS(&w, 3, "RUNNING");
    world_close(&w);
}

static void test_her_later_runs_leave_her_limit_to_one_that_waits_for_room(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    put(&w, "users/ann", "{'maxCpus':4}");
    job(&w, "bob", 3, HOUR, ",'array':'1-2'");
    world_turn(&w, 3);
    unsigned large = job(&w, "ann", 4, HOUR, "");
    job(&w, "ann", 1, 2 * HOUR, MANY);
    world_turn(&w, 3);
    assert_int_equal(count_of(&w, "ann"), 0);
    end_oldest(&w, "bob");
    IS(&w, large, "RUNNING");
    world_close(&w);
}

static void test_a_weight_within_an_account_gets_a_warning(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    put(&w, "accounts/lab", "{'users':['ann']}");
    put(&w, "users/ann", "{'weight':2}");
    assert_non_null(strstr(w.answer.warning, "only among its users"));
    world_close(&w);
}

// ---- places ----

static void test_places_follow_the_shares_far_back(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "cid", 4, 0, "");
    world_turn(&w, 3);
    unsigned ann = job(&w, "ann", 1, 0, MANY), bob = job(&w, "bob", 1, 0, ",'array':'1-2000'");
    unsigned late = job(&w, "bob", 1, 0, ""), held = job(&w, "bob", 1, 0, ",'hold':true");
    PLACE_IS(&w, ann, 1);
    PLACE_IS(&w, bob, 2);
    PLACE_IS(&w, ann + 1, 3);
    IS(&w, ann, "Resources");
    IS(&w, bob, "Priority");
    assert_in_range(json_tree_integer(element(&w, late), "place"), 4000, 4003);
    PLACE_IS(&w, ann + 99999, 102001);
    PLACE_IS(&w, held, 0);
    expect_at(&w, FORMAT(&w, "/v1/runs/%u?embed=firstWaiting", bob),
              "{'firstWaiting':{'index':1,'place':2,'reason':'Priority'}}");
    world_close(&w);
}

// ---- the API ----

static void test_bad_settings_are_refused(void **state)
{
    static const struct {
        const char *method, *path, *body;
        int status;
        const char *words;
    } rows[] = {
        {"PUT", "users/ann", "{'weight':0}", 422, "weight"},
        {"PUT", "users/ann", "{'maxCpus':-1}", 422, "maxCpus"},
        {"PUT", "users/ann", "{'maxCpu':1}", 422, "is no setting of a user"},
        {"PUT", "users/ann", "[]", 422, ""},
        {"PUT", "users/ann", "", 400, "Invalid JSON"},
        {"PUT", "users/a%20n", "{}", 422, "is no name of a user"},
        {"PUT", "users/ann/x", "{}", 404, ""},
        {"PUT", "users/", "{}", 405, ""},
        {"DELETE", "users/", "", 405, ""},
        {"POST", "users/ann", "{}", 405, ""},
        {"PUT", "users/ann?weight=2", "{}", 400, "weight"},
        {"PUT", "shares", "{}", 405, ""},
        {"GET", "shares/x", "", 404, ""},
        {"PUT", "accounts/*", "{}", 422, "The name of an account"},
        {"PUT", "accounts/lab", "{'users':['*']}", 422, "which is no name"},
        {"PUT", "accounts/lab", "{'users':'ann'}", 422, "users"},
        {"GET", "accounts/lab", "", 404, "There is no account"},
        {"DELETE", "accounts/lab", "", 404, "There is no account"},
        {"PUT", "reservations/r", "{'hosts':['a0']}", 422, "must be later"},
        {"PUT", "reservations/r", "{'hosts':['a0'],'start':1,'end':1800000000}", 422, "millisec"},
        {"PUT", "reservations/r", "{'end':1800000000000}", 422, "at least one host"},
        {"PUT", "reservations/r", "{'end':1800000000000,'hosts':['a9']}", 422, "is no host"},
        {"PUT", "reservations/r", "{'end':1800000000000,'hosts':['a0'],'accounts':['x']}", 422,
         "is not defined"},
        {"DELETE", "reservations/r", "", 404, "There is no reservation"},
    };
    struct world w;
    open_world(&w, 1, state);
    job(&w, "ann", 9, 0, ""); // so the nodes are asked for
    world_turn(&w, 3);
    const char *before = show_state(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_answer(&w, rows[i].method, FORMAT(&w, "/v1/queue/%s", rows[i].path), rows[i].body,
                      rows[i].status, rows[i].words);
    assert_string_equal(show_state(&w), before);
    world_close(&w);
}

static void test_shares_show_work_and_limits(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    put(&w, "users/*", "{'maxGpus':2}");
    put(&w, "users/ann", "{'maxCpus':4.5}");
    job(&w, "ann", 2, 0, ",'array':'1-5','nodes':2");
    turn(&w, 5);
    expect_at(&w, "/v1/queue/shares",
              "{'order':'fair','defaults':{'maxGpus':2},'accounts':[],'users':[{'user':'ann',"
              "'weight':1,'share':1,'waiting':4,'running':{'cpus':4,'mem':256,'elements':1},"
              "'limits':{'maxCpus':4.5,'maxGpus':2,'maxMem':null}}]}");
    expect_at(&w, "/v1/queue/users/ann", "{'maxCpus':4.5,'maxGpus':null}");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bob_gets_the_next_slot_behind_any_backlog),
        cmocka_unit_test(test_one_round_divides_the_cluster),
        cmocka_unit_test(test_two_busy_users_do_not_swing),
        cmocka_unit_test(test_short_tasks_keep_their_slots),
        cmocka_unit_test(test_the_dominant_resource_counts),
        cmocka_unit_test(test_splitting_work_gives_no_advantage),
        TWICE(test_one_users_runs_keep_their_order),
        cmocka_unit_test(test_users_with_whole_clusters_share_the_time),
        cmocka_unit_test(test_an_agent_with_a_long_run_is_no_stand_in),
        cmocka_unit_test(test_a_later_plan_keeps_the_agents_that_have_drained),
        cmocka_unit_test(test_her_second_run_gets_a_plan_though_no_offer_holds_it),
        cmocka_unit_test(test_a_run_takes_a_gap_while_other_offers_stay_away),
        cmocka_unit_test(test_who_has_used_little_goes_first),
        cmocka_unit_test(test_a_newcomer_leaves_a_quarter_to_a_heavy_past),
        cmocka_unit_test(test_running_work_is_use_also_for_a_new_leader),
        cmocka_unit_test(test_use_halves_in_a_week_and_is_forgotten),
        cmocka_unit_test(test_use_is_written_rarely),
        TWICE(test_weights),
        TWICE(test_an_account_divides_its_weight_among_its_busy_users),
        cmocka_unit_test(test_an_old_backlog_passes_bob_only_once),
        cmocka_unit_test(test_an_old_backlog_that_moves_is_not_overdue),
        cmocka_unit_test(test_a_held_run_does_not_grow_old),
        cmocka_unit_test(test_nobody_waits_for_ever),
        cmocka_unit_test(test_overdue_runs_start_by_their_age),
        cmocka_unit_test(test_a_members_priority_orders_only_her_own_runs),
        TWICE(test_an_update_moves_a_run_and_checks_its_names),
        cmocka_unit_test(test_arrival_keeps_the_order_of_numbers),
        cmocka_unit_test(test_limits),
        cmocka_unit_test(test_her_small_runs_do_not_starve_her_large_one_at_her_limit),
        cmocka_unit_test(test_a_limit_on_gpus_stops_no_run_without_them),
        cmocka_unit_test(test_places_follow_the_shares_far_back),
        cmocka_unit_test(test_bad_settings_are_refused),
        TWICE(test_shares_show_work_and_limits),
        cmocka_unit_test(test_ageing_gives_long_runs_no_more_than_their_share),
        cmocka_unit_test(test_her_later_runs_leave_her_limit_to_one_that_waits_for_room),
        cmocka_unit_test(test_a_weight_within_an_account_gets_a_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
