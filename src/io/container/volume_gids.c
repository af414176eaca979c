// SPDX-License-Identifier: Apache-2.0
//
// The assignments are saved in a file in the work directory, one "GID PATH" per line. The group of
// a deleted volume is reused. A volume that the agent still has is not deleted, even if its path is
// missing: its disk may be away.

#include "container/volume_gids.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"

enum { FILE_SIZE_MAX = 64 << 20 };

struct volume_gids {
    struct containerizer *owner;
    gid_t first, last;
    char *file;
    struct map paths;     // GID as text -> path
    struct lookup lookup; // finds deleted volumes when the agent starts
};

// Splits the next line into the group, which it returns, and the path. NULL at the end.
static char *next_line(char **rest, char **ret_path)
{
    for (char *line; (line = strsep(rest, "\n")) != NULL;) {
        *ret_path = strchr(line, ' ');
        if (*ret_path == NULL)
            continue;
        *(*ret_path)++ = '\0';
        return line;
    }
    return NULL;
}

static void read_file(struct volume_gids *gids)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read(gids->file, FILE_SIZE_MAX, &text, &size, NULL) < 0)
        return;
    char *rest = text, *path;
    for (char *gid; (gid = next_line(&rest, &path)) != NULL;)
        mem_free(map_put(&gids->paths, gid, mem_strdup(path)));
}

// Returns the lines whose volumes no longer exist. Runs on a thread, because their disks may hang.
static void *find_gone(const char *file, uint64_t how, struct error *)
{
    AUTO_FREE char *text = NULL;
    AUTO_BUF struct buf gone = BUF_INIT;
    size_t size;
    (void)how;
    char *rest = file_read(file, FILE_SIZE_MAX, &text, &size, NULL) < 0 ? NULL : text, *path;
    for (char *gid; (gid = next_line(&rest, &path)) != NULL;)
        if (access(path, F_OK) < 0 && errno == ENOENT)
            buf_printf(&gone, "%s %s\n", gid, path);
    return mem_strdup(gone.data != NULL ? gone.data : "");
}

static const struct lookup_kind gone_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = find_gone,
    .free = mem_free,
    .what = "A volume of those in",
    .complaint = "does not answer, so groups of volumes that are gone stay theirs",
};

static bool is_volume(const struct volume_gids *gids, const char *path)
{
    const struct containerizer *c = gids->owner;
    return c->callbacks.has_volume != NULL && c->callbacks.has_volume(c->ctx, path);
}

static void on_gone(struct lookup *lookup, const void *found, const struct error *)
{
    struct volume_gids *gids = CONTAINER_OF(lookup, struct volume_gids, lookup);
    AUTO_FREE char *text = mem_strdup(found);
    char *rest = text, *path;
    for (char *gid; (gid = next_line(&rest, &path)) != NULL;)
        if (text_is_equal(map_get(&gids->paths, gid), path) && !is_volume(gids, path))
            mem_free(map_remove(&gids->paths, gid));
}

static int write_file(const struct volume_gids *gids, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    MAP_FOREACH (&gids->paths, entry) {
        buf_printf(&text, "%s %s\n", entry->key, (const char *)entry->value);
    }
    return file_replace(gids->file, text.data, text.size, 0600, err);
}

int volume_gids_start(struct containerizer *c, struct error *err)
{
    const char *range = c->options.volume_gid_range;
    if (range == NULL)
        return 0;
    struct volume_gids *gids = c->volume_gids = mem_zalloc(sizeof(*gids));
    gids->owner = c;
    gids->paths = MAP_INIT;
    gids->lookup.on_found = on_gone;
    list_init(&gids->lookup.link);
    gids->file = mem_printf("%s/volume_gids", c->options.work_dir);
    if (sscanf(range, "[%u-%u]", &gids->first, &gids->last) != 2 || gids->first == 0 ||
        gids->first > gids->last || gids->last == UINT32_MAX) {
        return error_set(err, -EINVAL,
                         "Flag 'volume_gid_range' must be a range like [10000-20000], not '%s'",
                         range);
    }
    if (geteuid() != 0)
        return error_set(err, -EPERM, "Flag 'volume_gid_range' needs an agent of root");
    read_file(gids);
    lookup_begin(c->lookups, &gone_lookup, gids->file, 0, &gids->lookup);
    return 0;
}

