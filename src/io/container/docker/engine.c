// SPDX-License-Identifier: Apache-2.0

#include "container/docker/engine.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "container/docker/engine_internal.h"
#include "container/docker/places.h"

#define PATIENCE_NS (60 * NS_PER_S)
#define RETRY_NS (60 * NS_PER_S)

enum { CALLS_MAX = 4 }; // concurrent removals; each is a process
enum { RUN_SIZE_MAX = 1 << 20 };

// A container to remove, now or after a delay.
struct removal {
    struct docker_engine *engine;
    char *id;
    struct list link; // in engine->queue once it is due
    struct timer timer;
    struct docker_call *call;
    bool is_urgent; // the container may still be running
    bool has_failed;
    char *why; // the last error of `docker rm`
};

// ---- run files ----

char *docker_run_path(const struct docker_engine *engine, const char *container_id)
{
    return mem_printf("%s/%s", engine->runs_dir, container_id);
}

bool docker_read_pid(const struct docker_engine *engine, const char *container_id, pid_t *ret_pid)
{
    AUTO_FREE char *path = docker_run_path(engine, container_id);
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read(path, RUN_SIZE_MAX, &text, &size, NULL) != 0)
        return false;
    *ret_pid = (pid_t)strtol(text, NULL, 10);
    return true;
}

pid_t docker_list_places(const struct containerizer *c, const char *container_id,
                         struct arena *arena, struct buf *own, struct buf *volumes)
{
    AUTO_FREE char *path = c->docker != NULL ? docker_run_path(c->docker, container_id) : NULL;
    AUTO_FREE char *text = NULL;
    if (path == NULL || file_read(path, RUN_SIZE_MAX, &text, NULL, NULL) != 0)
        return 0;
    for (char *rest = arena_strdup(arena, text), *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *place = line + 1;
        if (line[0] == DOCKER_PLACE_OWN || line[0] == DOCKER_PLACE_VOLUME)
            buf_append(line[0] == DOCKER_PLACE_OWN ? own : volumes, &place, sizeof(place));
    }
    return (pid_t)strtol(text, NULL, 10);
}

// ---- removals ----

static void start_next(struct docker_engine *engine);

static void removal_free(struct removal *removal)
{
    struct docker_engine *engine = removal->engine;
    (void)map_remove(&engine->removals, removal->id);
    env_timer_cancel(engine->owner->env, &removal->timer);
    list_remove(&removal->link);
    mem_free(removal->id);
    mem_free(removal->why);
    mem_free(removal);
}

static void end_try(struct removal *removal, bool is_gone)
{
    struct docker_engine *engine = removal->engine;
    removal->call = NULL;
    engine->call_count--;
    if (is_gone) {
        AUTO_FREE char *path = docker_run_path(engine, removal->id);
        (void)unlink(path);
        removal_free(removal);
    } else {
        if (!removal->has_failed)
            log_warning("Failed to remove the Docker container " DOCKER_NAME_PREFIX
                        "%s, and keep trying: %s",
                        removal->id, removal->why);
        removal->has_failed = true;
        env_timer_set(engine->owner->env, &removal->timer, RETRY_NS);
    }
    start_next(engine);
}

static void on_found(void *ctx, const struct docker_answer *answer)
{
    struct removal *removal = ctx;
    AUTO_FREE char *name = mem_printf(DOCKER_NAME_PREFIX "%s", removal->id);
    end_try(removal, docker_answer_lacks(answer, name));
}

// Some engines fail to remove a container that is gone already.
static void on_removed(void *ctx, const struct docker_answer *answer)
{
    struct removal *removal = ctx;
    const struct docker_engine *engine = removal->engine;
    AUTO_FREE char *name = mem_printf(DOCKER_NAME_PREFIX "%s", removal->id);
    mem_free(removal->why);
    removal->why = mem_strdup(answer->why.text);
    if (answer->is_done || docker_call_find(engine->owner->env, &engine->place, name, on_found,
                                            removal, &removal->call, NULL) != 0)
        end_try(removal, answer->is_done);
}

static int start_rm(struct removal *removal, struct error *err)
{
    const struct docker_engine *engine = removal->engine;
    AUTO_FREE char *name = mem_printf(DOCKER_NAME_PREFIX "%s", removal->id);
    // Without this, Podman would send SIGTERM and wait.
    const char *const at_once = docker_is_podman(&engine->place) ? "--time=0" : NULL;
    const char *const words[] = {"rm", "-f", "-v", name, at_once, NULL};
    return docker_call_start(engine->owner->env, &engine->place, words, PATIENCE_NS, on_removed,
                             removal, &removal->call, err);
}

static void on_killed(void *ctx, const struct docker_answer *answer)
{
    struct removal *removal = ctx;
    (void)answer; // it fails for a container that has ended
    struct error err;
    if (start_rm(removal, &err) != 0) {
        mem_free(removal->why);
        removal->why = mem_strdup(err.text);
        end_try(removal, false);
    }
}

