// SPDX-License-Identifier: Apache-2.0
//
// Named volumes, and the same requests for apps' own volumes.

#include "model/id_range.h"
#include "volume_agents.h"

static void test_a_volume_outlives_its_app(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    send(&c, "GET", "/v2/volumes/data", "", 200, "\"usedBy\":[\"/db\"]");
    send(&c, "DELETE", "/v2/volumes/data", "", 409, "'/db' mounts");
    send(&c, "PUT", "/v2/apps/db", "{'mem':2000,'cpus':2}", 200, "");
    pass(&c, 20);
    expect_db(&c, 1, 2);
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 20);
    restart(&c);
    send(&c, "POST", "/v2/apps", DB, 201, "");
    pass(&c, 20);
    expect_db(&c, 1, 3);
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 20);
    send(&c, "DELETE", "/v2/volumes/data", "", 204, "");
    restart(&c);
    pass(&c, 200);
    assert_string_equal(list(&c), "");
    assert_true(world_is_free(w));
    assert_null(strstr(show_state(w), "volume-copy"));
    assert_false(w->wants_offers);
    finish(&c);
}

// After a reboot, the node's offer may come while the master's last list calls it disconnected.
static void test_an_app_starts_when_its_volumes_node_is_connected_again(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    send(&c, "PUT", "/v2/apps/db", "{'instances':0}", 200, "");
    w->agents[1].is_disconnected = true;
    pass(&c, 100);
    send(&c, "PUT", "/v2/apps/db", "{'instances':1}", 200, "");
    pass(&c, 100);
    assert_int_equal(world_count(w, "/db"), 0);
    w->agents[1].is_disconnected = false;
    pass(&c, 100);
    expect_db(&c, 1, 2);
    finish(&c);
}

static void test_the_first_task_creates_a_volume_where_it_fits(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    world_use(w, 0, "cpus:3.5", false);
    world_use(w, 1, "disk:850", false);
    send(&c, "POST", "/v2/apps",
         APP("/db", "", MOUNT("data") ",{'volume':'more','containerPath':'m','size':100}"), 201,
         "is created empty");
    pass(&c, 30);
    assert_string_equal(list(&c), "data a2 100 ready, more a2 100 ready");
    expect_db(&c, 2, 1);
    finish(&c);
}

static void test_jobs_run_where_their_volume_is(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    send(&c, "POST", "/v2/volumes", "{'name':'data','size':100,'node':'a2'}", 201, "");
    send(&c, "POST", "/v1/runs", "{'array':'0-5','run':{'cmd':'x','volumes':[" MOUNT("data") "]}}",
         201, "");
    pass(&c, 10);
    send(&c, "POST", "/v1/runs", "{'array':'0-3','run':{'cmd':'x'}}", 201, "");
    pass(&c, 30);
    assert_int_equal(world_count(w, NULL), 8);
    for (size_t i = 0; i < w->task_count; i++)
        assert_int_equal(w->tasks[i].agent == 2, volume_of(&w->tasks[i])[0] != '\0');
    send(&c, "POST", "/v2/volumes/data/move", "{'node':'a0'}", 409, "Wait for its end");
    send(&c, "POST", "/v1/jobs",
         "{'id':'j','run':{'cmd':'x','cpus':0.1,'volumes':[" MOUNT("new") "]}}", 201, "");
    send(&c, "POST", "/v1/jobs/j/runs", "", 201, "");
    pass(&c, 30);
    assert_true(text_starts_with(volume_of(&w->tasks[8]), "new@"));
    finish(&c);
}

// The shell repeats a request that waits for the agent.
static void shrink(struct cluster *c, const char *body, int status, const char *words)
{
    pass(c, 3);
    send(c, "POST", "/v2/volumes/data/resize", body, 503, "does not say what it holds");
    pass(c, 1);
    send(c, "POST", "/v2/volumes/data/resize", body, status, words);
}

static void test_a_volume_does_not_shrink_below_what_it_holds(void **)
{
    struct cluster c;
    begin_with_db(&c);
    shrink(&c, "{'size':2}", 409, "holds 3.0 MB, which is more than 2 MB");
    c.measure_status = 503;
    shrink(&c, "{'size':50}", 409, "does not say what it holds");
    assert_string_equal(list(&c), "data a1 100 ready");
    c.measure_status = 404; // an agent of Apache Mesos
    shrink(&c, "{'size':50}", 202, "resizing");
    finish(&c);
}

