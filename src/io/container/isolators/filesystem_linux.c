// SPDX-License-Identifier: Apache-2.0
//
// ContainerInfo.volumes: mounts paths of the host, of the container's sandbox and of its parent's.
// Without --isolation=filesystem/linux, host paths are refused, and a writable path of the parent's
// becomes a link. Named volumes and read-only persistent volumes are mounted here too.
//
// This file checks the request and makes sources in the parent's sandbox; places.c checks host
// paths. The helper (src/programs/contain_volumes.c) makes the other sources and the mount points,
// and mounts in a namespace that ends with the container. Nested containers and sessions start from
// that namespace.
//
// Users own their sandboxes, so paths in them are opened without following links. A persistent
// volume is a link too; it is recognized by its name, not by reading the link.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/features/resolver.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "container/places.h"
#include "container/volume_gids.h"
#include "model/file_bundle.h"
#include "model/volume_labels.h"
#include "model/volume_path.h"

#define SOURCE(name) MESOS__V1__VOLUME__SOURCE__TYPE__##name
#define SANDBOX_PATH(name) MESOS__V1__VOLUME__SOURCE__SANDBOX_PATH__TYPE__##name

// ---- checking the request ----

static bool mounts_all(const struct container *container)
{
    return containerizer_isolates(container->owner, "filesystem/linux");
}

static int add_mount(struct container *container, const struct container_mount *mount,
                     struct error *err)
{
    // No mount propagates out of a user namespace.
    if (mount->is_shared && geteuid() != 0)
        return error_set(err, -EPERM, "BIDIRECTIONAL volumes need an agent of root");
    container->mounts[container->mount_count++] = *mount;
    container->has_mounts |= !mount->is_link;
    return 0;
}

static bool is_bidirectional(const Mesos__V1__Volume *volume)
{
    const Mesos__V1__Volume__Source *source = volume->source;
    const Mesos__V1__MountPropagation *propagation =
        source != NULL && source->host_path != NULL ? source->host_path->mount_propagation : NULL;
    return propagation != NULL && propagation->has_mode &&
           propagation->mode == MESOS__V1__MOUNT_PROPAGATION__MODE__BIDIRECTIONAL;
}

// Returns the path of the volume's source in the container's own sandbox, or NULL.
static const char *find_own_source(const Mesos__V1__Volume *volume)
{
    const Mesos__V1__Volume__Source__SandboxPath *path =
        volume->source != NULL ? volume->source->sandbox_path : NULL;
    if (volume->host_path != NULL)
        return volume->host_path[0] != '/' ? volume->host_path : NULL;
    return path != NULL && path->type == SANDBOX_PATH(SELF) ? path->path : NULL;
}

// Whether another volume lies inside the one at `target`, or shows some of it elsewhere. Then that
// one cannot be a link, because no link in a sandbox is followed.
static bool is_entered(const struct container *container, const char *target)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; info != NULL && i < info->n_volumes; i++) {
        const char *path = volume_path_clean(arena, info->volumes[i]->container_path);
        const char *source = find_own_source(info->volumes[i]);
        if ((strcmp(path, target) != 0 && volume_path_below(path, target) != NULL) ||
            (source != NULL && volume_path_below(volume_path_clean(arena, source), target) != NULL))
            return true;
    }
    return false;
}

static int add_volume(struct container *container, const Mesos__V1__Volume *volume,
                      enum container_mount_from from, const char *source, struct error *err)
{
    struct container_mount mount = {
        .from = from,
        .source = source,
        .target = volume->container_path,
        .is_read_only = volume->mode == MESOS__V1__VOLUME__MODE__RO,
        .is_shared = is_bidirectional(volume),
    };
    if (from != CONTAINER_MOUNT_HOST) {
        mount.source = volume_path_clean(container->spec->arena, source);
        if (strcmp(mount.source, ".") != 0 && !container_is_inner_path(mount.source)) {
            return error_set(err, -EINVAL, "The source '%s' of a volume leads out of the sandbox",
                             source);
        }
    }
    int code = container_take_target(container, &mount.target, err);
    if (code < 0)
        return code;
    // Inside an image, a link to the host's path would lead nowhere.
    mount.is_link = from == CONTAINER_MOUNT_PARENT && !mount.is_read_only &&
                    !mounts_all(container) && container_wants_image(container) == NULL &&
                    !is_entered(container, mount.target);
    return add_mount(container, &mount, err);
}

