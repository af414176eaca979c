// SPDX-License-Identifier: Apache-2.0
//
// Admins and members in the shared queue: whose word counts, and what each of them is told.

#include "member_stories.h"
#include "queue_stories.h"

#define HELD_RUN "{'array':'0-127','hold':true,'run':{'cmd':'x','cpus':100}}"

static void act_as(struct world *w, const char *login, const char *id, const char *action,
                   const char *body, int status, const char *words)
{
    as(w, login, "POST", FORMAT(w, "/v1/runs/%s/actions/%s", id, action), body, status,
       requote(w, words));
}

static bool is_held_by_admin(struct world *w, unsigned number)
{
    return json_tree_is_true(element(w, number), "heldByAdmin");
}

static void expect_warning(const struct world *w, const char *words)
{
    const char *warning = w->answer.warning;
    if (words == NULL ? warning != NULL : warning == NULL || strstr(warning, words) == NULL)
        fail_msg("Wanted '%s', got '%s'", words != NULL ? words : "",
                 warning != NULL ? warning : "");
}

static void test_only_an_admin_releases_an_admins_hold(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "bob", "POST", "/v1/runs", HELD_RUN, 201, "");
    act_as(&w, "zoe", "1_70", "hold", "", 200, "'changed':1");
    world_store(&w);
    world_crash(&w);
    act_as(&w, "bob", "1_70", "release", "", 403, "an admin has held");
    act_as(&w, "bob", "1_70", "hold", "{'releasable':true}", 200, "'changed':0");
    act_as(&w, "bob", "1", "release", "", 200, "'changed':127");
    expect_warning(&w, "1 array task stays held");
    act_as(&w, "bob", "1_70", "cancel", "", 200, "'changed':1");
    act_as(&w, "bob", "1_70", "requeue", "", 200, "'changed':1");
    w.login = "ann"; // it is part of the outline
    IS(&w, 71, "Held");
    assert_true(is_held_by_admin(&w, 71));
    assert_false(is_held_by_admin(&w, 70));
    act_as(&w, "zoe", "1", "release", "", 200, "'changed':1");
    act_as(&w, "bob", "1", "hold", "", 200, "'changed':128");
    assert_false(is_held_by_admin(&w, 71));

    act_as(&w, "zoe", "1", "hold", "", 200, "'changed':128");
    act_as(&w, "zoe", "1_0", "hold", "{'releasable':true}", 200, "'changed':1");
    act_as(&w, "bob", "1", "release", "", 200, "'changed':1");
    as(&w, "zoe", "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':100,'user':'zoe'}}", 201, "");
    act_as(&w, "zoe", "129", "hold", "", 200, "'changed':1");
    assert_false(is_held_by_admin(&w, 129));
    close_cluster(&w);
}

static void test_an_admin_holds_what_she_requeues(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "bob", "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "");
    world_turn(&w, 5);
    act_as(&w, "zoe", "1", "requeue", "{'hold':true}", 200, "'changed':1");
    act_as(&w, "bob", "1", "release", "", 403, "an admin has held");
    world_turn(&w, 30);
    IS(&w, 1, "Held");
    act_as(&w, "bob", "1", "release", "", 403, "an admin has held");
    act_as(&w, "bob", "1", "cancel", "", 200, "");
    act_as(&w, "zoe", "1", "requeue", "", 200, "");
    world_turn(&w, 5);
    IS(&w, 1, "RUNNING");
    close_cluster(&w);
}

static void test_a_member_cancels_in_her_own_name(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v1/runs", HELD_RUN, 201, "");
    act_as(&w, "ann", "1_0", "cancel", "{'by':'root'}", 200, "");
    expect_warning(&w, "Only an admin");
    act_as(&w, "ci", "1_1", "cancel", "{'by':'ann'}", 200, "");
    act_as(&w, "zoe", "1_2", "cancel", "{'by':'root'}", 200, "");
    expect_at(&w, "/v1/runs/1?embed=elements&limit=3",
              "{'elements':[{'cancelledBy':'ann'},{'cancelledBy':'ann'},{'cancelledBy':'root'}]}");
    close_cluster(&w);
}

static void test_a_member_pays_for_ports_in_cpus(void **state)
{
    static const char tiny[] = "{'ports':16,'hold':true,'run':{'cmd':'x','cpus':0.01}}";
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v1/runs", tiny, 403, "its ports need 4 CPUs");
    as(&w, "ann", "POST", "/v1/runs", "{'ports':1,'run':{'cmd':'x','cpus':0.24}}", 403, "0.25");
    as(&w, "ann", "POST", "/v1/runs", "{'ports':4,'hold':true,'run':{'cmd':'x','cpus':1}}", 201,
       "");
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':0.01}}", 201, "");
    as(&w, "zoe", "POST", "/v1/runs", tiny, 201, "");
    close_cluster(&w);

    open_world(&w, 0, state);
    expect_answer(&w, "POST", "/v1/runs", tiny, 201, "");
    world_close(&w);
}

