// SPDX-License-Identifier: Apache-2.0
//
// The master of a secure cluster: members' frameworks, and how far it believes an agent.

#include <string.h>

#include "auth/acls.h"
#include "world.h"

#define EVENT(NAME) MESOS__V1__SCHEDULER__EVENT__TYPE__##NAME
#define TO_AGENT(NAME) MESETA__LINK__TO_AGENT__TYPE__##NAME

#define ROSTER(anns_role)                                                                          \
    "{\"version\":1,\"authorities\":[\"PEM\"],"                                                    \
    "\"masters\":[{\"name\":\"m1\",\"key\":\"aa\",\"address\":\"m1:5050\"}],"                      \
    "\"accounts\":[{\"name\":\"ann\",\"role\":\"" anns_role "\"},"                                 \
    "{\"name\":\"bob\",\"role\":\"member\"},{\"name\":\"ada\",\"role\":\"admin\"}]}"

struct scene {
    struct world w;
    struct roster *roster;
    struct acls *acls;
    struct stream s[2];
    struct end e[2];
};

static int begin(void **state)
{
    static const char text[] = ROSTER("member");
    struct scene *c = *state = mem_zalloc(sizeof(*c));
    struct error err;
    assert_int_equal(roster_parse(text, strlen(text), &c->roster, &err), 0);
    c->acls = acls_new();
    acls_set_roster(c->acls, c->roster);
    struct master_options options;
    master_options_init(&options);
    options.acls = c->acls;
    world_begin(&c->w, &options);
    return 0;
}

static int end(void **state)
{
    struct scene *c = *state;
    world_end(&c->w);
    acls_free(c->acls);
    roster_free(c->roster);
    mem_free(c);
    return 0;
}

static void set_roster(struct scene *c, const char *text)
{
    struct roster *next;
    assert_int_equal(roster_parse(text, strlen(text), &next, NULL), 0);
    roster_replace(c->roster, next);
}

// Returns the master's error, or "".
static const char *subscribe(struct scene *c, struct stream *s, const char *principal,
                             const char *user, const char *more)
{
    stream_subscribe(&c->w, s,
                     arena_printf(c->w.arena,
                                  "{\"framework_info\":{\"name\":\"f\",\"failover_timeout\":1000,"
                                  "\"principal\":\"%s\",\"user\":\"%s\"%s}}",
                                  principal, user, more));
    return s->events[0]->type == EVENT(ERROR) ? s->events[0]->error->message : "";
}

static void expect_part(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("'%s' lacks '%s'", text, part);
}

// `id` is "" for a new agent.
static void join(struct scene *c, struct end *e, const char *principal, int port, const char *id,
                 const char *frameworks)
{
    *e = (struct end){.base.principal = principal};
    const char *agent = arena_printf(
        c->w.arena,
        "\"agent\":{\"info\":{\"id\":{\"value\":\"%s\"},\"hostname\":\"h%d\",\"resources\":%s},"
        "\"version\":\"1.11.0\",\"pid\":\"slave(1)@10.0.0.1:%d\"}",
        id, port, amount(&c->w, "cpus:2;mem:1024;disk:1024"), port);
    if (id[0] == '\0')
        end_send(&c->w, e, "{\"type\":\"REGISTER\",\"register\":{%s}}", agent);
    else
        end_send(&c->w, e, "{\"type\":\"REREGISTER\",\"reregister\":{%s,\"frameworks\":[%s]}}",
                 agent, frameworks);
    world_settle(&c->w);
}

static void launch(struct scene *c, struct stream *s, const char *id, const char *more)
{
    world_pass(&c->w, 2);
    const Mesos__V1__Offer *offer = stream_offer(s);
    stream_call(&c->w, s,
                "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}],"
                "\"filters\":{\"refuse_seconds\":0},\"operations\":[{\"type\":\"LAUNCH\","
                "\"launch\":{\"task_infos\":[{\"name\":\"n\",\"task_id\":{\"value\":\"%s\"},"
                "\"agent_id\":{\"value\":\"%s\"},\"resources\":%s,%s}]}}]}",
                offer->id->value, id, offer->agent_id->value, amount(&c->w, "cpus:1;mem:32"), more);
}

