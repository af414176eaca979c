// SPDX-License-Identifier: Apache-2.0

#include "container/image/layer.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <locale.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/fetch_steps.h"
#include "container/image_attributes.h"
#include "container/user_namespace.h"

#define WHITEOUT ".wh."
#define WHITEOUT_ALL ".wh..wh..opq"

// ---- in the child: whiteouts ----

// The state of the layer that this process unpacks.
static struct {
    bool keeps_whiteout_files; // the file system cannot hold whiteouts of overlayfs
    bool has_hidden;           // a whiteout has been made
    bool has_implied;
} layer;

static int mark_opaque(const char *directory, struct error *err)
{
    if (setxattr(directory, IMAGE_ATTRIBUTE_OPAQUE, "y", 1, 0) == 0)
        return 0;
    return error_errno(err, -errno, "Failed to mark the directory '%s'", directory);
}

// Makes a whiteout for `path`. The same layer may also bring a new file of that name, before or
// after the whiteout. The new file then stays; a new directory is marked opaque.
static int hide(const char *path, struct error *err)
{
    struct stat there;
    layer.has_hidden = true;
    if (mknod(path, S_IFCHR, makedev(0, 0)) == 0)
        return 0;
    if (errno != EEXIST || lstat(path, &there) < 0)
        return error_errno(err, -errno, "Failed to hide '%s'", path);
    (void)lremovexattr(path,
                       IMAGE_ATTRIBUTE_IMPLIED); // the old directory's attributes are gone with it
    return S_ISDIR(there.st_mode) ? mark_opaque(path, err) : 0;
}

// Replaces a whiteout of this layer at `path` with an opaque directory.
static int uncover(const char *path, struct error *err)
{
    struct stat there;
    if (lstat(path, &there) < 0 || !S_ISCHR(there.st_mode))
        return 0;
    if (unlink(path) < 0 || mkdir(path, 0755) < 0)
        return error_errno(err, -errno, "Failed to create the directory '%s'", path);
    return mark_opaque(path, err);
}

// Does that for the directory `path` and each of its parents.
static int uncover_way(const char *path, struct error *err)
{
    AUTO_FREE char *way = mem_strdup(path);
    int r = 0;
    for (char *end = way; r == 0 && *end != '\0';) {
        end += strspn(end, "/");
        end += strcspn(end, "/");
        char rest = *end;
        *end = '\0';
        r = uncover(way, err);
        *end = rest;
    }
    return r;
}

static int make_parents(const char *path, struct error *err)
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL)
        return 0;
    AUTO_FREE char *parents = mem_strndup(path, (size_t)(slash - path));
    int r = layer.has_hidden ? uncover_way(parents, err) : 0;
    if (r < 0 || parents[0] == '\0' || access(parents, F_OK) == 0)
        return r;
    // A failure shows when the entry itself is written.
    for (char *end = parents; end != NULL;) {
        if ((end = strchr(end + 1, '/')) != NULL)
            *end = '\0';
        if (mkdir(parents, 0755) == 0 && setxattr(parents, IMAGE_ATTRIBUTE_IMPLIED, "y", 1, 0) == 0)
            layer.has_implied = true;
        if (end != NULL)
            *end = '/';
    }
    return 0;
}

// Handles a whiteout entry. Returns 1 if the entry is not one.
static int take_whiteout(const char *path, struct error *err)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    bool is_whole = strcmp(name, WHITEOUT_ALL) == 0;
    if (!is_whole &&
        (text_starts_with(path, WHITEOUT WHITEOUT) || strstr(path, "/" WHITEOUT WHITEOUT) != NULL))
        return 0; // skip the metadata of older storage drivers
    if (!text_starts_with(name, WHITEOUT))
        return 1;
    const char *target = name + strlen(WHITEOUT);
    if (target[0] == '\0' || strcmp(target, ".") == 0 || strcmp(target, "..") == 0)
        return 0; // it names no file
    int code = make_parents(path, err);
    if (code < 0)
        return code;
    if (layer.keeps_whiteout_files) {
        AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        return fd < 0 ? error_errno(err, -errno, "Failed to create '%s'", path) : 0;
    }
    AUTO_FREE char *directory =
        slash == NULL ? mem_strdup(".") : mem_strndup(path, (size_t)(slash - path));
    if (is_whole)
        return mark_opaque(directory[0] == '\0' ? "/" : directory, err);
    AUTO_FREE char *hidden = mem_printf("%s/%s", directory, target);
    return hide(hidden, err);
}

// ---- in the child: unpacking ----

// Overlayfs believes "trusted." attributes, so an archive may not set them.
static void drop_trusted_attributes(struct archive_entry *entry)
{
    struct archive_entry *copy = archive_entry_clone(entry);
    const char *name;
    const void *value;
    size_t size;
    archive_entry_xattr_clear(entry);
    archive_entry_xattr_reset(copy);
    while (archive_entry_xattr_next(copy, &name, &value, &size) == ARCHIVE_OK)
        if (!text_starts_with(name, "trusted."))
            archive_entry_xattr_add_entry(entry, name, value, size);
    archive_entry_free(copy);
}

