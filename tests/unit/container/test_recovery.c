// SPDX-License-Identifier: Apache-2.0
//
// Agents that come and go, and share a machine: which containers the next one takes over or
// destroys, and what it leaves alone. Run as test_containerizer.c is.

#include "harness.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "container/cgroup_mounts.h"

#define LAUNCH_FAILED MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED

// Another agent on this machine, with a runtime directory of its own.
static struct containerizer *start_second(struct world *w)
{
    static const struct containerizer_callbacks callbacks;
    struct containerizer_options options = w->options;
    options.runtime_dir = arena_printf(w->arena, "%s/second", w->directory);
    struct containerizer *second;
    struct error err = {0};
    if (containerizer_new(w->env, &options, &callbacks, NULL, &second, &err) < 0)
        fail_msg("%s", err.text);
    return second;
}

// Two agents share a root; what a dead one left is destroyed when no other is alive.
static void test_orphans(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    world_launch(w, &(struct order){.id = "mine", .shell = "exec sleep 1000"});
    world_wait_launched(w, 1);
    struct containerizer *second = start_second(w);
    world_sleep(w, 100 * NS_PER_MS);
    world_wait_processes(w, 1);
    assert_false(world_outcome(w, "mine")->terminated);
    containerizer_free(second);
    containerizer_destroy(w->c, "mine");
    world_wait_all(w);
    world_end(w);
}

static void wait_killed(struct world *w, pid_t pid)
{
    int status;
    while (waitpid(pid, &status, WNOHANG) != pid)
        world_sleep(w, 10 * NS_PER_MS);
    assert_true(WIFSIGNALED(status));
}

static const char stranger[] = "11111111-2222-4333-8444-555555555555";
static const char orphan[] = "66666666-7777-4888-9999-000000000000";
static pid_t service_pid, stranger_pid, orphan_pid, lost_pid;

static void make_strays(struct world *w)
{
    service_pid = world_make_stray(w, &(struct stray){.id = "cron.service"});
    stranger_pid = world_make_stray(w, &(struct stray){.id = stranger, .sandbox = "/elsewhere/x"});
    lost_pid = world_make_stray(w, &(struct stray){.id = "lost", .is_marked = true});
    // Of the first release, which made no marks.
    orphan_pid = world_make_stray(w, &(struct stray){orphan, false, world_sandbox(w, orphan)});
}

// What lies beneath the root and is no container of an agent that ended is left alone: services of
// systemd, or what another program names by UUIDs; and so is a root that no agent made.
static void test_strangers(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    world_restart(w, NULL, 0, make_strays);
    wait_killed(w, orphan_pid);
    wait_killed(w, lost_pid);
    struct outcome *o = world_run(w, &(struct order){.id = stranger, .shell = "true"});
    assert_true(o->has_reason && o->reason == LAUNCH_FAILED); // the name is taken
    w->c = containerizer_free(w->c);
    assert_int_equal(waitpid(service_pid, NULL, WNOHANG), 0); // it lives
    assert_int_equal(waitpid(stranger_pid, NULL, WNOHANG), 0);
    world_remove_stray(w, stranger, stranger_pid);
    world_remove_stray(w, "cron.service", service_pid);
    world_remove_root(w);
    world_end(w);
}

static void go(struct world *w)
{
    const char *path = arena_printf(w->arena, "%s/go", world_sandbox(w, "ends"));
    assert_int_equal(file_write(path, "", 0, NULL), 0);
    usleep(300 * 1000);
}