// After an interrupted `stop`, `rm -f` of Podman 4.3 forgets a container and leaves it running. So
// the container is killed first, unless the agent is exiting and has only one call left.
static int start_removal(struct removal *removal, struct error *err)
{
    const struct docker_engine *engine = removal->engine;
    if (!docker_is_podman(&engine->place) || !removal->is_urgent || engine->is_ending)
        return start_rm(removal, err);
    AUTO_FREE char *name = mem_printf(DOCKER_NAME_PREFIX "%s", removal->id);
    const char *const words[] = {"kill", name, NULL};
    return docker_call_start(engine->owner->env, &engine->place, words, PATIENCE_NS, on_killed,
                             removal, &removal->call, err);
}

static void start_next(struct docker_engine *engine)
{
    while ((engine->call_count < CALLS_MAX || engine->is_ending) &&
           !list_is_empty(&engine->queue)) {
        struct removal *removal = LIST_ENTRY(engine->queue.next, struct removal, link);
        list_remove(&removal->link);
        struct error err;
        if (start_removal(removal, &err) == 0) {
            engine->call_count++;
        } else {
            log_error("Failed to remove the Docker container " DOCKER_NAME_PREFIX "%s: %s",
                      removal->id, err.text);
            env_timer_set(engine->owner->env, &removal->timer, RETRY_NS);
        }
    }
}

static void run_removal(struct timer *timer, struct instant)
{
    struct removal *removal = CONTAINER_OF(timer, struct removal, timer);
    env_timer_cancel(removal->engine->owner->env, timer);
    list_remove(&removal->link); // it may be queued already
    list_append(&removal->engine->queue, &removal->link);
    start_next(removal->engine);
}

void docker_remove_in(struct docker_engine *engine, const char *container_id, int64_t delay_ns)
{
    struct removal *removal = map_get(&engine->removals, container_id);
    if (removal != NULL && (removal->is_urgent || delay_ns > 0))
        return;
    if (removal == NULL) {
        removal = mem_zalloc(sizeof(*removal));
        removal->engine = engine;
        removal->id = mem_strdup(container_id);
        removal->timer.run = run_removal;
        list_init(&removal->link);
        map_put(&engine->removals, removal->id, removal);
    }
    removal->is_urgent = delay_ns == 0;
    if (removal->call != NULL)
        return;
    if (removal->is_urgent) // no timer: the loop may have stopped
        run_removal(&removal->timer, env_now(engine->owner->env));
    else
        env_timer_set(engine->owner->env, &removal->timer, delay_ns);
}

void docker_engine_hurry(struct docker_engine *engine)
{
    if (engine != NULL)
        engine->is_ending = true;
}

// ---- set-up and clean-up ----

// Makes a HOME in which the engine's program finds the agent's logins. A file is linked, not
// copied, so changes to it take effect.
static int make_home(struct docker_engine *engine, struct error *err)
{
    const char *config = engine->owner->options.docker_config;
    if (config == NULL)
        return 0;
    engine->home = mem_printf("%s/docker-home", engine->owner->options.runtime_dir);
    AUTO_FREE char *folder = mem_printf("%s/.docker", engine->home);
    AUTO_FREE char *file = mem_printf("%s/config.json", folder);
    int r = path_make_private_directory(folder, err);
    const char *path = text_starts_with(config, "file://") ? config + strlen("file://") : config;
    if (r == 0 && (path[0] != '/' || settings_is_json(path)))
        return file_replace(file, config, strlen(config), 0600, err);
    (void)unlink(file);
    if (r == 0 && symlink(path, file) < 0)
        r = error_errno(err, -errno, "Failed to create '%s'", file);
    return r;
}

struct docker_engine *docker_engine_new(struct containerizer *c, struct error *err)
{
    struct docker_engine *engine = mem_zalloc(sizeof(*engine));
    engine->owner = c;
    engine->runs_dir = mem_printf("%s/docker", c->options.runtime_dir);
    list_init(&engine->sandboxes.link);
    list_init(&engine->queue);
    if (path_make_private_directory(engine->runs_dir, err) != 0 || make_home(engine, err) != 0 ||
        cgroup_mounts_find(&engine->mounts, c->options.cgroups_hierarchy, err) != 0)
        return docker_engine_free(engine);
    engine->place = (struct docker_place){
        .docker = c->options.docker,
        .socket = c->options.docker_socket,
        .home = engine->home,
    };
    if (!docker_is_podman(&engine->place) && docker_call_is_podman(engine->place.docker)) {
        log_info("The program '%s' is Podman, which needs no socket", engine->place.docker);
        engine->place.socket = "";
    }
    return engine;
}

struct docker_engine *docker_engine_free(struct docker_engine *engine)
{
    if (engine == NULL)
        return NULL;
    MAP_FOREACH (&engine->removals, entry) {
        struct removal *removal = entry->value;
        docker_call_let_go(removal->call);
        removal_free(removal);
    }
    map_free(&engine->removals);
    docker_call_cancel(engine->sweep_call);
    docker_call_cancel(engine->pids_call);
    lookup_cancel(&engine->sandboxes);
    mem_free(engine->listed);
    env_timer_cancel(engine->owner->env, &engine->sweep_timer);
    cgroup_mounts_free(&engine->mounts);
    mem_free(engine->runs_dir);
    mem_free(engine->home);
    mem_free(engine);
    return NULL;
}
