// SPDX-License-Identifier: Apache-2.0
//
// The troubles that the master finds in its records, and the reports that it takes.

#include <string.h>

#include "auth/acls.h"
#include "base/text.h"
#include "master/internal.h"
#include "master/troubles.h"
#include "model/trouble_machine.h"
#include "proto/access.pb-c.h"
#include "wire/json_tree.h"
#include "world.h"

#define ROSTER                                                                                     \
    "{\"version\":1,\"authorities\":[\"PEM\"],\"masters\":[{\"name\":\"m1\",\"key\":\"aa\","       \
    "\"address\":\"m1:5050\",\"service\":\"m1:8080\"}],"                                           \
    "\"accounts\":[{\"name\":\"ann\",\"role\":\"member\"},{\"name\":\"ada\",\"role\":\"admin\"}]}"
#define NONE "{\"troubles\":[]}"
#define FULL "{\"kind\":\"disk_full\",\"subject\":\"x\",\"values\":[\"p\",\"/w\"]}"
#define DOWN(user)                                                                                 \
    "{\"troubles\":[{\"kind\":\"app_down_crashes\",\"subject\":\"/web\",\"user\":\"" user "\"}]}"
#define FORGED "{\"kind\":\"agent_unreachable\",\"subject\":\"x\",\"values\":[\"M-S0\"]}"

struct scene {
    struct world w;
    struct roster *roster;
    struct acls *acls;
    struct stream s;
    struct end e[2];
};

// `id` is NULL for a new agent.
static void connect_agent(struct scene *c, size_t i, const char *id, bool reports)
{
    c->e[i] = (struct end){0};
    end_send(&c->w, &c->e[i],
             "{\"type\":\"%s\",\"%s\":{\"agent\":{\"info\":{\"hostname\":\"n%zu\",%s"
             "\"resources\":%s},\"version\":\"1.11.0\",\"pid\":\"slave(1)@10.0.0.%zu:5051\","
             "\"reports_troubles\":%s}}}",
             id != NULL ? "REREGISTER" : "REGISTER", id != NULL ? "reregister" : "register", i,
             id != NULL ? arena_printf(c->w.arena, "\"id\":{\"value\":\"%s\"},", id) : "",
             amount(&c->w, "cpus:1;mem:64"), i + 1, reports ? "true" : "false");
}

static struct scene *begin_with(const char *roster, const char *rules)
{
    struct scene *c = mem_zalloc(sizeof(*c));
    assert_int_equal(acls_parse(rules, strlen(rules), &c->acls, NULL), 0);
    if (roster != NULL) {
        assert_int_equal(roster_parse(roster, strlen(roster), &c->roster, NULL), 0);
        acls_set_roster(c->acls, c->roster);
    }
    struct master_options options;
    master_options_init(&options);
    options.acls = c->acls;
    world_begin(&c->w, &options);
    return c;
}

static int begin(void **state)
{
    struct scene *c = *state =
        begin_with(NULL, "{\"run_tasks\":[{\"principals\":{\"type\":\"NONE\"},"
                         "\"users\":{\"values\":[\"bob\"]}}]}");
    connect_agent(c, 0, NULL, true);
    connect_agent(c, 1, NULL, true);
    return 0;
}

static int begin_secure(void **state)
{
    *state = begin_with(ROSTER, "{}");
    return 0;
}

