// SPDX-License-Identifier: Apache-2.0
//
// Creates and deletes the directories of persistent volumes, on threads. The content of a destroyed
// volume is first moved away within its file system, so that a new volume can take the name. Then
// it is deleted, together with any trash that an earlier agent left there. Nothing is done on a
// disk that lacks its mark (container/disk_marks.h).

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/disk_marks.h"
#include "container/parent_acl.h"
#include "container/volume_record.h"
#include "container/volume_staging.h"

enum { TRASH_MODE = 0700 };

// ---- making ----

struct volume_making {
    struct env_work work;
    struct env_hook hook; // passes the result on
    struct agent_daemon *daemon;
    char *path;
    char *work_dir, *disk;
    bool is_mount;
    bool closes_parent;
    bool has_neighbours; // the disk has volumes already
    bool is_done;        // or not, as `result` says
    int result;
    struct error err;
};

// Admits nobody to a MOUNT disk, since its new volume may be another user's than the last.
static int close_mount(const char *path, struct error *err)
{
    int r = parent_acl_check_mount(path, err);
    AUTO_FREE char *parent = r == 0 ? parent_acl_find_of_mount(path) : NULL;
    return parent != NULL ? parent_acl_keep_only(parent, &(struct buf){0}, INT64_MAX, err) : r;
}

static void make_on_thread(struct env_work *work)
{
    struct volume_making *making = CONTAINER_OF(work, struct volume_making, work);
    const char *path = making->path;
    struct error *err = &making->err;
    unsigned flags =
        (making->is_mount ? DISK_IS_MOUNT : 0) | (making->has_neighbours ? DISK_HAS_VOLUMES : 0);
    int r = disk_mark_check(making->work_dir, making->disk, flags, err);
    const struct volume_place place = {making->work_dir, path, making->is_mount, false};
    if (r == 0 && making->closes_parent && making->is_mount && !making->has_neighbours)
        r = close_mount(path, err);
    if (r == 0)
        r = volume_make_directory(&place, err);
    AUTO_FREE char *parent = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    if (r == 0 && making->closes_parent && !making->is_mount)
        r = parent_acl_admit(parent, &(struct buf){0}, err);
    if (r < 0)
        r = error_wrap(err, r, "Failed to create the persistent volume at '%s'", path);
    making->result = r;
}

static void making_free(struct env_work *work)
{
    struct volume_making *making = CONTAINER_OF(work, struct volume_making, work);
    env_hook_cancel(&making->hook);
    mem_free(making->path);
    mem_free(making->work_dir);
    mem_free(making->disk);
    mem_free(making);
}

// A CREATE checkpoints all of the agent's volumes, so a series of them is spread over turns.
static void pass_on(struct env_hook *hook, struct instant)
{
    struct agent_daemon *d = CONTAINER_OF(hook, struct volume_making, hook)->daemon;
    agent_held_go_on(d);
    agent_daemon_touch(d);
}

static void on_made(struct env_work *work)
{
    struct volume_making *making = CONTAINER_OF(work, struct volume_making, work);
    struct agent_daemon *d = making->daemon;
    making->is_done = true;
    if (making->result < 0)
        agent_disks_doubt(d);
    env_in_background(d->env, &making->hook);
}

bool agent_volumes_prepare(void *ctx, const char *path, bool is_mount)
{
    struct agent_daemon *d = ctx;
    struct volume_making *making = map_get(&d->volume_makings, path);
    if (making != NULL)
        return making->is_done;
    making = mem_zalloc(sizeof(*making));
    making->work = (struct env_work){.run = make_on_thread, .done = on_made, .drop = making_free};
    making->hook.run = pass_on;
    list_init(&making->hook.link);
    making->daemon = d;
    making->path = mem_strdup(path);
    making->work_dir = mem_strdup(d->work_dir);
    making->disk = disk_of_volume(path, is_mount);
    making->is_mount = is_mount;
    making->closes_parent =
        acls_has_roster(d->agent->options.acls) && (is_mount || !agent_path_is_named(path));
    making->has_neighbours = agent_disks_have_volumes(d, making->disk);
    map_put(&d->volume_makings, making->path, making);
    env_work_start(d->env, ENV_POOL_VOLUMES, &making->work);
    return false;
}

int agent_volumes_make(void *ctx, const char *path, bool is_mount, struct error *err)
{
    (void)is_mount; // agent_volumes_prepare was told
    struct agent_daemon *d = ctx;
    const struct volume_making *making = map_get(&d->volume_makings, path);
    if (making == NULL || !making->is_done) {
        return error_set(err, -ETIMEDOUT,
                         "Failed to create the persistent volume at '%s': its disk does not answer",
                         path);
    }
    if (making->result < 0)
        *err = making->err;
    return making->result;
}

