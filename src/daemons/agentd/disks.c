// SPDX-License-Identifier: Apache-2.0
//
// Knows which disks hold the agent's volumes, and checks the marks of all its disks at the start
// (container/disk_marks.h). So a disk gets its mark before a reboot can leave it unmounted. The
// same look finds *strays*: the data of volumes that the checkpoints have lost. A stray, or a disk
// that fails, is a broken part (container/parts.h). A disk is checked again until it is back.
// The master is told of all broken parts from here.
//
// In a secure cluster, a MOUNT disk without a closed parent (container/parent_acl.h) is broken too.
// If it has a volume already, it stays in use, and is reported as *open*. An admin may change
// that parent, so such a disk is checked each second.

#include <errno.h>
#include <string.h>
#include <sys/xattr.h>

#include "agentd/daemon.h"
#include "agentd/health/gpus.h"
#include "agentd/troubles.h"
#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/disk_marks.h"
#include "container/features/features.h"
#include "container/parent_acl.h"
#include "container/parts.h"
#include "container/volume_record.h"
#include "model/broken_parts.h"

#define RECHECK_NS NS_PER_S
#define FIRST_CHECK_NS (2 * NS_PER_S) // the start waits this long for disks that hang

static char *disk_of_place(const struct agent_place *place)
{
    return place->is_volume ? disk_of_volume(place->path, place->is_mount)
                            : mem_strdup(place->path);
}

bool agent_disks_know_volume(void *ctx, const char *path)
{
    const struct agent_daemon *d = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct agent_place *places;
    size_t count = agent_list_places(d->agent, arena, &places);
    for (size_t i = 0; i < count; i++)
        if (places[i].is_volume && strcmp(places[i].path, path) == 0)
            return true;
    return false;
}

bool agent_disks_have_volumes(const struct agent_daemon *d, const char *disk)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct agent_place *places;
    size_t count = agent_list_places(d->agent, arena, &places);
    for (size_t i = 0; i < count; i++) {
        AUTO_FREE char *other = disk_of_place(&places[i]);
        if (places[i].is_volume && strcmp(other, disk) == 0)
            return true;
    }
    return false;
}

struct disk_check {
    struct env_work work;
    struct agent_daemon *daemon; // not for the thread
    bool is_repeated;
    char *work_dir, *disk;
    unsigned flags;
    bool needs_parent;  // a closed one
    bool is_open;       // it lacks that
    bool is_unmarked;   // it gets its mark only with its first volume
    struct map volumes; // the paths of the agent's volumes there
    struct map strays;  // as keys
    int result;
    struct error err;
};

enum { VOLUME_DEPTH = 2 }; // ROLE/ID below "roles"

static int describe_stray(struct error *err)
{
    return error_set(err, -ENODEV,
                     "It holds data of a persistent volume that this agent does not know. They are "
                     "kept until you move them away: see docs/troubleshooting/corruption.md");
}

static void find_strays(struct disk_check *check, const char *folder, int depth)
{
    AUTO_DIR DIR *stream = map_has(&check->volumes, folder) ? NULL : opendir(folder);
    DIRECTORY_FOREACH (stream, entry) {
        if (volume_is_foreign_name(entry->d_name))
            continue;
        if (depth == VOLUME_DEPTH) {
            map_put(&check->strays, folder, NULL);
            break;
        }
        AUTO_FREE char *inner = mem_printf("%s/%s", folder, entry->d_name);
        find_strays(check, inner, depth + 1);
    }
}

