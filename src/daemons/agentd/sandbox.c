// SPDX-License-Identifier: Apache-2.0
//
// Removes sandboxes, and attaches them to /files. A path is first moved to the trash, then deleted.
// The thread that moves paths also creates new sandboxes, so the two cannot race for a parent
// directory. Trash that is left when the agent exits is swept by the next agent. On a disk that is
// too full even for the move, that thread deletes the path where it is.

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/check.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

enum { FOLDER_MODE = 0755 };

// ---- removal ----

// Entries without this process's mark were left by an earlier agent. The second folder is for
// sandboxes on a file system of their own.
static const char *const trash_folders[] = {"gc", "slaves/.gc"};
enum { TRASH_PLACES = ARRAY_COUNT(trash_folders) };

struct removal {
    struct env_work work;
    struct agent_daemon *daemon;
    char *path; // NULL: there was nothing to remove
    int result; // of the last step
    struct error err;
    // The move: its source, and a target in each trash folder.
    char *from;
    char *trash[TRASH_PLACES];
    // For a removal that the core asked for.
    struct list link;          // in the daemon's `removals`
    atomic_bool is_called_off; // a new sandbox needs the path, so it stays
    // For a nested or standalone container. `from` is the outermost sandbox.
    char *container_id;
    agent_sandbox_moved_fn *tell;
    void *ctx;
    // For a sweep: trash without this mark is deleted.
    char *work_dir, *mark;
};

static void remove_entries(struct removal *removal, const char *folder, const char *prefix)
{
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        const char *name = entry->d_name;
        if (text_starts_with(name, prefix) && !text_starts_with(name, removal->mark)) {
            AUTO_FREE char *path = mem_printf("%s/%s", folder, name);
            int r = path_remove_tree(path, &removal->err);
            if (r < 0) {
                // Only the last failure is logged.
                removal->result = r;
                mem_free(removal->path);
                removal->path = TAKE_PTR(path);
            }
        }
    }
}

static void sweep(struct removal *removal)
{
    for (size_t i = 0; i < ARRAY_COUNT(trash_folders); i++) {
        AUTO_FREE char *folder = mem_printf("%s/%s", removal->work_dir, trash_folders[i]);
        (void)chmod(folder, 0700); // it may be missing, or open
        remove_entries(removal, folder, "");
    }
    AUTO_FREE char *volumes = mem_printf("%s/volumes", removal->work_dir);
    remove_entries(removal, volumes, "doomed-");
}

// 0: `path` is the new location, or NULL if nothing is left to delete. Negative: it was not moved.
static int move_away(struct removal *removal)
{
    int r = -EXDEV;
    for (size_t place = 0; r == -EXDEV && place < TRASH_PLACES; place++) {
        const char *trash = removal->trash[place];
        // The trash folder may have been deleted.
        AUTO_FREE char *folder = mem_strndup(trash, (size_t)(strrchr(trash, '/') - trash));
        r = path_make_private_directory(folder, NULL); // a sandbox leaves its closed parent
        struct stat from;
        if (r < 0 && lstat(removal->from, &from) < 0 && errno == ENOENT)
            return 0;
        if (r < 0)
            break;
        r = removal->container_id != NULL
                ? containerizer_move_sandbox(removal->from, removal->container_id, trash)
                : path_move(removal->from, trash);
        if (r == 0)
            removal->path = mem_strdup(trash);
    }
    if ((r == -ENOSPC || r == -EDQUOT) && removal->container_id == NULL)
        return path_remove_tree(removal->from, &removal->err);
    struct stat there;
    if (r == -ENOENT &&
        (removal->container_id != NULL || (lstat(removal->from, &there) < 0 && errno == ENOENT)))
        return 0;
    return r < 0 ? error_errno(&removal->err, r, "Failed to move it away") : 0;
}

static void move_on_thread(struct env_work *work)
{
    struct removal *removal = CONTAINER_OF(work, struct removal, work);
    removal->result = atomic_load(&removal->is_called_off) ? 0 : move_away(removal);
}

static void remove_on_thread(struct env_work *work)
{
    struct removal *removal = CONTAINER_OF(work, struct removal, work);
    if (removal->work_dir != NULL)
        sweep(removal);
    else
        removal->result = path_remove_tree(removal->path, &removal->err);
}

static void removal_free(struct env_work *work)
{
    struct removal *removal = CONTAINER_OF(work, struct removal, work);
    for (size_t i = 0; i < TRASH_PLACES; i++)
        mem_free(removal->trash[i]);
    mem_free(removal->from);
    mem_free(removal->container_id);
    mem_free(removal->path);
    mem_free(removal->work_dir);
    mem_free(removal->mark);
    mem_free(removal);
}

static void on_removed(struct env_work *work)
{
    struct removal *removal = CONTAINER_OF(work, struct removal, work);
    struct agent_daemon *d = removal->daemon;
    if (removal->result < 0)
        log_warning("Failed to delete '%s'%s: %s",
                    removal->path != NULL ? removal->path : removal->from,
                    removal->path != NULL ? "" : ", which stays for now", removal->err.text);
    list_remove(&removal->link);
    bool is_for_core = removal->from != NULL && removal->container_id == NULL;
    if (is_for_core && removal->result < 0 && removal->path == NULL && !removal->is_called_off)
        agent_path_stays(d->agent, removal->from, env_now(d->env));
    else if (is_for_core)
        agent_path_removed(d->agent, removal->result == 0);
    removal_free(work);
    agent_daemon_touch(d);
}