// An earlier release has accepted such runs from members, too.
static void test_a_stored_run_keeps_its_ports(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "zoe", "POST", "/v1/runs",
       "{'ports':1,'hold':true,'run':{'cmd':'x','cpus':0.1,'user':'ann'}}", 201, "");
    act_as(&w, "ann", "1", "update", "{'name':'other'}", 200, "");
    act_as(&w, "ann", "1", "cancel", "", 200, "'changed':1");
    act_as(&w, "ann", "1", "requeue", "", 200, "'changed':1");
    close_cluster(&w);
}

static void test_no_requeue_holds_for_every_client(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, "", ",'labels':{'slurm.no-requeue':'1'}");
    expect_answer(&w, "POST", "/v1/runs/1/actions/update", "{'requeue':true}", 422, "Requeue=1");
    act(&w, "1", "update", "{'requeue':false}");
    act(&w, "1", "cancel", "");
    expect_answer(&w, "POST", "/v1/runs/1/actions/requeue", "", 409, "--no-requeue");
    expect_answer(&w, "POST", "/v1/runs/1/actions/update", "{'name':'x'}", 409, "Submit it anew");
    submit(&w, "", ",'requeue':true");
    expect_answer(&w, "POST", "/v1/runs/2/actions/update", "{'labels':{'slurm.no-requeue':'1'}}",
                  422, "slurm.no-requeue");
    act(&w, "2", "update", "{'requeue':false,'labels':{'slurm.no-requeue':'1'}}");
    act(&w, "2", "update", "{'requeue':true,'labels':{'slurm.no-requeue':''}}");
    world_close(&w);
}

static void test_members_can_be_kept_to_the_queue(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/old','cmd':'x','cpus':0.1}", 201, "");
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'old','run':{'cmd':'x'}}", 201, "");
    as(&w, "zoe", "PUT", "/v1/queue/users/ann", "{'maxCpus':1}", 200, "");
    expect_warning(&w, NULL);
    world_turn(&w, 5);
    world_store(&w);
    w.options.keeps_members_to_queue = true;
    world_crash(&w);
    const char *const refused[][3] = {
        {"POST", "/v2/apps", "{'id':'/new','cmd':'x'}"},
        {"PUT", "/v2/groups/ann", "{'apps':[{'id':'new','cmd':'x'}]}"},
        {"PUT", "/v2/apps/old", "{'instances':2}"},
        {"PUT", "/v2/apps/old", "{'cpus':2}"},
        {"POST", "/v1/jobs", "{'id':'new','run':{'cmd':'x'}}"},
        {"POST", "/v1/jobs/old/runs", ""},
        {"POST", "/v1/jobs/old/schedules", "{'id':'s','cron':'* * * * *'}"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
        as(&w, "ann", refused[i][0], refused[i][1], refused[i][2], 403, "--members_queue_only");
    as(&w, "ann", "PUT", "/v2/apps/old", "{'instances':0}", 200, "");
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/new','cmd':'x'}", 201, "");
    as(&w, "zoe", "PUT", "/v1/queue/users/ann", "{'maxCpus':2}", 200, "");
    expect_warning(&w, NULL);
    close_cluster(&w);
}

static void test_a_mistyped_user_is_warned_of_and_forgotten(void **state)
{
    struct world w;
    open_cluster(&w, state);
    const char *const paths[] = {"/v1/queue/users/anm", "/v1/queue/accounts/lab"};
    const char *const bodies[] = {"{'weight':2}", "{'users':['zoe','ann','anm']}"};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        as(&w, "zoe", "PUT", paths[i], bodies[i], 200, "");
        expect_warning(&w, "'anm' is no member");
        world_store(&w);
        as(&w, "zoe", "DELETE", paths[i], "", 204, "");
        assert_int_equal(json_tree_get(world_get(&w, "/v1/queue/shares"), "users")->count, 0);
        assert_null(strstr(show_state(&w), "anm"));
    }
    close_cluster(&w);
}

static void reserve(struct world *w, const char *more, const char *warning)
{
    const char *host =
        json_tree_text(json_tree_get(world_get(w, "/v1/queue/nodes"), "nodes")->first, "host");
    long long start = now_ms(w) + INT64_C(1000) * HOUR;
    as(w, "zoe", "PUT", "/v1/queue/reservations/course",
       FORMAT(w, "{'hosts':['%s'],'start':%lld,'end':%lld%s}", host, start, start + 1000LL * HOUR,
              more),
       200, "");
    expect_warning(w, warning);
}

