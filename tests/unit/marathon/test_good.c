// SPDX-License-Identifier: Apache-2.0
//
// The last good definition serves until a new one is ready. A task whose command begins with "bad"
// fails at once.

#include "marathon/inspection.h"
#include "member_stories.h"
#include "model/id_range.h"

#define STRATEGY(members) ",'upgradeStrategy':{" members "}"
#define VOLUME(members) ",'container':{'volumes':[{'containerPath':'d'," members "}]}"
#define STOPS_FIRST STRATEGY("'minimumHealthCapacity':0,'maximumOverCapacity':0")
#define PERSISTENT ",'instances':3" VOLUME("'persistent':{'size':1}")
#define STACK ",'labels':{'MESOS_STACK':'s'}"
#define IMAGE(name) ",'container':{'runtime':'oci','docker':{'image':'" name "'}}"
#define DIGEST "sha256:0123456789012345678901234567890123456789012345678901234567890123"

static void begin(struct world *w, size_t agents, const char *resources)
{
    world_open_as(w, agents, "services", resources);
    w->is_exact = true;
    w->options.trial_ns = 3 * NS_PER_S;
    for (size_t i = 0; i < agents; i++)
        w->agents[i].attributes = OCI_ATTRIBUTE ":true";
    world_crash(w);
}

static void begin_with_room(struct world *w)
{
    begin(w, 3, "cpus:8;mem:4096;disk:9000;ports:[31000-31099]");
}

static bool runs(const struct world *w, const struct world_task *task, const char *command)
{
    return !task->is_over && !task->is_killed && !w->agents[task->agent].is_away &&
           text_starts_with(task->info->command->value, command);
}

static size_t count(const struct world *w, const char *command)
{
    size_t found = 0;
    for (size_t i = 0; i < w->task_count; i++)
        found += runs(w, &w->tasks[i], command);
    return found;
}

static void end_all(struct world *w, const char *command, Mesos__V1__TaskState state)
{
    for (size_t i = 0; i < w->task_count; i++)
        if (runs(w, &w->tasks[i], command))
            world_end_task(w, &w->tasks[i], state);
}

static void play(struct world *w, unsigned seconds)
{
    for (unsigned turn = 0; turn < 2 * seconds; turn++) {
        world_turn(w, 5);
        end_all(w, "bad", TASK(FAILED));
    }
}

static void put(struct world *w, const char *path, const char *body)
{
    int status = world_ask(w, "PUT", FORMAT(w, "%s?force=true", path), requote(w, body));
    if (status != 200 && status != 201)
        fail_msg("%s: %s", body, w->answer.body.data);
    world_store(w);
}

// `members` is NULL for a pod.
static void deploy(struct world *w, const char *command, const char *members)
{
    if (members != NULL)
        put(w, "/v2/apps/web", FORMAT(w, "{'cmd':'%s'%s}", command, members));
    else
        put(w, "/v2/pods/web",
            FORMAT(w,
                   "{'id':'/web','containers':[{'name':'c','exec':{'command':{'shell':'%s'}},"
                   "'resources':{'cpus':0.1,'mem':32}}]}",
                   command));
}

static void delete_deployment(struct world *w, const char *query)
{
    const char *id = json_tree_text(world_get(w, "/v2/deployments")->first, "id");
    assert_in_range(world_ask(w, "DELETE", FORMAT(w, "/v2/deployments/%s%s", id, query), NULL), 200,
                    202);
    world_store(w);
}

static void lose_good_node(struct world *w)
{
    const struct world_task *task = w->tasks;
    while (!runs(w, task, "good"))
        task++;
    world_lose_agent(w, task->agent);
}

static const char *show_troubles(struct world *w)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct inspection *inspection = inspection_new(w->core);
    inspection_begin(inspection);
    while (!inspection_go_on(inspection, w->now))
        continue;
    inspection_put_json(inspection, &(struct marathon_request){0}, 0, &text);
    inspection_free(inspection);
    return arena_strdup(w->arena, text.data);
}

// Makes the app's record that of release 0.6.0, which had no former definition in the last part.
static void forget_former(struct world *w)
{
    MAP_FOREACH (&w->stored, entry) {
        char *at = strstr(entry->value, ",\"former\":");
        if (text_starts_with(entry->key, "app/") && at != NULL) {
            char *kept = strstr(at, ",\"kept\":");
            strcpy(strstr(at, "\"steps\":[{") != NULL ? kept : at, "}");
        }
    }
}

// ---- each shape in each mishap ----

enum mishap { CRASH, REBOOT, LOST_NODE, FAILOVER, UPGRADE, SECOND, SECOND_UNDONE, STOP, MISHAPS };

