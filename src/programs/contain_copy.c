// SPDX-License-Identifier: Apache-2.0
//
// Copies an image's layers over each other, where overlayfs does not work. Each layer removes what
// it hides and adds its own files, with their owners, modes, times, attributes and hard links.
// Whiteouts are in the format of overlayfs, or in that of archives
// (src/io/container/image/layer.h).

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/directory.h"
#include "contain_oci.h"
#include "container/image_attributes.h"

#define WHITEOUT ".wh."
#define WHITEOUT_ALL ".wh..wh..opq"

enum { ATTRIBUTE_SIZE_MAX = 64 * 1024, PIECE_SIZE = 64 * 1024 };

// A hard-linked file that has been copied under one of its names.
struct link {
    struct link *next;
    ino_t inode;
    char path[]; // in the copy
};

struct copy {
    int root;                // of the copy
    struct link *links[256]; // of this layer, by inode
    char path[PATH_MAX];     // the current entry, relative to the copy
    size_t path_size;
};

static void copy_directory(struct copy *copy, int from, int to);

// ---- removing hidden files ----

DIR *contain_open_list(int fd)
{
    int own = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = own >= 0 ? fdopendir(own) : NULL;
    if (dir == NULL)
        contain_fail("Failed to read a directory of the image", NULL);
    return dir;
}

