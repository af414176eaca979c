// SPDX-License-Identifier: Apache-2.0
//
// Replaces the state in the work_dir of a stopped daemon: `mesos group restore` by a backup, and
// `mesos group reset` by nothing. The former files go into a folder there.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/group/cli_backup.h"
#include "cli/cluster/join/cli_join.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_parts.h"
#include "replica/backup.h"
#include "store/backend.h"
#include "wire/json_tree.h"

enum { LOOK_SECONDS = 4 }; // for a group that still serves

struct target {
    enum backup_kind kind;
    const char *work_dir, *file_name, *log_name, *daemon;
};

static struct target target_of(bool is_service, const char *work_dir)
{
    return (struct target){.kind = is_service ? BACKUP_OF_SERVICE : BACKUP_OF_REGISTRY,
                           .work_dir = work_dir,
                           .file_name = is_service ? "marathon.db" : "registry.db",
                           .log_name = is_service ? "marathon-group.db" : "group.db",
                           .daemon = is_service ? "mesos-marathon" : "mesos-master"};
}

static const char *path_in(struct cli *cli, const struct target *t, const char *name,
                           const char *end)
{
    return arena_printf(cli->arena, "%s/%s%s", t->work_dir, name, end);
}

// ---- what it holds ----

static const struct {
    enum backup_kind kind;
    const char *prefix, *key, *name; // the key is for JSON
} parts[] = {
    {BACKUP_OF_REGISTRY, "agents/", "agents", "agents"},
    {BACKUP_OF_REGISTRY, "quotas/", "quotas", "quotas"},
    {BACKUP_OF_REGISTRY, "weights/", "weights", "weights"},
    {BACKUP_OF_SERVICE, "app/", "apps", "apps"},
    {BACKUP_OF_SERVICE, "job/", "jobs", "jobs"},
    {BACKUP_OF_SERVICE, "batch/", "runs", "runs"},
    {BACKUP_OF_SERVICE, "volume/", "volumes", "named volumes"},
    {BACKUP_OF_SERVICE, "reservation/", "reservations", "reservations for volumes"},
    {BACKUP_OF_SERVICE, "queue-reservation/", "queueReservations", "reservations of the queue"},
};

static size_t count_keys(const struct backup *backup, const char *prefix)
{
    size_t count = 0;
    for (size_t i = 0; i < backup->content.count; i++)
        count += text_starts_with(backup->content.items[i].key, prefix);
    return count;
}

size_t cli_backup_count_parts(const struct backup *backup)
{
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        count += count_keys(backup, parts[i].prefix);
    return count;
}

int64_t cli_backup_find_loss(const struct backup *backup)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct store_item *item = backup_find(backup, "inheritance");
    struct json_tree *record;
    if (item == NULL || json_tree_read(arena, item->value, item->size, &record, NULL) < 0)
        return 0;
    return json_tree_integer(record, "lostAt");
}

static bool has_time(const struct backup *backup)
{
    return backup->content.taken_at > BACKUP_TIME_UNKNOWN;
}

const char *cli_backup_tell_parts(struct cli *cli, const struct backup *backup)
{
    AUTO_BUF struct buf holds = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        if (parts[i].kind == backup->kind)
            buf_printf(&holds, "%s%s: %zu", holds.size > 0 ? ", " : "", parts[i].name,
                       count_keys(backup, parts[i].prefix));
    return arena_strdup(cli->arena, holds.data);
}

static void describe(struct cli *cli, const struct backup *backup)
{
    cli_field(cli, "Kind", backup_kind_text(backup->kind));
    cli_field(cli, "Cluster", backup->cluster.id[0] != '\0' ? backup->cluster.id : "not known");
    cli_field(cli, "Taken",
              has_time(backup) ? cli_text_time(cli->arena, (double)backup->content.taken_at / 1000)
                               : "not known");
    cli_field(cli, "Holds", cli_backup_tell_parts(cli, backup));
    if (cli_backup_find_loss(backup) != 0)
        cli_field(cli, "Warning", "it was taken after a loss of the state, and may lack work");
    cli_field(cli, "Checked",
              has_time(backup) ? "every record is as it was saved"
                               : "SQLite's pages are sound; the file has no checksum of the whole");
    cli_flush();
}