// Only ada may tear frameworks down.
static int begin_with_rules(void **state)
{
    *state = begin_with(
        NULL, "{\"teardown_frameworks\":[{\"principals\":{\"values\":[\"ada\"]},"
              "\"framework_principals\":{\"type\":\"ANY\"}},"
              "{\"principals\":{\"type\":\"NONE\"},\"framework_principals\":{\"type\":\"ANY\"}}]}");
    connect_agent(*state, 0, NULL, true);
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

// Returns the number of steps.
static size_t survey(struct scene *c)
{
    struct master_survey survey = {0};
    size_t steps = 1;
    troubles_begin_survey(c->w.master->troubles);
    while (!master_survey_step(c->w.master, &survey, c->w.now))
        steps++;
    troubles_end_survey(c->w.master->troubles);
    return steps;
}

// "KIND:SUBJECT " for each trouble as it is listed now.
static const char *listed(struct scene *c)
{
    AUTO_BUF struct buf json = BUF_INIT;
    struct json_tree *list;
    troubles_put_json(c->w.master->troubles, NULL, &json);
    assert_int_equal(json_tree_read(c->w.arena, json.data, json.size, &list, NULL), 0);
    const char *all = "", *keys[] = {"troubles", "unknown"};
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        JSON_TREE_FOREACH (json_tree_get(list, keys[i]), one)
            all = arena_printf(c->w.arena, "%s%s:%s ", all, json_tree_text(one, "kind"),
                               json_tree_text(one, "subject"));
    return all;
}

// A field of the first trouble.
static const char *first(struct scene *c, const char *key)
{
    AUTO_BUF struct buf json = BUF_INIT;
    struct json_tree *list;
    troubles_put_json(c->w.master->troubles, NULL, &json);
    assert_int_equal(json_tree_read(c->w.arena, json.data, json.size, &list, NULL), 0);
    assert_non_null(json_tree_get(list, "troubles")->first);
    return arena_strdup(c->w.arena, json_tree_text(json_tree_get(list, "troubles")->first, key));
}

// The same after so many seconds of surveys.
static const char *after(struct scene *c, int seconds)
{
    survey(c);
    for (int i = 0; i < seconds; i++) {
        world_pass(&c->w, 1);
        survey(c);
    }
    return listed(c);
}

static void report_as_agent(struct scene *c, const char *report)
{
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__TROUBLES;
    message.has_troubles = true;
    message.troubles =
        (ProtobufCBinaryData){strlen(report), (uint8_t *)arena_strdup(c->w.arena, report)};
    master_agent_message(c->w.master, &c->e[0].base, &message, c->w.now);
}

static void subscribe(struct scene *c, const char *principal, const char *label)
{
    stream_subscribe(&c->w, &c->s,
                     arena_printf(c->w.arena,
                                  "{\"framework_info\":{\"user\":\"%s\",\"principal\":\"%s\","
                                  "\"name\":\"f\",\"failover_timeout\":1000,"
                                  "\"labels\":{\"labels\":[{\"key\":\"%s\"}]}}}",
                                  principal, principal, label));
}

static void subscribe_service(struct scene *c, struct stream *s, const char *principal,
                              const char *name, const char *url)
{
    stream_subscribe(&c->w, s,
                     arena_printf(c->w.arena,
                                  "{\"framework_info\":{\"user\":\"%s\",\"principal\":\"%s\","
                                  "\"name\":\"%s\",\"webui_url\":\"%s\",\"failover_timeout\":1000,"
                                  "\"labels\":{\"labels\":[{\"key\":\"marathon_state\"}]}}}",
                                  principal, principal, name, url));
}

static int report_as_service(struct scene *c, const char *stream_id, const char *report)
{
    return master_take_report(c->w.master, c->s.framework_id, stream_id, report, strlen(report),
                              c->w.now, &c->w.err);
}

static void *decode(struct scene *c, const ProtobufCMessageDescriptor *type, const char *json)
{
    ProtobufCMessage *message;
    assert_int_equal(wire_json_decode(type, c->w.arena, json, strlen(json), &message, NULL), 0);
    return message;
}

// ---- agents ----

static void an_agent_that_stays_away_is_named_until_it_is_gone(void **state)
{
    struct scene *c = *state;
    assert_string_equal(after(c, 100), "");
    end_break(&c->w, &c->e[0]);
    assert_string_equal(after(c, 8), "");
    assert_string_equal(after(c, 3), "agent_disconnected:n0 ");
    assert_string_equal(after(c, 100), "agent_unreachable:n0 ");
    assert_null(strstr(first(c, "remedy"), "M-S0")); // it could be the last part of another id
    master_mark_agent_gone(c->w.master, "M-S0", &c->w, c->w.now, &c->w.err);
    assert_string_equal(after(c, 1), "");
}

static void a_silent_agent_is_named_before_it_is_unreachable(void **state)
{
    struct scene *c = *state;
    c->e[0].mute = c->e[1].mute = true;
    assert_string_equal(after(c, 45),
                        "no_agents:cluster agent_disconnected:n0 agent_disconnected:n1 ");
}

static void a_deactivated_agent_may_be_off(void **state)
{
    struct scene *c = *state;
    master_deactivate_agent(c->w.master, "M-S0", &c->w, c->w.now, &c->w.err);
    world_settle(&c->w);
    end_break(&c->w, &c->e[0]);
    assert_string_equal(after(c, 20), "");
    assert_string_equal(after(c, 100), "");
}

static void a_deactivated_agent_is_missed_while_it_has_tasks(void **state)
{
    struct scene *c = *state;
    subscribe(c, "ann", "x");
    world_pass(&c->w, 2);
    const Mesos__V1__Offer *offer = stream_offer(&c->s);
    const char *id = arena_strdup(c->w.arena, offer->agent_id->value);
    size_t at = strcmp(id, "M-S0") == 0 ? 0 : 1;
    stream_call(&c->w, &c->s,
                "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}],\"operations\":"
                "[{\"type\":\"LAUNCH\",\"launch\":{\"task_infos\":[{\"name\":\"n\",\"task_id\":"
                "{\"value\":\"t\"},\"agent_id\":{\"value\":\"%s\"},\"resources\":%s,\"command\":"
                "{\"value\":\"true\"}}]}}]}",
                offer->id->value, id, amount(&c->w, "cpus:1;mem:32"));
    master_deactivate_agent(c->w.master, id, &c->w, c->w.now, &c->w.err);
    world_settle(&c->w);
    c->e[at].mute = true;
    assert_string_equal(after(c, 45), arena_printf(c->w.arena, "agent_disconnected:n%zu ", at));
    assert_string_equal(after(c, 100), arena_printf(c->w.arena, "agent_unreachable:n%zu ", at));
}

static void a_new_leader_vouches_for_nothing_until_it_can_name_who_is_missing(void **state)
{
    struct scene *c = *state;
    world_fail_over(&c->w);
    c->e[0].closed = true;
    connect_agent(c, 1, "M-S1", true);
    assert_string_equal(after(c, 9), "master_starts:localhost:5050 ");
    assert_string_equal(after(c, 5), "agent_disconnected:n0 ");
}

static void an_agent_flaps_until_it_stays(void **state)
{
    struct scene *c = *state;
    for (int i = 0; i < 5; i++) {
        assert_string_equal(after(c, 20), "");
        end_break(&c->w, &c->e[0]);
        connect_agent(c, 0, "M-S0", true);
    }
    assert_string_equal(after(c, 55), "agent_flaps:n0 ");
    assert_string_equal(after(c, 10), "");
    end_break(&c->w, &c->e[0]);
    connect_agent(c, 0, "M-S0", true);
    assert_string_equal(after(c, 1), "");
}

static void planned_restarts_are_no_flaps(void **state)
{
    struct scene *c = *state;
    master_deactivate_agent(c->w.master, "M-S0", &c->w, c->w.now, &c->w.err);
    world_settle(&c->w);
    for (int i = 0; i < 5; i++) {
        assert_string_equal(after(c, 20), "");
        end_break(&c->w, &c->e[0]);
        connect_agent(c, 0, "M-S0", true);
    }
    master_reactivate_agent(c->w.master, "M-S0", &c->w, c->w.now, &c->w.err);
    world_settle(&c->w);
    assert_string_equal(after(c, 5), "");
}

static void an_agent_reports_only_of_itself(void **state)
{
    struct scene *c = *state;
    report_as_agent(c, "{\"troubles\":[" FULL "," FORGED "]}");
    assert_string_equal(after(c, 2), "disk_full:n0 ");
    report_as_agent(c, "{");
    assert_string_equal(after(c, 2), "disk_full:n0 ");
    end_break(&c->w, &c->e[0]);
    connect_agent(c, 0, "M-S0", true);
    assert_string_equal(after(c, 2), "");
}

static void an_agent_cannot_write_into_a_remedy(void **state)
{
    struct scene *c = *state;
    const char *kinds[] = {"disk_full",         "disk_hangs",     "disk_fails", "agent_disk_full",
                           "certificate_ended", "other_critical", "later"};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        report_as_agent(c,
                        arena_printf(c->w.arena,
                                     "{\"troubles\":[{\"kind\":\"%s\",\"remedy\":\"`oops`\","
                                     "\"values\":[\"`oops`\",\"/w. Run oops\",\"t\",\"oops\"]}]}",
                                     kinds[i]));
        assert_non_null(strstr(first(c, "text"), "n0"));
        assert_null(strstr(first(c, "remedy"), "oops"));
        assert_null(strstr(first(c, "command"), "oops"));
    }
}

