// SPDX-License-Identifier: Apache-2.0
//
// How a command executor, which stays outside an OCI container, runs programs in it. It has a
// socket to each of two processes that mesos-containerizer has left to it (contain_executor.c):
//
//   the first process   waits as process 1 of the container, and executes one request. The socket
//                       then closes, after a struct order_reply if the exec has failed.
//   the spawner         starts a child of the executor for each request, and responds with its pid
//                       or a negative errno, as an int32_t. It exits when its socket closes.
//
// A request is one byte with a descriptor: an order of ORDER_FILE, _ARGUMENT and _ENVIRONMENT.
// A request to the spawner has a second descriptor, for the output of the child.

#pragma once

#include <string.h>
#include <sys/socket.h>

// The executor's last argument: the pid of the first process, its socket, and the spawner's socket
// or -1.
#define OCI_EXECUTOR_FORMAT "--oci=%d,%d,%d"

struct oci_request {
    char byte;
    struct iovec part;
    _Alignas(struct cmsghdr) char room[CMSG_SPACE(2 * sizeof(int))];
    struct msghdr message;
};

static inline void oci_request_init(struct oci_request *r)
{
    memset(r, 0, sizeof(*r));
    r->part = (struct iovec){&r->byte, 1};
    r->message.msg_iov = &r->part;
    r->message.msg_iovlen = 1;
    r->message.msg_control = r->room;
    r->message.msg_controllen = sizeof(r->room);
}

// `output_fd` may be -1. Returns -1 and sets errno on failure.
static inline int oci_request_send(int socket_fd, int order_fd, int output_fd)
{
    struct oci_request r;
    oci_request_init(&r);
    struct cmsghdr *head = (void *)r.room;
    head->cmsg_len = CMSG_LEN((output_fd >= 0 ? 2 : 1) * sizeof(int));
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    const int fds[] = {order_fd, output_fd};
    memcpy(CMSG_DATA(head), fds, sizeof(fds));
    return sendmsg(socket_fd, &r.message, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? -1 : 0;
}

// Waits for a request, and returns its order. -1: the socket has closed.
static inline int oci_request_receive(int socket_fd, int *ret_output_fd)
{
    struct oci_request r;
    int fds[] = {-1, -1};
    oci_request_init(&r);
    struct cmsghdr *head = (void *)r.room;
    if (recvmsg(socket_fd, &r.message, MSG_CMSG_CLOEXEC) > 0 && head->cmsg_type == SCM_RIGHTS)
        memcpy(fds, CMSG_DATA(head),
               head->cmsg_len == CMSG_LEN(sizeof(fds)) ? sizeof(fds) : sizeof(int));
    *ret_output_fd = fds[1];
    return fds[0];
}
