// SPDX-License-Identifier: Apache-2.0
//
// Named volumes: persistent volumes that a container mounts by their id, without having them among
// its resources. The master does not know who uses them, so the agent checks the owner. An executor
// holds each named volume of its tasks until its container has ended. A nested container gets only
// those, so the executors' checkpoints tell a later agent what is mounted.

#include <errno.h>
#include <string.h>

#include "agent/internal.h"
#include "base/text.h"
#include "model/volume_labels.h"
#include "wire/wire.h"

size_t agent_list_volumes(const struct agent *agent, const char *id, struct arena *arena,
                          struct agent_volume **ret_volumes)
{
    Mesos__V1__Resource **all;
    size_t total = resources_to_proto(agent->total, arena, RESOURCES_NEW_FORM, false, &all);
    struct agent_volume *volumes = arena_calloc(arena, total + 1, sizeof(volumes[0]));
    size_t count = 0;
    for (size_t i = 0; i < total; i++) {
        const Mesos__V1__Resource__DiskInfo *disk = all[i]->disk;
        if (disk == NULL || disk->persistence == NULL ||
            (id != NULL && strcmp(disk->persistence->id, id) != 0))
            continue;
        struct agent_volume *volume = &volumes[count++];
        volume->resource = WIRE_COPY(arena, Mesos__V1__Resource, all[i]);
        volume->id = volume->resource->disk->persistence->id;
        volume->path = agent_volume_path(agent, volume->resource, arena, &volume->is_mount);
        volume->name = volume_find_label(volume->resource, VOLUME_LABEL_NAME);
        volume->user = volume_find_owner(volume->resource);
        volume->is_copy = volume_find_label(volume->resource, VOLUME_LABEL_COPY) != NULL;
        volume->size_mb = all[i]->scalar->value;
    }
    *ret_volumes = volumes;
    return count;
}

static int find_named(const struct agent *agent, const char *id, const char *user,
                      struct arena *arena, const struct agent_volume **ret_volume,
                      struct error *err)
{
    struct agent_volume *volumes;
    const struct agent_volume *found = NULL;
    size_t count = agent_list_volumes(agent, id, arena, &volumes);
    for (size_t i = 0; i < count; i++) {
        if (volumes[i].name != NULL && found != NULL)
            return error_set(err, -EINVAL, "Several roles have a named volume with the id '%s'",
                             id);
        if (volumes[i].name != NULL)
            found = &volumes[i];
    }
    if (found == NULL) {
        return error_set(err, -ENOENT,
                         "This node has no named volume with the id '%s'. See `mesos volume list`",
                         id);
    }
    if (!text_is_equal(user, "root") && (user == NULL || !text_is_equal(user, found->user))) {
        return error_set(err, -EPERM,
                         "The volume '%s' does not belong to the user '%s'. Only its owner and "
                         "root may mount it",
                         found->name, user != NULL ? user : "");
    }
    *ret_volume = found;
    return 0;
}

void agent_executor_hold_named(struct agent_executor *executor,
                               const Mesos__V1__ContainerInfo *info)
{
    for (size_t i = 0; info != NULL && i < info->n_volumes; i++) {
        const char *id = volume_find_named_id(info->volumes[i]);
        if (id != NULL)
            map_put(&executor->named_volumes, id, executor);
    }
}

int agent_check_named(const struct agent *agent, const Mesos__V1__ContainerInfo *info,
                      const char *user, struct arena *arena, struct error *err)
{
    int r = 0;
    for (size_t i = 0; r == 0 && info != NULL && i < info->n_volumes; i++) {
        const char *id = volume_find_named_id(info->volumes[i]);
        const struct agent_volume *volume;
        if (id != NULL && (r = find_named(agent, id, user, arena, &volume, err)) == 0 &&
            agent->ops.volume_claim != NULL)
            r = agent->ops.volume_claim(agent->ctx, volume->path, err);
    }
    return r;
}

int agent_resolve_named(const struct agent *agent, const struct agent_executor *executor,
                        const char *user, struct container_spec *spec, struct error *err)
{
    const Mesos__V1__ContainerInfo *info = spec->info;
    struct container_volume *named = NULL;
    for (size_t i = 0; info != NULL && i < info->n_volumes; i++) {
        const char *id = volume_find_named_id(info->volumes[i]);
        if (id == NULL)
            continue;
        if (executor == NULL || spec->is_session || !map_has(&executor->named_volumes, id)) {
            return error_set(err, -EPERM,
                             "Only the container of a task or executor that names the volume '%s' "
                             "may mount it",
                             id);
        }
        const struct agent_volume *volume;
        int r = find_named(agent, id, user, spec->arena, &volume, err);
        if (r < 0)
            return r;
        if (named == NULL)
            spec->named = named = arena_calloc(spec->arena, info->n_volumes, sizeof(named[0]));
        named[spec->named_count++] = (struct container_volume){
            .source = volume->path, .target = volume->id, .resource = volume->resource};
    }
    return 0;
}