// Returns what the master tells the agent about an upload in a task of that framework.
static bool may_order_upload(struct scene *c, const char *principal, const char *user)
{
    struct stream *s = &c->s[0];
    assert_string_equal(subscribe(c, s, principal, user, ""), "");
    launch(c, s, "t", "\"command\":{\"value\":\"true\"},\"data\":\"eA==\"");
    const Meseta__Link__ToAgent *sent = end_next(&c->e[0], TO_AGENT(RUN_TASK));
    assert_true(sent != NULL && sent->run_task->has_may_order_upload);
    master_teardown(c->w.master, s->framework_id, &c->w, c->w.now, &c->w.err);
    end_update(&c->w, &c->e[0], s->framework_id, "t", "TASK_KILLED", 'a');
    return sent->run_task->may_order_upload;
}

static void test_the_master_says_who_may_order_an_upload(void **state)
{
    static const char rules[] =
        "{\"run_tasks\":[{\"principals\":{\"type\":\"NONE\"},\"users\":{\"values\":[\"guest\"]}}]}";
    struct scene *c = *state;
    struct acls *confining;
    join(c, &c->e[0], "agent:a1", 5051, "", "");
    assert_true(may_order_upload(c, "master:m1", "root"));
    assert_true(may_order_upload(c, "ada", "ada"));
    assert_false(may_order_upload(c, "ann", "ann"));
    assert_true(may_order_upload(c, "login", "login"));
    assert_int_equal(acls_parse(rules, strlen(rules), &confining, NULL), 0);
    acls_replace(c->acls, confining);
    assert_true(may_order_upload(c, "login", "root"));
    assert_false(may_order_upload(c, "login", "login"));
}

static void test_subscribing(void **state)
{
    struct scene *c = *state;
    struct stream *s = &c->s[0];
    expect_part(subscribe(c, s, "ann", "root", ""), "set its user to 'ann', not 'root'");
    expect_part(subscribe(c, s, "ann", "", ""), "set its user to 'ann', not ''");
    expect_part(subscribe(c, s, "ann", "ann", ",\"role\":\"web\""), "only the role '*'");
    assert_string_equal(subscribe(c, s, "ann", "ann", ",\"role\":\"ann\""), "");
    assert_string_equal(s->framework_id, "M-0000.ann");
    for (size_t i = 1; i < 100; i++) {
        stream_break(&c->w, s);
        assert_string_equal(subscribe(c, s, "ann", "ann", ""), "");
    }
    stream_break(&c->w, s);
    expect_part(subscribe(c, s, "ann", "ann", ""), "100 frameworks");
    assert_string_equal(subscribe(c, s, "ann", "ann", ",\"id\":{\"value\":\"M-0000.ann\"}"), "");
}

static void test_ids_after_a_failover(void **state)
{
    struct scene *c = *state;
    struct stream *s = &c->s[0];
    world_fail_over(&c->w);
    expect_part(subscribe(c, s, "ann", "ann", ",\"id\":{\"value\":\"M-0000.bob\"}"), "is not of");
    expect_part(subscribe(c, s, "ann", "ann", ",\"id\":{\"value\":\"M-0001\"}"), "is not of");
    expect_part(subscribe(c, s, "ann", "ann", ",\"id\":{\"value\":\"M-0002.x.ann\"}"), "is not of");
    assert_string_equal(subscribe(c, s, "bob", "bob", ",\"id\":{\"value\":\"M-0000.bob\"}"), "");
}

