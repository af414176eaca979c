// SPDX-License-Identifier: Apache-2.0
//
// An app keeps its own volumes when its host ports change.

#include "volume_stories.h"

#define DB_AT(port)                                                                                \
    "{'id':'/db','cmd':'x','requirePorts':true,'portDefinitions':[{'port':" #port "}],"            \
    "'container':{'type':'MESOS','volumes':[{'containerPath':'data','mode':'RW',"                  \
    "'persistent':{'size':100}}]}}"

static void test_a_definition_with_other_host_ports(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB_AT(31005), 201);
    const char *volume = live_volume(w);
    story_lose_state(&s);
    change(&s, "POST", "/v2/apps", DB_AT(31006), 201);
    assert_string_equal(world_variable(world_task(w, "/db", 0), "PORT0"), "31006");
    change(&s, "PUT", "/v2/apps/db?force=true", DB_AT(31005), 200);
    assert_string_equal(live_volume(w), volume);
    assert_string_equal(world_variable(world_task(w, "/db", 0), "PORT0"), "31005");
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_definition_with_other_host_ports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
