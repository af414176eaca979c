// SPDX-License-Identifier: Apache-2.0
//
// Persistent volumes in containers. A volume's disk must have its mark (disk_marks.h), and its
// state must be open (volume_record.h). The volume
// is chowned to the container's user unless others are using it, and appears in the sandbox as a
// symbolic link (isolators/filesystem_posix.c). Threads do this, because the disks may hang. A new
// container waits for it. A running container keeps running while its volumes change:
//
//   LOOKS (chown the new volumes) --> LINKS (update the sandbox) --> DONE --> freed
//
// An error in LOOKS goes straight to DONE.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/isolators/isolator.h"
#include "container/oci/ranges.h"
#include "container/parent_acl.h"
#include "container/places.h"
#include "container/volume_gids.h"
#include "container/volume_staging.h"
#include "model/volume_labels.h"
#include "wire/wire.h"

// ---- changing the owner, on a thread ----

enum {
    DETAIL_WORK_DIR,
    DETAIL_IS_MOUNT,
    DETAIL_IS_CLOSED,
    DETAIL_IS_COPY,
    DETAIL_CLOSES_NEW,
    DETAIL_FIRST_ID,
    DETAIL_IS_NAMED,
    DETAIL_LINKED_USER, // for places_admit
    DETAIL_IS_AMONG_STRANGERS
};

static int check_usable(const char *path, struct error *err)
{
    const struct volume_place place = {
        .work_dir = lookup_detail(path, DETAIL_WORK_DIR),
        .path = path,
        .is_mount = *lookup_detail(path, DETAIL_IS_MOUNT) != '\0',
        .is_copy = *lookup_detail(path, DETAIL_IS_COPY) != '\0',
    };
    int code = volume_require_open(&place, err);
    return code < 0 ? code : volume_staging_finish(&place, err);
}

static bool is_new(const char *path, const struct stat *there)
{
    bool has_content = true;
    return (there->st_mode & 07777) == 0755 && volume_has_content(path, &has_content, NULL) == 0 &&
           !has_content;
}

// A container of the same owner may have given the volume to one of its users, who still needs it.
// A named volume never has another owner, so its range need not be known, as after a move.
static bool is_of_container(const char *path, uid_t uid)
{
    uint64_t first_id = 0;
    (void)text_parse_u64(lookup_detail(path, DETAIL_FIRST_ID), &first_id, NULL);
    return (first_id != 0 && uid > first_id && uid - first_id < ID_RANGE_SIZE) ||
           (*lookup_detail(path, DETAIL_IS_NAMED) != '\0' && oci_find_default_range(uid) != 0);
}

// Opens the way for a container that follows a link to the volume.
static int admit(const char *path, const struct stat *there, struct error *err)
{
    AUTO_FREE char *parent = *lookup_detail(path, DETAIL_IS_MOUNT) != '\0'
                                 ? parent_acl_find_of_mount(path)
                                 : mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    if (parent == NULL)
        return 0; // it is open, or its admin keeps its rights
    const char *user = lookup_detail(path, DETAIL_LINKED_USER);
    bool is_among_strangers = *lookup_detail(path, DETAIL_IS_AMONG_STRANGERS) != '\0';
    int code = places_admit(parent, user, is_among_strangers, err);
    if (code < 0 || strcmp(user, PLACES_ROOT_ON_HOST) != 0)
        return code;
    AUTO_FREE char *owner = mem_printf("%u", there->st_uid); // root may go on as her, too
    return places_admit(parent, owner, is_among_strangers, err);
}

static int give(const char *path, uint64_t how, bool is_shared, struct error *err)
{
    int code = check_usable(path, err);
    if (code < 0)
        return error_wrap(err, code, "Failed to open the persistent volume at '%s'", path);
    uid_t uid = (uid_t)(how >> 32);
    gid_t gid = (gid_t)how;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat now;
    if (fd < 0 || fstat(fd, &now) < 0)
        return error_errno(err, -errno, "Failed to open the persistent volume at '%s'", path);
    if ((code = admit(path, &now, err)) < 0)
        return code;
    if (is_of_container(path, now.st_uid))
        return is_shared ? volume_gids_give(fd, path, gid, err) : 0;
    bool is_owned = uid == (uid_t)-1 || (now.st_uid == uid && (is_shared || now.st_gid == gid));
    if (!is_owned && fchown(fd, uid, gid) < 0) {
        return error_errno(err, -errno,
                           "Failed to change the ownership of the persistent volume at '%s'", path);
    }
    bool closes = is_owned ? *lookup_detail(path, DETAIL_CLOSES_NEW) != '\0' && is_new(path, &now)
                           : *lookup_detail(path, DETAIL_IS_CLOSED) != '\0';
    if (closes && fchmod(fd, 0700) < 0)
        return error_errno(err, -errno, "Failed to close the persistent volume at '%s'", path);
    return is_shared ? volume_gids_give(fd, path, gid, err) : 0;
}

