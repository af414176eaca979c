// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-agent: what is taken, and what is refused although Mesos has it.

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on

#include <errno.h>
#include <string.h>

#include "agentd/flags.h"
#include "base/mem.h"
#include "container/isolation.h"
#include "container/isolators/isolator.h"

#define PARSE(f, err, ...)                                                                         \
    parse((f), (err), (const char *const[]){"mesos-agent", __VA_ARGS__, NULL})

static int parse(struct agent_flags *f, struct error *err, const char *const *words)
{
    memset(f, 0, sizeof(*f));
    int count = 0;
    while (words[count] != NULL)
        count++;
    return agent_flags_parse(f, count, (char *const *)(uintptr_t)words, NULL, err);
}

static void test_defaults(void **state)
{
    (void)state;
    struct agent_flags f;
    struct error err;
    assert_int_equal(PARSE(&f, &err, "--master=h:1", "--work_dir=/w"), 0);
    assert_int_equal(f.daemon.port, 5051);
    assert_string_equal(f.container.isolation, "posix/cpu,posix/mem");
    assert_true(f.container.switch_user);
    assert_int_equal(f.core.gc_delay_ns, INT64_C(7) * 24 * 3600 * 1000000000);
    assert_int_equal(f.core.max_completed_executors, 150);
    agent_flags_free(&f);
}

static void test_libprocess_port(void **state)
{
    (void)state;
    char none[] = "LIBPROCESS_PORT=0", *task_environment[] = {none, NULL};
    char port[] = "LIBPROCESS_PORT=6000", bad[] = "LIBPROCESS_PORT=x";
    char advertised[] = "LIBPROCESS_ADVERTISE_PORT=6001", ip[] = "LIBPROCESS_IP=127.0.0.2";
    char *environment[] = {port, advertised, ip, NULL}, *bad_environment[] = {bad, NULL};
    char name[] = "mesos-agent", master[] = "--master=h:1", work[] = "--work_dir=/w";
    char given[] = "--port=7000";
    char *words[] = {name, master, work, given, NULL};
    struct agent_flags f = {0};
    struct error err;
    assert_int_equal(agent_flags_parse(&f, 3, words, environment, &err), 0);
    assert_int_equal(f.daemon.port, 6000);
    assert_int_equal(f.daemon.advertise_port, 6001);
    assert_string_equal(f.daemon.ip, "127.0.0.2");
    agent_flags_free(&f);
    memset(&f, 0, sizeof(f));
    assert_int_equal(agent_flags_parse(&f, 3, words, task_environment, &err), 0);
    assert_int_equal(f.daemon.port, 5051);
    agent_flags_free(&f);
    memset(&f, 0, sizeof(f));
    assert_int_equal(agent_flags_parse(&f, 4, words, environment, &err), 0);
    assert_int_equal(f.daemon.port, 7000);
    agent_flags_free(&f);
    memset(&f, 0, sizeof(f));
    assert_true(agent_flags_parse(&f, 3, words, bad_environment, &err) < 0);
    assert_non_null(strstr(err.text, "LIBPROCESS_PORT"));
}

static void test_required(void **state)
{
    (void)state;
    struct agent_flags f;
    struct error err;
    assert_true(PARSE(&f, &err, "--master=h:1") < 0);
    assert_non_null(strstr(err.text, "work_dir"));
    assert_true(PARSE(&f, &err, "--work_dir=/w") < 0);
    assert_non_null(strstr(err.text, "master"));
    assert_int_equal(PARSE(&f, &err, "--help"), FLAGS_HELP);
}

static void test_pending_flags_take_their_default_only(void **state)
{
    (void)state;
    struct agent_flags f;
    struct error err;
    assert_int_equal(PARSE(&f, &err, "--master=h:1", "--work_dir=/w", "--containerizers=mesos",
                           "--no-docker_ignore_runtime", "--perf_duration=10000ms"),
                     0);
    agent_flags_free(&f);
    const char *const refused[] = {
        "--modules_dir=x",
        "--hooks=",
        // They promise safety.
        "--authenticatee=x",
    };
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        int r = PARSE(&f, &err, "--master=h:1", "--work_dir=/w", refused[i]);
        if (r != -ENOTSUP)
            fail_msg("%s: %d", refused[i], r);
        assert_non_null(strstr(err.text, "is not supported yet"));
    }
}

