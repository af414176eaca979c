// SPDX-License-Identifier: Apache-2.0
//
// sock_diag(7) finds the caller's socket by the connection's addresses. It names the user who has
// made that socket, and its cgroup.

#include "door/caller.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/inet_diag.h>
#include <linux/magic.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"

// ---- the socket ----

union end {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static void put_end(const union end *end, __be32 address[4], __be16 *port)
{
    if (end->any.sa_family == AF_INET)
        memcpy(address, &end->v4.sin_addr, sizeof(end->v4.sin_addr));
    else
        memcpy(address, &end->v6.sin6_addr, sizeof(end->v6.sin6_addr));
    *port = end->any.sa_family == AF_INET ? end->v4.sin_port : end->v6.sin6_port;
}

enum { ANSWER_SIZE = 8192 };

// Returns the answer's size. The kernel has answered when send() returns.
static ssize_t ask_kernel(const union end *peer, const union end *own, void *answer)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {
        .head = {.nlmsg_len = sizeof(request),
                 .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                 .nlmsg_flags = NLM_F_REQUEST},
        .body = {.sdiag_family = (__u8)peer->any.sa_family,
                 .sdiag_protocol = IPPROTO_TCP,
                 .idiag_states = ~0U,
                 .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}},
    };
    put_end(peer, request.body.id.idiag_src, &request.body.id.idiag_sport);
    put_end(own, request.body.id.idiag_dst, &request.body.id.idiag_dport);
    AUTO_CLOSE int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (fd < 0 || send(fd, &request, sizeof(request), 0) < 0)
        return -errno;
    struct sockaddr_nl sender = {0};
    socklen_t sender_size = sizeof(sender);
    ssize_t size =
        recvfrom(fd, answer, ANSWER_SIZE, MSG_DONTWAIT, (struct sockaddr *)&sender, &sender_size);
    if (size < 0)
        return -errno;
    return sender.nl_pid == 0 ? size : -EPROTO;
}

static uint64_t find_cgroup(const char *attributes, size_t size)
{
    struct rtattr head;
    uint64_t cgroup = 0;
    for (size_t at = 0; at + sizeof(head) <= size; at += RTA_ALIGN(head.rta_len)) {
        memcpy(&head, attributes + at, sizeof(head));
        if (head.rta_len < sizeof(head) || head.rta_len > size - at)
            break;
        if (head.rta_type == INET_DIAG_CGROUP_ID && head.rta_len == RTA_LENGTH(sizeof(cgroup)))
            memcpy(&cgroup, attributes + at + RTA_LENGTH(0), sizeof(cgroup));
    }
    return cgroup;
}

// A socket that its process has closed has no inode, and the kernel may report it as root's. If the
// connection is gone, the kernel reports a listener on the same port, or a new attempt to connect.
static bool is_open_connection(const struct inet_diag_msg *found)
{
    bool is_connected = found->idiag_state == TCP_ESTABLISHED ||
                        found->idiag_state == TCP_FIN_WAIT1 || found->idiag_state == TCP_FIN_WAIT2;
    return is_connected && found->idiag_inode != 0;
}

static int refuse_closed(struct error *err)
{
    return error_set(err, -ENOTCONN, "The door finds no open socket of the caller");
}

int caller_find(int fd, struct caller *ret_caller, struct error *err)
{
    union end peer = {0}, own = {0};
    socklen_t peer_size = sizeof(peer), own_size = sizeof(own);
    if (getpeername(fd, &peer.any, &peer_size) < 0 || getsockname(fd, &own.any, &own_size) < 0)
        return refuse_closed(err);
    char answer[ANSWER_SIZE];
    ssize_t size = ask_kernel(&peer, &own, answer);
    if (size < 0)
        return error_errno(err, (int)size,
                           "The kernel does not tell the door who calls (sock_diag)");
    struct nlmsghdr head;
    struct inet_diag_msg found;
    const size_t start = NLMSG_SPACE(sizeof(found));
    if ((size_t)size < start)
        return refuse_closed(err);
    memcpy(&head, answer, sizeof(head));
    memcpy(&found, answer + NLMSG_HDRLEN, sizeof(found));
    if (head.nlmsg_type != SOCK_DIAG_BY_FAMILY || !is_open_connection(&found))
        return refuse_closed(err);
    // Another user's connection can have these addresses only after ours has been reset. So if ours
    // still stands, the socket that was found is its other end.
    if (getpeername(fd, &peer.any, &peer_size) < 0)
        return refuse_closed(err);
    *ret_caller = (struct caller){.uid = found.idiag_uid,
                                  .cgroup = find_cgroup(answer + start, (size_t)size - start)};
    return 0;
}

