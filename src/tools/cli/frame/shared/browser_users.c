// SPDX-License-Identifier: Apache-2.0
//
// Asks the kernel which user owns a loopback connection.

#include "cli/frame/shared/browser_users.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/socket_owner.h"

static uid_t parse_uid(const char *text)
{
    uint64_t uid;
    return text != NULL && text_parse_u64(text, &uid, NULL) == 0 && uid < UINT32_MAX ? (uid_t)uid
                                                                                     : 0;
}

// Also admits the user behind sudo or su, as whom the browser or `ssh -L` still runs.
struct browser_users browser_users_find(void)
{
    AUTO_FREE char *login = NULL;
    size_t size;
    (void)file_read("/proc/self/loginuid", TEXT_U64_SIZE, &login, &size, NULL);
    return (struct browser_users){
        .uids = {0, geteuid(), parse_uid(getenv("SUDO_UID")), parse_uid(login)}};
}

bool browser_users_have(const struct browser_users *users, uid_t uid)
{
    for (size_t i = 0; i < ARRAY_COUNT(users->uids); i++)
        if (uid == users->uids[i])
            return true;
    return false;
}

int browser_users_listen(uint16_t *port)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(*port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) < 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) < 0 ||
        bind(fd, (struct sockaddr *)&address, size) < 0 || listen(fd, SOMAXCONN) < 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) < 0)
        return -errno;
    *port = ntohs(address.sin_port);
    return TAKE_FD(fd);
}

// A browser sends the cookie to every port of the link's name, so another user may have caught it.
bool browser_users_admit(struct browser_users *users, int fd)
{
    struct socket_owner owner;
    int r = socket_owner_of_peer(fd, &owner);
    if (r == -EOPNOTSUPP && !users->has_told_of_kernel) {
        fprintf(stderr, "mesos: This kernel does not tell whose a connection is. Another user of "
                        "this machine who catches the browser's cookie can act as you\n");
        users->has_told_of_kernel = true;
    }
    if (r < 0)
        return r == -EOPNOTSUPP;
    if (browser_users_have(users, owner.uid))
        return true;
    if (!users->has_told_of_stranger)
        fprintf(stderr,
                "mesos: A connection of the uid %u was refused. Run the browser, or `ssh -L`, as "
                "the user of this command\n",
                (unsigned)owner.uid);
    users->has_told_of_stranger = true;
    return false;
}