static int read_host_path(struct container *container, const Mesos__V1__Volume *volume,
                          const char *path, struct error *err)
{
    if (path[0] != '/')
        return error_set(err, -EINVAL, "Path '%s' in HOST_PATH volume is not absolute", path);
    if (container->spec->is_session)
        return error_set(err, -EINVAL, "HOST_PATH volume is not supported for DEBUG containers");
    if (!mounts_all(container)) {
        return error_set(err, -ENOTSUP,
                         "Volumes in ContainerInfo is not supported: the isolator "
                         "'filesystem/linux' must be used for those of type HOST_PATH");
    }
    if (strcmp(path, volume->container_path) == 0 && !is_bidirectional(volume) &&
        volume->mode != MESOS__V1__VOLUME__MODE__RO && container_wants_image(container) == NULL)
        return 0; // it is visible at that path already
    int code = add_volume(container, volume, CONTAINER_MOUNT_HOST, path, err);
    if (code == 0)
        container->mounts[container->mount_count - 1].is_of_oci =
            container_oci_of(container->spec->info) != NULL;
    return code;
}

static int read_sandbox_path(struct container *container, const Mesos__V1__Volume *volume,
                             bool is_own, const char *path, struct error *err)
{
    bool is_absolute = volume->container_path[0] == '/';
    if (container->spec->is_session)
        return error_set(err, -EINVAL, "SANDBOX_PATH volume is not supported for DEBUG containers");
    if (path[0] == '/')
        return error_set(err, -EINVAL, "Path '%s' in SANDBOX_PATH volume is absolute", path);
    if (!mounts_all(container) && is_absolute) {
        return error_set(err, -EINVAL,
                         "The 'linux' launcher and 'filesystem/linux' isolator must be enabled to "
                         "support SANDBOX_PATH volume with absolute container path");
    }
    if (is_own && !is_absolute) {
        return error_set(err, -EINVAL,
                         "'container_path' is relative for SANDBOX_PATH volume SELF type");
    }
    if (!is_own && !container_is_nested(container)) {
        return error_set(err, -EINVAL,
                         "SANDBOX_PATH volume PARENT type only works for nested container");
    }
    return add_volume(container, volume, is_own ? CONTAINER_MOUNT_OWN : CONTAINER_MOUNT_PARENT,
                      path, err);
}

static int read_docker_volume(struct container *container, const Mesos__V1__Volume *volume,
                              struct error *err)
{
    const Mesos__V1__Volume__Source__DockerVolume *asked = volume->source->docker_volume;
    if (!containerizer_isolates(container->owner, "docker/volume"))
        return isolation_lacks(err, "Without the isolator 'docker/volume' volumes of type "
                                    "DOCKER_VOLUME are");
    if (container->spec->is_session)
        return error_set(err, -EINVAL, "DOCKER_VOLUME is not supported for DEBUG containers");
    if (asked->driver == NULL || asked->driver[0] == '\0')
        return error_set(err, -EINVAL, "The volume driver of the volume '%s' is not specified",
                         asked->name);
    int code = add_volume(container, volume, CONTAINER_MOUNT_HOST, NULL, err);
    if (code == 0)
        container->mounts[container->mount_count - 1].docker = asked;
    return code;
}

static int read_named_volume(struct container *container, const Mesos__V1__Volume *volume,
                             struct error *err)
{
    const struct container_spec *spec = container->spec;
    const char *id = volume_find_named_id(volume);
    const char *sub_path = volume->source->named_volume->sub_path;
    if (sub_path != NULL &&
        (container_oci_of(spec->info) == NULL || !bundle_path_is_plain(sub_path)))
        return error_set(err, -EINVAL,
                         "A volume's sub-path needs the runtime 'oci', and must be a relative path "
                         "without '..'");
    for (size_t i = 0; i < spec->named_count; i++) {
        if (strcmp(spec->named[i].target, id) != 0)
            continue;
        int code = add_volume(container, volume, CONTAINER_MOUNT_HOST, spec->named[i].source, err);
        if (code == 0) { // container_volumes.c checks the directory
            struct container_mount *mount = &container->mounts[container->mount_count - 1];
            mount->kind = S_IFDIR;
            mount->sub_path = sub_path;
            mount->is_uncopied = volume->source->named_volume->no_copy;
        }
        return code;
    }
    return error_set(err, -EINVAL, "Only a task or an executor can name the volume '%s'", id);
}

