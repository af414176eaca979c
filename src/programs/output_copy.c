// SPDX-License-Identifier: Apache-2.0
//
// Bytes that a file refuses are dropped, so that a full disk stops no service. The file gets a line
// about the gap once it takes bytes again.

#include "output_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "contain.h"
#include "container/output_handover.h"
#include "output_rotate.h"

enum {
    PIECE_SIZE = 64 * 1024,
    STREAM_COUNT = 2 * OUTPUT_PIPE_COUNT, // the sandbox's files, then those that a task hands over
};

static struct stream {
    int file;               // the descriptor of the file
    int ends[2];            // of the pipe; -1: the stream has no pipe
    unsigned long long gap; // the dropped bytes that the file does not mention yet
    int gap_errno;          // why they were dropped
    bool has_lost;          // some bytes were dropped, at any time
} streams[STREAM_COUNT] = {{.file = STDOUT_FILENO, .ends = {-1, -1}},
                           {.file = STDERR_FILENO, .ends = {-1, -1}},
                           {.file = -1, .ends = {-1, -1}},
                           {.file = -1, .ends = {-1, -1}}};

static int handover_socket = -1; // the supervisor's end

static uid_t owner; // of the files

// ---- setting up ----

void output_copy_prepare(void)
{
    for (struct stream *s = streams; s < streams + OUTPUT_PIPE_COUNT; s++) {
        struct stat file;
        if (fstat(s->file, &file) < 0 || !S_ISREG(file.st_mode))
            continue; // a terminal, or the pipe of a session or a logger
        if (pipe2(s->ends, O_CLOEXEC) < 0)
            contain_fail("Failed to create a pipe for the output", NULL);
        (void)fchmod(s->ends[1], OUTPUT_PIPE_MODE);
        owner = file.st_uid;
    }
}

void output_copy_rotate_at(int64_t size_max, int file_count)
{
    if (streams[0].ends[0] >= 0)
        output_rotate_prepare(size_max, file_count);
}

void output_copy_offer_handover(void)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0 ||
        setsockopt(ends[0], SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)) < 0 ||
        dup2(ends[1], OUTPUT_SOCKET_FD) < 0)
        contain_fail("Failed to create a socket for the output", NULL);
    close(ends[1]);
    handover_socket = ends[0];
}

int output_copy_task_socket(void)
{
    return handover_socket >= 0 ? OUTPUT_SOCKET_FD : -1;
}

void output_copy_redirect(void)
{
    output_rotate_forget();
    if (handover_socket >= 0)
        close(handover_socket);
    for (struct stream *s = streams; s < streams + OUTPUT_PIPE_COUNT; s++) {
        if (s->ends[0] < 0)
            continue;
        if (dup2(s->ends[1], s->file) < 0)
            contain_fail("Failed to redirect the output", NULL);
        close(s->ends[0]);
        close(s->ends[1]);
    }
}

// Root's writes would pass the user's disk quota, and take the blocks that are reserved for root.
static void write_as_owner(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];
    if (owner == 0 || geteuid() != 0)
        return;
    for (struct stream *s = streams; s < streams + OUTPUT_PIPE_COUNT; s++)
        (void)fchown(s->ends[0], owner, (gid_t)-1); // only the owner can set the bit for a loss
    (void)setfsuid(owner);
    (void)prctl(PR_SET_DUMPABLE, 1UL); // as it was before; the agent reads this process's /proc
    if (syscall(SYS_capget, &header, data) < 0)
        return;
    data[0].effective &= ~(1U << CAP_SYS_RESOURCE);
    (void)syscall(SYS_capset, &header, data);
}

void output_copy_begin(void)
{
    for (struct stream *s = streams; s < streams + OUTPUT_PIPE_COUNT; s++) {
        if (s->ends[0] < 0) {
            close(s->file);
            continue;
        }
        // The write end stays open, so the container's exit wakes the supervisor only once.
        int place = OUTPUT_PIPE_FD + (int)(s - streams);
        if (dup2(s->ends[0], place) == place) {
            close(s->ends[0]);
            s->ends[0] = place;
        }
        (void)fcntl(s->ends[0], F_SETFL, O_NONBLOCK);
    }
    if (handover_socket >= 0)
        close(OUTPUT_SOCKET_FD);
    write_as_owner();
    output_rotate_begin();
}

