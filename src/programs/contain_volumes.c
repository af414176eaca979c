// SPDX-License-Identifier: Apache-2.0
//
// The order of a container's mounts. Volumes of all kinds are in one list, with the sandbox and the
// files of /etc. The list is sorted by depth, so a volume is mounted before those inside it. Of two
// at the same path the later one is seen.
//
//   1. Each source is copied as the order names it, while no volume can hide it.
//   2. The volumes in the sandbox are mounted there.
//   3. Sources in the sandbox are copied. So they show the volumes of step 2.
//   4. The caller enters the root, and mounts /proc, /sys and /dev.
//   5. All other volumes are mounted.
//
// Root opens and creates the paths of steps 2 and 3. So a host's path that the task's owner has
// opened waits for step 5, whose paths are resolved with her rights.

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "contain_oci.h"

struct volume {
    struct contain_mount mount;
    int tree;          // -1: not copied yet, or mounted
    struct stat shown; // of the tree's root
    size_t number;     // in the order
    bool is_special;   // the sandbox, or a file of /etc
    const char *path;  // absolute, as the container sees it
    size_t depth;
    const struct volume *outer; // the nearest volume at or above `path`; or NULL
    bool is_early;              // mounted in step 2
    bool is_replaced;           // by a later one at the same path
    struct order_record upload; // ORDER_UPLOAD; `data` is NULL without one
};

static struct {
    struct volume *all;
    size_t count;
    const char *sandbox; // on the host
    bool has_image;
} list;

// ---- the list ----

// A bundle may get mount points, and a sub-path may have to be created. Both happen in step 5.
static bool is_completed_late(const struct contain_mount *mount)
{
    return S_ISDIR(mount->mode) || mount->sub_path != NULL;
}

static void take_tree(struct volume *volume, int tree)
{
    const struct contain_mount *mount = &volume->mount;
    if (tree < 0 && mount->is_shared) {
        tree = contain_copy_outer_mounts(mount->source);
    } else if (tree < 0) {
        int source = contain_open_source(mount);
        tree = contain_copy_mounts(source, mount->source);
        close(source);
    }
    if (mount->is_filled)
        contain_claim_volume(tree);
    if (mount->is_read_only && !is_completed_late(mount))
        contain_make_read_only(tree, mount->target);
    if (fstat(tree, &volume->shown) < 0)
        contain_fail("Failed to look at the volume", mount->target);
    volume->tree = tree;
}

static struct volume *add(const struct contain_mount *mount, bool is_special)
{
    struct volume *all = realloc(list.all, (list.count + 1) * sizeof(*all));
    if (all == NULL)
        contain_fail("Failed to note the volume", mount->target);
    list.all = all;
    all[list.count] = (struct volume){
        .mount = *mount, .tree = -1, .number = list.count, .is_special = is_special};
    return &all[list.count++];
}

void contain_add_volume(const struct contain_mount *mount, int tree)
{
    struct volume *volume = add(mount, false);
    if (tree >= 0 || strcmp(mount->base, mount->sandbox) != 0)
        take_tree(volume, tree);
}

void contain_add_upload(const char *target, const struct order_record *upload)
{
    for (struct volume *volume = list.all; volume < list.all + list.count; volume++) {
        if (volume->mount.sub_path != NULL && strcmp(volume->mount.target, target) == 0) {
            volume->upload = *upload;
            return;
        }
    }
    errno = 0;
    contain_refuse("The copied secret at", target, " needs a volume with a sub-path there");
}

void contain_add_name(const char *target, int tree)
{
    take_tree(add(&(struct contain_mount){.target = target}, true), tree);
}

// Returns the rest of `path` below `outer`: "" if they are equal, NULL if it is not below.
static const char *below(const char *path, const char *outer)
{
    size_t size = strlen(outer);
    if (strncmp(path, outer, size) != 0 || (path[size] != '\0' && path[size] != '/'))
        return NULL;
    return path + size + (path[size] == '/');
}

bool contain_has_volume_at(const char *path)
{
    for (const struct volume *volume = list.all; volume < list.all + list.count; volume++)
        if (below(volume->path, path) != NULL || below(path, volume->path) != NULL)
            return true;
    return false;
}

static int compare(const void *one, const void *other)
{
    const struct volume *a = one, *b = other;
    if (a->depth != b->depth)
        return a->depth < b->depth ? -1 : 1;
    if (a->is_special != b->is_special)
        return a->is_special ? -1 : 1;
    return a->number < b->number ? -1 : 1;
}

static void sort(const char *inside)
{
    for (struct volume *volume = list.all; volume < list.all + list.count; volume++) {
        const char *target = volume->mount.target;
        char *path = NULL;
        if (target[0] != '/' && asprintf(&path, "%s/%s", inside, target) < 0)
            contain_fail("Failed to note the volume", target);
        volume->path = path != NULL ? path : target;
        for (const char *at = volume->path; *at != '\0'; at++)
            volume->depth += *at == '/';
    }
    qsort(list.all, list.count, sizeof(list.all[0]), compare);
    for (struct volume *volume = list.all; volume < list.all + list.count; volume++) {
        for (struct volume *outer = list.all; outer < volume; outer++) {
            const char *rest = below(volume->path, outer->path);
            volume->outer = rest != NULL ? outer : volume->outer;
            outer->is_replaced |= rest != NULL && rest[0] == '\0';
        }
    }
}

