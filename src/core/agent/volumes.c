// SPDX-License-Identifier: Apache-2.0
//
// Persistent volumes: their paths, which containers see them, and the removal of their content. The
// paths are Mesos' own: volumes/roles/ROLE/ID below <work_dir> or below a PATH disk's root. A MOUNT
// disk is itself the volume. Named volumes (named_volumes.c) are in volumes/named/ROLE/ID.
//
// A destroyed volume is *doomed*. That mark is checkpointed together with the DESTROY. A later turn
// moves the content away, and then removes the mark. So, whenever the agent dies, a new volume of
// the same name neither shows old data nor loses its own. Moving content and creating a directory
// can both be slow, and a CREATE waits for both (agent_is_ready_for). If the old content cannot be
// moved, the CREATE fails. The content stays while a container has the volume.

#include <errno.h>
#include <string.h>

#include "agent/internal.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/broken_parts.h"
#include "model/operation.h"
#include "model/volume_labels.h"
#include "model/volume_path.h"
#include "proto/checkpoint.pb-c.h"
#include "wire/wire.h"

#define RETRY_NS (60 * NS_PER_S)       // for content that could not be moved
#define AWAY_RETRY_NS NS_PER_S         // for content that is in use, or whose disk is away
#define WRITE_WAIT_NS (10 * NS_PER_MS) // polls until the mark is durable

#define SOURCE(NAME) MESOS__V1__RESOURCE__DISK_INFO__SOURCE__TYPE__##NAME

struct doomed_volume {
    char *path;
    bool is_mount;
    char *failure; // why its content could not be moved; NULL: it was not tried, or is being moved
    int64_t retry_time; // monotonic; 0 while a move is under way
};

// ---- paths ----

// The role "a/b" has the single directory "a b".
static const char *role_directory(const Mesos__V1__Resource *volume, struct arena *arena)
{
    char *role = arena_strdup(arena, volume->n_reservations > 0
                                         ? volume->reservations[volume->n_reservations - 1]->role
                                         : "*");
    for (char *c = role; *c != '\0'; c++)
        if (*c == '/')
            *c = ' ';
    return role;
}

// Relative roots lie below the work directory.
static const char *disk_root(const char *work_dir, const char *root, struct arena *arena)
{
    if (root == NULL)
        return work_dir;
    return root[0] == '/' ? root : arena_printf(arena, "%s/%s", work_dir, root);
}

const char *agent_volume_path_in(const char *work_dir, const Mesos__V1__Resource *volume,
                                 struct arena *arena, bool *ret_is_mount)
{
    const Mesos__V1__Resource__DiskInfo__Source *source = volume->disk->source;
    *ret_is_mount = source != NULL && source->type == SOURCE(MOUNT);
    if (*ret_is_mount)
        return disk_root(work_dir, source->mount != NULL ? source->mount->root : NULL, arena);
    const char *root = source != NULL && source->path != NULL ? source->path->root : NULL;
    return arena_printf(arena, "%s/volumes/%s/%s/%s", disk_root(work_dir, root, arena),
                        volume_find_label(volume, VOLUME_LABEL_NAME) != NULL ? "named" : "roles",
                        role_directory(volume, arena), volume->disk->persistence->id);
}

const char *agent_volume_path(const struct agent *agent, const Mesos__V1__Resource *volume,
                              struct arena *arena, bool *ret_is_mount)
{
    return agent_volume_path_in(agent->options.work_dir, volume, arena, ret_is_mount);
}

bool agent_path_is_named(const char *path)
{
    const char *at = path + strlen(path);
    for (int slashes = 0; at > path && slashes < 4;)
        slashes += *--at == '/';
    return text_starts_with(at, "/volumes/named/");
}

