// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster backup`. The service's state comes before the registry, so the registry knows
// every agent and account that the service's state names.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "api/version.h"
#include "auth/roster_address.h"
#include "base/compression.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/backup/cli_cluster_backup.h"
#include "cli/cluster/group/cli_backup.h"
#include "membership/locking.h"

#define KEYS_TEXT "holds the cluster's keys: whoever has it can take the cluster over"

enum { DEPTH_MAX = 8, FILE_SIZE_MAX = 64 << 20, USAGE_SILENCE_S = 120 };

struct saving {
    struct cli *cli;
    const struct own_master *own;
    struct archive_writer writer;
    bool replaces; // a file of that name
};

int save_act_as_master(struct cli *cli, struct own_master *ret_own, struct error *err)
{
    struct own_master own = {.folder = join_folder_find(cli)};
    if (membership_read_machine(own.folder, &own.machine, NULL) < 0 ||
        own.machine.kind != MEMBER_KIND_MASTER || locking_is_waiting(own.folder))
        return error_set(err, CLI_ERROR_FAILED,
                         "This machine is no master of a secure cluster, so run this on a master. "
                         "For a cluster that was set up by hand, use `mesos group %s`",
                         cli_command_word(cli->command));
    if (!membership_has_key(own.folder, TLS_KIND_MASTER))
        return error_set(err, CLI_ERROR_DENIED, "Only root can do this. Run the command with sudo");
    if (membership_has_removal(own.folder))
        return error_set(err, CLI_ERROR_FAILED, MEMBERSHIP_REMOVED_TEXT);
    text_format(own.address.host, sizeof(own.address.host), "%s", own.machine.address);
    own.address.port = own.machine.port;
    *ret_own = own;
    return join_act_as_machine(cli, own.folder, err);
}

int save_check_room(struct cli *cli, const char *path, uint64_t size, struct error *err)
{
    struct statvfs disk = {0};
    char *place = arena_strdup(cli->arena, path);
    while (statvfs(place, &disk) < 0) {
        if (errno != ENOENT || strlen(place) <= 1)
            return error_errno(err, -errno, "Cannot use %s", path);
        place = dirname(place);
    }
    uint64_t room = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (room >= size || disk.f_blocks == 0) // some file systems tell no size
        return 0;
    return error_set(err, CLI_ERROR_FAILED, "%s needs %s, and its disk has only %s free. Make room",
                     path, cli_text_bytes(cli->arena, size), cli_text_bytes(cli->arena, room));
}

// ---- the parts ----

static void add_manifest(struct saving *s)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_i64(&w, "format", CONTENTS_FORMAT);
    json_key_string(&w, "release", MESETA_VERSION);
    json_key_string(&w, "master", s->own->machine.name);
    json_key_i64(&w, "taken", s->writer.time);
    json_key_string(&w, "warning", "This backup " KEYS_TEXT);
    json_object_close(&w);
    archive_add(&s->writer, PART_MANIFEST, 0600, text.data, text.size);
}

static int add_state(struct saving *s, bool of_service, struct error *err)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    int r = cli_group_fetch_backup(s->cli, of_service, &bytes, err);
    if (r != 0)
        return cli_wrap(err, r, "Cannot save %s",
                        of_service ? "the apps and jobs" : "the cluster state");
    archive_add(&s->writer, of_service ? PART_SERVICE : PART_REGISTRY, 0600, bytes.data,
                bytes.size);
    return 0;
}

// Gives `file` only the access that is left behind `directory`. Where the directory alone has kept
// others out, the file takes its owner or group, so that a daemon can still read it.
static void narrow_access(struct stat *file, const struct stat *directory)
{
    if ((directory->st_mode & S_IXOTH) != 0)
        return;
    mode_t of_others = file->st_mode & S_IRWXO;
    bool admits_group = (directory->st_mode & S_IXGRP) != 0;
    const struct passwd *owner = getpwuid(file->st_uid);
    bool admits_owner = admits_group && owner != NULL && owner->pw_gid == directory->st_gid;
    if (file->st_uid == 0 || (!admits_owner && file->st_uid != directory->st_uid))
        file->st_uid = of_others != 0 ? directory->st_uid : 0;
    file->st_mode &= ~(mode_t)S_IRWXO;
    if (admits_group && file->st_gid == directory->st_gid)
        return;
    file->st_gid = directory->st_gid;
    file->st_mode = (file->st_mode & ~(mode_t)S_IRWXG) | (admits_group ? of_others << 3 : 0);
}