static const struct service {
    const char *members;
    size_t all, kept; // instances: in all, and what the strategy keeps during the update
    bool is_bound;    // to its nodes
} shapes[] = {
    {"", 1, 1, false},
    {NULL, 1, 1, false},
    {",'instances':3", 3, 3, false},
    {",'instances':2" STRATEGY("'maximumOverCapacity':0"), 2, 2, false},
    {",'instances':4" STRATEGY("'minimumHealthCapacity':0.5"), 4, 2, false},
    {",'instances':3" STRATEGY("'steps':[{'instances':1,'waitSeconds':1}]"), 3, 3, false},
    {",'instances':2,'constraints':[['hostname','UNIQUE']]", 2, 2, false},
    {",'instances':3,'sticky':{'waitSeconds':1}", 3, 2, false},
    {",'restartPolicy':{'condition':'onFailure'}" STACK, 1, 1, false},
    {",'scheduler':'daemon'", 3, 2, true},
    {PERSISTENT, 3, 2, true},
    {VOLUME("'volume':'v'") STRATEGY("'minimumHealthCapacity':1,'maximumOverCapacity':1"), 1, 1,
     true},
};

static void cause(struct world *w, const struct service *shape, enum mishap mishap)
{
    if (mishap == SECOND || mishap == SECOND_UNDONE)
        deploy(w, "bad too", shape->members);
    if (mishap == SECOND_UNDONE)
        delete_deployment(w, "");
    if (mishap == STOP)
        delete_deployment(w, "?force=true");
    if (mishap == UPGRADE) {
        world_store(w);
        forget_former(w);
        world_crash(w);
    }
    play(w, 10);
    if (mishap == LOST_NODE && !shape->is_bound)
        lose_good_node(w);
    else
        end_all(w, "good", mishap == REBOOT ? TASK(GONE) : TASK(FAILED));
    if (mishap == FAILOVER) {
        world_store(w);
        world_crash(w);
    }
}

static void test_the_good_definition_comes_back(void **state)
{
    (void)state;
    for (size_t row = 0; row < ARRAY_COUNT(shapes) * MISHAPS; row++) {
        const struct service *shape = &shapes[row / MISHAPS];
        enum mishap mishap = (enum mishap)(row % MISHAPS);
        struct world world, *w = &world;
        begin_with_room(w);
        deploy(w, "good", shape->members);
        play(w, 10);
        deploy(w, "bad", shape->members);
        play(w, mishap == CRASH ? 600 : 10); // the back-off grows beyond a minute
        cause(w, shape, mishap);
        play(w, 10);
        size_t wanted = mishap == STOP ? shape->all : shape->kept, good = count(w, "good");
        size_t launched = w->task_count;
        play(w, 20);
        for (size_t i = launched; i < w->task_count; i++)
            good -= runs(w, &w->tasks[i], "good"); // they must stay, too
        if (good != wanted)
            fail_msg("%s, mishap %d: %zu good instances, not %zu", shape->members, mishap, good,
                     wanted);
        deploy(w, "fixed", shape->members);
        play(w, 60);
        end_all(w, "fixed", TASK(FAILED));
        play(w, 10);
        if (count(w, "fixed") != shape->all || count(w, "good") > 0)
            fail_msg("%s, mishap %d: the fix has not replaced all", shape->members, mishap);
        world_close(w);
    }
}

// ---- single rules ----

static void test_no_volume_goes_back_during_an_update(void **state)
{
    (void)state;
    struct world world, *w = &world;
    begin_with_room(w);
    deploy(w, "good", PERSISTENT);
    play(w, 10);
    deploy(w, "bad", PERSISTENT);
    play(w, 10);
    unsigned updated = w->tasks[3].agent;
    for (int i = 0; i < 6; i++) {
        end_all(w, "good", TASK(FAILED));
        world_store(w);
        if (i % 2 == 0)
            world_crash(w);
        play(w, 30);
        assert_int_equal(count(w, "good"), 2);
    }
    for (size_t i = 3; i < w->task_count; i++)
        assert_int_equal(text_is_equal(w->tasks[i].info->command->value, "bad"),
                         w->tasks[i].agent == updated);
    world_close(w);
}

static void test_a_service_that_waits_for_a_step_outlives_its_node(void **state)
{
    (void)state;
    static const char stack[] = "{'apps':[{'id':'step','cmd':'%s','runOnce':{}" STACK "},{'id':"
                                "'web','cmd':'%s','dependencies':['step']" STACK "}]}";
    struct world world, *w = &world;
    begin_with_room(w);
    put(w, "/v2/groups/s", FORMAT(w, stack, "step", "good"));
    play(w, 5);
    end_all(w, "step", TASK(FINISHED));
    play(w, 10);
    put(w, "/v2/groups/s", FORMAT(w, stack, "bad", "ahead"));
    play(w, 10);
    lose_good_node(w);
    play(w, 10);
    assert_int_equal(count(w, "good"), 1);
    delete_deployment(w, "?force=true");
    end_all(w, "good", TASK(FAILED));
    play(w, 10);
    assert_int_equal(count(w, "good"), 1);
    assert_int_equal(count(w, "ahead"), 0);
    world_close(w);
}