static void test_warnings_about_reservations(void **state)
{
    struct world w;
    open_cluster(&w, state);
    world_turn(&w, 3);
    w.login = "zoe";
    reserve(&w, "", "lists no user");
    reserve(&w, ",'users':['anm']", "'anm' is no member");
    as(&w, "zoe", "PUT", "/v1/queue/accounts/lab", "{'users':['bob']}", 200, "");
    reserve(&w, ",'users':['ann'],'accounts':['lab']", NULL);
    as(&w, "ann", "POST", "/v1/runs", "{'reservation':'course','nodes':2,'run':{'cmd':'x'}}", 201,
       "in its reservation");
    as(&w, "ann", "POST", "/v1/runs",
       FORMAT(&w, "{'reservation':'course','begin':%lld,'run':{'cmd':'x'}}",
              now_ms(&w) + 1000LL * DAY),
       201, "begins after the end of its reservation");
    as(&w, "ann", "POST", "/v1/runs", "{'reservation':'course','run':{'cmd':'x'}}", 201, "");
    as(&w, "bob", "POST", "/v1/runs", "{'reservation':'course','run':{'cmd':'x'}}", 201, "");
    as(&w, "zoe", "DELETE", "/v1/queue/accounts/lab", "", 204, "");
    expect_warning(&w, "1 waiting run can no longer start");
    reserve(&w, ",'users':['bob']", "2 waiting runs can no longer start");
    as(&w, "zoe", "DELETE", "/v1/queue/reservations/course", "", 204, "");
    expect_warning(&w, "1 waiting run can no longer start");
    expect_warning(&w, "`mesos queue list` shows which");
    close_cluster(&w);
}

static void reserve_for_ann(struct world *w, const char *name, int in_s, int length_s,
                            const char *host)
{
    long long start = now_ms(w) + 1000LL * in_s;
    put(w, FORMAT(w, "reservations/%s", name),
        FORMAT(w, "{'start':%lld,'end':%lld,'hosts':['%s'],'users':['ann']}", start,
               start + 1000LL * length_s, host));
}

static void test_a_run_without_a_limit_is_told_of_a_later_reservation(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    reserve_for_ann(&w, "mon", 0, 4 * HOUR, "a0");
    reserve_for_ann(&w, "elsewhere", 5 * HOUR, HOUR, "a1");
    reserve_for_ann(&w, "tue", 23 * HOUR, HOUR, "a0");
    unsigned endless = job(&w, "ann", 1, 0, ",'reservation':'mon'");
    assert_non_null(strstr(json_tree_text(w.json, "warning"), "'tue' has later"));
    unsigned brief = job(&w, "ann", 1, MINUTE, ",'reservation':'mon'");
    assert_false(json_tree_has(w.json, "warning"));
    job(&w, "ann", 1, 0, ",'reservation':'tue'");
    assert_false(json_tree_has(w.json, "warning"));
    world_turn(&w, 3);
    IS(&w, endless, "Reservation");
    IS(&w, brief, "RUNNING");
    reserve_for_ann(&w, "tue", 25 * HOUR, HOUR, "a0");
    job(&w, "ann", 1, 0, ",'reservation':'mon'");
    assert_false(json_tree_has(w.json, "warning"));
    world_turn(&w, 3);
    IS(&w, endless, "RUNNING");
    world_close(&w);
}

static void test_a_reservation_keeps_a_host_that_has_left(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.hides_nodes = true;
    skip_time(&w, MINUTE);
    put(&w, "reservations/r", "{'end':1800000000000,'hosts':['a0','away'],'users':['bob']}");
    w.hides_nodes = false;
    skip_time(&w, MINUTE);
    put(&w, "reservations/r", "{'end':1800000000000,'hosts':['a0','away'],'users':['ann','bob']}");
    expect_answer(&w, "PUT", "/v1/queue/reservations/r", "{'end':1800000000000,'hosts':['typo']}",
                  422, "is no host of an agent");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_an_admin_releases_an_admins_hold),
        cmocka_unit_test(test_an_admin_holds_what_she_requeues),
        cmocka_unit_test(test_a_member_cancels_in_her_own_name),
        cmocka_unit_test(test_a_member_pays_for_ports_in_cpus),
        cmocka_unit_test(test_a_stored_run_keeps_its_ports),
        cmocka_unit_test(test_no_requeue_holds_for_every_client),
        cmocka_unit_test(test_members_can_be_kept_to_the_queue),
        cmocka_unit_test(test_a_mistyped_user_is_warned_of_and_forgotten),
        cmocka_unit_test(test_warnings_about_reservations),
        cmocka_unit_test(test_a_run_without_a_limit_is_told_of_a_later_reservation),
        cmocka_unit_test(test_a_reservation_keeps_a_host_that_has_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