static void test_recover(void **state)
{
    BEGIN(state);
    static const char waiting[] = "until [ -e go ]; do sleep 0.02; done; sleep 1000 & exit 7";
    world_launch(w, &(struct order){.id = "runs", .shell = "sleep 1000", .outlives_agent = true});
    world_launch(w, &(struct order){.id = "ends", .shell = waiting, .outlives_agent = true});
    world_wait_launched(w, 2);
    pid_t pid = world_outcome(w, "runs")->pid;
    // Both go on, twice.
    static const char *const both[] = {"runs", "ends"};
    for (int i = 0; i < 2; i++) {
        world_restart(w, both, 2, NULL);
        world_wait_launched(w, 2);
        assert_int_equal(world_outcome(w, "runs")->pid, pid);
    }
    // One ends while nobody looks; one was never started.
    static const char *const all[] = {"runs", "ends", "never"};
    world_restart(w, all, 3, go);
    for (int i = 0; i < 200 && w->terminated < 2; i++)
        world_sleep(w, 50 * NS_PER_MS);
    struct outcome *o = world_outcome(w, "ends");
    assert_true(o->terminated && o->has_status && !o->has_reason);
    assert_int_equal(WEXITSTATUS(o->status), 7);
    o = world_outcome(w, "never");
    assert_true(o->terminated && !o->has_status);
    assert_non_null(strstr(o->message, "unknown container"));
    assert_false(world_outcome(w, "runs")->terminated);
    containerizer_destroy(w->c, "runs");
    world_wait_all(w);
    assert_int_equal(world_count_processes(w), 0);
    world_end(w);
}

static void test_recovered_exit(void **state)
{
    BEGIN(state);
    world_launch(w, &(struct order){.id = "ends",
                                    .shell = "until [ -e go ]; do sleep 0.02; done; kill -9 $$",
                                    .outlives_agent = true});
    world_wait_launched(w, 1);
    static const char *const ids[] = {"ends"};
    world_restart(w, ids, 1, NULL);
    world_wait_launched(w, 1);
    go(w);
    world_wait_all(w);
    struct outcome *o = world_outcome(w, "ends");
    assert_true(o->has_status && WIFSIGNALED(o->status));
    assert_int_equal(WTERMSIG(o->status), SIGKILL);
    world_end(w);
}

static void test_recover_orphan(void **state)
{
    BEGIN(state);
    world_launch(w, &(struct order){.id = "o", .shell = "sleep 1000", .outlives_agent = true});
    world_wait_launched(w, 1);
    world_wait_processes(w, 1);
    world_restart(w, NULL, 0, NULL);
    for (int i = 0; i < 200 && world_count_processes(w) > 0; i++)
        world_sleep(w, 50 * NS_PER_MS);
    assert_int_equal(world_count_processes(w), 0);
    const char *path = arena_printf(w->arena, "%s/containers/o", w->directory);
    for (int i = 0; i < 2000 && access(path, F_OK) == 0; i++)
        usleep(10 * 1000); // a thread removes it
    assert_int_equal(access(path, F_OK), -1);
    world_end(w);
}

// A process whose session bears the number of one that has ended; it is a child of nobody's.
static pid_t stranger_in_session;
static int stranger_fd; // is at its end when the stranger has ended

static void reuse_number(struct world *w)
{
    int fds[2];
    assert_int_equal(pipe(fds), 0);
    pid_t leader = fork();
    assert_true(leader >= 0);
    if (leader == 0) {
        setsid();
        pid_t pid = fork();
        if (pid == 0) {
            char *arguments[] = {(char *)"sleep", (char *)"1000", NULL};
            char *none[] = {NULL};
            execve("/bin/sleep", arguments, none);
            _exit(1);
        }
        _exit(write(fds[1], &pid, sizeof(pid)) != sizeof(pid));
    }
    assert_int_equal(read(fds[0], &stranger_in_session, sizeof(pid_t)), sizeof(pid_t));
    assert_int_equal(waitpid(leader, NULL, 0), leader);
    stranger_fd = fds[0];
    close(fds[1]);
    // As a supervisor of that number left it.
    const char *path = arena_printf(w->arena, "%s/containers/ended", w->directory);
    const char *text = arena_printf(w->arena, "%d\n0\n", (int)leader);
    assert_int_equal(file_write(path, text, strlen(text), NULL), 0);
}

static void test_number_of_an_ended_supervisor(void **state)
{
    BEGIN(state);
    static const char *const ids[] = {"ended"};
    world_restart(w, ids, 1, reuse_number);
    world_wait_all(w);
    assert_true(world_outcome(w, "ended")->has_status);
    struct pollfd end = {.fd = stranger_fd, .events = POLLIN};
    assert_int_equal(poll(&end, 1, 100), 0);
    assert_int_equal(kill(stranger_in_session, SIGKILL), 0);
    close(stranger_fd);
    world_end(w);
}