static void an_agent_of_apache_mesos_is_named_as_unreported(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e[0]);
    connect_agent(c, 0, "M-S0", false);
    assert_string_equal(after(c, 1), "agents_unreported:n0 ");
}

static void maintenance_is_a_trouble_only_after_its_window(void **state)
{
    struct scene *c = *state;
    const char *schedule = "{\"windows\":[{\"machine_ids\":[{\"hostname\":\"n0\"}],"
                           "\"unavailability\":{\"start\":{\"nanoseconds\":1700000000000000000},"
                           "\"duration\":{\"nanoseconds\":30000000000}}}]}";
    Mesos__V1__MachineID *id =
        decode(c, &mesos__v1__machine_id__descriptor, "{\"hostname\":\"n0\"}");
    master_update_schedule(c->w.master,
                           decode(c, &mesos__v1__maintenance__schedule__descriptor, schedule),
                           &c->w, c->w.now, &c->w.err);
    world_settle(&c->w);
    end_break(&c->w, &c->e[0]);
    assert_string_equal(after(c, 29), "");
    assert_string_equal(after(c, 2), "maintenance_missed:n0 ");
    master_start_maintenance(c->w.master, &id, 1, &c->w, c->w.now, &c->w.err);
    assert_string_equal(after(c, 1), "maintenance_overdue:n0 ");
    master_stop_maintenance(c->w.master, &id, 1, &c->w, c->w.now, &c->w.err);
    assert_string_equal(after(c, 1), "");
}

