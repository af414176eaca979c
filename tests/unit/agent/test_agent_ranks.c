// SPDX-License-Identifier: Apache-2.0
//
// The agent core in a secure cluster: what it keeps from people's tasks and executors.

#include "fixture.h"

#include <string.h>

#include "auth/acls.h"
#include "proto/agent.pb-c.h"
#include "wire/wire.h"

static struct roster *roster;
static struct acls *acls;

static void restart_secure(struct fixture *f, const char *own_user)
{
    struct error err;
    f->acls = acls;
    f->own_user = own_user;
    assert_int_equal(f_restart(f, &(struct agent_recovery){0}, &err), 0);
    agent_recovery_start(f->agent, f->now);
    f_register(f);
}

// A task of the service, whose principal is no member's.
static bool launches_with(struct fixture *f, const char *user, const char *more)
{
    size_t count = f->launched_count;
    f_receive(f,
              "{'type':'RUN_TASK','run_task':{'framework_info':{'user':'root','name':'n','id':{"
              "'value':'F'}},'task':{'name':'n','task_id':{'value':'%s'},'agent_id':{'value':'S1'},"
              "'command':{'value':'id','user':'%s'}}%s}}",
              arena_printf(f->arena, "t%zu", f->sent_count + count), user, more);
    return f->launched_count > count;
}

static bool launches_as(struct fixture *f, const char *user)
{
    return launches_with(f, user, "");
}

static void test_no_member_gets_the_agents_user(void **state)
{
    struct fixture *f = *state;
    restart_secure(f, "build");
    assert_false(launches_as(f, "ann"));
    assert_false(launches_as(f, "build")); // of the login `ci`
    assert_non_null(strstr(f_last_status(f)->message, "--no-switch_user"));
    assert_true(launches_as(f, "root"));
}

// Her account may have had that user a moment ago, or the roster may lag.
static void test_no_other_users_task_gets_the_agents_user(void **state)
{
    struct fixture *f = *state;
    restart_secure(f, "root");
    assert_false(launches_as(f, "web"));
    assert_true(launches_as(f, "root"));
    assert_true(launches_as(f, ""));
    f->acls = NULL; // an open cluster
    assert_int_equal(f_restart(f, &(struct agent_recovery){0}, NULL), 0);
    agent_recovery_start(f->agent, f->now);
    f_register(f);
    assert_true(launches_as(f, "web"));
}

// Her task may be older than the flag.
static void test_nor_does_a_members_session(void **state)
{
    struct fixture *f = *state;
    restart_secure(f, NULL);
    f_run_custom(f, "own", "e");
    assert_null(agent_member_find_privilege(f_executor(f, "e"), "ann", false, NULL, NULL));
    f->agent->options.switch_user = false;
    assert_non_null(agent_member_find_privilege(f_executor(f, "e"), "ann", false, NULL, NULL));
    assert_null(agent_executor_find_privilege(f_executor(f, "e"), "ann", false, NULL, NULL));
    f->agent->options.own_user = "ann";
    assert_null(agent_member_find_privilege(f_executor(f, "e"), "ann", false, NULL, NULL));
}

static void test_a_person_may_run_her_own_agent(void **state)
{
    struct fixture *f = *state;
    restart_secure(f, "ann");
    assert_true(launches_as(f, "ann"));
    assert_false(launches_as(f, "build"));
}

static void test_the_master_names_members_that_the_roster_lacks(void **state)
{
    struct fixture *f = *state;
    restart_secure(f, "eve");
    assert_false(launches_with(f, "bob", ",'members':[{'user':'bob'}]"));
    assert_true(agent_is_members_user(f->agent, "bob")); // for the check of the keys' owner
    assert_false(launches_with(f, "eve", ",'members':[{'user':'eve','is_login':true}]"));
    assert_true(launches_with(f, "eve", ",'members':[{'user':'eve'}]"));
    assert_false(launches_as(f, "bob"));
    assert_false(agent_is_members_user(f->agent, "bob"));
    size_t count = f->launched_count;
    f_receive(f,
              "{'type':'RUN_TASK_GROUP','run_task_group':{'framework_info':{'user':'root','name':"
              "'n','id':{'value':'F'}},'executor_info':{'type':'DEFAULT','executor_id':{'value':"
              "'pod'}},'launch_executor':true,'task_group':{'tasks':[{'name':'n','task_id':{"
              "'value':'t'},'agent_id':{'value':'S1'},'command':{'value':'a','user':'eve'}}]},"
              "'members':[{'user':'eve','is_login':true}]}}");
    assert_int_equal(f->launched_count, count);
}

