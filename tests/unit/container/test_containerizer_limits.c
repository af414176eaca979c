// SPDX-License-Identifier: Apache-2.0
//
// What real containers may use, and what they used: limits of memory, swap and processors, when
// they are launched and when they are updated, and their statistics. Run as test_containerizer.c
// is: on this machine, and on both versions of cgroups in user-mode Linux.

#include "harness.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_mounts.h"

#define OUT_OF_MEMORY MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION_MEMORY

static const struct hard_limits no_limits;

static void check_oom_at(struct world *w, const char *id, int limit_mb)
{
    struct outcome *o = world_outcome(w, id);
    assert_true(o->has_reason);
    assert_int_equal(o->reason, OUT_OF_MEMORY);
    char start[64];
    snprintf(start, sizeof(start),
             "Memory limit exceeded: Requested: %dMB Maximum Used: ", limit_mb);
    if (!text_starts_with(o->message, start))
        fail_msg("it ended with: %s", o->message);
    assert_non_null(strstr(o->message, "\n\nMEMORY STATISTICS: \n"));
    assert_true(o->limited_mem > limit_mb * 750 && o->limited_mem <= limit_mb * 1025);
}

static void check_oom(struct world *w, const char *id)
{
    check_oom_at(w, id, 40);
}

static void test_memory_limit(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    // The hog itself is the first process, a child of it, and one of many.
    world_run(
        w, &(struct order){.id = "hog", .shell = "exec " HOG " 200", .resources = "cpus:1;mem:40"});
    check_oom(w, "hog");
    world_run(w, &(struct order){
                     .id = "child", .shell = HOG " 200; sleep 1000", .resources = "cpus:1;mem:40"});
    check_oom(w, "child");
    // Just below the limit it lives.
    struct outcome *o = world_run(
        w, &(struct order){.id = "modest", .shell = HOG " 20", .resources = "cpus:1;mem:40"});
    assert_false(o->has_reason);
    assert_int_equal(o->status, 0);
    world_end(w);
}

static bool is_user_mode_linux(void)
{
    char *text;
    size_t size;
    assert_int_equal(file_read("/proc/cpuinfo", 1 << 20, &text, &size, NULL), 0);
    bool found = strstr(text, "User Mode Linux") != NULL;
    mem_free(text);
    return found;
}

static Mesos__V1__ResourceStatistics *usage(struct world *w, const char *id);

// What the machine lacks is not the container's fault. (Told by hand that there is no memory, the
// kernel kills whoever has the most.)
static void test_machine_out_of_memory(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w) || !is_user_mode_linux()) {
        world_end(w);
        skip();
    }
    world_launch(w, &(struct order){.id = "big",
                                    .shell = "mkfifo f; (head -c 100M /dev/zero; sleep 1000) >f & "
                                             "exec tail f",
                                    .resources = "cpus:1;mem:300"});
    world_wait_launched(w, 1);
    while (usage(w, "big")->mem_rss_bytes < 90 << 20)
        world_sleep(w, 10 * NS_PER_MS);
    assert_int_equal(file_write("/proc/sysrq-trigger", "f", 1, NULL), 0);
    world_wait_all(w);
    struct outcome *o = world_outcome(w, "big");
    assert_false(o->has_reason);
    assert_true(o->has_status && WIFSIGNALED(o->status));
    assert_int_equal(WTERMSIG(o->status), SIGKILL);
    world_end(w);
}

// It ran out of memory while there was no agent.
static void run_out(struct world *w)
{
    const char *path = arena_printf(w->arena, "%s/go", world_sandbox(w, "hog"));
    assert_int_equal(file_write(path, "", 0, NULL), 0);
    // Its supervisor writes down that SIGKILL ended it.
    const char *run = arena_printf(w->arena, "%s/containers/hog", w->directory);
    bool has_ended = false;
    while (!has_ended) {
        usleep(10 * 1000);
        char *text;
        size_t size;
        assert_int_equal(file_read(run, 4096, &text, &size, NULL), 0);
        has_ended = strstr(text, "\n9\n") != NULL;
        mem_free(text);
    }
}