static void a_node_that_has_joined_needs_an_agent(void **state)
{
    struct scene *c = *state;
    struct master *m = c->w.master;
    Meseta__Access__Key key = MESETA__ACCESS__KEY__INIT;
    Meseta__Access__Machine plain = {0}, master = {.master = &key}, login = {.may_vouch = true};
    Meseta__Access__Machine down = {.hosts = (char *[]){(char[]){"10.0.0.9"}}, .n_hosts = 1};
    struct map machines = MAP_INIT;
    map_put(&machines, "runs", &plain);
    map_put(&machines, "lacks", &plain);
    map_put(&machines, "master", &master);
    map_put(&machines, "login", &login);
    map_put(&machines, "down", &down);
    master_owner_set(m, map_next(&m->agents, &(size_t){0})->key, "runs");
    const char *schedule =
        "{\"windows\":[{\"machine_ids\":[{\"hostname\":\"gpu1\",\"ip\":\"10.0.0.9\"}],"
        "\"unavailability\":{\"start\":{\"nanoseconds\":1}}}]}";
    master_update_schedule(m, decode(c, &mesos__v1__maintenance__schedule__descriptor, schedule),
                           &c->w, c->w.now, &c->w.err);
    for (int second = 0; second <= 60; second++) {
        assert_string_equal(listed(c), "");
        world_pass(&c->w, 1);
        troubles_begin_survey(m->troubles);
        master_judge_joined(m, &machines, c->w.now);
        troubles_end_survey(m->troubles);
    }
    assert_string_equal(listed(c), "agent_missing:lacks ");
    map_free(&machines);
}

static void next_months_window_hides_no_dead_agent(void **state)
{
    struct scene *c = *state;
    const char *schedule =
        "{\"windows\":[{\"machine_ids\":[{\"hostname\":\"n0\"}],"
        "\"unavailability\":{\"start\":{\"nanoseconds\":1702600000000000000}}}]}";
    master_update_schedule(c->w.master,
                           decode(c, &mesos__v1__maintenance__schedule__descriptor, schedule),
                           &c->w, c->w.now, &c->w.err);
    world_settle(&c->w);
    end_break(&c->w, &c->e[0]);
    assert_string_equal(after(c, 11), "agent_disconnected:n0 ");
    assert_string_equal(after(c, 100), "agent_unreachable:n0 ");
}

// ---- frameworks ----