static void test_an_executor_speaks_only_of_its_tasks(void **state)
{
    struct fixture *f = *state;
    int stream;
    restart_secure(f, NULL);
    f_run_custom(f, "own", "e");
    assert_int_equal(f_subscribe(f, "e", &stream), 0);
    size_t count = f->sent_count;
    assert_int_equal(f_update(f, "e", "of-bob", "TASK_FINISHED", 1), 0);
    assert_int_equal(f->sent_count, count);
    assert_int_equal(f_last_event(f)->type, MESOS__V1__EXECUTOR__EVENT__TYPE__ACKNOWLEDGED);
    assert_int_equal(f_update(f, "e", "own", "TASK_RUNNING", 2), 0);
    assert_string_equal(f_last_status(f)->task_id->value, "own");
}

static const char *ask_as(struct fixture *f, const char *user, const char *executor_id,
                          const char *command, const char *container)
{
    Mesos__V1__Agent__Call__LaunchNestedContainer *call;
    char *text = arena_printf(f->arena, "{'container_id':{'value':'c'},'command':{%s}%s}", command,
                              container);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    assert_int_equal(wire_json_decode(&mesos__v1__agent__call__launch_nested_container__descriptor,
                                      f->arena, text, strlen(text), (ProtobufCMessage **)&call,
                                      NULL),
                     0);
    return agent_executor_find_privilege(f_executor(f, executor_id), user, false, call->command,
                                         call->container);
}

static const char *ask(struct fixture *f, const char *executor_id, const char *command,
                       const char *container)
{
    return ask_as(f, "joe", executor_id, command, container);
}

static void test_a_nested_container_gives_a_project_no_node_access(void **state)
{
    static const char *const wishes[][2] = {
        {"'value':'id','uris':[{'value':'file:///a'}]", ""},
        {"'value':'id'", ",'container':{'type':'MESOS','oci':{},'mesos':{'image':{'type':'DOCKER',"
                         "'docker':{'name':'own'}}}}"},
    };
    struct fixture *f = *state;
    restart_secure(f, NULL);
    f_run_custom(f, "own", "e");
    for (size_t i = 0; i < ARRAY_COUNT(wishes); i++) {
        assert_non_null(ask_as(f, "project:shop", "e", wishes[i][0], wishes[i][1]));
        assert_null(ask_as(f, "project:ops", "e", wishes[i][0], wishes[i][1]));
    }
    assert_null(ask_as(f, "project:shop", "e", "'value':'id'",
                       ",'container':{'type':'MESOS','tty_info':{}}"));
}

static void test_what_an_executor_may_launch(void **state)
{
    struct fixture *f = *state;
    int stream;
    restart_secure(f, NULL);
    f_receive(f,
              "{'type':'RUN_TASK_GROUP','run_task_group':{'framework_info':{'user':'joe','name':"
              "'n','id':{'value':'F'}},'executor_info':{'type':'DEFAULT','executor_id':{'value':"
              "'pod'}},'launch_executor':true,'task_group':{'tasks':[{'name':'n','task_id':{"
              "'value':'t'},'agent_id':{'value':'S1'},'command':{'value':'a','user':'root'}}]}}}");
    assert_int_equal(f_subscribe(f, "pod", &stream), 0);
#define WITH(name) "'value':'a','user':'root','environment':{'variables':[{'name':'" name "'}]}"
    assert_null(ask(f, "pod", WITH("MESOS_CONTAINER_IP"), ""));
    assert_non_null(ask(f, "pod", WITH("LD_PRELOAD"), ""));
    assert_non_null(ask(f, "pod", "'value':'a','user':'root'",
                        ",'container':{'type':'MESOS','mesos':{'image':{'type':'DOCKER','docker':{"
                        "'name':'own'}}}}"));
    f_run_task(f, "engine", ",'container':{'type':'DOCKER','docker':{'image':'i'}}");
    assert_non_null(ask(f, "engine", "'value':'id'", ""));
    assert_non_null(agent_member_find_privilege(f_executor(f, "engine"), "joe", false, NULL, NULL));
}