static void test_launching(void **state)
{
    static const char *const refused[] = {
        "\"command\":{\"value\":\"id\",\"user\":\"root\"}",
        "\"command\":{\"value\":\"id\"},\"container\":{\"type\":\"DOCKER\"}",
        "\"executor\":{\"executor_id\":{\"value\":\"e\"},\"command\":{\"user\":\"bob\"}}",
    };
    struct scene *c = *state;
    struct stream *s = &c->s[0];
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, s, "ann", "ann", "");
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        launch(c, s, "t", refused[i]);
        expect_update(s, "t", "TASK_ERROR", "REASON_TASK_UNAUTHORIZED", NULL);
    }
    assert_null(end_next(&c->e[0], TO_AGENT(RUN_TASK)));
    launch(c, s, "t", "\"command\":{\"value\":\"id\"}");
    assert_non_null(end_next(&c->e[0], TO_AGENT(RUN_TASK)));
}

// An agent whose roster lags cannot tell her login from the service's.
static void test_a_member_names_no_host_for_an_upload(void **state)
{
    struct scene *c = *state;
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, &c->s[0], "ann", "ann", "");
    // "meseta-upload {}"
    launch(c, &c->s[0], "t",
           "\"command\":{\"value\":\"id\"},\"data\":\"bWVzZXRhLXVwbG9hZCB7fQ==\"");
    assert_null(end_next(&c->e[0], TO_AGENT(RUN_TASK)));
    expect_update(&c->s[0], "t", "TASK_ERROR", "REASON_TASK_UNAUTHORIZED", NULL);
}

#define ROSTER_OF_SHOP(more)                                                                       \
    "{\"version\":2,\"authorities\":[\"PEM\"],"                                                    \
    "\"masters\":[{\"name\":\"m1\",\"key\":\"aa\",\"address\":\"m1:5050\"}],"                      \
    "\"accounts\":[{\"name\":\"ci\",\"role\":\"member\",\"user\":\"project:shop\"}],"              \
    "\"projects\":[{\"name\":\"shop\"" more "}]}"
#define OCI_TASK(command, container)                                                               \
    "\"command\":{\"value\":\"id\"" command "},\"container\":{\"type\":\"MESOS\",\"oci\":{},"      \
    "\"mesos\":{\"image\":{\"type\":\"DOCKER\",\"docker\":{\"name\":\"i\"}}}" container "}"
#define BRIDGE ",\"network_infos\":[{\"name\":\"mesos-bridge\"}]"
#define VOLUME(source) ",\"volumes\":[{\"mode\":\"RO\",\"container_path\":\"/x\"," source "}]"

static void test_a_projects_framework_needs_node_access_for_paths_and_the_network(void **state)
{
    static const char *const refused[] = {
        OCI_TASK("", ""),
        OCI_TASK(",\"uris\":[{\"value\":\"/a\"}]", BRIDGE),
        OCI_TASK("", BRIDGE VOLUME("\"host_path\":\"/a\"")),
        OCI_TASK("", BRIDGE VOLUME(
                         "\"source\":{\"type\":\"HOST_PATH\",\"host_path\":{\"path\":\"/a\"}}")),
        OCI_TASK("", BRIDGE ",\"linux_info\":{\"ipc_mode\":\"SHARE_PARENT\"}"),
    };
    struct scene *c = *state;
    struct stream *s = &c->s[0];
    set_roster(c, ROSTER_OF_SHOP(",\"node_access\":false"));
    join(c, &c->e[0], "agent:a1", 1, "", "");
    assert_string_equal(subscribe(c, s, "ci", "project:shop", ""), "");
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        launch(c, s, "t", refused[i]);
        expect_update(s, "t", "TASK_ERROR", "REASON_TASK_UNAUTHORIZED", NULL);
    }
    // The agent of this test has no runtime oci, which the master checks next.
    launch(c, s, "t", OCI_TASK("", BRIDGE));
    expect_update(s, "t", "TASK_ERROR", "REASON_TASK_INVALID", NULL);
    set_roster(c, ROSTER_OF_SHOP(",\"node_access\":true"));
    launch(c, s, "t", refused[0]);
    expect_update(s, "t", "TASK_ERROR", "REASON_TASK_INVALID", NULL);
}