// A MOUNT disk with a stray must not be offered: a new volume would get the data, and destroy them.
static void check_on_thread(struct env_work *work)
{
    struct disk_check *check = CONTAINER_OF(work, struct disk_check, work);
    if (!check->is_unmarked)
        check->result = disk_mark_check(check->work_dir, check->disk, check->flags, &check->err);
    AUTO_FREE char *roles = mem_printf("%s/roles", check->disk);
    AUTO_FREE char *named = mem_printf("%s/named", check->disk);
    if ((check->flags & DISK_IS_MOUNT) == 0 && !check->is_repeated) {
        find_strays(check, roles, 0);
        find_strays(check, named, 0);
    }
    bool has_content = false;
    if (check->result == 0 &&
        (check->flags & (DISK_IS_MOUNT | DISK_HAS_VOLUMES)) == DISK_IS_MOUNT &&
        getxattr(check->disk, VOLUME_ATTRIBUTE, NULL, 0) >= 0 &&
        volume_has_content(check->disk, &has_content, NULL) == 0 && has_content)
        check->result = describe_stray(&check->err);
    if (check->result < 0 || !check->needs_parent)
        return;
    if ((check->flags & DISK_HAS_VOLUMES) != 0)
        check->is_open = parent_acl_check_mount(check->disk, NULL) < 0;
    else
        check->result = parent_acl_check_mount(check->disk, &check->err);
    // This restores the ACL's mask, which `chmod 700` clears.
    AUTO_FREE char *parent = parent_acl_find_of_mount(check->disk);
    if (parent != NULL && check->result == 0 && !check->is_open)
        (void)parent_acl_admit(parent, &(struct buf){0}, &(struct error){0});
}

static void check_free(struct env_work *work)
{
    struct disk_check *check = CONTAINER_OF(work, struct disk_check, work);
    mem_free(check->work_dir);
    mem_free(check->disk);
    map_free(&check->volumes);
    map_free(&check->strays);
    mem_free(check);
}

static char *main_disk_of(const struct agent_daemon *d)
{
    return mem_printf("%s/volumes", d->work_dir);
}

void agent_tell_broken_parts(struct agent_daemon *d)
{
    const struct map *broken = parts_broken(d->containerizer);
    AUTO_FREE char *main_disk = main_disk_of(d);
    AUTO_BUF struct buf list = BUF_INIT;
    MAP_FOREACH (broken, entry)
        if (entry->key[0] != '/')
            buf_printf(&list, "%s\n", entry->key);
    features_put_lacks(d->containerizer, &list);
    agent_gpus_put_withheld(d->gpus, &list);
    if (map_has(broken, main_disk))
        buf_puts(&list, BROKEN_VOLUMES "\n");
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct agent_place *places = NULL;
    size_t count = broken->count > 0 ? agent_list_places(d->agent, arena, &places) : 0;
    struct map roots = MAP_INIT;
    for (size_t i = 0; i < count; i++) {
        AUTO_FREE char *disk = disk_of_place(&places[i]);
        if (places[i].root != NULL && map_has(broken, disk) &&
            map_put(&roots, places[i].root, &places[i]) == NULL)
            buf_printf(&list, BROKEN_DISK_PREFIX "%s\n", places[i].root);
    }
    map_free(&roots);
    agent_set_broken_parts(d->agent, list.size > 0 ? list.data : NULL);
    agent_daemon_touch(d);
}

// `why` is NULL if the disk works. Returns whether that is news.
static bool take_result(struct agent_daemon *d, const char *disk, const struct error *why)
{
    bool is_news = map_has(parts_broken(d->containerizer), disk) != (why != NULL);
    if (is_news && why != NULL)
        log_error("Persistent volumes cannot use a disk: %s", why->text);
    parts_set(d->containerizer, disk, why);
    if (why != NULL)
        env_timer_set(d->env, &d->disk_recheck, RECHECK_NS);
    return is_news;
}

// Returns whether it is news that the disk is open, or is not.
static bool take_openness(struct agent_daemon *d, const struct disk_check *check)
{
    if (check->needs_parent)
        env_timer_set(d->env, &d->disk_recheck, RECHECK_NS);
    if (!check->is_open)
        return map_remove(&d->open_disks, check->disk) != NULL;
    return map_put(&d->open_disks, check->disk, d) == NULL;
}

