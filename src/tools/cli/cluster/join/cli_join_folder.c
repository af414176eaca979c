// SPDX-License-Identifier: Apache-2.0
//
// The member's folder while `init` or `join` fills it. Root writes as the folder's owner, since the
// door runs as that user.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/join/cli_join.h"
#include "membership/locking.h"
#include "membership/restored.h"

const char *join_folder_find(const struct cli *cli)
{
    const char *folder = cli_flag_value(cli, "membership");
    if (folder == NULL)
        folder = getenv(MEMBERSHIP_VARIABLE);
    return folder != NULL && folder[0] != '\0' ? folder : MEMBERSHIP_OF_PACKAGE;
}

static bool has_authority(const struct roster *roster, const char *authority)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    for (size_t i = 0; i < message->n_authorities; i++) {
        char fingerprint[PKI_FINGERPRINT_SIZE];
        if (pki_fingerprint(message->authorities[i], fingerprint, NULL) == 0 &&
            text_is_equal(fingerprint, authority))
            return true;
    }
    return false;
}

int join_folder_check(const char *path, const char *authority, struct error *err)
{
    struct roster *roster;
    struct error why;
    int r = membership_read_roster(path, &roster, &why);
    if (r == -ENOENT)
        return 0;
    if (r < 0)
        return error_set(err, CLI_ERROR_FAILED, "%s. Nothing was changed", why.text);
    bool is_waiting = roster_message(roster)->is_locking;
    if (membership_has_removal(path)) {
        roster_free(roster);
        return error_set(err, CLI_ERROR_FAILED, "%s",
                         is_waiting ? "This machine was removed. First run `mesos cluster lock "
                                      "--undo`, which ends no task"
                                    : MEMBERSHIP_REMOVED_TEXT);
    }
    const char *which = authority == NULL                  ? "a"
                        : has_authority(roster, authority) ? "this"
                                                           : "another";
    const char *way = is_waiting ? "`mesos cluster lock --undo` first, which ends no task"
                                 : "`mesos cluster leave` first, which ends this machine's tasks";
    struct member_machine machine;
    if (authority != NULL && !is_waiting && membership_read_machine(path, &machine, NULL) == 0 &&
        machine.kind == MEMBER_KIND_AGENT)
        fputs(
            "mesos: If a restore has forgotten this machine, add --again, which keeps its tasks\n",
            stderr);
    r = error_set(err, CLI_ERROR_FAILED,
                  "This machine is already a member of %s cluster, which has a master at %s. "
                  "Nothing was changed. `mesos cluster start` starts its daemons. To begin anew, "
                  "run %s",
                  which, roster_master_address(roster_message(roster)->masters[0]).text, way);
    roster_free(roster);
    return r;
}

int join_folder_check_mode(const char *path, struct error *err)
{
    struct stat status;
    if (stat(path, &status) < 0 || !S_ISDIR(status.st_mode) || (status.st_mode & 0777) == 0755)
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "%s has the mode %o. Every user must reach the roster and mesos-door there, "
                     "and only its owner may write. Run: chmod 755 %s",
                     path, (unsigned)(status.st_mode & 0777), path);
}

static int refuse_path(const char *path, struct error *err)
{
    int code = errno;
    return error_set(err, code == EACCES ? CLI_ERROR_DENIED : CLI_ERROR_FAILED,
                     "Cannot write the directory %s: %s%s", path, strerror(code),
                     code == EACCES ? ". Run the command with sudo" : "");
}

