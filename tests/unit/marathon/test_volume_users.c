// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster, no app gets or destroys a volume of another user after a lost or restored
// state. ann and bob are members.

#include <string.h>

#include "auth/roster.h"
#include "volume_stories.h"
#include "wire/wire.h"

static struct roster *roster;

// ---- steps of a story ----

static void lock(struct story *s)
{
    s->w.options.roster = roster;
    story_restart(s);
    story_pass(s, 2);
}

static struct world *begin_secure(struct story *s, bool is_backup)
{
    story_begin(s, is_backup, 1);
    lock(s);
    return &s->w;
}

static void define_for(struct story *s, const char *user)
{
    const char *body =
        user != NULL ? arena_printf(s->w.arena, "{'user':'%s',%s", user, &DB[1]) : DB;
    change(s, "POST", "/v2/apps", body, 201);
}

static void give_to(struct story *s, const char *user, int status)
{
    change(s, "PUT", "/v2/apps/db?force=true", arena_printf(s->w.arena, "{'user':'%s'}", user),
           status);
}

static void stop(struct story *s)
{
    change(s, "PUT", "/v2/apps/db?force=true", "{'instances':0}", 200);
}

static void delete_app(struct story *s)
{
    change(s, "DELETE", "/v2/apps/db?force=true", NULL, 200);
}

// Returns all that no task uses, as JSON.
static const char *show_idle(struct world *w)
{
    AUTO_BUF struct buf text = BUF_INIT;
    Mesos__V1__Resource **left;
    size_t count =
        resources_to_proto(w->agents[0].left, w->arena, RESOURCES_OLD_FORM, false, &left);
    for (size_t i = 0; i < count; i++)
        wire_json_encode(&left[i]->base, &text);
    return arena_strdup(w->arena, text.data);
}

static bool is_idle(struct world *w, const char *volume)
{
    return strstr(show_idle(w), volume) != NULL;
}

static void expect_warning(struct world *w, const char *words)
{
    world_get(w, "/v2/apps/db");
    if (strstr(w->answer.body.data, words) == NULL)
        fail_msg("no '%s' in %s", words, w->answer.body.data);
}

// The volume outlasts a wipe and a deletion, and an app of its user then gets it and destroys it.
static void expect_kept_for(struct story *s, const char *volume, const char *user, const char *told)
{
    struct world *w = &s->w;
    story_pass(s, 90);
    assert_true(is_idle(w, volume));
    expect_warning(w, told);
    change(s, "DELETE", "/v2/apps/db/tasks?wipe=true", NULL, 200);
    assert_true(is_idle(w, volume));
    delete_app(s);
    assert_true(is_idle(w, volume));
    define_for(s, user);
    assert_string_equal(live_volume(w), volume);
    delete_app(s);
    assert_null(strstr(show_idle(w), "marathon_task_id"));
    story_end(s);
}

// ---- volumes that the state lacks ----

