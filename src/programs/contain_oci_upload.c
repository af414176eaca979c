// SPDX-License-Identifier: Apache-2.0
//
// Copies an uploaded directory into a volume, where the container may change it. The volume keeps
// the last upload beside the files. When another upload comes, the files that still equal the last
// one give way to the new ones. A file that the container has written is never touched.
//
// The owner may change the volume meanwhile, so a child with only the rights of the container's
// root does the work, and follows no links. After a crash, the next start repeats it.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/openat2.h>

#include "contain_oci.h"
#include "model/file_bundle.h"

#define FAILURE "Failed to copy the uploaded file"
#define LAST_UPLOAD ".meseta-upload"
#define DRAFT ".meseta-draft"

enum { UPLOAD_SIZE_MAX = 4 << 20 }; // above the size of any secret

// Returns the directory that has `path`, or -1 if a link or a file is in the way.
static int open_parent(int top, const char *path, const char **ret_name)
{
    struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                           .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
    const char *slash = strrchr(path, '/');
    char *parent = slash != NULL ? strndup(path, (size_t)(slash - path)) : strdup(".");
    int fd = (int)syscall(SYS_openat2, top, parent, &how, sizeof(how));
    free(parent);
    *ret_name = slash != NULL ? slash + 1 : path;
    return fd;
}

// Returns the size, or -1 unless it is a regular file of at most `size_max` bytes.
static ssize_t read_file(int directory, const char *name, char *data, size_t size_max)
{
    struct stat file;
    int fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    bool fits = fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && (size_t)file.st_size <= size_max;
    ssize_t size = fits ? read(fd, data, size_max) : -1;
    close(fd);
    return size;
}

static void remove_if_unchanged(int files, const struct bundle_entry *entry)
{
    static char data[UPLOAD_SIZE_MAX];
    const char *name;
    int parent = open_parent(files, entry->path, &name);
    if (parent < 0)
        return;
    if (read_file(parent, name, data, entry->size) == (ssize_t)entry->size &&
        memcmp(data, entry->data, entry->size) == 0 && unlinkat(parent, name, 0) < 0)
        contain_fail(FAILURE, entry->path);
    close(parent);
}

static void give_to_user(int directory, const char *name)
{
    if (fchownat(directory, name, contain_oci.ids.uid, contain_oci.ids.gid, AT_SYMLINK_NOFOLLOW) <
        0)
        contain_fail(FAILURE, name);
}

// A file gets its name only when it is whole.
static void write_draft(int volume, const char *data, size_t size, mode_t mode)
{
    (void)unlinkat(volume, DRAFT, 0);
    int fd = openat(volume, DRAFT, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0 || write(fd, data, size) != (ssize_t)size || fdatasync(fd) < 0)
        contain_fail(FAILURE, DRAFT);
    close(fd);
}

static void add_if_missing(int volume, int files, const struct bundle_entry *entry)
{
    const char *name;
    int parent = open_parent(files, entry->path, &name);
    if (parent < 0)
        return;
    if (entry->kind == BUNDLE_DIRECTORY) {
        if (mkdirat(parent, name, 0755) == 0)
            give_to_user(parent, name);
        else if (errno != EEXIST)
            contain_fail(FAILURE, entry->path);
    } else {
        write_draft(volume, entry->data, entry->size, entry->kind == BUNDLE_PROGRAM ? 0755 : 0644);
        give_to_user(volume, DRAFT);
        if (linkat(volume, DRAFT, parent, name, 0) < 0 && errno != EEXIST)
            contain_fail(FAILURE, entry->path);
    }
    close(parent);
}

static void copy(int tree, const char *sub_path, const struct order_record *upload)
{
    static char last[UPLOAD_SIZE_MAX];
    struct bundle_entry entry;
    int volume = openat(tree, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (volume < 0 || flock(volume, LOCK_EX) < 0)
        contain_fail("Failed to lock the volume of", sub_path);
    ssize_t size = read_file(volume, LAST_UPLOAD, last, sizeof(last));
    if (size == (ssize_t)upload->size && memcmp(last, upload->data, upload->size) == 0)
        return;
    umask(0);
    int files = contain_place(volume, sub_path, true);
    if (size < 0 &&
        fchownat(files, "", contain_oci.ids.uid, contain_oci.ids.gid, AT_EMPTY_PATH) < 0)
        contain_fail(FAILURE, sub_path);
    for (const char *at = last; size > 0 && bundle_next(&at, last + size, &entry);)
        remove_if_unchanged(files, &entry);
    for (const char *at = upload->data; bundle_next(&at, upload->data + upload->size, &entry);)
        add_if_missing(volume, files, &entry);
    write_draft(volume, upload->data, upload->size, 0600);
    if (renameat(volume, DRAFT, volume, LAST_UPLOAD) < 0)
        contain_fail(FAILURE, LAST_UPLOAD);
}

void contain_copy_upload(int tree, const char *sub_path, const struct order_record *upload)
{
    pid_t pid = fork();
    if (pid == 0) {
        contain_oci_enter_users();
        copy(tree, sub_path, upload);
        _exit(0);
    }
    contain_await_child(pid, FAILURE, sub_path);
}
