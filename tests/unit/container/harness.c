// SPDX-License-Identifier: Apache-2.0

#include "harness.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_driver.h"
#include "container/cgroup_mounts.h"
#include "container/process.h"
#include "wire/wire.h"

static const int64_t PATIENCE_NS = 60 * NS_PER_S;

const struct setting world_settings[2] = {
    {"posix", "posix/cpu,posix/mem"},
    {"linux", "cgroups/cpu,cgroups/mem"},
};

// The world of the test that runs; a test that fails jumps away from it.
static struct world *current;

static void on_launched(void *ctx, const char *id, pid_t pid)
{
    struct world *w = ctx;
    struct outcome *outcome = world_outcome(w, id);
    assert_non_null(outcome);
    assert_false(outcome->launched);
    assert_false(outcome->terminated);
    outcome->launched = true;
    outcome->pid = pid;
    outcome->launch_ns = env_refresh_now(w->env).mono - outcome->asked_at;
    w->launched++;
    if (w->launched == w->want_launched)
        env_stop(w->env, 0);
}

static void on_terminated(void *ctx, const char *id, const struct container_termination *t)
{
    struct world *w = ctx;
    struct outcome *outcome = world_outcome(w, id);
    assert_non_null(outcome);
    assert_false(outcome->terminated);
    outcome->terminated = true;
    outcome->has_status = t->has_status;
    outcome->status = t->status;
    outcome->has_reason = t->has_reason;
    outcome->reason = t->reason;
    outcome->message = mem_strdup(t->message);
    outcome->limited_mem = t->limited == NULL ? 0 : resources_scalar(t->limited, "mem");
    w->terminated++;
    if (w->terminated == w->want_terminated)
        env_stop(w->env, 0);
}

static void on_patience(struct timer *timer, struct instant now)
{
    struct world *w = CONTAINER_OF(timer, struct world, timer);
    (void)now;
    env_stop(w->env, 1);
}

struct world *world_begin_with(const struct setting *setting,
                               void (*change)(struct containerizer_options *options))
{
    if (strcmp(setting->launcher, "linux") == 0 && geteuid() != 0)
        return NULL;
    static int serial;
    struct world *w = mem_zalloc(sizeof(*w));
    current = w;
    w->setting = *setting;
    w->timer.run = on_patience;
    w->arena = arena_new(0, 0);
    snprintf(w->root, sizeof(w->root), "meseta-test-%d-%d", (int)getpid(), ++serial);
    const char *scratch = getenv("TMPDIR");
    snprintf(w->directory, sizeof(w->directory), "%s/%s", scratch == NULL ? "/tmp" : scratch,
             w->root);
    assert_int_equal(mkdir(w->directory, 0755), 0);
    const char *bin = getenv("MESETA_BIN_DIR");
    assert_non_null(bin);
    w->options = (struct containerizer_options){
        .launcher = setting->launcher,
        .isolation = setting->isolation,
        .cgroups_hierarchy = "/sys/fs/cgroup",
        .cgroups_root = w->root,
        .cgroups_enable_cfs = true,
        .cgroups_destroy_timeout_ns = 20 * NS_PER_S,
        .launcher_dir = bin,
        .work_dir = w->directory,
        .runtime_dir = w->directory,
        .switch_user = true,
        .fetcher_cache_dir = arena_printf(w->arena, "%s/cache", w->directory),
        .fetcher_cache_size = 1024 * 1024,
        .fetcher_stall_timeout_ns = 2 * NS_PER_S,
    };
    if (change != NULL)
        change(&w->options);
    struct error err = {0};
    struct containerizer_callbacks callbacks = {.on_launched = on_launched,
                                                .on_terminated = on_terminated};
    assert_int_equal(env_new(&w->env, &err), 0);
    if (containerizer_new(w->env, &w->options, &callbacks, w, &w->c, &err) < 0)
        fail_msg("containerizer_new: %s", err.text);
    return w;
}

struct world *world_begin(const struct setting *setting)
{
    return world_begin_with(setting, NULL);
}

// No directory of ours in any hierarchy.
static void check_cgroups(const struct world *w)
{
    struct cgroup_mounts mounts = {0};
    assert_int_equal(cgroup_mounts_find(&mounts, "/sys/fs/cgroup", NULL), 0);
    for (int i = 0; i <= CGROUP_CONTROLLER_COUNT; i++) {
        const char *mount = i == CGROUP_CONTROLLER_COUNT ? mounts.v2 : mounts.v1[i];
        if (mount != NULL) {
            const char *path = arena_printf(w->arena, "%s/%s", mount, w->root);
            if (access(path, F_OK) == 0)
                fail_msg("%s was left behind", path);
        }
    }
    cgroup_mounts_free(&mounts);
}

