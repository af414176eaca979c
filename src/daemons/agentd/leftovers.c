// SPDX-License-Identifier: Apache-2.0
//
// Finds the sandboxes that earlier agent processes left in <work_dir>/slaves: those of other agent
// ids, and of frameworks, executors and runs that the core does not know. They go to the core's
// garbage collector. A run has the age of its files, and a parent directory that of its youngest
// run.
//
// There may be very many, on a slow disk. So a thread lists them all, and the loop passes the
// unknown ones to the core, a few at a time.

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agentd/daemon.h"
#include "base/directory.h"
#include "base/mem.h"

// The directories between an agent's directory and a run, by depth.
static const char *const inner_folders[] = {"frameworks", "executors", "runs"};
enum { RUN_DEPTH = ARRAY_COUNT(inner_folders) };

struct leftover {
    char *path;
    int64_t changed; // nanoseconds since 1970
    size_t number;   // in the order of listing
};

struct agent_leftovers {
    struct env_work work;
    struct agent_daemon *daemon;
    char *root; // <work_dir>/slaves
    struct leftover *found;
    size_t count, capacity;
    size_t handed_over; // entries of `found` that are done
    struct env_hook hook;
};

// ---- on a thread ----

// The modification time in nanoseconds since 1970, or 0.
static int64_t time_of(const char *path, const char *name)
{
    AUTO_FREE char *file = mem_printf("%s/%s", path, name);
    struct stat info;
    return lstat(file, &info) < 0
               ? 0
               : time_add(time_from_s(info.st_mtim.tv_sec), info.st_mtim.tv_nsec);
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t add_at(struct agent_leftovers *l, const char *path, size_t depth);

// Adds all entries of the folder, and returns the newest time. At depth 0 a name with a leading dot
// is trash.
static int64_t add_inner(struct agent_leftovers *l, const char *folder, size_t depth)
{
    AUTO_DIR DIR *stream = opendir(folder);
    int64_t newest = 0;
    DIRECTORY_FOREACH (stream, entry) {
        if (depth > 0 || entry->d_name[0] != '.') {
            AUTO_FREE char *inner = mem_printf("%s/%s", folder, entry->d_name);
            newest = later(newest, add_at(l, inner, depth));
        }
    }
    return newest;
}

// Adds the path and all runs below it, and returns the time of the newest run. The times of the
// parent directories are of no use: they change only when an entry is created.
static int64_t add_at(struct agent_leftovers *l, const char *path, size_t depth)
{
    struct stat info;
    if (lstat(path, &info) < 0 || !S_ISDIR(info.st_mode))
        return 0;
    int64_t newest = 0;
    if (depth == RUN_DEPTH) {
        newest = later(time_of(path, "stdout"), time_of(path, "stderr"));
        newest = later(newest, time_of(path, "."));
    } else {
        AUTO_FREE char *folder = mem_printf("%s/%s", path, inner_folders[depth]);
        newest = add_inner(l, folder, depth + 1);
        newest = newest > 0 ? newest : time_of(path, ".");
    }
    if (l->count == l->capacity) {
        l->capacity = l->capacity > 0 ? 2 * l->capacity : 64;
        l->found = mem_realloc_array(l->found, l->capacity, sizeof(l->found[0]));
    }
    l->found[l->count] = (struct leftover){mem_strdup(path), newest, l->count};
    l->count++;
    return newest;
}

static int compare_youngest_first(const void *a, const void *b)
{
    const struct leftover *left = a, *right = b;
    if (left->changed != right->changed)
        return left->changed > right->changed ? -1 : 1;
    // A run stays right before its executor's folder, so that the core stores them as one.
    return left->number < right->number ? -1 : left->number > right->number;
}

static void list_all(struct env_work *work)
{
    struct agent_leftovers *l = CONTAINER_OF(work, struct agent_leftovers, work);
    add_inner(l, l->root, 0);
    if (l->count > 0)
        qsort(l->found, l->count, sizeof(l->found[0]), compare_youngest_first);
}

// ---- on the loop ----

// Whether the core knows "AGENT/frameworks/FRAMEWORK/executors/EXECUTOR/runs/RUN", or a prefix of
// that.
static bool is_known(const struct agent *agent, char *path)
{
    const Mesos__V1__AgentID *id = agent->info->id;
    const char *names[RUN_DEPTH + 1] = {NULL};
    for (size_t i = 0; i < ARRAY_COUNT(names) && path != NULL; i++) {
        names[i] = strsep(&path, "/");
        strsep(&path, "/"); // skip "frameworks", "executors" or "runs"
    }
    if (id == NULL || names[0] == NULL || strcmp(id->value, names[0]) != 0)
        return false;
    struct agent_framework *framework =
        names[1] != NULL ? map_get(&agent->frameworks, names[1]) : NULL;
    struct agent_executor *executor =
        framework != NULL && names[2] != NULL ? map_get(&framework->executors, names[2]) : NULL;
    return names[1] == NULL || (framework != NULL && names[2] == NULL) ||
           (executor != NULL &&
            (names[3] == NULL || strcmp(names[3], executor->container_id) == 0));
}

static void leftovers_free(struct env_work *work)
{
    struct agent_leftovers *l = CONTAINER_OF(work, struct agent_leftovers, work);
    for (size_t i = l->handed_over; i < l->count; i++)
        mem_free(l->found[i].path);
    mem_free(l->found);
    mem_free(l->root);
    mem_free(l);
}

static void hand_over(struct env_hook *hook, struct instant now)
{
    struct agent_leftovers *l = CONTAINER_OF(hook, struct agent_leftovers, hook);
    struct agent_daemon *d = l->daemon;
    while (l->handed_over < l->count && !env_piece_is_over()) {
        const struct leftover *one = &l->found[l->handed_over++];
        AUTO_FREE char *names = mem_strdup(one->path + strlen(l->root) + 1);
        if (!is_known(d->agent, names))
            agent_leftover_found(d->agent, one->path, now.wall - one->changed, now);
        mem_free(one->path);
    }
    agent_daemon_touch(d);
    if (l->handed_over < l->count) {
        env_in_background(d->env, hook);
        return;
    }
    d->has_leftovers_listed = true;
    env_timer_set(d->env, &d->disk_timer, 0); // some may be too old for the disk's usage
    agent_leftovers_free(d);
}

static void on_listed(struct env_work *work)
{
    struct agent_leftovers *l = CONTAINER_OF(work, struct agent_leftovers, work);
    l->daemon->leftovers = l;
    env_in_background(l->daemon->env, &l->hook);
}

void agent_leftovers_schedule(struct agent_daemon *d)
{
    struct agent_leftovers *l = mem_zalloc(sizeof(*l));
    l->work = (struct env_work){.run = list_all, .done = on_listed, .drop = leftovers_free};
    l->daemon = d;
    l->root = mem_printf("%s/slaves", d->work_dir);
    l->hook.run = hand_over;
    list_init(&l->hook.link);
    env_work_start(d->env, ENV_POOL_REMOVALS, &l->work);
}

void agent_leftovers_free(struct agent_daemon *d)
{
    struct agent_leftovers *l = TAKE_PTR(d->leftovers);
    if (l != NULL) {
        env_hook_cancel(&l->hook);
        leftovers_free(&l->work);
    }
}
