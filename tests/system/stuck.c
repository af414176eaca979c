// SPDX-License-Identifier: Apache-2.0
//
// What hangs for as long as the file exists that STUCK_FILE names. As libnss_stuck.so.2: a name
// service that knows the user "far", who is nobody, and looks for user 54321. By LD_PRELOAD: a disk
// on which nothing can be removed; nor moved while the file of STUCK_MOVES exists. The
// environments of processes cannot be read while the file of STUCK_ENVIRONMENTS exists.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <nss.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

// Each that waits adds a byte to the file.
static void wait_here(const char *variable)
{
    const char *path = getenv(variable);
    int file = path != NULL ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
    if (file >= 0) {
        ssize_t written = write(file, "x", 1);
        (void)written;
        close(file);
    }
    while (path != NULL && access(path, F_OK) == 0)
        usleep(10000);
}

enum nss_status _nss_stuck_getpwnam_r(const char *name, struct passwd *entry, char *space,
                                      size_t size, int *error);
enum nss_status _nss_stuck_getpwnam_r(const char *name, struct passwd *entry, char *space,
                                      size_t size, int *error)
{
    static const char texts[] = "far\0x\0/";
    if (strcmp(name, "far") != 0) {
        *error = ENOENT;
        return NSS_STATUS_NOTFOUND;
    }
    wait_here("STUCK_FILE");
    if (size < sizeof(texts)) {
        *error = ERANGE;
        return NSS_STATUS_TRYAGAIN;
    }
    memcpy(space, texts, sizeof(texts));
    *entry = (struct passwd){.pw_name = space,
                             .pw_passwd = space + 4,
                             .pw_uid = 65534,
                             .pw_gid = 65534,
                             .pw_gecos = space + 5,
                             .pw_dir = space + 6,
                             .pw_shell = space + 6};
    return NSS_STATUS_SUCCESS;
}

enum nss_status _nss_stuck_getpwuid_r(uid_t uid, struct passwd *entry, char *space, size_t size,
                                      int *error);
enum nss_status _nss_stuck_getpwuid_r(uid_t uid, struct passwd *entry, char *space, size_t size,
                                      int *error)
{
    (void)entry;
    (void)space;
    (void)size;
    if (uid == 54321)
        wait_here("STUCK_FILE");
    *error = ENOENT;
    return NSS_STATUS_NOTFOUND;
}

int unlinkat(int directory, const char *name, int flags)
{
    wait_here("STUCK_FILE");
    return (int)syscall(SYS_unlinkat, directory, name, flags);
}

int rename(const char *from, const char *to)
{
    wait_here("STUCK_MOVES");
    return (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int open64(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    unsigned mode =
        (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, unsigned) : 0;
    va_end(rest);
    if (strncmp(path, "/proc/", 6) == 0 && strstr(path, "/environ") != NULL)
        wait_here("STUCK_ENVIRONMENTS");
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