static void test_hoarded_offers_go_to_others(void **state)
{
    struct scene *c = *state;
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, &c->s[0], "ann", "ann", "");
    world_pass(&c->w, 2);
    stream_offer(&c->s[0]);
    world_pass(&c->w, 35);
    assert_non_null(stream_next(&c->s[0], EVENT(RESCIND)));
    assert_null(stream_next(&c->s[0], EVENT(OFFERS)));
    subscribe(c, &c->s[1], "master:m1", "root", "");
    world_pass(&c->w, 100);
    stream_offer(&c->s[1]);
    assert_null(stream_next(&c->s[1], EVENT(RESCIND)));
}

static void test_agent_cannot_end_anothers_task(void **state)
{
    struct scene *c = *state;
    struct stream *s = &c->s[0];
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, s, "ann", "ann", "");
    launch(c, s, "t", "\"command\":{\"value\":\"id\"}");
    join(c, &c->e[1], "agent:a2", 2, "", "");
    end_update(&c->w, &c->e[1], s->framework_id, "t", "TASK_FINISHED", 'a');
    assert_null(stream_next(s, EVENT(UPDATE)));
    assert_non_null(end_next(&c->e[1], TO_AGENT(ACKNOWLEDGE)));
}

// ---- frameworks from before she was a member ----

static const char old_id[] = ",\"id\":{\"value\":\"M-0007\"}";

static const char *report(struct scene *c, const char *principal)
{
    return arena_printf(c->w.arena,
                        "{\"info\":{\"id\":{\"value\":\"M-0007\"},\"name\":\"f\",\"user\":\"%s\","
                        "\"principal\":\"%s\"}}",
                        principal, principal);
}

// Of a framework in ann's name.
static const char *report_work(struct scene *c, const char *id, const char *work)
{
    return arena_printf(c->w.arena,
                        "{\"info\":{\"id\":{\"value\":\"%s\"},\"name\":\"f\",\"user\":\"ann\","
                        "\"principal\":\"ann\",\"checkpoint\":true}%s}",
                        id, work);
}

static const char *task(struct scene *c, const char *framework_id, const char *agent_id,
                        const char *user)
{
    return arena_printf(c->w.arena,
                        ",\"tasks\":[{\"name\":\"n\",\"task_id\":{\"value\":\"old\"},"
                        "\"framework_id\":{\"value\":\"%s\"},\"agent_id\":{\"value\":\"%s\"},"
                        "\"state\":\"TASK_RUNNING\",\"user\":\"%s\"}]",
                        framework_id, agent_id, user);
}

static const char *with_id(struct scene *c, const char *id)
{
    return arena_printf(c->w.arena, ",\"id\":{\"value\":\"%s\"}", id);
}

static void fail_over_with_two_agents(struct scene *c)
{
    join(c, &c->e[0], "agent:a1", 1, "", "");
    join(c, &c->e[1], "agent:a2", 2, "", "");
    world_fail_over(&c->w);
}

static void test_her_old_framework_stays_hers(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0", report(c, "ann"));
    join(c, &c->e[1], "agent:a2", 2, "M-S1", report(c, "ann"));
    expect_part(subscribe(c, &c->s[1], "bob", "bob", old_id), "is not of");
    assert_string_equal(subscribe(c, &c->s[0], "ann", "ann", old_id), "");
    stream_break(&c->w, &c->s[0]);
    assert_string_equal(subscribe(c, &c->s[0], "ann", "ann", old_id), "");
    assert_string_equal(c->s[0].framework_id, "M-0007");
}

static void test_agent_cannot_give_a_framework_away(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0", report(c, "ann"));
    expect_part(subscribe(c, &c->s[0], "ann", "ann", old_id), "Try again");
    join(c, &c->e[1], "agent:a2", 2, "M-S1", report(c, "web"));
    expect_part(subscribe(c, &c->s[0], "ann", "ann", old_id), "only an admin");
    assert_string_equal(subscribe(c, &c->s[0], "service", "web", old_id), "");
    const struct framework *f = map_get(&c->w.master->frameworks, "M-0007");
    assert_string_equal(f->info->user, "web");
}