// Without root every file belongs to the user. She must be able to read, count and remove them all,
// and no program may run with her rights for another user.
static void fit_mode(struct archive_entry *entry)
{
    mode_t mode = archive_entry_perm(entry);
    if (archive_entry_filetype(entry) == AE_IFDIR)
        archive_entry_set_perm(entry, mode | S_IRWXU);
    else
        archive_entry_set_perm(entry, (mode | S_IRUSR) & ~(mode_t)(S_ISUID | S_ISGID));
}

static int check_entry(struct archive_entry *entry, struct error *err)
{
    if (archive_entry_pathname(entry) == NULL)
        return error_set(err, -EINVAL, "It has a file whose name cannot be read");
    AUTO_FREE char *path = mem_strdup(archive_entry_pathname(entry));
    for (size_t size = strlen(path); size > 1 && path[size - 1] == '/';)
        path[--size] = '\0';
    int r = take_whiteout(path, err);
    if (r <= 0)
        return r;
    // An image may not bring device files: a container gets only the devices that it may use.
    mode_t type = archive_entry_filetype(entry);
    if (type == AE_IFCHR || type == AE_IFBLK)
        return 0;
    if (archive_entry_xattr_count(entry) > 0)
        drop_trusted_attributes(entry);
    if (user_namespace_is_needed())
        fit_mode(entry);
    r = make_parents(path, err);
    if (r == 0 && type == AE_IFDIR && layer.has_hidden)
        r = uncover(path, err);
    if (type == AE_IFDIR && layer.has_implied)
        (void)lremovexattr(path, IMAGE_ATTRIBUTE_IMPLIED); // its entry comes after its contents
    return r < 0 ? r : 1;
}

static int unpack_within(int fd, const char *directory, struct error *err)
{
    // libarchive converts names to the locale's encoding and drops those that do not fit.
    if (setlocale(LC_CTYPE, "C.UTF-8") == NULL)
        setlocale(LC_CTYPE, "en_US.UTF-8");
    if (user_namespace_is_needed() && user_namespace_enter() < 0)
        return error_errno(err, -errno, USER_NAMESPACE_REFUSED);
    if (chroot(directory) < 0 || chdir("/") < 0)
        return error_errno(err, -errno, "Failed to go into '%s'", directory);
    umask(022); // for directories that have no entry in the archive
    struct statfs fs;
    layer.keeps_whiteout_files = (statfs("/", &fs) == 0 && fs.f_type == OVERLAYFS_SUPER_MAGIC) ||
                                 image_attributes_are_missing("/");
    struct archive *reader = archive_read_new();
    archive_read_support_format_tar(reader);
    archive_read_support_filter_gzip(reader);
    archive_read_support_filter_zstd(reader);
    int flags = ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_UNLINK;
    if (!user_namespace_is_needed())
        flags |= ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_ACL | ARCHIVE_EXTRACT_XATTR;
    int r = fetch_unpack(reader, fd, flags, "unpack", check_entry, err);
    if (layer.has_implied)
        (void)setxattr("/", IMAGE_ATTRIBUTE_IMPLIED, "y", 1, 0);
    return r;
}

// ---- in the parent ----

int layer_begin(int fd, const char *directory, pid_t *ret_pid, int *ret_reply_fd, struct error *err)
{
    AUTO_CLOSE int archive_fd = fd;
    int reply[2];
    if (pipe2(reply, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    pid_t pid = fork();
    if (pid == 0) {
        struct error why = {0};
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        int code = unpack_within(archive_fd, directory, &why);
        if (code < 0 && write(reply[1], why.text, strlen(why.text)) < 0)
            _exit(2);
        _exit(code < 0 ? 1 : 0);
    }
    int code = errno;
    close(reply[1]);
    if (pid < 0) {
        close(reply[0]);
        return error_errno(err, -code, "Failed to start a process");
    }
    *ret_pid = pid;
    *ret_reply_fd = reply[0];
    return 0;
}

int layer_wait(pid_t pid, int reply_fd, struct error *err)
{
    AUTO_CLOSE int fd = reply_fd;
    char text[ERROR_TEXT_SIZE];
    size_t size = 0;
    for (ssize_t n; (n = read(fd, text + size, sizeof(text) - 1 - size)) > 0;)
        size += (size_t)n;
    text[size] = '\0';
    int status;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return 0;
    return error_set(err, -EIO, "%s", size > 0 ? text : "The process that unpacked it has ended");
}

// ---- unpacked layers ----

bool layer_is_implied(const char *directory)
{
    return lgetxattr(directory, IMAGE_ATTRIBUTE_IMPLIED, NULL, 0) > 0;
}

bool layer_has_whiteout_file(const char *directory, const char *name)
{
    AUTO_FREE char *path = mem_printf("%s/" WHITEOUT "%s", directory, name);
    struct stat there;
    return lstat(path, &there) == 0;
}

bool layer_is_opaque(const char *directory)
{
    return lgetxattr(directory, IMAGE_ATTRIBUTE_OPAQUE, NULL, 0) > 0 ||
           layer_has_whiteout_file(directory, WHITEOUT ".opq");
}
