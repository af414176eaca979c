// SPDX-License-Identifier: Apache-2.0
//
// ContainerInfo.volumes: mounts paths of the host, of the container's sandbox and of its parent's.
// Without --isolation=filesystem/linux, host paths are refused, and a writable path of the parent's
// becomes a link. Read-only persistent volumes are mounted here too.
//
// This file makes the sources and mount points before the process starts; places.c checks host
// paths. The helper (src/programs/contain_mount.c) mounts them in a mount namespace that ends with
// the container. Nested containers and sessions start from that namespace.
//
// Users own their sandboxes, so paths in them are opened without following links. A persistent
// volume is a link too; it is recognized by its name, not by reading the link.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "container/places.h"
#include "container/volume_gids.h"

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
    if (!mount->is_link && geteuid() != 0) {
        return error_set(err, -EPERM, "%s volumes need an agent of root",
                         mount->is_read_only ? "Read-only" : "Mounted");
    }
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

static int add_volume(struct container *container, const Mesos__V1__Volume *volume,
                      enum container_mount_from from, const char *source, struct error *err)
{
    bool is_read_only = volume->mode == MESOS__V1__VOLUME__MODE__RO;
    const struct container_mount mount = {
        .from = from,
        .source = source,
        .target = volume->container_path,
        .is_read_only = is_read_only,
        .is_shared = is_bidirectional(volume),
        .is_link = from == CONTAINER_MOUNT_PARENT && !is_read_only && !mounts_all(container),
    };
    if (from != CONTAINER_MOUNT_HOST && !container_is_inner_path(source)) {
        return error_set(err, -EINVAL, "The source '%s' of a volume leads out of the sandbox",
                         source);
    }
    int code = container_check_target(mount.target, err);
    return code < 0 ? code : add_mount(container, &mount, err);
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
    return strcmp(path, volume->container_path) == 0 && !is_bidirectional(volume) &&
                   volume->mode != MESOS__V1__VOLUME__MODE__RO &&
                   container_wants_image(container) == NULL
               ? 0 // it is visible at that path already
               : add_volume(container, volume, CONTAINER_MOUNT_HOST, path, err);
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

static int check(struct container *container, struct error *err)
{
    const struct container_spec *spec = container->spec;
    size_t count = spec->info != NULL ? spec->info->n_volumes : 0;
    container->mounts =
        arena_calloc(spec->arena, count + spec->volume_count + 1, sizeof(container->mounts[0]));
    int code = 0;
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
        // Inside an image, a link to the host's path would lead nowhere.
        if (spec->volumes[i].is_read_only || container_wants_image(container) != NULL)
            code = add_mount(container, &mount, err);
    }
    return code;
}

// ---- sources and mount points ----

// Returns the source of the parent's persistent volume at `path` in its sandbox, or NULL.
static const char *find_parents_volume(const struct container *container, const char *path)
{
    const struct container *parent = container->parent;
    for (size_t i = 0; parent != NULL && i < parent->spec->volume_count; i++)
        if (strcmp(parent->spec->volumes[i].target, path) == 0)
            return parent->spec->volumes[i].source;
    return NULL;
}

// Finds the source's file type, and creates it as a directory if it is missing.
static int prepare_beneath(int base_fd, struct container_mount *mount, uid_t uid, gid_t gid,
                           struct error *err)
{
    const char *path = mount->source;
    struct stat there;
    if (fstatat(base_fd, path, &there, AT_SYMLINK_NOFOLLOW) < 0) {
        AUTO_CLOSE int fd = -1;
        const char *name;
        int code = container_make_way(base_fd, path, true, &fd, &name, err);
        if (code < 0) {
            return error_wrap(err, code, "Failed to create the directory '%s' in the sandbox",
                              path);
        }
        if (fchown(fd, uid, gid) < 0 || fstat(fd, &there) < 0)
            return error_errno(err, -errno, "Failed to change the owner of '%s'", path);
    }
    mount->kind = there.st_mode & S_IFMT;
    return 0;
}

