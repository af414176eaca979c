// SPDX-License-Identifier: Apache-2.0

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <locale.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "container/fetch_steps.h"
#include "container/uri.h"

enum { BLOCK_SIZE = 256 * 1024 };

enum fetch_kind fetch_kind_of(const char *name)
{
    static const char *const suffixes[] = {".tar",     ".tgz", ".tar.gz", ".tbz2",
                                           ".tar.bz2", ".txz", ".tar.xz", ".zip"};
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++)
        if (text_ends_with(name, suffixes[i]))
            return FETCH_ARCHIVE;
    return text_ends_with(name, ".gz") ? FETCH_GZIP : FETCH_PLAIN;
}

static int fail(struct error *err, struct archive *archive, const char *what)
{
    const char *text = archive_error_string(archive);
    return error_set(err, -EIO, "Failed to %s: %s", what, text == NULL ? "unknown error" : text);
}

static int copy_data(struct archive *reader, struct archive *writer, struct error *err)
{
    const void *data;
    size_t size;
    la_int64_t offset;
    int code;
    while ((code = archive_read_data_block(reader, &data, &size, &offset)) == ARCHIVE_OK)
        if (archive_write_data_block(writer, data, size, offset) < ARCHIVE_OK)
            return fail(err, writer, "write");
    if (code != ARCHIVE_EOF)
        return fail(err, reader, "read");
    return archive_write_finish_entry(writer) < ARCHIVE_OK ? fail(err, writer, "write") : 0;
}

int fetch_unpack(struct archive *reader, int fd, int flags, const char *verb,
                 int (*check)(struct archive_entry *entry, struct error *err), struct error *err)
{
    struct archive *writer = archive_write_disk_new();
    archive_write_disk_set_options(writer, flags);
    int code =
        archive_read_open_fd(reader, fd, BLOCK_SIZE) == ARCHIVE_OK ? 0 : fail(err, reader, "open");
    struct archive_entry *entry;
    for (int r; code == 0 && (r = archive_read_next_header(reader, &entry)) != ARCHIVE_EOF;) {
        code = r == ARCHIVE_OK || r == ARCHIVE_WARN ? check(entry, err) : fail(err, reader, "read");
        if (code > 0)
            code = archive_write_header(writer, entry) < ARCHIVE_OK
                       ? fail(err, writer, verb)
                       : copy_data(reader, writer, err);
    }
    // Closing sets the times and modes of directories.
    if (archive_write_close(writer) < ARCHIVE_OK && code == 0)
        code = fail(err, writer, "finish");
    archive_write_free(writer);
    archive_read_free(reader);
    return code;
}

// libarchive checks an entry's own path; the target of a hard link is checked here.
static int check_entry(struct archive_entry *entry, struct error *err)
{
    const char *path = archive_entry_pathname(entry), *target = archive_entry_hardlink(entry);
    if (path == NULL)
        return error_set(err, -EINVAL, "Failed to extract a file whose name is not UTF-8");
    if (target != NULL && !uri_stays_inside(target))
        return error_set(err, -EINVAL, "Failed to extract '%s': it leads out of the sandbox", path);
    return 1;
}

// The entry "./" would give its mode to the current directory.
static int check_entry_in_private(struct archive_entry *entry, struct error *err)
{
    const char *path = archive_entry_pathname(entry);
    if (path != NULL && path[strspn(path, "./")] == '\0' && strstr(path, "..") == NULL)
        return 0;
    return check_entry(entry, err);
}

// libarchive converts names to the locale's encoding and drops those that do not fit, so use UTF-8.
int fetch_extract(int archive_fd, struct error *err)
{
    struct stat folder;
    if (stat(".", &folder) < 0)
        return error_errno(err, -errno, "Failed to read the directory's mode");
    bool is_private = (folder.st_mode & 0777) == 0700;
    locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    if (utf8 == (locale_t)0)
        utf8 = newlocale(LC_CTYPE_MASK, "en_US.UTF-8", (locale_t)0);
    locale_t before = utf8 != (locale_t)0 ? uselocale(utf8) : (locale_t)0;
    struct archive *reader = archive_read_new();
    archive_read_support_format_all(reader);
    archive_read_support_filter_all(reader);
    int flags = ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_SECURE_SYMLINKS |
                ARCHIVE_EXTRACT_SECURE_NODOTDOT | ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS;
    int code = fetch_unpack(reader, archive_fd, flags, "extract",
                            is_private ? check_entry_in_private : check_entry, err);
    if (utf8 != (locale_t)0) {
        uselocale(before);
        freelocale(utf8);
    }
    return code;
}

int fetch_gunzip(int from_fd, int to_fd, struct error *err)
{
    struct archive *reader = archive_read_new();
    archive_read_support_format_raw(reader);
    archive_read_support_filter_gzip(reader);
    struct archive_entry *entry;
    int code = 0;
    if (archive_read_open_fd(reader, from_fd, BLOCK_SIZE) != ARCHIVE_OK ||
        archive_read_next_header(reader, &entry) != ARCHIVE_OK) {
        code = fail(err, reader, "open");
    } else if (archive_filter_code(reader, 0) != ARCHIVE_FILTER_GZIP) {
        code = error_set(err, -EINVAL, "Failed to read: not in gzip format");
    } else if (archive_read_data_into_fd(reader, to_fd) != ARCHIVE_OK) {
        code = fail(err, reader, "unpack");
    }
    archive_read_free(reader);
    return code;
}