int world_abandon(void **state)
{
    (void)state;
    if (current != NULL) {
        containerizer_free(current->c);
        current->c = NULL;
        (void)path_remove_tree(current->directory, NULL);
        current = NULL;
    }
    return 0;
}

void world_end(struct world *w)
{
    w->c = containerizer_free(w->c);
    env_timer_cancel(w->env, &w->timer);
    env_free(w->env);
    check_cgroups(w);
    assert_int_equal(world_count_processes(w), 0);
    assert_int_equal(path_remove_tree(w->directory, NULL), 0);
    MAP_FOREACH (&w->outcomes, entry) {
        struct outcome *outcome = entry->value;
        mem_free(outcome->message);
        mem_free(outcome);
    }
    map_free(&w->outcomes);
    arena_free(w->arena);
    mem_free(w);
    current = NULL;
}

struct outcome *world_outcome(struct world *w, const char *id)
{
    return map_get(&w->outcomes, id);
}

static void fill_uris(struct arena *arena, const struct order *order,
                      Mesos__V1__CommandInfo *command)
{
    while (command->n_uris < 8 && order->uris[command->n_uris] != NULL)
        command->n_uris++;
    command->uris = arena_calloc(arena, command->n_uris, sizeof(command->uris[0]));
    for (size_t i = 0; i < command->n_uris; i++) {
        Mesos__V1__CommandInfo__URI *uri = command->uris[i] =
            WIRE_NEW(arena, Mesos__V1__CommandInfo__URI, mesos__v1__command_info__uri);
        uri->value = arena_strdup(arena, order->uris[i]);
        uri->has_cache = uri->has_executable = uri->has_extract = true;
        uri->cache = order->cache;
        uri->executable = order->executable;
        uri->extract = !order->no_extract;
        uri->output_file = arena_strdup(arena, order->output_file);
    }
}

static Mesos__V1__CommandInfo *make_command(struct arena *arena, const struct order *order)
{
    Mesos__V1__CommandInfo *command =
        WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    if (order->shell != NULL) {
        command->value = arena_strdup(arena, order->shell);
    } else {
        command->has_shell = true;
        command->shell = false;
        command->value = arena_strdup(arena, order->arguments[0]);
        while (order->arguments[command->n_arguments] != NULL)
            command->n_arguments++;
        command->arguments = (char **)(uintptr_t)order->arguments;
    }
    fill_uris(arena, order, command);
    return command;
}