// A new master takes the scheduler's word for it.
static void test_a_framework_keeps_its_checkpoints(void **state)
{
    struct fixture *f = *state;
    f->is_checkpointing = true;
    restart_secure(f, NULL);
    f_run_custom(f, "own", "e");
    f_receive(f, "{'type':'UPDATE_FRAMEWORK','update_framework':{'framework_info':{'user':'ann',"
                 "'name':'new','id':{'value':'F'}}}}");
    const Mesos__V1__FrameworkInfo *info = f_executor(f, "e")->framework->info;
    assert_string_equal(info->name, "new");
    assert_true(info->checkpoint);
}

// The master tells a change only to the agents on which it knows the framework to run something.
static void test_a_launch_brings_the_frameworks_user(void **state)
{
    struct fixture *f = *state;
    restart_secure(f, NULL);
    f_run_custom(f, "own", "e");
    f_receive(f, "{'type':'UPDATE_FRAMEWORK','update_framework':{'framework_info':{'user':'ann',"
                 "'name':'test','id':{'value':'F'}}}}");
    f_run_custom(f, "next", "e2");
    assert_string_equal(f_executor(f, "e2")->framework->info->user, "joe");
}

static bool launches_oci(struct fixture *f, const char *ranges)
{
    size_t count = f->launched_count;
    f_receive(f,
              "{'type':'RUN_TASK','run_task':{'framework_info':{'user':'ann','name':'n','id':{"
              "'value':'F'}},'task':{'name':'n','task_id':{'value':'t%zu'},'agent_id':{'value':"
              "'S1'},'command':{'value':'id'},'container':{'type':'MESOS','oci':{'first_id':65536}}"
              "},'id_ranges':[%s]}}",
              f->sent_count + count, ranges);
    return f->launched_count > count;
}

// The `first_id` that a framework has chosen counts for nothing.
static void test_only_the_master_gives_ids(void **state)
{
    struct fixture *f = *state;
    restart_secure(f, NULL);
    assert_false(launches_oci(f, ""));
    assert_non_null(strstr(f_last_status(f)->message, "no range of ids"));
    assert_false(launches_oci(f, "{'owner':'bob','first_id':65536}"));
    assert_true(launches_oci(f, "{'owner':'ann','first_id':65536}"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int main(void)
{
    static const char text[] =
        "{\"version\":1,\"authorities\":[\"PEM\"],"
        "\"masters\":[{\"name\":\"m1\",\"key\":\"aa\",\"address\":\"m1:5050\"}],"
        "\"projects\":[{\"name\":\"shop\",\"node_access\":false},{\"name\":\"ops\",\"node_access\":"
        "true}],"
        "\"accounts\":[{\"name\":\"ann\",\"role\":\"member\"},"
        "{\"name\":\"ci\",\"role\":\"member\",\"user\":\"build\",\"secret_hash\":\"x\"}]}";
    const struct CMUnitTest tests[] = {
        TEST(test_no_member_gets_the_agents_user),
        TEST(test_no_other_users_task_gets_the_agents_user),
        TEST(test_nor_does_a_members_session),
        TEST(test_a_person_may_run_her_own_agent),
        TEST(test_an_executor_speaks_only_of_its_tasks),
        TEST(test_what_an_executor_may_launch),
        TEST(test_a_nested_container_gives_a_project_no_node_access),
        TEST(test_only_the_master_gives_ids),
        TEST(test_a_framework_keeps_its_checkpoints),
        TEST(test_a_launch_brings_the_frameworks_user),
        TEST(test_the_master_names_members_that_the_roster_lacks),
    };
    if (roster_parse(text, strlen(text), &roster, NULL) < 0)
        return 1;
    acls = acls_new();
    acls_set_roster(acls, roster);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    acls_free(acls);
    roster_free(roster);
    return failed;
}
