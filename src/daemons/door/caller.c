// SPDX-License-Identifier: Apache-2.0
//
// The caller's socket names the user who has made it, and its cgroup. That cgroup's path tells
// whether the uid is a user's of this machine.

#include "door/caller.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/socket_owner.h"

// ---- the socket ----

int caller_find(int fd, struct caller *ret_caller, struct error *err)
{
    struct socket_owner owner;
    int r = socket_owner_of_peer(fd, &owner);
    if (r == -ENOTCONN)
        return error_set(err, r, "mesos-door finds no open socket of the caller");
    if (r < 0)
        return error_errno(err, r, "The kernel does not tell mesos-door who calls (sock_diag)");
    *ret_caller = (struct caller){.uid = owner.uid, .cgroup = owner.cgroup};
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
    AUTO_DIR DIR *directory = depth < DEPTH_MAX ? opendir(path->data) : NULL;
    bool is_found = false;
    size_t size = path->size;
    for (const struct dirent *entry; !is_found && (entry = directory_next(directory)) != NULL;) {
        if (entry->d_type != DT_DIR)
            continue;
        path->size = size;
        buf_printf(path, "/%s", entry->d_name);
        is_found = search(path, cgroup, depth + 1);
    }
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

// Returns this process's cgroup of version 2, or "". The caller frees it.
static char *find_own_path(const char *own_cgroups)
{
    const char *line =
        text_starts_with(own_cgroups, "0::") ? own_cgroups : strstr(own_cgroups, "\n0::");
    const char *path = line != NULL ? strchr(line, '/') : NULL;
    return path != NULL ? mem_strndup(path, strcspn(path, "\n")) : mem_strdup("");
}

// Whether the kernel may hide the socket's cgroup. Before Linux 5.15, all sockets report the root
// once net_cls or net_prio of version 1 is in use. If the door has a cgroup, so have the users.
static bool may_be_hidden(const char *path, const char *own_path, const char *own_cgroups)
{
    if (path[strspn(path, "/")] != '\0' || own_path[strspn(own_path, "/")] == '\0')
        return false;
    return strstr(own_cgroups, "net_cls") != NULL || strstr(own_cgroups, "net_prio") != NULL;
}

int caller_check_path(const char *path, const char *own_cgroups, struct error *err)
{
    AUTO_FREE char *own_path = find_own_path(own_cgroups);
    if (may_be_hidden(path, own_path, own_cgroups))
        return error_set(err, -EPERM,
                         "The caller shows the root cgroup, as all do if an old kernel uses "
                         "net_cls or net_prio, so it may be a container");
    if (caller_path_is_shared(path, own_path))
        return error_set(err, -EPERM, "The caller runs in a task, a container or a daemon (%s)",
                         path);
    return 0;
}

int caller_check_cgroup(uint64_t cgroup, struct error *err)
{
    const char *mount = find_mount();
    if (cgroup == 0 || mount == NULL)
        return 0;
    AUTO_BUF struct buf path = BUF_INIT;
    buf_puts(&path, mount);
    if (!search(&path, cgroup, 0))
        return error_set(err, -EPERM, "mesos-door cannot find the caller's cgroup");
    AUTO_FREE char *own_cgroups = NULL;
    size_t size;
    (void)file_read("/proc/self/cgroup", OWN_FILE_SIZE_MAX, &own_cgroups, &size, NULL);
    return caller_check_path(path.data + strlen(mount), own_cgroups != NULL ? own_cgroups : "",
                             err);
}

// ---- the process ----

static char *read_process_file(pid_t pid, const char *name)
{
    AUTO_FREE char *path = mem_printf("/proc/%d/%s", (int)pid, name);
    char *text;
    return file_read(path, OWN_FILE_SIZE_MAX, &text, NULL, NULL) == 0 ? text : NULL;
}

// All processes list the hierarchies in the same order.
static bool has_shared_cgroup(pid_t pid)
{
    AUTO_FREE char *text = read_process_file(pid, "cgroup");
    AUTO_FREE char *own_text = read_process_file(getpid(), "cgroup");
    char *rest = text, *own_rest = own_text;
    while (rest != NULL && own_rest != NULL) {
        const char *path = strchr(strsep(&rest, "\n"), '/');
        const char *own_path = strchr(strsep(&own_rest, "\n"), '/');
        if (path != NULL && own_path != NULL && caller_path_is_shared(path, own_path))
            return true;
    }
    return false;
}

// Counts the agents and supervisors among the process and its ancestors. Returns INT_MAX if one of
// these is gone or hidden. A supervisor adopts its task's orphans.
static int count_launchers(pid_t pid)
{
    // The kernel keeps 15 bytes of a program's name.
    static const char *const names[] = {"(mesos-container)", "(mesos-agent)", "(mesos-slave)"};
    int count = 0;
    do {
        AUTO_FREE char *stat = read_process_file(pid, "stat"); // PID (NAME) STATE PARENT ...
        const char *name_end = stat != NULL ? strrchr(stat, ')') : NULL;
        if (name_end == NULL || strlen(name_end) < strlen(") S 1"))
            return INT_MAX;
        for (size_t i = 0; i < ARRAY_COUNT(names); i++)
            count += text_starts_with(strchr(stat, '('), names[i]);
        pid = (pid_t)strtol(name_end + strlen(") S "), NULL, 10);
    } while (pid > 1);
    return count;
}

// What the process shares with the door does not count, since a whole cluster may run in a task.
bool caller_is_task(pid_t pid)
{
    if (has_shared_cgroup(pid))
        return true;
    int count = count_launchers(pid);
    return count == INT_MAX || (count > 0 && count > count_launchers(getpid()));
}