static void test_memory_limit_meanwhile(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    world_launch(w,
                 &(struct order){.id = "hog",
                                 .shell = "until [ -e go ]; do sleep 0.02; done; exec " HOG " 200",
                                 .outlives_agent = true});
    world_wait_launched(w, 1);
    static const char *const ids[] = {"hog"};
    world_restart(w, ids, 1, run_out);
    world_wait_all(w);
    check_oom_at(w, "hog", 64); // what the harness gives, at a restart too
    world_end(w);
}

static void limit_swap(struct containerizer_options *options)
{
    options->cgroups_limit_swap = true;
}

// Memory and swap together, where the kernel counts swap.
static void test_swap_limit(void **state)
{
    const struct setting *setting = *state;
    if (strcmp(setting->launcher, "linux") != 0 || geteuid() != 0)
        skip();
    struct cgroup_mounts mounts = {0};
    assert_int_equal(cgroup_mounts_find(&mounts, "/sys/fs/cgroup", NULL), 0);
    AUTO_FREE char *file =
        mem_printf("%s/memory.memsw.limit_in_bytes",
                   mounts.v1[CGROUP_MEMORY] == NULL ? "" : mounts.v1[CGROUP_MEMORY]);
    bool there = mounts.v1[CGROUP_FREEZER] == NULL || access(file, F_OK) == 0;
    cgroup_mounts_free(&mounts);
    if (!there)
        skip();
    struct world *w = world_begin_with(setting, limit_swap);
    world_run(
        w, &(struct order){.id = "hog", .shell = "exec " HOG " 200", .resources = "cpus:1;mem:40"});
    check_oom(w, "hog");
    world_launch(
        w, &(struct order){.id = "grow", .shell = "exec sleep 1000", .resources = "cpus:1;mem:40"});
    world_wait_launched(w, 2);
    assert_int_equal(world_update(w, "grow", "cpus:1;mem:128", &no_limits), 0);
    containerizer_destroy(w->c, "grow");
    world_wait_all(w);
    world_end(w);
}

static void test_memory_raised(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    world_launch(w,
                 &(struct order){.id = "grow",
                                 .shell = "until [ -e go ]; do sleep 0.02; done; exec " HOG " 80",
                                 .resources = "cpus:1;mem:40"});
    world_wait_launched(w, 1);
    assert_int_equal(world_update(w, "grow", "cpus:1;mem:128", &no_limits), 0);
    // A running container's hard limit is never lowered.
    assert_int_equal(world_update(w, "grow", "cpus:1;mem:40", &no_limits), 0);
    const char *go = arena_printf(w->arena, "%s/go", world_sandbox(w, "grow"));
    assert_int_equal(file_write(go, "", 0, NULL), 0);
    world_wait_all(w);
    struct outcome *o = world_outcome(w, "grow");
    assert_false(o->has_reason);
    assert_int_equal(o->status, 0);
    world_end(w);
}

// What stands in a control file of a container: version 1's or version 2's name. NULL: there are no
// controllers.
static const char *control(struct world *w, const char *id, int controller, const char *v1,
                           const char *v2)
{
    struct cgroup_mounts mounts = {0};
    assert_int_equal(cgroup_mounts_find(&mounts, "/sys/fs/cgroup", NULL), 0);
    const char *mount = mounts.v1[controller] != NULL ? mounts.v1[controller] : mounts.v2;
    const char *name = mounts.v1[controller] != NULL ? v1 : v2;
    AUTO_FREE char *path = mem_printf("%s/%s/%s/%s", mount == NULL ? "" : mount, w->root, id, name);
    cgroup_mounts_free(&mounts);
    char *text;
    size_t size;
    struct error err = {0};
    if (file_read(path, 4096, &text, &size, &err) < 0)
        fail_msg("%s", err.text);
    const char *copy = arena_strdup(w->arena, text_trim(text));
    mem_free(text);
    return copy;
}