static void test_an_id_gives_no_volume_of_another_user(void **state)
{
    static const char *const users[][2] = {{"ann", "bob"}, {"ann", NULL}, {NULL, "bob"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        struct story s;
        struct world *w = begin_secure(&s, true);
        define_for(&s, users[i][0]);
        story_save(&s);
        delete_app(&s);
        define_for(&s, users[i][1]);
        const char *volume = live_volume(w);
        stop(&s);
        story_restore(&s);
        expect_kept_for(&s, volume, users[i][1],
                        users[i][1] != NULL ? "(of 'bob')" : "(of an app without a 'user')");
    }
}

static void test_a_deletion_spares_the_volume_of_a_running_task(void **state)
{
    (void)state;
    struct story s;
    struct world *w = begin_secure(&s, true);
    define_for(&s, "ann");
    story_save(&s);
    delete_app(&s);
    define_for(&s, "bob");
    const char *volume = live_volume(w);
    story_restore(&s);
    expect_warning(w, "(of 'bob')");
    delete_app(&s);
    world_end_task(w, world_task(w, "/db", 0), TASK(KILLED));
    story_pass(&s, 90);
    assert_true(is_idle(w, volume));
    story_end(&s);
}

static void test_an_app_that_is_created_again_gets_no_volume_of_the_former_user(void **state)
{
    (void)state;
    struct story s;
    struct world *w = begin_secure(&s, true);
    define_for(&s, "ann");
    const char *volume = live_volume(w);
    struct world_task *task = world_task(w, "/db", 0);
    w->ends_slowly = true;
    assert_int_equal(world_ask(w, "DELETE", "/v2/apps/db", NULL), 200);
    story_pass(&s, 1);
    change(&s, "PUT", "/v2/apps/db?force=true", arena_printf(w->arena, "{'user':'bob',%s", &DB[1]),
           201);
    world_end_task(w, task, TASK(KILLED));
    story_pass(&s, 60);
    assert_string_not_equal(live_volume(w), volume);
    story_end(&s);
}

// ---- an app with volumes keeps its user ----

static void test_the_user_cannot_change(void **state)
{
    (void)state;
    for (int is_old = 0; is_old < 2; is_old++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        if (!is_old)
            lock(&s);
        define_for(&s, "ann");
        const char *volume = live_volume(w);
        lock(&s);
        give_to(&s, "bob", 422);
        assert_non_null(strstr(w->answer.body.data, "its 'user' cannot change"));
        stop(&s);
        give_to(&s, "root", 422);
        change(&s, "PUT", "/v2/groups?force=true", "{'apps':[" DB "]}", 409);
        change(&s, "PUT", "/v2/groups?force=true",
               arena_printf(w->arena, "{'apps':[{'user':'root',%s]}", &DB[1]), 422);
        change(&s, "PUT", "/v2/apps/db?force=true", "{'user':'ann','instances':1}", 200);
        assert_string_equal(live_volume(w), volume);
        story_end(&s);
    }
}

static void test_no_rollback_brings_a_former_user_back(void **state)
{
    (void)state;
    struct story s;
    struct world *w = begin_secure(&s, true);
    change(&s, "POST", "/v2/apps", arena_printf(w->arena, "{'user':'ann','instances':0,%s", &DB[1]),
           201);
    const char *version = arena_strdup(
        w->arena, json_tree_text(json_tree_get(world_get(w, "/v2/apps/db"), "app"), "version"));
    change(&s, "PUT", "/v2/apps/db?force=true",
           "{'user':'bob','instances':2,'constraints':[['hostname','UNIQUE']]}", 200);
    const char *volume = live_volume(w);
    const char *deployment =
        arena_strdup(w->arena, json_tree_text(world_get(w, "/v2/deployments")->first, "id"));
    change(&s, "DELETE", arena_printf(w->arena, "/v2/deployments/%s", deployment), NULL, 422);
    change(&s, "PUT", "/v2/apps/db?force=true", arena_printf(w->arena, "{'version':'%s'}", version),
           422);
    assert_string_equal(live_volume(w), volume);
    story_end(&s);
}

static void test_the_usual_user_may_be_named(void **state)
{
    (void)state;
    struct story s;
    struct world *w = begin_secure(&s, true);
    w->options.user = "svc";
    story_restart(&s);
    define_for(&s, NULL);
    const char *volume = live_volume(w);
    give_to(&s, "root", 200);
    give_to(&s, "svc", 200);
    stop(&s);
    story_lose_state(&s);
    define_for(&s, "svc");
    assert_string_equal(live_volume(w), volume);
    story_end(&s);
}

static void test_an_open_cluster_lets_the_user_change(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    define_for(&s, "ann");
    const char *volume = live_volume(w);
    give_to(&s, "bob", 200);
    assert_string_equal(live_volume(w), volume);
    story_end(&s);
}

static void test_another_mesos_user_changes_no_label(void **state)
{
    (void)state;
    struct story s;
    struct world *w = begin_secure(&s, true);
    w->options.user = "bob";
    story_restart(&s);
    define_for(&s, NULL);
    expect_warning(w, "is the account of 'bob'");
    const char *volume = live_volume(w);
    give_to(&s, "root", 422);
    stop(&s);
    w->options.user = "root";
    story_lose_state(&s);
    define_for(&s, "bob");
    expect_kept_for(&s, volume, NULL, "(of an app without a 'user')");
}

// ---- volumes that name no user ----

static void test_only_an_admin_gets_a_volume_of_an_unknown_user(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    define_for(&s, "bob");
    const char *volume = live_volume(w);
    stop(&s);
    assert_null(strstr(show_idle(w), "meseta")); // an open cluster adds no label
    lock(&s);
    story_lose_state(&s);
    define_for(&s, "ann");
    expect_kept_for(&s, volume, NULL, "(user unknown)");
}

static void test_a_member_as_mesos_user_gets_no_volume_of_an_unknown_user(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    define_for(&s, "ann");
    const char *volume = live_volume(w);
    stop(&s);
    w->options.user = "bob";
    lock(&s);
    story_lose_state(&s);
    define_for(&s, NULL);
    expect_kept_for(&s, volume, "root", "(user unknown)");
}

static void test_a_live_task_tells_the_user(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    define_for(&s, "ann");
    const char *volume = live_volume(w);
    lock(&s);
    story_lose_state(&s);
    define_for(&s, "ann");
    assert_string_equal(live_volume(w), volume);
    assert_int_equal(w->task_count, 2);
    story_end(&s);
}

static const char pod[] =
    "{'id':'/db','user':'ann','volumes':[{'name':'data','persistent':{'size':100}}],"
    "'containers':[{'name':'c','exec':{'command':{'shell':'x'}},"
    "'resources':{'cpus':0.1,'mem':32},'volumeMounts':[{'name':'data','mountPath':'data'}]}]}";

static void test_a_pod_gets_no_volume_of_a_members_app(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    define_for(&s, "bob");
    const char *volume = live_volume(w);
    lock(&s);
    story_lose_state(&s);
    story_pass(&s, 30);
    world_end_task(w, world_task(w, "/db", 0), TASK(KILLED));
    change(&s, "POST", "/v2/pods", pod, 201);
    story_pass(&s, 90);
    change(&s, "DELETE", "/v2/pods/db?force=true", NULL, 202);
    assert_true(is_idle(w, volume));
    story_end(&s);
}

static void test_a_pod_gets_its_volume_whoever_runs_in_it(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/pods", pod, 201);
    lock(&s);
    story_lose_state(&s);
    change(&s, "POST", "/v2/pods", pod, 201);
    story_pass(&s, 90);
    assert_int_equal(w->task_count, 2);
    assert_null(strstr(show_idle(w), "persistence"));
    story_end(&s);
}

static void test_the_id_of_a_kept_volume_is_not_given_again(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, false, 2);
    lock(&s);
    world_lose_agent(w, 0);
    world_lose_agent(w, 1);
    define_for(&s, "ann");
    story_save(&s);
    change(&s, "PUT", "/v2/apps/db?force=true", "{'user':'bob'}", 200);
    world_return_agent(w, 0);
    story_pass(&s, 30);
    const char *volume = live_volume(w);
    stop(&s);
    s.forgotten = w->task_count;
    world_lose_agent(w, 0);
    world_return_agent(w, 1);
    story_restore(&s);
    story_pass(&s, 130);
    assert_string_not_equal(live_volume(w), volume);
    world_return_agent(w, 0);
    assert_true(is_idle(w, volume));
    delete_app(&s);
    assert_true(is_idle(w, volume));
    story_end(&s);
}

