// SPDX-License-Identifier: Apache-2.0
//
// The set of troubles, its list and its reports.

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/trouble_machine.h"
#include "wire/json_tree.h"

static struct troubles *set, *masters;
static struct arena *arena;
static size_t starts, ends;

static void on_log(void *ctx, enum log_level level, const char *file, int line, const char *text,
                   size_t size)
{
    (void)ctx, (void)level, (void)file, (void)line, (void)size;
    if (strstr(text, "has ended") != NULL)
        ends++;
    else
        starts++;
}

static int set_up(void **state)
{
    (void)state;
    set = troubles_new();
    masters = troubles_new();
    arena = arena_new(0, 0);
    starts = ends = 0;
    log_set_sink(on_log, NULL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    troubles_free(set);
    troubles_free(masters);
    arena_free(arena);
    return 0;
}

static struct instant at(int64_t s)
{
    return (struct instant){.mono = s * NS_PER_S, .wall = (1000 + s) * NS_PER_S};
}

static const struct json_tree *list_of(const struct troubles *of, const struct trouble_view *view)
{
    AUTO_BUF struct buf out = BUF_INIT;
    troubles_put_json(of, view, &out);
    struct json_tree *json;
    assert_int_equal(json_tree_read(arena, arena_strdup(arena, out.data), out.size, &json, NULL),
                     0);
    return json;
}

static const struct json_tree *first_of(const struct troubles *of)
{
    return json_tree_get(list_of(of, NULL), "troubles")->first;
}

static void raise_one(enum trouble_kind kind, const char *subject, const char *user, int64_t s)
{
    troubles_raise(set, &(struct trouble){kind, subject, .user = user, .values = {"S1"}}, at(s));
}

static int take(const char *report)
{
    const struct trouble_source source = {"f1", .count_max = TROUBLES_REPORTED_MAX};
    return troubles_take_report(masters, &source, report, strlen(report), at(100), NULL);
}

static void send_report(void)
{
    AUTO_BUF struct buf report = BUF_INIT;
    troubles_put_report(set, &report);
    assert_int_equal(take(report.data), 0);
}

static void a_trouble_is_shown_after_its_wait_and_logged_once(void **state)
{
    (void)state;
    struct trouble t = {TROUBLE_AGENT_UNREACHABLE, "n1", .wait_ns = 5 * NS_PER_S};
    troubles_raise(set, &t, at(1));
    troubles_clear(set, t.kind, "n1");
    troubles_raise(set, &t, at(2));
    troubles_raise(set, &t, at(6));
    assert_null(first_of(set));
    assert_int_equal(starts + ends + troubles_changes(set), 0);
    assert_int_equal(troubles_next(set), at(7).mono);
    troubles_step(set, at(7));
    uint64_t changes = troubles_changes(set);
    troubles_raise(set, &t, at(8));
    assert_int_equal(troubles_changes(set), changes);
    assert_int_equal(json_tree_integer(first_of(set), "since"), 1002000);
    troubles_clear(set, t.kind, "n1");
    assert_null(first_of(set));
    assert_true(starts == 1 && ends == 1);
}

static void a_survey_clears_what_it_did_not_raise(void **state)
{
    (void)state;
    raise_one(TROUBLE_AGENT_UNREACHABLE, "n1", NULL, 1);
    raise_one(TROUBLE_AGENT_UNREACHABLE, "n2", NULL, 1);
    troubles_begin_survey(set);
    raise_one(TROUBLE_AGENT_UNREACHABLE, "n1", NULL, 2);
    assert_int_equal(troubles_count(set, TROUBLE_AGENT_UNREACHABLE), 2);
    troubles_end_survey(set);
    assert_true(troubles_is_shown(set, TROUBLE_AGENT_UNREACHABLE, "n1"));
    assert_false(troubles_is_shown(set, TROUBLE_AGENT_UNREACHABLE, "n2"));
}

static void many_of_a_kind_are_counted_behind_the_worst(void **state)
{
    (void)state;
    for (int i = 0; i < 3000; i++)
        raise_one(TROUBLE_AGENT_UNREACHABLE, arena_printf(arena, "n%d", i), NULL, 1);
    raise_one(TROUBLE_AGENT_DISK_FULL, "full", NULL, 9);
    raise_one(TROUBLE_OTHER_UNKNOWN, "x", NULL, 9);
    const struct json_tree *list = list_of(set, NULL);
    assert_string_equal(json_tree_text(first_of(set), "subject"), "full");
    assert_int_equal(json_tree_get(list, "troubles")->count, 1 + TROUBLES_LISTED_MAX);
    assert_int_equal(json_tree_integer(list, "omitted"), 3000 - TROUBLES_LISTED_MAX);
    assert_int_equal(json_tree_integer(json_tree_get(list, "counts"), "agent_unreachable"), 3000);
    assert_int_equal(json_tree_get(list, "unknown")->count, 1);
    assert_int_equal(starts, TROUBLES_LOGGED_MAX + 2);
}

static void a_master_goes_before_an_older_app(void **state)
{
    (void)state;
    raise_one(TROUBLE_APP_DOWN_NO_ROOM, "/web", NULL, 1);
    raise_one(TROUBLE_NO_MASTER_FOUND, "m1", NULL, 2);
    assert_string_equal(json_tree_text(first_of(set), "subject"), "m1");
}

static void texts_stay_text(void **state)
{
    (void)state;
    char *long_one = arena_printf(arena, "%05000d", 1);
    struct trouble t = {TROUBLE_FRAMEWORK_DISCONNECTED, "f",
                        .values = {"x; y", "a\n\033[0m{1}", long_one}};
    troubles_raise(set, &t, at(1));
    const struct json_tree *item = first_of(set);
    assert_non_null(strstr(json_tree_text(item, "text"), "a\\n\\x1b[0m{1}"));
    assert_true(text_ends_with(json_tree_text(item, "command"), " 'x; y'"));
    assert_int_equal(strlen(json_tree_get(item, "values")->last->text), TROUBLE_TEXT_SIZE_MAX);
}

static bool is_bobs(void *ctx, const struct trouble *trouble)
{
    (void)ctx;
    return text_is_equal(trouble->user, "bob");
}

static void a_report_keeps_the_counts_and_each_user(void **state)
{
    (void)state;
    for (int i = 0; i < 5000; i++)
        raise_one(TROUBLE_AGENT_UNREACHABLE, arena_printf(arena, "%0390d", i),
                  arena_printf(arena, "user%d", i % 100), 1);
    raise_one(TROUBLE_AGENT_UNREACHABLE, "last", "bob", 2);
    send_report();
    assert_int_equal(troubles_count(masters, TROUBLE_AGENT_UNREACHABLE), 5001);
    const struct json_tree *list = list_of(masters, &(struct trouble_view){.is_visible = is_bobs});
    assert_int_equal(json_tree_integer(json_tree_get(list, "troubles")->first, "since"), 1002000);
    assert_int_equal(json_tree_integer(list, "omitted"), 0);
    troubles_begin_survey(set);
    troubles_end_survey(set);
    send_report();
    assert_int_equal(troubles_count(masters, TROUBLE_AGENT_UNREACHABLE), 0);
}

static void a_report_brings_no_command_of_its_own(void **state)
{
    (void)state;
    assert_int_equal(take("{\"troubles\":[{\"kind\":\"new\",\"severity\":\"critical\","
                          "\"text\":\"T\",\"remedy\":\"`rm`\",\"command\":\"rm\"}]}"),
                     0);
    assert_string_equal(json_tree_text(first_of(masters), "kind"), "other_critical");
    assert_true(text_ends_with(json_tree_text(first_of(masters), "text"), "own words: \"T\""));
    assert_null(strstr(json_tree_text(first_of(masters), "remedy"), "rm"));
    assert_string_equal(json_tree_text(first_of(masters), "command"), "");
    const char *bad[] = {"", "[]", "{\"troubles\":[1]}",
                         "{\"troubles\":[{\"kind\":\"a\",\"more\":-1}]}",
                         "{\"troubles\":[{\"kind\":\"agent_unreachable\",\"values\":[[]]}]}"};
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
        assert_int_equal(take(bad[i]), -EINVAL);
    troubles_begin_survey(masters);
    troubles_end_survey(masters);
    assert_non_null(first_of(masters));
    troubles_drop_source(masters, "f1");
    assert_null(first_of(masters));
}

static void each_kind_has_its_own_name_and_a_remedy(void **state)
{
    (void)state;
    for (size_t a = 0; a < TROUBLE_KIND_COUNT; a++) {
        assert_true(trouble_row(a)->text[0] != '\0' && trouble_row(a)->remedy[0] != '\0');
        for (size_t b = 0; b < a; b++)
            assert_string_not_equal(trouble_row(a)->name, trouble_row(b)->name);
    }
}

static const char *command_of(const char *pattern, struct trouble trouble)
{
    AUTO_BUF struct buf out = BUF_INIT;
    trouble_put_command_of(&out, pattern, &trouble);
    return arena_strdup(arena, out.data);
}

static const char *with(const char *pattern, const char *subject)
{
    return command_of(pattern, (struct trouble){.subject = subject, .values = {"r1"}});
}

static void a_value_is_one_word_and_never_a_flag(void **state)
{
    (void)state;
    assert_string_equal(with("mesos job logs {0} {1}", "a.b"), "mesos job logs a.b r1");
    assert_string_equal(with("mesos job logs {0} {1}", "-sx"), "mesos job logs -- -sx r1");
    assert_string_equal(with("mesos job run {0} --wait", "-h"), "mesos job run --wait -- -h");
    assert_string_equal(with("mesos x --service={0}", "-a b"), "mesos x --service='-a b'");
    assert_string_equal(with("mesos agent drain {0}", "S1;id"), "mesos agent drain 'S1;id'");
    assert_string_equal(with("df -h {0}", TROUBLE_ANY_WORK_DIR), "df -h");
    assert_string_equal(with("mesos job info {0}", "WORK_DIR"), "mesos job info WORK_DIR");
}

static const char *opening(const char *firewall, const char *of_mpi, const char *of_tasks)
{
    AUTO_BUF struct buf out = BUF_INIT;
    trouble_put_command(&out, &(struct trouble){TROUBLE_AGENT_PORT_CLOSED, "n1",
                                                .values = {firewall, "5061", of_mpi, of_tasks}});
    return arena_strdup(arena, out.data);
}

static void a_firewalls_command_opens_the_ports_that_are_set(void **state)
{
    (void)state;
    assert_string_equal(opening("ufw", "2000-2099", "[80-80, 4000-4999]"),
                        "sudo ufw allow 5061/tcp && sudo ufw allow 2000:2099/tcp && "
                        "sudo ufw allow 80/tcp && sudo ufw allow 4000:4999/tcp");
    assert_string_equal(opening("firewalld", "any", "[4000-4999, 5000-59..."),
                        "sudo firewall-cmd --permanent --add-port=5061/tcp && sudo firewall-cmd "
                        "--permanent --add-port=4000-4999/tcp && sudo firewall-cmd --reload");
    assert_string_equal(opening("nftables", "1-2;id", "[9-1, 1-70000]"),
                        "sudo nft insert rule inet filter input tcp dport 5061 accept");
    assert_string_equal(opening("iptables", NULL, NULL),
                        "sudo iptables -I INPUT -p tcp --dport 5061 -j ACCEPT");
    assert_string_equal(opening("unknown", "2000-2099", NULL), "");
}

static void a_list_of_the_master_names_no_service(void **state)
{
    (void)state;
    const struct trouble t = {TROUBLE_TASKS_UNDEFINED, .service = "lab", .service_address = "m:1"};
    assert_string_equal(command_of("mesos task list", t), "mesos task list");
    assert_string_equal(command_of("mesos app list", t), "mesos app list --service=m:1");
}

static void a_value_that_is_not_whole_gives_no_command(void **state)
{
    (void)state;
    const char *values[] = {"", "a\nb", "a\\nb", arena_printf(arena, "%0500d", 1)};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        const struct trouble t = {TROUBLE_FRAMEWORK_DISCONNECTED, "f", .values = {values[i]}};
        troubles_raise(set, &t, at(1));
        assert_string_equal(json_tree_text(first_of(set), "command"), "");
        assert_string_equal(with("mesos agent drain {0}", values[i]), "");
    }
}