static void test_hard_limits(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    struct hard_limits some = {.cpus = 1500, .mem = 128000};
    struct hard_limits infinite = {.cpus = HARD_LIMIT_INFINITE, .mem = HARD_LIMIT_INFINITE};
    const char *score = "cat /proc/self/oom_score_adj";
    struct order order = {.id = "fits",
                          .shell = "cat /proc/self/oom_score_adj; exec " HOG " 80",
                          .resources = "cpus:0.5;mem:40",
                          .limits = some,
                          .is_burstable = true};
    struct outcome *o = world_run(w, &order);
    assert_false(o->has_reason);
    assert_int_equal(o->status, 0);
    int adjusted = atoi(world_file(w, "fits", "stdout"));
    assert_true(adjusted > 900 && adjusted < 1000);
    order.id = "exceeds";
    order.shell = "exec " HOG " 200";
    o = world_run(w, &order);
    assert_int_equal(o->reason, OUT_OF_MEMORY);
    assert_non_null(strstr(o->message, "Requested: 128MB"));
    order.id = "infinite";
    order.limits = infinite;
    o = world_run(w, &order);
    assert_false(o->has_reason);
    assert_int_equal(o->status, 0);

    // Executors of several tasks are not preferred, and neither is what has no room above its
    // request.
    order = (struct order){.id = "plain", .shell = score, .limits = some};
    world_run(w, &order);
    assert_string_equal(world_file(w, "plain", "stdout"), "0\n");
    order = (struct order){.id = "same", .shell = score, .is_burstable = true};
    world_run(w, &order);
    assert_string_equal(world_file(w, "same", "stdout"), "0\n");
    world_end(w);
}

// On version 2: those who make cgroups of their own in a container, as systemd does, have the
// controllers; and the protection of memory holds, as that of all around it does.
static void test_own_cgroups(void **state)
{
    BEGIN(state);
    struct cgroup_mounts mounts = {0};
    assert_int_equal(cgroup_mounts_find(&mounts, "/sys/fs/cgroup", NULL), 0);
    bool is_version_1 = mounts.v1[CGROUP_MEMORY] != NULL;
    cgroup_mounts_free(&mounts);
    if (!world_has_cgroups(w) || is_version_1) {
        world_end(w);
        skip();
    }
    world_launch(w,
                 &(struct order){.id = "a", .shell = "sleep 1000", .resources = "cpus:1;mem:40"});
    world_launch(w,
                 &(struct order){.id = "b", .shell = "sleep 1000", .resources = "cpus:1;mem:60"});
    world_wait_launched(w, 2);
    const char *controllers = control(w, "a", CGROUP_CPU, "", "leaf/cgroup.controllers");
    assert_non_null(strstr(controllers, "cpu"));
    assert_non_null(strstr(controllers, "memory"));
    assert_string_equal(control(w, "a", CGROUP_MEMORY, "", "leaf/memory.low"), "max");
    assert_string_equal(control(w, ".", CGROUP_MEMORY, "", "memory.low"), "104857600");
    Mesos__V1__ResourceStatistics *statistics;
    assert_int_equal(containerizer_usage(w->c, "a", w->arena, &statistics, NULL), 0);
    assert_true(statistics->has_mem_swap_bytes);
    containerizer_destroy(w->c, "a");
    while (!world_outcome(w, "a")->terminated)
        world_sleep(w, 10 * NS_PER_MS);
    assert_string_equal(control(w, ".", CGROUP_MEMORY, "", "memory.low"), "62914560");
    containerizer_destroy(w->c, "b");
    world_wait_all(w);
    world_end(w);
}

static void leave_cpus_free(struct containerizer_options *options)
{
    options->cgroups_enable_cfs = false;
}

