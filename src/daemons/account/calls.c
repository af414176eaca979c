// SPDX-License-Identifier: Apache-2.0
//
// The daemon's side of the clerk (clerk.c). The linker redirects our system calls on paths here
// (--wrap, meson.build). Each wrapper makes the real call, and asks the clerk if the kernel denies
// it. Without a clerk, only the real call happens.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <pthread.h>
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
static const struct clerk_rules *rules;

// ---- asking ----

static bool is_denied(bool has_failed)
{
    return has_failed && clerk >= 0 && (errno == EACCES || errno == EPERM);
}

// Logs a refusal, unless it repeats the last refusal. Some files are read every few seconds.
static void tell_refusal(const char *path)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static char last[PATH_MAX];
    pthread_mutex_lock(&lock);
    bool is_new = strcmp(last, path) != 0;
    snprintf(last, sizeof(last), "%s", path);
    pthread_mutex_unlock(&lock);
    if (is_new)
        log_warning("This daemon has given up root, and may not use '%s'. Root opens only the "
                    "files that the settings name, and none in a directory that the daemon's user "
                    "can change. Give that user access. Or run the daemon as root: remove "
                    "/etc/mesos/user or MESETA_USER, and restart it",
                    path);
}

struct question {
    enum clerk_call call;
    const char *path, *other; // `other` is a plain name
    int flags;
    mode_t mode;
    struct stat *ret_status;
    bool is_quiet; // a refusal is no trouble
};

// Returns what follows the place's path in `path`: "" for the place itself. NULL: it is elsewhere.
static const char *find_name(const char *place, const char *path)
{
    size_t size = strlen(place);
    while (size > 0 && place[size - 1] == '/')
        size--;
    if (strncmp(path, place, size) != 0 || (path[size] != '/' && path[size] != '\0'))
        return NULL;
    return path + size + strspn(path + size, "/");
}

// Splits the path into a place and a name. The clerk checks again, so a mistake here opens nothing.
static bool make_request(const struct question *q, struct clerk_request *ret_request)
{
    struct clerk_request request = {.call = q->call, .flags = q->flags, .mode = q->mode};
    if (q->other != NULL && strlen(q->other) > NAME_MAX)
        return false;
    snprintf(request.other, sizeof(request.other), "%s", q->other != NULL ? q->other : "");
    for (request.place = 0; request.place < rules->place_count; request.place++) {
        const char *name = find_name(rules->places[request.place].path, q->path);
        if (name == NULL || strlen(name) > NAME_MAX)
            continue;
        snprintf(request.name, sizeof(request.name), "%s", name);
        if (clerk_allows(rules, &request)) {
            *ret_request = request;
            return true;
        }
    }
    return false;
}

static int exchange(const struct question *q, struct clerk_answer *ret_answer, int *ret_fd)
{
    struct clerk_request request;
    int ends[2];
    if (!make_request(q, &request))
        return -CLERK_REFUSED;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    AUTO_CLOSE int own = ends[0];
    int r = clerk_send(clerk, &request, sizeof(request), ends[1]);
    close(ends[1]);
    if (r == 0)
        r = clerk_receive(own, ret_answer, sizeof(*ret_answer), ret_fd);
    return r < 0 ? r : -ret_answer->error;
}

// Returns what the call returns, with errno. A refusal is EACCES.
static int ask(struct question q)
{
    struct clerk_answer answer = {0};
    int fd = -1;
    int r = exchange(&q, &answer, &fd);
    if (r == -CLERK_REFUSED && !q.is_quiet)
        tell_refusal(q.path);
    if (r < 0) {
        errno = r == -CLERK_REFUSED ? EACCES : -r;
        return -1;
    }
    if (q.ret_status != NULL)
        *q.ret_status = answer.status;
    return q.call == CLERK_OPEN ? fd : 0;
}

static int ask_open(const char *path, int flags, mode_t mode)
{
    return ask((struct question){.call = CLERK_OPEN, .path = path, .flags = flags, .mode = mode});
}

static int ask_status(const char *path, struct stat *ret_status)
{
    return ask((struct question){
        .call = CLERK_STAT, .path = path, .ret_status = ret_status, .is_quiet = true});
}

static int ask_rename(const char *from, const char *to, unsigned flags)
{
    size_t size = (size_t)(basename(from) - from);
    if (strncmp(from, to, size) != 0)
        return -1; // they are in different folders, and the denial stands
    return ask((struct question){
        .call = CLERK_RENAME, .path = from, .other = to + size, .flags = (int)flags});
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
    return is_denied(r < 0) ? ask_status(path, ret_status) : r;
}

