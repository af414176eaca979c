// SPDX-License-Identifier: Apache-2.0
//
// libarchive parses the archive and creates the files. It verifies no CRC of gzip, and takes an
// archive that was cut between two entries for whole. So zlib reads the input, and the end is
// checked here.

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/check.h"
#include "base/compression.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/archive/volume_archive.h"
#include "container/oci/ranges.h"
#include "container/volume_record.h"

enum {
    BLOCK_SIZE = 256 * 1024,
    RECORD_SIZE = 512,
    ENTRY_COST = 128, // bytes, so that a volume's size limits its empty files too
    PADDING_SIZE_MAX = 64 << 20,
};

#define WAY_OUT "Make the archive with `tar -C DIRECTORY -cf FILE .`"

struct unpacking {
    const struct volume_unpack_options *options;
    struct archive *reader, *writer;
    gzFile in;
    char *block;              // the last one that was read
    size_t block_size;        // of its content
    int64_t position;         // of its end
    uint64_t size;            // of the files so far
    int input_result;         // if negative, `err` has the cause
    struct timespec top_time; // of the entry "."
    struct error *err;
};

// ---- the input ----

static int check_format(const char *data, size_t size, struct error *err)
{
    const char *program = compression_of_data(data, size);
    if (size == 0)
        return error_set(err, -EBADMSG, "The archive is empty. " WAY_OUT);
    if (program == NULL)
        return 0;
    if (strcmp(program, "zip") == 0)
        return error_set(err, -EBADMSG, "The archive is a zip file. Unpack it. " WAY_OUT);
    if (strcmp(program, "gzip") == 0)
        return error_set(err, -EBADMSG,
                         "The archive is compressed twice. Pipe it through `gzip -dc`");
    return error_set(err, -EBADMSG, "The archive is compressed with %s. Pipe it through `%s -dc`",
                     program, program);
}

static int read_block(struct unpacking *u)
{
    int size = gzread(u->in, u->block, BLOCK_SIZE), code;
    (void)gzerror(u->in, &code);
    if (size < 0 || code != Z_OK) {
        return error_set(u->err, -EBADMSG, "The archive is %s",
                         code == Z_BUF_ERROR ? "cut off" : "damaged: its gzip data are wrong");
    }
    if (u->position == 0 && check_format(u->block, (size_t)size, u->err) < 0)
        return -EBADMSG;
    if (u->options->needs_checksum && gzdirect(u->in) != 0)
        return error_set(u->err, -EBADMSG, "The archive has no checksum");
    u->block_size = (size_t)size;
    u->position += size;
    return 0;
}

static la_ssize_t read_in(struct archive *, void *ctx, const void **ret_data)
{
    struct unpacking *u = ctx;
    *ret_data = u->block;
    if (u->input_result == 0)
        u->input_result = read_block(u);
    return u->input_result < 0 ? -1 : (la_ssize_t)u->block_size;
}

static const char *text_of(struct archive *archive)
{
    return archive_error_string(archive) != NULL ? archive_error_string(archive) : "no cause";
}

static int fail_to_read(const struct unpacking *u)
{
    if (u->input_result < 0)
        return u->input_result;
    if (archive_format(u->reader) == 0)
        return error_set(u->err, -EBADMSG, "This is no tar archive. " WAY_OUT);
    return error_set(u->err, -EBADMSG, "The archive is cut off or damaged: %s", text_of(u->reader));
}

// An archive ends with records of zeros, and nothing else follows.
static int check_end(struct unpacking *u)
{
    int64_t end = archive_filter_bytes(u->reader, 0);
    if (end - archive_read_header_position(u->reader) < RECORD_SIZE)
        return error_set(u->err, -EBADMSG, "The archive is cut off: it lacks its end");
    int64_t start = u->position - (int64_t)u->block_size;
    size_t at = end > start ? (size_t)(end - start) : 0;
    int r = 0;
    for (; r == 0 && u->block_size > 0; at = 0) {
        while (at < u->block_size && u->block[at] == '\0')
            at++;
        if (at < u->block_size || u->position - end > PADDING_SIZE_MAX)
            return error_set(u->err, -EBADMSG, "The archive is damaged: data follow its end");
        r = read_block(u);
    }
    return r;
}

// ---- entries ----

static bool leads_outside(const char *path)
{
    if (path[0] == '/')
        return true;
    for (const char *at = path; *at != '\0'; at += strspn(at, "/")) {
        size_t size = strcspn(at, "/");
        if (size == 2 && at[0] == '.' && at[1] == '.')
            return true;
        at += size;
    }
    return false;
}