static int lock(struct join_folder *folder, struct error *err)
{
    folder->is_new = mkdir(folder->path, 0755) == 0;
    if (!folder->is_new && errno != EEXIST)
        return refuse_path(folder->path, err);
    AUTO_CLOSE int fd = open(folder->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat status;
    if (fd < 0 || fstat(fd, &status) < 0 || access(folder->path, W_OK) < 0)
        return refuse_path(folder->path, err);
    folder->fd = TAKE_FD(fd);
    // Every user reads the roster, whatever the umask is.
    if (folder->is_new && fchmod(folder->fd, 0755) < 0)
        return refuse_path(folder->path, err);
    folder->acts_as_owner = geteuid() == 0 && status.st_uid != 0;
    if (folder->acts_as_owner && (setegid(status.st_gid) < 0 || seteuid(status.st_uid) < 0))
        return refuse_path(folder->path, err);
    folder->is_lock_new = faccessat(folder->fd, MEMBERSHIP_LOCK, F_OK, 0) < 0;
    if (membership_lock(folder->path, &folder->lock_fd, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    return 0;
}

static int find_key(struct join_folder *folder, enum member_kind kind, struct error *err)
{
    int r = membership_read_pem(folder->path, kind, "key.pem", &folder->keys[kind], err);
    if (r != -ENOENT)
        return r;
    r = pki_make_key(&folder->keys[kind], err);
    folder->is_key_new[kind] = r == 0;
    return r < 0 ? r : membership_write_pem(folder->path, kind, "key.pem", folder->keys[kind], err);
}

int join_folder_lock(struct join_folder *folder, const char *path, struct error *err)
{
    *folder = (struct join_folder){.path = path, .fd = -1, .lock_fd = -1};
    return lock(folder, err);
}

// Removes what a restore has left if it was interrupted before it wrote the roster.
static int forget_restore(const struct join_folder *folder, struct error *err)
{
    AUTO_FREE char *former = mem_printf("%s/" RESTORED_FOLDER, folder->path);
    (void)unlinkat(folder->fd, JOIN_RESTORE_MARK, 0);
    return path_remove_tree(former, err);
}

int join_folder_open(struct join_folder *folder, const char *path, enum member_kind kind,
                     struct error *err)
{
    int r = join_folder_lock(folder, path, err);
    if (r == 0)
        r = join_folder_check(path, NULL, err); // another command may just have ended
    if (r == 0)
        r = forget_restore(folder, err);
    if (r == 0)
        r = find_key(folder, MEMBER_KIND_AGENT, err);
    if (r == 0 && kind == MEMBER_KIND_MASTER)
        r = find_key(folder, MEMBER_KIND_MASTER, err);
    return r;
}

static void remove_file(const struct join_folder *folder, const char *name)
{
    (void)unlinkat(folder->fd, name, 0);
}

static int write_files(const struct join_folder *folder, const struct member_machine *machine,
                       const char *const certificates[MEMBER_KIND_COUNT], const char *founding,
                       struct error *err)
{
    // An interrupted command of another kind may have left these.
    remove_file(folder, MEMBERSHIP_FOUNDING);
    remove_file(folder, "master/cert.pem");
    if (machine->kind != MEMBER_KIND_MASTER) {
        remove_file(folder, "master/key.pem");
        (void)unlinkat(folder->fd, "master", AT_REMOVEDIR);
    }
    int r = 0;
    for (enum member_kind kind = 0; r == 0 && kind < MEMBER_KIND_PERSON; kind++)
        if (folder->keys[kind] != NULL)
            r = membership_write_pem(folder->path, kind, "cert.pem", certificates[kind], err);
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_FOUNDING, folder->path);
    if (r == 0 && founding != NULL)
        r = file_replace(path, founding, strlen(founding), 0600, err);
    return r < 0 ? r : membership_write_machine(folder->path, machine, err);
}

int join_folder_fill(const struct join_folder *folder, const struct member_machine *machine,
                     const char *const certificates[MEMBER_KIND_COUNT], const char *founding,
                     const char *roster_json, struct error *err)
{
    struct roster *roster;
    int r = roster_parse(roster_json, strlen(roster_json), &roster, err);
    if (r < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The cluster's roster cannot be read");
    r = write_files(folder, machine, certificates, founding, err);
    if (r == 0)
        r = membership_write_roster(folder->path, roster, err);
    roster_free(roster);
    return r < 0 ? cli_wrap(err, CLI_ERROR_FAILED, "Mend this, and type the command again") : 0;
}

void join_folder_close(struct join_folder *folder, bool undo)
{
    if (undo && folder->is_key_new[MEMBER_KIND_MASTER]) {
        remove_file(folder, LOCKING_FILE);
        (void)unlinkat(folder->fd, LOCKING_STATE, AT_REMOVEDIR);
    }
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++) {
        if (undo && folder->is_key_new[kind]) {
            AUTO_FREE char *key = mem_printf("%s/key.pem", member_kind_name(kind));
            remove_file(folder, key);
            (void)unlinkat(folder->fd, member_kind_name(kind), AT_REMOVEDIR);
        }
        mem_free(folder->keys[kind]);
    }
    if (undo && folder->is_lock_new && folder->lock_fd >= 0)
        remove_file(folder, MEMBERSHIP_LOCK);
    if (folder->acts_as_owner)
        CHECK(seteuid(0) == 0 && setegid(getgid()) == 0);
    if (undo && folder->is_new && folder->fd >= 0)
        (void)rmdir(folder->path);
    fd_close_at(&folder->lock_fd);
    fd_close_at(&folder->fd);
}