static void test_a_resize_needs_no_restart(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    send(&c, "POST", "/v2/volumes/data/resize", "{'size':1001}", 409, "has 900 MB of disk left");
    send(&c, "POST", "/v2/volumes/data/resize", "{'size':1000}", 202, "resizing");
    pass(&c, 10);
    assert_string_equal(list(&c), "data a1 1000 ready");
    shrink(&c, "{'size':10}", 202, "");
    pass(&c, 80);
    assert_string_equal(list(&c), "data a1 10 ready");
    AUTO_RESOURCES struct resources *left = resources_unreserved(w->agents[1].left);
    assert_int_equal(resources_scalar(left, "disk"), 990000);
    expect_db(&c, 1, 1);
    finish(&c);
}

static void test_a_resize_that_the_master_refuses_ends(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    send(&c, "POST", "/v2/volumes/data/resize", "{'size':200}", 202, "");
    w->loses_calls = true;
    master_offer(w);
    world_store(w);
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__UpdateOperationStatus update =
        MESOS__V1__SCHEDULER__EVENT__UPDATE_OPERATION_STATUS__INIT;
    Mesos__V1__OperationStatus status = MESOS__V1__OPERATION_STATUS__INIT;
    Mesos__V1__OperationID id = MESOS__V1__OPERATION_ID__INIT;
    id.value = FORMAT(w, "volume:%s/1", volume_of(&w->tasks[0]));
    status.operation_id = &id;
    status.state = MESOS__V1__OPERATION_STATE__OPERATION_ERROR;
    status.message = TEXT("Not authorized");
    update.status = &status;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE_OPERATION_STATUS;
    event.update_operation_status = &update;
    marathon_take_event(w->core, &event, w->now);
    w->loses_calls = false;
    pass(&c, 10);
    send(&c, "GET", "/v2/volumes/data", "", 200, "Not authorized");
    assert_string_equal(list(&c), "data a1 100 ready");
    assert_false(w->wants_offers);
    finish(&c);
}

static void forget_volumes(struct cluster *c)
{
    MAP_FOREACH (&c->w.stored, entry)
        if (text_starts_with(entry->key, "volume"))
            map_remove(&c->w.stored, entry->key);
    restart(c);
}

static void test_a_state_that_lacks_a_volume_finds_it(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    forget_volumes(&c);
    pass(&c, 50);
    expect_db(&c, 1, 2);
    move_to(&c, "a2");
    pass(&c, 50);
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    forget_volumes(&c);
    pass(&c, 100);
    assert_int_equal(world_count(w, "/db"), 0);
    send(&c, "GET", "/v2/apps/db", "", 200, "has several copies");
    assert_null(strstr(list(&c), "spare"));
    send(&c, "DELETE", "/v2/volumes/data", "", 409, "");
    send(&c, "POST", path_of(&c, "a2", "/use"), "", 200, "");
    pass(&c, 20);
    expect_db(&c, 2, 4);
    finish(&c);
}

static void test_an_app_waits_for_the_node_of_its_volume(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    world_lose_agent(w, 1);
    for (int minute = 0; minute < 20; minute++)
        skip_time(w, 60);
    assert_int_equal(w->task_count, 1);
    assert_string_equal(list(&c), "data a1 100 unreachable");
    send(&c, "POST", "/v2/volumes/data/move", "{'node':'a0'}", 409, "unreachable");
    send(&c, "GET", "/v2/apps/db", "", 200, "`mesos volume import`");
    send(&c, "POST", "/v2/apps",
         "{'id':'backup','cmd':'x','instances':0,'labels':{'MESOS_PACKAGE_BACKUPS':'1'}}", 201, "");
    send(&c, "GET", "/v2/apps/db", "", 200, "`mesos volume restore data`");
    world_return_agent(w, 1);
    pass(&c, 20);
    expect_db(&c, 1, 1);
    finish(&c);
}

static void test_a_volume_is_lost_with_a_node_that_is_marked_gone(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    w->has_old_master = true; // so it lists no lost agent
    world_lose_agent(w, 1);
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 200);
    assert_string_equal(list(&c), "data a1 100 unreachable");
    w->agents[1].is_gone = true;
    pass(&c, 200);
    assert_string_equal(list(&c), "data a1 100 missing");
    send(&c, "DELETE", "/v2/volumes/data", "", 204, "");
    pass(&c, 200);
    assert_string_equal(list(&c), "");
    finish(&c);
}

