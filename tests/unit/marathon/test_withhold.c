// SPDX-License-Identifier: Apache-2.0
//
// Pending jobs leave the room that apps need. Agents have 4 cpus.

#include "volume_agents.h"

static void add_backlog(struct cluster *c)
{
    send(c, "POST", "/v1/runs", "{'array':'1-99','run':{'cmd':'x','cpus':1,'user':'bob'}}", 201,
         "");
    pass(c, 20);
}

static void add_app(struct cluster *c, const char *id, const char *more)
{
    send(c, "POST", "/v2/apps", FORMAT(&c->w, "{'id':'%s','cmd':'x','user':'ann',%s}", id, more),
         201, "");
    pass(c, 20);
}

static bool is_job(const struct world_task *task)
{
    return !task->is_over && text_is_equal(task->info->command->user, "bob");
}

static size_t count_jobs(const struct world *w)
{
    size_t count = 0;
    for (size_t i = 0; i < w->task_count; i++)
        count += is_job(&w->tasks[i]);
    return count;
}

static void end_job(struct cluster *c, unsigned agent)
{
    struct world_task *task = c->w.tasks;
    while (!is_job(task) || task->agent != agent)
        task++;
    world_end_task(&c->w, task, TASK(FINISHED));
    pass(c, 10);
}

// The master offers the task's room for a second before it tells of its end.
static void end_untold(struct cluster *c, struct world_task *task)
{
    AUTO_RESOURCES struct resources *used = NULL;
    assert_int_equal(
        resources_from_proto(task->info->resources, task->info->n_resources, &used, NULL), 0);
    resources_add(c->w.agents[task->agent].left, used);
    task->is_over = true;
    world_use(&c->w, task->agent, "mem:1", false); // a change, so that the agent is offered
    world_use(&c->w, task->agent, "mem:1", true);
    pass(c, 10);
    world_send_state(&c->w, task, TASK(FAILED));
}

static void an_app_keeps_its_room_in_a_back_off(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_app(&c, "/web", "'cpus':1,'backoffSeconds':10");
    add_backlog(&c);
    world_end_task(w, world_task(w, "/web", 0), TASK(FAILED));
    for (unsigned agent = 0; agent < 3; agent++)
        end_job(&c, agent);
    assert_int_equal(count_jobs(w), 11);
    pass(&c, 100);
    assert_int_equal(world_count(w, "/web"), 1);
    finish(&c);
}

static void a_daemon_keeps_room_that_is_offered_before_its_end(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_app(&c, "/proxy", "'cpus':1,'scheduler':'daemon'");
    add_backlog(&c);
    assert_int_equal(count_jobs(w), 9);
    end_untold(&c, world_task(w, "/proxy", 0));
    pass(&c, 50);
    assert_int_equal(world_count(w, "/proxy"), 3);
    finish(&c);
}

static void a_returning_node_keeps_room_beside_a_volume(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    world_lose_agent(w, 1);
    add_backlog(&c);
    pass(&c, 60);
    w->agents[1].is_away = false;
    w->agents[1].is_disconnected = true; // by the master's list, which lags
    end_untold(&c, world_task(w, "/db", 0));
    pass(&c, 60);
    w->agents[1].is_disconnected = false;
    pass(&c, 100);
    expect_db(&c, 1, 2);
    assert_int_equal(count_jobs(w), 11);
    finish(&c);
}

static void an_app_collects_the_room_of_small_jobs(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_backlog(&c);
    add_app(&c, "/web", "'cpus':3");
    pass(&c, 60);
    end_job(&c, 0);
    end_job(&c, 0); // the other jobs there never end
    end_job(&c, 2);
    end_job(&c, 2);
    assert_int_equal(count_jobs(w), 8);
    send(&c, "GET", "/v2/queue", "", 200, "batch jobs hold");
    end_job(&c, 2);
    assert_int_equal(world_count(w, "/web"), 1);
    pass(&c, 60);
    assert_int_equal(count_jobs(w), 9);
    for (size_t i = 0; i < w->task_count; i++)
        assert_false(w->tasks[i].is_killed);
    finish(&c);
}

static void an_app_that_cannot_run_blocks_nothing(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_backlog(&c);
    add_app(&c, "/large", "'cpus':5");
    add_app(&c, "/far", "'cpus':2,'constraints':[['hostname','IS','other']]");
    add_app(&c, "/port", "'cpus':2,'requirePorts':true,'portDefinitions':[{'port':80}]");
    end_job(&c, 0);
    assert_int_equal(count_jobs(w), 12);
    add_app(&c, "/limited", "'cpus':2");
    end_job(&c, 0);
    assert_int_equal(count_jobs(w), 11);
    send(&c, "PUT", "/v1/queue/users/ann", "{'maxCpus':1}", 200, "");
    pass(&c, 60);
    assert_int_equal(count_jobs(w), 12);
    finish(&c);
}

static void a_crashing_app_keeps_the_room_of_one_instance(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_app(&c, "/typo", "'cpus':1,'instances':12,'backoffSeconds':300");
    add_backlog(&c);
    for (size_t i = 0; i < 12; i++)
        world_end_task(w, &w->tasks[i], TASK(FAILED));
    pass(&c, 700);
    assert_int_equal(count_jobs(w), 11);
    finish(&c);
}

static void an_app_behind_endless_jobs_keeps_one_node(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_backlog(&c);
    add_app(&c, "/large", "'cpus':4");
    for (unsigned agent = 0; agent < 3; agent++)
        end_job(&c, agent);
    assert_int_equal(count_jobs(w), 9);
    pass(&c, 6100);
    assert_int_equal(count_jobs(w), 11);
    finish(&c);
}