// Whether one of the resources is a volume at `path`.
static bool lists_path(Mesos__V1__Resource *const *resources, size_t count,
                       const struct agent *agent, const char *path, struct arena *arena)
{
    bool is_mount;
    for (size_t i = 0; i < count; i++) {
        if (resources[i]->disk != NULL && resources[i]->disk->persistence != NULL &&
            strcmp(agent_volume_path(agent, resources[i], arena, &is_mount), path) == 0) {
            return true;
        }
    }
    return false;
}

size_t agent_list_places(const struct agent *agent, struct arena *arena,
                         struct agent_place **ret_places)
{
    Mesos__V1__Resource **all;
    size_t total = resources_to_proto(agent->total, arena, RESOURCES_NEW_FORM, false, &all);
    struct agent_place *places =
        arena_calloc(arena, total + agent->doomed.count + 1, sizeof(places[0]));
    size_t count = 0;
    for (size_t i = 0; i < total; i++) {
        const Mesos__V1__Resource__DiskInfo *disk = all[i]->disk;
        const Mesos__V1__Resource__DiskInfo__Source *source = disk != NULL ? disk->source : NULL;
        struct agent_place *place = &places[count];
        if (disk != NULL && disk->persistence != NULL) {
            place->path = agent_volume_path(agent, all[i], arena, &place->is_mount);
            place->is_volume = true;
        } else if (source != NULL && source->type == SOURCE(MOUNT) && source->mount != NULL) {
            place->path = disk_root(agent->options.work_dir, source->mount->root, arena);
            place->is_mount = true;
        } else if (source != NULL && source->type == SOURCE(PATH) && source->path != NULL) {
            place->path = arena_printf(
                arena, "%s/volumes", disk_root(agent->options.work_dir, source->path->root, arena));
        }
        place->root = broken_parts_disk_root(source);
        count += place->path != NULL;
    }
    MAP_FOREACH (&agent->doomed, entry) {
        const struct doomed_volume *doomed = entry->value;
        places[count++] = (struct agent_place){doomed->path, doomed->is_mount, true, NULL};
    }
    *ret_places = places;
    return count;
}

// ---- the end of volumes ----

static void doomed_free(struct agent *agent, struct doomed_volume *doomed)
{
    map_remove(&agent->doomed, doomed->path);
    mem_free(doomed->failure);
    mem_free(doomed->path);
    mem_free(doomed);
}

// The master keeps a DESTROY from the volumes among a task's resources, but not from named ones.
// The path of a destroyed MOUNT disk tells no id, so that disk waits for all destroyed volumes.
static bool is_mounted(const struct agent *agent, const struct doomed_volume *doomed)
{
    if (!doomed->is_mount && !agent_path_is_named(doomed->path))
        return false;
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    MAP_FOREACH (&agent->containers, entry) {
        const struct agent_executor *executor = entry->value;
        if (!doomed->is_mount && map_has(&executor->named_volumes, strrchr(doomed->path, '/') + 1))
            return true;
        MAP_FOREACH (&executor->named_volumes, held) {
            struct agent_volume *volumes;
            if (doomed->is_mount && agent_list_volumes(agent, held->key, arena, &volumes) == 0)
                return true;
        }
    }
    return false;
}

// Returns what ops.volume_remove returns.
static int remove_doomed(struct agent *agent, struct doomed_volume *doomed, struct error *err)
{
    int r = is_mounted(agent, doomed)
                ? error_set(err, -ETXTBSY, "a container still has it mounted")
                : agent->ops.volume_remove(agent->ctx, doomed->path, doomed->is_mount, err);
    if (r == 0) {
        log_info("Deleting persistent volume at '%s'", doomed->path);
        agent_checkpoint_doomed(agent, doomed->path, doomed->is_mount, false);
        doomed_free(agent, doomed);
    } else if (r < 0) {
        mem_free(doomed->failure);
        doomed->failure = mem_strdup(err->text);
    } else {
        doomed->retry_time = 0;
    }
    return r;
}

