// SPDX-License-Identifier: Apache-2.0
//
// Volumes of type DOCKER_VOLUME. dvdcli(1) asks a Docker volume driver, such as RexRay, to mount
// one on the host. That directory is then mounted into the container.
//
// A volume stays mounted while any container uses it. One dvdcli runs per volume at a time; other
// containers wait. Each use is recorded before the mount, in
// <docker_volume_checkpoint_dir>/CONTAINER/NUMBER, so that a later agent can unmount what is left.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/isolators/isolator.h"
#include "wire/wire.h"

typedef Mesos__V1__Volume__Source__DockerVolume docker_volume_t;

enum { RECORD_SIZE_MAX = 1 << 20 };

struct driver_volumes {
    char *program; // dvdcli
    char *folder;
    struct map known; // "DRIVER/NAME" -> struct driver_volume
};

struct driver_volume {
    struct driver_volumes *all;
    struct containerizer *owner;
    char *key;
    char *driver, *name;
    unsigned users;
    struct list waiting; // container.volume_wait
    // The running mount or unmount.
    struct program *dvdcli;      // NULL: none
    struct container *container; // waits for the mount; NULL: unmounting, or it is gone
    struct container_mount *mount;
    char *record; // a file to delete after the unmount, or NULL
};

// One container's use of one volume.
struct volume_use {
    struct list link; // container.volume_uses
    struct driver_volume *volume;
    char *record;
};

static void work_next(struct driver_volume *volume);

// ---- records, on a thread ----

enum { RECORD_PREPARE, RECORD_REMOVE };

// If the folder cannot be made, write_record reports that later.
static void *change_record(const char *path, uint64_t how, struct error *)
{
    AUTO_FREE char *folder = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    if (how == RECORD_PREPARE)
        (void)path_make_directories(folder, 0700, NULL);
    else if (unlink(path) == 0)
        (void)rmdir(folder);
    return mem_zalloc(1);
}

static const struct lookup_kind record_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = change_record,
    .free = mem_free,
    .is_one_by_one = true,
    .what = "The record",
    .complaint = "does not answer. Containers with volumes of Docker's drivers wait",
};

static void remove_record(const struct driver_volume *volume, const char *record)
{
    lookup_begin(volume->owner->lookups, &record_lookup, record, RECORD_REMOVE, NULL);
}

// ---- dvdcli ----

static struct driver_volume *get(struct containerizer *c, const char *driver, const char *name)
{
    struct driver_volumes *all = c->driver_volumes;
    AUTO_FREE char *key = mem_printf("%s/%s", driver, name);
    struct driver_volume *volume = map_get(&all->known, key);
    if (volume != NULL)
        return volume;
    volume = mem_zalloc(sizeof(*volume));
    volume->all = all;
    volume->owner = c;
    volume->key = TAKE_PTR(key);
    volume->driver = mem_strdup(driver);
    volume->name = mem_strdup(name);
    list_init(&volume->waiting);
    map_put(&all->known, volume->key, volume);
    return volume;
}

static void volume_free(struct driver_volume *volume)
{
    LIST_FOREACH (&volume->waiting, struct container, volume_wait, container) {
        list_remove(&container->volume_wait);
    }
    program_detach(volume->dvdcli);
    mem_free(volume->record);
    mem_free(volume->key);
    mem_free(volume->driver);
    mem_free(volume->name);
    mem_free(volume);
}

static int run(struct driver_volume *volume, const char *verb, const docker_volume_t *options,
               program_end_fn *on_end, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    size_t option_count = options != NULL && options->driver_options != NULL
                              ? options->driver_options->n_parameter
                              : 0;
    const char **arguments = arena_calloc(arena, option_count + 5, sizeof(arguments[0]));
    size_t count = 0;
    arguments[count++] = volume->all->program;
    arguments[count++] = verb;
    arguments[count++] = arena_printf(arena, "--volumedriver=%s", volume->driver);
    arguments[count++] = arena_printf(arena, "--volumename=%s", volume->name);
    for (size_t i = 0; i < option_count; i++) {
        const Mesos__V1__Parameter *one = options->driver_options->parameter[i];
        arguments[count++] = arena_printf(arena, "--volumeopts=%s=%s", one->key, one->value);
    }
    const struct program_order order = {.arguments = arguments};
    return program_start(volume->owner->env, &order, on_end, volume, &volume->dvdcli, err);
}

