// SPDX-License-Identifier: Apache-2.0
//
// The clerk: a process of root that works on its daemon's files. Each request brings a socket for
// its answer and gets a process, so that a disk that hangs holds up no other.

#include "clerk.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/fd.h"

enum { FILE_MODES = 0666, FOLDER_MODES = 0755 }; // no program, and no folder that others may fill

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

static int open_file(const struct clerk_rules *rules, const struct clerk_request *request)
{
    int flags = request->flags & (O_ACCMODE | O_CREAT | O_EXCL | O_TRUNC | O_APPEND | O_NONBLOCK |
                                  O_DIRECTORY | O_NOFOLLOW);
    struct stat status;
    bool is_folder = stat(request->path, &status) == 0 && S_ISDIR(status.st_mode);
    if (!is_folder && !clerk_is_named(rules, request->path))
        flags |= O_NOFOLLOW;
    return open(request->path, flags | O_NOCTTY, request->number & FILE_MODES);
}

static int change_mode(const struct clerk_request *request)
{
    AUTO_CLOSE int fd = open(request->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    return fd < 0 ? -1 : fchmod(fd, request->number & FILE_MODES);
}

// Returns -1 with errno, as the calls do.
static int carry_out(const struct clerk_rules *rules, const struct clerk_request *request,
                     struct stat *ret_status, int *ret_fd)
{
    const char *path = request->path;
    switch (request->call) {
    case CLERK_STAT:
        return stat(path, ret_status);
    case CLERK_LSTAT:
        return lstat(path, ret_status);
    case CLERK_OPEN:
        return *ret_fd = open_file(rules, request);
    case CLERK_MKDIR:
        return mkdir(path, request->number & FOLDER_MODES);
    case CLERK_UNLINK:
        return unlink(path);
    case CLERK_RENAME:
        return renameat2(AT_FDCWD, path, AT_FDCWD, request->other,
                         (unsigned)request->flags & RENAME_NOREPLACE);
    case CLERK_SYMLINK:
        return symlink(request->other, path);
    case CLERK_CHMOD:
        return change_mode(request);
    case CLERK_CHGRP:
        return lchown(path, (uid_t)-1, request->number);
    }
    errno = EINVAL;
    return -1;
}

static void answer(const struct clerk_rules *rules, struct clerk_request *request, int socket)
{
    struct clerk_answer result;
    AUTO_CLOSE int fd = -1;
    memset(&result, 0, sizeof(result));
    request->path[PATH_MAX - 1] = request->other[PATH_MAX - 1] = '\0';
    result.is_refused = !clerk_allows(rules, request);
    if (!result.is_refused && carry_out(rules, request, &result.status, &fd) < 0)
        result.error = errno;
    (void)clerk_send(socket, &result, sizeof(result), fd);
}

_Noreturn void clerk_serve(const struct clerk_rules *rules, int socket)
{
    // systemd signals all processes of a unit, and the daemon needs its files until it has ended.
    sigset_t all;
    sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    signal(SIGCHLD, SIG_IGN);
    for (;;) {
        struct clerk_request request;
        AUTO_CLOSE int reply = -1;
        if (clerk_receive(socket, &request, sizeof(request), &reply) < 0)
            _exit(0);
        pid_t child = fork();
        if (child == 0)
            close(socket);
        if (child <= 0) // also if no process is to be had
            answer(rules, &request, reply);
        if (child == 0)
            _exit(0);
    }
}
