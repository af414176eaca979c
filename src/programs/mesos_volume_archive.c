// SPDX-License-Identifier: Apache-2.0
//
//     mesos-volume-archive export|import|send|receive WORK_DIR PATH OWNER SIZE LENGTH [WORD...]
//
// The agent's helper for the content of a persistent volume. `export` and `send` write an archive
// to standard output, and `import` and `receive` read one from standard input. `send` and `receive`
// are the two ends of a move. OWNER may be empty. SIZE is the volume's, and LENGTH is the input's,
// in bytes; 0 means none. The words are those of `struct order`.
//
// A failure is one line on standard error, and an exit status of
// container/archive/volume_archive.h.

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <locale.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "container/archive/volume_archive.h"
#include "container/oci/ranges.h"
#include "container/volume_staging.h"
#include "model/project.h"

enum { WORDS_AT = 7, SYNC_INTERVAL_MS = 500 };

struct order {
    struct volume_place place; // with the words "mount" and "copy"
    struct volume_owner owner; // with the word "ids=FIRST_ID"
    uint64_t size, length;
    bool is_move;
    bool is_users;     // the owner is not root, though this node may not know her
    bool is_members;   // "member": the files are read or written with the owner's rights only
    bool is_live;      // "live": standard input is a socket to the agent
    bool replaces;     // "replace"
    bool closes;       // "close": only the owner may enter the new content
    bool stays_closed; // "stay-closed": likewise, if that is true of the old content
    char ticket[VOLUME_WORD_SIZE];
};

// Ends this process with its parent. Call it after a change of user, which clears that signal.
static void end_with(pid_t parent)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
        _exit(EXIT_FAILURE);
}

static int find_owner(const char *name, struct order *o, struct error *err)
{
    const struct passwd *user = name[0] != '\0' ? getpwnam(name) : NULL;
    o->is_users = name[0] != '\0' && (user == NULL || user->pw_uid != 0);
    if (user == NULL && o->is_members)
        return error_set(err, -EACCES, "This node has no user '%s'", name);
    if (user == NULL || user->pw_uid == 0)
        return o->is_members ? error_set(err, -EACCES, "The user '%s' is root here", name) : 0;
    o->owner = (struct volume_owner){.user = name, .uid = user->pw_uid, .gid = user->pw_gid};
    const struct group *group = getgrgid(o->owner.gid);
    o->owner.group = group != NULL ? group->gr_name : name;
    return 0;
}

static int find_project(const char *name, uint32_t first_id, struct order *o, struct error *err)
{
    if (first_id == 0)
        return error_set(err, -EACCES, "This node knows no range of ids for '%s'", name);
    o->is_users = true;
    o->owner = (struct volume_owner){.user = name, .group = name, .uid = first_id, .gid = first_id};
    return 0;
}

static int become_owner(const struct order *o, bool is_root, struct error *err)
{
    pid_t parent = getppid();
    if (!o->is_members || geteuid() == o->owner.uid)
        return 0;
    int r = volume_become_owner(&o->owner, is_root, err);
    end_with(parent);
    return r;
}

// ---- packing ----

// Fails if the volume was unsealed during the copy, and so may have changed.
static int confirm_seal(void *ctx, struct error *err)
{
    const struct order *o = ctx;
    char ticket[VOLUME_WORD_SIZE];
    if (volume_record_get(&o->place, "ticket", ticket, NULL) < 0 || strcmp(ticket, o->ticket) != 0)
        return error_set(err, -EBUSY, "The volume was unsealed during the copy");
    return 0;
}