static bool is_foreign(const char *path)
{
    while (path[0] == '.' && path[1] == '/')
        path += 1 + strspn(path + 1, "/");
    AUTO_FREE char *name = mem_strndup(path, strcspn(path, "/"));
    return strcmp(name, ".") != 0 && volume_is_foreign_name(name);
}

static bool is_named(const char *name)
{
    return name != NULL && name[0] != '\0';
}

static int fail_to_write(const struct unpacking *u, const char *path)
{
    int code = archive_errno(u->writer);
    if (code == ENOSPC || code == EDQUOT)
        return error_set(u->err, -ENOSPC, "The %sdisk is full. Free some space on it",
                         u->options->is_plain ? "" : "volume's ");
    bool is_local = code == EIO || code == EROFS || code == ENOMEM || code == EMFILE;
    return error_set(u->err, is_local ? -EIO : -ENOTSUP, "Failed to unpack '%.300s': %s", path,
                     text_of(u->writer));
}

static int count(struct unpacking *u, size_t size)
{
    u->size += size;
    if (u->options->size_max == 0 || u->size <= u->options->size_max)
        return 0;
    return error_set(u->err, -EFBIG,
                     "The archive holds more than the volume's %" PRIu64
                     " MB. Enlarge the volume with `mesos volume resize`",
                     u->options->size_max >> 20);
}

static int put_content(struct unpacking *u, const char *path)
{
    const void *data;
    size_t size;
    la_int64_t offset;
    int code;
    while ((code = archive_read_data_block(u->reader, &data, &size, &offset)) == ARCHIVE_OK) {
        int r = count(u, size);
        if (r < 0)
            return r;
        if (size > 0 && archive_write_data_block(u->writer, data, size, offset) < ARCHIVE_OK)
            return fail_to_write(u, path);
    }
    return code == ARCHIVE_EOF ? 0 : fail_to_read(u);
}

// A file capability works for whoever runs the file, so the owner's files lose those too.
static void drop_privileges(struct archive_entry *entry, const struct volume_owner *owner)
{
    int64_t uid = archive_entry_uid(entry), gid = archive_entry_gid(entry);
    bool is_owners = owner->user != NULL && (uid == owner->uid || volume_owner_has_id(owner, uid));
    mode_t mode = archive_entry_perm(entry);
    if (!is_owners)
        mode &= ~(mode_t)S_ISUID;
    if (!is_owners || (gid != owner->gid && !volume_owner_has_id(owner, gid)))
        mode &= ~(mode_t)S_ISGID;
    archive_entry_set_perm(entry, mode);
    if (archive_entry_xattr_count(entry) == 0)
        return;
    struct archive_entry *all = archive_entry_clone(entry);
    CHECK(all != NULL);
    archive_entry_xattr_clear(entry);
    archive_entry_xattr_reset(all);
    const char *name;
    const void *value;
    size_t size;
    while (archive_entry_xattr_next(all, &name, &value, &size) == ARCHIVE_OK)
        if (!text_starts_with(name, "security.") && !text_starts_with(name, "trusted."))
            archive_entry_xattr_add_entry(entry, name, value, size);
    archive_entry_free(all);
}

// Returns the id that a file gets. `own` is the owner's uid or gid.
static int64_t translate_id(const struct volume_owner *owner, int64_t id, const char *name,
                            int64_t own)
{
    uint32_t range = oci_find_default_range(id);
    if (is_named(name) || (range != 0 && owner->first_id != 0 && id == range))
        return own;
    return range != 0 && owner->first_id != 0 ? owner->first_id + (id - range) : id;
}

static int set_owner(const struct unpacking *u, struct archive_entry *entry)
{
    const struct volume_owner *owner = &u->options->owner;
    int64_t uid = archive_entry_uid(entry), gid = archive_entry_gid(entry);
    if (owner->user != NULL) {
        uid = translate_id(owner, uid, archive_entry_uname(entry), owner->uid);
        gid = translate_id(owner, gid, archive_entry_gname(entry), owner->gid);
    }
    if (u->options->is_as_owner && owner->first_id == 0 && oci_find_default_range(uid) != 0)
        return error_set(u->err, -EACCES,
                         "The archive has files of a container, and this node does not know your "
                         "range of ids yet. Start the app once, or ask an admin for this import");
    archive_entry_set_uid(entry, uid);
    archive_entry_set_gid(entry, gid);
    if (u->options->is_untrusted)
        drop_privileges(entry, owner);
    if (u->options->is_as_owner && owner->first_id != 0) { // she is 0 in her user namespace
        archive_entry_set_uid(entry, volume_owner_has_id(owner, uid) ? uid : 0);
        archive_entry_set_gid(entry, volume_owner_has_id(owner, gid) ? gid : 0);
    }
    return 0;
}