static void on_moved(struct env_work *work)
{
    struct removal *removal = CONTAINER_OF(work, struct removal, work);
    if (removal->tell != NULL)
        removal->tell(removal->ctx, removal->path != NULL,
                      removal->result < 0 ? &removal->err : NULL);
    if (removal->result < 0 || removal->path == NULL) {
        on_removed(work);
        return;
    }
    removal->work.run = remove_on_thread;
    removal->work.done = on_removed;
    env_work_start(removal->daemon->env, ENV_POOL_REMOVALS, work);
}

static struct removal *removal_new(struct agent_daemon *d)
{
    struct removal *removal = mem_zalloc(sizeof(*removal));
    removal->work =
        (struct env_work){.run = remove_on_thread, .done = on_removed, .drop = removal_free};
    removal->daemon = d;
    list_init(&removal->link);
    return removal;
}

// The random mark keeps the names apart from those of earlier processes, which also count from 0.
char *agent_sandbox_name_trash(struct agent_daemon *d, size_t place)
{
    return mem_printf("%s/%s/%016llx-%llu", d->work_dir, trash_folders[place],
                      (unsigned long long)d->trash_mark, (unsigned long long)d->trash_count++);
}

void agent_sandbox_discard(struct agent_daemon *d, const char *trash)
{
    struct removal *removal = removal_new(d);
    removal->path = mem_strdup(trash);
    env_work_start(d->env, ENV_POOL_REMOVALS, &removal->work);
}

static void start_moving(struct removal *removal)
{
    struct agent_daemon *d = removal->daemon;
    for (size_t i = 0; i < TRASH_PLACES; i++)
        removal->trash[i] = agent_sandbox_name_trash(d, i);
    removal->work.run = move_on_thread;
    removal->work.done = on_moved;
    env_work_start(d->env, ENV_POOL_SANDBOXES, &removal->work);
}

int agent_sandbox_remove(void *ctx, const char *path)
{
    struct agent_daemon *d = ctx;
    struct removal *removal = removal_new(d);
    removal->from = mem_strdup(path);
    list_append(&d->removals, &removal->link);
    start_moving(removal);
    return 0;
}

void agent_sandbox_remove_container(struct agent_daemon *d, const char *sandbox,
                                    const char *container_id, agent_sandbox_moved_fn *tell,
                                    void *ctx)
{
    struct removal *removal = removal_new(d);
    removal->from = mem_strdup(sandbox);
    removal->container_id = mem_strdup(container_id);
    removal->tell = tell;
    removal->ctx = ctx;
    start_moving(removal);
}

void agent_sandbox_sweep(struct agent_daemon *d)
{
    struct removal *removal = removal_new(d);
    removal->work_dir = mem_strdup(d->work_dir);
    removal->mark = mem_printf("%016llx-", (unsigned long long)d->trash_mark);
    env_work_start(d->env, ENV_POOL_REMOVALS, &removal->work);
}

void agent_sandbox_keep(struct agent_daemon *d, const char *sandbox)
{
    LIST_FOREACH (&d->removals, struct removal, link, removal) {
        if (text_starts_with(sandbox, removal->from) && sandbox[strlen(removal->from)] == '/')
            atomic_store(&removal->is_called_off, true);
    }
}

// ---- /files ----

// Lists the sandbox under each of its three paths.
static void put_sandbox(struct json_writer *w, const struct principal *who,
                        const struct agent_executor *executor)
{
    if (!agent_sees_executor(who, executor))
        return;
    const char *id = strrchr(executor->directory, '/');
    AUTO_FREE char *latest =
        mem_printf("%.*s/latest", (int)(id - executor->directory), executor->directory);
    AUTO_FREE char *short_path = mem_printf("/frameworks/%s/executors/%s/runs/latest",
                                            executor->framework->id, executor->id);
    json_key_string(w, executor->directory, executor->directory);
    json_key_string(w, latest, executor->directory);
    json_key_string(w, short_path, executor->directory);
}

static void put_sandboxes_of(struct json_writer *w, const struct principal *who,
                             const struct agent_framework *framework)
{
    LIST_FOREACH (&framework->completed_executors, struct agent_executor, link, executor) {
        put_sandbox(w, who, executor);
    }
    MAP_FOREACH (&framework->executors, entry) {
        put_sandbox(w, who, entry->value);
    }
}

void agent_sandbox_put_all(void *ctx, const struct principal *who, struct json_writer *w)
{
    const struct agent_daemon *d = ctx;
    LIST_FOREACH (&d->agent->completed_frameworks, struct agent_framework, link, framework) {
        put_sandboxes_of(w, who, framework);
    }
    MAP_FOREACH (&d->agent->frameworks, entry) {
        put_sandboxes_of(w, who, entry->value);
    }
}

// The number of parts in "frameworks/ID/executors/ID/runs/ID".
enum { SANDBOX_DEPTH = 6 };

// Two attachments serve all sandboxes: by real path, and by /frameworks/.../runs/latest.
void agent_sandbox_attach(struct agent_daemon *d, const char *agent_id)
{
    struct error err;
    if (d->attached_id != NULL) {
        AUTO_FREE char *old = mem_printf("%s/slaves/%s", d->work_dir, d->attached_id);
        api_files_detach(d->common, old);
        api_files_detach(d->common, "/frameworks");
    }
    mem_free(d->attached_id);
    d->attached_id = mem_strdup(agent_id);
    if (agent_id == NULL)
        return;
    AUTO_FREE char *root = mem_printf("%s/slaves/%s", d->work_dir, agent_id);
    AUTO_FREE char *frameworks = mem_printf("%s/frameworks", root);
    if (path_make_directories(frameworks, FOLDER_MODE, &err) < 0 ||
        api_files_attach_units(d->common, root, root, SANDBOX_DEPTH, &err) < 0 ||
        api_files_attach_units(d->common, "/frameworks", frameworks, SANDBOX_DEPTH - 1, &err) < 0) {
        log_error("Failed to attach '%s': %s", root, err.text);
    }
}