static int read_volume(struct container *container, const Mesos__V1__Volume *volume,
                       struct error *err)
{
    const Mesos__V1__Volume__Source *source = volume->source;
    if (volume->image != NULL)
        return 0; // isolators/volume_image.c
    if (volume->host_path != NULL) {
        // In the older `host_path` field, a relative path is in the sandbox.
        return volume->host_path[0] == '/'
                   ? read_host_path(container, volume, volume->host_path, err)
                   : read_sandbox_path(container, volume, true, volume->host_path, err);
    }
    if (source != NULL && source->has_type && source->type == SOURCE(HOST_PATH))
        return read_host_path(container, volume, source->host_path->path, err);
    if (source != NULL && source->has_type && source->type == SOURCE(SANDBOX_PATH)) {
        const Mesos__V1__Volume__Source__SandboxPath *path = source->sandbox_path;
        if (!path->has_type || path->type == SANDBOX_PATH(UNKNOWN))
            return error_set(err, -EINVAL, "Unknown SANDBOX_PATH volume type");
        return read_sandbox_path(container, volume, path->type == SANDBOX_PATH(SELF), path->path,
                                 err);
    }
    if (volume_find_named_id(volume) != NULL)
        return read_named_volume(container, volume, err);
    if (source != NULL && source->has_type && source->type == SOURCE(DOCKER_VOLUME))
        return read_docker_volume(container, volume, err);
    if (source != NULL && source->has_type && source->type == SOURCE(SECRET)) {
        return containerizer_isolates(container->owner, "volume/secret")
                   ? 0 // isolators/volume_secret.c
                   : isolation_lacks(err, "Without the isolator 'volume/secret' volumes of type "
                                          "SECRET are");
    }
    return isolation_lacks(err, "Volumes of type CSI_VOLUME (mount the storage on the machine, and "
                                "use type HOST_PATH) are");
}

// All volumes of a role share one closed parent (parent_acl.h), and whoever may search it could
// reach them all. So a command task gets its own *view* of that parent: an open directory, in which
// only its volumes are mounted. Its links and their paths work, and its user needs no search right.
// So does each task of a pod. Root passes anyway, and a custom executor may get further volumes
// while it runs.
bool container_gives_view(const struct container *container, const struct container_volume *volume)
{
    const struct container_spec *spec = container->spec;
    return spec->is_among_strangers && (spec->is_command_task || spec->is_pod) &&
           spec->user != NULL && strcmp(spec->user, "root") != 0 && geteuid() == 0 &&
           mounts_all(container) && container_volume_is_of_role(volume) && !volume->is_read_only;
}

// Returns the pod's executor, if the container is a task of it that follows links on the host.
// One of another user gets mounts instead.
static const struct container *find_pod(const struct container *container)
{
    AUTO_FREE char *id = container_parent_id(container->id);
    const struct container *parent = id != NULL ? map_get(&container->owner->containers, id) : NULL;
    const struct container_spec *spec = container->spec;
    if (parent == NULL || !parent->spec->is_pod || spec->is_session ||
        container_wants_image(container) != NULL)
        return NULL;
    return spec->user == NULL || text_is_equal(spec->user, parent->spec->user) ? parent : NULL;
}

static int add_view(struct container *container, const char *path, struct error *err)
{
    struct arena *arena = container->spec->arena;
    struct container_mount mount = {
        .from = CONTAINER_MOUNT_HOST,
        .source = arena_printf(arena, "%s/view", container->owner->options.runtime_dir),
        .target = arena_strndup(arena, path, (size_t)(strrchr(path, '/') - path)),
        .kind = S_IFDIR,
        .is_view = true,
    };
    int code = add_mount(container, &mount, err);
    mount.source = mount.target = arena_strdup(arena, path);
    mount.is_view = false;
    return code < 0 ? code : add_mount(container, &mount, err);
}