static int put_entry(struct unpacking *u, struct archive_entry *entry)
{
    const char *path = archive_entry_pathname(entry), *target = archive_entry_hardlink(entry);
    if (path == NULL)
        return error_set(u->err, -EBADMSG, "The archive has an entry without a readable name");
    if (leads_outside(path) || (target != NULL && leads_outside(target)))
        return error_set(u->err, -EBADMSG, "The entry '%.300s' leads out of the %s. " WAY_OUT, path,
                         u->options->is_plain ? "directory" : "volume");
    mode_t type = archive_entry_filetype(entry);
    bool is_top = path[strspn(path, "./")] == '\0' && strstr(path, "..") == NULL;
    if (is_top)
        u->top_time =
            (struct timespec){archive_entry_mtime(entry), archive_entry_mtime_nsec(entry)};
    if (is_top && type != AE_IFDIR)
        return error_set(u->err, -EBADMSG, "The archive's entry '.' is no directory");
    if ((geteuid() != 0 || u->options->is_untrusted) && (type == AE_IFCHR || type == AE_IFBLK))
        return error_set(u->err, -ENOTSUP,
                         "Only root's volumes on an agent of root can hold a device. "
                         "Leave out '%.300s'",
                         path);
    int r = count(u, ENTRY_COST);
    if (r < 0 || (u->options->is_mount_point && is_foreign(path)))
        return r;
    if ((r = set_owner(u, entry)) < 0)
        return r;
    if (archive_write_header(u->writer, entry) < ARCHIVE_WARN)
        return fail_to_write(u, path);
    if ((r = put_content(u, path)) < 0)
        return r;
    // A warning is about an attribute that this user or this file system cannot have.
    int code = archive_write_finish_entry(u->writer);
    bool is_full = code < ARCHIVE_OK && archive_errno(u->writer) == ENOSPC;
    return code < ARCHIVE_WARN || is_full ? fail_to_write(u, path) : 0;
}

static int put_entries(struct unpacking *u)
{
    if (archive_read_open(u->reader, u, NULL, read_in, NULL) != ARCHIVE_OK)
        return fail_to_read(u);
    for (;;) {
        struct archive_entry *entry;
        int code = archive_read_next_header(u->reader, &entry);
        if (code == ARCHIVE_EOF)
            return u->input_result < 0 ? u->input_result : check_end(u);
        // A name that is not ASCII causes that warning, and is taken as it is.
        if (code != ARCHIVE_OK && (code != ARCHIVE_WARN || archive_errno(u->reader) != EILSEQ))
            return fail_to_read(u);
        int r = put_entry(u, entry);
        if (r < 0)
            return r;
    }
}

int volume_unpack(int in_fd, const struct volume_unpack_options *options, struct error *err)
{
    struct unpacking u = {
        .options = options,
        .reader = archive_read_new(),
        .writer = archive_write_disk_new(),
        .in = gzdopen(dup(in_fd), "rb"),
        .block = mem_alloc(BLOCK_SIZE),
        .top_time = {.tv_nsec = UTIME_OMIT},
        .err = err,
    };
    CHECK(u.reader != NULL && u.writer != NULL && u.in != NULL);
    gzbuffer(u.in, BLOCK_SIZE / 2); // larger reads bypass the buffer
    archive_read_support_format_tar(u.reader);
    int rights = ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_ACL | ARCHIVE_EXTRACT_XATTR |
                 (geteuid() == 0 ? ARCHIVE_EXTRACT_OWNER : 0);
    archive_write_disk_set_options(
        u.writer, ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_SECURE_SYMLINKS |
                      ARCHIVE_EXTRACT_SECURE_NODOTDOT | ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS |
                      (options->is_plain ? 0 : rights));
    int r = put_entries(&u);
    // Closing sets the times and modes of directories.
    if (archive_write_close(u.writer) < ARCHIVE_WARN && r == 0)
        r = fail_to_write(&u, ".");
    // But only of those that it has created.
    (void)utimensat(AT_FDCWD, ".", (struct timespec[]){{.tv_nsec = UTIME_OMIT}, u.top_time}, 0);
    archive_write_free(u.writer);
    archive_read_free(u.reader);
    gzclose(u.in);
    mem_free(u.block);
    return r;
}
