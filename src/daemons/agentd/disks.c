// SPDX-License-Identifier: Apache-2.0
//
// Knows which disks hold the agent's volumes, and checks the marks of all its disks at the start
// (container/disk_marks.h). So a disk gets its mark before a reboot can leave it unmounted.

#include <string.h>

#include "agentd/daemon.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/disk_marks.h"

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
    char *work_dir, *disk;
    unsigned flags;
    int result;
    struct error err;
};

static void check_on_thread(struct env_work *work)
{
    struct disk_check *check = CONTAINER_OF(work, struct disk_check, work);
    check->result = disk_mark_check(check->work_dir, check->disk, check->flags, &check->err);
}

static void check_free(struct env_work *work)
{
    struct disk_check *check = CONTAINER_OF(work, struct disk_check, work);
    mem_free(check->work_dir);
    mem_free(check->disk);
    mem_free(check);
}

static void on_checked(struct env_work *work)
{
    const struct disk_check *check = CONTAINER_OF(work, struct disk_check, work);
    if (check->result < 0)
        log_error("Persistent volumes cannot use a disk: %s", check->err.text);
    check_free(work);
}

void agent_disks_check(struct agent_daemon *d)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct agent_place *places;
    size_t count = agent_list_places(d->agent, arena, &places);
    struct map checks = MAP_INIT;
    for (size_t i = 0; i < count; i++) {
        AUTO_FREE char *disk = disk_of_place(&places[i]);
        struct disk_check *check = map_get(&checks, disk);
        if (check == NULL) {
            check = mem_zalloc(sizeof(*check));
            check->work =
                (struct env_work){.run = check_on_thread, .done = on_checked, .drop = check_free};
            check->work_dir = mem_strdup(d->work_dir);
            check->disk = mem_strdup(disk);
            check->flags = DISK_IS_UNUSED | (places[i].is_mount ? DISK_IS_MOUNT : 0);
            map_put(&checks, disk, check);
        }
        check->flags |= places[i].is_volume ? DISK_HAS_VOLUMES : 0;
    }
    MAP_FOREACH (&checks, entry) {
        struct disk_check *check = entry->value;
        env_work_start(d->env, ENV_POOL_PLACES, &check->work);
    }
    map_free(&checks);
}
