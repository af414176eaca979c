// SPDX-License-Identifier: Apache-2.0
//
// Finds and removes the containers that earlier agent processes left in the engine. Other agents
// may use the same engine, so a sweep lists the containers by their label, once for each value
// that can be ours. Earlier releases set the label to the work directory, which another agent may
// have too. Such a container is ours only if its sandbox is here.

#include <dirent.h>
#include <string.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/docker/engine_internal.h"

#define PATIENCE_NS (60 * NS_PER_S)
#define RETRY_NS (60 * NS_PER_S)
// Sweep twice: an orphaned executor may have been about to start a container the first time.
#define SECOND_SWEEP_NS (30 * NS_PER_S)

enum { BY_ID, BY_FORMER_ID, BY_WORK_DIR }; // the steps of a sweep

static bool is_known(const struct docker_engine *engine, const char *container_id)
{
    const struct container *container = map_get(&engine->owner->containers, container_id);
    return (container != NULL && !container->is_orphan) || map_has(&engine->removals, container_id);
}

// Removes the unknown ones of the listed containers. With `sandboxes`, only those that have one.
// Without `removes`, only counts them.
static size_t remove_listed(struct docker_engine *engine, const struct map *sandboxes, bool removes)
{
    AUTO_FREE char *names = mem_strdup(engine->listed);
    size_t count = 0;
    for (char *rest = names, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *name = text_trim(line);
        if (!text_starts_with(name, DOCKER_NAME_PREFIX))
            continue;
        const char *id = name + strlen(DOCKER_NAME_PREFIX);
        if (is_known(engine, id) || (sandboxes != NULL && !map_has(sandboxes, id)))
            continue;
        count++;
        if (removes) {
            log_warning("Removing the Docker container %s: nobody knows it any more", name);
            docker_remove_in(engine, id, 0);
        }
    }
    return count;
}

// ---- sandboxes, on a thread ----

// `below` names the directory to enter under each entry of `folder`. It ends with NULL.
static void list_runs(const char *folder, const char *const *below, struct map *ids)
{
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        if (*below == NULL) {
            map_put(ids, entry->d_name, ids);
            continue;
        }
        AUTO_FREE char *inner = mem_printf("%s/%s/%s", folder, entry->d_name, *below);
        list_runs(inner, below + 1, ids);
    }
}

static void *find_sandboxes(const char *work_dir, uint64_t how, struct error *)
{
    static const char *const below[] = {"frameworks", "executors", "runs", NULL};
    (void)how;
    AUTO_FREE char *slaves = mem_printf("%s/slaves", work_dir);
    struct map *ids = mem_alloc(sizeof(*ids));
    *ids = MAP_INIT;
    list_runs(slaves, below, ids);
    return ids;
}

static void sandboxes_free(void *ids)
{
    map_free(ids);
    mem_free(ids);
}

static const struct lookup_kind sandboxes_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = find_sandboxes,
    .free = sandboxes_free,
    .what = "The work directory",
    .complaint = "does not answer, so Docker containers that have it as their label stay",
};

// ---- a sweep ----

static void end_sweep(struct docker_engine *engine)
{
    engine->sweep_step = BY_ID;
    if (!engine->has_swept)
        env_timer_set(engine->owner->env, &engine->sweep_timer, SECOND_SWEEP_NS);
    engine->has_swept = true;
}

static void on_sandboxes(struct lookup *lookup, const void *found, const struct error *)
{
    struct docker_engine *engine = CONTAINER_OF(lookup, struct docker_engine, sandboxes);
    remove_listed(engine, found, true);
    end_sweep(engine);
}

static void sweep(struct docker_engine *engine);

