// SPDX-License-Identifier: Apache-2.0
//
// Apps with `sticky`: each successor starts on the agent of its predecessor.

#include "trouble_stories.h"

#define STICKY ",'sticky':{}"
#define UNIQUE ",'constraints':[['hostname','UNIQUE']]"
#define NEW "{'cmd':'new'}"

enum { A0 = 1, A1 = 2, A2 = 4 }; // sets of agents

static void change(struct world *w, const char *body)
{
    expect_answer(w, "PUT", "/v2/apps/web?force=true", body, 200, "");
}

// Returns the fewest tasks that served meanwhile.
static size_t pass(struct world *w, unsigned seconds)
{
    size_t least = SIZE_MAX;
    for (unsigned turn = 1; turn <= 10 * seconds; turn++) {
        size_t serving = 0;
        world_turn(w, 1);
        if (restarts && turn % 13 == 0)
            restart(w);
        for (size_t at = 0; at < world_count(w, "/web"); at++)
            serving += !world_task(w, "/web", at)->is_killed;
        least = serving < least ? serving : least;
    }
    return least;
}

// The instances, of one CPU each, are on the last of three agents, which others would not choose.
static void open_web(struct world *w, unsigned instances, const char *more, void **state)
{
    begin(w, 3, state);
    w->lists_agents = w->has_racks = true;
    w->options.trial_ns = NS_PER_S;
    restart(w);
    for (unsigned agent = 0; agent + instances < 3; agent++)
        world_use(w, agent, "cpus:4", false);
    const char *app = FORMAT(w, "{'id':'/web','cmd':'old','instances':%u%s}", instances, more);
    assert_int_equal(post(w, "/v2/apps", app), 201);
    pass(w, 3);
    for (unsigned agent = 0; agent + instances < 3; agent++)
        world_use(w, agent, "cpus:4", true);
    assert_int_equal(world_count(w, "/web"), instances);
}

static unsigned find_agents(struct world *w, const char *command)
{
    unsigned agents = 0;
    for (size_t at = 0; at < world_count(w, "/web"); at++) {
        assert_true(is_command(world_task(w, "/web", at), command));
        agents |= 1U << world_task(w, "/web", at)->agent;
    }
    return agents;
}

static void expect_done(struct world *w, const char *command, unsigned agents)
{
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    assert_int_equal(find_agents(w, command), agents);
}

static void crash(struct world *w)
{
    world_end_task(w, world_task(w, "/web", 0), TASK(FAILED));
}

// The only instance crashes, and somebody takes its room.
static void crowd_out(struct world *w)
{
    crash(w);
    world_use(w, 2, "cpus:3.5", false);
    pass(w, 5);
    assert_int_equal(world_count(w, "/web"), 0);
}

static void test_other_apps_move(void **state)
{
    struct world w;
    open_web(&w, 1, ",'sticky':{'waitSeconds':0}" UNIQUE, state);
    change(&w, NEW);
    assert_int_equal(pass(&w, 10), 1);
    expect_done(&w, "new", A0);
    finish(&w);
}

static void test_an_update_a_restart_a_kill_and_a_crash(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY, state);
    change(&w, "{'cmd':'new','cpus':4}");
    assert_int_equal(pass(&w, 10), 0);
    expect_done(&w, "new", A2);
    assert_int_equal(post(&w, "/v2/apps/web/restart", ""), 200);
    pass(&w, 10);
    expect_answer(&w, "DELETE", "/v2/apps/web/tasks", "", 200, "");
    pass(&w, 5);
    crash(&w);
    pass(&w, 5);
    expect_done(&w, "new", A2);
    assert_int_equal(w.task_count, 5);
    for (size_t at = 0; at < w.task_count; at++)
        assert_int_equal(w.tasks[at].agent, 2);
    finish(&w);
}

static void test_the_update_that_brings_it(void **state)
{
    struct world w;
    open_web(&w, 2, UNIQUE, state);
    change(&w, "{'cmd':'new','upgradeStrategy':{'minimumHealthCapacity':1}" STICKY "}");
    assert_int_equal(pass(&w, 20), 1);
    expect_done(&w, "new", A1 | A2);
    finish(&w);
}

static void test_steps(void **state)
{
    struct world w;
    open_web(&w, 2, STICKY ",'upgradeStrategy':{'steps':[{'instances':1,'waitSeconds':10}]}",
             state);
    change(&w, NEW);
    pass(&w, 8);
    assert_int_equal(w.task_count, 3);
    pass(&w, 15);
    expect_done(&w, "new", A1 | A2);
    finish(&w);
}