static void no_command_ends_or_starts_work(void **state)
{
    (void)state;
    const char *verbs[] = {" gone", " teardown", " delete",  " remove",   " cancel", " kill",
                           " stop", " drain",    " replace", " rollback", " run ",   " update"};
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++)
        for (size_t i = 0; i < ARRAY_COUNT(verbs); i++)
            if (strstr(trouble_row(kind)->command, verbs[i]) != NULL)
                fail_msg("%s has the command %s", trouble_row(kind)->name,
                         trouble_row(kind)->command);
}

static void a_command_within_a_remedy_has_only_plain_values(void **state)
{
    static const char *const values[] = {"a;oops", "a oops", "$(oops)", "`oops`", "-oops", "#oops"};
    (void)state;
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        AUTO_FREE char *remedy = mem_strdup(trouble_row(kind)->remedy);
        for (char *rest = remedy; strsep(&rest, "`") != NULL && rest != NULL;) {
            const char *command = arena_printf(arena, "`%s`", strsep(&rest, "`"));
            for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
                const char *v = values[i];
                AUTO_BUF struct buf text = BUF_INIT;
                trouble_put_text(&text, command,
                                 &(struct trouble){kind, v, .values = {v, v, v, v}});
                if (strstr(text.data, "oops") != NULL)
                    fail_msg("%s prints %s", trouble_row(kind)->name, text.data);
            }
        }
    }
}

