// SPDX-License-Identifier: Apache-2.0
//
// The *clerk* opens files for its daemon, in the parent process that stays root. Each request
// brings a socket for its answer and gets a thread, so that a hanging disk delays no other.

#include "clerk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "env/thread.h"

enum { FILE_MODES = 0644 }; // no program, and nothing that others may write

// ---- messages ----

union control {
    struct cmsghdr header;
    char room[CMSG_SPACE(sizeof(int))];
};

int clerk_send(int socket, const void *data, size_t size, int fd)
{
    union control control = {.room = {0}};
    struct iovec part = {(void *)(uintptr_t)data, size};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};
    if (fd >= 0) {
        control.header = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof(fd)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(control.room + CMSG_LEN(0), &fd, sizeof(fd));
        message.msg_control = &control;
        message.msg_controllen = sizeof(control);
    }
    while (sendmsg(socket, &message, MSG_NOSIGNAL) < 0)
        if (errno != EINTR)
            return -errno;
    return 0;
}

int clerk_receive(int socket, void *data, size_t size, int *ret_fd)
{
    union control control = {.room = {0}};
    struct iovec part = {data, size};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = CMSG_LEN(sizeof(int))};
    ssize_t count;
    *ret_fd = -1;
    while ((count = recvmsg(socket, &message, MSG_CMSG_CLOEXEC)) < 0)
        if (errno != EINTR)
            return -errno;
    if (control.header.cmsg_level == SOL_SOCKET && control.header.cmsg_type == SCM_RIGHTS)
        memcpy(ret_fd, control.room + CMSG_LEN(0), sizeof(*ret_fd));
    if ((message.msg_flags & MSG_CTRUNC) != 0)
        return -EMFILE;
    return (size_t)count == size ? 0 : -EIO;
}

// ---- calls ----
// These return -1 with errno, as the calls do.

static int open_file(int folder, const char *name, const struct clerk_request *request)
{
    int flags = request->flags &
                (O_ACCMODE | O_CREAT | O_EXCL | O_TRUNC | O_APPEND | O_NONBLOCK | O_DIRECTORY);
    if (!clerk_is_in_proc(folder))
        flags |= O_NOFOLLOW;
    return openat(folder, name, flags | O_NOCTTY | O_CLOEXEC, request->mode & FILE_MODES);
}

static int change_mode(int folder, const char *name, mode_t mode)
{
    AUTO_CLOSE int fd = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return -1;
    if (!clerk_follows_database(name))
        return fchmod(fd, mode & FILE_MODES);
    AUTO_FREE char *database = mem_strndup(name, strlen(name) - strlen("-wal"));
    struct stat wanted;
    if (fstatat(folder, database, &wanted, 0) < 0 || fchown(fd, (uid_t)-1, wanted.st_gid) < 0)
        return -1;
    return fchmod(fd, wanted.st_mode & (FILE_MODES | S_IWGRP));
}

static int make_call(int folder, const char *name, const struct clerk_request *request,
                     struct stat *ret_status, int *ret_fd)
{
    switch (request->call) {
    case CLERK_STAT:
        return fstatat(folder, name, ret_status, AT_SYMLINK_NOFOLLOW);
    case CLERK_OPEN:
        *ret_fd = open_file(folder, name, request);
        return *ret_fd < 0 ? -1 : fstat(*ret_fd, ret_status);
    case CLERK_MKDIR:
        return 0; // the walk has made it
    case CLERK_UNLINK:
        return unlinkat(folder, name, 0);
    case CLERK_RENAME:
        return renameat2(folder, name, folder, request->other,
                         (unsigned)request->flags & RENAME_NOREPLACE);
    case CLERK_SYMLINK:
        return symlinkat(request->other, folder, name);
    case CLERK_CHMOD:
        return change_mode(folder, name, request->mode);
    }
    errno = EINVAL;
    return -1;
}

static int carry_out(const struct clerk_rules *rules, const struct clerk_request *request,
                     struct stat *ret_status, int *ret_fd)
{
    if (!clerk_allows(rules, request))
        return -CLERK_REFUSED;
    const struct clerk_place *place = &rules->places[request->place];
    bool is_folder = place->kind == CLERK_WORK_DIR || place->kind == CLERK_LOG_DIR;
    AUTO_FREE char *path = mem_printf("%s%s", place->path, is_folder ? "/" : "");
    char last[NAME_MAX + 1];
    AUTO_CLOSE int folder = clerk_walk(rules, path, request->call == CLERK_MKDIR, last);
    if (folder < 0)
        return folder;
    const char *name = request->name[0] != '\0' ? request->name : last;
    if (make_call(folder, name, request, ret_status, ret_fd) < 0)
        return errno == ELOOP ? -CLERK_REFUSED : -errno;
    // A folder's descriptor leads to the files in it, whoever may enter its parents.
    bool gives_folder = *ret_fd >= 0 && S_ISDIR(ret_status->st_mode);
    return gives_folder && !(is_folder && name == last) ? -CLERK_REFUSED : 0;
}

int clerk_carry_out(const struct clerk_rules *rules, const struct clerk_request *request,
                    struct clerk_answer *ret_answer)
{
    AUTO_CLOSE int fd = -1;
    memset(ret_answer, 0, sizeof(*ret_answer));
    ret_answer->error = -carry_out(rules, request, &ret_answer->status, &fd);
    return ret_answer->error == 0 ? TAKE_FD(fd) : -1;
}

// ---- threads ----

static struct {
    const struct clerk_rules *rules;
    int socket;
} clerk;

struct errand {
    struct clerk_request request;
    int reply;
};

static void *answer(void *ctx)
{
    AUTO_FREE struct errand *errand = ctx;
    AUTO_CLOSE int reply = errand->reply;
    struct clerk_answer result;
    errand->request.name[NAME_MAX] = errand->request.other[NAME_MAX] = '\0';
    AUTO_CLOSE int fd = clerk_carry_out(clerk.rules, &errand->request, &result);
    (void)clerk_send(reply, &result, sizeof(result), fd);
    return NULL;
}

static void *serve(void *)
{
    for (;;) {
        struct errand errand;
        int r = clerk_receive(clerk.socket, &errand.request, sizeof(errand.request), &errand.reply);
        if (r == -EMFILE) { // the daemon finds its socket closed
            fd_close_at(&errand.reply);
            continue;
        }
        if (r < 0)
            break;
        struct errand *own = mem_alloc(sizeof(*own));
        *own = errand;
        pthread_t thread;
        if (env_thread_new(&thread, answer, own) == 0)
            pthread_detach(thread);
        else
            answer(own);
    }
    close(clerk.socket);
    return NULL;
}

int clerk_start(const struct clerk_rules *rules, int socket)
{
    pthread_t thread;
    clerk.rules = rules;
    clerk.socket = socket;
    int r = env_thread_new(&thread, serve, NULL);
    if (r == 0)
        pthread_detach(thread);
    return -r;
}