void volume_gids_stop(struct containerizer *c)
{
    struct volume_gids *gids = c->volume_gids;
    if (gids == NULL)
        return;
    lookup_cancel(&gids->lookup);
    MAP_FOREACH (&gids->paths, entry) {
        mem_free(entry->value);
    }
    map_free(&gids->paths);
    mem_free(gids->file);
    mem_free(gids);
    c->volume_gids = NULL;
}

// A volume's disk may hang, so the agent's records decide. A sandbox is on the disk of the work
// directory, which has just answered.
static bool is_deleted(const struct volume_gids *gids, const char *path)
{
    const struct containerizer *c = gids->owner;
    const char *rest =
        text_starts_with(path, c->options.work_dir) ? path + strlen(c->options.work_dir) : "";
    if (text_starts_with(rest, "/slaves/") || text_starts_with(rest, "/containers/"))
        return access(path, F_OK) < 0 && errno == ENOENT;
    return c->callbacks.has_volume != NULL && !is_volume(gids, path);
}

// Returns an unused group, or 0. Groups of deleted volumes come last, because finding them is slow.
static gid_t find_free(struct volume_gids *gids)
{
    char name[16];
    for (int looks = 0; looks <= 1; looks++) {
        for (gid_t gid = gids->first; gid <= gids->last; gid++) {
            snprintf(name, sizeof(name), "%u", gid);
            const char *owner = map_get(&gids->paths, name);
            if (owner == NULL || (looks && is_deleted(gids, owner)))
                return gid;
        }
    }
    return 0;
}

// Finds the path's group, or assigns a new one.
static int find(struct volume_gids *gids, const char *path, gid_t *ret_gid, struct error *err)
{
    char name[16];
    MAP_FOREACH (&gids->paths, entry) {
        if (strcmp(entry->value, path) == 0) {
            lookup_cancel(&gids->lookup); // its "deleted" could be out of date
            *ret_gid = (gid_t)strtoul(entry->key, NULL, 10);
            return 0;
        }
    }
    gid_t gid = find_free(gids);
    if (gid == 0)
        return error_set(err, -ENOSPC, "All groups of --volume_gid_range are in use by volumes");
    snprintf(name, sizeof(name), "%u", gid);
    mem_free(map_put(&gids->paths, name, mem_strdup(path)));
    *ret_gid = gid;
    return write_file(gids, err);
}

int volume_gids_join(struct container *container, const char *path, gid_t *ret_gid,
                     struct error *err)
{
    struct volume_gids *gids = container->owner->volume_gids;
    const struct user *user = container->user;
    *ret_gid = 0;
    if (gids == NULL || user == NULL || user->uid == 0 || strchr(path, '\n') != NULL)
        return 0;
    int code = find(gids, path, ret_gid, err);
    if (code != 0)
        return code;
    gid_t *all = arena_calloc(container->spec->arena, container->extra_gid_count + 1, sizeof(*all));
    if (container->extra_gid_count > 0)
        memcpy(all, container->extra_gids, container->extra_gid_count * sizeof(*all));
    all[container->extra_gid_count++] = *ret_gid;
    container->extra_gids = all;
    return 0;
}

int volume_gids_give(int fd, const char *path, gid_t gid, struct error *err)
{
    struct stat there;
    if (fstat(fd, &there) < 0)
        return error_errno(err, -errno, "Failed to look at the volume '%s'", path);
    // With setgid, new files inherit the group.
    mode_t mode = (there.st_mode & 07777) | S_ISGID | 070;
    if ((there.st_gid != gid && fchown(fd, (uid_t)-1, gid) < 0) ||
        ((there.st_mode & 07777) != mode && fchmod(fd, mode) < 0))
        return error_errno(err, -errno, "Failed to share the volume '%s'", path);
    return 0;
}

void volume_gids_count(const struct containerizer *c, uint64_t *ret_total, uint64_t *ret_free)
{
    const struct volume_gids *gids = c->volume_gids;
    *ret_total = gids != NULL ? (uint64_t)gids->last - gids->first + 1 : 0;
    *ret_free = gids != NULL ? *ret_total - gids->paths.count : 0;
}
