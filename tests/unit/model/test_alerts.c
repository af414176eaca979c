// SPDX-License-Identifier: Apache-2.0
//
// The causes of troubles, and the alerts that a leader makes of them.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/log.h"
#include "base/text.h"
#include "model/trouble_alerts.h"
#include "wire/json_tree.h"

#define DELAY_NS (30 * NS_PER_S)

static struct troubles *set;
static struct trouble_alerts *alerts;
static struct arena *arena;
static struct instant now;
static struct buf stored;
static struct map drained;
static bool knows_backups, has_recipients;

static void ignore_log(void *ctx, enum log_level level, const char *file, int line,
                       const char *text, size_t size)
{
    (void)ctx, (void)level, (void)file, (void)line, (void)text, (void)size;
}

static void elect(void)
{
    troubles_free(set);
    trouble_alerts_free(alerts);
    set = troubles_new();
    alerts =
        trouble_alerts_new(stored.size > 0 ? stored.data : NULL, DELAY_NS, has_recipients, now);
}

static int set_up(void **state)
{
    (void)state;
    log_set_sink(ignore_log, NULL);
    arena = arena_new(0, 0);
    now = (struct instant){.mono = NS_PER_S, .wall = 1000 * NS_PER_S};
    knows_backups = true;
    has_recipients = false;
    elect();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    set = troubles_free(set);
    alerts = trouble_alerts_free(alerts);
    buf_free(&stored);
    map_free(&drained);
    arena_free(arena);
    return 0;
}

static const char *name_node(void *ctx, const char *host)
{
    (void)ctx;
    return strcmp(host, "10.0.0.3") == 0 ? "m3" : NULL;
}

static void store(void)
{
    buf_clear(&stored);
    trouble_alerts_put(alerts, &stored);
}

static void pass(int seconds)
{
    for (int i = 0; i < seconds; i++) {
        now.mono += NS_PER_S;
        now.wall += NS_PER_S;
        troubles_step(set, now);
        troubles_find_causes(set, name_node, NULL);
        if (trouble_alerts_review(alerts, set, "shop", &drained, knows_backups, now))
            store();
    }
}

static void raise_one(enum trouble_kind kind, const char *subject)
{
    troubles_raise(set, &(struct trouble){.kind = kind, .subject = subject}, now);
}

static const struct json_tree *deliver(void)
{
    struct json_tree *json;
    const char *text = trouble_alerts_next(alerts);
    assert_non_null(text);
    text = arena_strdup(arena, text);
    assert_int_equal(json_tree_read(arena, text, strlen(text), &json, NULL), 0);
    trouble_alerts_drop(alerts);
    store();
    return json;
}

// Delivers the only message, which must have so many problems and ends.
static const struct json_tree *expect(size_t problems, size_t cleared)
{
    const struct json_tree *message = deliver();
    assert_null(trouble_alerts_next(alerts));
    assert_int_equal(json_tree_get(message, "problems")->count, problems);
    assert_int_equal(json_tree_get(message, "cleared")->count, cleared);
    return message;
}

static void assert_says(const struct json_tree *message, const char *part)
{
    if (strstr(json_tree_text(message, "text"), part) == NULL)
        fail_msg("'%s' is not in '%s'", part, json_tree_text(message, "text"));
}

static void expect_silence(int seconds)
{
    pass(seconds);
    assert_null(trouble_alerts_next(alerts));
}