static void test_cpu_quota(void **state)
{
    struct world *w = world_begin_with(*state, leave_cpus_free);
    if (w == NULL || !world_has_cgroups(w)) {
        if (w != NULL)
            world_end(w);
        skip();
        return;
    }
    struct hard_limits half = {.cpus = 1500};
    struct hard_limits infinite = {.cpus = HARD_LIMIT_INFINITE};
    world_launch(w, &(struct order){.id = "q", .shell = "exec sleep 1000", .limits = half});
    world_wait_launched(w, 1);
    const char *now = control(w, "q", CGROUP_CPU, "cpu.cfs_quota_us", "cpu.max");
    assert_true(text_starts_with(now, "150000"));
    Mesos__V1__ResourceStatistics *statistics;
    assert_int_equal(containerizer_usage(w->c, "q", w->arena, &statistics, NULL), 0);
    assert_true(statistics->has_cpus_limit && statistics->cpus_limit == 1.5);
    assert_true(statistics->cpus_soft_limit == 1);
    assert_int_equal(world_update(w, "q", "cpus:1;mem:64", &infinite), 0);
    now = control(w, "q", CGROUP_CPU, "cpu.cfs_quota_us", "cpu.max");
    assert_true(text_starts_with(now, "-1") || text_starts_with(now, "max"));
    assert_int_equal(containerizer_usage(w->c, "q", w->arena, &statistics, NULL), 0);
    assert_true(statistics->cpus_limit == (double)sysconf(_SC_NPROCESSORS_ONLN));
    // What was limited by a task that has gone is free again.
    assert_int_equal(world_update(w, "q", "cpus:1;mem:64", &half), 0);
    assert_int_equal(world_update(w, "q", "cpus:1;mem:64", &no_limits), 0);
    now = control(w, "q", CGROUP_CPU, "cpu.cfs_quota_us", "cpu.max");
    assert_true(text_starts_with(now, "-1") || text_starts_with(now, "max"));
    containerizer_destroy(w->c, "q");
    world_wait_all(w);
    world_end(w);
}

// Another agent finds a container whose tasks ask for less than they once did, and without their
// limit on cpus: it keeps its memory, and no quota is left.
static void test_limits_after_restart(void **state)
{
    struct world *w = world_begin_with(*state, leave_cpus_free);
    if (w == NULL || !world_has_cgroups(w)) {
        if (w != NULL)
            world_end(w);
        skip();
        return;
    }
    world_launch(w,
                 &(struct order){.id = "pod",
                                 .shell = "until [ -e go ]; do sleep 0.02; done; exec " HOG " 150",
                                 .resources = "cpus:1;mem:200",
                                 .limits = {.cpus = 1500},
                                 .outlives_agent = true});
    world_wait_launched(w, 1);
    static const char *const ids[] = {"pod"};
    for (int i = 0; i < 2; i++) {
        world_restart(w, ids, 1, NULL); // with 1 cpu and 64 MB
        world_wait_launched(w, 1);
        const char *limit = control(w, "pod", CGROUP_MEMORY, "memory.limit_in_bytes", "memory.max");
        assert_string_equal(limit, "209715200");
        const char *quota = control(w, "pod", CGROUP_CPU, "cpu.cfs_quota_us", "cpu.max");
        assert_true(text_starts_with(quota, "-1") || text_starts_with(quota, "max"));
    }
    Mesos__V1__ResourceStatistics *statistics;
    assert_int_equal(containerizer_usage(w->c, "pod", w->arena, &statistics, NULL), 0);
    assert_int_equal(statistics->mem_limit_bytes, 200 << 20);
    // Another task comes, which needs less than what is there already.
    assert_int_equal(world_update(w, "pod", "cpus:1;mem:96", &no_limits), 0);
    const char *go = arena_printf(w->arena, "%s/go", world_sandbox(w, "pod"));
    assert_int_equal(file_write(go, "", 0, NULL), 0);
    world_wait_all(w);
    struct outcome *o = world_outcome(w, "pod");
    assert_false(o->has_reason);
    assert_true(o->has_status);
    assert_int_equal(o->status, 0);
    world_end(w);
}

