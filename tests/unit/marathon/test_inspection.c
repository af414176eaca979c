// SPDX-License-Identifier: Apache-2.0
//
// The troubles of apps, runs and resting agents: each is named, its remedy ends it, and ordinary
// work raises none. Also /v1/stakes.

#include "trouble_stories.h"

// ---- apps ----

static void a_crash_loop_is_named_without_a_gap(void **state)
{
    for (unsigned life = 0; life <= 20; life += 20) {
        struct world w;
        begin(&w, 2, state);
        crash_after_s = life;
        put_app(&w, "web", "'cmd':'crash','instances':2");
        play(&w, 10 + 3 * life);
        for (unsigned i = 0; i < 60; i++) {
            play(&w, 1);
            NAMES(&w, "app_down_crashes /web");
        }
        SAYS(&w, "text",
             "/web is down, with 0 of 2 instances ready, since its tasks keep ending (exit "
             "status 3).");
        assert_int_equal(inspection_figures(inspection)->instances_missing, 2);
        put_app(&w, "web", "'cmd':'serve'");
        play(&w, 3);
        NAMES(&w, "");
        assert_int_equal(inspection_figures(inspection)->instances_missing, 0);
        assert_int_equal(inspection_figures(inspection)->instances_wanted, 2);
        finish(&w);
    }
}

static void a_crash_loop_ends_when_its_tasks_last(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'crash','backoffFactor':2");
    play(&w, 40);
    restart(&w);
    NAMES(&w, "app_down_crashes /web"); // by the stored back-off
    crash_after_s = 100000;
    play(&w, 60);
    NAMES(&w, "");
    finish(&w);
}

static void an_app_on_every_agent_that_crashes_is_named(void **state)
{
    struct world w;
    begin(&w, 2, state);
    put_app(&w, "logs", "'cmd':'picky','scheduler':'daemon'");
    play(&w, 40);
    assert_non_null(strstr(sum_up(&w, list(&w)), "app_short_crashes /logs"));
    put_app(&w, "logs", "'cmd':'serve'");
    play(&w, 60);
    assert_null(strstr(sum_up(&w, list(&w)), "app_"));
    finish(&w);
}

static void an_app_above_its_users_limit_is_only_a_warning(void **state)
{
    struct world w;
    begin(&w, 1, state);
    as(&w, NULL, "PUT", "/v1/queue/users/ann", "{'maxCpus':1}", 200, "");
    put_app(&w, "web", "'cmd':'serve','cpus':2,'user':'ann'");
    play(&w, 40);
    NAMES(&w, "app_over_limit /web");
    SAYS(&w, "text",
         "/web has only 0 of 1 instances ready, since another instance "
         "would exceed its user's limit on CPUs, as `mesos queue shares` shows.");
    as(&w, NULL, "PUT", "/v1/queue/users/ann", "{'maxCpus':2}", 200, "");
    play(&w, 10);
    NAMES(&w, "");
    finish(&w);
}

static void an_app_without_room_is_named_until_an_agent_joins(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve','cpus':3,'instances':2");
    play(&w, 20);
    NAMES(&w, "");
    play(&w, 15);
    NAMES(&w, "app_short_no_room /web");
    SAYS(&w, "text",
         "/web has only 1 of 2 instances ready, since the others find no room: too few CPUs are "
         "free.");
    restart(&w);
    NAMES(&w, "app_not_judged /web");
    play(&w, 35);
    NAMES(&w, "app_short_no_room /web");
    world_add_agent(&w);
    play(&w, 2);
    NAMES(&w, "");
    finish(&w);
}

static void a_port_outside_the_range_is_not_just_called_taken(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve','requirePorts':true,'portDefinitions':[{'port':8081}]");
    play(&w, 35);
    SAYS(&w, "text",
         "/web is down, with 0 of 1 instances ready, since they find no room: its ports are "
         "taken, or outside the nodes' range.");
    finish(&w);
}

