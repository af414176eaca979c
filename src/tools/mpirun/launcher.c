// SPDX-License-Identifier: Apache-2.0
//
// The launcher, which mpiexec starts instead of ssh, once for each place. It sends its command to
// mesos-mpirun through the socket next to argv[0], and exits when the place's task ends.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/text.h"
#include "mpirun/mpirun.h"

enum { EXIT_NO_PLACE = 255 }; // ssh's status for a failed connection

static int connect_beside(const char *own_path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = (size_t)(strrchr(own_path, '/') + 1 - own_path);
    if (size + sizeof(MPIRUN_SOCKET_NAME) > sizeof(address.sun_path))
        return -1;
    memcpy(address.sun_path, own_path, size);
    memcpy(address.sun_path + size, MPIRUN_SOCKET_NAME, sizeof(MPIRUN_SOCKET_NAME));
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
        return -1;
    return TAKE_FD(fd);
}

static bool send_all(int fd, const struct buf *data)
{
    for (size_t sent = 0; sent < data->size;) {
        ssize_t r = send(fd, data->data + sent, data->size - sent, MSG_NOSIGNAL);
        if (r < 0 && errno != EINTR)
            return false;
        sent += r > 0 ? (size_t)r : 0;
    }
    return true;
}

int mpirun_launcher_main(const char *own_path, int argc, char *const argv[])
{
    int i = 1;
    while (i < argc && argv[i][0] == '-') // options for ssh
        i++;
    if (i + 1 >= argc)
        return EXIT_NO_PLACE;
    AUTO_BUF struct buf command = BUF_INIT;
    buf_puts(&command, argv[i++]);
    buf_putc(&command, '\n');
    for (int first = i; i < argc; i++) // join the words as ssh does, for a remote shell
        buf_printf(&command, "%s%s", i > first ? " " : "", argv[i]);
    AUTO_BUF struct buf request = BUF_INIT;
    buf_printf(&request,
               "POST /launch HTTP/1.1\r\nHost: here\r\nConnection: close\r\n"
               "Content-Type: text/plain\r\nContent-Length: %zu\r\n\r\n",
               command.size);
    buf_append(&request, command.data, command.size);
    AUTO_CLOSE int fd = connect_beside(own_path);
    if (fd < 0 || !send_all(fd, &request))
        return EXIT_NO_PLACE;
    AUTO_BUF struct buf answer = BUF_INIT;
    char part[4096];
    for (ssize_t r; (r = read(fd, part, sizeof(part))) > 0 || (r < 0 && errno == EINTR);)
        buf_append(&answer, part, r > 0 ? (size_t)r : 0);
    const char *body = answer.data != NULL ? strstr(answer.data, "\r\n\r\n") : NULL;
    if (body == NULL)
        return EXIT_NO_PLACE; // mesos-mpirun is gone
    body += 4;
    if (text_starts_with(answer.data, "HTTP/1.1 200 "))
        return (int)strtol(body, NULL, 10);
    fprintf(stderr, "mesos-mpirun: %s\n", body);
    return EXIT_NO_PLACE;
}