static void on_unmounted(void *ctx, struct program_result *result)
{
    struct driver_volume *volume = ctx;
    volume->dvdcli = NULL;
    if (result->end != PROGRAM_SUCCEEDED) {
        log_error("dvdcli failed to unmount the volume '%s' of '%s': %s", volume->name,
                  volume->driver, text_trim(result->errors));
    } else if (volume->record != NULL) {
        remove_record(volume, volume->record);
    }
    mem_free(volume->record);
    volume->record = NULL;
    work_next(volume);
}

static void unmount(struct driver_volume *volume)
{
    struct error err;
    log_info("Unmounting the volume '%s' of '%s'", volume->name, volume->driver);
    if (run(volume, "unmount", NULL, on_unmounted, &err) < 0)
        log_error("Failed to run dvdcli: %s", err.text);
}

// After a dvdcli has ended: queues the waiting containers again, or frees an unused volume.
static void work_next(struct driver_volume *volume)
{
    bool is_wanted = !list_is_empty(&volume->waiting);
    while (!list_is_empty(&volume->waiting)) {
        struct container *container =
            LIST_ENTRY(volume->waiting.next, struct container, volume_wait);
        list_remove(&container->volume_wait);
        container_enqueue(container);
    }
    if (!is_wanted && volume->users == 0) {
        map_remove(&volume->all->known, volume->key);
        volume_free(volume);
    }
}

// ---- a container's volumes ----

static void drop(struct volume_use *use)
{
    struct driver_volume *volume = use->volume;
    list_remove(&use->link);
    volume->users--;
    bool is_last = volume->users == 0 && volume->dvdcli == NULL;
    if (is_last) {
        mem_free(volume->record);
        volume->record = TAKE_PTR(use->record);
        unmount(volume);
    } else if (use->record != NULL) {
        remove_record(volume, use->record);
    }
    mem_free(use->record);
    mem_free(use);
}

static char *write_record(const struct container *container, const docker_volume_t *asked,
                          size_t number, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_FREE char *folder =
        mem_printf("%s/%s", container->owner->driver_volumes->folder, container->id);
    AUTO_FREE char *path = mem_printf("%s/%zu", folder, number);
    wire_json_encode(&asked->base, &text);
    int code = path_make_directories(folder, 0700, err);
    if (code == 0)
        code = file_replace(path, text.data, text.size, 0600, err);
    return code < 0 ? NULL : TAKE_PTR(path);
}

static void use_volume(struct container *container, struct driver_volume *volume, char *record)
{
    struct volume_use *use = mem_zalloc(sizeof(*use));
    use->volume = volume;
    use->record = record;
    volume->users++;
    list_append(&container->volume_uses, &use->link);
}

// Drops the use of a volume whose mount has failed; no unmount is needed.
static void forget_use(struct container *container, const struct driver_volume *volume)
{
    LIST_FOREACH (&container->volume_uses, struct volume_use, link, use) {
        if (use->volume != volume)
            continue;
        list_remove(&use->link);
        use->volume->users--;
        remove_record(volume, use->record);
        mem_free(use->record);
        mem_free(use);
        break;
    }
}

static void fail(struct container *container, const struct driver_volume *volume, const char *text)
{
    container_fail(container, "the volume '%s' of '%s' was not mounted: %s", volume->name,
                   volume->driver, text);
}

// Runs on a thread, because the volume may be remote. `how` holds the uid and the gid.
static void *give(const char *place, uint64_t how, struct error *err)
{
    if (chown(place, (uid_t)(how >> 32), (gid_t)how) == 0)
        return mem_zalloc(1);
    error_errno(err, -errno, "The volume at '%s' keeps its owner", place);
    return NULL;
}