// Checkpoints may have both a mark and a new volume at one path. Then the content is the new
// volume's, and must stay.
static bool has_volume_at(const struct agent *agent, const char *path)
{
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    struct resources *made AUTO_RESOURCES = resources_checkpointed(agent->total);
    Mesos__V1__Resource **messages;
    size_t count = resources_to_proto(made, arena, RESOURCES_NEW_FORM, false, &messages);
    return lists_path(messages, count, agent, path, arena);
}

// Returns when to try again, or INT64_MAX.
static int64_t try_removal(struct agent *agent, struct doomed_volume *doomed, struct instant now)
{
    if (now.mono < doomed->retry_time)
        return doomed->retry_time;
    AUTO_FREE char *before = mem_strdup(doomed->failure);
    struct error err;
    int r = remove_doomed(agent, doomed, &err);
    if (r >= 0)
        return INT64_MAX;
    bool is_brief = r == -ENODEV || r == -ETXTBSY;
    if (!is_brief || !text_is_equal(before, err.text)) {
        log_error("Failed to remove the persistent volume at '%s', and will try again: %s",
                  doomed->path, err.text);
    }
    doomed->retry_time = now.mono + (is_brief ? AWAY_RETRY_NS : RETRY_NS);
    return doomed->retry_time;
}

static void on_doomed_due(struct timer *timer, struct instant now)
{
    struct agent *agent = CONTAINER_OF(timer, struct agent, doomed_turn);
    if (agent->ops.is_writing != NULL && agent->ops.is_writing(agent->ctx)) {
        timer_set(&agent->timers, timer, now.mono + WRITE_WAIT_NS);
        return;
    }
    int64_t next = INT64_MAX;
    MAP_FOREACH (&agent->doomed, entry) {
        struct doomed_volume *doomed = entry->value;
        if (has_volume_at(agent, doomed->path)) {
            agent_checkpoint_doomed(agent, doomed->path, doomed->is_mount, false);
            doomed_free(agent, doomed);
        } else {
            int64_t again = try_removal(agent, doomed, now);
            next = again < next ? again : next;
        }
    }
    if (next != INT64_MAX)
        timer_set(&agent->timers, timer, next);
}

int agent_volume_make(struct agent *agent, const Mesos__V1__Resource *volume, struct error *err)
{
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    bool is_mount;
    const char *path = agent_volume_path(agent, volume, arena, &is_mount);
    struct doomed_volume *doomed = map_get(&agent->doomed, path);
    if (doomed != NULL) {
        // The mark is durable already, or becomes so together with this operation.
        int r = remove_doomed(agent, doomed, err);
        if (r > 0) {
            r = error_set(err, -EBUSY, "%s",
                          doomed->failure != NULL ? doomed->failure : "it is being removed");
        }
        if (r < 0)
            return error_wrap(err, r, "A destroyed volume of that name is still there");
    }
    return agent->ops.volume_make != NULL ? agent->ops.volume_make(agent->ctx, path, is_mount, err)
                                          : 0;
}

// Also true if the old content cannot be moved: the operation is then ready to fail.
static bool is_ready_to_make(const struct agent *agent, const Mesos__V1__Resource *volume,
                             struct arena *arena)
{
    bool is_mount;
    if (volume->disk == NULL || volume->disk->persistence == NULL)
        return true;
    const char *path = agent_volume_path(agent, volume, arena, &is_mount);
    const struct doomed_volume *doomed = map_get(&agent->doomed, path);
    if (doomed != NULL)
        return doomed->failure != NULL;
    return agent->ops.volume_prepare == NULL ||
           agent->ops.volume_prepare(agent->ctx, path, is_mount);
}