static void a_list_says_that_it_hides_a_trouble_of_the_service(void **state)
{
    (void)state;
    const struct trouble_view bobs = {.is_visible = is_bobs};
    raise_one(TROUBLE_SERVICE_UNREPORTED, "anns", "ann", 1);
    assert_int_equal(json_tree_get(list_of(set, &bobs), "unknown")->count, 0);
    raise_one(TROUBLE_SERVICE_DISCONNECTED, "marathon", NULL, 1);
    const struct json_tree *unknown = json_tree_get(list_of(set, &bobs), "unknown");
    assert_int_equal(unknown->count, 1);
    assert_string_equal(json_tree_text(unknown->first, "kind"), "service_hidden");
}

// The name of the worst trouble after one survey of these facts, or "".
static const char *judge(struct machine_facts facts, int64_t s)
{
    facts.subject = "n1";
    troubles_begin_survey(set);
    trouble_judge_machine(set, &facts, at(s));
    troubles_end_survey(set);
    return first_of(set) != NULL ? json_tree_text(first_of(set), "kind") : "";
}

static const char *judge_disk(uint64_t size_mib, uint64_t free_mib, uint64_t free_files)
{
    const struct disk_room room = {size_mib << 20, (size_mib - free_mib) << 20, free_mib << 20,
                                   1000000, free_files};
    return judge((struct machine_facts){.program = "p", .work_dir = "/w", .disk = &room}, 1);
}