// A link comes back as a copy, which the directories above its target no longer protect.
static struct archive_access find_access(struct arena *arena, const char *path, struct stat file)
{
    struct stat link, directory;
    char target[PATH_MAX];
    if (lstat(path, &link) < 0 || S_ISLNK(link.st_mode)) {
        if (realpath(path, target) == NULL)
            return (struct archive_access){.mode = file.st_mode & S_IRWXU};
        for (char *slash; (slash = strrchr(target, '/')) != NULL && slash != target;) {
            *slash = '\0';
            narrow_access(&file, stat(target, &directory) == 0 ? &directory : &(struct stat){0});
        }
    }
    const struct passwd *user = getpwuid(file.st_uid);
    const struct group *group = getgrgid(file.st_gid);
    return (struct archive_access){
        .mode = group != NULL ? file.st_mode : file.st_mode & ~(mode_t)S_IRWXG,
        .user = user != NULL ? arena_strdup(arena, user->pw_name) : NULL,
        .group = group != NULL ? arena_strdup(arena, group->gr_name) : NULL};
}

// Adds a file, or all files below a directory. What is missing, or has just gone, is no error.
// NOLINTNEXTLINE(misc-no-recursion)
static int add_tree(struct saving *s, const char *path, const char *name, int depth,
                    struct error *err)
{
    struct arena *arena = s->cli->arena;
    struct stat file;
    // The owner of the membership directory is less than root, so its links are not followed.
    if ((text_starts_with(name, PART_MEMBER) ? lstat : stat)(path, &file) < 0)
        return errno == ENOENT ? 0 : error_errno(err, -errno, "Cannot read %s", path);
    if (S_ISREG(file.st_mode)) {
        AUTO_FREE char *data = NULL;
        size_t size = 0;
        if (!archive_takes_name(name))
            return error_set(err, CLI_ERROR_FAILED, "A backup cannot name %s. Rename it", path);
        int r = file_read(path, FILE_SIZE_MAX, &data, &size, err);
        if (r == 0)
            archive_add_file(&s->writer, name, find_access(arena, path, file), data, size);
        return r == -ENOENT ? 0 : r;
    }
    if (!S_ISDIR(file.st_mode) || depth == DEPTH_MAX)
        return 0;
    if (text_starts_with(name, PART_SETTINGS) && archive_takes_name(name))
        archive_add_directory(&s->writer, name, find_access(arena, path, file));
    DIR *files = opendir(path);
    int r = files != NULL ? 0 : error_errno(err, -errno, "Cannot read %s", path);
    for (const struct dirent *one; files != NULL && r == 0 && (one = readdir(files)) != NULL;)
        if (one->d_name[0] != '.')
            r = add_tree(s, arena_printf(arena, "%s/%s", path, one->d_name),
                         arena_printf(arena, "%s/%s", name, one->d_name), depth + 1, err);
    if (files != NULL)
        closedir(files);
    return r;
}

static int add_files(struct saving *s, struct error *err)
{
    int r = add_tree(s, s->own->folder, "mesos-member", 0, err);
    if (strcmp(s->own->folder, MEMBERSHIP_OF_PACKAGE) != 0)
        return r; // daemons that somebody else starts have their settings elsewhere
    for (const char *const *root = archive_settings_roots; r == 0 && *root != NULL; root++)
        r = add_tree(s, arena_printf(s->cli->arena, "/%s", *root), *root, 0, err);
    return r;
}

