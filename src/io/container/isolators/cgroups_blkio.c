// SPDX-License-Identifier: Apache-2.0
//
// Measures a container's reads and writes per disk. Limits nothing.
//
// Version 1 has a file for each kind of number, with lines "8:0 Read 4096" and a last one "Total
// 4096"; version 2 a line for each disk, "8:0 rbytes=4096 wbytes=0 rios=1 wios=0 dbytes=0 dios=0".

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"
#include "wire/wire.h"

enum { DISKS_MAX = 256, VALUES_MAX = 8 };

#define OPERATION(name) MESOS__V1__CGROUP_INFO__BLKIO__OPERATION__##name

typedef Mesos__V1__CgroupInfo__Blkio__Throttling__Statistics disk_t;

struct disks {
    struct arena *arena;
    disk_t **all;
    size_t count;
};

// Finds or adds the disk with that device number. NULL: there are too many.
static disk_t *find_disk(struct disks *disks, uint64_t major, uint64_t minor)
{
    for (size_t i = 0; i < disks->count; i++)
        if (disks->all[i]->device->major_number == major &&
            disks->all[i]->device->minor_number == minor)
            return disks->all[i];
    if (disks->count == DISKS_MAX)
        return NULL;
    disk_t *disk =
        WIRE_NEW(disks->arena, disk_t, mesos__v1__cgroup_info__blkio__throttling__statistics);
    disk->device = WIRE_NEW(disks->arena, Mesos__V1__Device__Number, mesos__v1__device__number);
    disk->device->major_number = major;
    disk->device->minor_number = minor;
    disk->io_serviced = arena_calloc(disks->arena, VALUES_MAX, sizeof(void *));
    disk->io_service_bytes = arena_calloc(disks->arena, VALUES_MAX, sizeof(void *));
    return disks->all[disks->count++] = disk;
}

static void add_value(const struct disks *disks, disk_t *disk, bool is_bytes,
                      Mesos__V1__CgroupInfo__Blkio__Operation operation, uint64_t number)
{
    size_t *count = is_bytes ? &disk->n_io_service_bytes : &disk->n_io_serviced;
    if (*count == VALUES_MAX)
        return;
    Mesos__V1__CgroupInfo__Blkio__Value *value = WIRE_NEW(
        disks->arena, Mesos__V1__CgroupInfo__Blkio__Value, mesos__v1__cgroup_info__blkio__value);
    value->has_op = value->has_value = true;
    value->op = operation;
    value->value = number;
    (is_bytes ? disk->io_service_bytes : disk->io_serviced)[(*count)++] = value;
}

static void read_v1(struct disks *disks, char *text, bool is_bytes)
{
    static const struct {
        const char *name;
        Mesos__V1__CgroupInfo__Blkio__Operation operation;
    } names[] = {
        {"Read", OPERATION(READ)},   {"Write", OPERATION(WRITE)},     {"Sync", OPERATION(SYNC)},
        {"Async", OPERATION(ASYNC)}, {"Discard", OPERATION(DISCARD)}, {"Total", OPERATION(TOTAL)},
    };
    char *save = NULL;
    for (char *line = strtok_r(text, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save)) {
        unsigned major, minor;
        char name[16];
        unsigned long long number;
        disk_t *disk;
        if (sscanf(line, "%u:%u %15s %llu", &major, &minor, name, &number) != 4 ||
            (disk = find_disk(disks, major, minor)) == NULL)
            continue;
        for (size_t i = 0; i < ARRAY_COUNT(names); i++)
            if (strcmp(names[i].name, name) == 0)
                add_value(disks, disk, is_bytes, names[i].operation, number);
    }
}

static uint64_t find_number(const char *line, const char *key)
{
    const char *at = strstr(line, key);
    return at == NULL ? 0 : strtoull(at + strlen(key), NULL, 10);
}

static void read_v2(struct disks *disks, char *text)
{
    char *save = NULL;
    for (char *line = strtok_r(text, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save)) {
        unsigned major, minor;
        disk_t *disk;
        if (sscanf(line, "%u:%u ", &major, &minor) != 2 ||
            (disk = find_disk(disks, major, minor)) == NULL)
            continue;
        for (int is_bytes = 0; is_bytes < 2; is_bytes++) {
            uint64_t reads = find_number(line, is_bytes ? " rbytes=" : " rios=");
            uint64_t writes = find_number(line, is_bytes ? " wbytes=" : " wios=");
            uint64_t discards = find_number(line, is_bytes ? " dbytes=" : " dios=");
            add_value(disks, disk, is_bytes, OPERATION(READ), reads);
            add_value(disks, disk, is_bytes, OPERATION(WRITE), writes);
            add_value(disks, disk, is_bytes, OPERATION(DISCARD), discards);
            add_value(disks, disk, is_bytes, OPERATION(TOTAL), reads + writes + discards);
        }
    }
}

static int usage(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    const struct cgroup *cgroup = container->cgroup;
    if (cgroup == NULL || !cgroup_driver_has(cgroup->driver, CGROUP_BLKIO))
        return 0;
    char text[CGROUP_STAT_SIZE];
    struct disks disks = {.arena = arena, .all = arena_calloc(arena, DISKS_MAX, sizeof(void *))};
    if (cgroup->driver->ops->version == 2) {
        if (cgroup_read_file(cgroup, CGROUP_BLKIO, "io.stat", text, sizeof(text)) > 0)
            read_v2(&disks, text);
    } else {
        static const char *const names[] = {"blkio.throttle.io_serviced",
                                            "blkio.throttle.io_service_bytes"};
        for (int i = 0; i < 2; i++)
            if (cgroup_read_file(cgroup, CGROUP_BLKIO, names[i], text, sizeof(text)) > 0)
                read_v1(&disks, text, i == 1);
    }
    statistics->blkio_statistics = WIRE_NEW(arena, Mesos__V1__CgroupInfo__Blkio__Statistics,
                                            mesos__v1__cgroup_info__blkio__statistics);
    statistics->blkio_statistics->throttling = disks.all;
    statistics->blkio_statistics->n_throttling = disks.count;
    return 0;
}

const struct isolator isolator_cgroups_blkio = {
    .name = "cgroups/blkio",
    .controllers = CGROUP_BIT(BLKIO),
    .usage = usage,
};