static void a_disk_is_judged_by_space_and_files(void **state)
{
    (void)state;
    assert_string_equal(judge_disk(10000, 550, 500000), "");
    assert_string_equal(judge_disk(10000, 450, 500000), "disk_nearly_full");
    assert_string_equal(judge_disk(10000, 550, 500000), "disk_nearly_full");
    assert_string_equal(judge_disk(10000, 60, 500000), "disk_full");
    assert_string_equal(judge_disk(10000, 100, 500000), "disk_full");
    assert_string_equal(judge_disk(10000, 700, 500000), "");
    assert_string_equal(judge_disk(10000000, 100000, 500000), "");
    assert_string_equal(judge_disk(10000, 5000, 40000), "disk_nearly_full");
    assert_string_equal(judge_disk(10000, 5000, 100), "disk_full");
    assert_string_equal(judge((struct machine_facts){.disk_hangs = true}, 1), "disk_hangs");
    assert_string_equal(judge((struct machine_facts){.disk_failure = "EIO"}, 1), "disk_fails");
}

static void a_certificate_is_judged_by_who_renews_it(void **state)
{
    (void)state;
    const int64_t day = 86400;
    struct machine_facts own = {.program = "p", .certificate_file = "c.pem", .issued = 1000};
    own.expires = 1000 + 90 * day;
    assert_string_equal(judge(own, 75 * day), "");
    assert_string_equal(judge(own, 77 * day), "certificate_ends_soon");
    assert_string_equal(judge(own, 90 * day), "certificate_ended");
    own.expires = 1000 + 4 * day;
    assert_string_equal(judge(own, 1), "certificate_ends_soon");
    own.was_renewed = true;
    assert_string_equal(judge(own, 1), "");
    assert_string_equal(judge(own, 3 * day + 1), "certificate_ends_soon");
    const struct machine_facts members = {.program = "p", .issued = 1000, .expires = 1060};
    assert_string_equal(judge(members, 25), "");
    assert_string_equal(judge(members, 31), "certificate_not_renewed");
    assert_string_equal(judge(members, 60), "certificate_lapsed");
}