static const struct lookup_kind giving = {
    .pool = ENV_POOL_PLACES,
    .find = give,
    .free = mem_free,
    .is_one_by_one = true,
    .what = "The volume at",
    .complaint = "does not answer, so it is not given to its container's user yet",
};

static void on_given(struct lookup *lookup, const void *found, const struct error *err)
{
    if (found == NULL)
        log_warning("%s", err->text);
    container_enqueue(CONTAINER_OF(lookup, struct container, lookup));
}

// The last line of dvdcli's output is the mount point.
static void on_mounted(void *ctx, struct program_result *result)
{
    struct driver_volume *volume = ctx;
    struct container *container = volume->container;
    bool is_done = result->end == PROGRAM_SUCCEEDED;
    volume->dvdcli = NULL;
    volume->container = NULL;
    char *place = text_trim(result->output);
    char *line = strrchr(place, '\n');
    place = line != NULL ? line + 1 : place;
    if (container != NULL && is_done && place[0] == '/') {
        const struct user *user = container->user;
        volume->mount->source = arena_strdup(container->spec->arena, place);
        container->lookup.on_found = on_given;
        if (volume->owner->options.docker_volume_chown && user != NULL) {
            lookup_begin(container->owner->lookups, &giving, place,
                         (uint64_t)user->uid << 32 | user->gid, &container->lookup);
        } else {
            container_enqueue(container);
        }
    } else if (container != NULL) {
        const char *why = text_trim(result->errors);
        forget_use(container, volume);
        fail(container, volume, why[0] != '\0' ? why : "dvdcli named no place");
    }
    if (volume->users == 0 && is_done)
        unmount(volume); // the container has ended meanwhile
    else
        work_next(volume);
}

static void begin_mount(struct container *container, struct container_mount *mount, size_t number)
{
    struct containerizer *owner = container->owner;
    struct driver_volume *volume = get(owner, mount->docker->driver, mount->docker->name);
    struct error err;
    if (volume->dvdcli != NULL) {
        list_append(&volume->waiting, &container->volume_wait);
        return;
    }
    char *record = write_record(container, mount->docker, number, &err);
    if (record != NULL)
        use_volume(container, volume, record);
    volume->container = container;
    volume->mount = mount;
    if (record == NULL || run(volume, "mount", mount->docker, on_mounted, &err) < 0) {
        volume->container = NULL;
        fail(container, volume, err.text);
    }
}

// The number of the first mount that still lacks its volume, or mount_count.
static size_t find_unmounted(const struct container *container)
{
    size_t i = 0;
    while (i < container->mount_count && container->mounts[i].source != NULL)
        i++;
    return i;
}

// The disk of the records has just answered, so the loop may write there.
static void on_prepared(struct lookup *lookup, const void *found, const struct error *)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    size_t i = find_unmounted(container);
    (void)found;
    begin_mount(container, &container->mounts[i], i);
}

static int arrange(struct container *container, struct error *)
{
    struct containerizer *c = container->owner;
    size_t i = find_unmounted(container);
    if (i == container->mount_count)
        return 0;
    AUTO_FREE char *record = mem_printf("%s/%s/%zu", c->driver_volumes->folder, container->id, i);
    container->lookup.on_found = on_prepared;
    lookup_begin(c->lookups, &record_lookup, record, RECORD_PREPARE, &container->lookup);
    return 1;
}

// ---- the isolator ----

static char *find_program(void)
{
    const char *path = getenv("PATH");
    AUTO_FREE char *all = mem_strdup(path != NULL ? path : ORDER_PATH_DEFAULT);
    char *save = NULL;
    for (char *at = strtok_r(all, ":", &save); at != NULL; at = strtok_r(NULL, ":", &save)) {
        AUTO_FREE char *file = mem_printf("%s/dvdcli", at);
        if (at[0] == '/' && access(file, X_OK) == 0)
            return TAKE_PTR(file);
    }
    return NULL;
}