// ---- copying ----

static void mention_gap(struct stream *s)
{
    if (s->gap > 0 && dprintf(s->file, "\n[%llu bytes of output are missing here: %s]\n", s->gap,
                              strerror(s->gap_errno)) > 0)
        s->gap = 0;
}

static void append(struct stream *s, const char *data, size_t size)
{
    if (s < streams + OUTPUT_PIPE_COUNT)
        output_rotate_before(s->file, size);
    mention_gap(s);
    for (ssize_t n; size > 0 && (n = write(s->file, data, size)) > 0; size -= (size_t)n)
        data += n;
    if (size == 0)
        return;
    s->gap += size;
    s->gap_errno = errno;
    s->has_lost = true;
    (void)fchmod(s->ends[0], OUTPUT_PIPE_MODE | OUTPUT_PIPE_LOSS_BIT);
}

// Reads from a pipe, but leaves the bytes in it. splice(2) would keep the same order without this
// copy, but refuses files that are opened for appending.
static ssize_t peek(int fd, char data[PIECE_SIZE])
{
    static int spare[2] = {-1, -1};
    if (spare[0] < 0 && pipe2(spare, O_CLOEXEC | O_NONBLOCK) < 0)
        return -1;
    ssize_t size = tee(fd, spare[1], PIECE_SIZE, SPLICE_F_NONBLOCK);
    ssize_t filled = 0; // a writer with O_DIRECT makes packets, and each needs a read
    for (ssize_t n;
         filled < size && (n = read(spare[0], data + filled, (size_t)(size - filled))) > 0;)
        filled += n;
    return filled;
}

// Returns the number of bytes that have left the pipe.
static ssize_t copy_piece(struct stream *s)
{
    static char data[PIECE_SIZE];
    ssize_t seen = peek(s->ends[0], data);
    ssize_t size = seen > 0 ? seen : read(s->ends[0], data, sizeof(data));
    if (size <= 0)
        return 0;
    append(s, data, (size_t)size);
    for (ssize_t n; seen > 0 && (n = read(s->ends[0], data, (size_t)seen)) > 0;)
        seen -= n;
    return size;
}

static void flush_stream(struct stream *s)
{
    int left = 0; // a process that still writes must not keep the supervisor here
    if (s->ends[0] < 0)
        return;
    // An orphan may hold the lock of an empty pipe.
    if (poll(&(struct pollfd){.fd = s->ends[0], .events = POLLIN}, 1, 0) != 0)
        (void)ioctl(s->ends[0], FIONREAD, &left);
    for (ssize_t n; left > 0 && (n = copy_piece(s)) > 0;)
        left -= (int)n;
    mention_gap(s);
}

// ---- files that the task hands over ----

// NFS sends a file's data to the server at each close, and reports a full quota only then.
static void close_stream(struct stream *s)
{
    if (s->ends[0] < 0)
        return;
    flush_stream(s);
    close(s->ends[0]);
    s->has_lost |= close(s->file) < 0;
    s->ends[0] = s->file = -1;
}

// The task chooses the file, and some files of /proc and /sys check the writer's rights. So the
// supervisor keeps only the right to kill. Its real uid stays, so the user cannot signal it.
static bool write_as_sender(const struct ucred *sender)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];
    if (sender->uid == 0 || geteuid() != 0)
        return true;
    if (setegid(sender->gid) < 0 || seteuid(sender->uid) < 0 ||
        syscall(SYS_capget, &header, data) < 0)
        return false;
    data[0].effective = data[0].permitted & (1U << CAP_KILL);
    data[1].effective = 0;
    return syscall(SYS_capset, &header, data) == 0;
}

static void answer_flush(void)
{
    for (struct stream *s = streams + OUTPUT_PIPE_COUNT; s < streams + STREAM_COUNT; s++)
        close_stream(s);
    char response = streams[OUTPUT_PIPE_COUNT].has_lost ? OUTPUT_LOST : OUTPUT_SAVED;
    (void)send(handover_socket, &response, 1, MSG_NOSIGNAL | MSG_DONTWAIT);
}