// `kept` is the folder with the former files, or NULL.
static void put_json(const struct backup *backup, bool is_restored, const char *kept)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_string(&w, "kind", backup->kind == BACKUP_OF_SERVICE ? "marathon" : "registry");
    if (backup->cluster.id[0] != '\0')
        json_key_string(&w, "cluster", backup->cluster.id);
    if (has_time(backup))
        json_key_double(&w, "taken", (double)backup->content.taken_at / 1000);
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        if (parts[i].kind == backup->kind)
            json_key_u64(&w, parts[i].key, count_keys(backup, parts[i].prefix));
    if (cli_backup_find_loss(backup) != 0)
        json_key_double(&w, "lost", (double)cli_backup_find_loss(backup) / 1000);
    json_key_bool(&w, "restored", is_restored);
    if (kept != NULL)
        json_key_string(&w, "kept", kept);
    json_object_close(&w);
    cli_print("%s\n", out.data);
}

// ---- checks ----

static int read_backup(struct cli *cli, const struct target *t, struct backup *ret_backup,
                       struct error *err)
{
    const char *path = cli->words[0];
    struct stat log;
    if (stat(arena_printf(cli->arena, "%s-wal", path), &log) == 0 && log.st_size > 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "%s lacks the changes in %s-wal. Fold them in first: sqlite3 %s 'PRAGMA "
                         "wal_checkpoint'",
                         path, path, path);
    int r = backup_read_file(path, cli->arena, ret_backup, err);
    if (r != 0)
        return r == -EBADMSG ? cli_wrap(err, CLI_ERROR_FAILED, "%s is refused", path) : r;
    if (backup_check_format(ret_backup, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "%s is refused", path);
    if (backup_check_kind(ret_backup->kind, t->kind, err) == 0)
        return 0;
    const char *hint = ret_backup->kind == BACKUP_OF_SERVICE ? "Add --marathon"
                       : ret_backup->kind == BACKUP_OF_REGISTRY
                           ? "Leave --marathon out"
                           : "Give a file of `mesos group backup`";
    return error_set(err, CLI_ERROR_USAGE, "%s is refused: %s. %s", path,
                     arena_strdup(cli->arena, err->text), hint);
}

static bool is_locked(const char *path)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    return fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static bool is_running(struct cli *cli, const struct target *t)
{
    return is_locked(path_in(cli, t, t->file_name, "")) ||
           is_locked(path_in(cli, t, t->log_name, ""));
}

// Finds the directory's cluster. A registry without agents is a fresh start's, and does not count.
static struct cluster_claim find_own_cluster(struct cli *cli, const struct target *t)
{
    struct cluster_claim claim = backup_read_note(t->work_dir, t->file_name);
    struct backup former;
    if (claim.id[0] != '\0' ||
        backup_read_file(path_in(cli, t, t->file_name, ""), cli->arena, &former, NULL) != 0)
        return claim;
    bool counts = former.kind == t->kind &&
                  (t->kind == BACKUP_OF_SERVICE || count_keys(&former, "agents/") > 0);
    return counts ? former.cluster : claim;
}

static bool has_files_of(struct cli *cli, const struct target *t)
{
    AUTO_FREE char *note = backup_note_path(t->work_dir, t->file_name);
    return access(path_in(cli, t, t->file_name, ""), F_OK) == 0 ||
           access(path_in(cli, t, t->file_name, ".in-zookeeper"), F_OK) == 0 ||
           access(path_in(cli, t, t->log_name, ""), F_OK) == 0 || access(note, F_OK) == 0;
}

static int check_target(struct cli *cli, const struct target *t, const struct backup *backup,
                        struct error *err)
{
    bool is_service = t->kind == BACKUP_OF_SERVICE;
    const char *note = path_in(cli, t, t->file_name, ".in-zookeeper");
    struct stat folder;
    if (stat(t->work_dir, &folder) != 0 || !S_ISDIR(folder.st_mode))
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "There is no directory %s. Give the daemon's --work_dir, or make it first",
                         t->work_dir);
    const struct target other = target_of(!is_service, t->work_dir);
    if (has_files_of(cli, &other) && !has_files_of(cli, t))
        return error_set(err, CLI_ERROR_FAILED,
                         "%s is the directory of %s. Give the --work_dir of %s. If both use this "
                         "one, first: touch %s. Remove that file again if you do not restore",
                         t->work_dir, other.daemon, t->daemon, path_in(cli, t, t->file_name, ""));
    if (is_running(cli, t))
        return error_set(err, CLI_ERROR_FAILED,
                         "%s still runs in %s. Stop it, and all other members of its group",
                         t->daemon, t->work_dir);
    if (access(note, F_OK) == 0)
        return error_set(
            err, CLI_ERROR_FAILED,
            "The data was last kept in ZooKeeper, and with --zk the daemon would not use "
            "this file. To go on without ZooKeeper, delete %s",
            note);
    const struct cluster_claim own = find_own_cluster(cli, t);
    if (backup_is_foreign(backup, &own) && !cli_has_flag(cli, "other-cluster"))
        return error_set(
            err, CLI_ERROR_FAILED,
            "%s is a backup of the cluster %s, and %s belongs to %s. %sTo take it all "
            "the same, add --other-cluster",
            cli->words[0], backup->cluster.id, t->work_dir, own.id,
            is_service ? "If the masters have lost their registry too, restore that first. " : "");
    return 0;
}