static void on_checked(struct env_work *work)
{
    const struct disk_check *check = CONTAINER_OF(work, struct disk_check, work);
    struct agent_daemon *d = check->daemon;
    map_remove(&d->disk_checks, check->disk);
    if (take_openness(d, check))
        agent_troubles_look_soon(d);
    if (take_result(d, check->disk, check->result < 0 ? &check->err : NULL)) {
        agent_tell_broken_parts(d);
        agent_troubles_look_soon(d);
    }
    check_free(work);
}

static struct disk_check *add_check(const struct agent_daemon *d, struct map *checks,
                                    const char *disk)
{
    struct disk_check *check = mem_zalloc(sizeof(*check));
    check->work = (struct env_work){.run = check_on_thread, .done = on_checked, .drop = check_free};
    check->work_dir = mem_strdup(d->work_dir);
    check->disk = mem_strdup(disk);
    map_put(checks, disk, check);
    return check;
}

enum occasion { AT_START, IN_DOUBT, WHILE_BROKEN };

static void check_disks(struct agent_daemon *d, enum occasion occasion)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct agent_place *places;
    size_t count = agent_list_places(d->agent, arena, &places);
    struct map checks = MAP_INIT;
    for (size_t i = 0; i < count; i++) {
        AUTO_FREE char *disk = disk_of_place(&places[i]);
        struct disk_check *check = map_get(&checks, disk);
        if (check == NULL) {
            check = add_check(d, &checks, disk);
            check->flags = DISK_IS_UNUSED | (places[i].is_mount ? DISK_IS_MOUNT : 0);
            check->needs_parent = places[i].is_mount && acls_has_roster(d->agent->options.acls);
        }
        check->flags |= places[i].is_volume ? DISK_HAS_VOLUMES : 0;
        if (places[i].is_volume)
            map_put(&check->volumes, places[i].path, check);
    }
    AUTO_FREE char *main_disk = main_disk_of(d);
    if (!map_has(&checks, main_disk))
        add_check(d, &checks, main_disk)->is_unmarked = true;
    MAP_FOREACH (&checks, entry) {
        struct disk_check *check = entry->value;
        bool is_due = occasion != WHILE_BROKEN || check->needs_parent ||
                      map_has(parts_broken(d->containerizer), check->disk);
        if (!is_due || map_has(&d->disk_checks, check->disk)) {
            check_free(&check->work);
            continue;
        }
        check->daemon = d;
        check->is_repeated = occasion != AT_START;
        map_put(&d->disk_checks, check->disk, check);
        env_work_start(d->env, ENV_POOL_PLACES, &check->work);
    }
    map_free(&checks);
}

static void on_recheck_due(struct timer *timer, struct instant)
{
    check_disks(CONTAINER_OF(timer, struct agent_daemon, disk_recheck), WHILE_BROKEN);
}

void agent_disks_doubt(struct agent_daemon *d)
{
    check_disks(d, IN_DOUBT);
}

static void report_strays(struct agent_daemon *d, const struct disk_check *check)
{
    struct error why;
    describe_stray(&why);
    MAP_FOREACH (&check->strays, entry) {
        log_warning("Keeping the directory %s. %s", entry->key, why.text);
        parts_set(d->containerizer, entry->key, &why);
    }
}

// The first registration has the results, so that no offer names a disk that is away.
void agent_disks_check(struct agent_daemon *d)
{
    d->disk_recheck.run = on_recheck_due;
    check_disks(d, AT_START);
    int64_t patience_ns = FIRST_CHECK_NS;
    MAP_FOREACH (&d->disk_checks, entry) {
        struct disk_check *check = entry->value;
        AUTO_FREE char *disk = mem_strdup(check->disk);
        if (env_work_await(d->env, &check->work, patience_ns)) {
            take_result(d, disk, check->result < 0 ? &check->err : NULL);
            take_openness(d, check);
            report_strays(d, check);
            check_free(&check->work);
            continue;
        }
        struct error err;
        error_set(&err, -ETIMEDOUT, "The disk at '%s' does not answer", disk);
        take_result(d, disk, &err);
        patience_ns = 0;
    }
    map_free(&d->disk_checks);
    agent_tell_broken_parts(d);
}