static void test_flags_that_cannot_matter(void **state)
{
    (void)state;
    struct agent_flags f;
    struct error err;
    assert_int_equal(PARSE(&f, &err, "--master=h:1", "--work_dir=/w", "--no-systemd_enable_support",
                           "--systemd_runtime_directory=/x", "--perf_duration=11secs",
                           "--docker_registry=https://x", "--docker_stop_timeout=1mins",
                           "--http_command_executor", "--http_authenticators=basic"),
                     0);
    agent_flags_free(&f);
    assert_int_equal(PARSE(&f, &err, "--master=h:1", "--work_dir=/w", "--docker_stop_timeout=soon"),
                     -EINVAL);
}

static void test_containerizers(void **state)
{
    (void)state;
    struct agent_flags f;
    struct error err;
    assert_int_equal(
        PARSE(&f, &err, "--master=h:1", "--work_dir=/w", "--containerizers=docker,mesos"), 0);
    assert_true(f.container.has_docker);
    assert_false(f.container.lacks_mesos);
    agent_flags_free(&f);
    // Where there is no engine this says nothing.
    assert_int_equal(PARSE(&f, &err, "--master=h:1", "--work_dir=/w", "--docker_mesos_image=x"), 0);
    assert_false(f.container.has_docker);
    agent_flags_free(&f);
    assert_int_equal(PARSE(&f, &err, "--master=h:1", "--work_dir=/w", "--docker_mesos_image=x",
                           "--containerizers=docker"),
                     -ENOTSUP);
    assert_int_equal(PARSE(&f, &err, "--master=h:1", "--work_dir=/w", "--containerizers=podman"),
                     -EINVAL);
}

static void test_values_are_checked(void **state)
{
    (void)state;
    const char *const bad[] = {
        "--port=70000",
        "--gc_disk_headroom=1.5",
        "--gc_disk_headroom=-1",
        "--disk_watch_interval=0ns",
        "--gc_delay=-1secs",
        "--executor_registration_timeout=0secs",
        "--gc_delay=fortnight",
        "--no_such_flag=1",
        "--registration_backoff_factor=0secs",
    };
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        struct agent_flags f;
        struct error err;
        if (PARSE(&f, &err, "--master=h:1", "--work_dir=/w", bad[i]) >= 0)
            fail_msg("%s was taken", bad[i]);
    }
}

static void expect_explained(const char *help, const char *name)
{
    struct isolation isolation;
    assert_int_equal(isolation_parse(name, &isolation, NULL), 0);
    AUTO_FREE char *start = mem_printf("\n      %s: ", name);
    const char *line = strstr(help, start);
    assert_non_null(line);
    line += strlen(start);
    size_t size = strcspn(line, "\n");
    if (size < 10 || line[size - 1] != '.')
        fail_msg("%s needs a sentence that fits on one line", name);
}

static void test_help_explains_every_isolator(void **state)
{
    (void)state;
    const struct flag_table *tables;
    size_t count = agent_flags_tables(&tables);
    AUTO_BUF struct buf help = BUF_INIT;
    flags_put_help(tables, count, "mesos-agent", &help);
#define EXPECT(id, text) expect_explained(help.data, isolator_##id.name);
    ISOLATORS(EXPECT)
    const char *const others[] = {"cgroups/all",        "cgroups",           "process",
                                  "posix/disk",         "filesystem/shared", "volume/host_path",
                                  "volume/sandbox_path"};
    for (size_t i = 0; i < ARRAY_COUNT(others); i++)
        expect_explained(help.data, others[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_libprocess_port),
        cmocka_unit_test(test_required),
        cmocka_unit_test(test_pending_flags_take_their_default_only),
        cmocka_unit_test(test_flags_that_cannot_matter),
        cmocka_unit_test(test_containerizers),
        cmocka_unit_test(test_values_are_checked),
        cmocka_unit_test(test_help_explains_every_isolator),
    };
    return cmocka_run_group_tests_name("agent_flags", tests, NULL, NULL);
}