static void *give_alone(const char *path, uint64_t how, struct error *err)
{
    return give(path, how, false, err) < 0 ? NULL : mem_zalloc(1);
}

static void *give_shared(const char *path, uint64_t how, struct error *err)
{
    return give(path, how, true, err) < 0 ? NULL : mem_zalloc(1);
}

#define COMPLAINT "does not answer: its file system hangs. Tasks that have it wait"

static const struct lookup_kind giving_alone = {
    .pool = ENV_POOL_PLACES,
    .find = give_alone,
    .free = mem_free,
    .is_one_by_one = true,
    .what = "The persistent volume at",
    .complaint = COMPLAINT,
};

// Gives a volume to a user, and to a group of --volume_gid_range.
static const struct lookup_kind giving_shared = {
    .pool = ENV_POOL_PLACES,
    .find = give_shared,
    .free = mem_free,
    .is_one_by_one = true,
    .what = "The persistent volume at",
    .complaint = COMPLAINT,
};

static bool is_mount_disk(const Mesos__V1__Resource *volume)
{
    return volume != NULL && volume->disk != NULL && volume->disk->source != NULL &&
           volume->disk->source->type == MESOS__V1__RESOURCE__DISK_INFO__SOURCE__TYPE__MOUNT;
}

bool container_volume_is_of_role(const struct container_volume *volume)
{
    return volume->resource != NULL && !is_mount_disk(volume->resource) &&
           volume_find_label(volume->resource, VOLUME_LABEL_NAME) == NULL;
}

static int begin_giving(struct container *container, const struct container_volume *volume,
                        uid_t uid, gid_t gid, struct lookup *lookup, struct error *err)
{
    gid_t group = 0;
    bool is_shared = volume->resource != NULL && volume->resource->shared != NULL;
    int code = is_shared ? volume_gids_join(container, volume->source, &group, err) : 0;
    if (code < 0)
        return code;
    bool is_named = volume_find_label(volume->resource, VOLUME_LABEL_NAME) != NULL;
    bool needs_parent = volume->resource != NULL && !is_named && !container->spec->is_docker &&
                        !container_mounts_volume(container, volume) &&
                        !container_gives_view(container, volume);
    const char *linked_user = needs_parent ? places_name_user(container, uid) : "";
    // The agent's own user needs no chown: it is root, or owns all volumes already.
    if (volume->keeps_owner || uid == geteuid())
        uid = gid = (uid_t)-1;
    // A volume that gets a new owner is closed to others, as a sandbox is. The Docker engine may
    // take another user from the image.
    bool is_closed =
        container->spec->is_among_strangers && !is_shared && !container->spec->is_docker;
    if (is_named)
        is_closed &= is_mount_disk(volume->resource); // the others are in a closed directory
    // So is a new volume that keeps its owner, which is usually root. But an image, a pod's too,
    // expects to reach its volume after it has given up root.
    bool closes_new =
        is_closed && container->spec->is_command_task && container_wants_image(container) == NULL;
    bool is_copy = volume_find_label(volume->resource, VOLUME_LABEL_COPY) != NULL;
    AUTO_FREE char *first_id = mem_printf("%" PRIu32, container->spec->first_id);
    const char *const details[] = {container->owner->options.work_dir,
                                   is_mount_disk(volume->resource) ? "yes" : "",
                                   is_closed ? "yes" : "",
                                   is_copy ? "yes" : "",
                                   closes_new ? "yes" : "",
                                   first_id,
                                   is_named ? "yes" : "",
                                   linked_user,
                                   container->spec->is_among_strangers ? "yes" : "",
                                   NULL};
    lookup_begin_with(container->owner->lookups, group != 0 ? &giving_shared : &giving_alone,
                      volume->source, details, (uint64_t)uid << 32 | (group != 0 ? group : gid),
                      lookup);
    return 0;
}

// ---- before a container starts ----

static void on_given(struct lookup *lookup, const void *found, const struct error *err)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    if (found == NULL) {
        container_fail(container, "%s", err->text);
        return;
    }
    container->volumes_given++;
    container_enqueue(container);
}

