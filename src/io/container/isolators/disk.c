// SPDX-License-Identifier: Apache-2.0

#include "container/isolators/disk.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/wire.h"

struct disk_place disk_find_place(const struct container *container, size_t i)
{
    const struct container_spec *spec = container->spec;
    if (i == 0)
        return (struct disk_place){.path = spec->sandbox, .limit_bytes = spec->limits.disk_bytes};
    const struct container_volume *volume = &spec->volumes[i - 1];
    const Mesos__V1__Resource *resource = volume->resource;
    struct disk_place place = {.path = volume->source};
    if (resource != NULL && resource->scalar != NULL) {
        place.limit_bytes = (uint64_t)(resource->scalar->value * 1024) * 1024;
        place.disk = resource->disk;
    }
    return place;
}

static Mesos__V1__DiskStatistics *make_statistics(const struct disk_place *place,
                                                  struct arena *arena)
{
    Mesos__V1__DiskStatistics *one =
        WIRE_NEW(arena, Mesos__V1__DiskStatistics, mesos__v1__disk_statistics);
    one->has_limit_bytes = true;
    one->limit_bytes = place->limit_bytes;
    if (place->disk != NULL && place->disk->source != NULL)
        one->source = WIRE_COPY(arena, Mesos__V1__Resource__DiskInfo__Source, place->disk->source);
    if (place->disk != NULL && place->disk->persistence != NULL) {
        one->persistence =
            WIRE_COPY(arena, Mesos__V1__Resource__DiskInfo__Persistence, place->disk->persistence);
    }
    return one;
}

void disk_put_statistics(const struct container *container, disk_used_fn *find_used,
                         struct arena *arena, Mesos__V1__ResourceStatistics *statistics)
{
    size_t count = container->spec->volume_count + 1;
    statistics->disk_statistics = arena_calloc(arena, count, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        struct disk_place place = disk_find_place(container, i);
        if (place.limit_bytes == 0)
            continue;
        Mesos__V1__DiskStatistics *one = make_statistics(&place, arena);
        one->has_used_bytes = find_used(container, place.path, &one->used_bytes);
        statistics->disk_statistics[statistics->n_disk_statistics++] = one;
        if (i > 0)
            continue;
        statistics->has_disk_limit_bytes = true;
        statistics->disk_limit_bytes = one->limit_bytes;
        statistics->has_disk_used_bytes = one->has_used_bytes;
        statistics->disk_used_bytes = one->used_bytes;
    }
}

static bool has_own_disk(const struct disk_place *place)
{
    const Mesos__V1__Resource__DiskInfo__Source *source =
        place->disk != NULL ? place->disk->source : NULL;
    return source != NULL && source->type == MESOS__V1__RESOURCE__DISK_INFO__SOURCE__TYPE__MOUNT;
}

void disk_enforce(struct container *container, disk_used_fn *find_used)
{
    for (size_t i = 0; i <= container->spec->volume_count; i++) {
        struct disk_place place = disk_find_place(container, i);
        uint64_t used;
        if (place.limit_bytes == 0 || has_own_disk(&place) ||
            !find_used(container, place.path, &used) || used <= place.limit_bytes)
            continue;
        AUTO_BUF struct buf text = BUF_INIT;
        buf_puts(&text, "Disk usage (");
        text_put_bytes(&text, used);
        buf_puts(&text, ") exceeds quota (");
        text_put_bytes(&text, place.limit_bytes);
        buf_puts(&text, ")");
        AUTO_FREE char *amount =
            mem_printf("disk:%.3f", (double)place.limit_bytes / (1024.0 * 1024.0));
        log_info("Container %s has too much in '%s': %s", container->id, place.path, text.data);
        container_exceed(container,
                         MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION_DISK, amount,
                         text.data);
        container_begin_destroy(container);
        return;
    }
}