static void test_bad_requests_change_nothing(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    send(&c, "POST", "/v2/volumes", "{'name':'other','size':950}", 201, "");
    assert_string_not_equal(json_tree_text(json_tree_get(w->json, "volume"), "node"), "a1");
    pass(&c, 10);
    const char *before = show_state(w);
    send(&c, "POST", "/v2/volumes", "{'name':'data'}", 409, "exists already");
    send(&c, "POST", "/v2/volumes", "{'name':'../x'}", 422, "no name");
    send(&c, "POST", "/v2/volumes", "{'name':'x','size':0}", 422, "size");
    send(&c, "POST", "/v2/volumes", "{'name':'x','size':1001}", 409, "The most is 1000 MB");
    send(&c, "POST", "/v2/volumes", "{'name':'x','size':1,'node':'b'}", 422, "");
    send(&c, "POST", "/v2/volumes/other/move", "{'node':'a1'}", 409, "900 MB of disk left");
    send(&c, "POST", "/v2/volumes/data/move", "{'node':'a1'}", 200, "ready");
    send(&c, "DELETE", "/v2/volumes/data/move", "", 409, "not moving");
    send(&c, "GET", "/v2/volumes/none", "", 404, "");
    send(&c, "POST", "/v2/apps", APP("/x", "", "{'volume':'date','containerPath':'d','mode':'RO'}"),
         422, "does not exist");
    send(&c, "POST", "/v2/apps", APP("/x", "", MOUNT("a/b")), 422, "letters");
    send(&c, "POST", "/v2/apps", APP("/x", "", "{'volume':'data','containerPath':'../d'}"), 422,
         "'..'");
    send(&c, "POST", "/v2/apps", APP("/x", "'user':'ann',", MOUNT("data")), 422,
         "belongs to 'root'");
    send(&c, "POST", "/v2/apps",
         APP("/x", "", MOUNT("data") ",{'volume':'other','containerPath':'m'}"), 422,
         "mesos volume move other a1");
    assert_string_equal(show_state(w), before);
    finish(&c);
}

static void test_an_admins_file_keeps_the_volume_of_root(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    set_roster(w, "member");
    w->options.roster = roster;
    restart(&c);
    w->login = "zoe";
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 30);
    send(&c, "POST", "/v2/apps", DB, 201, "this runs as 'root'");
    pass(&c, 30);
    expect_db(&c, 1, 2);
    finish(&c);
    roster = roster_free(roster);
}

// Starts the app as an agent does whose image has the VOLUME /data. Returns the task's mount.
static const char *start_image(struct cluster *c, const char *id)
{
    struct world *w = &c->w;
    w->holds_tasks = true;
    send(c, "POST", "/v2/apps",
         arena_printf(w->arena,
                      "{'id':'%s','container':{'type':'MESOS','runtime':'oci',"
                      "'docker':{'image':'i'}}}",
                      id),
         201, "");
    pass(c, 5);
    struct world_task *pull = world_task(w, id, 0);
    assert_true(pull->info->container->oci->only_pulls);
    pull->image_volumes = "/data";
    w->holds_tasks = false;
    pass(c, 30);
    assert_int_equal(world_task(w, id, 0)->agent, pull->agent);
    const Mesos__V1__ContainerInfo *container = world_task(w, id, 0)->info->container;
    assert_false(container->oci->only_pulls);
    assert_int_equal(container->n_volumes, 1);
    AUTO_BUF struct buf text = BUF_INIT;
    wire_json_encode(&container->volumes[0]->base, &text);
    return arena_strdup(w->arena, text.data);
}

static void test_an_admins_file_keeps_the_automatic_volume_of_root(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    w->agents[0].attributes = OCI_ATTRIBUTE ":true";
    restart(&c);
    const char *mount = start_image(&c, "/redis");
    set_roster(w, "member");
    w->options.roster = roster;
    restart(&c);
    w->login = "zoe";
    send(&c, "DELETE", "/v2/apps/redis", "", 200, "");
    pass(&c, 30);
    assert_string_equal(start_image(&c, "/redis"), mount);
    start_image(&c, "/red");
    send(&c, "GET", "/v2/apps/red", "", 200, "zoe.red-");
    finish(&c);
    roster = roster_free(roster);
}