struct measuring {
    struct usage_wait wait;
    struct world *world;
};

static void on_measured(struct usage_wait *wait)
{
    env_stop(CONTAINER_OF(wait, struct measuring, wait)->world->env, 0);
}

static Mesos__V1__ResourceStatistics *usage(struct world *w, const char *id)
{
    struct measuring measuring = {.wait.on_measured = on_measured, .world = w};
    containerizer_measure(w->c, &measuring.wait);
    while (!list_is_empty(&measuring.wait.link))
        env_run(w->env);
    Mesos__V1__ResourceStatistics *statistics;
    struct error err = {0};
    if (containerizer_usage(w->c, id, w->arena, &statistics, &err) < 0)
        fail_msg("containerizer_usage: %s", err.text);
    return statistics;
}

static void test_cpu_limit(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    world_launch(w, &(struct order){.id = "spin",
                                    .shell = "while :; do :; done",
                                    .resources = "cpus:0.2;mem:40"});
    world_wait_launched(w, 1);
    world_sleep(w, 200 * NS_PER_MS);
    struct instant from = env_refresh_now(w->env);
    Mesos__V1__ResourceStatistics *before = usage(w, "spin");
    world_sleep(w, 2 * NS_PER_S);
    Mesos__V1__ResourceStatistics *after = usage(w, "spin");
    double wall = (double)(env_refresh_now(w->env).mono - from.mono) / 1e9;
    double used = after->cpus_user_time_secs + after->cpus_system_time_secs -
                  before->cpus_user_time_secs - before->cpus_system_time_secs;
    assert_true(used / wall < 0.26);
    // A busy machine may give it less than its limit, and then it is never held back.
    assert_true(used / wall > 0.05);
    assert_true(after->cpus_nr_throttled > before->cpus_nr_throttled || used / wall < 0.19);
    assert_true(after->has_cpus_limit && after->cpus_limit == 0.2);
    containerizer_destroy(w->c, "spin");
    world_wait_all(w);
    world_end(w);
}

static void test_usage(void **state)
{
    BEGIN(state);
    world_launch(w, &(struct order){
                        .id = "busy",
                        .shell = "i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; sleep 1000"});
    world_wait_launched(w, 1);
    Mesos__V1__ResourceStatistics *statistics = usage(w, "busy");
    for (int i = 0; i < 600; i++) {
        if (statistics->cpus_user_time_secs > 0.02 && statistics->mem_rss_bytes > 50000)
            break;
        world_sleep(w, 100 * NS_PER_MS);
        statistics = usage(w, "busy");
    }
    assert_true(statistics->has_cpus_user_time_secs && statistics->cpus_user_time_secs > 0.02);
    assert_true(statistics->has_mem_rss_bytes && statistics->mem_rss_bytes > 50000);
    assert_int_equal(statistics->mem_limit_bytes, 64 << 20);
    assert_true(statistics->timestamp > 1.6e9);
    containerizer_destroy(w->c, "busy");
    world_wait_all(w);
    assert_int_equal(containerizer_usage(w->c, "busy", w->arena, &statistics, NULL), -ENOENT);
    world_end(w);
}

// An argument names the tests to run: "test_user*".
int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        BOTH(test_memory_limit),
        BOTH(test_own_cgroups),
        BOTH(test_machine_out_of_memory),
        BOTH(test_memory_limit_meanwhile),
        BOTH(test_memory_raised),
        BOTH(test_hard_limits),
        BOTH(test_cpu_quota),
        BOTH(test_swap_limit),
        BOTH(test_cpu_limit),
        BOTH(test_usage),
        BOTH(test_limits_after_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
