// SPDX-License-Identifier: Apache-2.0
//
// Repeats in a backup the removals that this machine knows of, before any daemon reads it. A
// *trace* is a roster of the same cluster that is newer than the backup's registry:
//
//   - in a backup beside the given one, or in the directory of the scheduled backups. Anybody may
//     have put a file there, so it must have the cluster's secret key of permits;
//   - in a member's directory that `mesos cluster leave` has set aside, which only root can do.
//
// It must have a master in common with the backup, or else it may be a rehearsal's.
// Each trace counts, and not only the newest, since a roster forgets revoked keys after a while.

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "access/access.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/backup/cli_cluster_backup.h"
#include "cli/frame/cli_story.h"
#include "membership/restored.h"
#include "wire/shape.h"

struct search {
    struct cli *cli;
    struct contents *restored;
    struct map *gone;
    struct map directories; // that were searched, as keys
    const char *path;       // of the present trace
    struct buf lines;       // one for each removal
};

static void on_removal(void *ctx, enum access_removal what, const char *name)
{
    struct search *s = ctx;
    const char *line = arena_printf(s->cli->arena, "%s '%s', which %s shows",
                                    access_removal_text(what), name, s->path);
    cli_field(s->cli, "Repeats", line);
    buf_printf(&s->lines, "%s\n", line);
    if (what == ACCESS_GONE_MACHINE)
        map_put(s->gone, name, s->gone);
}

static void repeat(struct search *s, const char *path, const Meseta__Roster__Roster *roster)
{
    s->path = path;
    if (roster->version > access_cluster(s->restored->access)->version)
        (void)access_repeat_removals(s->restored->access, roster, (int64_t)cli_now(), on_removal,
                                     s);
}

static bool shares_master(const struct search *s, const struct roster *roster)
{
    WIRE_FOREACH (roster_message(roster), masters, master)
        if (roster_find_master(s->restored->roster, master->key) != NULL)
            return true;
    return false;
}

static void read_backup(struct search *s, const char *directory, const char *name)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CONTENTS struct contents other = CONTENTS_INIT;
    const char *path = arena_printf(arena, "%s/%s", directory, name);
    struct error why;
    struct stat file;
    if (stat(path, &file) < 0 || !S_ISREG(file.st_mode))
        return;
    if (contents_read(path, arena, &other, &why) != 0) {
        if (text_starts_with(name, "removal-") || text_starts_with(name, "scheduled-"))
            fprintf(stderr, "Warning: %s may have later removals, but %s\n", cli_clean(arena, path),
                    cli_clean(arena, why.text));
        return;
    }
    if (strcmp(successor_find_permit_key(arena, other.access),
               successor_find_permit_key(arena, s->restored->access)) != 0)
        return;
    if (!shares_master(s, other.roster)) {
        if (other.registry.content.taken_at > s->restored->registry.content.taken_at)
            fprintf(stderr,
                    "Warning: %s is newer, but has other masters, as after a rehearsal. Its "
                    "removals are not repeated.\n",
                    cli_clean(arena, path));
        return;
    }
    // Either may be the newer, since they were not saved at one moment.
    const Meseta__Roster__Roster stored = access_make_roster(other.access, arena);
    repeat(s, path, &stored);
    repeat(s, path, roster_message(other.roster));
}

static void search_directory(struct search *s, const char *path)
{
    char directory[PATH_MAX];
    struct dirent **entries;
    int count = -1;
    if (realpath(path, directory) != NULL) {
        if (map_put(&s->directories, directory, s) != NULL)
            return;
        count = scandir(directory, &entries, NULL, alphasort);
    }
    if (count < 0) {
        if (errno != ENOENT)
            fprintf(stderr, "Warning: %s may have later removals, but it cannot be read: %s\n",
                    cli_clean(s->cli->arena, path), strerror(errno));
        return;
    }
    for (int i = 0; i < count; i++) {
        read_backup(s, directory, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
}

static void read_folder(struct search *s, const char *folder)
{
    struct roster *roster;
    if (membership_read_roster(folder, &roster, NULL) != 0)
        return;
    if (shares_master(s, roster))
        repeat(s, folder, roster_message(roster));
    roster_free(roster);
}

void traces_repeat(struct cli *cli, const char *path, struct contents *c, struct map *gone)
{
    struct search s = {.cli = cli, .restored = c, .gone = gone};
    repeat(&s, path, roster_message(c->roster));
    search_directory(&s, dirname(arena_strdup(cli->arena, path)));
    search_directory(&s, DEFAULT_BACKUP_DIR);
    WIRE_FOREACH (access_settings(c->access), settings, one)
        if (strcmp(one->name, "backup_dir") == 0 && one->value != NULL)
            search_directory(&s, one->value);
    for (const char **folder = join_list_former_folders(cli); *folder != NULL; folder++)
        read_folder(&s, *folder);
    cli_story_note_lines("repeats", &s.lines);
    buf_free(&s.lines);
    map_free(&s.directories);
}
