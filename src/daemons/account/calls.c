// SPDX-License-Identifier: Apache-2.0
//
// The daemon's side of the clerk. The linker sends our calls on paths here (--wrap, meson.build).
// Each makes the real call, and asks the clerk if the kernel denies it. Without a clerk, the real
// call is all that happens.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "clerk.h"
#include "env/env.h"
#include "env/line_queue.h"
#include "env/program.h"

enum { TLS_FILE_SIZE_MAX = 64 * 1024 * 1024 };

static int clerk = -1;

// ---- asking ----

static bool is_denied(bool has_failed)
{
    return has_failed && clerk >= 0 && (errno == EACCES || errno == EPERM);
}

// Some files are read every few seconds, so a repeat is left out.
static void tell_refusal(const char *path)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static char last[PATH_MAX];
    pthread_mutex_lock(&lock);
    bool is_new = strcmp(last, path) != 0;
    snprintf(last, sizeof(last), "%s", path);
    pthread_mutex_unlock(&lock);
    if (is_new)
        log_warning(
            "This daemon has given up root, and may not use '%s'. Root opens only the files "
            "that the settings name, and none in a folder that the daemon's user can "
            "change. Give that user access. Or run the daemon as root: remove "
            "/etc/mesos/user or MESETA_USER, and restart it",
            path);
}

static int exchange(const struct clerk_request *request, struct clerk_answer *ret_answer,
                    int *ret_fd)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    AUTO_CLOSE int own = ends[0];
    int r = clerk_send(clerk, request, sizeof(*request), ends[1]);
    close(ends[1]);
    if (r == -EPIPE || r == -ECONNRESET) {
        log_error("The process mesos-files, which opens this daemon's files, has ended. So the "
                  "daemon ends too");
        (void)kill(getpid(), SIGTERM);
    }
    return r < 0 ? r : clerk_receive(own, ret_answer, sizeof(*ret_answer), ret_fd);
}

struct question {
    enum clerk_call call;
    const char *path, *other;
    int flags;
    unsigned number;
    void *ret_status;
    bool is_quiet; // a refusal is no trouble
};

// Returns what the call returns, with errno. A refusal is EACCES.
static int ask(struct question q)
{
    struct clerk_request request = {.call = q.call, .flags = q.flags, .number = q.number};
    struct clerk_answer answer = {0};
    int fd = -1;
    snprintf(request.path, sizeof(request.path), "%s", q.path);
    snprintf(request.other, sizeof(request.other), "%s", q.other != NULL ? q.other : "");
    int r = exchange(&request, &answer, &fd);
    if (r == 0 && answer.is_refused && !q.is_quiet)
        tell_refusal(q.path);
    if (r == 0)
        r = answer.is_refused ? -EACCES : -answer.error;
    if (r < 0) {
        errno = -r;
        return -1;
    }
    if (q.ret_status != NULL)
        memcpy(q.ret_status, &answer.status, sizeof(answer.status));
    return q.call == CLERK_OPEN ? fd : 0;
}

static int ask_open(const char *path, int flags, mode_t mode)
{
    return ask((struct question){.call = CLERK_OPEN, .path = path, .flags = flags, .number = mode});
}

static int ask_status(enum clerk_call call, const char *path, void *ret_status)
{
    return ask(
        (struct question){.call = call, .path = path, .ret_status = ret_status, .is_quiet = true});
}

// ---- the C library ----

// NOLINTBEGIN(bugprone-reserved-identifier)
#define WRAP(type, name, parameters)                                                               \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    __attribute__((used)) type __wrap_##name parameters

WRAP(int, open64, (const char *path, int flags, ...))
{
    va_list more;
    va_start(more, flags);
    bool has_mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
    mode_t mode = has_mode ? va_arg(more, mode_t) : 0;
    va_end(more);
    int fd = __real_open64(path, flags, mode);
    return is_denied(fd < 0) ? ask_open(path, flags, mode) : fd;
}