static void test_the_user_of_an_ended_task_still_counts(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    define_for(&s, NULL);
    story_save(&s);
    delete_app(&s);
    define_for(&s, "bob");
    const char *volume = live_volume(w);
    lock(&s);
    story_restore(&s);
    expect_warning(w, "(of 'bob')");
    expect_warning(w, "save their data first");
    world_end_task(w, world_task(w, "/db", 0), TASK(KILLED));
    story_pass(&s, 90);
    story_restart(&s);
    expect_kept_for(&s, volume, "bob", "(of 'bob')");
}

static void test_that_user_counts_while_its_agent_is_away(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 2);
    world_lose_agent(w, 1);
    define_for(&s, NULL);
    story_save(&s);
    delete_app(&s);
    define_for(&s, "bob");
    const char *volume = live_volume(w);
    lock(&s);
    story_restore(&s);
    expect_warning(w, "(of 'bob')");
    world_end_task(w, world_task(w, "/db", 0), TASK(KILLED));
    world_lose_agent(w, 0);
    world_return_agent(w, 1);
    for (int i = 0; i < 3; i++) {
        story_pass(&s, 70);
        world_get(w, "/v2/apps/db"); // asks the master for its agents
    }
    world_return_agent(w, 0);
    change(&s, "PUT", "/v2/apps/db?force=true", "{'instances':2}", 200);
    story_pass(&s, 130);
    delete_app(&s);
    assert_true(is_idle(w, volume));
    story_end(&s);
}

int main(void)
{
    static const char text[] =
        "{\"version\":1,\"authorities\":[\"x\"],\"masters\":[{\"name\":\"m\",\"key\":\"k\","
        "\"address\":\"m:1\"}],\"accounts\":[{\"name\":\"ann\",\"role\":\"member\"},{\"name\":"
        "\"bob\",\"role\":\"member\"}]}";
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_id_gives_no_volume_of_another_user),
        cmocka_unit_test(test_a_deletion_spares_the_volume_of_a_running_task),
        cmocka_unit_test(test_an_app_that_is_created_again_gets_no_volume_of_the_former_user),
        cmocka_unit_test(test_the_user_cannot_change),
        cmocka_unit_test(test_no_rollback_brings_a_former_user_back),
        cmocka_unit_test(test_the_usual_user_may_be_named),
        cmocka_unit_test(test_a_pod_gets_no_volume_of_a_members_app),
        cmocka_unit_test(test_a_pod_gets_its_volume_whoever_runs_in_it),
        cmocka_unit_test(test_the_id_of_a_kept_volume_is_not_given_again),
        cmocka_unit_test(test_an_open_cluster_lets_the_user_change),
        cmocka_unit_test(test_another_mesos_user_changes_no_label),
        cmocka_unit_test(test_only_an_admin_gets_a_volume_of_an_unknown_user),
        cmocka_unit_test(test_a_member_as_mesos_user_gets_no_volume_of_an_unknown_user),
        cmocka_unit_test(test_a_live_task_tells_the_user),
        cmocka_unit_test(test_the_user_of_an_ended_task_still_counts),
        cmocka_unit_test(test_that_user_counts_while_its_agent_is_away),
    };
    if (roster_parse(text, strlen(text), &roster, NULL) < 0)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    roster_free(roster);
    return failed;
}