// Of a nested one: whether it has limits of its own, and a place in its parent's sandbox.
static Mesos__V1__ContainerInfo *make_info(struct arena *arena, const struct order *order)
{
    Mesos__V1__ContainerInfo *info =
        WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
    info->type = MESOS__V1__CONTAINER_INFO__TYPE__MESOS;
    info->linux_info = WIRE_NEW(arena, Mesos__V1__LinuxInfo, mesos__v1__linux_info);
    info->linux_info->has_share_cgroups = true;
    info->linux_info->share_cgroups = !order->owns_limits;
    if (order->link == NULL)
        return info;
    Mesos__V1__Volume *volume = WIRE_NEW(arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->container_path = arena_strdup(arena, order->link);
    volume->source = WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
    volume->source->has_type = true;
    volume->source->type = MESOS__V1__VOLUME__SOURCE__TYPE__SANDBOX_PATH;
    volume->source->sandbox_path = WIRE_NEW(arena, Mesos__V1__Volume__Source__SandboxPath,
                                            mesos__v1__volume__source__sandbox_path);
    volume->source->sandbox_path->has_type = true;
    volume->source->sandbox_path->type = MESOS__V1__VOLUME__SOURCE__SANDBOX_PATH__TYPE__PARENT;
    volume->source->sandbox_path->path = arena_strdup(arena, order->link_target);
    info->n_volumes = 1;
    info->volumes = arena_dup(arena, &volume, sizeof(volume));
    return info;
}

bool world_has_cgroups(const struct world *w)
{
    return strcmp(w->setting.launcher, "linux") == 0;
}

static struct container_limits make_limits(const char *text, const struct hard_limits *limits)
{
    AUTO_RESOURCES struct resources *resources = NULL;
    assert_int_equal(resources_parse(text, "*", &resources, NULL), 0);
    return container_limits_make(resources, limits);
}

int world_update(struct world *w, const char *id, const char *resources,
                 const struct hard_limits *limits)
{
    struct container_limits made = make_limits(resources, limits);
    return containerizer_update(w->c, id, &made, NULL);
}

int world_launch(struct world *w, const struct order *order)
{
    struct container_spec *spec = container_spec_new(order->id);
    struct arena *arena = spec->arena;
    bool is_nested = strchr(order->id, '.') != NULL;
    spec->command = make_command(arena, order);
    spec->limits =
        make_limits(order->resources == NULL ? "cpus:1;mem:64" : order->resources, &order->limits);
    char *environment[] = {
        arena_printf(arena, "MARK=%s", w->root),
        is_nested ? NULL : arena_strdup(arena, "PATH=/usr/sbin:/usr/bin:/sbin:/bin"),
        arena_printf(arena, "MESOS_SANDBOX=%s", world_sandbox(w, order->id)),
        NULL,
    };
    spec->environment = arena_dup(arena, environment, sizeof(environment));
    spec->sandbox = arena_strdup(arena, world_sandbox(w, order->id));
    spec->user = arena_strdup(arena, order->user);
    spec->is_command_task = order->is_burstable;
    spec->is_standalone = order->is_standalone;
    spec->outlives_agent = order->outlives_agent;
    spec->is_session = order->is_session;
    if (is_nested)
        spec->info = make_info(arena, order);
    struct outcome *outcome = mem_zalloc(sizeof(*outcome));
    outcome->asked_at = env_refresh_now(w->env).mono;
    struct error err = {0};
    int code = containerizer_launch(w->c, spec, &err);
    if (code < 0) {
        assert_int_not_equal(err.text[0], '\0');
        snprintf(w->refusal, sizeof(w->refusal), "%s", err.text);
        mem_free(outcome);
        return code;
    }
    mem_free(map_remove(&w->outcomes, order->id)); // of a former one of that id
    w->accepted++;
    map_put(&w->outcomes, order->id, outcome);
    return 0;
}

static bool is_reached(const struct world *w)
{
    return w->launched >= w->want_launched && w->terminated >= w->want_terminated;
}

// Waits for as long as containers start or end: hundreds take minutes in a busy user-mode Linux.
static void run(struct world *w, const char *what)
{
    int status;
    size_t before;
    do {
        before = w->launched + w->terminated;
        env_timer_set(w->env, &w->timer, PATIENCE_NS);
        status = env_run(w->env);
    } while (status != 0 && w->launched + w->terminated > before && !is_reached(w));
    env_timer_cancel(w->env, &w->timer);
    if (!is_reached(w)) {
        fail_msg("waited too long for %s: %zu accepted, %zu launched, %zu terminated", what,
                 w->accepted, w->launched, w->terminated);
    }
}

void world_wait_all(struct world *w)
{
    w->want_terminated = w->accepted;
    if (w->terminated < w->want_terminated)
        run(w, "the end");
    w->want_terminated = 0;
}

void world_wait_launched(struct world *w, size_t count)
{
    w->want_launched = count;
    if (w->launched < count)
        run(w, "the launch");
    w->want_launched = 0;
}

void world_sleep(struct world *w, int64_t ns)
{
    env_timer_set(w->env, &w->timer, ns);
    env_run(w->env);
}

void world_restart(struct world *w, const char *const *ids, size_t count,
                   void (*meanwhile)(struct world *w))
{
    containerizer_leave(w->c);
    w->c = containerizer_free(w->c);
    if (meanwhile != NULL)
        meanwhile(w);
    struct containerizer_callbacks callbacks = {.on_launched = on_launched,
                                                .on_terminated = on_terminated};
    struct error err = {0};
    w->options.recovers = true;
    assert_int_equal(containerizer_new(w->env, &w->options, &callbacks, w, &w->c, &err), 0);
    struct container_spec **specs = arena_calloc(w->arena, count + 1, sizeof(specs[0]));
    w->launched = w->terminated = 0;
    w->accepted = count;
    size_t roots = 0;
    for (size_t i = 0; i < count; i++) {
        struct outcome *outcome = world_outcome(w, ids[i]);
        if (outcome == NULL) {
            outcome = mem_zalloc(sizeof(*outcome));
            map_put(&w->outcomes, ids[i], outcome);
        }
        outcome->launched = false;
        // Those inside are found without being asked for.
        if (strchr(ids[i], '.') != NULL)
            continue;
        struct container_spec *spec = specs[roots++] = container_spec_new(ids[i]);
        spec->sandbox = arena_strdup(spec->arena, world_sandbox(w, ids[i]));
        spec->limits = make_limits("cpus:1;mem:64", &(struct hard_limits){0});
    }
    containerizer_recover(w->c, specs, roots, false);
}

struct outcome *world_run(struct world *w, const struct order *order)
{
    assert_int_equal(world_launch(w, order), 0);
    world_wait_all(w);
    struct outcome *outcome = world_outcome(w, order->id);
    assert_true(outcome->terminated);
    return outcome;
}

const char *world_sandbox(struct world *w, const char *id)
{
    AUTO_BUF struct buf path = BUF_INIT;
    buf_printf(&path, "%s/work/runs/", w->directory);
    for (const char *at = id; *at != '\0'; at++)
        buf_printf(&path, *at == '.' ? "/containers/" : "%c", *at);
    return arena_strdup(w->arena, path.data);
}

const char *world_file(struct world *w, const char *id, const char *name)
{
    const char *path = arena_printf(w->arena, "%s/%s", world_sandbox(w, id), name);
    char *text = NULL;
    size_t size;
    struct error err = {0};
    if (file_read(path, 1 << 20, &text, &size, &err) < 0)
        fail_msg("%s", err.text);
    const char *copy = arena_strndup(w->arena, text, size);
    mem_free(text);
    return copy;
}

size_t world_count_processes(const struct world *w)
{
    char mark[64];
    int mark_size = snprintf(mark, sizeof(mark), "MARK=%s", w->root);
    DIR *proc = opendir("/proc");
    assert_non_null(proc);
    size_t count = 0;
    struct dirent *entry;
    while ((entry = readdir(proc)) != NULL) {
        char path[300], text[65536];
        snprintf(path, sizeof(path), "/proc/%s/environ", entry->d_name);
        AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
        ssize_t size = fd < 0 ? -1 : read(fd, text, sizeof(text));
        count += size > 0 && memmem(text, (size_t)size, mark, (size_t)mark_size + 1) != NULL;
    }
    closedir(proc);
    return count;
}

void world_wait_processes(struct world *w, size_t least)
{
    size_t count = world_count_processes(w);
    for (int tries = 0; tries < 3000 && count < least; tries++) {
        world_sleep(w, 20 * NS_PER_MS);
        count = world_count_processes(w);
    }
    assert_in_range(count, least, SIZE_MAX);
}

// The mounts in which containers have cgroups without further isolators; returns how many.
static size_t find_mounts(struct world *w, const char **ret_mounts)
{
    struct cgroup_mounts mounts = {0};
    assert_int_equal(cgroup_mounts_find(&mounts, "/sys/fs/cgroup", NULL), 0);
    size_t count = 0;
    for (int i = 0; i <= CGROUP_MEMORY; i++) {
        bool is_shared = i == CGROUP_CPUACCT && text_is_equal(mounts.v1[i], mounts.v1[CGROUP_CPU]);
        if (mounts.v1[i] != NULL && !is_shared)
            ret_mounts[count++] = arena_strdup(w->arena, mounts.v1[i]);
    }
    if (count == 0)
        ret_mounts[count++] = arena_strdup(w->arena, mounts.v2);
    cgroup_mounts_free(&mounts);
    return count;
}

pid_t world_make_stray(struct world *w, const struct stray *stray)
{
    char *environment[] = {arena_printf(w->arena, "MESOS_SANDBOX=%s", stray->sandbox), NULL};
    char *none[] = {NULL};
    char *arguments[] = {(char *)"sleep", (char *)"1000", NULL};
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        execve("/bin/sleep", arguments, stray->sandbox == NULL ? none : environment);
        _exit(1);
    }
    while (stray->sandbox != NULL && !process_has_variable(pid, environment[0], false))
        usleep(1000);
    const char *mounts[CGROUP_CONTROLLER_COUNT];
    size_t count = find_mounts(w, mounts);
    for (size_t i = 0; i < count; i++) {
        const char *path = arena_printf(w->arena, "%s/%s/%s", mounts[i], w->root, stray->id);
        const char *inside = arena_printf(w->arena, "%s/inside", path);
        assert_int_equal(path_make_directories(inside, 0755, NULL), 0);
        if (stray->is_marked)
            assert_true(cgroup_mark(path, stray->sandbox == NULL ? "" : stray->sandbox));
        const char *procs = arena_printf(w->arena, "%s/cgroup.procs", inside);
        const char *text = arena_printf(w->arena, "%d", (int)pid);
        assert_int_equal(file_write(procs, text, strlen(text), NULL), 0);
    }
    return pid;
}

// One whose process was just reaped may be busy for a moment.
static void remove_directory(const char *path)
{
    int code;
    while ((code = rmdir(path)) < 0 && errno == EBUSY)
        usleep(1000);
    assert_int_equal(code, 0);
}

void world_remove_stray(struct world *w, const char *id, pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    const char *mounts[CGROUP_CONTROLLER_COUNT];
    size_t count = find_mounts(w, mounts);
    for (size_t i = 0; i < count; i++) {
        const char *path = arena_printf(w->arena, "%s/%s/%s", mounts[i], w->root, id);
        remove_directory(arena_printf(w->arena, "%s/inside", path));
        remove_directory(path);
    }
}

void world_remove_root(struct world *w)
{
    const char *mounts[CGROUP_CONTROLLER_COUNT];
    size_t count = find_mounts(w, mounts);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(rmdir(arena_printf(w->arena, "%s/%s", mounts[i], w->root)), 0);
}