void agent_volumes_forget(struct agent_daemon *d)
{
    MAP_FOREACH (&d->volume_makings, entry) {
        struct volume_making *making = entry->value;
        map_remove(&d->volume_makings, making->path);
        if (making->is_done)
            making_free(&making->work);
        else
            env_work_forget(&making->work);
    }
}

// ---- removal ----

//   asked ──a thread moves it──> moved ──the core asks again──> a thread removes it ──> freed

struct volume_removal {
    struct env_work work;
    struct agent_daemon *daemon;
    char *path;
    char *work_dir;
    bool is_mount; // the directory itself has to stay
    bool is_moved; // or not, as `result` says
    uint64_t mark, number;
    char *base;         // directory of the trash
    const char *prefix; // of all trash names
    char *own;          // prefix of this process's trash names
    char *trash;        // NULL: the disk was not touched
    int result;
    struct error err;
};

// Deletes the trash that earlier agent processes left.
static void remove_strays(const struct volume_removal *removal)
{
    AUTO_DIR DIR *dir = opendir(removal->base);
    DIRECTORY_FOREACH (dir, entry) {
        if (text_starts_with(entry->d_name, removal->prefix) &&
            !text_starts_with(entry->d_name, removal->own)) {
            AUTO_FREE char *stray = mem_printf("%s/%s", removal->base, entry->d_name);
            path_remove_tree(stray, NULL);
        }
    }
}

static void remove_on_thread(struct env_work *work)
{
    struct volume_removal *removal = CONTAINER_OF(work, struct volume_removal, work);
    // Delete what was moved, even if the move failed halfway.
    removal->result = path_remove_tree(removal->trash, &removal->err);
    remove_strays(removal);
}

static void removal_free(struct env_work *work)
{
    struct volume_removal *removal = CONTAINER_OF(work, struct volume_removal, work);
    mem_free(removal->path);
    mem_free(removal->work_dir);
    mem_free(removal->base);
    mem_free(removal->own);
    mem_free(removal->trash);
    mem_free(removal);
}

static void on_removed(struct env_work *work)
{
    struct volume_removal *removal = CONTAINER_OF(work, struct volume_removal, work);
    struct agent_daemon *d = removal->daemon;
    if (removal->result < 0) {
        log_error(
            "Failed to delete what was in the persistent volume at '%s', and is now at '%s': %s",
            removal->path, removal->trash, removal->err.text);
    }
    removal_free(work);
    agent_daemon_touch(d);
}

// Moves all entries of `path` into `trash`, except lost+found and other trash.
static int empty_into(const char *path, const char *prefix, const char *trash, struct error *err)
{
    // A full disk has no room for the trash directory. Then each entry is renamed in place.
    bool has_trash = mkdir(trash, TRASH_MODE) == 0;
    if (!has_trash && errno != ENOSPC && errno != EDQUOT)
        return error_errno(err, -errno, "Failed to create '%s'", trash);
    AUTO_DIR DIR *dir = opendir(path);
    if (dir == NULL)
        return error_errno(err, -errno, "Failed to open '%s'", path);
    int r = 0;
    unsigned count = 0;
    for (const struct dirent *entry; r == 0 && (entry = directory_next(dir)) != NULL;) {
        const char *name = entry->d_name;
        if (strcmp(name, "lost+found") == 0 || text_starts_with(name, prefix))
            continue;
        AUTO_FREE char *from = mem_printf("%s/%s", path, name);
        AUTO_FREE char *to = has_trash
                                 ? mem_printf("%s/%s", trash, name)
                                 : mem_printf("%s/%sin-place-%s-%u", path, prefix,
                                              strrchr(trash, '/') + 1 + strlen(prefix), count++);
        int code = path_move(from, to);
        if (code < 0)
            r = error_errno(err, code, "Failed to move '%s' away", from);
    }
    return r;
}

static void name_trash(struct volume_removal *removal)
{
    mem_free(removal->base);
    mem_free(removal->own);
    mem_free(removal->trash);
    removal->base = disk_of_volume(removal->path, removal->is_mount);
    removal->prefix = removal->is_mount ? ".doomed-" : "doomed-";
    // The random mark keeps the names apart from those of earlier processes.
    removal->own = mem_printf("%s%016llx-", removal->prefix, (unsigned long long)removal->mark);
    removal->trash =
        mem_printf("%s/%s%llu", removal->base, removal->own, (unsigned long long)removal->number);
}

