// SPDX-License-Identifier: Apache-2.0

#include "container/pause.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/docker/engine_internal.h"
#include "container/lease.h"

enum { DOCKER_ID_SIZE = 64 };

// Its arguments are cgroups. It thaws them when its input ends, or is silent for 30 seconds.
static const char guard_script[] =
    "trap '' HUP INT TERM; while [ \"$(timeout -s KILL 30 head -c 1)\" ]; do :; done; "
    "for each; do echo THAWED >\"$each/freezer.state\" || echo 0 >\"$each/cgroup.freeze\"; done";

struct pause {
    struct containerizer *owner;
    struct map keys;
    struct map cgroups; // as keys, the directories that it has frozen
    bool is_listed;     // `cgroups` is final
    struct program *guard;
    int guard_fd;
};

// ---- one cgroup, of either version ----

static bool write_word(const char *cgroup, const char *name, const char *word)
{
    AUTO_FREE char *path = mem_printf("%s/%s", cgroup, name);
    return file_write(path, word, strlen(word), NULL) == 0;
}

static bool has_word(const char *cgroup, const char *name, const char *word)
{
    AUTO_FREE char *path = mem_printf("%s/%s", cgroup, name), *text = NULL;
    return file_read(path, CGROUP_STAT_SIZE, &text, NULL, NULL) == 0 && strstr(text, word) != NULL;
}

static bool set_frozen(const char *cgroup, bool is_frozen)
{
    return write_word(cgroup, "cgroup.freeze", is_frozen ? "1" : "0") ||
           write_word(cgroup, "freezer.state", is_frozen ? "FROZEN" : "THAWED");
}

// A cgroup that is gone has no process left.
static bool are_frozen(const struct map *cgroups)
{
    MAP_FOREACH (cgroups, entry)
        if (!has_word(entry->key, "cgroup.events", "frozen 1") &&
            !has_word(entry->key, "freezer.state", "FROZEN") && access(entry->key, F_OK) == 0)
            return false;
    return true;
}

// ---- the cgroups of a container ----

// The engine names a container's cgroup by its id. The first process may be in a cgroup below.
static enum pause_state list_docker_cgroup(const struct container *container, struct map *cgroups)
{
    const struct docker_engine *engine = container->owner->docker;
    pid_t pid;
    if (engine == NULL || !docker_read_pid(engine, container->id, &pid) || pid <= 0)
        return PAUSE_PENDING;
    const char *v1 = engine->mounts.v1[CGROUP_FREEZER], *mount = v1 ?: engine->mounts.v2;
    AUTO_FREE char *path = cgroup_of_process(pid, v1 != NULL ? ":freezer:" : "::");
    for (const char *at = path; mount != NULL && at != NULL && *at != '\0'; at++) {
        if (strspn(at, "0123456789abcdef") != DOCKER_ID_SIZE)
            continue;
        AUTO_FREE char *whole = mem_printf("%s%.*s", mount, (int)(strchrnul(at, '/') - path), path);
        map_put(cgroups, whole, NULL);
        return PAUSE_HOLDS;
    }
    return path == NULL ? PAUSE_PENDING : PAUSE_IMPOSSIBLE;
}

static bool has_started(const struct container *container)
{
    return container != NULL && container->state >= CONTAINER_STARTING;
}

// Adds the directories as keys. PAUSE_HOLDS: all processes that may write are in them.
static enum pause_state list_cgroups(const struct container *container, struct map *cgroups)
{
    const struct cgroup *cgroup = container->cgroup;
    if (container->state != CONTAINER_RUNNING)
        return PAUSE_PENDING;
    if (cgroup != NULL) {
        const struct cgroup_driver *driver = cgroup->driver;
        AUTO_FREE char *path =
            mem_printf("%s/%s", driver->bases[driver->base_of[CGROUP_FREEZER]].path, cgroup->id);
        map_put(cgroups, path, NULL);
    }
    if (container->spec->is_docker)
        return list_docker_cgroup(container, cgroups);
    return cgroup != NULL ? PAUSE_HOLDS : PAUSE_IMPOSSIBLE;
}

void pause_thaw_docker(const struct container *container)
{
    struct map cgroups = MAP_INIT;
    (void)list_docker_cgroup(container, &cgroups);
    MAP_FOREACH (&cgroups, entry)
        (void)set_frozen(entry->key, false);
    map_free(&cgroups);
}

// ---- the guard ----