static void clocks_may_be_a_little_apart(void **state)
{
    (void)state;
    trouble_judge_clock(set, TROUBLE_CLOCKS_APART, "n1", -29 * NS_PER_S, 0, at(1));
    assert_null(first_of(set));
    trouble_judge_clock(set, TROUBLE_CLOCKS_APART, "n1", -298 * NS_PER_S, 0, at(1));
    assert_non_null(strstr(json_tree_text(first_of(set), "text"), "by 300 seconds"));
}

static void times_read_as_the_c_library_has_them(void **state)
{
    (void)state;
    for (time_t t = 0; t < INT64_C(5000000000); t += 86400 - 61) {
        char ours[TROUBLE_TIME_SIZE], theirs[TROUBLE_TIME_SIZE];
        strftime(theirs, sizeof(theirs), "%Y-%m-%d %H:%M UTC", gmtime_r(&t, &(struct tm){0}));
        assert_string_equal(trouble_time_text(t, ours), theirs);
    }
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(a_trouble_is_shown_after_its_wait_and_logged_once),
        CASE(a_survey_clears_what_it_did_not_raise),
        CASE(many_of_a_kind_are_counted_behind_the_worst),
        CASE(a_master_goes_before_an_older_app),
        CASE(texts_stay_text),
        CASE(a_report_keeps_the_counts_and_each_user),
        CASE(a_report_brings_no_command_of_its_own),
        CASE(each_kind_has_its_own_name_and_a_remedy),
        CASE(a_value_is_one_word_and_never_a_flag),
        CASE(a_firewalls_command_opens_the_ports_that_are_set),
        CASE(a_value_that_is_not_whole_gives_no_command),
        CASE(a_list_of_the_master_names_no_service),
        CASE(no_command_ends_or_starts_work),
        CASE(a_command_within_a_remedy_has_only_plain_values),
        CASE(a_list_says_that_it_hides_a_trouble_of_the_service),
        CASE(a_disk_is_judged_by_space_and_files),
        CASE(a_certificate_is_judged_by_who_renews_it),
        CASE(clocks_may_be_a_little_apart),
        CASE(times_read_as_the_c_library_has_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