// No other agent has contradicted, because the framework had no task.
static void test_an_admin_takes_back_what_an_agent_has_given(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0", report(c, "ann"));
    join(c, &c->e[1], "agent:a2", 2, "M-S1", "");
    assert_string_equal(subscribe(c, &c->s[0], "ann", "ann", old_id), "");
    assert_string_equal(subscribe(c, &c->s[1], "ada", "root", old_id), "");
    expect_part(subscribe(c, &c->s[0], "ann", "ann", old_id), "is not of");
}

// The id under which she goes on, or "wait".
static const char *complete(struct scene *c, const char *principal, const char *text)
{
    Mesos__V1__FrameworkID id = MESOS__V1__FRAMEWORK_ID__INIT;
    id.value = arena_strdup(c->w.arena, text);
    int r = master_complete_framework_id(c->w.master, principal, c->w.arena, &id, c->w.now, NULL);
    return r < 0 ? "wait" : id.value;
}

static void test_invented_ids_become_hers(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    assert_string_equal(complete(c, "ann", "own-id"), "wait");
    assert_string_equal(complete(c, "ann", "own-id.ann"), "own-id.ann");
    assert_string_equal(complete(c, "ada", "own-id"), "own-id");
    assert_string_equal(complete(c, "ann", "M-0007"), "wait");
    join(c, &c->e[0], "agent:a1", 1, "M-S0", report(c, "ann"));
    assert_string_equal(complete(c, "ann", "M-0007"), "wait");
    world_pass(&c->w, 700); // the other agent stays away
    assert_string_equal(complete(c, "ann", "M-0007"), "M-0007");
    assert_string_equal(complete(c, "bob", "M-0007"), "M-0007");
    assert_string_equal(complete(c, "ann", "M-0008"), "M-0008.ann");
    assert_string_equal(complete(c, "ann", "M-0000.bob"), "M-0000_bob.ann");
}

#define A_UUID "0b5c3a1e-7d42-4f6a-9c1d-2e8f5a6b7c90"

static void test_a_dead_machine_delays_a_new_id_only_briefly(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0", report(c, "ann"));
    world_pass(&c->w, 25);
    assert_string_equal(complete(c, "ann", "own"), "wait");
    c->w.now.mono += 10 * NS_PER_S; // nothing else has entered the master meanwhile
    assert_string_equal(complete(c, "ann", "own"), "own.ann");
    assert_string_equal(complete(c, "ann", "tutorial-" A_UUID), "tutorial-" A_UUID ".ann");
    assert_string_equal(complete(c, "ann", A_UUID), A_UUID ".ann");
    assert_string_equal(complete(c, "ann", A_UUID "-0007"), "wait"); // of her time as an admin
    assert_string_equal(complete(c, "ann", "M-0007"), "wait");
    set_roster(c, arena_printf(c->w.arena, "{\"was_open\":true,%s", &ROSTER("member")[1]));
    assert_string_equal(complete(c, "ann", "own"), "wait");
}

static void test_a_completed_id_needs_no_further_agent(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0", report_work(c, "own.ann", ""));
    assert_string_equal(complete(c, "ann", "own"), "own.ann");
}

static void test_an_agent_that_was_given_up_brings_her_old_id_back(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0", "");
    world_pass(&c->w, 700);
    assert_string_equal(subscribe(c, &c->s[0], "ann", "ann", with_id(c, complete(c, "ann", "own"))),
                        "");
    join(c, &c->e[1], "agent:a2", 2, "M-S1", report_work(c, "own", task(c, "own", "M-S1", "ann")));
    assert_string_equal(complete(c, "ann", "own"), "own");
    launch(c, &c->s[0], "t", "\"command\":{\"value\":\"id\"}");
    assert_string_equal(complete(c, "ann", "own"), "own.ann");
}

// ---- one person with two ranks ----

