// SPDX-License-Identifier: Apache-2.0

#include "container/volume_record.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/disk_marks.h"
#include "container/volume_staging.h"

enum { MOUNT_NAME_MAX = 200, VOLUME_MODE = 0755 };

static const char *const state_names[] = {"open", "sealed", "empty"};

const char *volume_state_name(enum volume_state state)
{
    return state_names[state];
}

// ---- the record ----

char *volume_record_path(const struct volume_place *place)
{
    if (place->is_mount) {
        AUTO_BUF struct buf name = BUF_INIT;
        text_percent_encode(&name, place->path);
        size_t cut = name.size > MOUNT_NAME_MAX ? name.size - MOUNT_NAME_MAX : 0;
        return mem_printf("%s/meta/mounts/%s", place->work_dir, name.data + cut);
    }
    AUTO_FREE char *disk = disk_of_volume(place->path, false);
    return mem_printf("%s/records%s", disk, strchr(place->path + strlen(disk) + 1, '/'));
}

// Makes the entries of the directories that lead to `path` durable.
static int sync_parents(const char *path, struct error *err)
{
    AUTO_FREE char *parent = mem_strdup(path);
    for (int i = 0; i < 3; i++) {
        *strrchr(parent, '/') = '\0';
        AUTO_CLOSE int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || fsync(fd) < 0)
            return error_errno(err, -errno, "Failed to sync '%s'", parent);
    }
    return 0;
}

int volume_record_open(const struct volume_place *place, int *ret_fd, struct error *err)
{
    AUTO_FREE char *path = volume_record_path(place);
    bool is_new = access(path, F_OK) < 0;
    int r = path_make_private_directory(path, err);
    if (r == 0 && is_new)
        r = sync_parents(path, err);
    if (r < 0)
        return r;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", path);
    *ret_fd = fd;
    return 0;
}

int volume_record_get(const struct volume_place *place, const char *name,
                      char ret_word[VOLUME_WORD_SIZE], struct error *err)
{
    AUTO_FREE char *record = volume_record_path(place);
    AUTO_FREE char *path = mem_printf("%s/%s", record, name);
    ssize_t size = readlink(path, ret_word, VOLUME_WORD_SIZE - 1);
    if (size < 0)
        return error_errno(err, -errno, "Failed to read the link '%s'", path);
    ret_word[size] = '\0';
    return 0;
}

int volume_record_set(const struct volume_place *place, const char *name, const char *word,
                      struct error *err)
{
    AUTO_CLOSE int fd = -1;
    int r = volume_record_open(place, &fd, err);
    if (r < 0)
        return r;
    AUTO_FREE char *next = mem_printf("%s.new", name);
    (void)unlinkat(fd, next, 0);
    if (symlinkat(word, fd, next) < 0 || renameat(fd, next, fd, name) < 0 || fsync(fd) < 0)
        return error_errno(err, -errno, "Failed to record '%s' beside '%s'", name, place->path);
    return 0;
}

// ---- the state ----

int volume_check_disk(const struct volume_place *place, struct error *err)
{
    AUTO_FREE char *disk = disk_of_volume(place->path, place->is_mount);
    return disk_mark_check(place->work_dir, disk,
                           DISK_HAS_VOLUMES | (place->is_mount ? DISK_IS_MOUNT : 0), err);
}

// Guesses the state without a record. Content wins over the label, since a copy would replace it.
static int find_first_state(const struct volume_place *place, enum volume_state *ret_state,
                            struct error *err)
{
    bool has_content = true;
    int r = place->is_copy ? volume_has_content(place->path, &has_content, err) : 0;
    *ret_state = has_content ? VOLUME_OPEN : VOLUME_EMPTY;
    return r;
}

int volume_read_state(const struct volume_place *place, enum volume_state *ret_state,
                      struct error *err)
{
    char word[VOLUME_WORD_SIZE];
    enum volume_state first;
    int r = volume_check_disk(place, err);
    // A copy records the state before it brings data, so look at the data first.
    if (r < 0 || (r = find_first_state(place, &first, err)) < 0)
        return r;
    r = volume_record_get(place, "state", word, err);
    if (r == -ENOENT) {
        *ret_state = first;
        return 0;
    }
    if (r < 0)
        return r;
    for (size_t i = 0; i < ARRAY_COUNT(state_names); i++) {
        if (strcmp(word, state_names[i]) == 0) {
            *ret_state = (enum volume_state)i;
            return 0;
        }
    }
    return error_set(err, -EBADMSG, "The volume at '%s' has the unknown state '%s'", place->path,
                     word);
}

int volume_require_open(const struct volume_place *place, struct error *err)
{
    enum volume_state state;
    int r = volume_read_state(place, &state, err);
    if (r < 0 || state == VOLUME_OPEN)
        return r;
    return error_set(err, -EBUSY, "%s. See `mesos volume list`",
                     state == VOLUME_SEALED
                         ? "The volume is sealed, since it is being moved or has moved away"
                         : "The volume is empty, since its move to this node has not finished");
}

// ---- the data ----

int volume_make_directory(const struct volume_place *place, struct error *err)
{
    if (place->is_mount || access(place->path, F_OK) == 0)
        return 0;
    AUTO_FREE char *disk = disk_of_volume(place->path, false);
    AUTO_FREE char *named = mem_printf("%s/named/", disk);
    AUTO_FREE char *record = volume_record_path(place);
    int r = path_remove_tree(record, err);
    // Containers get named volumes by mounts. So no user needs a way to them on the host.
    if (r == 0 && text_starts_with(place->path, named)) {
        named[strlen(named) - 1] = '\0';
        r = path_make_private_directory(named, err);
    }
    if (r == 0)
        r = path_make_directories(place->path, VOLUME_MODE, err);
    return r < 0 ? r : sync_parents(place->path, err);
}

bool volume_is_foreign_name(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0 ||
           strcmp(name, VOLUME_STAGING_INSIDE) == 0 || text_starts_with(name, ".doomed-");
}

int volume_has_content(const char *path, bool *ret_has_content, struct error *err)
{
    AUTO_DIR DIR *dir = opendir(path);
    if (dir == NULL)
        return error_errno(err, -errno, "Failed to open '%s'", path);
    const struct dirent *entry;
    while ((entry = readdir(dir)) != NULL && volume_is_foreign_name(entry->d_name)) {
    }
    *ret_has_content = entry != NULL;
    return 0;
}