static void on_guard_ended(void *ctx, struct program_result *)
{
    ((struct pause *)ctx)->guard = NULL;
}

static int start_guard(struct pause *pause, struct error *err)
{
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    AUTO_CLOSE int input = fds[0];
    pause->guard_fd = fds[1];
    const char *const head[] = {"/bin/sh", "-c", guard_script, "mesos-thaw"};
    size_t count = ARRAY_COUNT(head);
    AUTO_FREE const char **arguments = mem_calloc(count + pause->cgroups.count + 1, sizeof(char *));
    memcpy(arguments, head, sizeof(head));
    MAP_FOREACH (&pause->cgroups, entry)
        arguments[count++] = entry->key;
    const struct program_order order = {.arguments = arguments, PROGRAM_FDS(input, -1, -1)};
    return program_start(pause->owner->env, &order, on_guard_ended, pause, &pause->guard, err);
}

// At a few bytes a minute, the pipe does not fill while the guard hangs.
void pause_renew(struct pause *pause)
{
    if (pause->guard != NULL && write(pause->guard_fd, ".", 1) < 0)
        log_warning("Failed to write to the guard of a pause: %s", strerror(errno));
}

// ---- a pause ----

struct pause *pause_new(struct containerizer *c, const struct map *keys)
{
    MAP_FOREACH (keys, entry)
        if (map_has(&c->paused, entry->key))
            return NULL;
    struct pause *pause = mem_zalloc(sizeof(*pause));
    pause->owner = c;
    pause->guard_fd = -1;
    MAP_FOREACH (keys, entry) {
        map_put(&pause->keys, entry->key, NULL);
        map_put(&c->paused, entry->key, pause);
    }
    return pause;
}

struct pause *pause_free(struct pause *pause)
{
    if (pause == NULL)
        return NULL;
    // A cgroup has its container's id as its name. One whose lease has ended stays frozen.
    MAP_FOREACH (&pause->cgroups, entry)
        if (pause->is_listed && !lease_is_paused(pause->owner, strrchr(entry->key, '/') + 1))
            (void)set_frozen(entry->key, false);
    MAP_FOREACH (&pause->keys, entry)
        map_remove(&pause->owner->paused, entry->key);
    program_cancel(pause->guard);
    fd_close_at(&pause->guard_fd);
    map_free(&pause->cgroups);
    map_free(&pause->keys);
    mem_free(pause);
    return NULL;
}

// Freezes none before all can be frozen, so that none waits for another's start or end.
static enum pause_state begin_freezing(struct pause *pause)
{
    struct error err;
    map_clear(&pause->cgroups);
    MAP_FOREACH (&pause->keys, entry) {
        const struct container *container = map_get(&pause->owner->containers, entry->key);
        enum pause_state state =
            has_started(container) ? list_cgroups(container, &pause->cgroups) : PAUSE_HOLDS;
        if (state != PAUSE_HOLDS)
            return state;
    }
    if (pause->cgroups.count > 0 && start_guard(pause, &err) < 0) {
        log_warning("No task is paused, since nothing would thaw it after a crash: %s", err.text);
        return PAUSE_IMPOSSIBLE;
    }
    pause->is_listed = true;
    MAP_FOREACH (&pause->cgroups, entry)
        if (!set_frozen(entry->key, true))
            return PAUSE_IMPOSSIBLE;
    return PAUSE_HOLDS;
}

enum pause_state pause_freeze(struct pause *pause)
{
    enum pause_state state = pause->is_listed ? PAUSE_HOLDS : begin_freezing(pause);
    return state == PAUSE_HOLDS && !are_frozen(&pause->cgroups) ? PAUSE_PENDING : state;
}

bool pause_has_held(const struct pause *pause, const struct map *keys)
{
    MAP_FOREACH (keys, entry)
        if (has_started(map_get(&pause->owner->containers, entry->key)) &&
            !map_has(&pause->keys, entry->key))
            return false;
    return are_frozen(&pause->cgroups);
}

bool pause_holds_back(const struct container *container)
{
    const struct map *paused = &container->owner->paused;
    const struct container_spec *spec = container->spec;
    bool is_held = map_has(paused, container_root(container)->id);
    for (size_t i = 0; i < spec->volume_count; i++)
        is_held |= map_has(paused, spec->volumes[i].source);
    for (size_t i = 0; i < spec->named_count; i++)
        is_held |= map_has(paused, spec->named[i].source);
    return is_held;
}