#define ROOTS_EXECUTOR                                                                             \
    "{\"executor_id\":{\"value\":\"e\"},\"command\":{\"value\":\"x\",\"user\":\"root\"}}"

static void test_she_moves_between_an_agent_and_a_master(void **state)
{
    struct scene *c = *state;
    set_roster(c, ROSTER("admin"));
    join(c, &c->e[0], "agent:a1", 1, "", "");
    assert_string_equal(subscribe(c, &c->s[0], "ann:member", "ann", ""), "");
    const char *id = with_id(c, c->s[0].framework_id);
    assert_string_equal(subscribe(c, &c->s[1], "ann", "ann", id), "");
    launch(c, &c->s[1], "t", "\"command\":{\"value\":\"id\"}");
    assert_string_equal(subscribe(c, &c->s[0], "ann:member", "ann", id), "");
    assert_string_equal(subscribe(c, &c->s[1], "ann", "ann", id), "");
    launch(c, &c->s[1], "u", "\"executor\":" ROOTS_EXECUTOR);
    expect_part(subscribe(c, &c->s[0], "ann:member", "ann", id), "only an admin");
}

static void test_no_member_gets_roots_executor(void **state)
{
    struct scene *c = *state;
    set_roster(c, ROSTER("admin"));
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, &c->s[0], "ann", "ann", "");
    const char *id = arena_strdup(c->w.arena, c->s[0].framework_id);
    launch(c, &c->s[0], "t", "\"executor\":" ROOTS_EXECUTOR);
    assert_non_null(end_next(&c->e[0], TO_AGENT(RUN_TASK)));
    expect_part(subscribe(c, &c->s[1], "ann:member", "ann", with_id(c, id)), "only an admin");
    assert_null(stream_next(&c->s[0], EVENT(ERROR)));
    set_roster(c, ROSTER("member"));
    stream_break(&c->w, &c->s[0]);
    expect_part(subscribe(c, &c->s[1], "ann", "ann", with_id(c, id)), "only an admin");
    world_pass(&c->w, 3000);
    assert_true(map_has(&c->w.master->frameworks, id));
    assert_string_equal(subscribe(c, &c->s[0], "ada", "ann", with_id(c, id)), "");
}

static void test_nor_does_she_after_a_failover(void **state)
{
    struct scene *c = *state;
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0",
         report_work(c, "a.ann", task(c, "a.ann", "M-S0", "root")));
    expect_part(subscribe(c, &c->s[0], "ann", "ann", with_id(c, "a.ann")), "only an admin");
    // She comes before the agent.
    assert_string_equal(subscribe(c, &c->s[0], "ann", "ann", with_id(c, "b.ann")), "");
    join(c, &c->e[1], "agent:a2", 2, "M-S1",
         report_work(c, "b.ann", ",\"executors\":[" ROOTS_EXECUTOR "]"));
    assert_int_equal(stream_call(&c->w, &c->s[0],
                                 "\"type\":\"MESSAGE\",\"message\":{\"agent_id\":{\"value\":"
                                 "\"M-S1\"},\"executor_id\":{\"value\":\"e\"},\"data\":\"\"}"),
                     403);
    expect_part(subscribe(c, &c->s[1], "ann", "ann", with_id(c, "b.ann")), "only an admin");
}

static void test_checkpoint_stays(void **state)
{
    struct scene *c = *state;
    set_roster(c, ROSTER("admin"));
    fail_over_with_two_agents(c);
    join(c, &c->e[0], "agent:a1", 1, "M-S0", report_work(c, "a.ann", ""));
    const struct framework *f = map_get(&c->w.master->frameworks, "a.ann");
    assert_string_equal(subscribe(c, &c->s[0], "ann", "ann", with_id(c, "a.ann")), "");
    assert_true(f->info->checkpoint);
    assert_string_equal(subscribe(c, &c->s[1], "ann:member", "ann", with_id(c, "a.ann")), "");
    assert_true(f->info->checkpoint);
}

// ---- other limits ----