static void test_a_missing_image_takes_no_instance_that_crashes(void **state)
{
    (void)state;
    struct world world, *w = &world;
    begin_with_room(w);
    deploy(w, "good",
           IMAGE("a@" DIGEST) STACK STRATEGY("'maximumOverCapacity':0,"
                                             "'minimumHealthCapacity':0.5"));
    play(w, 10);
    deploy(w, "next", IMAGE("missing"));
    for (int turn = 0; turn < 200; turn++) {
        world_turn(w, 1);
        end_all(w, "true", TASK(FAILED)); // the pull
        if (turn == 50)
            end_all(w, "good", TASK(FAILED));
    }
    assert_int_equal(count(w, "good"), 1);
    assert_int_equal(count(w, "next"), 0);
    world_close(w);
}

static void test_a_stop_brings_back_an_instance_that_has_ended_first(void **state)
{
    (void)state;
    struct world world, *w = &world;
    begin_with_room(w);
    deploy(w, "good", STOPS_FIRST);
    play(w, 10);
    deploy(w, "bad", "");
    play(w, 1);
    assert_int_equal(count(w, "good"), 0);
    delete_deployment(w, "?force=true");
    play(w, 10);
    assert_int_equal(count(w, "good"), 1);
    world_close(w);
}

// Returns for how many of the seconds all instances were good ones.
static unsigned count_good_seconds(struct world *w, unsigned seconds, size_t all)
{
    unsigned good = 0;
    for (unsigned i = 0; i < seconds; i++) {
        play(w, 1);
        good += count(w, "good") == all;
        assert_in_range(world_count(w, NULL), 0, all);
    }
    return good;
}

static void test_the_good_definition_serves_between_the_tries_of_a_stop_first_update(void **state)
{
    (void)state;
    static const struct row {
        const char *members;
        size_t all;
    } rows[] = {
        {STOPS_FIRST, 1},
        {STACK STRATEGY("'minimumHealthCapacity':0.5,'maximumOverCapacity':0,'awaitHealth':false"),
         1},
        {",'restartPolicy':{'condition':'onFailure'}" STACK STOPS_FIRST, 1},
        {",'sticky':{'waitSeconds':1}", 1},
        {",'requirePorts':true,'portDefinitions':[{'port':31005}]" STOPS_FIRST, 1},
        {",'instances':3" STOPS_FIRST, 3},
    };
    for (const struct row *row = rows; row < rows + ARRAY_COUNT(rows); row++) {
        struct world world, *w = &world;
        begin_with_room(w);
        deploy(w, "good", row->members);
        play(w, 10);
        deploy(w, "bad", row->members);
        play(w, 10);
        assert_int_equal(count(w, "good"), row->all);
        assert_in_range(count_good_seconds(w, 700, row->all), 680, 700);
        assert_non_null(strstr(show_troubles(w), "its new instances crash"));
        end_all(w, "good", TASK(FAILED));
        play(w, 5);
        assert_int_equal(count(w, "good"), row->all);
        world_store(w);
        world_crash(w);
        assert_in_range(count_good_seconds(w, 100, row->all), 80, 100);
        assert_int_equal(world_get(w, "/v2/deployments")->count, 1);
        world_pass(w, 120); // what the release lacked is there now, so it fails no more
        assert_int_equal(count(w, "bad"), row->all);
        assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
        world_close(w);
    }
}

static void test_no_old_program_gets_data_that_a_newer_one_has_had(void **state)
{
    (void)state;
    static const char *const rows[] = {VOLUME("'volume':'v'"), VOLUME("'persistent':{'size':1}"),
                                       VOLUME("'hostPath':'/srv','mode':'RW'") STOPS_FIRST};
    for (size_t row = 0; row < 2 * ARRAY_COUNT(rows); row++) {
        struct world world, *w = &world;
        bool has_begun = row % 2 == 1;
        begin_with_room(w);
        deploy(w, "good", rows[row / 2]);
        play(w, 10);
        if (has_begun) {
            deploy(w, "bad", rows[row / 2]);
            play(w, 20);
            assert_int_equal(count(w, "good"), 0);
        }
        deploy(w, "typo", rows[row / 2]);
        for (int turn = 0; turn < 1000; turn++) {
            w->holds_tasks = count(w, "good") == 0;
            world_turn(w, 1);
            for (struct world_task *task = w->tasks; task < w->tasks + w->task_count; task++)
                if (runs(w, task, "typo"))
                    task->reason = REASON(CONTAINER_LAUNCH_FAILED);
            end_all(w, "typo", TASK(FAILED));
        }
        assert_int_equal(count(w, "good"), !has_begun);
        world_get(w, "/v2/apps/web");
        assert_int_equal(strstr(w->answer.body.data, "may have changed its data") != NULL,
                         has_begun);
        world_close(w);
    }
}