// Adds a master's usage: the tasks that ended while it led. An absent master must not stop backups.
static void add_usage(struct saving *s, const Meseta__Roster__Roster__Master *master)
{
    struct cli *cli = s->cli;
    struct address address;
    const struct cli_request request = {.method = "GET",
                                        .address = &address,
                                        .target = "/usage/backup",
                                        .silence_s = USAGE_SILENCE_S,
                                        .on_data = archive_append,
                                        .ctx = &s->writer};
    struct cli_answer answer;
    struct error why;
    archive_begin_part(&s->writer);
    int r = address_parse(roster_master_address(master).text, ADDRESS_PORT_MASTER, &address, &why);
    if (r == 0)
        r = cli_http_ask(cli, &request, &answer, &why);
    if (r == 0 && answer.status == 204)
        return;
    if (r == 0 && cli_http_check(&answer, "It", CLI_MASTER_LOGIN, &why) == 0)
        archive_end_part(&s->writer, arena_printf(cli->arena, PART_USAGE "%s.db", master->name),
                         0600);
    else if (s->writer.code == 0)
        fprintf(stderr, "Warning: the backup lacks the usage history of %s: %s\n", master->name,
                cli_clean(cli->arena, why.text));
}

static int add_parts(struct saving *s, struct error *err)
{
    struct roster *roster;
    int r = membership_read_roster(s->own->folder, &roster, err);
    if (r != 0)
        return r;
    add_manifest(s);
    if (!cli_has_flag(s->cli, "no-service"))
        r = add_state(s, true, err);
    if (r == 0)
        r = add_state(s, false, err);
    if (r == 0)
        r = add_files(s, err);
    for (size_t i = 0; r == 0 && i < roster_message(roster)->n_masters; i++)
        add_usage(s, roster_message(roster)->masters[i]);
    roster_free(roster);
    return r;
}

// ---- the file ----

const char *save_tell_loss(const struct contents *former, const struct contents *next)
{
    const char *loss = cli_backup_tell_loss(&former->registry, &next->registry);
    if (loss != NULL || !former->has_service)
        return loss;
    return next->has_service ? cli_backup_tell_loss(&former->service, &next->service)
                             : "lacks the apps and jobs";
}

// Only an empty file or an earlier backup of this cluster may be replaced.
static int prepare_replacing(struct cli *cli, const char *path, const struct contents *next,
                             struct error *err)
{
    AUTO_CONTENTS struct contents former = CONTENTS_INIT;
    struct error why;
    struct stat file;
    if (stat(path, &file) != 0 || (S_ISREG(file.st_mode) && file.st_size == 0))
        return 0;
    if (contents_read(path, cli->arena, &former, &why) != 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "%s is not replaced, since %s. Save the backup under another name", path,
                         why.text);
    if (backup_is_foreign(&former.registry, &next->registry.cluster))
        return error_set(err, CLI_ERROR_USAGE,
                         "%s is a backup of another cluster. Save the backup under another name",
                         path);
    const char *loss = save_tell_loss(&former, next);
    if (loss == NULL)
        return 0;
    const char *kept = arena_printf(cli->arena, "%s.before-%s", path, cli_backup_name_now(cli));
    if (rename(path, kept) < 0)
        return error_errno(err, -errno, "Cannot keep the former backup, so %s stays", path);
    cli_done(cli, "file", kept, "kept", "Kept the former backup as %s, since the new one %s", kept,
             loss);
    return 0;
}