// The end of the first process is written down, and its supervisor lives: whoever has its number
// now gets no signal. (Here it still is the container's.)
static void test_signal_after_the_end(void **state)
{
    BEGIN(state);
    const char *shell = "trap 'echo > got' USR1; echo > ready; while :; do sleep 0.01; done";
    world_launch(w, &(struct order){.id = "ended", .shell = shell, .outlives_agent = true});
    while (access(arena_printf(w->arena, "%s/ready", world_sandbox(w, "ended")), F_OK) < 0)
        world_sleep(w, 10 * NS_PER_MS);
    const char *path = arena_printf(w->arena, "%s/containers/ended", w->directory);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    assert_int_equal(write(fd, "0\n", 2), 2);
    assert_int_equal(containerizer_kill(w->c, "ended", SIGUSR1, NULL), 0);
    world_wait_all(w);
    assert_int_equal(access(arena_printf(w->arena, "%s/got", world_sandbox(w, "ended")), F_OK), -1);
    world_end(w);
}

static void freeze(struct world *w)
{
    struct cgroup_mounts mounts = {0};
    assert_int_equal(cgroup_mounts_find(&mounts, "/sys/fs/cgroup", NULL), 0);
    const char *freezer = mounts.v1[CGROUP_FREEZER];
    const char *path =
        arena_printf(w->arena, "%s/%s/cold/%s", freezer != NULL ? freezer : mounts.v2, w->root,
                     freezer != NULL ? "freezer.state" : "cgroup.freeze");
    const char *text = freezer != NULL ? "FROZEN" : "1";
    assert_int_equal(file_write(path, text, strlen(text), NULL), 0);
    cgroup_mounts_free(&mounts);
}

// The former agent died between the steps that take a container down.
static void test_left_frozen(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    world_launch(w, &(struct order){.id = "cold",
                                    .shell = "until [ -e go ]; do sleep 0.02; done; exit 3",
                                    .outlives_agent = true});
    world_wait_launched(w, 1);
    static const char *const ids[] = {"cold"};
    world_restart(w, ids, 1, freeze);
    assert_int_equal(
        file_write(arena_printf(w->arena, "%s/go", world_sandbox(w, "cold")), "", 0, NULL), 0);
    world_wait_all(w);
    assert_int_equal(WEXITSTATUS(world_outcome(w, "cold")->status), 3);
    world_end(w);
}

// What others keep where the containers' files are: a note, and a daemon's pid in a locked file.
static int daemon_fd;
static pid_t daemon_pid;

static void keep_files(struct world *w)
{
    const char *note = arena_printf(w->arena, "%s/containers/note", w->directory);
    assert_int_equal(file_write(note, "buy milk\n", 9, NULL), 0);
    daemon_pid = fork();
    assert_true(daemon_pid >= 0);
    if (daemon_pid == 0) {
        setsid();
        execl("/bin/sleep", "sleep", "1000", NULL);
        _exit(1);
    }
    const char *path = arena_printf(w->arena, "%s/containers/pid", w->directory);
    const char *text = arena_printf(w->arena, "%d\n", (int)daemon_pid);
    assert_int_equal(file_write(path, text, strlen(text), NULL), 0);
    daemon_fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(flock(daemon_fd, LOCK_EX), 0);
}

static void test_files_of_others(void **state)
{
    BEGIN(state);
    world_restart(w, NULL, 0, keep_files);
    world_sleep(w, 200 * NS_PER_MS);
    assert_int_equal(waitpid(daemon_pid, NULL, WNOHANG), 0); // it lives
    assert_int_equal(access(arena_printf(w->arena, "%s/containers/note", w->directory), F_OK), 0);
    assert_int_equal(access(arena_printf(w->arena, "%s/containers/pid", w->directory), F_OK), 0);
    assert_int_equal(kill(daemon_pid, SIGKILL), 0);
    assert_int_equal(waitpid(daemon_pid, NULL, 0), daemon_pid);
    close(daemon_fd);
    world_end(w);
}

