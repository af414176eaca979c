// SPDX-License-Identifier: Apache-2.0
//
// The range of ports for srun, mesos-mpirun and MPI.

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/variables.h"
#include "net/launch_ports.h"

static void test_bad_ranges_are_refused(void **state)
{
    (void)state;
    static const char *const texts[] = {"5000",  "5001-5000", "80-90", "5000-65536",
                                        "5000-", "5000:6000", "-5000", "5000-6000-7000"};
    struct launch_ports ports;
    struct error err;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        assert_int_equal(launch_ports_parse(texts[i], &ports, &err), -EINVAL);
        assert_non_null(strstr(err.text, LAUNCH_PORTS_VARIABLE));
    }
}

static int listen_on_free(void *free_port, uint16_t port, struct error *err)
{
    return port == *(int *)free_port ? port : error_set(err, -EADDRINUSE, "in use");
}

static void test_each_port_is_tried(void **state)
{
    (void)state;
    struct launch_ports ports;
    struct error err;
    assert_int_equal(launch_ports_parse("65530-65535", &ports, &err), 0);
    for (int port = 65530; port <= 65535; port++)
        assert_int_equal(launch_ports_listen(ports, UINT32_MAX, listen_on_free, &port, &err), port);
    assert_int_equal(launch_ports_listen(ports, 0, listen_on_free, &(int){0}, &err), -EADDRINUSE);
    assert_non_null(strstr(err.text, "from 65530 to 65535"));
    assert_int_equal(launch_ports_parse("any", &ports, &err), 0);
    assert_int_equal(launch_ports_listen(ports, 7, listen_on_free, &(int){0}, &err), 0);
}

static void test_the_users_choice_stays(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *own[] = {"MPIEXEC_PORT_RANGE=2000:3000", "OMPI_MCA_oob_tcp_static_ipv4_ports=2000",
                         NULL};
    char *const *added = (char *const *)(uintptr_t)launch_ports_mpi_variables(
        arena, (struct launch_ports){5000, 5009, false}, own);
    assert_null(variables_get(added, "MPIR_CVAR_CH3_PORT_RANGE"));
    assert_null(
        launch_ports_daemon_variables(arena, (struct launch_ports){5000, 5009, false}, 0, own)[0]);
    assert_string_equal(variables_get(added, "OMPI_MCA_btl_tcp_port_range_v4"), "10");
    assert_null(launch_ports_mpi_variables(arena, (struct launch_ports){0}, NULL)[0]);
    struct launch_ports unset;
    assert_int_equal(launch_ports_parse(NULL, &unset, NULL), 0);
    assert_null(launch_ports_mpi_variables(arena, unset, NULL)[0]);
    assert_null(launch_ports_daemon_variables(arena, unset, 0, NULL)[0]);
}

static void test_daemons_get_a_part_of_the_upper_half(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct {
        struct launch_ports ports;
        unsigned seed;
        const char *part;
    } rows[] = {{{5000, 5999, false}, 0, "=5968-5999"},
                {{5000, 5999, false}, 468, "=5500-5531"},
                {{5000, 5009, false}, 7, "=5005-5009"},
                {{5000, 5000, false}, 7, "=5000-5000"}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char **added =
            launch_ports_daemon_variables(arena, rows[i].ports, rows[i].seed, NULL);
        assert_string_equal(strchr(added[0], '='), rows[i].part);
    }
}

static void test_a_scripts_part_is_nobodys_choice(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct launch_ports ports = {5000, 5009, false};
    const char **script = launch_ports_script_variables(arena, ports, 0, NULL);
    assert_string_equal(strchr(script[0], '='), "=5005-5009,0");
    const char **step = launch_ports_daemon_variables(arena, ports, 0, script);
    assert_string_equal(strchr(step[0], '='), "=5005-5009");
    assert_null(launch_ports_script_variables(arena, ports, 0, step)[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bad_ranges_are_refused),
        cmocka_unit_test(test_a_scripts_part_is_nobodys_choice),
        cmocka_unit_test(test_each_port_is_tried),
        cmocka_unit_test(test_the_users_choice_stays),
        cmocka_unit_test(test_daemons_get_a_part_of_the_upper_half),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
