// SPDX-License-Identifier: Apache-2.0
//
// Copies a browser's connection to the socket of ssh. ssh could listen itself, but it would accept
// every user of this machine.

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/job/ssh/cli_ssh.h"

// One of the two sockets, with the bytes that were read from it and are not sent yet.
struct side {
    int fd;
    size_t start, end;
    char data[32 * 1024];
};

// Returns false at the end of the connection.
static bool copy(struct side *from, int to)
{
    bool reads = from->start == from->end;
    ssize_t size = reads ? recv(from->fd, from->data, sizeof(from->data), MSG_DONTWAIT)
                         : send(to, from->data + from->start, from->end - from->start,
                                MSG_DONTWAIT | MSG_NOSIGNAL);
    if (size < 0)
        return errno == EAGAIN || errno == EINTR;
    from->start = reads ? 0 : from->start + (size_t)size;
    from->end = reads ? (size_t)size : from->end;
    return size > 0;
}

static void free_sides(struct side *sides)
{
    fd_close_at(&sides[0].fd);
    fd_close_at(&sides[1].fd);
    mem_free(sides);
}

static void *relay(void *ctx)
{
    struct side *sides = ctx;
    while (copy(&sides[0], sides[1].fd) && copy(&sides[1], sides[0].fd)) {
        struct pollfd polls[2];
        for (int i = 0; i < 2; i++) {
            bool reads = sides[i].start == sides[i].end;
            polls[i] = (struct pollfd){.fd = sides[reads ? i : 1 - i].fd,
                                       .events = reads ? POLLIN : POLLOUT};
        }
        (void)poll(polls, 2, -1);
    }
    free_sides(sides);
    return NULL;
}

void notebook_relay_start(int fd, const char *socket_path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    text_format(address.sun_path, sizeof(address.sun_path), "%s", socket_path);
    struct side *sides = mem_zalloc(2 * sizeof(*sides));
    sides[0].fd = fd;
    sides[1].fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    pthread_t thread;
    if (sides[1].fd >= 0 &&
        connect(sides[1].fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
        pthread_create(&thread, NULL, relay, sides) == 0)
        pthread_detach(thread);
    else
        free_sides(sides);
}