static void on_listed(void *ctx, const struct docker_answer *answer)
{
    struct docker_engine *engine = ctx;
    struct containerizer *c = engine->owner;
    engine->sweep_call = NULL;
    if (!answer->is_done) {
        log_warning("Failed to look for containers that an earlier agent left, and keep trying: %s",
                    answer->why.text);
        env_timer_set(c->env, &engine->sweep_timer, RETRY_NS);
        return;
    }
    mem_free(engine->listed);
    engine->listed = mem_strndup(answer->output, answer->size);
    if (engine->sweep_step != BY_WORK_DIR) {
        remove_listed(engine, NULL, true);
        engine->sweep_step++;
        sweep(engine);
    } else if (remove_listed(engine, NULL, false) > 0) {
        engine->sandboxes.on_found = on_sandboxes;
        lookup_begin(c->lookups, &sandboxes_lookup, c->options.work_dir, 0, &engine->sandboxes);
    } else {
        end_sweep(engine);
    }
}

static void sweep(struct docker_engine *engine)
{
    const struct containerizer_options *o = &engine->owner->options;
    const char *const values[] = {o->own_id, o->former_id, o->work_dir};
    while (engine->sweep_step < BY_WORK_DIR && values[engine->sweep_step] == NULL)
        engine->sweep_step++;
    AUTO_FREE char *filter = mem_printf("label=" DOCKER_LABEL "=%s", values[engine->sweep_step]);
    const char *const words[] = {"ps", "-a", "--filter", filter, "--format", "{{.Names}}", NULL};
    struct error err;
    if (docker_call_start(engine->owner->env, &engine->place, words, PATIENCE_NS, on_listed, engine,
                          &engine->sweep_call, &err) != 0)
        log_error("Failed to look for Docker containers: %s", err.text);
}

static void on_sweep_due(struct timer *timer, struct instant)
{
    sweep(CONTAINER_OF(timer, struct docker_engine, sweep_timer));
}

// ---- containers that Apache Mesos started ----

// The answer has a line for each container that the engine knows, even if it lacks others.
static void on_pids(void *ctx, const struct docker_answer *answer)
{
    struct docker_engine *engine = ctx;
    engine->pids_call = NULL;
    if (!answer->is_done)
        log_warning("Some Docker containers have no statistics: %s", answer->why.text);
    AUTO_FREE char *lines = mem_strndup(answer->size > 0 ? answer->output : "", answer->size);
    for (char *rest = lines, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *text = strsep(&line, " ");
        const char *name = line != NULL ? strstr(line, DOCKER_NAME_PREFIX) : NULL;
        const char *id = name != NULL ? name + strlen(DOCKER_NAME_PREFIX) : "";
        AUTO_FREE char *path = docker_run_path(engine, id);
        pid_t pid;
        if (map_has(&engine->owner->containers, id) && docker_read_pid(engine, id, &pid))
            (void)file_write(path, text, strlen(text), NULL);
    }
}

// Mesos' executor does not write its container's pid to the run file.
static void ask_pids(struct docker_engine *engine)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char **words = arena_calloc(arena, engine->owner->containers.count + 4, sizeof(*words));
    size_t count = 0;
    words[count++] = "inspect";
    words[count++] = "--format";
    words[count++] = "{{.State.Pid}} {{.Name}}";
    MAP_FOREACH (&engine->owner->containers, entry) {
        const struct container *container = entry->value;
        pid_t pid;
        if (container->is_foreign && docker_read_pid(engine, container->id, &pid) && pid == 0)
            words[count++] = arena_printf(arena, DOCKER_NAME_PREFIX "%s", container->id);
    }
    struct error err;
    if (count > 3 && docker_call_start(engine->owner->env, &engine->place, words, PATIENCE_NS,
                                       on_pids, engine, &engine->pids_call, &err) != 0)
        log_warning("Some Docker containers have no statistics: %s", err.text);
}

void docker_engine_recover(struct docker_engine *engine)
{
    ask_pids(engine);
    if (!engine->owner->options.docker_kill_orphans)
        return;
    DIR *dir = opendir(engine->runs_dir);
    for (struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;)
        if (entry->d_name[0] != '.' && !is_known(engine, entry->d_name))
            docker_remove_in(engine, entry->d_name, 0);
    if (dir != NULL)
        closedir(dir);
    engine->sweep_timer.run = on_sweep_due;
    sweep(engine);
}
