// SPDX-License-Identifier: Apache-2.0
//
// The addresses behind zk:// URLs. What happens when a name server is silent or changes its mind is
// tried in tests/system/test_hard_world.py.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/mem.h"
#include "replica/zookeeper/zk_servers.h"

static struct env *env;
static int changes;

static int setup(void **state)
{
    (void)state;
    changes = 0;
    return env_new(&env, NULL);
}

static int teardown(void **state)
{
    (void)state;
    env = env_free(env);
    return 0;
}

static void on_change(void *ctx)
{
    (void)ctx;
    changes++;
    env_stop(env, 0);
}

static void test_addresses(void **state)
{
    (void)state;
    static const struct {
        const char *servers;
        const char *addresses;
    } cases[] = {
        {"127.0.0.1:1", "127.0.0.1:1"},
        {"127.0.0.1", "127.0.0.1:2181"},
        {"10.0.0.2:5,10.0.0.1:6", "10.0.0.2:5,10.0.0.1:6"},
        {"[::1]:7,[::2]", "::1:7,::2:2181"},
        {"127.0.0.1, 127.0.0.2:3,", "127.0.0.1:2181,127.0.0.2:3"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct zk_servers *s = zk_servers_new(env, cases[i].servers, on_change, NULL);
        assert_string_equal(zk_servers_addresses(s), cases[i].addresses);
        zk_servers_free(s);
    }
    assert_int_equal(changes, 0);
}

static void test_names(void **state)
{
    (void)state;
    // The second one is no name: no server is asked for it.
    struct zk_servers *s = zk_servers_new(env, "localhost:5,a..b:6", on_change, NULL);
    assert_null(zk_servers_addresses(s));
    zk_servers_look(s, true);
    env_run(env);
    assert_int_equal(changes, 1);
    assert_non_null(strstr(zk_servers_addresses(s), "127.0.0.1:5"));
    assert_null(strstr(zk_servers_addresses(s), ":6"));
    zk_servers_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_addresses, setup, teardown),
        cmocka_unit_test_setup_teardown(test_names, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