// Whether the configured masters are the backup's cluster. They may be those of another cluster.
static bool is_own_group(struct cli *cli, const struct target *t, const struct backup *backup)
{
    const struct store_item *framework = backup_find(backup, "framework");
    struct json_tree *info;
    struct error ignored;
    const char *id = "";
    if (backup->kind == BACKUP_OF_REGISTRY)
        return cli_find_cluster_id(cli, &id, &ignored) == 0 &&
               (strcmp(id, backup->cluster.id) == 0 ||
                strcmp(id, find_own_cluster(cli, t).id) == 0);
    if (framework == NULL || cli_app_ask(cli, "GET", "/v2/info", NULL, &info, &ignored) != 0)
        return false;
    id = json_tree_text(info, "frameworkId");
    return id[0] != '\0' && memmem(framework->value, framework->size, id, strlen(id)) != NULL;
}

// Whether the group that has named the cluster `id` is not that of the directory. For a group that
// names none, the masters are asked. A directory without a note leaves it open.
static bool is_other_cluster(struct cli *cli, const struct target *t, const char *id)
{
    const struct cluster_claim own = find_own_cluster(cli, t);
    struct error ignored;
    if (own.id[0] == '\0')
        return false;
    if (id[0] == '\0' && (!cli_knows_master(cli) || cli_find_cluster_id(cli, &id, &ignored) != 0))
        return false;
    return strcmp(id, own.id) != 0;
}

// Only the group of the `backup` counts, or else that of the directory. These commands must also
// work while masters hang, so a process with a time limit looks.
static bool group_serves(struct cli *cli, const struct target *t, const struct backup *backup)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        alarm(LOOK_SECONDS);
        const char *id;
        bool serves =
            cli_group_serves(cli, &id) &&
            (backup != NULL ? is_own_group(cli, t, backup) : !is_other_cluster(cli, t, id));
        _exit(serves ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

// Refuses while the other members serve, since their group would ignore the backup.
static int check_group_stopped(struct cli *cli, const struct target *t, const struct backup *backup,
                               struct error *err)
{
    if (access(path_in(cli, t, t->log_name, ""), F_OK) != 0 || !group_serves(cli, t, backup))
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "The other members still serve, and the group would not use this backup. "
                     "Stop %s on all of them, restore on each, and only then start them. If only "
                     "this member is damaged, use `mesos group reset%s` instead",
                     t->daemon, t->kind == BACKUP_OF_SERVICE ? " --marathon" : "");
}

// ---- replacing ----