bool agent_is_ready_for(const struct agent *agent, const Meseta__Link__ToAgent *message)
{
    if (message->apply_operation == NULL || message->apply_operation->info == NULL ||
        message->apply_operation->info->type != MESOS__V1__OFFER__OPERATION__TYPE__CREATE)
        return true;
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    Mesos__V1__Offer__Operation *info =
        WIRE_COPY(arena, Mesos__V1__Offer__Operation, message->apply_operation->info);
    if (operation_upgrade(info, arena, NULL) < 0 || info->create == NULL)
        return true;
    bool is_ready = true;
    for (size_t i = 0; i < info->create->n_volumes; i++)
        is_ready = is_ready_to_make(agent, info->create->volumes[i], arena) && is_ready;
    return is_ready;
}

void agent_volume_moved(struct agent *agent, struct instant now)
{
    if (agent->doomed.count > 0)
        timer_set(&agent->timers, &agent->doomed_turn, now.mono);
}

static void doom(struct agent *agent, const char *path, bool is_mount, struct instant now)
{
    if (agent->ops.volume_remove == NULL)
        return;
    struct doomed_volume *doomed = map_get(&agent->doomed, path);
    if (doomed == NULL) {
        doomed = mem_zalloc(sizeof(*doomed));
        doomed->path = mem_strdup(path);
        map_put(&agent->doomed, path, doomed);
    }
    doomed->is_mount = is_mount;
    timer_set(&agent->timers, &agent->doomed_turn, now.mono);
}

void agent_volume_doom(struct agent *agent, const Mesos__V1__Resource *volume, struct instant now)
{
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    bool is_mount;
    const char *path = agent_volume_path(agent, volume, arena, &is_mount);
    doom(agent, path, is_mount, now);
    agent_checkpoint_doomed(agent, path, is_mount, true);
}

void agent_doomed_recover(struct agent *agent, const ProtobufCMessage *record, struct instant now)
{
    const Meseta__Checkpoint__Doomed *m = (const void *)record;
    doom(agent, m->path, m->is_mount, now);
}

void agent_volumes_init(struct agent *agent)
{
    agent->doomed_turn.run = on_doomed_due;
}

void agent_volumes_free(struct agent *agent)
{
    MAP_FOREACH (&agent->doomed, entry) {
        doomed_free(agent, entry->value);
    }
    map_free(&agent->doomed);
    timer_cancel(&agent->timers, &agent->doomed_turn);
}

// ---- volumes in containers ----

struct listing {
    const struct agent_executor *executor;
    struct arena *arena;
    struct container_volume *volumes;
    size_t count;
    struct map places; // container paths
};

bool agent_names_volume(Mesos__V1__Resource *const *resources, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (resources[i]->disk != NULL && resources[i]->disk->persistence != NULL)
            return true;
    return false;
}

static bool uses_path(const struct agent_executor *executor, const char *path, struct arena *arena)
{
    const struct agent *agent = executor->framework->agent;
    if (!executor->uses_volumes)
        return false;
    if (!executor->is_generated &&
        lists_path(executor->info->resources, executor->info->n_resources, agent, path, arena)) {
        return true;
    }
    const struct list *lists[] = {&executor->queued, &executor->launched};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        LIST_FOREACH (lists[i], struct agent_task, link, task) {
            if (lists_path(task->info->resources, task->info->n_resources, agent, path, arena))
                return true;
        }
    }
    return false;
}

bool agent_executor_has_volume(const struct agent_executor *executor, const char *path)
{
    const struct agent *agent = executor->framework->agent;
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    if (uses_path(executor, path, arena))
        return true;
    // The processes of a task that has ended may live until its executor's container is gone.
    const struct list *lists[] = {&executor->terminated, &executor->completed};
    for (size_t i = 0; executor->is_generated && i < ARRAY_COUNT(lists); i++) {
        LIST_FOREACH (lists[i], struct agent_task, link, task) {
            if (lists_path(task->info->resources, task->info->n_resources, agent, path, arena))
                return true;
        }
    }
    MAP_FOREACH (&executor->named_volumes, held) {
        struct agent_volume *volumes;
        for (size_t i = agent_list_volumes(agent, held->key, arena, &volumes); i-- > 0;)
            if (volumes[i].name != NULL && strcmp(volumes[i].path, path) == 0)
                return true;
    }
    return false;
}

