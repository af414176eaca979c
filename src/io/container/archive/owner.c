// SPDX-License-Identifier: Apache-2.0
//
// The ids of a volume's owner: her own, and the range that her OCI containers have.

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/securebits.h>
#include <sched.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/archive/volume_archive.h"
#include "model/id_range.h"

bool volume_owner_has_id(const struct volume_owner *owner, int64_t id)
{
    return owner->first_id != 0 && id > owner->first_id && id - owner->first_id < ID_RANGE_SIZE;
}

static bool write_map(pid_t pid, const char *name, uint32_t inner, uint32_t own, uint32_t first_id)
{
    AUTO_FREE char *path = mem_printf("/proc/%d/%s", (int)pid, name);
    AUTO_FREE char *text = mem_printf("%u %u 1\n%u %u %d\n", inner, own, first_id + 1, first_id + 1,
                                      ID_RANGE_SIZE - 1);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CLOEXEC);
    return fd >= 0 && write(fd, text, strlen(text)) > 0;
}

static bool take_ids(const struct volume_owner *owner)
{
    return setgroups(0, NULL) == 0 && setgid(owner->gid) == 0 && setuid(owner->uid) == 0 &&
           prctl(PR_SET_DUMPABLE, 0) == 0;
}

// Only root can write the maps, and only from outside. So a child stays behind for that.
static bool enter_range(const struct volume_owner *owner, bool is_root)
{
    int ends[2], status = -1;
    pid_t self = getpid(), child = pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
    if (child < 0)
        return false;
    if (child == 0) {
        char byte;
        close(ends[1]);
        _exit(read(ends[0], &byte, 1) != 1 ||
              !write_map(self, "uid_map", is_root ? 0 : owner->uid, owner->uid, owner->first_id) ||
              !write_map(self, "gid_map", is_root ? 0 : owner->gid, owner->gid, owner->first_id));
    }
    // The capabilities stay until the unshare, in case ordinary users may make no namespaces.
    bool is_made = prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP) == 0 && take_ids(owner) &&
                   unshare(CLONE_NEWUSER) == 0 && write(ends[1], "", 1) == 1;
    int code = is_made ? EPERM : errno;
    close(ends[0]);
    close(ends[1]);
    (void)waitpid(child, &status, 0);
    errno = code;
    return is_made && status == 0;
}

int volume_become_owner(const struct volume_owner *owner, bool is_root, struct error *err)
{
    if (owner->first_id != 0 ? !enter_range(owner, is_root) : !take_ids(owner))
        return error_errno(err, -errno, "Failed to become the user '%s'", owner->user);
    return 0;
}
