// SPDX-License-Identifier: Apache-2.0
//
// Ranks: what each may do, and how the ACLs narrow that.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "auth/acls.h"
#include "base/mem.h"

static struct roster *roster;

static int make_roster(void **state)
{
    (void)state;
    static const char text[] =
        "{\"version\":1,\"authorities\":[\"PEM\"],"
        "\"masters\":[{\"name\":\"m1\",\"key\":\"aa\",\"address\":\"m1:5050\"}],"
        "\"accounts\":[{\"name\":\"ada\",\"role\":\"admin\"},"
        "{\"name\":\"ann\",\"role\":\"member\"},{\"name\":\"eve\",\"role\":\"viewer\"},"
        "{\"name\":\"joe\",\"role\":\"none\"}]}";
    struct error err;
    return roster_parse(text, strlen(text), &roster, &err);
}

static int free_roster(void **state)
{
    (void)state;
    roster = roster_free(roster);
    return 0;
}

static struct acls *parse(const char *text)
{
    struct acls *acls = NULL;
    struct error err;
    assert_int_equal(acls_parse(text, strlen(text), &acls, &err), 0);
    return acls;
}

static void test_objects(void **state)
{
    (void)state;
    static const struct {
        const char *principal;
        const char *object;
        enum action action;
        bool is_allowed;
    } rows[] = {
        {"ann", "ann", ACTION_RUN_TASK, true},
        {"ann", "root", ACTION_RUN_TASK, false},
        {"ann", NULL, ACTION_RUN_TASK, false},
        {"ada", "root", ACTION_RUN_TASK, true},
        {"ada:member", "root", ACTION_RUN_TASK, false},
        {"ada:member", "ada", ACTION_RUN_TASK, true},
        {"eve", "eve", ACTION_RUN_TASK, false},
        {"ann", "*", ACTION_REGISTER_FRAMEWORK, true},
        {"ann", "ann", ACTION_REGISTER_FRAMEWORK, true},
        {"ann", "ann/x", ACTION_REGISTER_FRAMEWORK, true},
        {"ann", "anna", ACTION_REGISTER_FRAMEWORK, false},
        {"ann", "an", ACTION_REGISTER_FRAMEWORK, false},
        {"ann", NULL, ACTION_LAUNCH_NESTED_CONTAINER_SESSION, true},
        {"ann", "root", ACTION_LAUNCH_NESTED_CONTAINER_SESSION, false},
        {"ann", NULL, ACTION_LAUNCH_NESTED_CONTAINER_SESSION_UNDER_PARENT, false},
        {"ann", "/metrics/snapshot", ACTION_GET_ENDPOINT_WITH_PATH, true},
        {"ann", "/images", ACTION_GET_ENDPOINT_WITH_PATH, false},
        {"eve", "/images", ACTION_GET_ENDPOINT_WITH_PATH, true},
        {"eve", "/logging/toggle", ACTION_GET_ENDPOINT_WITH_PATH, false},
        {"eve", "ann", ACTION_VIEW_TASK, true},
        {"eve", "eve", ACTION_VIEW_SECRETS, false},
        {"ops", "root", ACTION_RUN_TASK, true},
        {"ops", NULL, ACTION_ADMINISTER, false},
        {"master:m1", NULL, ACTION_ADMINISTER, true},
        {"master:m2", NULL, ACTION_LOOK, false},
    };
    struct acls *acls = acls_new();
    acls_set_roster(acls, roster);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct acls_reason reason;
        bool is_allowed =
            acls_allow(acls, rows[i].principal, rows[i].action, rows[i].object, &reason);
        if (is_allowed != rows[i].is_allowed || (reason.rank == NULL) != is_allowed)
            fail_msg("row %zu", i);
    }
    acls_free(acls);
}

static void test_all_actions(void **state)
{
    (void)state;
    struct acls *acls = acls_new();
    acls_set_roster(acls, roster);
    for (enum action a = ACTION_ANY_PRINCIPAL; a < ACTION_COUNT; a++) {
        assert_true(acls_allow_all(acls, "ada", a));
        assert_false(acls_allow_any(acls, "joe", a));
        assert_int_equal(acls_allow_any(acls, "agent:a1", a),
                         a == ACTION_REGISTER_AGENT || a == ACTION_ANY_RANK);
        assert_true(action_is_look(a) || !acls_allow_any(acls, "eve", a));
    }
    assert_true(acls_allow_any(acls, "ann", ACTION_VIEW_TASK));
    assert_false(acls_allow_all(acls, "ann", ACTION_VIEW_TASK));
    acls_free(acls);
}

static void test_rules_only_narrow(void **state)
{
    (void)state;
    struct acls *acls = acls_new();
    acls_set_roster(acls, roster);
    acls_replace(acls,
                 parse("{\"run_tasks\":["
                       "{\"principals\":{\"values\":[\"ada\"]},\"users\":{\"type\":\"NONE\"}},"
                       "{\"principals\":{\"type\":\"ANY\"},\"users\":{\"type\":\"ANY\"}}]}"));
    assert_true(acls_allow(acls, "ann", ACTION_RUN_TASK, "ann", NULL));
    assert_false(acls_allow(acls, "ann", ACTION_RUN_TASK, "root", NULL));
    assert_false(acls_allow(acls, "ada", ACTION_RUN_TASK, "ada", NULL));
    assert_false(acls_allow(acls, "ada:member", ACTION_RUN_TASK, "ada", NULL));
    acls_free(acls);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_objects),
        cmocka_unit_test(test_all_actions),
        cmocka_unit_test(test_rules_only_narrow),
    };
    return cmocka_run_group_tests(tests, make_roster, free_roster);
}