static void test_tasks_outlast_a_removed_account(void **state)
{
    struct scene *c = *state;
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, &c->s[0], "ann", "ann", "");
    launch(c, &c->s[0], "t", "\"command\":{\"value\":\"id\"}");
    subscribe(c, &c->s[1], "ann", "ann", "");
    set_roster(c, ROSTER("none"));
    stream_break(&c->w, &c->s[0]);
    stream_break(&c->w, &c->s[1]);
    world_pass(&c->w, 3000);
    assert_true(map_has(&c->w.master->frameworks, c->s[0].framework_id));
    assert_false(map_has(&c->w.master->frameworks, c->s[1].framework_id)); // it has no task
}

// Returns whether the master has it an hour after a failover. It has no principal, as in an open
// cluster.
static bool waits_for_framework(struct scene *c, const char *checkpoint, bool has_task)
{
    world_fail_over(&c->w);
    const char *id = arena_printf(c->w.arena, "F-%lld", (long long)c->w.now.mono);
    join(c, &c->e[0], "agent:a1", 1, "M-S0",
         arena_printf(c->w.arena,
                      "{\"info\":{\"id\":{\"value\":\"%s\"},\"name\":\"f\",\"user\":\"root\","
                      "\"checkpoint\":%s}%s}",
                      id, checkpoint, has_task ? task(c, id, "M-S0", "root") : ""));
    assert_true(map_has(&c->w.master->frameworks, id));
    world_pass(&c->w, 3600);
    return map_has(&c->w.master->frameworks, id);
}

static void test_tasks_outlast_a_lock_in_place(void **state)
{
    struct scene *c = *state;
    join(c, &c->e[0], "agent:a1", 1, "", "");
    assert_false(waits_for_framework(c, "true", true));
    set_roster(c, arena_printf(c->w.arena, "{\"was_open\":true,%s", &ROSTER("member")[1]));
    assert_false(waits_for_framework(c, "true", false));
    assert_false(waits_for_framework(c, "false", true)); // it cannot be from before the lock
    assert_true(waits_for_framework(c, "true", true));
}

// Nothing has watched what it ran as root.
static void test_a_service_that_was_roots_shuts_out_members(void **state)
{
    static const char label[] = ",\"labels\":{\"labels\":[{\"key\":\"marathon_state\"}]}";
    struct scene *c = *state;
    struct stream third = {0};
    set_roster(c, ROSTER("admin"));
    assert_string_equal(subscribe(c, &c->s[0], "ann", "ann", label), "");
    const char *more = arena_printf(c->w.arena, ",\"id\":{\"value\":\"%s\"}%s",
                                    c->s[0].events[0]->subscribed->framework_id->value, label);
    assert_string_equal(subscribe(c, &c->s[1], "ann", "root", more), "");
    assert_string_equal(subscribe(c, &third, "ann", "ann", more), "");
    stream_break(&c->w, &third);
    set_roster(c, ROSTER("member"));
    third = (struct stream){0};
    expect_part(subscribe(c, &third, "ann", "ann", more), "has had another account");
}

static void test_the_services_name_is_taken(void **state)
{
    struct scene *c = *state;
    stream_subscribe(&c->w, &c->s[0],
                     "{\"framework_info\":{\"name\":\"marathon\",\"principal\":\"ann\","
                     "\"user\":\"ann\"}}");
    assert_int_equal(c->s[0].events[0]->type, EVENT(ERROR));
    expect_part(c->s[0].events[0]->error->message, "another name");
}