static void an_unhealthy_app_is_named(void **state)
{
    static const char *const checks[] = {HEALTH(0), HEALTH(2)}; // it is spared, or killed
    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        struct world w;
        begin(&w, 1, state);
        put_app(&w, "web", FORMAT(&w, "'cmd':'sick'%s", checks[i]));
        play(&w, 45);
        NAMES(&w, "app_down_unhealthy /web");
        put_app(&w, "web", "'cmd':'serve'");
        play(&w, 10);
        NAMES(&w, "");
        finish(&w);
    }
}

static void an_app_whose_agent_is_away_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve','unreachableStrategy':'disabled'");
    play(&w, 5);
    world_lose_agent(&w, 0);
    play(&w, 35);
    NAMES(&w, "app_down_agent_away /web");
    expect_json(&w, list(&w), "{'troubles':[{'values':['0','1','a0','a0']}]}");
    world_return_agent(&w, 0);
    play(&w, 1);
    NAMES(&w, "");
    finish(&w);
}

static void an_agent_that_the_master_does_not_know_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve','instances':2");
    play(&w, 5);
    w.agents[0].is_forgotten = true;
    restart(&w);
    play(&w, 10);
    NAMES(&w, "");
    play(&w, 10);
    NAMES(&w, "agent_forgotten a0");
    const struct marathon_request ann = {.rights = MARATHON_MEMBER, .user = "ann"};
    assert_string_equal(sum_up(&w, list_for(&w, &ann)), ""); // as at the master
    w.agents[0].is_forgotten = false;
    play(&w, 11);
    NAMES(&w, "");
    finish(&w);
}

static void a_closed_agent_with_a_volume_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    w.options.role = "eng";
    restart(&w);
    put_app(&w, "db",
            "'cmd':'serve','container':{'type':'MESOS','volumes':[{'containerPath':'d',"
            "'mode':'RW','persistent':{'size':10}}]}");
    play(&w, 5);
    w.agents[0].is_deactivated = true;
    world_end_task(&w, &w.tasks[0], TASK(KILLED));
    play(&w, 35);
    world_turn(&w, 100); // a long pause between two inspections
    NAMES(&w, "app_down_agent_closed /db");
    expect_json(&w, list(&w), "{'troubles':[{'values':['0','1','a0','a0']}]}");
    w.agents[0].is_deactivated = false;
    play(&w, 10);
    NAMES(&w, "");
    finish(&w);
}

static void begin_with_named_volume(struct world *w, void **state)
{
    begin(w, 1, state);
    w->options.role = "eng";
    restart(w);
    put_app(w, "db",
            "'cmd':'serve','container':{'volumes':[{'volume':'data','containerPath':'d',"
            "'size':10}]}");
    play(w, 10);
    NAMES(w, "");
}

static void a_closed_node_with_a_named_volume_is_named(void **state)
{
    struct world w;
    begin_with_named_volume(&w, state);
    w.agents[0].is_deactivated = true;
    world_end_task(&w, &w.tasks[0], TASK(KILLED));
    play(&w, 40);
    NAMES(&w, "app_down_agent_closed /db");
    SAYS(&w, "node", "a0");
    assert_non_null(strstr(json_tree_text(json_tree_get(list(&w), "troubles")->first, "remedy"),
                           "`mesos node resume a0`"));
    w.agents[0].is_deactivated = false;
    play(&w, 10);
    NAMES(&w, "");
    finish(&w);
}

static void an_app_whose_named_volume_is_away_has_that_node(void **state)
{
    struct world w;
    begin_with_named_volume(&w, state);
    world_lose_agent(&w, 0);
    play(&w, 40);
    NAMES(&w, "app_volume_away /db");
    SAYS(&w, "node", "a0");
    finish(&w);
}