WRAP(FILE *, fopen64, (const char *path, const char *mode))
{
    FILE *file = __real_fopen64(path, mode);
    if (!is_denied(file == NULL) || mode[0] != 'r')
        return file;
    int fd = ask_open(path, O_RDONLY, 0);
    return fd < 0 ? NULL : fdopen(fd, mode);
}

WRAP(DIR *, opendir, (const char *path))
{
    DIR *folder = __real_opendir(path);
    if (!is_denied(folder == NULL))
        return folder;
    int fd = ask_open(path, O_RDONLY | O_DIRECTORY, 0);
    return fd < 0 ? NULL : fdopendir(fd);
}

WRAP(int, mkostemp64, (char *pattern, int flags))
{
    int fd = __real_mkostemp64(pattern, flags);
    if (!is_denied(fd < 0))
        return fd;
    do {
        snprintf(pattern + strlen(pattern) - 6, 7, "%06x", (unsigned)env_random_u64() & 0xffffff);
        fd = ask_open(pattern, flags | O_RDWR | O_CREAT | O_EXCL, 0600);
    } while (fd < 0 && errno == EEXIST);
    return fd;
}

WRAP(int, stat64, (const char *path, void *ret_status))
{
    int r = __real_stat64(path, ret_status);
    return is_denied(r < 0) ? ask_status(CLERK_STAT, path, ret_status) : r;
}

WRAP(int, lstat64, (const char *path, void *ret_status))
{
    int r = __real_lstat64(path, ret_status);
    return is_denied(r < 0) ? ask_status(CLERK_LSTAT, path, ret_status) : r;
}

WRAP(int, statvfs64, (const char *path, struct statvfs *ret_status))
{
    int r = __real_statvfs64(path, ret_status);
    if (!is_denied(r < 0))
        return r;
    AUTO_CLOSE int fd = ask_open(path, O_RDONLY, 0);
    return fd < 0 ? -1 : fstatvfs(fd, ret_status);
}

WRAP(int, access, (const char *path, int mode))
{
    int r = __real_access(path, mode);
    if (!is_denied(r < 0) || (mode & X_OK) != 0)
        return r;
    if (mode == F_OK)
        return ask_status(CLERK_STAT, path, NULL);
    // Nothing is opened here, because closing a file drops SQLite's locks on it.
    return ask((struct question){.call = CLERK_STAT, .path = path});
}

// The clerk comes first. An agent may share a folder below /tmp, so that must be root's too.
WRAP(int, mkdir, (const char *path, mode_t mode))
{
    if (clerk < 0)
        return __real_mkdir(path, mode);
    int r =
        ask((struct question){.call = CLERK_MKDIR, .path = path, .number = mode, .is_quiet = true});
    return is_denied(r < 0) ? __real_mkdir(path, mode) : r;
}

WRAP(int, unlink, (const char *path))
{
    int r = __real_unlink(path);
    return is_denied(r < 0) ? ask((struct question){.call = CLERK_UNLINK, .path = path}) : r;
}

WRAP(int, rename, (const char *from, const char *to))
{
    int r = __real_rename(from, to);
    if (!is_denied(r < 0))
        return r;
    return ask((struct question){.call = CLERK_RENAME, .path = from, .other = to});
}

WRAP(int, renameat2, (int from_fd, const char *from, int to_fd, const char *to, unsigned flags))
{
    int r = __real_renameat2(from_fd, from, to_fd, to, flags);
    if (!is_denied(r < 0) || from_fd != AT_FDCWD || to_fd != AT_FDCWD)
        return r;
    return ask(
        (struct question){.call = CLERK_RENAME, .path = from, .other = to, .flags = (int)flags});
}

WRAP(int, symlink, (const char *target, const char *path))
{
    int r = __real_symlink(target, path);
    if (!is_denied(r < 0))
        return r;
    return ask((struct question){.call = CLERK_SYMLINK, .path = path, .other = target});
}