static void a_new_app_leaves_the_room_of_a_crashed_instance(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_app(&c, "/db", "'cpus':1,'backoffSeconds':10");
    add_backlog(&c);
    add_app(&c, "/new", "'cpus':1");
    end_untold(&c, world_task(w, "/db", 0));
    pass(&c, 200);
    assert_int_equal(world_count(w, "/db"), 1);
    assert_int_equal(world_count(w, "/new"), 0);
    end_job(&c, 0);
    assert_int_equal(world_count(w, "/new"), 1);
    finish(&c);
}

static void a_new_app_leaves_the_room_of_a_restart(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    add_backlog(&c);
    add_app(&c, "/new", "'cpus':1");
    send(&c, "POST", "/v2/apps/db/restart", "", 200, "");
    pass(&c, 200);
    assert_true(w->tasks[0].is_over);
    assert_int_equal(world_count(w, "/db"), 1);
    assert_int_equal(world_count(w, "/new"), 0);
    finish(&c);
}

static void a_smaller_new_app_leaves_the_room_of_a_crashed_instance(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_app(&c, "/db", "'cpus':4,'backoffSeconds':10");
    add_backlog(&c);
    add_app(&c, "/new", "'cpus':1");
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    pass(&c, 200);
    assert_int_equal(world_count(w, "/db"), 1);
    assert_int_equal(count_jobs(w), 8);
    finish(&c);
}

static void an_old_daemon_keeps_its_room_on_all_nodes(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_app(&c, "/proxy", "'cpus':1,'scheduler':'daemon','backoffSeconds':5");
    add_backlog(&c);
    pass(&c, 700);
    for (size_t i = 0; i < 3; i++)
        world_end_task(w, &w->tasks[i], TASK(FAILED));
    pass(&c, 200);
    assert_int_equal(world_count(w, "/proxy"), 3);
    finish(&c);
}

static void many_instances_behind_endless_jobs_keep_one_node(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_backlog(&c);
    add_app(&c, "/large", "'cpus':4,'instances':3");
    for (unsigned agent = 0; agent < 3; agent++)
        end_job(&c, agent);
    pass(&c, 6100);
    assert_int_equal(count_jobs(w), 11);
    finish(&c);
}

static struct world_task *find_running(struct world *w, unsigned agent)
{
    for (size_t i = 0; i < w->task_count; i++)
        if (!w->tasks[i].is_over && w->tasks[i].agent == agent)
            return &w->tasks[i];
    return NULL;
}

static void a_quarantined_node_is_no_room(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    add_app(&c, "/web", "'cpus':1,'instances':3,'backoffSeconds':10,'backoffFactor':1");
    send(&c, "POST", "/v1/runs",
         "{'array':'1-99','run':{'cmd':'x','cpus':1,'user':'bob','placement':{'constraints':["
         "{'attribute':'@hostname','operator':'UNLIKE','value':'a0'}]}}}",
         201, "");
    pass(&c, 20);
    for (size_t i = 0; i < 12; i++) {
        for (size_t turn = 0; turn < 200 && find_running(w, 0) == NULL; turn++)
            pass(&c, 1);
        assert_non_null(find_running(w, 0));
        world_end_task(w, find_running(w, 0), TASK(FAILED));
        pass(&c, 10);
    }
    send(&c, "GET", "/v2/rests", "", 200, "/web");
    end_job(&c, 2);
    pass(&c, 200);
    assert_int_equal(world_count(w, "/web"), 3);
    assert_null(find_running(w, 0));
    finish(&c);
}

// The app's node has free room, which the job may not take.
static void a_job_preempts_beside_withheld_room(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    send(&c, "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':2,'user':'eve'}}", 201, "");
    pass(&c, 20);
    send(&c, "POST", "/v1/runs",
         "{'array':'1-2','qos':'scavenger','run':{'cmd':'x','cpus':4,'user':'sam'}}", 201, "");
    pass(&c, 20);
    add_app(&c, "/web",
            FORMAT(w, "'cpus':3,'constraints':[['hostname','IS','a%u']]", w->tasks[0].agent));
    send(&c, "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':2,'user':'bob'}}", 201, "");
    pass(&c, 100);
    assert_int_equal(count_jobs(w), 1);
    assert_true(w->tasks[1].is_killed || w->tasks[2].is_killed);
    finish(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_app_keeps_its_room_in_a_back_off),
        cmocka_unit_test(a_daemon_keeps_room_that_is_offered_before_its_end),
        cmocka_unit_test(a_returning_node_keeps_room_beside_a_volume),
        cmocka_unit_test(an_app_collects_the_room_of_small_jobs),
        cmocka_unit_test(an_app_that_cannot_run_blocks_nothing),
        cmocka_unit_test(a_crashing_app_keeps_the_room_of_one_instance),
        cmocka_unit_test(an_app_behind_endless_jobs_keeps_one_node),
        cmocka_unit_test(a_new_app_leaves_the_room_of_a_crashed_instance),
        cmocka_unit_test(a_new_app_leaves_the_room_of_a_restart),
        cmocka_unit_test(a_smaller_new_app_leaves_the_room_of_a_crashed_instance),
        cmocka_unit_test(an_old_daemon_keeps_its_room_on_all_nodes),
        cmocka_unit_test(many_instances_behind_endless_jobs_keep_one_node),
        cmocka_unit_test(a_quarantined_node_is_no_room),
        cmocka_unit_test(a_job_preempts_beside_withheld_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