#define IMAGE_APP "{'id':'/redis','container':{'runtime':'oci','docker':{'image':'i'}}}"

static void test_only_a_whole_pull_makes_way_for_the_program(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    for (size_t at = 0; at < w->agent_count; at++)
        w->agents[at].attributes = OCI_ATTRIBUTE ":true";
    w->holds_tasks = true;
    send(&c, "POST", "/v2/apps", IMAGE_APP, 201, "");
    pass(&c, 5);
    struct world_task *task = world_task(w, "/redis", 0);
    task->digest = arena_printf(w->arena, "sha256:%064d", 7);
    task->message = "Pulling 'i': 1 of 500 MB";
    world_send_state(w, task, MESOS__V1__TASK_STATE__TASK_STAGING);
    task->digest = NULL;
    task->message = "The registry has hung up";
    world_end_task(w, task, MESOS__V1__TASK_STATE__TASK_FAILED);
    pass(&c, 30);
    send(&c, "GET", "/v2/apps/redis", "", 200, "has hung up");
    task = world_task(w, "/redis", 0);
    assert_true(task->info->container->oci->only_pulls);
    task->image_volumes = "/data";
    restart(&c);
    w->holds_tasks = false;
    pass(&c, 30);
    assert_int_equal(world_task(w, "/redis", 0)->agent, task->agent);
    assert_int_equal(world_task(w, "/redis", 0)->info->container->n_volumes, 1);

    size_t count = w->task_count; // the same digest needs no second pull
    world_end_task(w, world_task(w, "/redis", 0), MESOS__V1__TASK_STATE__TASK_FAILED);
    restart(&c);
    pass(&c, 60);
    assert_int_equal(w->task_count, count + 1);
    finish(&c);
}

static void delete_redis(struct cluster *c)
{
    send(c, "DELETE", "/v2/apps/redis", "", 200, "");
    pass(c, 30);
}

static void test_an_automatic_volume_outlasts_a_change_of_admins(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    w->agents[0].attributes = OCI_ATTRIBUTE ":true";
    set_roster(w, "admin");
    w->options.roster = roster;
    restart(&c);
    w->login = "ann";
    const char *mount = start_image(&c, "/redis");
    for (int i = 0; i < 2; i++) {
        delete_redis(&c);
        w->login = i == 0 ? "zoe" : "master:m";
        assert_string_equal(start_image(&c, "/redis"), mount);
    }
    delete_redis(&c);
    set_roster(w, "member"); // an admin's app must not run as a member unasked
    w->login = "zoe";
    send(&c, "POST", "/v2/apps",
         "{'id':'/redis','container':{'runtime':'oci','docker':{'image':'i'}}}", 201,
         "does not get the volume 'ann.redis-");
    send(&c, "GET", "/v2/apps/redis", "", 200, "\"user\":\"zoe\"");
    finish(&c);
    roster = roster_free(roster);
}

static void test_members_have_only_their_own(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    set_roster(w, "member");
    w->options.roster = roster;
    restart(&c);
    w->login = "bob";
    send(&c, "POST", "/v2/apps", APP("/late", "'instances':0,", MOUNT("data")), 201, "");
    w->login = "ann";
    send(&c, "POST", "/v2/volumes", "{'name':'x','user':'bob'}", 403, "another user");
    send(&c, "POST", "/v2/apps", DB, 201, "");
    pass(&c, 30);
    send(&c, "GET", "/v2/volumes/data", "", 200, "\"user\":\"ann\"");
    w->login = "zoe"; // ann could read what root's app writes
    send(&c, "POST", "/v2/apps", APP("/x", "", MOUNT("data")), 422, "belongs to 'ann'");
    w->login = "bob";
    assert_string_equal(list(&c), "");
    send(&c, "POST", "/v2/apps", APP("/x", "", MOUNT("data")), 403, "another user's");
    send(&c, "POST", "/v1/runs", "{'run':{'cmd':'x','volumes':[" MOUNT("data") "]}}", 403, "");
    send(&c, "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x','volumes':[" MOUNT("data") "]}}", 403,
         "");
    send(&c, "PUT", "/v2/apps/late", "{'instances':1}", 200, "");
    for (int round = 0; round < 2; round++, w->login = "eve") {
        send(&c, "DELETE", "/v2/volumes/data", "", 403, "");
        send(&c, "POST", "/v2/volumes/data/resize", "{'size':5}", 403, "");
        send(&c, "POST", "/v2/volumes/data/move", "{'node':'a2'}", 403, "");
        send(&c, "POST", "/v2/volumes/data/use", "", 403, "");
        send(&c, "DELETE", "/v2/volumes/data/move", "", 403, "");
    }
    send(&c, "POST", "/v2/volumes", "{'name':'x','size':5}", 403, "");
    pass(&c, 30);
    assert_int_equal(w->task_count, 1);
    w->login = "ann";
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 10);
    send(&c, "GET", "/v2/volumes/data", "", 200, "\"usedBy\":[]");
    send(&c, "DELETE", "/v2/volumes/data", "", 204, "");
    finish(&c);
}

