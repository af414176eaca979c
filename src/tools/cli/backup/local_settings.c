// SPDX-License-Identifier: Apache-2.0
//
// Puts a backup's local settings back, since the daemons would otherwise run without the site's
// logins and rules. A file that differs is kept as NAME.orig, which the daemons ignore.

#include <errno.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/backup/cli_cluster_backup.h"

enum { FILE_SIZE_MAX = 64 << 20 };

// These describe the lost machine, or say where the lost masters were.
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
    const char *path;
    const char *former; // where the file that was there is now; NULL: there was none
};

// `change->path` stays NULL if nothing is changed.
static int put_back(struct cli *cli, const struct archive *archive, const struct archive_part *part,
                    struct change *change, struct error *err)
{
    const char *path = arena_printf(cli->arena, "/%s", part->name);
    AUTO_FREE char *present = NULL;
    size_t size = 0;
    char *data;
    int r = archive_load(archive, part, FILE_SIZE_MAX, cli->arena, &data, err);
    if (r < 0)
        return r;
    bool is_there = file_read(path, FILE_SIZE_MAX, &present, &size, NULL) == 0;
    if (is_there && size == part->size && memcmp(present, data, size) == 0)
        return 0;
    const char *former = is_there ? arena_printf(cli->arena, "%s.orig", path) : NULL;
    if (is_there && rename(path, former) < 0)
        return error_errno(err, -errno, "Cannot rename %s", path);
    *change = (struct change){path, former};
    r = path_make_directories(dirname(arena_strdup(cli->arena, path)), 0755, err);
    return r < 0 ? r : file_replace(path, data, (size_t)part->size, part->mode, err);
}

int local_settings_restore(struct cli *cli, const struct archive *archive,
                           const struct member_machine *machine, struct error *err)
{
    struct change *changes = arena_calloc(cli->arena, archive->count + 1, sizeof(*changes));
    size_t count = 0;
    int r = 0;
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
    for (const struct change *one = changes; one < changes + count; one++)
        if (r == 0)
            cli_say(cli, "Restored %s", cli_clean(cli->arena, one->path));
        else
            (void)(one->former != NULL ? rename(one->former, one->path) : unlink(one->path));
    return r;
}