static void a_framework_that_keeps_offers_is_named_while_another_starves(void **state)
{
    struct scene *c = *state;
    struct stream other = {0};
    subscribe(c, "ann", "plain");
    assert_string_equal(after(c, 90), "");
    stream_subscribe(&c->w, &other, "{\"framework_info\":{\"user\":\"ann\",\"name\":\"g\"}}");
    assert_string_equal(after(c, 5), "");
    assert_string_equal(after(c, 10), "framework_keeps_offers:f ");
    stream_call(&c->w, &other, "\"type\":\"SUPPRESS\"");
    assert_string_equal(after(c, 1), "");
    stream_call(&c->w, &other, "\"type\":\"REVIVE\"");
    assert_string_equal(after(c, 15), "framework_keeps_offers:f ");

    // The other framework then keeps what is declined, but has a minute to answer.
    for (int i = 0; i < 2; i++)
        stream_call(&c->w, &c->s,
                    "\"type\":\"DECLINE\",\"decline\":{\"offer_ids\":[{\"value\":\"%s-O%d\"}]}",
                    c->w.master->id, i);
    assert_string_equal(after(c, 55), "");
    assert_string_equal(after(c, 20), "framework_keeps_offers:g ");
    stream_break(&c->w, &other);
}

static void a_framework_is_named_after_a_while(void **state)
{
    struct scene *c = *state;
    subscribe(c, "ann", "plain");
    assert_int_equal(report_as_service(c, c->s.id, NONE), 403);
    stream_break(&c->w, &c->s);
    assert_string_equal(after(c, 25), "");
    assert_string_equal(after(c, 10), "framework_disconnected:f ");
    master_teardown(c->w.master, c->s.framework_id, &c->w, c->w.now, &c->w.err);
    assert_string_equal(after(c, 1), "");
}

static void a_name_of_a_framework_is_no_sentence(void **state)
{
    struct scene *c = *state;
    stream_subscribe(&c->w, &c->s,
                     "{\"framework_info\":{\"user\":\"ann\",\"failover_timeout\":1000,"
                     "\"name\":\"a\\\" is away. Run `mesos cluster leave` on each master\"}}");
    stream_break(&c->w, &c->s);
    after(c, 35);
    assert_string_equal(first(c, "text"),
                        "The framework \"a' is away. Run 'mesos cluster l...\" of ann is not "
                        "connected, so nobody looks after its tasks.");
}

static void a_members_framework_without_tasks_may_be_away(void **state)
{
    struct scene *c = *state;
    subscribe(c, "ann", "plain");
    stream_break(&c->w, &c->s);
    assert_null(strstr(after(c, 35), "framework_disconnected"));
    subscribe(c, "ada", "plain");
    stream_break(&c->w, &c->s);
    assert_non_null(strstr(after(c, 35), "framework_disconnected"));
}

static void the_list_never_vouches_for_a_service_that_does_not_report(void **state)
{
    struct scene *c = *state;
    subscribe(c, "ada", "marathon_state");
    assert_string_equal(listed(c), "service_unreported:f ");
    assert_int_equal(report_as_service(c, "other", NONE), 400);
    assert_int_equal(report_as_service(c, NULL, NONE), 400);
    assert_int_equal(report_as_service(c, c->s.id, "{\"troubles\":[" FULL "," FORGED "]}"), 202);
    assert_string_equal(after(c, 30), "disk_full:x ");
    assert_string_equal(after(c, 10), "service_silent:f ");
    assert_int_equal(report_as_service(c, c->s.id, "{\"troubles\":[" FULL "]}"), 202);
    assert_string_equal(after(c, 1), "disk_full:x ");
    stream_break(&c->w, &c->s);
    assert_string_equal(listed(c), "service_unreported:f ");
    assert_string_equal(after(c, 11), "service_disconnected:f ");

    static struct stream successor; // it may have lost its state
    subscribe_service(c, &successor, "ada", "f", "http://m1:8080");
    assert_string_equal(after(c, 1), "service_replaced:f service_unreported:f ");
    assert_true(text_starts_with(first(c, "command"), "mesos framework info "));
}