WRAP(int, lstat64, (const char *path, void *ret_status))
{
    int r = __real_lstat64(path, ret_status);
    return is_denied(r < 0) ? ask_status(path, ret_status) : r;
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
    // Nothing is opened here, because closing a file drops SQLite's locks on it.
    struct stat status = {0};
    if (ask((struct question){
            .call = CLERK_STAT, .path = path, .ret_status = &status, .is_quiet = mode == F_OK}) < 0)
        return -1;
    if (mode == F_OK)
        return 0;
    const struct question opening = {
        .call = CLERK_OPEN, .path = path, .flags = (mode & W_OK) != 0 ? O_RDWR : O_RDONLY};
    if (!S_ISDIR(status.st_mode) && make_request(&opening, &(struct clerk_request){0}))
        return 0;
    tell_refusal(path);
    errno = EACCES;
    return -1;
}

// Asks the clerk first: an agent may share a directory below /tmp, so root must own that too.
WRAP(int, mkdir, (const char *path, mode_t mode))
{
    if (clerk < 0)
        return __real_mkdir(path, mode);
    int r = ask((struct question){.call = CLERK_MKDIR, .path = path, .is_quiet = true});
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
    return is_denied(r < 0) ? ask_rename(from, to, 0) : r;
}

WRAP(int, renameat2, (int from_fd, const char *from, int to_fd, const char *to, unsigned flags))
{
    int r = __real_renameat2(from_fd, from, to_fd, to, flags);
    if (!is_denied(r < 0) || from_fd != AT_FDCWD || to_fd != AT_FDCWD)
        return r;
    return ask_rename(from, to, flags);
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
    return ask((struct question){.call = CLERK_CHMOD, .path = path, .mode = mode});
}

// Returns the path in work_dir by which the daemon has opened this file, or NULL.
static char *find_state_file(int fd)
{
    char link[32], real[PATH_MAX] = "";
    struct stat opened, found = {0};
    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (readlink(link, real, sizeof(real) - 1) < 0 || fstat(fd, &opened) < 0)
        return NULL;
    for (size_t i = 0; i < rules->place_count; i++) {
        if (rules->places[i].kind != CLERK_WORK_DIR)
            continue;
        AUTO_FREE char *path = mem_printf("%s/%s", rules->places[i].path, basename(real));
        if (__wrap_stat64(path, &found) == 0 && found.st_dev == opened.st_dev &&
            found.st_ino == opened.st_ino)
            return TAKE_PTR(path);
    }
    return NULL;
}

WRAP(int, fchmod, (int fd, mode_t mode))
{
    int r = __real_fchmod(fd, mode);
    if (!is_denied(r < 0))
        return r;
    AUTO_FREE char *path = find_state_file(fd);
    errno = EPERM;
    return path == NULL ? -1 : __wrap_chmod(path, mode);
}

// The daemon only gives SQLite's -wal and -shm the group of their database.
WRAP(int, lchown, (const char *path, uid_t uid, gid_t gid))
{
    int r = __real_lchown(path, uid, gid);
    if (!is_denied(r < 0) || !clerk_follows_database(path))
        return r;
    return ask((struct question){.call = CLERK_CHMOD, .path = path});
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

// Keeps SQLite from resolving links in a path, since the clerk knows only root's spelling of it.
static int keep_path(sqlite3_vfs *files, const char *path, int size, char *ret_path)
{
    (void)files;
    return snprintf(ret_path, (size_t)size, "%s", path) < size ? SQLITE_OK : SQLITE_CANTOPEN;
}

void calls_use_clerk(const struct clerk_rules *roots_rules, int socket)
{
    sqlite3_vfs *files = sqlite3_vfs_find(NULL);
    files->xFullPathname = keep_path;
    files->xSetSystemCall(files, "open", (sqlite3_syscall_ptr)open_for_sqlite);
    files->xSetSystemCall(files, "access", (sqlite3_syscall_ptr)__wrap_access);
    files->xSetSystemCall(files, "stat", (sqlite3_syscall_ptr)__wrap_stat64);
    files->xSetSystemCall(files, "unlink", (sqlite3_syscall_ptr)__wrap_unlink);
    files->xSetSystemCall(files, "fchmod", (sqlite3_syscall_ptr)__wrap_fchmod);
    line_queue_keep_fd(socket);
    rules = roots_rules;
    clerk = socket;
}
// NOLINTEND(bugprone-reserved-identifier)