static void a_failed_backup_has_the_node_of_its_volume(void **state)
{
    struct world w;
    begin_with_named_volume(&w, state);
    put_app(&w, "backup", "'cmd':'serve','labels':{'MESOS_PACKAGE_BACKUPS':'1'}");
    play(&w, 5);
    const char *body = "{\"app\":\"/backup\",\"problems\":[{\"volume\":\"data\",\"text\":\"x\"}]}";
    const struct marathon_request report = {"POST", "/v2/backups/task", .body = body,
                                            .size = strlen(body), .rights = MARATHON_ADMIN};
    marathon_answer_free(&w.answer);
    marathon_request(w.core, &report, &w.answer, w.now); // the API's description omits this route
    play(&w, 1);
    NAMES(&w, "volume_backup_failed data");
    SAYS(&w, "node", "a0");
    finish(&w);
}

static void a_working_agent_with_a_volume_is_not_called_away(void **state)
{
    struct world w;
    begin(&w, 1, state);
    w.options.role = "eng";
    restart(&w);
    put_app(&w, "db",
            "'cmd':'serve','container':{'type':'MESOS','volumes':[{'containerPath':'d',"
            "'mode':'RW','persistent':{'size':10}}]}");
    play(&w, 5);
    w.agents[0].is_offered = true; // to another framework
    world_end_task(&w, &w.tasks[0], TASK(KILLED));
    play(&w, 60);
    NAMES(&w, "app_down_no_room /db");
    finish(&w);
}

static void a_lost_volume_comes_before_the_last_crashes(void **state)
{
    struct world w;
    begin(&w, 2, state);
    w.options.role = "eng";
    restart(&w);
    put_app(&w, "db",
            "'cmd':'crash','constraints':[['hostname','IS','a0']],'container':{'type':'MESOS',"
            "'volumes':[{'containerPath':'d','mode':'RW','persistent':{'size':10}}]}");
    play(&w, 15);
    NAMES(&w, "app_down_crashes /db");
    world_lose_agent(&w, 0);
    if (!w.tasks[w.task_count - 1].is_over)
        world_end_task(&w, &w.tasks[w.task_count - 1], TASK(LOST));
    play(&w, 7);
    NAMES(&w, "app_down_agent_away /db");
    finish(&w);
}

static void a_reservation_that_was_given_up_is_no_cause(void **state)
{
    struct world w;
    begin(&w, 2, state);
    w.options.role = "eng";
    restart(&w);
    put_app(&w, "db",
            "'cmd':'serve','constraints':[['hostname','IS','a0']],'container':{'type':'MESOS',"
            "'volumes':[{'containerPath':'d','mode':'RW','persistent':{'size':10}}]}");
    play(&w, 5);
    world_lose_agent(&w, 0);
    world_end_task(&w, &w.tasks[0], TASK(LOST));
    play(&w, 40);
    assert_int_equal(
        world_ask(&w, "DELETE", FORMAT(&w, "/v2/apps/db/tasks/%s?wipe=true", w.tasks[0].id), NULL),
        200);
    play(&w, 60);
    NAMES(&w, "app_down_no_room /db");
    expect_json(&w, list(&w),
                "{'troubles':[{'values':['0','1','no agent with room meets its constraints']}]}");
    finish(&w);
}

static void a_slow_start_is_named_only_after_ten_minutes(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web",
            "'cmd':'sick','portDefinitions':[{}],'healthChecks':[{'path':'/up',"
            "'delaySeconds':16,'gracePeriodSeconds':3600}]");
    must_be_quiet = true;
    play(&w, 590);
    must_be_quiet = false;
    play(&w, 20);
    NAMES(&w, "app_down_not_ready /web");
    finish(&w);
}

static void an_app_that_has_served_is_down_after_half_a_minute(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "db",
            "'cmd':'serve','upgradeStrategy':{'minimumHealthCapacity':0,'maximumOverCapacity':0}");
    play(&w, 5);
    w.holds_tasks = true;
    put_app(&w, "db", "'env':{'NEW':'1'}");
    play(&w, 40);
    NAMES(&w, "app_down_not_ready /db");
    finish(&w);
}