static struct world *begin_as_ann(struct cluster *c)
{
    struct world *w = begin(c);
    set_roster(w, "member");
    w->options.roster = roster;
    restart(c);
    w->login = "ann";
    return w;
}

#define SIZED(name, size) "{'volume':'" name "','containerPath':'data','size':" #size "}"

static void test_a_member_gets_half_of_a_nodes_disk(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_as_ann(&c);
    send(&c, "POST", "/v2/volumes", "{'name':'x','size':501}", 403, "half of a node's disk");
    send(&c, "POST", "/v2/apps", APP("/x", "", SIZED("x", 501)), 403, "--max-volume-disk");
    send(&c, "POST", "/v2/apps", APP("/x", "", SIZED("x", 501)), 403, "x-size");
    send(&c, "POST", "/v2/volumes", "{'name':'x','size':400,'node':'a0'}", 201, "");
    send(&c, "POST", "/v2/volumes", "{'name':'y','size':101,'node':'a0'}", 403, "only 100 MB");
    send(&c, "POST", "/v2/volumes", "{'name':'y','size':200,'node':'a1'}", 201, "");
    send(&c, "POST", "/v2/apps", APP("/z", "", SIZED("z", 400)), 201, "");
    pass(&c, 30);
    assert_int_equal(world_task(w, "/z", 0)->agent, 2);
    send(&c, "POST", "/v2/volumes/x/resize", "{'size':501}", 403, "half");
    send(&c, "POST", "/v2/volumes/y/move", "{'node':'a0'}", 403, "half");
    w->login = "zoe";
    send(&c, "POST", "/v2/volumes/y/move", "{'node':'a0'}", 202, "");
    finish(&c);
}

static void test_an_admin_limits_a_users_volumes(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_as_ann(&c);
    w->login = "zoe";
    send(&c, "PUT", "/v1/queue/users/*", "{'maxVolumeDisk':900}", 200, "\"maxVolumeDisk\":900");
    restart(&c);
    w->login = "ann";
    send(&c, "POST", "/v2/apps", APP("/late", "'instances':0,", SIZED("late", 200)), 201, "");
    send(&c, "POST", "/v2/volumes", "{'name':'x','size':800}", 201, "");
    send(&c, "POST", "/v2/volumes", "{'name':'y','size':101}", 403, "900 MB in all");
    send(&c, "PUT", "/v2/apps/late", "{'instances':1}", 200, "");
    pass(&c, 30);
    assert_int_equal(w->task_count, 0);
    send(&c, "GET", "/v2/apps/late", "", 200, "900 MB in all");
    w->login = "zoe";
    send(&c, "PUT", "/v1/queue/users/ann", "{'maxVolumeDisk':1000}", 200, "");
    pass(&c, 30);
    assert_int_equal(w->task_count, 1);
    finish(&c);
}