// Opens the new file. It has no name until it is complete, if the file system can do that.
static int open_new(const char *directory, const char *temporary, bool *ret_is_named)
{
    int fd = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    *ret_is_named = fd < 0;
    return fd >= 0 ? fd : open(temporary, O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
}

// Writes the backup, and then reads it back with the checks of a restore.
static int fill(struct saving *s, const char *path, struct error *err)
{
    AUTO_CONTENTS struct contents saved = CONTENTS_INIT;
    int r = add_parts(s, err);
    if (r != 0)
        return r;
    if (archive_finish(&s->writer) < 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot write %s: %s", path,
                         strerror(-s->writer.code));
    if (contents_read_file(fcntl(s->writer.fd, F_DUPFD_CLOEXEC, 0), s->cli->arena, &saved, err) !=
        0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The backup is not saved");
    if (saved.has_service && cli_backup_find_loss(&saved.service) != 0)
        fputs("Warning: this backup is from after a loss of the state. See `mesos status`\n",
              stderr);
    return s->replaces ? prepare_replacing(s->cli, path, &saved, err) : 0;
}

int save_cluster(struct cli *cli, const struct own_master *own, const char *path, struct error *err)
{
    const char *directory = dirname(arena_strdup(cli->arena, path));
    const char *temporary = arena_printf(cli->arena, "%s.part-%d", path, (int)getpid());
    bool is_named;
    AUTO_CLOSE int fd = open_new(directory, temporary, &is_named);
    if (fd < 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot write %s: %s", path, strerror(errno));
    struct saving s = {
        .cli = cli, .own = own, .writer = {.fd = fd, .time = (int64_t)cli_now()}, .replaces = true};
    int r = fill(&s, path, err);
    archive_writer_free(&s.writer);
    AUTO_CLOSE int place = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const char *unnamed = arena_printf(cli->arena, "/proc/self/fd/%d", fd);
    if (r == 0 &&
        ((!is_named && linkat(AT_FDCWD, unnamed, AT_FDCWD, temporary, AT_SYMLINK_FOLLOW) < 0) ||
         rename(temporary, path) < 0 || (place >= 0 && fsync(place) < 0)))
        r = error_set(err, CLI_ERROR_FAILED, "Cannot write %s: %s", path, strerror(errno));
    if (r != 0)
        (void)unlink(temporary);
    else
        cli_done(cli, "file", path, "saved", "Saved %s to %s",
                 cli_text_bytes(cli->arena, s.writer.size), path);
    return r;
}

// Makes the backup in a nameless file first, so that only a complete and checked backup is piped.
static int save_to_output(struct cli *cli, const struct own_master *own, struct error *err)
{
    if (isatty(STDOUT_FILENO))
        return error_set(err, CLI_ERROR_USAGE,
                         "Standard output is a terminal. Name a file, or use a pipe");
    char *temporary = arena_strdup(cli->arena, "/var/tmp/mesos-backup-XXXXXX");
    AUTO_CLOSE int fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0 || unlink(temporary) < 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot write to /var/tmp: %s", strerror(errno));
    struct saving s = {.cli = cli, .own = own, .writer = {.fd = fd, .time = (int64_t)cli_now()}};
    int r = fill(&s, temporary, err);
    archive_writer_free(&s.writer);
    if (r != 0)
        return r;
    char piece[PIPE_BUF];
    ssize_t size;
    for (off_t done = 0; (size = pread(fd, piece, sizeof(piece), done)) > 0; done += size)
        if (fwrite(piece, 1, (size_t)size, stdout) != (size_t)size)
            break;
    if (size != 0 || fflush(stdout) != 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot write the backup: %s", strerror(errno));
    return 0;
}

int cli_cluster_backup(struct cli *cli, struct error *err)
{
    struct own_master own;
    struct stat file;
    if (cli_has_flag(cli, "scheduled") == (cli->word_count > 0))
        return error_set(err, CLI_ERROR_USAGE,
                         "Give either a file, as in `mesos cluster backup cluster.tar`, or "
                         "--scheduled");
    if (cli_has_flag(cli, "scheduled"))
        return schedule_run(cli, err);
    const char *path = cli->words[0];
    int r = save_act_as_master(cli, &own, err);
    if (r != 0)
        return r;
    if (strcmp(path, "-") == 0)
        return save_to_output(cli, &own, err);
    if (compression_of_name(path) != NULL)
        return error_set(
            err, CLI_ERROR_USAGE,
            "A backup is a plain tar file. Give it a name that ends with .tar, or pipe "
            "`mesos cluster backup -` into %s",
            compression_of_name(path));
    if (stat(path, &file) == 0 && S_ISDIR(file.st_mode))
        path = arena_printf(cli->arena, "%s/cluster-%s-%s.tar", path, own.machine.name,
                            cli_backup_name_now(cli));
    else if (text_ends_with(path, "/"))
        return error_set(err, CLI_ERROR_USAGE, "There is no directory %s", path);
    r = save_cluster(cli, &own, path, err);
    if (r == 0)
        cli_say(cli, "It " KEYS_TEXT ". Keep it secret, and copy it off the masters.");
    return r;
}