bool container_has_volumes(struct container *container)
{
    const struct container_spec *spec = container->spec;
    const struct user *user = container->user;
    struct error err;
    size_t given = container->volumes_given;
    if (given >= spec->volume_count + spec->named_count)
        return true;
    const struct container_volume *volume = given < spec->volume_count
                                                ? &spec->volumes[given]
                                                : &spec->named[given - spec->volume_count];
    // A shared volume's group is noted in the work directory, whose disk must have answered.
    const Mesos__V1__Resource *resource = volume->resource;
    if (container->owner->volume_gids != NULL && resource != NULL && resource->shared != NULL &&
        !places_have_sandbox(container))
        return false;
    container->has_sandbox = false; // the volume's disk may take long, so it is asked again
    container->lookup.on_found = on_given;
    if (begin_giving(container, volume, user != NULL ? user->uid : geteuid(),
                     user != NULL ? user->gid : getegid(), &container->lookup, &err) < 0)
        container_fail(container, "%s", err.text);
    return false;
}

// ---- changing a running container's volumes ----

struct volume_change {
    struct env_work work; // in CHANGE_LINKS
    struct lookup lookup; // in CHANGE_LOOKS
    enum { CHANGE_LOOKS, CHANGE_LINKS, CHANGE_DONE } state;
    struct container *container;
    struct arena *arena; // owns the lists below; NULL once the container has taken it
    const char *sandbox;
    bool is_owner_known;
    uid_t uid; // the sandbox's owner
    gid_t gid;
    struct container_volume *volumes; // the complete new list
    size_t count;
    size_t given;                  // how many of them are done
    struct container_volume *gone; // old volumes whose links are removed
    size_t gone_count;
    const struct container_volume **links; // those of `volumes` that get a link
    size_t link_count;
    int result;
    struct error err;
};

static bool has(const struct container_volume *volumes, size_t count,
                const struct container_volume *one)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(volumes[i].source, one->source) == 0 &&
            strcmp(volumes[i].target, one->target) == 0) {
            return true;
        }
    return false;
}

static bool are_same(const struct container_volume *a, size_t a_count,
                     const struct container_volume *b, size_t b_count)
{
    bool is_same = a_count == b_count;
    for (size_t i = 0; i < b_count && is_same; i++)
        is_same = has(a, a_count, &b[i]);
    return is_same;
}

static struct container_volume *copy(struct arena *arena, const struct container_volume *volumes,
                                     size_t count)
{
    struct container_volume *copies = arena_calloc(arena, count + 1, sizeof(copies[0]));
    for (size_t i = 0; i < count; i++) {
        copies[i] = volumes[i];
        copies[i].source = arena_strdup(arena, volumes[i].source);
        copies[i].target = arena_strdup(arena, volumes[i].target);
        if (volumes[i].resource != NULL)
            copies[i].resource = WIRE_COPY(arena, Mesos__V1__Resource, volumes[i].resource);
    }
    return copies;
}

static void change_free(struct env_work *work)
{
    struct volume_change *change = CONTAINER_OF(work, struct volume_change, work);
    arena_free(change->arena);
    mem_free(change);
}

void container_forget_volumes(struct container *container)
{
    struct volume_change *change = TAKE_PTR(container->volume_change);
    if (change == NULL)
        return;
    lookup_cancel(&change->lookup);
    if (change->state == CHANGE_LINKS)
        env_work_forget(&change->work);
    else
        change_free(&change->work);
}

static void end_change(struct volume_change *change, int result)
{
    struct container *container = change->container;
    struct containerizer *c = container->owner;
    if (result == 0) {
        container->spec->volumes = change->volumes;
        container->spec->volume_count = change->count;
        arena_free(container->volume_arena);
        container->volume_arena = TAKE_PTR(change->arena);
        result = ISOLATE(container, update, &change->err);
    }
    change->result = result;
    change->state = CHANGE_DONE;
    if (c->callbacks.on_volumes_updated != NULL)
        c->callbacks.on_volumes_updated(c->ctx, container->id);
}

static void link_on_thread(struct env_work *work)
{
    struct volume_change *change = CONTAINER_OF(work, struct volume_change, work);
    struct error *err = &change->err;
    AUTO_CLOSE int fd = open(change->sandbox, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        change->result = error_errno(err, -errno, "Failed to open '%s'", change->sandbox);
        return;
    }
    for (size_t i = 0; i < change->gone_count; i++)
        container_unlink_volume(fd, &change->gone[i]);
    for (size_t i = 0; i < change->link_count && change->result == 0; i++)
        change->result = container_link_volume(fd, change->links[i], err);
}