static void a_slow_start_from_zero_is_no_outage(void **state)
{
    static const char app[] =
        "'cmd':'serve','instances':0,'portDefinitions':[{}],'healthChecks':[{'path':'/up',"
        "'intervalSeconds':2,'delaySeconds':2,'gracePeriodSeconds':600}],'upgradeStrategy':{"
        "'minimumHealthCapacity':0,'maximumOverCapacity':0},'env':{'NEW':'1'},"
        "'autoscale':{'app':'gauge','intervalSeconds':1,'minInstances':0,'maxInstances':1}";
    for (int fails = 0; fails <= 1; fails++) {
        struct world w;
        begin(&w, 1, state);
        w.probe_status = 200;
        w.probe_body = "0";
        put_app(&w, "gauge", "'cmd':'serve','portDefinitions':[{}]");
        put_app(&w, "web", app);
        play(&w, 10);
        is_slow = true;
        w.probe_body = "1";
        play(&w, 60);
        assert_int_equal(world_count(&w, "/web"), 1);
        NAMES(&w, "");
        if (fails) {
            exit_task(&w, world_task(&w, "/web", 0), 3);
        } else { // it comes to serve, and an update takes it down
            play(&w, 60);
            put_app(&w, "web", "'env':{'NEW':'2'}");
        }
        play(&w, 60);
        NAMES(&w, "app_down_not_ready /web");
        finish(&w);
    }
}

static void a_slow_rolling_update_is_no_trouble(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web",
            "'cmd':'serve','cpus':0.1,'instances':10,'portDefinitions':[{}],'healthChecks':[{'path'"
            ":'/up',"
            "'intervalSeconds':2,'delaySeconds':2,'gracePeriodSeconds':3600}],"
            "'upgradeStrategy':{'minimumHealthCapacity':0.9,'maximumOverCapacity':0}");
    play(&w, 10);
    must_be_quiet = is_slow = true;
    put_app(&w, "web", "'env':{'NEW':'1'}");
    play(&w, 700);
    assert_int_equal(inspection_figures(inspection)->instances_missing, 1); // it is under way
    finish(&w);
}

static void a_stuck_deployment_is_named_until_it_is_taken_back(void **state)
{
    static const char *const changes[][2] = {{"'cmd':'crash'", "crash"},
                                             {"'cpus':64", "find no room"},
                                             {"'cmd':'sick'", "fail their health checks"}};
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        struct world w;
        begin(&w, 2, state);
        put_app(
            &w, "web",
            "'cmd':'serve','cpus':1,'instances':2,'upgradeStrategy':{'minReadySeconds':3}" HEALTH(
                2));
        play(&w, 10);
        put_app(&w, "web", changes[i][0]);
        play(&w, 45);
        NAMES(&w, "deployment_stuck /web");
        SAYS(&w, "text",
             FORMAT(&w,
                    "The deployment of /web is stuck, since its new instances %s. The old ones "
                    "still serve.",
                    changes[i][1]));
        put_app(&w, "web", "'cmd':'serve','cpus':1");
        play(&w, 2);
        NAMES(&w, "");
        finish(&w);
    }
}

static void an_instance_that_does_not_end_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve'");
    play(&w, 5);
    w.ends_slowly = true;
    expect_answer(&w, "DELETE", "/v2/apps/web", "", 200, "");
    play(&w, 630);
    NAMES(&w, "deployment_not_ending /web");
    world_end_task(&w, &w.tasks[0], TASK(KILLED));
    play(&w, 1);
    NAMES(&w, "");
    finish(&w);
}

// ---- runs and rests ----

static void a_handler_of_errors_is_no_trouble_but_a_stranded_element_is(void **state)
{
    struct world w;
    begin(&w, 2, state);
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'work'}}", 201, "");
    submit(&w, "", ",'after':[{'run':1,'on':'failure'}],'ifImpossible':'wait'");
    play(&w, 20);
    assert_int_equal(inspection_figures(inspection)->elements_pending, 1);
    NAMES(&w, "");
    expect_answer(&w, "POST", "/v1/runs", "{'array':'1-2','run':{'cmd':'work'}}", 201, "");
    submit(&w, "", ",'array':'1-2','after':[{'run':3,'each':true}],'ifImpossible':'wait'");
    play(&w, 25);
    NAMES(&w, "run_dependency_failed 5");
    act(&w, "5", "cancel", "{}");
    play(&w, 1);
    NAMES(&w, "");
    finish(&w);
}