bool agent_volume_is_used(const struct agent *agent, const char *path)
{
    MAP_FOREACH (&agent->containers, entry)
        if (agent_executor_has_volume(entry->value, path))
            return true;
    return false;
}

int agent_claim_volumes(const struct agent *agent, Mesos__V1__Resource *const *resources,
                        size_t count, struct arena *arena, struct error *err)
{
    struct resources *parsed AUTO_RESOURCES = NULL;
    if (agent->ops.volume_claim == NULL || !agent_names_volume(resources, count) ||
        resources_from_proto(resources, count, &parsed, NULL) < 0)
        return 0; // the caller reports invalid resources later
    Mesos__V1__Resource **all;
    size_t total = resources_to_proto(parsed, arena, RESOURCES_NEW_FORM, false, &all);
    int r = 0;
    for (size_t i = 0; r == 0 && i < total; i++) {
        bool is_mount;
        if (agent_names_volume(&all[i], 1))
            r = agent->ops.volume_claim(agent->ctx,
                                        agent_volume_path(agent, all[i], arena, &is_mount), err);
    }
    return r;
}

// Whether another executor's container uses the volume.
static bool is_shared_now(const struct listing *l, const char *path)
{
    MAP_FOREACH (&l->executor->framework->agent->containers, entry) {
        const struct agent_executor *other =
            CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        if (other != l->executor && uses_path(other, path, l->arena))
            return true;
    }
    return false;
}

static void list_volumes(struct listing *l, Mesos__V1__Resource *const *resources, size_t count)
{
    const struct agent *agent = l->executor->framework->agent;
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Resource__DiskInfo *disk = resources[i]->disk;
        if (disk == NULL || disk->persistence == NULL || disk->volume == NULL)
            continue;
        const char *target = volume_path_clean(l->arena, disk->volume->container_path);
        if (map_has(&l->places, target))
            continue;
        bool is_mount;
        struct container_volume volume = {
            .source = agent_volume_path(agent, resources[i], l->arena, &is_mount),
            .target = target,
        };
        volume.resource = WIRE_COPY(l->arena, Mesos__V1__Resource, resources[i]);
        volume.is_read_only = disk->volume->mode == MESOS__V1__VOLUME__MODE__RO;
        volume.keeps_owner = resources[i]->shared != NULL && is_shared_now(l, volume.source);
        map_put(&l->places, volume.target, l);
        struct container_volume *grown =
            arena_calloc(l->arena, l->count + 1, sizeof(struct container_volume));
        if (l->count > 0)
            memcpy(grown, l->volumes, l->count * sizeof(grown[0]));
        grown[l->count++] = volume;
        l->volumes = grown;
    }
}

size_t agent_executor_volumes(const struct agent_executor *executor, struct arena *arena,
                              struct container_volume **ret_volumes)
{
    *ret_volumes = NULL;
    if (!executor->uses_volumes)
        return 0;
    struct listing l = {.executor = executor, .arena = arena, .places = MAP_INIT};
    if (!executor->is_generated)
        list_volumes(&l, executor->info->resources, executor->info->n_resources);
    const struct list *lists[] = {&executor->launched, &executor->queued};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        LIST_FOREACH (lists[i], struct agent_task, link, task) {
            list_volumes(&l, task->info->resources, task->info->n_resources);
        }
    }
    map_free(&l.places);
    *ret_volumes = l.volumes;
    return l.count;
}

int agent_executor_update_volumes(struct agent_executor *executor, struct error *err)
{
    struct agent *agent = executor->framework->agent;
    if (agent->ops.volumes_update == NULL || !executor->uses_volumes)
        return 0;
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    struct container_volume *volumes;
    size_t count = agent_executor_volumes(executor, arena, &volumes);
    return agent->ops.volumes_update(agent->ctx, executor->container_id, volumes, count, err);
}