static void test_a_stop_gives_no_old_program_such_data(void **state)
{
    (void)state;
    struct world world, *w = &world;
    begin_with_room(w);
    deploy(w, "good", VOLUME("'volume':'v'"));
    play(w, 10);
    deploy(w, "bad", VOLUME("'volume':'v'"));
    play(w, 20);
    delete_deployment(w, "?force=true");
    play(w, 100);
    assert_int_equal(count(w, "good"), 0);
    deploy(w, "fixed", VOLUME("'volume':'v'"));
    play(w, 20);
    assert_int_equal(count(w, "fixed"), 1);
    world_close(w);
}

static void test_a_new_user_keeps_the_good_definition_unless_she_is_a_member(void **state)
{
    (void)state;
    for (int is_member = 0; is_member < 2; is_member++) {
        struct world world, *w = &world;
        begin_with_room(w);
        set_roster(w, "member");
        w->options.roster = roster;
        world_crash(w);
        w->login = "zoe";
        deploy(w, "good", ",'user':'root'");
        play(w, 10);
        deploy(w, "bad", is_member ? ",'user':'ann'" : ",'user':'nobody'");
        play(w, 10);
        end_all(w, "good", TASK(FAILED));
        play(w, 10);
        assert_int_equal(count(w, "good"), !is_member);
        for (size_t i = 0; i < w->task_count; i++)
            assert_int_equal(text_is_equal(w->tasks[i].info->command->user, "root"),
                             text_is_equal(w->tasks[i].info->command->value, "good"));
        close_cluster(w);
    }
}

static void test_a_stopped_release_that_gets_ready_is_good(void **state)
{
    (void)state;
    struct world world, *w = &world;
    begin_with_room(w);
    deploy(w, "good", ",'instances':4" STRATEGY("'minimumHealthCapacity':0.5"));
    play(w, 10);
    deploy(w, "next", "");
    play(w, 1);
    delete_deployment(w, "?force=true");
    play(w, 10);
    end_all(w, "good", TASK(FAILED));
    play(w, 10);
    assert_int_equal(count(w, "next"), 4);
    world_close(w);
}

// The only node has room for one instance, and the old program runs at the moment of the change.
static void test_a_crash_loop_does_not_keep_its_fix_out(void **state)
{
    (void)state;
    struct world world, *w = &world;
    begin(w, 1, "cpus:1;mem:4096;ports:[31000-31099]");
    deploy(w, "bad", "");
    world_turn(w, 10);
    deploy(w, "fixed", "");
    play(w, 20);
    assert_int_equal(count(w, "fixed"), 1);
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    world_close(w);
}

static void test_an_old_program_need_not_pass_the_new_readiness_check(void **state)
{
    (void)state;
    struct world world, *w = &world;
    begin_with_room(w);
    deploy(w, "good", "");
    play(w, 10);
    w->probe_status = 404;
    deploy(w, "bad", ",'readinessChecks':[{'portName':'default'}]");
    play(w, 10);
    end_all(w, "good", TASK(FAILED));
    play(w, 10);
    assert_int_equal(count(w, "good"), 1);
    world_get(w, "/v2/deployments");
    assert_null(strstr(w->answer.body.data, "\"ready\":false"));
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_good_definition_comes_back),
        cmocka_unit_test(test_no_volume_goes_back_during_an_update),
        cmocka_unit_test(test_a_service_that_waits_for_a_step_outlives_its_node),
        cmocka_unit_test(test_a_missing_image_takes_no_instance_that_crashes),
        cmocka_unit_test(test_a_stop_brings_back_an_instance_that_has_ended_first),
        cmocka_unit_test(test_the_good_definition_serves_between_the_tries_of_a_stop_first_update),
        cmocka_unit_test(test_no_old_program_gets_data_that_a_newer_one_has_had),
        cmocka_unit_test(test_a_stop_gives_no_old_program_such_data),
        cmocka_unit_test(test_a_new_user_keeps_the_good_definition_unless_she_is_a_member),
        cmocka_unit_test(test_a_stopped_release_that_gets_ready_is_good),
        cmocka_unit_test(test_a_crash_loop_does_not_keep_its_fix_out),
        cmocka_unit_test(test_an_old_program_need_not_pass_the_new_readiness_check),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