static void a_pipeline_is_no_trouble_while_its_parent_runs(void **state)
{
    struct world w;
    begin(&w, 2, state);
    expect_answer(&w, "POST", "/v1/runs", "{'array':'1-2','run':{'cmd':'serve'}}", 201, "");
    submit(&w, "", ",'array':'1-2','after':[{'run':1,'each':true}],'ifImpossible':'wait'");
    play(&w, 1);
    end(&w, 1, 1);
    must_be_quiet = true;
    play(&w, 25);
    must_be_quiet = false;
    end(&w, 2, 0);
    play(&w, 15);
    NAMES(&w, "run_dependency_failed 3");
    finish(&w);
}

static void a_held_array_is_not_walked(void **state)
{
    struct world w;
    begin(&w, 2, state);
    submit(&w, "", ",'array':'1-5000','hold':true");
    act(&w, "1", "cancel", "{}");
    for (size_t i = 0; i < 2; i++)
        submit(&w, "",
               ",'array':'1-5000','hold':true,'after':[{'run':1,'each':true,'on':'end'}],"
               "'ifImpossible':'wait'");
    play(&w, 12);
    NAMES(&w, "");
    assert_int_equal(slice_count, 1);
    finish(&w);
}

static void runs_that_can_never_start_are_named(void **state)
{
    struct world w;
    begin(&w, 2, state);
    int64_t end = w.now.wall / NS_PER_MS + 3600000;
    expect_answer(&w, "PUT", "/v1/queue/users/ann", "{'maxCpus':1}", 200, "");
    expect_answer(&w, "PUT", "/v1/queue/reservations/r",
                  FORMAT(&w, "{'start':%lld,'end':%lld,'hosts':['a1'],'users':['root']}",
                         (long long)end - 60000, (long long)end),
                  200, "");
    submit(&w, ",'cpus':64", "");
    submit(&w, ",'cpus':2,'user':'ann'", "");
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'crash'}}", 201, "");
    submit(&w, "", ",'after':[{'run':3}],'ifImpossible':'wait'");
    submit(&w, "", ",'reservation':'r'");
    play(&w, 15);
    expect_answer(&w, "DELETE", "/v1/queue/reservations/r", "", 204, "");
    play(&w, 12);
    assert_int_equal(json_tree_get(list(&w), "troubles")->count, 4);
    assert_int_equal(inspection_figures(inspection)->elements_pending, 4);
    assert_int_equal(inspection_figures(inspection)->elements_queued, 0);
    expect_answer(&w, "PUT", "/v1/queue/users/ann", "{'maxCpus':2}", 200, "");
    play(&w, 1);
    NAMES(&w, "run_never_fits 1, run_dependency_failed 4, run_reservation_over 5");
    SAYS(&w, "text",
         "Job 1 of root waits for agents that the cluster lacks now: it needs 64 CPUs on a node, "
         "and no node for it has more than 4.");
    world_add_agent_as(&w, "cpus:64;mem:4096", NULL);
    crash_after_s = 100000;
    act(&w, "3", "requeue", "{}");
    act(&w, "5", "cancel", "{}");
    play(&w, 10);
    NAMES(&w, "");
    finish(&w);
}