static int start(struct containerizer *c, struct error *err)
{
    static const char usual[] = "/var/run/mesos/isolators/docker/volume";
    const char *folder = c->options.docker_volume_checkpoint_dir;
    struct driver_volumes *all = c->driver_volumes = mem_zalloc(sizeof(*all));
    all->known = MAP_INIT;
    // The default is in runtime_dir, so that several agents on a machine do not share it.
    all->folder = folder == NULL || strcmp(folder, usual) == 0
                      ? mem_printf("%s/isolators/docker/volume", c->options.runtime_dir)
                      : mem_strdup(folder);
    all->program = find_program();
    return all->program != NULL
               ? 0
               : error_set(err, -ENOENT,
                           "The 'docker/volume' isolator needs the program 'dvdcli' in the PATH of "
                           "this agent");
}

static void stop(struct containerizer *c)
{
    struct driver_volumes *all = c->driver_volumes;
    if (all == NULL)
        return;
    MAP_FOREACH (&all->known, entry) {
        volume_free(entry->value);
    }
    map_free(&all->known);
    mem_free(all->program);
    mem_free(all->folder);
    mem_free(all);
    c->driver_volumes = NULL;
}

static docker_volume_t *read_record(struct arena *arena, const char *path)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    ProtobufCMessage *message;
    return file_read(path, RECORD_SIZE_MAX, &text, &size, NULL) == 0 &&
                   wire_json_decode(&mesos__v1__volume__source__docker_volume__descriptor, arena,
                                    text, size, &message, NULL) == 0
               ? (void *)message
               : NULL;
}

// Restores the recorded uses of container `id`. If `container` is NULL, unmounts unused volumes.
static void take_over(struct containerizer *c, const char *id, struct container *container)
{
    AUTO_FREE char *folder = mem_printf("%s/%s", c->driver_volumes->folder, id);
    AUTO_DIR DIR *stream = opendir(folder);
    DIRECTORY_FOREACH (stream, entry) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        char *path = mem_printf("%s/%s", folder, entry->d_name);
        const docker_volume_t *used = entry->d_name[0] != '.' ? read_record(arena, path) : NULL;
        struct driver_volume *volume =
            used != NULL && used->driver != NULL ? get(c, used->driver, used->name) : NULL;
        if (volume != NULL && container != NULL) {
            use_volume(container, volume, path);
        } else if (volume != NULL && volume->users == 0 && volume->dvdcli == NULL) {
            volume->record = path;
            unmount(volume);
        } else {
            mem_free(path);
        }
    }
}

static int recover(struct container *container, struct error *)
{
    take_over(container->owner, container->id, container);
    return 0;
}

static void sweep(struct containerizer *c)
{
    AUTO_DIR DIR *stream = opendir(c->driver_volumes->folder);
    DIRECTORY_FOREACH (stream, entry)
        if (entry->d_name[0] != '.') {
            // An orphan is in the list too, until it has ended.
            struct container *container = map_get(&c->containers, entry->d_name);
            if (container == NULL || list_is_empty(&container->volume_uses))
                take_over(c, entry->d_name, container);
        }
}

static void forget(struct container *container)
{
    bool is_left = container->state != CONTAINER_DESTROYING;
    list_remove(&container->volume_wait);
    MAP_FOREACH (&container->owner->driver_volumes->known, entry) {
        struct driver_volume *volume = entry->value;
        if (volume->container == container)
            volume->container = NULL;
    }
    LIST_FOREACH (&container->volume_uses, struct volume_use, link, use) {
        if (is_left) {
            list_remove(&use->link);
            use->volume->users--;
            mem_free(use->record);
            mem_free(use);
        } else {
            drop(use);
        }
    }
}

static bool is_needed(const struct container *container)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    for (size_t i = 0; info != NULL && !container->spec->is_docker && i < info->n_volumes; i++)
        if (info->volumes[i]->source != NULL && info->volumes[i]->source->docker_volume != NULL)
            return true;
    return false;
}

const struct isolator isolator_docker_volume = {
    .name = "docker/volume",
    .needs = ISOLATOR_NEEDS_ROOT | ISOLATOR_NEEDS_MOUNTS,
    .start = start,
    .is_needed = is_needed,
    .stop = stop,
    .arrange = arrange,
    .recover = recover,
    .sweep = sweep,
    .forget = forget,
};