static void test_a_members_executor_runs_only_her_tasks(void **state)
{
    struct scene *c = *state;
    struct stream *s = &c->s[0];
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, s, "ada", "ann", "");
    world_pass(&c->w, 2);
    const Mesos__V1__Offer *offer = stream_offer(s);
    stream_call(&c->w, s,
                "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}],"
                "\"operations\":[{\"type\":\"LAUNCH_GROUP\",\"launch_group\":{\"executor\":{"
                "\"type\":\"DEFAULT\",\"executor_id\":{\"value\":\"e\"},\"resources\":%s},"
                "\"task_group\":{\"tasks\":[{\"name\":\"n\",\"task_id\":{\"value\":\"t\"},"
                "\"agent_id\":{\"value\":\"%s\"},\"resources\":%s,"
                "\"command\":{\"value\":\"id\",\"user\":\"root\"}}]}}}]}",
                offer->id->value, amount(&c->w, "cpus:0.1;mem:32"), offer->agent_id->value,
                amount(&c->w, "cpus:1;mem:32"));
    expect_update(s, "t", "TASK_ERROR", "REASON_TASK_GROUP_UNAUTHORIZED", NULL);
}

static void test_a_launch_names_its_members(void **state)
{
    struct scene *c = *state;
    struct stream *s = &c->s[0];
    join(c, &c->e[0], "agent:a1", 1, "", "");
    subscribe(c, s, "ada", "root", "");
    launch(c, s, "t", "\"command\":{\"value\":\"id\",\"user\":\"ann\"}");
    const Meseta__Link__ToAgent__RunTask *run = end_next(&c->e[0], TO_AGENT(RUN_TASK))->run_task;
    assert_int_equal(run->n_members, 1);
    assert_string_equal(run->members[0]->user, "ann");
    assert_false(run->members[0]->is_login);
    world_pass(&c->w, 2);
    const Mesos__V1__Offer *offer = stream_offer(s);
    stream_call(&c->w, s,
                "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}],"
                "\"operations\":[{\"type\":\"LAUNCH_GROUP\",\"launch_group\":{\"executor\":{"
                "\"framework_id\":{\"value\":\"%s\"},"
                "\"type\":\"DEFAULT\",\"executor_id\":{\"value\":\"e\"},\"resources\":%s},"
                "\"task_group\":{\"tasks\":[{\"name\":\"n\",\"task_id\":{\"value\":\"u\"},"
                "\"agent_id\":{\"value\":\"%s\"},\"resources\":%s,"
                "\"command\":{\"value\":\"id\",\"user\":\"bob\"}}]}}}]}",
                offer->id->value, s->framework_id, amount(&c->w, "cpus:0.1;mem:32;disk:32"),
                offer->agent_id->value, amount(&c->w, "cpus:0.1;mem:32"));
    const Meseta__Link__ToAgent__RunTaskGroup *group =
        end_next(&c->e[0], TO_AGENT(RUN_TASK_GROUP))->run_task_group;
    assert_int_equal(group->n_members, 1);
    assert_string_equal(group->members[0]->user, "bob");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_subscribing),
        TEST(test_ids_after_a_failover),
        TEST(test_launching),
        TEST(test_a_member_names_no_host_for_an_upload),
        TEST(test_a_projects_framework_needs_node_access_for_paths_and_the_network),
        TEST(test_hoarded_offers_go_to_others),
        TEST(test_agent_cannot_end_anothers_task),
        TEST(test_her_old_framework_stays_hers),
        TEST(test_agent_cannot_give_a_framework_away),
        TEST(test_an_admin_takes_back_what_an_agent_has_given),
        TEST(test_invented_ids_become_hers),
        TEST(test_a_dead_machine_delays_a_new_id_only_briefly),
        TEST(test_a_completed_id_needs_no_further_agent),
        TEST(test_an_agent_that_was_given_up_brings_her_old_id_back),
        TEST(test_she_moves_between_an_agent_and_a_master),
        TEST(test_no_member_gets_roots_executor),
        TEST(test_nor_does_she_after_a_failover),
        TEST(test_checkpoint_stays),
        TEST(test_tasks_outlast_a_removed_account),
        TEST(test_tasks_outlast_a_lock_in_place),
        TEST(test_a_launch_names_its_members),
        TEST(test_a_service_that_was_roots_shuts_out_members),
        TEST(test_the_services_name_is_taken),
        TEST(test_the_master_says_who_may_order_an_upload),
        TEST(test_a_members_executor_runs_only_her_tasks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