static void test_a_release_that_crashes_stays(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY, state);
    change(&w, "{'cmd':'crash'}");
    play(&w, 30);
    change(&w, NEW);
    pass(&w, 10);
    expect_done(&w, "new", A2);
    assert_true(w.task_count > 6);
    for (size_t at = 0; at < w.task_count; at++)
        assert_int_equal(w.tasks[at].agent, 2);
    finish(&w);
}

static void test_an_agent_on_which_it_was_never_ready_is_left(void **state)
{
    struct world w;
    open_web(&w, 0, STICKY, state);
    change(&w, "{'instances':1}");
    world_turn(&w, 5);
    unsigned first = find_agents(&w, "old");
    crash(&w);
    pass(&w, 5);
    assert_int_equal(world_count(&w, "/web"), 1);
    assert_int_not_equal(find_agents(&w, "old"), first);
    finish(&w);
}

static void test_an_agent_that_rests_is_left(void **state)
{
    struct world w;
    open_web(&w, 2, STICKY UNIQUE, state);
    for (unsigned second = 0; second < 180; second++) {
        for (size_t at = 0; at < world_count(&w, "/web"); at++)
            if (world_task(&w, "/web", at)->agent == 2)
                world_end_task(&w, world_task(&w, "/web", at), TASK(FAILED));
        pass(&w, 1);
    }
    expect_done(&w, "old", A0 | A1);
    finish(&w);
}

static void test_it_waits_for_room(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY, state);
    crowd_out(&w);
    pass(&w, 40);
    world_use(&w, 2, "cpus:3.5", true);
    pass(&w, 2);
    expect_done(&w, "old", A2);
    finish(&w);
}

static void test_the_wait_is_told_and_ends(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY, state);
    crowd_out(&w);
    play(&w, 50);
    expect_answer(&w, "GET", "/v2/apps/web", "", 200,
                  "waits for room on a2, where its predecessor ran. In 6 s it takes any agent");
    NAMES(&w, "app_down_no_room /web");
    AUTO_FREE char *troubles = doc_print(list(&w));
    assert_non_null(strstr(troubles, "waits for its former agent"));
    expect_at(&w, "/v2/queue", "{'queue':[{'processedOffersSummary':{'lastUsedOfferAt':null}}]}");
    play(&w, 8);
    expect_done(&w, "old", A0);
    world_use(&w, 2, "cpus:3.5", true);
    crash(&w);
    pass(&w, 5);
    expect_done(&w, "old", A0);
    finish(&w);
}

static void test_a_back_off_is_no_part_of_the_wait(void **state)
{
    struct world w;
    open_web(&w, 1, ",'sticky':{'waitSeconds':10},'backoffSeconds':20", state);
    crowd_out(&w);
    pass(&w, 20);
    assert_int_equal(world_count(&w, "/web"), 0);
    pass(&w, 10);
    expect_done(&w, "old", A0);
    finish(&w);
}

static void test_it_waits_only_for_an_agent_that_could_take_it(void **state)
{
    for (int cause = 0; cause < 5; cause++) {
        struct world w;
        open_web(&w, 1, STICKY, state);
        crowd_out(&w);
        if (cause == 0)
            w.agents[2].is_inactive = true;
        if (cause == 1)
            world_lose_agent(&w, 2);
        if (cause == 2)
            expect_answer(&w, "PUT", "/v2/drains/a2", "", 200, "");
        if (cause == 3)
            world_set_window(&w, 2, 1, 600);
        if (cause == 4)
            change(&w, "{'constraints':[['rack','UNLIKE','a2']]}");
        pass(&w, 8);
        expect_done(&w, "old", A0);
        finish(&w);
    }
}

static void test_it_comes_before_an_app_that_waits(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY, state);
    post(&w, "/v2/apps", "{'id':'/big','cmd':'x','cpus':4,'constraints':[['rack','IS','a2']]}");
    pass(&w, 2);
    change(&w, NEW);
    pass(&w, 10);
    assert_int_equal(find_agents(&w, "new"), A2);
    finish(&w);
}

static void test_no_task_ends_for_a_successor_that_its_agent_cannot_take(void **state)
{
    static const char *const changes[] = {"{'cmd':'new','cpus':3}",
                                          "{'cmd':'new','constraints':[['rack','UNLIKE','a2']]}"};
    struct world w;
    for (size_t at = 0; at < ARRAY_COUNT(changes); at++) {
        open_web(&w, 1, STICKY, state);
        world_use(&w, 2, "cpus:2", false);
        pass(&w, 10);
        change(&w, changes[at]);
        assert_int_equal(pass(&w, 15), 1);
        expect_done(&w, "new", A0);
        finish(&w);
    }
    open_web(&w, 1, STICKY, state);
    change(&w, "{'cpus':64}");
    assert_int_equal(pass(&w, 90), 1);
    assert_int_equal(w.task_count, 1);
    finish(&w);
}

