// SPDX-License-Identifier: Apache-2.0
//
// Puts a backup's local settings back, since the daemons would otherwise run without the site's
// logins and rules. A file that differs is kept as NAME.orig, which the daemons ignore.

#include <errno.h>
#include <fnmatch.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/backup/cli_cluster_backup.h"

enum { FILE_SIZE_MAX = 64 << 20 };

// Whether the setting describes the lost node, or says where the lost masters were.
static bool is_of_lost_machine(const char *name)
{
    static const char *const patterns[] = {
        "etc/mesos/@(user|zk|masters)",
        "etc/mesos-@(slave|agent)/@(resources|attributes|domain)?(/*)",
        "etc/mesos-*/@(ip|http_address|hostname|advertise_ip|advertise_port|port|http_port)",
        "etc/mesos-*/@(zk|master|masters|peers|membership)",
        "*.orig",
    };
    for (size_t i = 0; i < ARRAY_COUNT(patterns); i++)
        if (fnmatch(patterns[i], name, FNM_EXTMATCH) == 0)
            return true;
    return false;
}

struct change {
    const char *path;   // NULL: nothing was changed
    const char *former; // where the file that was there is now; NULL: there was none
    bool is_of_access;  // only the owner or mode has changed, from `before`
    struct stat before;
};

// An owner or group that this machine lacks gets no access.
static struct stat resolve_access(struct cli *cli, const struct archive_part *part)
{
    const struct archive_access *access = &part->access;
    const struct passwd *user = getpwnam(access->user[0] != '\0' ? access->user : "root");
    const struct group *group = getgrnam(access->group[0] != '\0' ? access->group : "root");
    if (user == NULL || group == NULL)
        fprintf(stderr, "Warning: this machine lacks the %s %s, so root gets /%s\n",
                user == NULL ? "user" : "group",
                cli_clean(cli->arena, user == NULL ? access->user : access->group),
                cli_clean(cli->arena, part->name));
    return (struct stat){.st_uid = user != NULL ? user->pw_uid : 0,
                         .st_gid = group != NULL ? group->gr_gid : 0,
                         .st_mode = group != NULL ? access->mode : access->mode & ~(mode_t)S_IRWXG};
}

static int set_access(const char *path, const struct stat *access, struct error *err)
{
    if (chown(path, access->st_uid, access->st_gid) < 0 || chmod(path, access->st_mode & 07777) < 0)
        return error_errno(err, -errno, "Cannot set the owner and mode of %s", path);
    return 0;
}

static int correct_access(const char *path, const struct stat *access, struct change *change,
                          struct error *err)
{
    struct stat before;
    if (stat(path, &before) < 0)
        return error_errno(err, -errno, "Cannot read %s", path);
    if (before.st_uid == access->st_uid && before.st_gid == access->st_gid &&
        (before.st_mode & 0777) == access->st_mode)
        return 0;
    *change = (struct change){.path = path, .is_of_access = true, .before = before};
    return set_access(path, access, err);
}

static int put_directory_back(struct cli *cli, const struct archive_part *part,
                              struct change *change, struct error *err)
{
    const char *path = arena_printf(cli->arena, "/%s", part->name);
    const struct stat access = resolve_access(cli, part);
    bool is_there = stat(path, &(struct stat){0}) == 0;
    int r = path_make_directories(path, 0700, err);
    if (r < 0 || is_there)
        return r < 0 ? r : correct_access(path, &access, change, err);
    change->path = path;
    return set_access(path, &access, err);
}

static int put_back(struct cli *cli, const struct archive *archive, const struct archive_part *part,
                    struct change *change, struct error *err)
{
    const char *path = arena_printf(cli->arena, "/%s", part->name);
    const struct stat access = resolve_access(cli, part);
    AUTO_FREE char *present = NULL;
    struct stat file;
    size_t size = 0;
    char *data;
    int r = archive_load(archive, part, FILE_SIZE_MAX, cli->arena, &data, err);
    if (r < 0)
        return r;
    bool is_there = file_read(path, FILE_SIZE_MAX, &present, &size, NULL) == 0;
    if (is_there && size == part->size && memcmp(present, data, size) == 0) {
        bool is_link = lstat(path, &file) == 0 && S_ISLNK(file.st_mode);
        return is_link ? 0 : correct_access(path, &access, change, err);
    }
    const char *former = is_there ? arena_printf(cli->arena, "%s.orig", path) : NULL;
    if (is_there && rename(path, former) < 0)
        return error_errno(err, -errno, "Cannot rename %s", path);
    *change = (struct change){.path = path, .former = former};
    r = path_make_directories(dirname(arena_strdup(cli->arena, path)), 0755, err);
    if (r == 0)
        r = file_replace(path, data, (size_t)part->size, 0600, err);
    return r < 0 ? r : set_access(path, &access, err);
}

static void undo(const struct change *change)
{
    if (change->is_of_access)
        (void)set_access(change->path, &change->before, NULL);
    else if (change->former != NULL)
        (void)rename(change->former, change->path);
    else if (unlink(change->path) < 0)
        (void)rmdir(change->path);
}

int local_settings_restore(struct cli *cli, const struct archive *archive,
                           const struct member_machine *machine,
                           int (*check)(void *ctx, struct error *err), void *ctx, struct error *err)
{
    struct change *changes =
        arena_calloc(cli->arena, archive->directory_count + archive->count + 1, sizeof(*changes));
    size_t count = 0;
    int r = 0;
    for (size_t i = 0; r == 0 && i < archive->directory_count; i++) {
        if (!is_of_lost_machine(archive->directories[i].name))
            r = put_directory_back(cli, &archive->directories[i], &changes[count], err);
        count += changes[count].path != NULL;
    }
    for (size_t i = 0; r == 0 && i < archive->count; i++) {
        const struct archive_part *part = &archive->parts[i];
        if (text_starts_with(part->name, PART_SETTINGS) && !is_of_lost_machine(part->name))
            r = put_back(cli, archive, part, &changes[count], err);
        count += changes[count].path != NULL;
    }
    if (r == 0 && count > 0 && join_services_run(cli, "check", machine, err) != 0)
        r = error_set(err, CLI_ERROR_FAILED,
                      "The backup's local settings do not suit this machine. Unpack them with `tar "
                      "xf FILE etc`, copy what you need to /etc, and add --no-local-settings");
    if (r == 0)
        r = check(ctx, err);
    for (size_t i = 0; i < count; i++)
        if (r == 0)
            cli_say(cli, "Restored %s", cli_clean(cli->arena, changes[i].path));
        else
            undo(&changes[count - 1 - i]);
    return r;
}
