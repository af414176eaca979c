// SPDX-License-Identifier: Apache-2.0
//
// Which unknown members of a JSON message are mistakes, and which are harmless.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "proto/master.pb-c.h"
#include "wire/members.h"

// Returns the error's text, the path of the ignored member, or "". `json` has ' for ".
static const char *check(struct arena *arena, const char *json)
{
    static const char *const strict[] = {"google.protobuf.Duration", "mesos.v1.quota.QuotaConfig",
                                         NULL};
    char *text = arena_strdup(arena, json);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    const char *ignored;
    struct error err;
    if (members_check(&mesos__v1__master__call__descriptor, strict, arena, text, strlen(text),
                      &ignored, &err) < 0)
        return arena_strdup(arena, err.text);
    return ignored != NULL ? ignored : "";
}

#define QUOTA(more) "{'update_quota':{'quota_configs':[{'role':'a'" more "}]}}"
#define DRAIN(more) "{'drain_agent':{'agent_id':{'value':'A'}" more "}}"

static void test_members(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {QUOTA(",'limits':{'anything':{'value':1}}"), ""},
        {QUOTA(",'limit':null,'guarantee':[]"), ""},
        {QUOTA(",'comment':'x'"), "update_quota.quota_configs.comment"},
        {QUOTA(",'limit':{}"),
         "Unknown member 'update_quota.quota_configs.limit': did you mean 'limits'?"},
        {QUOTA(",'most':{}"),
         "Unknown member 'update_quota.quota_configs.most': did you mean 'limits'?"},
        {QUOTA(",'limits':{'cpus':{'amount':1}}"),
         "Unknown member 'update_quota.quota_configs.limits.amount': expected 'value'"},
        {QUOTA(",'force':true"),
         "Unknown member 'update_quota.quota_configs.force': it belongs beside 'quota_configs'"},
        {DRAIN(",'max_grace_period':{'seconds':0,'nanoseconds':5}"),
         "Unknown member 'drain_agent.max_grace_period.nanoseconds': did you mean 'nanos'?"},
        {DRAIN(",'markGone':true"),
         "Unknown member 'drain_agent.markGone': did you mean 'mark_gone'?"},
        {DRAIN(",'mrak_gon':true"),
         "Unknown member 'drain_agent.mrak_gon': did you mean 'mark_gone'?"},
        {DRAIN(",'grace_period':{}"),
         "Unknown member 'drain_agent.grace_period': did you mean 'max_grace_period'?"},
        {DRAIN(",'mark_gone':true,'markGone':true"), "drain_agent.markGone"},
        {DRAIN(",'a\\r\\n\\'':1"), "drain_agent.a???"},
        {"{'mark_gone':true,'drain_agent':{}}",
         "Unknown member 'mark_gone': it belongs into 'drain_agent'"},
        {"{'agent_id':{},'drain_agent':{'agent_id':{}}}", "agent_id"},
        {"{'start_maintenance':{'machines':[{'hostname':'h','id':'i'}]}}",
         "start_maintenance.machines.id"},
        {"{'update_maintenance_schedule':{'schedule':{'plan':[1]}}}",
         "Unknown member 'update_maintenance_schedule.schedule.plan': expected 'windows'"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        assert_string_equal(check(arena, rows[i][0]), rows[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_members)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