// Anything else could make the supervisor wait, or end it by SIGPIPE. A user's own FUSE mount shows
// its files only to processes that have no other ids than hers, but takes the writes.
static bool is_pipe_and_file(const int fds[2])
{
    struct stat to;
    if (fcntl(fds[0], F_GETPIPE_SZ) < 0 || fcntl(fds[1], F_GETPIPE_SZ) >= 0)
        return false;
    return fstat(fds[1], &to) == 0 ? S_ISREG(to.st_mode) : errno == EACCES;
}

// The kernel puts the credentials first, and closes descriptors for which there is no room.
static void take_request(void)
{
    int fds[2] = {-1, -1};
    struct ucred sender;
    char request = 0;
    _Alignas(struct cmsghdr) char room[CMSG_SPACE(sizeof(sender)) + CMSG_SPACE(sizeof(fds))] = {0};
    struct msghdr message = {.msg_iov = &(struct iovec){&request, 1},
                             .msg_iovlen = 1,
                             .msg_control = room,
                             .msg_controllen = sizeof(room)};
    const struct cmsghdr *first = (void *)room;
    const struct cmsghdr *second = (void *)(room + CMSG_SPACE(sizeof(sender)));
    ssize_t size = recvmsg(handover_socket, &message, MSG_DONTWAIT);
    if (size <= 0 || first->cmsg_type != SCM_CREDENTIALS) {
        if (size >= 0 || errno != EAGAIN) {
            close(handover_socket);
            handover_socket = -1;
        }
        return;
    }
    memcpy(&sender, CMSG_DATA(first), sizeof(sender));
    if (second->cmsg_type == SCM_RIGHTS)
        memcpy(fds, CMSG_DATA(second), MIN(second->cmsg_len - CMSG_LEN(0), sizeof(fds)));
    if (request == OUTPUT_ASK_FLUSH)
        answer_flush();
    if (request == OUTPUT_ASK_STDOUT || request == OUTPUT_ASK_STDERR) {
        struct stream *s = &streams[OUTPUT_PIPE_COUNT + request - OUTPUT_ASK_STDOUT];
        close_stream(s);
        if (write_as_sender(&sender) && is_pipe_and_file(fds) &&
            fcntl(fds[0], F_SETFL, O_NONBLOCK) == 0) {
            s->ends[0] = fds[0];
            s->file = fds[1];
            return;
        }
        s->has_lost = true;
    }
    for (int i = 0; i < 2 && fds[i] >= 0; i++)
        close(fds[i]);
}

// ---- the supervisor's calls ----

void output_copy_until(int fd)
{
    for (bool is_readable = false; !is_readable;) {
        struct pollfd polls[STREAM_COUNT + 2] = {{.fd = fd, .events = POLLIN}};
        struct pollfd *of_streams = polls + 1, *of_socket = of_streams + STREAM_COUNT;
        for (int i = 0; i < STREAM_COUNT; i++)
            of_streams[i] = (struct pollfd){.fd = streams[i].ends[0], .events = POLLIN};
        *of_socket = (struct pollfd){.fd = handover_socket, .events = POLLIN};
        nfds_t count = handover_socket >= 0 ? STREAM_COUNT + 2 : OUTPUT_PIPE_COUNT + 1;
        if (poll(polls, count, -1) < 0 && errno == EINVAL)
            return; // RLIMIT_NOFILE is below that count
        for (int i = 0; i < STREAM_COUNT; i++)
            if ((of_streams[i].revents & POLLIN) != 0)
                (void)copy_piece(&streams[i]);
            else if (of_streams[i].revents != 0 && i >= OUTPUT_PIPE_COUNT)
                close_stream(&streams[i]); // its last writer has gone
        if (of_socket->revents != 0)
            take_request();
        is_readable = polls[0].revents != 0;
    }
}

bool output_copy_flush(void)
{
    for (struct stream *s = streams; s < streams + STREAM_COUNT; s++)
        flush_stream(s);
    return !streams[0].has_lost;
}