static void a_dead_node_is_two_messages(void **state)
{
    (void)state;
    raise_one(TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
    raise_one(TROUBLE_NO_QUORUM_MARGIN, "masters");
    expect_silence(15);
    raise_one(TROUBLE_AGENT_DISCONNECTED, "m3");
    troubles_raise(
        set, &(struct trouble){TROUBLE_APP_DOWN_NO_ROOM, "/db", .user = "ann", .node = "m3"}, now);
    pass(35);
    const struct json_tree *problem = json_tree_get(expect(1, 0), "problems")->first;
    assert_string_equal(json_tree_text(problem, "subject"), "m3");
    assert_int_equal(json_tree_get(problem, "effects")->count, 3);

    raise_one(TROUBLE_SERVICE_DOWN, "10.0.0.3:8080");
    troubles_clear(set, TROUBLE_AGENT_DISCONNECTED, "m3");
    raise_one(TROUBLE_AGENT_UNREACHABLE, "m3");
    expect_silence(300);
    troubles_clear(set, TROUBLE_AGENT_UNREACHABLE, "m3");
    expect_silence(10);
    troubles_clear(set, TROUBLE_APP_DOWN_NO_ROOM, "/db");
    expect_silence(100);
    troubles_clear(set, TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
    troubles_clear(set, TROUBLE_NO_QUORUM_MARGIN, "masters");
    expect_silence(100);
    troubles_clear(set, TROUBLE_SERVICE_DOWN, "10.0.0.3:8080");
    pass(300);
    assert_says(expect(0, 1), "[shop] No longer true: Agent m3");
}

static void a_daemon_that_fails_much_later_is_news(void **state)
{
    (void)state;
    raise_one(TROUBLE_AGENT_DISCONNECTED, "m3");
    pass(3600);
    expect(1, 0);
    raise_one(TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
    pass(60);
    assert_non_null(strstr(json_tree_text(expect(1, 0), "subject"), "Node m3: Master 10.0.0.3"));
}

static void work_and_passing_troubles_are_not_sent(void **state)
{
    (void)state;
    raise_one(TROUBLE_APP_DOWN_CRASHES, "/web");
    raise_one(TROUBLE_AGENTS_UNREPORTED, "n1");
    raise_one(TROUBLE_GPU_IDLE, "n1");
    raise_one(TROUBLE_ALERT_FAILED, "cluster");
    raise_one(TROUBLE_SERVICE_MISSING, "cluster");
    expect_silence(20);
    troubles_clear(set, TROUBLE_SERVICE_MISSING, "cluster");
    expect_silence(300);
}

static void report(const char *source, const char *json)
{
    const struct trouble_source from = {source, .count_max = 10};
    assert_int_equal(troubles_take_report(set, &from, json, strlen(json), now, NULL), 0);
}

static void a_new_leader_announces_no_end_that_it_cannot_know(void **state)
{
    (void)state;
    report("service/f1", "{\"troubles\": [{\"kind\": \"state_lost\", \"subject\": \"marathon\"}]}");
    report("10.0.0.3:5050",
           "{\"troubles\": [{\"kind\": \"disk_full\", \"subject\": \"10.0.0.3:5050\"}]}");
    raise_one(TROUBLE_BACKUP_FAILED, "m1");
    pass(60);
    expect(3, 0);

    elect();
    knows_backups = false;
    raise_one(TROUBLE_MASTER_STARTS, "m3:5050");
    raise_one(TROUBLE_SERVICE_UNREPORTED, "marathon");
    expect_silence(100);
    troubles_clear(set, TROUBLE_MASTER_STARTS, "m3:5050");
    raise_one(TROUBLE_DISK_FULL, "10.0.0.3:5050"); // now its own
    expect_silence(100);
    troubles_clear(set, TROUBLE_SERVICE_UNREPORTED, "marathon");
    knows_backups = true;
    pass(60);
    expect(0, 2);
}

static void a_dead_nodes_own_troubles_do_not_clear(void **state)
{
    (void)state;
    report("agent/S1", "{\"troubles\": [{\"kind\": \"gpu_failed\", \"subject\": \"n1\"}]}");
    pass(60);
    expect(1, 0);
    troubles_drop_source(set, "agent/S1");
    raise_one(TROUBLE_AGENT_DISCONNECTED, "n1");
    pass(300);
    expect(1, 0);
}

static void undelivered_messages_survive_a_failover(void **state)
{
    (void)state;
    raise_one(TROUBLE_NO_AGENTS, "cluster");
    pass(60);
    troubles_clear(set, TROUBLE_NO_AGENTS, "cluster");
    pass(60);
    elect();
    pass(100);
    assert_int_equal(json_tree_get(deliver(), "problems")->count, 1);
    expect(0, 1);
}

static void a_thousand_nodes_are_a_few_messages(void **state)
{
    (void)state;
    for (int i = 0; i < 1000; i++) {
        const struct trouble trouble = {
            TROUBLE_AGENT_UNREACHABLE, arena_printf(arena, "node%d", i),
            .key = arena_printf(arena, "beed2e72-8e03-4895-bbee-06fe84e2b6c3-S%d", i)};
        troubles_raise(set, &trouble, now);
        pass(i % 25 == 0);
    }
    pass(120);
    size_t count = 0, told = 0;
    for (; trouble_alerts_next(alerts) != NULL; count++) {
        assert_true(stored.size < 512 * 1024);
        const struct json_tree *message = deliver();
        assert_true(strlen(json_tree_text(message, "text")) < 16000); // Mattermost's limit
        told += json_tree_get(message, "problems")->count +
                (size_t)json_tree_integer(message, "omitted");
    }
    assert_int_equal(count, 2);
    assert_int_equal(told, 1000);
    elect();
    pass(120);
    const struct json_tree *message = deliver();
    assert_int_equal(json_tree_get(message, "cleared")->count +
                         (size_t)json_tree_integer(message, "omitted"),
                     1000);
}

static void a_text_mentions_nobody(void **state)
{
    (void)state;
    troubles_raise(
        set, &(struct trouble){TROUBLE_AGENT_UNHEALTHY, "n1", .values = {"<!channel> @all"}}, now);
    pass(60);
    assert_non_null(strstr(json_tree_text(expect(1, 0), "text"), "< !channel> @ all"));
}

static void report_package(const char *kind, const char *node)
{
    report("service/f1",
           arena_printf(arena,
                        "{\"troubles\": [{\"kind\": \"%s\", \"subject\": \"/backup/restic\", "
                        "\"user\": \"root\", \"node\": \"%s\", \"package\": true}]}",
                        kind, node));
}

static void a_package_that_is_down_is_two_messages(void **state)
{
    (void)state;
    report_package("app_starting", "");
    expect_silence(100);
    report_package("app_short_crashes", "");
    expect_silence(100);
    report_package("app_down_crashes", "");
    pass(60);
    assert_says(expect(1, 0), "Critical: /backup/restic is down");
    report_package("app_recovering", "");
    expect_silence(100);
    report_package("app_down_not_ready", "");
    expect_silence(100);
    troubles_drop_source(set, "service/f1");
    pass(60);
    expect(0, 1);
}

static void a_dead_node_is_as_severe_as_its_effects(void **state)
{
    (void)state;
    report_package("app_down_agent_away", "n1");
    pass(5);
    raise_one(TROUBLE_AGENT_DISCONNECTED, "n1");
    pass(300);
    const struct json_tree *message = expect(1, 0);
    assert_says(message, "[shop] Critical: Agent n1");
    assert_string_equal(json_tree_text(json_tree_get(message, "problems")->first, "severity"),
                        "critical");
    troubles_clear(set, TROUBLE_AGENT_DISCONNECTED, "n1");
    pass(5);
    troubles_drop_source(set, "service/f1");
    pass(300);
    expect(0, 1);
}

static void a_flapping_node_is_two_messages(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++) {
        if (i == 2)
            raise_one(TROUBLE_AGENT_FLAPS, "m3");
        raise_one(TROUBLE_NO_QUORUM_MARGIN, "masters");
        pass(4);
        raise_one(TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
        pass(6);
        raise_one(TROUBLE_AGENT_DISCONNECTED, "m3");
        pass(14);
        troubles_clear(set, TROUBLE_NO_QUORUM_MARGIN, "masters");
        troubles_clear(set, TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
        troubles_clear(set, TROUBLE_AGENT_DISCONNECTED, "m3");
        pass(7);
    }
    assert_says(expect(1, 0), "does not answer");
    expect_silence(100);
    troubles_clear(set, TROUBLE_AGENT_FLAPS, "m3");
    pass(300);
    expect(0, 1);
}

static void short_troubles_that_are_far_apart_are_not_sent(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        raise_one(TROUBLE_AGENT_DISCONNECTED, "n1");
        pass(24);
        troubles_clear(set, TROUBLE_AGENT_DISCONNECTED, "n1");
        expect_silence(31);
    }
}

static void stop_drained_master(void)
{
    map_put(&drained, "m3", &drained);
    raise_one(TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
    raise_one(TROUBLE_NO_QUORUM_MARGIN, "masters");
    raise_one(TROUBLE_SERVICE_DOWN, "10.0.0.3:8080");
}

static void a_drained_node_has_a_grace_period(void **state)
{
    (void)state;
    stop_drained_master();
    pass(60);
    troubles_clear(set, TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
    troubles_clear(set, TROUBLE_NO_QUORUM_MARGIN, "masters");
    pass(10);
    troubles_clear(set, TROUBLE_SERVICE_DOWN, "10.0.0.3:8080");
    expect_silence(1000);
    stop_drained_master();
    expect_silence(890);
    pass(1000);
    assert_says(expect(1, 0), "\nNode m3 is drained.\n");
}

static void a_critical_effect_ends_the_grace_period(void **state)
{
    (void)state;
    stop_drained_master();
    expect_silence(300);
    troubles_raise(
        set, &(struct trouble){TROUBLE_APP_DOWN_NO_ROOM, "/db", .user = "ann", .node = "m3"}, now);
    pass(5);
    assert_says(expect(1, 0), "Critical: Node m3");
    expect_silence(1000);
}

static void raise_db(enum trouble_kind kind, bool is_package)
{
    const struct trouble trouble = {kind,          "/db",        .values = {"0", "1", "m3", "S3"},
                                    .user = "ann", .node = "m3", .is_package = is_package};
    troubles_raise(set, &trouble, now);
}

static void a_forgotten_drain_is_two_messages(void **state)
{
    (void)state;
    for (int is_package = 0; is_package < 2; is_package++) {
        map_put(&drained, "m3", &drained);
        raise_db(TROUBLE_APP_DOWN_AGENT_CLOSED, is_package);
        expect_silence(890);
        pass(1000);
        const struct json_tree *message = expect(1, 0);
        assert_says(message, "Critical: /db is down");
        assert_says(message, "`mesos node resume m3`");
        map_remove(&drained, "m3");
        troubles_clear(set, TROUBLE_APP_DOWN_AGENT_CLOSED, "/db");
        pass(100);
        expect(0, 1);
    }
}

static void the_reboot_of_a_drained_node_with_a_volume_is_not_sent(void **state)
{
    (void)state;
    for (int is_package = 0; is_package < 2; is_package++) {
        map_put(&drained, "m3", &drained);
        raise_db(TROUBLE_APP_DOWN_AGENT_CLOSED, is_package);
        expect_silence(100);
        raise_one(TROUBLE_AGENT_DISCONNECTED, "m3");
        expect_silence(5);
        troubles_clear(set, TROUBLE_APP_DOWN_AGENT_CLOSED, "/db");
        raise_db(TROUBLE_APP_VOLUME_AWAY, is_package);
        expect_silence(300);
        troubles_clear(set, TROUBLE_AGENT_DISCONNECTED, "m3");
        expect_silence(5);
        troubles_clear(set, TROUBLE_APP_VOLUME_AWAY, "/db");
        raise_db(TROUBLE_APP_DOWN_AGENT_CLOSED, is_package);
        expect_silence(100);
        map_remove(&drained, "m3");
        expect_silence(5);
        troubles_clear(set, TROUBLE_APP_DOWN_AGENT_CLOSED, "/db");
        raise_db(TROUBLE_APP_DOWN_NOT_READY, is_package);
        expect_silence(10);
        troubles_clear(set, TROUBLE_APP_DOWN_NOT_READY, "/db");
        expect_silence(1000);
    }
}

static void a_drained_node_that_stays_off_is_sent_with_its_apps(void **state)
{
    (void)state;
    map_put(&drained, "m3", &drained);
    raise_one(TROUBLE_AGENT_UNREACHABLE, "m3");
    raise_db(TROUBLE_APP_VOLUME_AWAY, false);
    expect_silence(890);
    pass(1000);
    assert_says(expect(1, 0), "\n- /db is down");
}

static void raise_failed_backup(const char *volume, const char *node)
{
    troubles_raise(
        set, &(struct trouble){TROUBLE_VOLUME_BACKUP_FAILED, volume, .user = "ann", .node = node},
        now);
}

static void failed_backups_are_effects_of_a_closed_port(void **state)
{
    (void)state;
    raise_one(TROUBLE_AGENT_PORT_CLOSED, "m3");
    raise_failed_backup("db", "m3");
    raise_failed_backup("notes", "m3");
    raise_failed_backup("far", "m4");
    pass(3600);
    assert_says(expect(2, 0), "\n- The last backup of the volume notes");
    troubles_clear(set, TROUBLE_AGENT_PORT_CLOSED, "m3");
    pass(800);
    expect(0, 1);
    troubles_clear(set, TROUBLE_VOLUME_BACKUP_FAILED, "db"); // its next attempt has succeeded
    pass(200);
    assert_says(expect(1, 0), "Warning: The last backup of the volume notes");
}

static void a_command_of_the_system_has_its_place(void **state)
{
    (void)state;
    troubles_raise(set, &(struct trouble){TROUBLE_PRIVATE_PORT_CLOSED, "m4", .values = {"ufw"}},
                   now);
    raise_one(TROUBLE_MASTER_DOWN, "10.0.0.3:5050");
    raise_one(TROUBLE_TWO_MASTERS, "masters");
    pass(60);
    const struct json_tree *message = expect(3, 0);
    assert_says(message, "\nOn m4:\n$ sudo ufw ");
    assert_says(message, "\nOn m3:\n$ sudo systemctl start mesos-master");
    assert_null(strstr(json_tree_text(message, "text"), ":\n$ mesos "));
}

// ---- owners ----

static void raise_of(const char *user, enum trouble_kind kind, const char *subject)
{
    troubles_raise(set, &(struct trouble){kind, subject, .user = user}, now);
}

static void each_owner_has_her_own_messages(void **state)
{
    (void)state;
    raise_of("project:team", TROUBLE_APP_DOWN_CRASHES, "/team/web");
    raise_of("project:team", TROUBLE_APP_NOT_SPREAD, "/team/worker");
    raise_of("bob", TROUBLE_RUN_OVER_LIMIT, "17");
    pass(60);
    const struct json_tree *message = expect(1, 0);
    assert_says(message, "[shop] For project team: Critical: /team/web is down");
    assert_string_equal(json_tree_text(message, "user"), "project:team");

    // A site that is down in another way has not recovered, also for the next leader.
    elect();
    raise_of("project:team", TROUBLE_APP_RECOVERING, "/team/web");
    expect_silence(200);
    troubles_clear(set, TROUBLE_APP_RECOVERING, "/team/web");
    raise_of("project:team", TROUBLE_APP_DOWN_UNHEALTHY, "/team/web");
    expect_silence(200);

    troubles_clear(set, TROUBLE_APP_DOWN_UNHEALTHY, "/team/web");
    raise_of("bob", TROUBLE_JOB_FAILING, "nightly");
    pass(60);
    elect();
    for (int i = 0; i < 2; i++) {
        message = deliver();
        bool is_bobs = strcmp(json_tree_text(message, "user"), "bob") == 0;
        assert_says(message,
                    is_bobs ? "For bob: Warning: The job nightly" : "No longer true: /team/web");
        assert_null(strstr(json_tree_text(message, "text"), is_bobs ? "team" : "nightly"));
    }
    assert_null(trouble_alerts_next(alerts));
}

static void an_owner_is_told_of_releases_and_schedules(void **state)
{
    (void)state;
    raise_of("ann", TROUBLE_RELEASE_FAILED, "/ann/shop");
    raise_of("ann", TROUBLE_CRON_FAILING, "/ann/shop/report");
    raise_of("ann", TROUBLE_CRON_LATE, "/ann/shop/mail");
    pass(60);
    expect(3, 0);
}

static void an_owner_with_her_own_address_is_told_of_effects(void **state)
{
    (void)state;
    has_recipients = true;
    elect();
    raise_one(TROUBLE_AGENT_DISCONNECTED, "m3");
    raise_db(TROUBLE_APP_DOWN_AGENT_AWAY, false);
    pass(60);
    assert_false(json_tree_has(deliver(), "user"));
    assert_says(expect(1, 0), "For ann: Critical: /db is down");
    troubles_clear(set, TROUBLE_APP_DOWN_AGENT_AWAY, "/db"); // it runs on another node
    pass(60);
    assert_says(expect(0, 1), "For ann: No longer true");
}

static void many_failures_of_one_owner_hold_up_nobody(void **state)
{
    (void)state;
    size_t count = 0;
    for (int minute = 0; minute < 60; minute++) {
        troubles_begin_survey(set);
        for (int i = 0; i < 300; i++)
            raise_of("bob", TROUBLE_APP_DOWN_CRASHES,
                     arena_printf(arena, "/bob/%d/%d", minute / 2, i));
        troubles_end_survey(set);
        pass(60);
        for (; trouble_alerts_next(alerts) != NULL && minute < 50; count++)
            deliver();
        assert_true(stored.size < 24 * 1024);
    }
    assert_in_range(count, 10, 16);
    raise_of("ann", TROUBLE_APP_DOWN_CRASHES, "/ann/web");
    raise_one(TROUBLE_NO_AGENTS, "cluster");
    pass(60);
    assert_false(json_tree_has(deliver(), "user"));
    // Bob's message has had its attempts, and stays.
    assert_string_equal(json_tree_text(deliver(), "user"), "ann");
    assert_string_equal(json_tree_text(deliver(), "user"), "bob");
}

static void the_state_of_many_owners_is_limited(void **state)
{
    (void)state;
    for (int i = 0; i < 3000; i++)
        raise_of(arena_printf(arena, "user%d", i / 10), TROUBLE_APP_DOWN_CRASHES,
                 arena_printf(arena, "/%d", i));
    for (int i = 0; i < 60; i++) {
        pass(1);
        assert_true(stored.size < 256 * 1024);
        while (trouble_alerts_next(alerts) != NULL)
            trouble_alerts_drop(alerts);
    }
    assert_true(stored.size > 128 * 1024);
    raise_one(TROUBLE_NO_AGENTS, "cluster");
    pass(31);
    assert_false(json_tree_has(expect(1, 0), "user"));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(a_dead_node_is_two_messages),
        CASE(a_daemon_that_fails_much_later_is_news),
        CASE(work_and_passing_troubles_are_not_sent),
        CASE(a_new_leader_announces_no_end_that_it_cannot_know),
        CASE(a_dead_nodes_own_troubles_do_not_clear),
        CASE(undelivered_messages_survive_a_failover),
        CASE(a_thousand_nodes_are_a_few_messages),
        CASE(a_text_mentions_nobody),
        CASE(a_package_that_is_down_is_two_messages),
        CASE(a_dead_node_is_as_severe_as_its_effects),
        CASE(a_flapping_node_is_two_messages),
        CASE(short_troubles_that_are_far_apart_are_not_sent),
        CASE(a_drained_node_has_a_grace_period),
        CASE(a_critical_effect_ends_the_grace_period),
        CASE(a_forgotten_drain_is_two_messages),
        CASE(the_reboot_of_a_drained_node_with_a_volume_is_not_sent),
        CASE(a_drained_node_that_stays_off_is_sent_with_its_apps),
        CASE(failed_backups_are_effects_of_a_closed_port),
        CASE(a_command_of_the_system_has_its_place),
        CASE(each_owner_has_her_own_messages),
        CASE(an_owner_is_told_of_releases_and_schedules),
        CASE(an_owner_with_her_own_address_is_told_of_effects),
        CASE(many_failures_of_one_owner_hold_up_nobody),
        CASE(the_state_of_many_owners_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