static void test_an_apps_own_volumes_move_together(void **state)
{
    (void)state;
    for (unsigned after = 0; after < 24; after += 2) {
        struct cluster c;
        struct world *w = begin(&c);
        send(&c, "POST", "/v2/apps",
             APP("/db", "'constraints':[['hostname','IS','a1']],", OWN_VOLUMES), 201, "");
        pass(&c, 20);
        assert_string_equal(list(&c), "db#a# a1 100 ready, db#b# a1 50 ready");
        send(&c, "DELETE", path_of(&c, "a1", ""), "", 409, "Scale the app down");
        send(&c, "POST", path_of(&c, "a1", "/move"), "{'node':'a2'}", 202, "moving");
        pass(&c, after);
        restart(&c);
        pass(&c, 200);
        expect_db(&c, 2, 2);
        assert_non_null(strstr(list(&c), "db#a# a1 100 spare"));
        assert_non_null(strstr(list(&c), "db#b# a2 50 ready"));
        AUTO_RESOURCES struct resources *left = resources_unreserved(w->agents[1].left);
        assert_int_equal(resources_scalar(left, "cpus"), 4000);
        for (int i = 0; i < 2; i++) {
            send(&c, "DELETE", path_of(&c, "a1", ""), "", 204, "");
            pass(&c, 10);
        }
        send(&c, "POST", path_of(&c, "a2", "/resize"), "{'size':300}", 202, "resizing");
        pass(&c, 200);
        expect_db(&c, 2, 3);
        assert_string_equal(list(&c), "db#a# a2 300 ready, db#b# a2 50 ready");
        send(&c, "DELETE", "/v2/apps/db", "", 200, "");
        pass(&c, 50);
        assert_true(world_is_free(w));
        finish(&c);
    }
}

static void test_a_volume_without_a_filled_copy_can_be_removed(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 10);
    send(&c, "GET", "/v2/volumes/data", "", 200, "");
    directory(&c, json_tree_text(json_tree_get(w->json, "volume"), "id"))->is_empty = true;
    send(&c, "POST", "/v2/volumes/data/use", "", 200, "");
    pass(&c, 10);
    assert_string_equal(list(&c), "data a1 100 undecided");
    send(&c, "DELETE", "/v2/volumes/data", "", 204, "");
    pass(&c, 50);
    assert_true(world_is_free(w));
    finish(&c);
}

// So it is after a restore to the time before a move.
static void test_an_apps_sealed_volume_is_opened_by_a_choice(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    send(&c, "POST", "/v2/apps", APP("/db", "'constraints':[['hostname','IS','a1']],", OWN_VOLUMES),
         201, "");
    pass(&c, 20);
    directory(&c, volume_of(world_task(w, "/db", 0)))->is_sealed = true;
    send(&c, "PUT", "/v2/apps/db", "{'instances':0}", 200, "");
    pass(&c, 20);
    send(&c, "POST", path_of(&c, "a1", "/use"), "", 200, "");
    send(&c, "PUT", "/v2/apps/db", "{'instances':1}", 200, "");
    pass(&c, 50);
    expect_db(&c, 1, 2);
    finish(&c);
}

// The agent's refusal does not cover a task that it has not got yet.
static void test_a_move_seals_only_after_the_tasks_have_ended(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    w->ends_slowly = true;
    move_to(&c, "a2");
    world_turn(w, 30);
    assert_true(w->tasks[0].is_killed && !w->tasks[0].is_over);
    assert_int_equal(c.asked_count, 0);
    w->ends_slowly = false;
    c.cleans_up_slowly = true;
    pass(&c, 20);
    send(&c, "GET", "/v2/volumes/data", "", 200,
         "waits until no task or import on a1 has the volume");
    c.cleans_up_slowly = false;
    pass(&c, 50);
    expect_db(&c, 2, 2);
    finish(&c);
}

// The master lists and offers a new copy before its agent has made it.
static void test_a_move_ends_no_task_until_the_target_has_its_copy(void **state)
{
    (void)state;
    for (int fails_over = 0; fails_over < 2; fails_over++) {
        struct cluster c;
        struct world *w = begin_with_db(&c);
        struct resources *before = resources_copy(w->agents[2].left);
        w->agents[2].is_frozen = true;
        move_to(&c, "a2");
        pass(&c, 100);
        if (fails_over)
            restart(&c);
        pass(&c, 100);
        assert_false(w->tasks[0].is_killed);
        // The agent returns without the copy, and the master takes the operations back.
        resources_free(w->agents[2].left);
        w->agents[2].left = before;
        w->agents[2].is_frozen = false;
        pass(&c, 300);
        expect_db(&c, 2, 2);
        finish(&c);
    }
}

static void test_an_instance_moves_only_when_all_its_volumes_are_copied(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin(&c);
    send(&c, "POST", "/v2/apps", APP("/db", "'constraints':[['hostname','IS','a1']],", OWN_VOLUMES),
         201, "");
    pass(&c, 20);
    c.slow_prefix = "db#a#";
    send(&c, "POST", path_of(&c, "a1", "/move"), "{'node':'a2'}", 202, "moving");
    pass(&c, 100);
    assert_int_equal(world_count(w, "/db"), 0);
    c.slow_prefix = NULL;
    pass(&c, 100);
    expect_db(&c, 2, 2);
    finish(&c);
}