static void on_linked(struct env_work *work)
{
    struct volume_change *change = CONTAINER_OF(work, struct volume_change, work);
    end_change(change, change->result);
}

static void *find_owner(const char *sandbox, uint64_t how, struct error *err)
{
    (void)how;
    struct stat *there = mem_zalloc(sizeof(*there));
    if (stat(sandbox, there) == 0)
        return there;
    error_errno(err, -errno, "Failed to look at the sandbox '%s'", sandbox);
    mem_free(there);
    return NULL;
}

static const struct lookup_kind owner_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = find_owner,
    .free = mem_free,
    .what = "The sandbox",
    .complaint = "does not answer, so no more volumes are shown in it",
};

// Starts the next step: find the sandbox's owner, give each new volume to it, then make the links.
static void look_on(struct volume_change *change)
{
    struct container *container = change->container;
    const struct container_spec *spec = container->spec;
    if (!change->is_owner_known) {
        lookup_begin(container->owner->lookups, &owner_lookup, change->sandbox, 0, &change->lookup);
        return;
    }
    while (change->given < change->count &&
           has(spec->volumes, spec->volume_count, &change->volumes[change->given]))
        change->given++;
    if (change->given < change->count) {
        int code = begin_giving(container, &change->volumes[change->given], change->uid,
                                change->gid, &change->lookup, &change->err);
        if (code < 0)
            end_change(change, code);
        return;
    }
    change->state = CHANGE_LINKS;
    env_work_start(container->owner->env, ENV_POOL_SANDBOXES, &change->work);
}

static void on_answer(struct lookup *lookup, const void *found, const struct error *err)
{
    struct volume_change *change = CONTAINER_OF(lookup, struct volume_change, lookup);
    if (found == NULL) {
        change->err = *err;
        end_change(change, -EIO);
        return;
    }
    if (change->is_owner_known) {
        change->given++;
    } else {
        const struct stat *there = found;
        change->is_owner_known = true;
        change->uid = there->st_uid;
        change->gid = there->st_gid;
    }
    look_on(change);
}

static void begin_change(struct container *container, const struct container_volume *volumes,
                         size_t count)
{
    const struct container_spec *spec = container->spec;
    struct volume_change *change = mem_zalloc(sizeof(*change));
    struct arena *arena = arena_new(512, 0);
    change->work = (struct env_work){.run = link_on_thread, .done = on_linked, .drop = change_free};
    list_init(&change->lookup.link);
    change->lookup.on_found = on_answer;
    change->container = container;
    change->arena = arena;
    change->sandbox = arena_strdup(arena, spec->sandbox);
    change->volumes = copy(arena, volumes, count);
    change->count = count;
    change->links = arena_calloc(arena, count + 1, sizeof(change->links[0]));
    for (size_t i = 0; i < count; i++)
        if (!container_mounts_volume(container, &volumes[i]))
            change->links[change->link_count++] = &change->volumes[i];
    change->gone = copy(arena, spec->volumes, spec->volume_count);
    for (size_t i = 0; i < spec->volume_count; i++)
        if (!has(volumes, count, &spec->volumes[i]))
            change->gone[change->gone_count++] = change->gone[i];
    container->volume_change = change;
    look_on(change);
}

int containerizer_update_volumes(struct containerizer *c, const char *container_id,
                                 const struct container_volume *volumes, size_t count,
                                 struct error *err)
{
    struct container *container = map_get(&c->containers, container_id);
    if (container == NULL || container->is_orphan || container->spec->sandbox == NULL)
        return error_set(err, -ENOENT, "Unknown container %s", container_id);
    if (container->state != CONTAINER_STARTING && container->state != CONTAINER_RUNNING)
        return 0; // no process would see them
    const struct volume_change *change = container->volume_change;
    bool is_under_way = change != NULL && change->state != CHANGE_DONE;
    if (is_under_way &&
        (change->state == CHANGE_LINKS || are_same(change->volumes, change->count, volumes, count)))
        return 1;
    int result = change != NULL && !is_under_way ? change->result : 0;
    if (result < 0)
        *err = change->err;
    // Drop the old change: it may be waiting for a dead disk that the new list does not need.
    container_forget_volumes(container);
    if (result < 0 || (!is_under_way && are_same(container->spec->volumes,
                                                 container->spec->volume_count, volumes, count)))
        return result;
    begin_change(container, volumes, count);
    return 1;
}
