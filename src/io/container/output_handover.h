// SPDX-License-Identifier: Apache-2.0
//
// A job's own output files get pipes too (output_pipe.h). Only the job's user may open those files,
// so a process of the task opens each file, makes a pipe, and hands both to the supervisor over a
// socket. This is the task's side; the supervisor's is in src/programs/output_copy.c.
//
//   OUTPUT_ASK_STDOUT, OUTPUT_ASK_STDERR   with the pipe's read end and the file; no response
//   OUTPUT_ASK_FLUSH                       the response is OUTPUT_SAVED or OUTPUT_LOST
//
// The functions use only system calls and their stack, so a child may call them between a clone
// with shared memory and its exec.

#pragma once

#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "container/output_pipe.h"
#include "model/task_output.h"

// The number after ORDER_PRCTL_OUTPUT_PIPES that asks for the socket.
#define ORDER_OUTPUT_HANDOVER 1

enum {
    OUTPUT_SOCKET_FD = 40,     // in the container's first process, and so in the executor
    OUTPUT_TASK_SOCKET_FD = 3, // in a task with TASK_OUTPUT_OWN
};

enum output_message {
    OUTPUT_PENDING = 0, // never sent
    OUTPUT_ASK_STDOUT = '1',
    OUTPUT_ASK_STDERR = '2',
    OUTPUT_ASK_FLUSH = 'f',
    OUTPUT_SAVED = 's', // all standard output so far is in its file, also for other NFS clients
    OUTPUT_LOST = 'l',
};

static inline bool output_is_socket(int fd)
{
    int type = 0;
    socklen_t size = sizeof(type);
    return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) == 0 && type == SOCK_SEQPACKET;
}

// Returns the write end of a pipe that leads to the file, or -1.
static inline int output_make_pipe(int socket_fd, char request, int file)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -1;
    (void)fchmod(ends[1], OUTPUT_PIPE_MODE);
    const int fds[] = {ends[0], file};
    _Alignas(struct cmsghdr) char room[CMSG_SPACE(sizeof(fds))] = {0};
    struct msghdr message = {.msg_iov = &(struct iovec){&request, 1},
                             .msg_iovlen = 1,
                             .msg_control = room,
                             .msg_controllen = sizeof(room)};
    struct cmsghdr *head = CMSG_FIRSTHDR(&message);
    head->cmsg_len = CMSG_LEN(sizeof(fds));
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(head), fds, sizeof(fds));
    bool is_sent = sendmsg(socket_fd, &message, MSG_NOSIGNAL) == 1;
    close(ends[0]);
    if (!is_sent)
        close(ends[1]);
    return is_sent ? ends[1] : -1;
}

// Replaces each of the two descriptors that is a regular file by a pipe to that file. One file gets
// one pipe, which keeps the order of its lines. After a failure, a descriptor stays as it is.
static inline void output_hand_over(int socket_fd, int out, int err)
{
    struct stat files[2];
    const int fds[] = {out, err};
    int pipes[] = {-1, -1};
    for (int i = 0; i < 2; i++) {
        if (fstat(fds[i], &files[i]) < 0 || !S_ISREG(files[i].st_mode))
            continue;
        bool is_shared = i == 1 && pipes[0] >= 0 && files[0].st_dev == files[1].st_dev &&
                         files[0].st_ino == files[1].st_ino;
        if (!is_shared)
            pipes[i] = output_make_pipe(socket_fd, (char)(OUTPUT_ASK_STDOUT + i), fds[i]);
        if (is_shared || pipes[i] >= 0)
            (void)dup3(pipes[is_shared ? 0 : i], fds[i], fds[i] > STDERR_FILENO ? O_CLOEXEC : 0);
    }
    for (int i = 0; i < 2; i++)
        if (pipes[i] >= 0)
            close(pipes[i]);
}

static inline bool output_open_at(const char *path, bool appends, int target)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | (appends ? O_APPEND : O_TRUNC), 0666);
    bool is_open = fd >= 0 && dup2(fd, target) >= 0;
    if (fd >= 0)
        close(fd);
    return is_open;
}

// Redirects this process's output as a shell would, and hands the files over if `socket_fd` is not
// -1. Each path may be NULL. Without `err`, errors follow `out`.
static inline bool output_redirect(int socket_fd, const char *out, const char *err, bool appends)
{
    if (out != NULL && !output_open_at(out, appends, STDOUT_FILENO))
        return false;
    if (err != NULL ? !output_open_at(err, appends, STDERR_FILENO)
                    : out != NULL && dup2(STDOUT_FILENO, STDERR_FILENO) < 0)
        return false;
    if (socket_fd >= 0)
        output_hand_over(socket_fd, STDOUT_FILENO, STDERR_FILENO);
    return true;
}

// Returns the place of the variable in the list, or NULL. `prefix` is "NAME=".
static inline char **output_find_variable(char **variables, const char *prefix)
{
    for (char **at = variables; *at != NULL; at++)
        if (strncmp(*at, prefix, strlen(prefix)) == 0)
            return at;
    return NULL;
}

// Does what a task's variables ask for, right before its command is executed with them. It closes
// `socket_fd`, or leaves it to the task. After a failure the command tries again, and says why.
static inline void output_follow_variables(int socket_fd, char **variables)
{
    static char done[] = TASK_OUTPUT_VARIABLE "=" TASK_OUTPUT_DONE;
    char **how = output_find_variable(variables, TASK_OUTPUT_VARIABLE "=");
    char **out = output_find_variable(variables, TASK_OUTPUT_STDOUT "=");
    char **err = output_find_variable(variables, TASK_OUTPUT_STDERR "=");
    const char *value = how != NULL ? strchr(*how, '=') + 1 : "";
    bool appends = strcmp(value, TASK_OUTPUT_APPEND) == 0;
    if (strcmp(value, TASK_OUTPUT_OWN) == 0) {
        if (dup2(socket_fd, OUTPUT_TASK_SOCKET_FD) == socket_fd)
            return;
    } else if (how != NULL && (appends || strcmp(value, TASK_OUTPUT_TRUNCATE) == 0) &&
               output_redirect(socket_fd, out != NULL ? strchr(*out, '=') + 1 : NULL,
                               err != NULL ? strchr(*err, '=') + 1 : NULL, appends)) {
        *how = done;
    }
    close(socket_fd);
}

// Call these two once no process of the task is left.
static inline void output_ask_flush(int socket_fd)
{
    (void)send(socket_fd, &(char){OUTPUT_ASK_FLUSH}, 1, MSG_NOSIGNAL | MSG_DONTWAIT);
}

static inline enum output_message output_await_flush(int socket_fd, int timeout_ms)
{
    char response = 0;
    if (poll(&(struct pollfd){.fd = socket_fd, .events = POLLIN}, 1, timeout_ms) <= 0)
        return OUTPUT_PENDING;
    (void)recv(socket_fd, &response, 1, MSG_DONTWAIT);
    return response == OUTPUT_SAVED ? OUTPUT_SAVED : OUTPUT_LOST;
}