static int make_folder(struct cli *cli, const struct target *t, const char *event,
                       const char **ret_folder, struct error *err)
{
    time_t now = time(NULL);
    struct tm tm = {0};
    char text[32];
    strftime(text, sizeof(text), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
    char *folder = arena_printf(cli->arena, "%s/before-%s-%s-XXXXXX", t->work_dir, event, text);
    if (mkdtemp(folder) == NULL)
        return error_errno(err, -errno, "Cannot make a directory in %s", t->work_dir);
    *ret_folder = folder;
    return 0;
}

// `*folder` stays NULL if there is nothing to keep.
static int keep_former(struct cli *cli, const struct target *t, const char **folder,
                       struct error *err)
{
    AUTO_FREE char *note = backup_note_path(t->work_dir, t->file_name);
    const char *paths[] = {
        path_in(cli, t, t->log_name, ""),      path_in(cli, t, t->log_name, "-wal"),
        path_in(cli, t, t->file_name, "-wal"), path_in(cli, t, t->file_name, "-journal"),
        path_in(cli, t, t->file_name, ""),     note};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        if (access(paths[i], F_OK) != 0)
            continue;
        int r = *folder == NULL ? make_folder(cli, t, "restore", folder, err) : 0;
        if (r != 0)
            return r;
        if (rename(paths[i], arena_printf(cli->arena, "%s%s", *folder, strrchr(paths[i], '/'))) !=
            0)
            return error_errno(err, -errno, "Cannot move %s to %s", paths[i], *folder);
    }
    return 0;
}

int cli_restore_write(const struct backup *backup, const char *work_dir, const char *path,
                      struct error *err)
{
    const struct store_batch batch = {.items = backup->content.items,
                                      .count = backup->content.count};
    AUTO_FREE void *data = NULL;
    struct stat owner;
    size_t size = 0;
    int r = sqlite_pack(&batch, &data, &size, err);
    if (r == 0)
        r = seal_add(&data, &size,
                     has_time(backup) ? backup->content.taken_at : BACKUP_TIME_UNKNOWN, err);
    if (r == 0)
        r = file_replace(path, data, size, 0600, err);
    if (r == 0 && geteuid() == 0 && stat(work_dir, &owner) == 0 &&
        lchown(path, owner.st_uid, owner.st_gid) != 0)
        r = error_errno(err, -errno, "Cannot give %s to the owner of its directory", path);
    return r;
}