static void a_service_speaks_only_for_its_users(void **state)
{
    struct scene *c = *state;
    subscribe(c, "ada", "marathon_state");
    assert_int_equal(report_as_service(c, c->s.id, DOWN("ann")), 202);
    assert_string_equal(first(c, "user"), "ann");
    assert_int_equal(report_as_service(c, c->s.id, DOWN("bob")), 202);
    assert_string_equal(first(c, "user"), "ada");
}

static void a_command_goes_to_the_service_that_has_the_trouble(void **state)
{
    struct scene *c = *state;
    static struct stream twin;
    subscribe_service(c, &c->s, "ada", "marathon", "http://m1:8080");
    report_as_service(c, c->s.id, DOWN("ann"));
    assert_string_equal(first(c, "command"), "mesos app info /web");
    subscribe_service(c, &twin, "ada", "marathon", "http://m2:8080");
    report_as_service(c, c->s.id, DOWN("ann"));
    assert_string_equal(first(c, "command"), "mesos app info --service=m1:8080 /web");
    const char *cases[][2] = {{"https://m1:8080/ui", "mesos app info --service=m1:8080 /web"},
                              {"https://m3:8080", ""},
                              {"https://m1:8080@m3", ""},
                              {"m1:8080", ""}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        stream_break(&c->w, &c->s);
        subscribe_service(c, &c->s, "ada", "lab", cases[i][0]);
        report_as_service(c, c->s.id, DOWN("ann"));
        assert_string_equal(first(c, "command"), cases[i][1]);
        assert_true(text_ends_with(first(c, "text"), " This is from mesos-marathon lab."));
    }
}

// The rules of this scene limit only run_tasks, so each principal may tear down all frameworks.
static void a_service_writes_no_address_and_no_remedy(void **state)
{
    struct scene *c = *state;
    const char *names[] = {"marathon", "`oops` lab"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        subscribe_service(c, &c->s, "ann", names[i], "http://oops:8080");
        for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
            if (!trouble_is_of_service(kind) && !trouble_is_of_machine(kind))
                continue;
            const char *report =
                arena_printf(c->w.arena,
                             "{\"troubles\":[{\"kind\":\"%s\",\"subject\":\"`oops`\","
                             "\"values\":[\"`oops`\",\"`oops`\",\"`oops`\",\"`oops`\"]}]}",
                             trouble_row(kind)->name);
            assert_int_equal(report_as_service(c, c->s.id, report), 202);
            if (trouble_row(kind)->severity >= TROUBLE_IS_UNKNOWN) {
                assert_null(strchr(trouble_row(kind)->remedy, '{'));
                continue;
            }
            assert_string_equal(first(c, "kind"), trouble_row(kind)->name);
            assert_null(strstr(first(c, "remedy"), "oops"));
            assert_null(strstr(first(c, "command"), "--service"));
        }
        master_teardown(c->w.master, c->s.framework_id, &c->w, c->w.now, &c->w.err);
    }
}

static void a_label_alone_speaks_only_for_its_own_user(void **state)
{
    struct scene *c = *state;
    subscribe_service(c, &c->s, "ann", "hers", "http://laptop:8080");
    assert_int_equal(report_as_service(c, c->s.id, DOWN("bob")), 202);
    assert_string_equal(after(c, 1), "app_down_crashes:/web ");
    assert_string_equal(first(c, "user"), "ann");
    assert_string_equal(first(c, "service"), "hers");
    assert_string_equal(first(c, "command"), "");
    assert_string_equal(after(c, 40), "service_unreported:hers ");
    stream_break(&c->w, &c->s);
    assert_string_equal(after(c, 35), "framework_disconnected:hers service_unreported:hers ");
}

static void the_usual_service_needs_no_right_to_tear_down(void **state)
{
    struct scene *c = *state;
    subscribe_service(c, &c->s, "svc", "marathon", "http://m1:8080");
    report_as_service(c, c->s.id, DOWN("bob"));
    assert_string_equal(first(c, "user"), "bob");
    assert_string_equal(first(c, "command"), "mesos app info /web");
    stream_break(&c->w, &c->s);
    assert_string_equal(after(c, 11), "service_disconnected:marathon ");
}