static void a_run_that_reaches_into_a_maintenance_window_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'x','maxCompletionTime':3600}}", 201, "");
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'x','maxCompletionTime':9000}}", 201, "");
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "");
    play(&w, 5);
    world_set_window(&w, 0, 7200, 600);
    play(&w, 5);
    NAMES(&w, "run_reaches_maintenance 2, run_reaches_maintenance 3");
    act(&w, "2", "cancel", "{}");
    play(&w, 5);
    NAMES(&w, "run_reaches_maintenance 3");
    world_set_window(&w, 0, 7 * 24 * 3600, 600); // a run without a limit counts as a day
    play(&w, 10);
    NAMES(&w, "");
    world_set_window(&w, 0, 600, 600);
    play(&w, 10);
    NAMES(&w, "run_reaches_maintenance 1, run_reaches_maintenance 3");
    world_set_window(&w, 0, 0, 0);
    play(&w, 10);
    NAMES(&w, "");
    finish(&w);
}

static void a_run_that_needs_a_deactivated_agent_is_named(void **state)
{
    struct world w;
    begin(&w, 0, state);
    world_add_agent_as(&w, "cpus:4;mem:4096", NULL);
    w.agents[0].is_deactivated = true;
    submit(&w, "", "");
    play(&w, 20);
    NAMES(&w, "run_never_fits 1");
    w.agents[0].is_deactivated = false;
    play(&w, 10);
    NAMES(&w, "");
    finish(&w);
}

static void a_rest_that_chance_explains_is_not_named(void **state)
{
    struct world w;
    begin(&w, 2, state);
    expect_answer(&w, "POST", "/v1/runs", "{'array':'1-100','run':{'cmd':'picky','cpus':4}}", 201,
                  "");
    play(&w, 30);
    expect_answer(&w, "GET", "/v2/rests", "", 200, "\"failures\":3");
    NAMES(&w, "");
    play(&w, 200);
    NAMES(&w, "agent_rests_from a0");
    finish(&w);
}

static void a_resting_agent_is_named_until_it_is_woken(void **state)
{
    struct world w;
    begin(&w, 2, state);
    expect_answer(&w, "POST", "/v1/runs", "{'array':'1-20','run':{'cmd':'picky','cpus':0.5}}", 201,
                  "");
    play(&w, 15);
    NAMES(&w, "agent_rests_from a0");
    SAYS(&w, "text", "Agent a0 is quarantined for /Run/1, whose tasks fail or cannot start there.");
    expect_answer(&w, "DELETE", "/v2/rests/a0", "", 204, "");
    NAMES(&w, "");
    finish(&w);
}

// ---- all of it ----

static void ordinary_work_raises_nothing(void **state)
{
    struct world w;
    begin(&w, 3, state);
    must_be_quiet = true;
    put_app(&w, "web", "'cmd':'serve','cpus':0.5,'instances':3" HEALTH(3));
    put_app(&w, "logs", "'cmd':'serve','cpus':0.1,'scheduler':'daemon'");
    put_app(&w, "off", "'cmd':'serve','instances':0");
    play(&w, 5);
    submit(&w, ",'cpus':2", ",'array':'1-300'"); // a long queue
    for (int round = 0; round < 3; round++) {
        put_app(&w, "web", FORMAT(&w, "'env':{'ROUND':'%d'}", round));
        play(&w, 30);
        exit_task(&w, world_task(&w, "/web", 0), 1);
        put_app(&w, "web", FORMAT(&w, "'instances':%d", 2 + round));
        play(&w, 20);
    }
    expect_answer(&w, "PUT", "/v2/drains/a2", "", 200, "");
    play(&w, 40);
    assert_true(inspection_figures(inspection)->elements_queued > 100);
    assert_true(inspection_figures(inspection)->longest_wait_ms > 60000);
    finish(&w);
}

static void a_inspection_goes_in_slices_while_work_changes(void **state)
{
    struct world w;
    begin(&w, 1, state);
    for (int i = 0; i < 300; i++)
        submit(&w, ",'cpus':64", "");
    play(&w, 12);
    const struct json_tree *all = list(&w);
    assert_true(slice_count > 2);
    assert_int_equal(json_tree_integer(json_tree_get(all, "counts"), "run_never_fits"), 300);
    inspection_begin(inspection);
    assert_false(inspection_go_on(inspection, w.now));
    for (int i = 1; i < 300; i++)
        act(&w, FORMAT(&w, "%d", i), "cancel", "{}");
    world_turn(&w, 2);
    assert_true(inspection_go_on(inspection, w.now));
    NAMES(&w, "run_never_fits 300");
    finish(&w);
}