// Makes a file without a name on the volume's disk, or returns -1. It is outside of the volume
// where possible, since it would count against a quota there.
static int open_staging(const struct order *o, const struct volume_pack_options *options)
{
    AUTO_CLOSE int fd = -1;
    if (!options->is_mount_point)
        (void)volume_record_open(&o->place, &fd, NULL);
    return openat(fd, fd >= 0 ? "." : o->place.path, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

static int pack(struct order *o, struct error *err)
{
    enum volume_state state;
    int r = o->is_move ? volume_record_get(&o->place, "ticket", o->ticket, err) : 0;
    if (r < 0 || (r = volume_read_state(&o->place, &state, err)) < 0)
        return r;
    if (state == VOLUME_EMPTY)
        return volume_require_open(&o->place, err);
    if (o->is_move && state != VOLUME_SEALED)
        return error_set(err, -EBUSY, "The volume is not sealed");
    if ((r = volume_staging_finish(&o->place, err)) < 0)
        return r;
    const struct volume_pack_options options = {
        .owner = o->owner,
        .is_mount_point = volume_is_mount_point(&o->place),
        .has_checksum = o->is_move,
        .confirm = o->is_move ? confirm_seal : NULL,
        .ctx = o,
    };
    AUTO_CLOSE int fd = open(o->place.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", o->place.path);
    // After a move, the node knows her range only from the volume. That is enough to read it.
    struct stat top;
    if (o->owner.first_id == 0 && fstat(fd, &top) == 0)
        o->owner.first_id = oci_find_default_range(top.st_uid);
    AUTO_CLOSE int staging_fd = o->is_live ? open_staging(o, &options) : -1;
    if ((r = become_owner(o, false, err)) < 0)
        return r;
    r = o->is_live ? volume_pack_moment(fd, STDOUT_FILENO, &options, STDIN_FILENO,
                                        TAKE_FD(staging_fd), err)
                   : volume_pack(fd, STDOUT_FILENO, &options, err);
    bool may_pass = r == -EBUSY || r == -ENOMEM || r == -ENFILE;
    if (r < 0 && o->is_move && !may_pass)
        return -ENOTSUP;
    return r == -EACCES && o->is_members ? error_wrap(err, r, "Ask an admin for this export") : r;
}

// ---- unpacking ----

static int unpack_here(const struct order *o, const struct volume_staging *staging,
                       struct error *err)
{
    const struct volume_unpack_options options = {
        .owner = o->owner,
        .size_max = o->is_move ? 0 : o->size,
        .is_mount_point = staging->is_inside,
        .needs_checksum = o->is_move,
        .is_untrusted = o->is_users && !o->is_move,
        .is_as_owner = o->is_members && geteuid() == 0,
    };
    bool gives = o->owner.user != NULL && geteuid() == 0;
    if (fchdir(staging->new_fd) < 0 ||
        (gives && fchown(staging->new_fd, o->owner.uid, o->owner.gid) < 0))
        return error_errno(err, -errno, "Failed to enter the staging directory");
    int r = become_owner(o, true, err);
    return r < 0 ? r : volume_unpack(STDIN_FILENO, &options, err);
}

// A child unpacks, since it may have to give up root. Meanwhile this process writes the data to the
// disk, so that little is left for the final sync.
static int unpack_in_child(const struct order *o, const struct volume_staging *staging,
                           struct error *err)
{
    int fds[2];
    pid_t self = getpid(), child = pipe2(fds, O_CLOEXEC) < 0 ? -1 : fork();
    if (child < 0)
        return error_errno(err, -errno, "Failed to start a process");
    struct error result = {0};
    if (child == 0) {
        end_with(self);
        result.code = unpack_here(o, staging, &result);
        _exit(write(fds[1], &result, sizeof(result)) < 0 ? EXIT_FAILURE : EXIT_SUCCESS);
    }
    close(fds[1]);
    int sync_code = 0;
    while (poll(&(struct pollfd){.fd = fds[0], .events = POLLIN}, 1, SYNC_INTERVAL_MS) == 0)
        if (syncfs(staging->new_fd) < 0)
            sync_code = -errno;
    ssize_t size = read(fds[0], &result, sizeof(result));
    close(fds[0]);
    (void)waitpid(child, NULL, 0);
    if (size != (ssize_t)sizeof(result))
        return error_set(err, -EIO, "The process that unpacks the archive was killed");
    if (result.code < 0)
        return error_set(err, result.code, "%.*s", (int)sizeof(result.text) - 1, result.text);
    return sync_code < 0 ? error_errno(err, sync_code, "Failed to write the new content") : 0;
}

static int check_import(const struct order *o, struct error *err)
{
    bool has_content;
    struct statvfs fs;
    int r = volume_require_open(&o->place, err);
    if (r < 0 || (r = volume_has_content(o->place.path, &has_content, err)) < 0)
        return r;
    if (has_content && !o->replaces)
        return error_set(err, -EBUSY,
                         "The volume is not empty. To delete its content, give --replace "
                         "(replace=true in the API)");
    if (statvfs(o->place.path, &fs) == 0 && o->length > (uint64_t)fs.f_bavail * fs.f_frsize)
        return error_set(err, -ENOSPC,
                         "The volume's disk has no room for the archive beside the present "
                         "content. Free some space on it");
    return 0;
}

static int check_receive(const struct order *o, struct error *err)
{
    enum volume_state state;
    int r = volume_read_state(&o->place, &state, err);
    if (r == 0 && state != VOLUME_EMPTY)
        return error_set(err, -EBUSY, "The volume has its content already");
    return r < 0 ? r : volume_record_set(&o->place, "state", volume_state_name(state), err);
}

static bool is_closed(int fd)
{
    struct stat there;
    return fstat(fd, &there) == 0 && (there.st_mode & 077) == 0;
}

static int unpack(const struct order *o, struct error *err)
{
    int r = volume_check_disk(&o->place, err);
    if (r < 0)
        return r;
    struct volume_staging staging;
    r = volume_staging_begin(&o->place, &staging, err);
    if (r == 0)
        r = o->is_move ? check_receive(o, err) : check_import(o, err);
    if (r == 0)
        r = unpack_in_child(o, &staging, err);
    if (r == 0 && (o->closes || (o->stays_closed && is_closed(staging.data_fd))) &&
        fchmod(staging.new_fd, 0700) < 0)
        r = error_errno(err, -errno, "Failed to close the new content to other users");
    if (r == 0)
        r = volume_staging_commit(&staging, err);
    if (r == 0 && o->is_move)
        r = volume_record_set(&o->place, "state", volume_state_name(VOLUME_OPEN), err);
    volume_staging_end(&staging);
    return r;
}

// ---- the program ----

static bool has_word(char **words, const char *word)
{
    while (*words != NULL && strcmp(*words, word) != 0)
        words++;
    return *words != NULL;
}

static uint32_t find_first_id(char **words)
{
    uint64_t id = 0;
    for (; *words != NULL; words++)
        if (text_starts_with(*words, "ids="))
            (void)text_parse_u64(*words + strlen("ids="), &id, NULL);
    return id_range_is_valid((uint32_t)id) ? (uint32_t)id : 0;
}

static int exit_status_of(int code, bool is_move)
{
    switch (-code) {
    case EBADMSG:
        return VOLUME_EXIT_BAD_ARCHIVE;
    case ENOTSUP:
        return is_move ? VOLUME_EXIT_UNMOVABLE : VOLUME_EXIT_BAD_ARCHIVE;
    case EBUSY:
        return VOLUME_EXIT_CONFLICT;
    case EFBIG:
        return VOLUME_EXIT_TOO_LARGE;
    case ENOSPC:
    case EDQUOT:
        return VOLUME_EXIT_NO_ROOM;
    case EACCES:
        return VOLUME_EXIT_DENIED;
    case ENODEV:
        return VOLUME_EXIT_DISK_AWAY;
    default:
        return EXIT_FAILURE;
    }
}

int main(int argc, char **argv)
{
    struct order o = {0};
    if (argc < WORDS_AT || text_parse_u64(argv[5], &o.size, NULL) < 0 ||
        text_parse_u64(argv[6], &o.length, NULL) < 0) {
        fputs("mesos-volume-archive is started by mesos-agent only\n", stderr);
        return EXIT_FAILURE;
    }
    end_with(getppid());
    signal(SIGPIPE, SIG_IGN);
    char **words = argv + WORDS_AT;
    o.place =
        (struct volume_place){argv[2], argv[3], has_word(words, "mount"), has_word(words, "copy")};
    o.is_move = strcmp(argv[1], "send") == 0 || strcmp(argv[1], "receive") == 0;
    o.is_members = has_word(words, "member");
    o.is_live = has_word(words, "live");
    o.replaces = has_word(words, "replace");
    o.closes = has_word(words, "close");
    o.stays_closed = has_word(words, "stay-closed");
    bool unpacks = strcmp(argv[1], "import") == 0 || strcmp(argv[1], "receive") == 0;
    if (!unpacks && setlocale(LC_CTYPE, "C.UTF-8") == NULL)
        (void)setlocale(LC_CTYPE, "en_US.UTF-8");
    struct error err;
    int r = owner_is_project(argv[4]) ? find_project(argv[4], find_first_id(words), &o, &err)
                                      : find_owner(argv[4], &o, &err);
    if (o.owner.user != NULL && !o.is_move)
        o.owner.first_id = find_first_id(words);
    if (r == 0)
        r = unpacks ? unpack(&o, &err) : pack(&o, &err);
    if (r == 0)
        return EXIT_SUCCESS;
    fprintf(stderr, "%s\n", err.text);
    return exit_status_of(r, o.is_move);
}