// Lets the container's user write to a directory of the parent's, through a shared group.
static int share(struct container *container, int parent_fd, const char *path, struct error *err)
{
    AUTO_CLOSE int fd =
        openat(parent_fd, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
    AUTO_FREE char *whole = mem_printf("%s/%s", container->parent->spec->sandbox, path);
    gid_t gid = 0;
    int code = fd < 0 ? 0 : volume_gids_join(container, whole, &gid, err);
    return code < 0 || gid == 0 ? code : volume_gids_give(fd, whole, gid, err);
}

static int prepare_source(struct container *container, int sandbox_fd,
                          struct container_mount *mount, struct error *err)
{
    struct stat there;
    uid_t uid = container->user != NULL ? container->user->uid : geteuid();
    gid_t gid = container->user != NULL ? container->user->gid : getegid();
    if (mount->from == CONTAINER_MOUNT_OWN)
        return prepare_beneath(sandbox_fd, mount, uid, gid, err);
    if (mount->from == CONTAINER_MOUNT_PARENT) {
        const char *volume = find_parents_volume(container, mount->source);
        if (volume == NULL) {
            AUTO_CLOSE int fd = -1;
            int code = container_open_sandbox(container->parent, false, &fd, err);
            if (code < 0)
                return code;
            if (fstat(fd, &there) < 0)
                return error_errno(err, -errno, "Failed to look at the sandbox");
            code = prepare_beneath(fd, mount, there.st_uid, there.st_gid, err);
            return code < 0 ? code : share(container, fd, mount->source, err);
        }
        mount->from = CONTAINER_MOUNT_HOST;
        mount->kind = S_IFDIR;
        mount->source = arena_strdup(container->spec->arena, volume); // the list may change
    }
    return 0;
}

int container_make_point(int sandbox_fd, const char *target, bool is_directory, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    const char *name;
    if (target[0] == '/')
        return 0;
    int code = container_make_way(sandbox_fd, target, is_directory, &fd, &name, err);
    if (code == 0 && !is_directory) {
        AUTO_CLOSE int file =
            openat(fd, name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
        code = file < 0 ? error_errno(err, -errno, "Failed to create '%s'", name) : 0;
    }
    return code < 0 ? error_wrap(err, code, "Failed to create the mount point at '%s'", target) : 0;
}

static int make_link(struct container *container, int sandbox_fd,
                     const struct container_mount *link, struct error *err)
{
    AUTO_CLOSE int parent_fd = -1;
    const char *name;
    int code = container_open_sandbox(container->parent, false, &parent_fd, err);
    if (code < 0)
        return code;
    // Follow links here: the source may be a persistent volume, which the agent has linked.
    if (faccessat(parent_fd, link->source, F_OK, 0) < 0) {
        AUTO_CLOSE int made_fd = -1;
        code = container_make_way(parent_fd, link->source, true, &made_fd, &name, err);
        if (code < 0) {
            return error_wrap(err, code, "Failed to create the directory '%s' in the sandbox",
                              link->source);
        }
    }
    AUTO_CLOSE int fd = -1;
    if ((code = share(container, parent_fd, link->source, err)) < 0)
        return code;
    code = container_make_way(sandbox_fd, link->target, false, &fd, &name, err);
    if (code < 0)
        return error_wrap(err, code, "Failed to prepare the mount point '%s'", link->target);
    AUTO_FREE char *target = mem_printf("%s/%s", container->parent->spec->sandbox, link->source);
    if (symlinkat(target, fd, name) < 0) {
        return error_errno(err, -errno, "Failed to create the symlink '%s' -> '%s'", link->target,
                           target);
    }
    return 0;
}

static int prepare(struct container *container, int sandbox_fd, struct error *err)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < container->mount_count; i++) {
        struct container_mount *mount = &container->mounts[i];
        if (mount->is_link) {
            code = make_link(container, sandbox_fd, mount, err);
            continue;
        }
        code = prepare_source(container, sandbox_fd, mount, err);
        if (code == 0)
            code = container_make_point(sandbox_fd, mount->target, mount->kind == S_IFDIR, err);
    }
    return code;
}

static int arrange(struct container *container, struct error *err)
{
    (void)err;
    return places_are_known(container) ? 0 : 1;
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    const struct container *parent = container->parent;
    if (container_joins_mounts(container)) {
        int code = container_put_namespace(container, "mnt", ORDER_MOUNT_NAMESPACE, order, err);
        if (code < 0)
            return code;
    }
    for (size_t i = 0; i < container->extra_gid_count; i++)
        order_put_number(order, ORDER_GROUP, container->extra_gids[i]);
    for (size_t i = 0; i < container->mount_count; i++) {
        const struct container_mount *mount = &container->mounts[i];
        const char *base = "";
        if (mount->is_link)
            continue;
        if (mount->from == CONTAINER_MOUNT_OWN) {
            base = container->spec->sandbox;
        } else if (mount->from == CONTAINER_MOUNT_PARENT) {
            CHECK(parent != NULL);
            base = parent->spec->sandbox;
        }
        order_put_mount(order, base, mount->source, container->spec->sandbox, mount->target,
                        (mount->is_read_only ? ORDER_MOUNT_READ_ONLY : 0) |
                            (mount->is_shared ? ORDER_MOUNT_SHARED : 0));
    }
    return 0;
}

const struct isolator isolator_filesystem_linux = {
    .name = "filesystem/linux",
    .is_given = true,
    .needs = ISOLATOR_NEEDS_ROOT,
    .check = check,
    .arrange = arrange,
    .prepare = prepare,
    .enter = enter,
};