WRAP(int, chmod, (const char *path, mode_t mode))
{
    int r = __real_chmod(path, mode);
    if (!is_denied(r < 0))
        return r;
    return ask((struct question){.call = CLERK_CHMOD, .path = path, .number = mode});
}

WRAP(int, fchmod, (int fd, mode_t mode))
{
    int r = __real_fchmod(fd, mode);
    if (!is_denied(r < 0))
        return r;
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof(path) - 1) < 0)
        return -1;
    return ask((struct question){.call = CLERK_CHMOD, .path = path, .number = mode});
}

WRAP(int, lchown, (const char *path, uid_t uid, gid_t gid))
{
    int r = __real_lchown(path, uid, gid);
    if (!is_denied(r < 0) || uid != (uid_t)-1)
        return r;
    return ask((struct question){.call = CLERK_CHGRP, .path = path, .number = gid});
}

// ---- OpenSSL, which opens files by itself ----

struct copy {
    int fd;
    char path[32];
};

static void copy_close(struct copy *copy)
{
    fd_close_at(&copy->fd);
}

#define AUTO_COPY(name) __attribute__((cleanup(copy_close))) struct copy name = {.fd = -1}

// Returns `path`, or the path of a copy in memory if only the clerk can open the file.
static const char *make_readable(const char *path, struct copy *copy)
{
    AUTO_FREE char *data = NULL;
    size_t size;
    if (clerk < 0 || __real_access(path, R_OK) == 0)
        return path;
    if (file_read(path, TLS_FILE_SIZE_MAX, &data, &size, NULL) != 0)
        return path;
    if (program_open_memory(data, size, &copy->fd, NULL) < 0)
        return path;
    snprintf(copy->path, sizeof(copy->path), "/proc/self/fd/%d", copy->fd);
    return copy->path;
}

WRAP(int, SSL_CTX_use_certificate_chain_file, (SSL_CTX * context, const char *path))
{
    AUTO_COPY(copy);
    return __real_SSL_CTX_use_certificate_chain_file(context, make_readable(path, &copy));
}

WRAP(int, SSL_CTX_use_PrivateKey_file, (SSL_CTX * context, const char *path, int type))
{
    AUTO_COPY(copy);
    return __real_SSL_CTX_use_PrivateKey_file(context, make_readable(path, &copy), type);
}

WRAP(int, SSL_CTX_load_verify_file, (SSL_CTX * context, const char *path))
{
    AUTO_COPY(copy);
    return __real_SSL_CTX_load_verify_file(context, make_readable(path, &copy));
}

WRAP(STACK_OF(X509_NAME) *, SSL_load_client_CA_file, (const char *path))
{
    AUTO_COPY(copy);
    return __real_SSL_load_client_CA_file(make_readable(path, &copy));
}

// ---- SQLite, which has a table of its calls ----

static int open_for_sqlite(const char *path, int flags, int mode)
{
    return __wrap_open64(path, flags, mode);
}

void calls_use_clerk(int socket)
{
    sqlite3_vfs *files = sqlite3_vfs_find(NULL);
    files->xSetSystemCall(files, "open", (sqlite3_syscall_ptr)open_for_sqlite);
    files->xSetSystemCall(files, "access", (sqlite3_syscall_ptr)__wrap_access);
    files->xSetSystemCall(files, "stat", (sqlite3_syscall_ptr)__wrap_stat64);
    files->xSetSystemCall(files, "lstat", (sqlite3_syscall_ptr)__wrap_lstat64);
    files->xSetSystemCall(files, "unlink", (sqlite3_syscall_ptr)__wrap_unlink);
    files->xSetSystemCall(files, "fchmod", (sqlite3_syscall_ptr)__wrap_fchmod);
    line_queue_keep_fd(socket);
    clerk = socket;
}
// NOLINTEND(bugprone-reserved-identifier)