static int check(struct container *container, struct error *err)
{
    const struct container_spec *spec = container->spec;
    size_t count = spec->info != NULL ? spec->info->n_volumes : 0;
    const struct container *pod = find_pod(container);
    size_t pod_count = pod != NULL ? pod->spec->volume_count : 0;
    container->mounts = arena_calloc(spec->arena, count + 2 * (spec->volume_count + pod_count) + 1,
                                     sizeof(container->mounts[0]));
    int code = 0;
    for (size_t i = 0; code == 0 && i < pod_count; i++)
        if (container_gives_view(pod, &pod->spec->volumes[i]))
            code = add_view(container, pod->spec->volumes[i].source, err);
    for (size_t i = 0; code == 0 && i < count; i++)
        code = read_volume(container, spec->info->volumes[i], err);
    for (size_t i = 0; code == 0 && i < spec->volume_count; i++) {
        const struct container_mount mount = {
            .from = CONTAINER_MOUNT_HOST,
            .source = spec->volumes[i].source,
            .target = spec->volumes[i].target,
            .kind = S_IFDIR,
            .is_read_only = spec->volumes[i].is_read_only,
        };
        if (mount.is_read_only || container_wants_image(container) != NULL ||
            is_entered(container, mount.target))
            code = add_mount(container, &mount, err);
        else if (spec->is_command_task && container_gives_view(container, &spec->volumes[i]))
            code = add_view(container, mount.source, err);
    }
    return code;
}

// ---- sources in the parent's sandbox ----

// If the source is in a persistent volume of the parent's, takes it from that volume's directory.
static void find_parents_volume(struct container *container, struct container_mount *mount)
{
    const struct container_spec *parent = container->parent->spec;
    const char *path = mount->source;
    size_t longest = 0;
    for (size_t i = 0; i < parent->volume_count; i++) {
        const char *rest = volume_path_below(path, parent->volumes[i].target);
        if (rest == NULL || strlen(parent->volumes[i].target) < longest)
            continue;
        longest = strlen(parent->volumes[i].target);
        mount->from = CONTAINER_MOUNT_KEPT;
        mount->is_granted &= !parent->volumes[i].is_read_only;
        // The dot lets the directory itself be a link, as a disk's root may be.
        mount->volume = arena_printf(container->spec->arena, "%s/.", parent->volumes[i].source);
        mount->source = rest;
    }
}

// The parent's sandbox is closed to other users. So a container of another user cannot follow a
// link to its volumes, and needs a right to write to them.
static void arrange_for_other_user(struct container *container)
{
    const char *user = container->spec->user;
    if (container->parent == NULL || user == NULL || container->is_oci || geteuid() != 0)
        return;
    if (strcmp(user, "root") == 0 || text_is_equal(user, container->parent->spec->user))
        return;
    for (size_t i = 0; i < container->mount_count; i++) {
        struct container_mount *mount = &container->mounts[i];
        if (mount->from != CONTAINER_MOUNT_PARENT || mount->is_read_only)
            continue;
        mount->is_granted = strcmp(mount->source, ".") != 0;
        mount->is_link = false;
        container->has_mounts = true;
    }
}

// Creates the source as a directory if it is missing. The container's user may write to a directory
// through a shared group.
static int prepare_source(struct container *container, const struct container_mount *mount,
                          struct error *err)
{
    const char *path = mount->source;
    AUTO_CLOSE int sandbox_fd = -1;
    AUTO_CLOSE int outer_fd = -1;
    AUTO_CLOSE int fd = -1;
    const char *name, *none;
    int code = container_open_sandbox(container->parent, false, &sandbox_fd, err);
    if (code < 0 || strcmp(path, ".") == 0)
        return code;
    code = container_make_way(sandbox_fd, path, false, &outer_fd, &name, err);
    if (code == 0) // from the sandbox again, since the folder of a persistent volume is root's
        code = container_make_way(sandbox_fd, path, true, &fd, &none, err);
    if (code < 0 && outer_fd >= 0 && faccessat(outer_fd, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        return 0; // it is no directory
    if (code < 0 && mount->is_link && faccessat(sandbox_fd, path, F_OK, 0) == 0)
        return 0; // a link may lead through other links
    if (code < 0)
        return error_wrap(err, code, "Failed to create the directory '%s' in the sandbox", path);
    AUTO_FREE char *whole = mem_printf("%s/%s", container->parent->spec->sandbox, path);
    gid_t gid = 0;
    code = volume_gids_join(container, whole, &gid, err);
    return code < 0 || gid == 0 ? code : volume_gids_give(fd, whole, gid, err);
}

static int make_link(struct container *container, int sandbox_fd, const char *source,
                     const char *target, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    const char *name;
    int code = container_make_way(sandbox_fd, target, false, &fd, &name, err);
    if (code < 0)
        return error_wrap(err, code, "Failed to prepare the mount point '%s'", target);
    AUTO_FREE char *whole = mem_printf("%s/%s", container->parent->spec->sandbox, source);
    if (symlinkat(whole, fd, name) < 0)
        return error_errno(err, -errno, "Failed to create the symlink '%s' -> '%s'", target, whole);
    return 0;
}

static int prepare(struct container *container, int sandbox_fd, struct error *err)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < container->mount_count; i++) {
        struct container_mount *mount = &container->mounts[i];
        const char *source = mount->source;
        if (mount->is_view &&
            ((mkdir(source, 0) < 0 && errno != EEXIST) || chmod(source, 0711) < 0))
            return error_errno(err, -errno, "Failed to create '%s'", source);
        if (mount->from != CONTAINER_MOUNT_PARENT)
            continue;
        find_parents_volume(container, mount);
        if (mount->from == CONTAINER_MOUNT_PARENT)
            code = prepare_source(container, mount, err);
        if (code == 0 && mount->is_link)
            code = make_link(container, sandbox_fd, source, mount->target, err);
    }
    return code;
}

