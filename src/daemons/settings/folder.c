// SPDX-License-Identifier: Apache-2.0

#include "settings/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "wire/wire.h"

#define DIRECTORY "settings"

// JSON needs up to six bytes for one.
enum { FILE_SIZE_MAX = 8 * SETTINGS_SIZE_MAX, NAME_SIZE = 32 };

static const char *name_file(enum settings_daemon daemon, enum settings_file file,
                             char ret_name[NAME_SIZE])
{
    static const char *const endings[] = {"json", "next", "trial", "failed"};
    text_format(ret_name, NAME_SIZE, "%s.%s", settings_daemon_names[daemon], endings[file]);
    return ret_name;
}

static int give_to_owner(int fd, int parent)
{
    struct stat status;
    if (geteuid() != 0)
        return 0;
    return fstat(parent, &status) < 0 ? -1 : fchown(fd, status.st_uid, status.st_gid);
}

// Returns a descriptor, or a negative code.
static int open_directory(const char *folder, bool makes, struct error *err)
{
    AUTO_CLOSE int parent = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_new = parent >= 0 && makes && mkdirat(parent, DIRECTORY, 0700) == 0;
    AUTO_CLOSE int fd = -1;
    if (parent >= 0 && (!makes || is_new || errno == EEXIST))
        fd = openat(parent, DIRECTORY, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || (is_new && (give_to_owner(fd, parent) < 0 || fsync(parent) < 0)))
        return error_errno(err, -errno, "Cannot use %s/" DIRECTORY, folder);
    return TAKE_FD(fd);
}

void settings_folder_give(const char *folder, uid_t uid, gid_t gid)
{
    AUTO_CLOSE int directory = open_directory(folder, true, NULL);
    if (directory >= 0 && fchown(directory, uid, gid) == 0)
        (void)fsync(directory);
}

int settings_folder_read(const char *folder, enum settings_daemon daemon, enum settings_file file,
                         struct arena *arena, Meseta__Settings__Values **ret_values,
                         struct error *err)
{
    char name[NAME_SIZE], piece[4096];
    name_file(daemon, file, name);
    AUTO_CLOSE int directory = open_directory(folder, false, NULL);
    AUTO_CLOSE int fd = -1;
    int code = directory;
    if (directory >= 0) {
        fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        code = fd < 0 ? -errno : 0;
    }
    if (code == -ENOENT) {
        *ret_values = NULL;
        return 0;
    }
    AUTO_BUF struct buf text = BUF_INIT;
    buf_init(&text, FILE_SIZE_MAX);
    for (ssize_t size; code == 0 && (size = read(fd, piece, sizeof(piece))) != 0;) {
        buf_append(&text, piece, size > 0 ? (size_t)size : 0);
        code = size < 0 ? -errno : text.overflow ? -EFBIG : 0;
    }
    if (code < 0)
        return error_errno(err, code, "Cannot read %s/" DIRECTORY "/%s", folder, name);
    ProtobufCMessage *message;
    // The parser's own text could quote a secret.
    if (wire_json_decode(&meseta__settings__values__descriptor, arena,
                         text.size > 0 ? text.data : "", text.size, &message, NULL) < 0)
        return error_set(err, -EBADMSG,
                         "%s/" DIRECTORY "/%s is damaged. Remove it: the daemon then starts "
                         "without the cluster's settings, and gets them from the leader",
                         folder, name);
    *ret_values = (Meseta__Settings__Values *)(void *)message;
    return 0;
}

static int write_whole(int fd, const struct buf *text)
{
    for (size_t done = 0; done < text->size;) {
        ssize_t size = write(fd, text->data + done, text->size - done);
        if (size < 0)
            return -1;
        done += (size_t)size;
    }
    return fsync(fd);
}

int settings_folder_write(const char *folder, enum settings_daemon daemon, enum settings_file file,
                          const Meseta__Settings__Values *values, struct error *err)
{
    char name[NAME_SIZE], beside[NAME_SIZE];
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_CLOSE int directory = open_directory(folder, true, err);
    if (directory < 0)
        return directory;
    wire_json_encode(&values->base, &text);
    text_format(beside, sizeof(beside), "%s~", name_file(daemon, file, name));
    (void)unlinkat(directory, beside, 0);
    AUTO_CLOSE int fd = openat(directory, beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && give_to_owner(fd, directory) == 0 && write_whole(fd, &text) == 0 &&
        renameat(directory, beside, directory, name) == 0 && fsync(directory) == 0)
        return 0;
    int code = -errno;
    (void)unlinkat(directory, beside, 0);
    return error_errno(err, code, "Cannot write %s/" DIRECTORY "/%s", folder, name);
}

int settings_folder_move(const char *folder, enum settings_daemon daemon, enum settings_file from,
                         enum settings_file to, struct error *err)
{
    char old_name[NAME_SIZE], new_name[NAME_SIZE];
    AUTO_CLOSE int directory = open_directory(folder, false, err);
    if (directory < 0)
        return directory;
    name_file(daemon, from, old_name);
    if (renameat(directory, old_name, directory, name_file(daemon, to, new_name)) < 0)
        return error_errno(err, -errno, "Cannot rename %s/" DIRECTORY "/%s", folder, old_name);
    (void)fsync(directory); // if the rename is lost, the daemon only repeats a step
    return 0;
}

void settings_folder_remove(const char *folder, enum settings_daemon daemon,
                            enum settings_file file)
{
    char name[NAME_SIZE];
    AUTO_CLOSE int directory = open_directory(folder, false, NULL);
    if (directory >= 0 && unlinkat(directory, name_file(daemon, file, name), 0) == 0)
        (void)fsync(directory);
}

int settings_folder_begin(const char *folder, enum settings_daemon daemon,
                          const Meseta__Settings__Values *values, struct error *err)
{
    // An interrupted command for another cluster may have left files.
    for (enum settings_file file = SETTINGS_GOOD; file <= SETTINGS_FAILED; file++)
        settings_folder_remove(folder, daemon, file);
    if (values == NULL || values->n_values == 0)
        return 0;
    // An agent only tries the values. If it did not start, it could never get a setting that helps.
    return settings_folder_write(
        folder, daemon, daemon == SETTINGS_AGENT ? SETTINGS_NEXT : SETTINGS_GOOD, values, err);
}

int settings_folder_seed(const char *folder, Meseta__Settings__Setting **settings, size_t count,
                         struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Settings__Stored stored = MESETA__SETTINGS__STORED__INIT;
    stored.settings = settings;
    stored.n_settings = count;
    int r = 0;
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT && r == 0; daemon++)
        r = settings_folder_begin(folder, daemon,
                                  settings_values(arena, &stored, daemon, NULL, false), err);
    return r;
}
