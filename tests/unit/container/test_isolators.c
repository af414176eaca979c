// SPDX-License-Identifier: Apache-2.0
//
// Isolators whose kernel parts differ from machine to machine: devices in both versions of cgroups,
// quotas of XFS. Run as test_containerizer.c is; where the file system of TMPDIR is no XFS, the
// tests of that are skipped (tests/system/test_isolation.py gives them one).

#include "harness.h"

#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"

#define DISK_LIMIT MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION_DISK

static const struct setting all_cgroups = {"linux", "cgroups/all"};
static const struct setting xfs = {"posix", "posix/cpu,disk/xfs"};

static void test_devices(void **state)
{
    BEGIN(state);
    // What is not among the usual ones may be made, and not opened.
    struct outcome *o = world_run(
        w, &(struct order){.id = "a",
                           .shell = "mknod kmsg c 1 11 && ! head -c 1 kmsg && echo > /dev/null && "
                                    "head -c 1 /dev/zero > zero && cat /proc/self/cgroup"});
    assert_false(o->has_reason);
    assert_int_equal(o->status, 0);
    assert_non_null(strstr(world_file(w, "a", "stderr"), "not permitted"));
    assert_non_null(strstr(world_file(w, "a", "stdout"), w->root));
    world_end(w);
}

static void enforce(struct containerizer_options *options)
{
    options->enforce_container_disk_quota = true;
    options->container_disk_watch_interval_ns = 100 * NS_PER_MS;
    options->xfs_project_range = "[5000-5003]";
    options->xfs_quota_headroom = 10 << 20;
}

static void enforce_and_kill(struct containerizer_options *options)
{
    enforce(options);
    options->xfs_kill_containers = true;
}

static bool is_xfs(void)
{
    const char *scratch = getenv("TMPDIR");
    struct statfs there;
    return geteuid() == 0 && statfs(scratch != NULL ? scratch : "/tmp", &there) == 0 &&
           there.f_type == XFS_SUPER_MAGIC;
}

static void test_xfs_quota(void **state)
{
    if (!is_xfs())
        skip();
    struct world *w = world_begin_with(*state, enforce);
    struct order order = {.id = "a",
                          .shell = "head -c 3M /dev/zero > a && ! head -c 9M /dev/zero > b",
                          .resources = "cpus:1;mem:64;disk:8"};
    struct outcome *o = world_run(w, &order);
    assert_false(o->has_reason);
    assert_int_equal(o->status, 0);
    // More containers than projects, one after the other.
    static const char *const ids[] = {"a", "b", "c", "d", "e", "f"};
    for (size_t i = 1; i < 6; i++) {
        assert_int_equal(path_remove_tree(world_sandbox(w, ids[i - 1]), NULL), 0);
        order.id = ids[i];
        order.shell = "sleep 1000";
        assert_int_equal(world_launch(w, &order), 0);
        world_wait_launched(w, i + 1);
        Mesos__V1__ResourceStatistics *statistics;
        assert_int_equal(containerizer_usage(w->c, ids[i], w->arena, &statistics, NULL), 0);
        assert_int_equal(statistics->disk_limit_bytes, 8 << 20);
        assert_true(statistics->has_disk_used_bytes);
        containerizer_destroy(w->c, ids[i]);
        world_wait_all(w);
    }
    world_end(w);
}

static void test_xfs_kill(void **state)
{
    if (!is_xfs())
        skip();
    struct world *w = world_begin_with(*state, enforce_and_kill);
    struct outcome *o =
        world_run(w, &(struct order){.id = "a",
                                     .shell = "head -c 9M /dev/zero > a; sleep 1000",
                                     .resources = "cpus:1;mem:64;disk:4"});
    assert_true(o->has_reason);
    assert_int_equal(o->reason, DISK_LIMIT);
    assert_true(text_starts_with(o->message, "Disk usage ("));
    world_end(w);
}

// The loop does not open a running container's directory, for its usage or for a new limit. So
// both work while the directory is away, and a thread sets the limit later.
static void test_xfs_on_threads(void **state)
{
    if (!is_xfs())
        skip();
    struct world *w = world_begin_with(*state, enforce);
    const struct order order = {
        .id = "a",
        .shell = "for i in $(seq 300); do head -c 6M /dev/zero > a && exit; sleep 0.1; done; false",
        .resources = "cpus:1;mem:64;disk:4"};
    assert_int_equal(world_launch(w, &order), 0);
    world_wait_launched(w, 1);
    const char *away = arena_printf(w->arena, "%s.away", world_sandbox(w, "a"));
    assert_int_equal(rename(world_sandbox(w, "a"), away), 0);
    Mesos__V1__ResourceStatistics *statistics;
    assert_int_equal(containerizer_usage(w->c, "a", w->arena, &statistics, NULL), 0);
    assert_true(statistics->has_disk_used_bytes);
    assert_int_equal(world_update(w, "a", "cpus:1;mem:64;disk:8", &(struct hard_limits){0}), 0);
    assert_int_equal(rename(away, world_sandbox(w, "a")), 0);
    world_wait_all(w);
    assert_int_equal(world_outcome(w, "a")->status, 0);
    world_end(w);
}

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        {"test_devices (linux)", test_devices, NULL, world_abandon,
         (void *)(uintptr_t)&all_cgroups},
        {"test_xfs_quota (xfs)", test_xfs_quota, NULL, world_abandon, (void *)(uintptr_t)&xfs},
        {"test_xfs_on_threads (xfs)", test_xfs_on_threads, NULL, world_abandon,
         (void *)(uintptr_t)&xfs},
        {"test_xfs_kill (xfs)", test_xfs_kill, NULL, world_abandon, (void *)(uintptr_t)&xfs},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