// ---- the isolator ----

static int arrange(struct container *container, struct error *)
{
    arrange_for_other_user(container);
    resolver_arrange(container);
    return places_are_known(container) ? 0 : 1;
}

// Docker fills volumes, but no paths of the host.
static bool is_filled(const struct container *container, const struct container_mount *mount)
{
    const struct container_spec *spec = container->spec;
    if (!container->is_oci)
        return false;
    if (mount->from != CONTAINER_MOUNT_HOST)
        return strcmp(mount->source, ".") != 0; // not a whole sandbox
    for (size_t i = 0; i < spec->named_count; i++)
        if (spec->named[i].source == mount->source)
            return true;
    for (size_t i = 0; i < spec->volume_count; i++)
        if (spec->volumes[i].source == mount->source)
            return true;
    return mount->docker != NULL;
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    const struct container *parent = container->parent;
    if (container_joins_mounts(container) && !container->is_oci) {
        int code = container_put_namespace(container, "mnt", ORDER_MOUNT_NAMESPACE, order, err);
        if (code < 0)
            return code;
    }
    resolver_put_mounts(container, order);
    for (size_t i = 0; i < container->extra_gid_count; i++)
        order_put_number(order, ORDER_GROUP, container->extra_gids[i]);
    for (size_t i = 0; i < container->mount_count; i++) {
        const struct container_mount *mount = &container->mounts[i];
        const char *base = "";
        if (mount->is_shared && places_is_of_owner(container, mount))
            return error_set(
                err, -EPERM,
                "With the runtime 'oci', only root's tasks have BIDIRECTIONAL volumes");
        if (mount->is_link && mount->from != CONTAINER_MOUNT_KEPT)
            continue;
        if (mount->from == CONTAINER_MOUNT_KEPT) {
            base = mount->volume;
        } else if (mount->from == CONTAINER_MOUNT_OWN) {
            base = container->spec->sandbox;
        } else if (mount->from == CONTAINER_MOUNT_PARENT) {
            CHECK(parent != NULL);
            base = parent->spec->sandbox;
        }
        if (mount->sub_path != NULL)
            order_put_text(order, ORDER_MOUNT_SUB_PATH, mount->sub_path);
        order_put_mount(order, base, mount->source, container->spec->sandbox, mount->target,
                        (mount->is_read_only ? ORDER_MOUNT_READ_ONLY : 0) |
                            (mount->is_shared ? ORDER_MOUNT_SHARED : 0) |
                            (mount->is_link ? ORDER_MOUNT_LINKED : 0) |
                            (places_is_of_owner(container, mount) ? ORDER_MOUNT_OF_OWNER : 0) |
                            (mount->is_uncopied ? ORDER_MOUNT_UNCOPIED : 0) |
                            (is_filled(container, mount) ? ORDER_MOUNT_FILLED : 0));
        if (mount->is_granted && container->user != NULL)
            order_put_number(order, ORDER_MOUNT_WRITER, container->user->uid);
    }
    return 0;
}

const struct isolator isolator_filesystem_linux = {
    .name = "filesystem/linux",
    .is_given = true,
    .check = check,
    .arrange = arrange,
    .prepare = prepare,
    .enter = enter,
};