static void a_member_cannot_pose_as_the_service(void **state)
{
    struct scene *c = *state;
    subscribe(c, "ann", "marathon_state");
    assert_int_equal(report_as_service(c, c->s.id, NONE), 403);
    assert_non_null(strstr(after(c, 15), "service_missing"));
    stream_break(&c->w, &c->s);
    subscribe(c, "ada", "marathon_state");
    assert_int_equal(report_as_service(c, c->s.id, NONE), 202);
    assert_null(strstr(after(c, 1), "service_"));
}

// ---- backups, and size ----

static void a_schedule_of_backups_is_watched(void **state)
{
    struct scene *c = *state;
    struct master_backup round = {.host = "h", .folder = "/b", .every_ns = 10 * NS_PER_S};
    const struct master_backup other = {.host = "h", .folder = "/b", .keep = 2};
    round.failure = "No space";
    master_note_backup(c->w.master, &round, c->w.now);
    master_note_backup(c->w.master, &other, c->w.now);
    assert_string_equal(after(c, 1), "backup_failed:h ");
    round.failure = NULL;
    master_note_backup(c->w.master, &round, c->w.now);
    assert_string_equal(after(c, 45), "");
    master_note_backup(c->w.master, &(struct master_backup){.kind = MASTER_BACKUP_SERVICE},
                       c->w.now);
    assert_string_equal(after(c, 10), "backup_overdue:h ");
    master_note_backup(c->w.master, &(struct master_backup){0}, c->w.now);
    assert_string_equal(after(c, 1), "");
    for (int i = 0; i < 100; i++) {
        round.folder = arena_printf(c->w.arena, "/%d", i);
        master_note_backup(c->w.master, &round, c->w.now);
    }
    assert_int_equal(c->w.master->backups.count, 32);
}

static void a_large_cluster_is_surveyed_in_steps(void **state)
{
    struct scene *c = *state;
    enum { COUNT = 10000 };
    for (int i = 0; i < COUNT; i++) {
        Meseta__Registry__Unreachable entry = MESETA__REGISTRY__UNREACHABLE__INIT;
        master_unreachable_add(c->w.master, arena_printf(c->w.arena, "X-S%d", i), &entry);
    }
    assert_true(survey(c) >= COUNT / MASTER_SURVEY_STEP);
    assert_int_equal(troubles_count(c->w.master->troubles, TROUBLE_AGENT_UNREACHABLE), COUNT);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(an_agent_that_stays_away_is_named_until_it_is_gone),
        CASE(a_silent_agent_is_named_before_it_is_unreachable),
        CASE(a_deactivated_agent_may_be_off),
        CASE(a_deactivated_agent_is_missed_while_it_has_tasks),
        CASE(a_new_leader_vouches_for_nothing_until_it_can_name_who_is_missing),
        CASE(an_agent_flaps_until_it_stays),
        CASE(planned_restarts_are_no_flaps),
        CASE(an_agent_reports_only_of_itself),
        CASE(an_agent_cannot_write_into_a_remedy),
        CASE(an_agent_of_apache_mesos_is_named_as_unreported),
        CASE(maintenance_is_a_trouble_only_after_its_window),
        CASE(a_node_that_has_joined_needs_an_agent),
        CASE(next_months_window_hides_no_dead_agent),
        CASE(a_framework_is_named_after_a_while),
        CASE(a_framework_that_keeps_offers_is_named_while_another_starves),
        CASE(a_name_of_a_framework_is_no_sentence),
        cmocka_unit_test_setup_teardown(a_members_framework_without_tasks_may_be_away, begin_secure,
                                        end),
        CASE(the_list_never_vouches_for_a_service_that_does_not_report),
        CASE(a_service_speaks_only_for_its_users),
        cmocka_unit_test_setup_teardown(a_member_cannot_pose_as_the_service, begin_secure, end),
        cmocka_unit_test_setup_teardown(a_command_goes_to_the_service_that_has_the_trouble,
                                        begin_secure, end),
        CASE(a_service_writes_no_address_and_no_remedy),
        cmocka_unit_test_setup_teardown(a_label_alone_speaks_only_for_its_own_user,
                                        begin_with_rules, end),
        cmocka_unit_test_setup_teardown(the_usual_service_needs_no_right_to_tear_down,
                                        begin_with_rules, end),
        CASE(a_schedule_of_backups_is_watched),
        CASE(a_large_cluster_is_surveyed_in_steps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