static void move_on_thread(struct env_work *work)
{
    struct volume_removal *removal = CONTAINER_OF(work, struct volume_removal, work);
    struct stat there;
    AUTO_FREE char *disk = disk_of_volume(removal->path, removal->is_mount);
    unsigned flags = DISK_HAS_VOLUMES | (removal->is_mount ? DISK_IS_MOUNT : 0);
    removal->result = disk_mark_check(removal->work_dir, disk, flags, &removal->err);
    if (removal->result < 0)
        return;
    const struct volume_place place = {removal->work_dir, removal->path, removal->is_mount, false};
    AUTO_FREE char *record = volume_record_path(&place);
    name_trash(removal);
    if (!volume_is_mount_point(&place))
        (void)chmod(removal->path, TRASH_MODE); // it leaves its closed parent, if it exists
    int r = removal->is_mount ? -EBUSY : path_move(removal->path, removal->trash);
    if (r == -ENOENT && lstat(removal->path, &there) < 0 && errno == ENOENT) {
        r = 0;
    } else if (r == -EBUSY || r == -EXDEV) {
        // The directory is a mount point, so only its entries can be moved.
        removal->is_mount = true;
        name_trash(removal);
        r = empty_into(removal->path, removal->prefix, removal->trash, &removal->err);
        if (r == -ENOENT && lstat(removal->path, &there) < 0 && errno == ENOENT)
            r = 0;
    } else if (r < 0) {
        error_errno(&removal->err, r, "Failed to move '%s' away", removal->path);
    }
    if (r == 0 && place.is_mount)
        (void)removexattr(removal->path, VOLUME_ATTRIBUTE);
    if (r == 0 && place.is_mount && close_mount(removal->path, &(struct error){0}) == 0) {
        // The next volume's files must not inherit what this owner has granted.
        (void)removexattr(removal->path, "system.posix_acl_access");
        (void)removexattr(removal->path, "system.posix_acl_default");
    }
    removal->result = r < 0 ? r : path_remove_tree(record, &removal->err);
}

static void on_moved(struct env_work *work)
{
    struct volume_removal *removal = CONTAINER_OF(work, struct volume_removal, work);
    removal->is_moved = true;
    agent_volume_moved(removal->daemon->agent, env_now(removal->daemon->env));
    agent_daemon_touch(removal->daemon);
}

static void start_moving(struct agent_daemon *d, const char *path, bool is_mount)
{
    struct volume_removal *removal = mem_zalloc(sizeof(*removal));
    removal->work =
        (struct env_work){.run = move_on_thread, .done = on_moved, .drop = removal_free};
    removal->daemon = d;
    removal->path = mem_strdup(path);
    removal->work_dir = mem_strdup(d->work_dir);
    removal->is_mount = is_mount;
    removal->mark = d->trash_mark;
    removal->number = d->trash_count++;
    map_put(&d->volume_removals, removal->path, removal);
    env_work_start(d->env, ENV_POOL_VOLUMES, &removal->work);
}

int agent_volumes_remove(void *ctx, const char *path, bool is_mount, struct error *err)
{
    struct agent_daemon *d = ctx;
    struct volume_removal *removal = map_get(&d->volume_removals, path);
    if (removal == NULL && agent_path_is_named(path) && containerizer_has_orphans(d->containerizer))
        return error_set(err, -ETXTBSY, "a container of the previous agent may have it mounted");
    if (removal == NULL) {
        agent_contents_forget(d, path);
        start_moving(d, path, is_mount);
    }
    if (removal == NULL || !removal->is_moved)
        return 1;
    map_remove(&d->volume_removals, path);
    int r = removal->result;
    if (r < 0)
        *err = removal->err;
    if (removal->trash == NULL) {
        removal_free(&removal->work);
        return r;
    }
    removal->work =
        (struct env_work){.run = remove_on_thread, .done = on_removed, .drop = removal_free};
    env_work_start(d->env, ENV_POOL_REMOVALS, &removal->work);
    return r;
}

void agent_volumes_drop(struct agent_daemon *d)
{
    MAP_FOREACH (&d->volume_removals, entry) {
        struct volume_removal *removal = entry->value;
        if (removal->is_moved) // otherwise its thread or env_free frees it
            removal_free(&removal->work);
    }
    map_free(&d->volume_removals);
    map_free(&d->volume_makings); // agent_held_drop was called
}
