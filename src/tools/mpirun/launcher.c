// SPDX-License-Identifier: Apache-2.0
//
// What mpiexec starts once for each place, in the place of ssh. It hands the command on, through
// the socket that lies beside the name by which it was called, and ends when the place does.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "mpirun/mpirun.h"

enum { EXIT_NO_PLACE = 255 }; // as ssh when there is no connection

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

static void receive_all(int fd, struct buf *data)
{
    char part[4096];
    ssize_t r;
    while ((r = read(fd, part, sizeof(part))) > 0 || (r < 0 && errno == EINTR))
        buf_append(data, part, r > 0 ? (size_t)r : 0);
}

int mpirun_launcher_main(const char *own_path, int argc, char *const argv[])
{
    int i = 1;
    while (i < argc && argv[i][0] == '-') // options for ssh
        i++;
    if (i + 1 >= argc)
        return EXIT_NO_PLACE;
    AUTO_BUF struct buf order = BUF_INIT;
    buf_puts(&order, argv[i++]);
    buf_putc(&order, '\n');
    for (int first = i; i < argc; i++) // ssh joins them so, and a shell reads them there
        buf_printf(&order, "%s%s", i > first ? " " : "", argv[i]);
    AUTO_BUF struct buf request = BUF_INIT;
    buf_printf(&request,
               "POST /launch HTTP/1.1\r\nHost: here\r\nConnection: close\r\n"
               "Content-Type: text/plain\r\nContent-Length: %zu\r\n\r\n",
               order.size);
    buf_append(&request, order.data, order.size);
    AUTO_CLOSE int fd = connect_beside(own_path);
    if (fd < 0 || !send_all(fd, &request))
        return EXIT_NO_PLACE;
    AUTO_BUF struct buf answer = BUF_INIT;
    receive_all(fd, &answer);
    const char *body = answer.data != NULL ? strstr(answer.data, "\r\n\r\n") : NULL;
    if (body == NULL)
        return EXIT_NO_PLACE; // mesos-mpirun is gone
    body += 4;
    if (text_starts_with(answer.data, "HTTP/1.1 200 "))
        return (int)strtol(body, NULL, 10);
    fprintf(stderr, "mesos-mpirun: %s\n", body);
    return EXIT_NO_PLACE;
}