// An agent that uses cgroups takes over what one without them has launched.
static void test_other_launcher(void **state)
{
    BEGIN(state);
    if (world_has_cgroups(w) || geteuid() != 0) {
        world_end(w);
        skip();
    }
    world_launch(w, &(struct order){.id = "old", .shell = "sleep 1000", .outlives_agent = true});
    world_wait_launched(w, 1);
    world_wait_processes(w, 1);
    w->options.launcher = "linux";
    w->options.isolation = "cgroups/cpu,cgroups/mem";
    static const char *const ids[] = {"old"};
    world_restart(w, ids, 1, NULL);
    world_wait_launched(w, 1);
    assert_int_equal(world_update(w, "old", "cpus:2;mem:96", &(struct hard_limits){0}), 0);
    struct order nested = {.id = "old.in", .shell = "exit 3"};
    assert_int_equal(world_launch(w, &nested), 0);
    world_wait_launched(w, 2);
    while (!world_outcome(w, "old.in")->terminated)
        world_sleep(w, 10 * NS_PER_MS);
    containerizer_destroy(w->c, "old");
    world_wait_all(w);
    assert_int_equal(WEXITSTATUS(world_outcome(w, "old.in")->status), 3);
    assert_int_equal(world_count_processes(w), 0);
    world_end(w);
}

static pid_t own_pid, foreign_pid;
static const char own[] = "77777777-8888-4999-aaaa-bbbbbbbbbbbb";

static void make_orphans(struct world *w)
{
    assert_int_equal(path_make_directories(world_sandbox(w, own), 0755, NULL), 0);
    own_pid = world_make_stray(w, &(struct stray){own, true, world_sandbox(w, own)});
    foreign_pid = world_make_stray(w, &(struct stray){stranger, true, "/elsewhere/x"});
}

// While another agent uses the root, one that comes back destroys what it lost itself.
static void test_orphans_of_two_agents(void **state)
{
    BEGIN(state);
    if (!world_has_cgroups(w)) {
        world_end(w);
        skip();
    }
    struct containerizer *second = start_second(w);
    world_restart(w, NULL, 0, make_orphans);
    wait_killed(w, own_pid);
    assert_int_equal(waitpid(foreign_pid, NULL, WNOHANG), 0); // it lives
    world_remove_stray(w, stranger, foreign_pid);
    w->c = containerizer_free(w->c);
    containerizer_free(second);
    world_end(w);
}

// An agent that ends leaves the root to another one that is idle.
static void test_shared_root(void **state)
{
    BEGIN(state);
    struct containerizer *second = start_second(w);
    containerizer_free(second);
    struct outcome *o = world_run(w, &(struct order){.id = "after", .shell = "exit 5"});
    assert_true(o->has_status && !o->has_reason);
    assert_int_equal(WEXITSTATUS(o->status), 5);
    world_end(w);
}

// An agent that was told to use the same directory does not start, and ends nobody's containers.
static void test_shared_files(void **state)
{
    BEGIN(state);
    world_launch(w, &(struct order){.id = "runs", .shell = "sleep 1000", .outlives_agent = true});
    world_wait_launched(w, 1);
    world_wait_processes(w, 1);
    struct containerizer_callbacks callbacks = {0};
    struct containerizer_options options = w->options;
    options.recovers = true;
    struct containerizer *second;
    struct error err = {0};
    assert_int_equal(containerizer_new(w->env, &options, &callbacks, NULL, &second, &err), -EBUSY);
    assert_non_null(strstr(err.text, "--runtime_dir"));
    world_sleep(w, 100 * NS_PER_MS);
    assert_false(world_outcome(w, "runs")->terminated);
    containerizer_destroy(w->c, "runs");
    world_wait_all(w);
    world_end(w);
}

// An argument names the tests to run: "test_recover*".
int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        BOTH(test_orphans),
        BOTH(test_strangers),
        BOTH(test_recover),
        BOTH(test_recovered_exit),
        BOTH(test_recover_orphan),
        BOTH(test_number_of_an_ended_supervisor),
        BOTH(test_signal_after_the_end),
        BOTH(test_left_frozen),
        BOTH(test_files_of_others),
        BOTH(test_other_launcher),
        BOTH(test_orphans_of_two_agents),
        BOTH(test_shared_root),
        BOTH(test_shared_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