// The move may have failed because the originals are lost.
static void test_a_failed_move_keeps_a_complete_copy(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    send(&c, "POST", "/v2/apps", APP("/db", "'constraints':[['hostname','IS','a1']],", OWN_VOLUMES),
         201, "");
    pass(&c, 20);
    c.slow_prefix = "db#b#";
    send(&c, "POST", path_of(&c, "a1", "/move"), "{'node':'a2'}", 202, "moving");
    pass(&c, 100);
    c.copy_status = 507;
    pass(&c, 200);
    assert_non_null(strstr(list(&c), "db#a# a2 100 spare"));
    assert_null(strstr(list(&c), "db#b# a2"));
    finish(&c);
}

static void test_a_volume_stays_while_its_app_is_between_two_tasks(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    world_store(w);
    send(&c, "DELETE", "/v2/volumes/data", "", 409, "'/db' mounts");
    pass(&c, 50);
    expect_db(&c, 1, 2);
    finish(&c);
}

// Another user has taken the name while the state lacked the volume, and its nodes were away.
static void test_copies_that_get_their_name_back_wait_for_a_choice(void **state)
{
    (void)state;
    struct cluster c;
    struct world *w = begin_with_db(&c);
    move_to(&c, "a2");
    pass(&c, 50);
    send(&c, "DELETE", "/v2/apps/db", "", 200, "");
    pass(&c, 20);
    world_lose_agent(w, 1);
    world_lose_agent(w, 2);
    forget_volumes(&c);
    send(&c, "POST", "/v2/volumes", "{'name':'data','size':10,'user':'ann'}", 201, "");
    world_return_agent(w, 1);
    world_return_agent(w, 2);
    pass(&c, 100);
    send(&c, "POST", "/v2/volumes", "{'name':'other','size':10}", 201, "");
    send(&c, "DELETE", "/v2/volumes/data", "", 204, "");
    pass(&c, 100);
    send(&c, "GET", "/v2/volumes/data", "", 200, "undecided");
    finish(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_volume_outlives_its_app),
        cmocka_unit_test(test_an_app_starts_when_its_volumes_node_is_connected_again),
        cmocka_unit_test(test_the_first_task_creates_a_volume_where_it_fits),
        cmocka_unit_test(test_jobs_run_where_their_volume_is),
        cmocka_unit_test(test_a_volume_does_not_shrink_below_what_it_holds),
        cmocka_unit_test(test_a_resize_needs_no_restart),
        cmocka_unit_test(test_a_resize_that_the_master_refuses_ends),
        cmocka_unit_test(test_a_failed_move_keeps_a_complete_copy),
        cmocka_unit_test(test_a_state_that_lacks_a_volume_finds_it),
        cmocka_unit_test(test_an_app_waits_for_the_node_of_its_volume),
        cmocka_unit_test(test_a_volume_is_lost_with_a_node_that_is_marked_gone),
        cmocka_unit_test(test_bad_requests_change_nothing),
        cmocka_unit_test(test_an_admins_file_keeps_the_volume_of_root),
        cmocka_unit_test(test_an_admins_file_keeps_the_automatic_volume_of_root),
        cmocka_unit_test(test_only_a_whole_pull_makes_way_for_the_program),
        cmocka_unit_test(test_an_automatic_volume_outlasts_a_change_of_admins),
        cmocka_unit_test(test_members_have_only_their_own),
        cmocka_unit_test(test_a_member_gets_half_of_a_nodes_disk),
        cmocka_unit_test(test_an_admin_limits_a_users_volumes),
        cmocka_unit_test(test_an_apps_own_volumes_move_together),
        cmocka_unit_test(test_a_volume_without_a_filled_copy_can_be_removed),
        cmocka_unit_test(test_an_apps_sealed_volume_is_opened_by_a_choice),
        cmocka_unit_test(test_a_move_seals_only_after_the_tasks_have_ended),
        cmocka_unit_test(test_a_move_ends_no_task_until_the_target_has_its_copy),
        cmocka_unit_test(test_an_instance_moves_only_when_all_its_volumes_are_copied),
        cmocka_unit_test(test_a_volume_stays_while_its_app_is_between_two_tasks),
        cmocka_unit_test(test_copies_that_get_their_name_back_wait_for_a_choice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