struct dirent *contain_read_list(DIR *dir)
{
    struct dirent *entry;
    do
        entry = readdir(dir);
    while (entry != NULL && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    return entry;
}

static void clear_directory(int fd);

void contain_remove_tree(int fd, const char *name)
{
    if (unlinkat(fd, name, 0) == 0 || errno == ENOENT)
        return;
    int inner = openat(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (inner < 0)
        contain_fail("Failed to remove", name);
    clear_directory(inner);
    close(inner);
    if (unlinkat(fd, name, AT_REMOVEDIR) < 0)
        contain_fail("Failed to remove", name);
}

static void clear_directory(int fd)
{
    AUTO_DIR DIR *dir = contain_open_list(fd);
    for (struct dirent *entry; (entry = contain_read_list(dir)) != NULL;)
        contain_remove_tree(fd, entry->d_name);
}

// ".wh.." and ".wh..." would name the directory itself and its parent.
static bool is_whiteout_file(const char *name)
{
    return strncmp(name, WHITEOUT, strlen(WHITEOUT)) == 0 && strcmp(name, WHITEOUT ".") != 0 &&
           strcmp(name, WHITEOUT "..") != 0;
}

// Removes from `to` what the layer's directory `from` hides.
static void take_hidden(int from, int to)
{
    char value;
    if (fgetxattr(from, IMAGE_ATTRIBUTE_OPAQUE, &value, 1) == 1 && value == 'y')
        clear_directory(to);
    else if (faccessat(from, WHITEOUT_ALL, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        clear_directory(to);
    AUTO_DIR DIR *dir = contain_open_list(from);
    for (struct dirent *entry; (entry = contain_read_list(dir)) != NULL;) {
        struct stat there;
        if (is_whiteout_file(entry->d_name))
            contain_remove_tree(to, entry->d_name + strlen(WHITEOUT));
        else if (entry->d_type == DT_CHR &&
                 fstatat(from, entry->d_name, &there, AT_SYMLINK_NOFOLLOW) == 0 &&
                 there.st_rdev == 0)
            contain_remove_tree(to, entry->d_name);
    }
}

// ---- copying files ----

static void copy_attributes(int from, int to, const char *name)
{
    char names[ATTRIBUTE_SIZE_MAX], value[ATTRIBUTE_SIZE_MAX];
    const char *prefix = IMAGE_ATTRIBUTE_PREFIX;
    ssize_t size = flistxattr(from, names, sizeof(names));
    for (char *at = names; size > 0 && at < names + size; at += strlen(at) + 1) {
        ssize_t value_size = fgetxattr(from, at, value, sizeof(value));
        if (strncmp(at, prefix, strlen(prefix)) != 0 && value_size >= 0 &&
            fsetxattr(to, at, value, (size_t)value_size, 0) < 0 && errno != EOPNOTSUPP &&
            !(contain_oci.is_on && !contain_oci.is_outside)) // only the host's root sets some
            contain_fail("Failed to set an attribute of", name);
    }
}

// Sets the owner first, because chown clears setuid bits and capabilities.
static void copy_status(int from, int to, const struct stat *status, const char *name)
{
    const struct timespec times[] = {status->st_atim, status->st_mtim};
    if (fchown(to, contain_host_uid(status->st_uid), contain_host_gid(status->st_gid)) < 0 ||
        fchmod(to, status->st_mode & 07777) < 0)
        contain_fail("Failed to change the owner of", name);
    copy_attributes(from, to, name);
    if (futimens(to, times) < 0)
        contain_fail("Failed to set the time of", name);
}

static void copy_data(int from, int to, const char *name)
{
    static char block[PIECE_SIZE];
    if (ioctl(to, FICLONE, from) == 0) // a reflink, if the file system can
        return;
    ssize_t size;
    while ((size = copy_file_range(from, NULL, to, NULL, SSIZE_MAX & ~4095, 0)) > 0) {
    }
    if (size == 0)
        return;
    while ((size = read(from, block, sizeof(block))) > 0)
        if (write(to, block, (size_t)size) != size)
            contain_fail("Failed to write", name);
    if (size < 0)
        contain_fail("Failed to read", name);
}

// Links to an earlier copy of this inode. If there is none, remembers this name and returns false.
static bool make_link(struct copy *copy, const struct stat *status, int to, const char *name)
{
    struct link **bucket = &copy->links[status->st_ino % 256];
    for (const struct link *link = *bucket; link != NULL; link = link->next) {
        if (link->inode != status->st_ino)
            continue;
        if (linkat(copy->root, link->path, to, name, 0) < 0)
            contain_fail("Failed to link", name);
        return true;
    }
    struct link *link = malloc(sizeof(*link) + copy->path_size + 1);
    if (link == NULL)
        contain_fail("Failed to copy", name);
    link->next = *bucket;
    link->inode = status->st_ino;
    memcpy(link->path, copy->path, copy->path_size + 1);
    *bucket = link;
    return false;
}

static void copy_file(struct copy *copy, int from, int to, const char *name,
                      const struct stat *status)
{
    if (status->st_nlink > 1 && make_link(copy, status, to, name))
        return;
    int source = openat(from, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    int target = openat(to, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (source < 0 || target < 0)
        contain_fail("Failed to copy", name);
    copy_data(source, target, name);
    copy_status(source, target, status, name);
    close(source);
    close(target);
}

static void copy_link(int from, int to, const char *name, const struct stat *status)
{
    char text[PATH_MAX];
    ssize_t size = readlinkat(from, name, text, sizeof(text) - 1);
    text[size > 0 ? size : 0] = '\0';
    if (size < 0 || symlinkat(text, to, name) < 0 ||
        fchownat(to, name, contain_host_uid(status->st_uid), contain_host_gid(status->st_gid),
                 AT_SYMLINK_NOFOLLOW) < 0)
        contain_fail("Failed to copy the link", name);
}

static void copy_inner(struct copy *copy, int from, int to, const char *name,
                       const struct stat *status)
{
    int source = openat(from, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (mkdirat(to, name, 0700) < 0 && errno != EEXIST)
        contain_fail("Failed to create the directory", name);
    int target = openat(to, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (source < 0 || target < 0)
        contain_fail("Failed to copy the directory", name);
    copy_directory(copy, source, target);
    copy_status(source, target, status, name);
    close(source);
    close(target);
}

static void copy_entry(struct copy *copy, int from, int to, const char *name)
{
    struct stat status, there;
    if (fstatat(from, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
        contain_fail("Failed to look at", name);
    if (S_ISCHR(status.st_mode) || S_ISBLK(status.st_mode))
        return; // a whiteout
    bool is_there = fstatat(to, name, &there, AT_SYMLINK_NOFOLLOW) == 0;
    if (is_there && !(S_ISDIR(there.st_mode) && S_ISDIR(status.st_mode)))
        contain_remove_tree(to, name);
    if (S_ISDIR(status.st_mode))
        copy_inner(copy, from, to, name, &status);
    else if (S_ISREG(status.st_mode))
        copy_file(copy, from, to, name, &status);
    else if (S_ISLNK(status.st_mode))
        copy_link(from, to, name, &status);
    else if (mknodat(to, name, status.st_mode, 0) < 0 ||
             fchownat(to, name, contain_host_uid(status.st_uid), contain_host_gid(status.st_gid),
                      0) < 0)
        contain_fail("Failed to copy", name);
}

static void copy_directory(struct copy *copy, int from, int to)
{
    size_t size = copy->path_size;
    take_hidden(from, to);
    DIR *dir = contain_open_list(from);
    for (struct dirent *entry; (entry = contain_read_list(dir)) != NULL;) {
        if (strncmp(entry->d_name, WHITEOUT, strlen(WHITEOUT)) == 0)
            continue;
        int more = snprintf(copy->path + size, sizeof(copy->path) - size, "%s%s",
                            size > 0 ? "/" : "", entry->d_name);
        copy->path_size = size + (size_t)more;
        if (copy->path_size >= sizeof(copy->path)) {
            errno = ENAMETOOLONG;
            contain_fail("Failed to copy", entry->d_name);
        }
        copy_entry(copy, from, to, entry->d_name);
    }
    closedir(dir);
    copy->path_size = size;
    copy->path[size] = '\0';
}

static void forget_links(struct copy *copy)
{
    for (size_t i = 0; i < sizeof(copy->links) / sizeof(copy->links[0]); i++) {
        while (copy->links[i] != NULL) {
            struct link *next = copy->links[i]->next;
            free(copy->links[i]);
            copy->links[i] = next;
        }
    }
}

void contain_copy_tree(int from, int to)
{
    struct copy copy = {.root = to};
    copy_directory(&copy, from, to);
    forget_links(&copy);
}

static void copy_layer(struct copy *copy, int store, const char *name)
{
    struct stat status;
    int layer = openat(store, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (layer < 0 || fstat(layer, &status) < 0)
        contain_fail("Failed to open the layer", name);
    copy_directory(copy, layer, copy->root);
    copy_status(layer, copy->root, &status, name);
    forget_links(copy);
    close(layer);
}

void contain_copy_layers(const struct contain_root *root, const char *target)
{
    static struct copy copy;
    int store = open(root->store, O_PATH | O_DIRECTORY | O_CLOEXEC);
    copy = (struct copy){.root = open(target, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (store < 0 || copy.root < 0)
        contain_fail("Failed to open", target);
    // Copy the lowest layer first; it is the last in the list.
    for (size_t end = strlen(root->layers); end > 0;) {
        char name[NAME_MAX + 1];
        size_t start = end;
        while (start > 0 && root->layers[start - 1] != ':')
            start--;
        snprintf(name, sizeof(name), "%.*s", (int)(end - start), root->layers + start);
        copy_layer(&copy, store, name);
        end = start > 0 ? start - 1 : 0;
    }
    // pivot_root needs a mount point.
    contain_bind_place(copy.root, copy.root, false, target);
    close(copy.root);
    close(store);
}