// Replaces the state. The new file is written first, so a full disk changes nothing.
static int replace(struct cli *cli, const struct target *t, const struct backup *backup,
                   const char **folder, struct error *err)
{
    const char *path = path_in(cli, t, t->file_name, ""),
               *next = path_in(cli, t, t->file_name, ".next");
    AUTO_CLOSE int directory = open(t->work_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = cli_restore_write(backup, t->work_dir, next, err);
    if (r == 0)
        r = keep_former(cli, t, folder, err);
    if (r == 0 && (rename(next, path) != 0 || fsync(directory) != 0))
        r = error_errno(err, -errno, "Cannot write %s", path);
    if (r != 0)
        unlink(next);
    return r;
}

int cli_group_restore(struct cli *cli, struct error *err)
{
    bool is_service = cli_group_is_service(cli), is_check = cli_has_flag(cli, "check");
    const struct target t = target_of(is_service, cli_flag_value(cli, "work-dir"));
    const char *kept = NULL;
    struct backup backup;
    if (t.work_dir == NULL && !is_check)
        return error_set(
            err, CLI_ERROR_USAGE,
            "Give the daemon's --work_dir as --work-dir, or --check to look at the file");
    int r = read_backup(cli, &t, &backup, err);
    if (r == 0 && cli->output != CLI_JSON)
        describe(cli, &backup);
    if (r == 0 && t.work_dir != NULL)
        r = check_target(cli, &t, &backup, err);
    if (r == 0)
        r = join_check_restore(cli, &backup, err);
    if (r == 0 && t.work_dir != NULL)
        r = check_group_stopped(cli, &t, &backup, err);
    if (r == 0 && !is_check)
        r = cli_confirm(cli, err, "Go back to this backup in %s? All later changes are forgotten.",
                        t.work_dir);
    if (r == 0 && !is_check)
        r = replace(cli, &t, &backup, &kept, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        put_json(&backup, !is_check, kept);
    } else if (!is_check) {
        cli_field(cli, "Former files", kept);
        cli_print("\nThe backup is in %s, and counts from the daemon's next start.\n", t.work_dir);
        if (!is_service && cli_has_flag(cli, "forget-masters"))
            cli_print("Restore mesos-marathon too, and then run `mesos cluster start --alone`.\n");
        else
            cli_print("In a group, nothing is restored unless you 1. stop ALL members, 2. restore "
                      "on each, "
                      "3. only then start them.\n");
    }
    return 0;
}

// ---- resetting ----

// Matches "registry.*" and "group.db*", or the service's files, but not those of an agent. The
// copies from before an upgrade stay, since a downgrade needs them.
static bool is_state(const struct target *t, const char *name)
{
    if (strstr(name, ".before-upgrade-") != NULL)
        return false;
    return text_starts_with(name, t->log_name) ||
           strncmp(name, t->file_name, strlen(t->file_name) - strlen("db")) == 0;
}

static int move_state(struct cli *cli, const struct target *t, DIR *files, const char **ret_folder,
                      struct error *err)
{
    int r = make_folder(cli, t, "reset", ret_folder, err);
    for (const struct dirent *file; r == 0 && (file = readdir(files)) != NULL;) {
        const char *path = path_in(cli, t, file->d_name, "");
        if (is_state(t, file->d_name) &&
            rename(path, arena_printf(cli->arena, "%s/%s", *ret_folder, file->d_name)) != 0)
            r = error_errno(err, -errno, "Cannot move %s to %s", path, *ret_folder);
    }
    if (r == 0 && fsync(dirfd(files)) != 0)
        r = error_errno(err, -errno, "Cannot write %s", t->work_dir);
    return r;
}

static int check_reset(struct cli *cli, const struct target *t, struct error *err)
{
    if (access(t->work_dir, R_OK | W_OK | X_OK) != 0)
        return error_errno(err, -errno,
                           "Run this as root, and give the daemon's --work_dir as "
                           "--work-dir. Cannot change %s",
                           t->work_dir);
    if (!has_files_of(cli, t))
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "%s has no state of %s. If the daemon has another --work_dir, give it as "
                         "--work-dir",
                         t->work_dir, t->daemon);
    if (is_running(cli, t))
        return error_set(err, CLI_ERROR_FAILED, "%s still runs in %s. Stop it first", t->daemon,
                         t->work_dir);
    if (access(path_in(cli, t, t->file_name, ".in-zookeeper"), F_OK) == 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "The state of %s is in ZooKeeper, and not in %s. To start empty, give the "
                         "daemon another path in --zk",
                         t->daemon, t->work_dir);
    return 0;
}

int cli_group_reset(struct cli *cli, struct error *err)
{
    bool is_service = cli_group_is_service(cli);
    const char *work_dir = cli_flag_value(cli, "work-dir"), *kept = NULL;
    if (work_dir == NULL) // that of the packages
        work_dir = is_service ? "/var/lib/mesos-marathon" : "/var/lib/mesos";
    const struct target t = target_of(is_service, work_dir);
    int r = check_reset(cli, &t, err);
    if (r == 0 && !cli_has_flag(cli, "force") && !group_serves(cli, &t, NULL))
        r = error_set(err, CLI_ERROR_FAILED,
                      "No quorum of this cluster's other members answers, so %s may get no copy, "
                      "and start empty. Start the others first, and check the address that this "
                      "command asks. If this state must go anyway, add --force",
                      t.daemon);
    if (r == 0)
        r = cli_confirm(cli, err, "Set the state of %s in %s aside?", t.daemon, work_dir);
    if (r == 0)
        r = check_reset(cli, &t, err); // the question may have been open for long
    if (r != 0)
        return r;
    DIR *files = opendir(work_dir);
    if (files == NULL)
        return error_errno(err, -errno, "Cannot read %s", work_dir);
    r = move_state(cli, &t, files, &kept, err);
    closedir(files);
    if (r == 0)
        cli_done(cli, "kept", kept, "reset", "The former state is in %s. Start %s again", kept,
                 t.daemon);
    return r;
}