static void test_no_task_ends_for_room_that_a_run_holds(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY ",'constraints':[['rack','IS','a2']]", state);
    world_use(&w, 0, "cpus:4", false);
    world_use(&w, 1, "cpus:4", false);
    assert_int_equal(post(&w, "/v1/runs", "{'run':{'cmd':'x','cpus':3,'mem':10,'disk':0}}"), 201);
    pass(&w, 10);
    assert_int_equal(world_count(&w, NULL), 2);
    change(&w, "{'cmd':'new','cpus':2}");
    assert_int_equal(pass(&w, 90), 1);
    finish(&w);
}

static void test_no_task_ends_for_resources_that_no_agent_has_reserved(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 2, "services", "cpus:4;mem:4096;disk:4096;ports:[31000-31099]");
    w.lists_agents = true;
    assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'old'" STICKY "}"), 201);
    world_pass(&w, 3);
    change(&w, "{'cmd':'new','acceptedResourceRoles':['services']}");
    world_pass(&w, 90);
    assert_int_equal(world_count(&w, "/web"), 1);
    assert_false(world_task(&w, "/web", 0)->is_killed);
    world_close(&w);
}

static void test_the_wait_changes_without_a_restart(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY, state);
    expect_answer(&w, "PUT", "/v2/apps/web?restart=false", "{'sticky':{'waitSeconds':10}}", 200,
                  "");
    assert_int_equal(pass(&w, 10), 1);
    crowd_out(&w);
    pass(&w, 10);
    expect_done(&w, "old", A0);
    finish(&w);
}

// The service has not heard yet that the other instance's machine is dead.
static void test_no_update_relies_on_an_instance_of_a_disconnected_agent(void **state)
{
    static const char *const kinds[] = {
        STICKY UNIQUE,
        UNIQUE ",'upgradeStrategy':{'minimumHealthCapacity':0.5,'maximumOverCapacity':0}"};
    for (size_t at = 0; at < 6 * ARRAY_COUNT(kinds); at++) {
        struct world w;
        open_web(&w, 2, kinds[at / 6], state);
        struct world_task *living = world_task(&w, "/web", at % 2);
        unsigned dead = world_task(&w, "/web", 1 - at % 2)->agent;
        w.agents[dead].is_inactive = w.agents[dead].is_disconnected = true;
        w.agents[dead].is_full = at % 6 / 2 == 1; // the master keeps the agent's last word
        w.agents[dead].is_deactivated = at % 6 / 2 == 2;
        pass(&w, 5);
        change(&w, NEW);
        pass(&w, 20);
        assert_false(living->is_killed);
        w.agents[dead].is_inactive = w.agents[dead].is_disconnected = false;
        w.agents[dead].is_full = w.agents[dead].is_deactivated = false;
        pass(&w, 20);
        assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
        finish(&w);
    }
}

// Such an agent never becomes unreachable, so the update would wait for ever.
static void test_an_update_passes_an_agent_that_only_takes_no_tasks(void **state)
{
    static const char *const kinds[] = {
        "", ",'upgradeStrategy':{'minimumHealthCapacity':0.5,'maximumOverCapacity':0}"};
    for (unsigned at = 0; at < 2 * ARRAY_COUNT(kinds); at++) {
        struct world w;
        open_web(&w, 1 + at / 2, kinds[at / 2], state);
        struct world_agent *agent = &w.agents[world_task(&w, "/web", 0)->agent];
        agent->is_inactive = true;
        agent->is_full = at % 2 == 0;
        agent->is_deactivated = !agent->is_full;
        pass(&w, 5);
        change(&w, NEW);
        pass(&w, 30);
        assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
        finish(&w);
    }
}

static void test_no_old_instance_ends_for_one_on_a_dead_deactivated_agent(void **state)
{
    struct world w;
    open_web(&w, 1, UNIQUE ",'upgradeStrategy':{'minReadySeconds':10}", state);
    struct world_task *old = world_task(&w, "/web", 0);
    change(&w, NEW);
    pass(&w, 3);
    struct world_agent *dead = &w.agents[world_task(&w, "/web", 1)->agent];
    dead->is_deactivated = dead->is_inactive = dead->is_disconnected = true;
    pass(&w, 30);
    assert_false(old->is_killed);
    dead->is_inactive = dead->is_disconnected = false;
    pass(&w, 30);
    assert_true(old->is_killed);
    finish(&w);
}

static void test_no_update_relies_on_a_list_that_the_master_no_longer_tells(void **state)
{
    for (unsigned at = 0; at < 2; at++) {
        struct world w;
        open_web(&w, 2, STICKY UNIQUE, state);
        struct world_task *living = world_task(&w, "/web", at);
        struct world_agent *dead = &w.agents[world_task(&w, "/web", 1 - at)->agent];
        dead->is_inactive = dead->is_full = true;
        pass(&w, 5);
        world_get(&w, "/v1/queue/nodes");
        w.hides_nodes = dead->is_disconnected = true;
        pass(&w, 10);
        change(&w, NEW);
        pass(&w, 20);
        assert_false(living->is_killed);
        finish(&w);
    }
}