// ---- the cgroup ----

// In a container, a uid comes from the image, and says nothing about the users of this machine.
static const char *const shared_names[] = {
    "mesos",
    "mesos_executors.slice",
    "mesos-tasks-*",
    "mesos-agent-*.scope",                                 // an agent without root, and its tasks
    "[0-9a-f]???????[-]????[-]????[-]????[-]????????????", // a container of ours, whatever
                                                           // --cgroups_root is
    "mesos-slave.service",
    "mesos-agent.service",
    "mesos-master.service",
    "mesos-marathon.service",
    "docker",
    "docker.s*",
    "docker-*.scope",
    "containerd.service",
    "nerdctl-*.scope",
    "cri-containerd-*",
    "crio-*",
    "libpod*",
    "kubepods*",
    "lxc*",
    "machine.slice",
};

bool caller_path_is_shared(const char *path, const char *own_path)
{
    bool is_common = true;
    for (;;) {
        path += strspn(path, "/");
        own_path += strspn(own_path, "/");
        size_t size = strcspn(path, "/"), own_size = strcspn(own_path, "/");
        if (size == 0)
            return false;
        is_common = is_common && size == own_size && memcmp(path, own_path, size) == 0;
        AUTO_FREE char *name = mem_strndup(path, size);
        for (size_t i = 0; !is_common && i < ARRAY_COUNT(shared_names); i++)
            if (fnmatch(shared_names[i], name, 0) == 0)
                return true;
        path += size;
        own_path += own_size;
    }
}

enum { DEPTH_MAX = 32, OWN_FILE_SIZE_MAX = 64 * 1024 };

// A cgroup's id is the inode of its directory. On success, `path` names that directory.
// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX limits it
static bool search(struct buf *path, uint64_t cgroup, unsigned depth)
{
    struct stat status;
    if (stat(path->data, &status) == 0 && status.st_ino == cgroup)
        return true;
    DIR *directory = depth < DEPTH_MAX ? opendir(path->data) : NULL;
    if (directory == NULL)
        return false;
    bool is_found = false;
    size_t size = path->size;
    for (const struct dirent *entry; !is_found && (entry = readdir(directory)) != NULL;) {
        if (entry->d_type != DT_DIR || strcmp(entry->d_name, ".") == 0 ||
            strcmp(entry->d_name, "..") == 0)
            continue;
        path->size = size;
        buf_printf(path, "/%s", entry->d_name);
        is_found = search(path, cgroup, depth + 1);
    }
    closedir(directory);
    return is_found;
}

static const char *find_mount(void)
{
    static const char *const places[] = {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"};
    struct statfs status;
    for (size_t i = 0; i < ARRAY_COUNT(places); i++)
        if (statfs(places[i], &status) == 0 && status.f_type == CGROUP2_SUPER_MAGIC)
            return places[i];
    return NULL;
}

// The caller frees it.
static char *find_own_path(void)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read("/proc/self/cgroup", OWN_FILE_SIZE_MAX, &text, &size, NULL) < 0)
        return mem_strdup("");
    const char *line = text_starts_with(text, "0::") ? text : strstr(text, "\n0::");
    const char *path = line != NULL ? strchr(line, '/') : NULL;
    return path != NULL ? mem_strndup(path, strcspn(path, "\n")) : mem_strdup("");
}

int caller_check_cgroup(uint64_t cgroup, struct error *err)
{
    const char *mount = find_mount();
    if (cgroup == 0 || mount == NULL)
        return 0;
    AUTO_BUF struct buf path = BUF_INIT;
    buf_puts(&path, mount);
    if (!search(&path, cgroup, 0))
        return error_set(err, -EPERM, "The door cannot find the caller's cgroup");
    AUTO_FREE char *own_path = find_own_path();
    if (caller_path_is_shared(path.data + strlen(mount), own_path))
        return error_set(err, -EPERM, "The caller runs in a task, a container or a daemon (%s)",
                         path.data + strlen(mount));
    return 0;
}