static void a_member_gets_only_her_own(void **state)
{
    struct world w;
    open_cluster(&w, state);
    inspection = inspection_new(w.core);
    must_be_quiet = false;
    as(&w, "bob", "POST", "/v2/apps", "{'id':'/bobs','cmd':'HUSH','cpus':64}", 201, "");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/admins','cmd':'HUSH','cpus':64}", 201, "");
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':64}}", 201, "");
    play(&w, 35);
    const struct marathon_request ann = {.rights = MARATHON_MEMBER, .user = "ann"};
    assert_string_equal(sum_up(&w, list_for(&w, &ann)), "run_never_fits 1");
    assert_true(json_tree_is_true(list_for(&w, &ann), "hides_work"));
    assert_false(json_tree_has(list(&w), "hides_work"));
    NAMES(&w, "app_down_no_room /bobs, app_down_no_room /admins, run_never_fits 1");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/anns','cmd':'x','cpus':64}", 201, "");
    set_roster(&w, "viewer");
    play(&w, 12);
    assert_string_equal(sum_up(&w, list_for(&w, &ann)), "app_down_barred /anns, run_barred 1");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void stakes_tell_what_runs_there_and_elsewhere(void **state)
{
    struct world w;
    begin(&w, 2, state);
    put_app(&w, "web", "'cmd':'serve','instances':2,'constraints':[['hostname','UNIQUE']]");
    put_app(&w, "one", "'cmd':'serve','constraints':[['hostname','IS','a0']]");
    submit(&w,
           ",'placement':{'constraints':[{'attribute':'hostname','operator':'IS','value':'a0'}]}",
           "");
    play(&w, 2);
    expect_at(&w, "/v1/stakes?agent=a0",
              "{'agents':[{'id':'a0','jobs':1,'instances':3}],'apps':[{'id':'/web','instances':1,"
              "'readyElsewhere':1,'readyOn':['a1'],'hasVolumes':false},{'id':'/one',"
              "'readyElsewhere':0}]}");
    expect_at(&w, "/v1/stakes?agent=a1&agent=a0",
              "{'apps':[{'id':'/web','instances':2,'readyElsewhere':0},{'id':'/one'}]}");
    expect_at(&w, "/v1/stakes?agent=none", "{'agents':[{'jobs':0}],'apps':[]}");
    expect_answer(&w, "GET", "/v1/stakes", "", 400, "agent=ID");
    expect_answer(&w, "GET", "/v1/stakes/a0", "", 404, "");
    finish(&w);
}

static void stakes_trust_only_what_a_drain_would(void **state)
{
    struct world w;
    begin(&w, 2, state);
    put_app(&w, "web", "'cmd':'serve','instances':2,'constraints':[['hostname','UNIQUE']]");
    play(&w, 3);
    put_app(&w, "web",
            "'env':{'NEW':'1'},'upgradeStrategy':{'minReadySeconds':10,'minimumHealthCapacity':0}");
    play(&w, 3);
    expect_at(&w, "/v1/stakes?agent=a0", "{'apps':[{'readyElsewhere':0,'readyNeeded':1}]}");
    play(&w, 10);
    expect_at(&w, "/v1/stakes?agent=a0", "{'apps':[{'readyElsewhere':1}]}");
    expect_answer(&w, "PUT", "/v2/drains/a1", "", 200, "");
    expect_at(&w, "/v1/stakes?agent=a0", "{'apps':[{'readyElsewhere':0}]}");
    finish(&w);
}

// People paste them at night.
static void no_command_of_the_service_starts_or_ends_work(void **state)
{
    static const char *const harmless[] = {"mesos app logs {0}",
                                           "",
                                           "mesos app info {0}",
                                           "mesos app list",
                                           "mesos task list",
                                           "mesos framework list",
                                           "mesos job info job:{0}",
                                           "mesos job info run:{0}",
                                           "mesos job logs job:{0} {1}",
                                           "mesos agent rests",
                                           "mesos app versions {0}",
                                           "mesos node list",
                                           "mesos volume list",
                                           "mesos volume backups {0}",
                                           "mesos volume restore {0}", // of a lost volume; it asks
                                           "mesos ingress list",
                                           "mesos group status --marathon",
                                           "mesos group status --service={0}",
                                           "sudo systemctl start mesos-marathon"};
#define KIND(id, ...) TROUBLE_##id,
    static const enum trouble_kind kinds[] = {TROUBLE_KINDS_OF_SERVICE(KIND)};
#undef KIND
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        const struct trouble_row *row = trouble_row(kinds[i]);
        size_t at = 0;
        while (at < ARRAY_COUNT(harmless) && strcmp(row->command, harmless[at]) != 0)
            at++;
        if (at == ARRAY_COUNT(harmless))
            fail_msg("%s prints `%s`", row->name, row->command);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_loop_is_named_without_a_gap),
        cmocka_unit_test(a_crash_loop_ends_when_its_tasks_last),
        cmocka_unit_test(an_app_on_every_agent_that_crashes_is_named),
        cmocka_unit_test(an_app_above_its_users_limit_is_only_a_warning),
        cmocka_unit_test(an_app_without_room_is_named_until_an_agent_joins),
        cmocka_unit_test(a_port_outside_the_range_is_not_just_called_taken),
        cmocka_unit_test(an_unhealthy_app_is_named),
        cmocka_unit_test(an_app_whose_agent_is_away_is_named),
        cmocka_unit_test(an_agent_that_the_master_does_not_know_is_named),
        cmocka_unit_test(a_closed_agent_with_a_volume_is_named),
        cmocka_unit_test(a_closed_node_with_a_named_volume_is_named),
        cmocka_unit_test(an_app_whose_named_volume_is_away_has_that_node),
        cmocka_unit_test(a_failed_backup_has_the_node_of_its_volume),
        cmocka_unit_test(a_working_agent_with_a_volume_is_not_called_away),
        cmocka_unit_test(a_lost_volume_comes_before_the_last_crashes),
        cmocka_unit_test(a_reservation_that_was_given_up_is_no_cause),
        cmocka_unit_test(a_slow_start_is_named_only_after_ten_minutes),
        cmocka_unit_test(a_stuck_deployment_is_named_until_it_is_taken_back),
        cmocka_unit_test(an_instance_that_does_not_end_is_named),
        cmocka_unit_test(runs_that_can_never_start_are_named),
        cmocka_unit_test(a_run_that_needs_a_deactivated_agent_is_named),
        cmocka_unit_test(a_rest_that_chance_explains_is_not_named),
        cmocka_unit_test(a_resting_agent_is_named_until_it_is_woken),
        cmocka_unit_test(ordinary_work_raises_nothing),
        cmocka_unit_test(a_inspection_goes_in_slices_while_work_changes),
        cmocka_unit_test(a_member_gets_only_her_own),
        cmocka_unit_test(stakes_tell_what_runs_there_and_elsewhere),
        cmocka_unit_test(an_app_that_has_served_is_down_after_half_a_minute),
        cmocka_unit_test(a_slow_start_from_zero_is_no_outage),
        cmocka_unit_test(a_slow_rolling_update_is_no_trouble),
        cmocka_unit_test(a_handler_of_errors_is_no_trouble_but_a_stranded_element_is),
        cmocka_unit_test(a_pipeline_is_no_trouble_while_its_parent_runs),
        cmocka_unit_test(a_held_array_is_not_walked),
        cmocka_unit_test(a_run_that_reaches_into_a_maintenance_window_is_named),
        cmocka_unit_test(stakes_trust_only_what_a_drain_would),
        cmocka_unit_test(no_command_of_the_service_starts_or_ends_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