static void test_an_update_goes_on_when_the_only_agent_returns(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY ",'constraints':[['rack','IS','a2']]", state);
    w.agents[2].is_inactive = true;
    change(&w, NEW);
    assert_int_equal(pass(&w, 20), 1);
    w.agents[2].is_inactive = false;
    pass(&w, 15);
    expect_done(&w, "new", A2);
    finish(&w);
}

static void test_a_drain_moves_it(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY, state);
    expect_answer(&w, "PUT", "/v2/drains/a2", "", 200, "");
    assert_int_equal(pass(&w, 15), 1);
    expect_done(&w, "old", A0);
    finish(&w);
}

static void test_scaling_down_leaves_no_wish(void **state)
{
    for (int is_waiting = 0; is_waiting <= 1; is_waiting++) {
        struct world w;
        open_web(&w, 1, STICKY, state);
        if (is_waiting)
            crowd_out(&w);
        change(&w, "{'instances':0}");
        pass(&w, 2);
        change(&w, "{'instances':1}");
        pass(&w, 3);
        expect_done(&w, "old", A0);
        finish(&w);
    }
}

static void test_an_update_that_scales_down_keeps_the_oldest_place(void **state)
{
    struct world w;
    open_web(&w, 1, STICKY UNIQUE, state);
    change(&w, "{'instances':3}");
    pass(&w, 3);
    change(&w, "{'cmd':'new','instances':1}");
    pass(&w, 10);
    expect_done(&w, "new", A2);
    finish(&w);
}

static void test_definitions(void **state)
{
    static const char *const refused[][2] = {
        {STICKY ",'scheduler':'daemon'", "runs on every agent"},
        {STICKY ",'upgradeStrategy':{'maximumOverCapacity':1}", "maximumOverCapacity of 0"},
        {STICKY ",'container':{'volumes':[{'containerPath':'d','persistent':{'size':1}}]}",
         "stays anyway"},
        {",'sticky':{'waitSeconds':-1}", "/sticky/waitSeconds"},
        {",'sticky':true", "/sticky"},
    };
    struct world w;
    open_web(&w, 1, STICKY, state);
    expect_at(&w, "/v2/apps/web",
              "{'app':{'sticky':{'waitSeconds':60},"
              "'upgradeStrategy':{'minimumHealthCapacity':0.5,'maximumOverCapacity':0}}}");
    for (size_t at = 0; at < ARRAY_COUNT(refused); at++) {
        int status = post(&w, "/v2/apps", FORMAT(&w, "{'id':'/a','cmd':'x'%s}", refused[at][0]));
        assert_true(status == 400 || status == 422);
        assert_non_null(strstr(w.answer.body.data, refused[at][1]));
    }
    finish(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_other_apps_move),
        TWICE(test_an_update_a_restart_a_kill_and_a_crash),
        TWICE(test_the_update_that_brings_it),
        TWICE(test_steps),
        cmocka_unit_test(test_a_release_that_crashes_stays),
        TWICE(test_an_agent_on_which_it_was_never_ready_is_left),
        cmocka_unit_test(test_an_agent_that_rests_is_left),
        TWICE(test_it_waits_for_room),
        cmocka_unit_test(test_the_wait_is_told_and_ends),
        cmocka_unit_test(test_a_back_off_is_no_part_of_the_wait),
        TWICE(test_it_waits_only_for_an_agent_that_could_take_it),
        TWICE(test_it_comes_before_an_app_that_waits),
        TWICE(test_no_task_ends_for_a_successor_that_its_agent_cannot_take),
        TWICE(test_no_task_ends_for_room_that_a_run_holds),
        cmocka_unit_test(test_no_task_ends_for_resources_that_no_agent_has_reserved),
        cmocka_unit_test(test_the_wait_changes_without_a_restart),
        TWICE(test_no_update_relies_on_an_instance_of_a_disconnected_agent),
        TWICE(test_an_update_passes_an_agent_that_only_takes_no_tasks),
        TWICE(test_no_old_instance_ends_for_one_on_a_dead_deactivated_agent),
        TWICE(test_no_update_relies_on_a_list_that_the_master_no_longer_tells),
        TWICE(test_an_update_goes_on_when_the_only_agent_returns),
        TWICE(test_a_drain_moves_it),
        TWICE(test_scaling_down_leaves_no_wish),
        TWICE(test_an_update_that_scales_down_keeps_the_oldest_place),
        cmocka_unit_test(test_definitions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