// ---- mounting ----

static void attach(struct volume *volume, int point)
{
    if (point < 0)
        contain_fail("Failed to create the mount point", volume->mount.target);
    contain_put_mounts(volume->tree, point, volume->mount.target);
    volume->tree = -1;
    close(point);
}

void contain_fill_sandbox(const char *sandbox, const char *inside)
{
    list.sandbox = sandbox;
    list.has_image = inside != NULL;
    if (list.has_image)
        add(&(struct contain_mount){.base = sandbox, .source = ".", .target = inside}, true);
    if (list.count == 0)
        return;
    const char *seen = list.has_image ? inside : sandbox;
    bool has_shared = false;
    sort(seen);
    for (struct volume *volume = list.all; volume < list.all + list.count; volume++) {
        const struct volume *outer = volume->outer;
        const char *rest = seen != NULL ? below(volume->path, seen) : NULL;
        // A volume inside one of step 5 has to wait for that.
        volume->is_early = rest != NULL && rest[0] != '\0' && volume->tree >= 0 &&
                           !volume->mount.is_of_owner && !is_completed_late(&volume->mount) &&
                           strstr(volume->path, "/../") == NULL &&
                           (outer == NULL || outer->is_early || outer->is_special);
        if (volume->is_early)
            attach(volume, contain_place_beneath(sandbox, rest, S_ISDIR(volume->shown.st_mode)));
        has_shared |= volume->is_early && volume->mount.is_shared;
    }
    for (struct volume *volume = list.all; volume < list.all + list.count; volume++)
        if (!volume->is_early && volume->tree < 0)
            take_tree(volume, -1);
    // Leaving the host's root unmounts all of step 2 there, which must not reach the host.
    if (has_shared && list.has_image && mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) < 0)
        contain_fail("Failed to keep mounts to the container", NULL);
}

// In the host's file system a mount point is created only in the sandbox or in another volume.
static void attach_on_host(struct volume *volume)
{
    const char *target = volume->mount.target;
    const struct volume *outer = volume->outer;
    bool is_directory = S_ISDIR(volume->shown.st_mode);
    if (target[0] != '/') {
        attach(volume, contain_place_beneath(list.sandbox, target, is_directory));
        return;
    }
    int point = open(target, O_PATH | O_CLOEXEC);
    char base[PATH_MAX];
    if (point >= 0) {
        attach(volume, point);
    } else if (volume->is_special) {
        close(volume->tree); // the host has no such file in /etc
    } else if (outer != NULL) {
        snprintf(base, sizeof(base), "%s/.", outer->path); // that path may be a link
        attach(volume, contain_place_beneath(base, below(target, outer->path), is_directory));
    } else {
        contain_refuse("Mount point", target,
                       " is an absolute path. It must exist if the container shares the host "
                       "filesystem. Create it on the node, or use a relative path or an image");
    }
}

// Links can give two paths an order that their depths do not show.
static void check_seen(const struct volume *volume)
{
    struct stat there;
    if (volume->is_special || volume->is_replaced ||
        (stat(volume->path, &there) == 0 && there.st_dev == volume->shown.st_dev &&
         there.st_ino == volume->shown.st_ino))
        return;
    errno = 0;
    contain_refuse("The volume at", volume->mount.target,
                   " is hidden by another volume. Name both by paths without links");
}

// All sub-paths are taken before any volume is mounted in the root.
static void narrow(struct volume *volume)
{
    if (volume->upload.data != NULL) {
        contain_copy_upload(volume->tree, volume->mount.sub_path, &volume->upload);
        volume->mount.is_filled = false;
    }
    int part = contain_narrow_tree(volume->tree, volume->mount.sub_path);
    volume->mount.sub_path = NULL;
    take_tree(volume, part);
}

void contain_show_volumes(void)
{
    if (list.count == 0)
        return;
    int root = list.has_image ? open("/", O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    bool has_volumes = false; // then a path may lead through the host's directories
    for (size_t i = 0; i < list.count; i++)
        has_volumes |= !list.all[i].is_special;
    for (size_t i = 0; i < list.count; i++)
        if (list.all[i].mount.sub_path != NULL)
            narrow(&list.all[i]);
    for (struct volume *volume = list.all; volume < list.all + list.count; volume++) {
        bool is_directory = S_ISDIR(volume->shown.st_mode);
        if (volume->is_early)
            continue;
        if (volume->mount.is_filled && !volume->mount.is_uncopied && !volume->mount.is_read_only)
            contain_fill_volume(root, volume->path, volume->tree);
        if (contain_oci.is_on && has_volumes)
            attach(volume, contain_oci_place(root, volume->path, is_directory));
        else if (list.has_image)
            attach(volume, contain_place(root, volume->path, is_directory));
        else
            attach_on_host(volume);
    }
    for (size_t i = 0; i < list.count; i++)
        check_seen(&list.all[i]);
    for (const struct volume *volume = list.all; volume < list.all + list.count; volume++)
        if (S_ISDIR(volume->mount.mode) && volume->mount.is_read_only && !volume->is_replaced)
            contain_protect_mount(volume->path);
    if (root >= 0)
        close(root);
}
