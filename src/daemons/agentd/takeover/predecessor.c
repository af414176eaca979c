// SPDX-License-Identifier: Apache-2.0
//
// Keeps the agent from starting beside running tasks of an Apache Mesos agent that it cannot take
// over (takeover.c): their records are in another work directory, or this one has checkpoints of
// its own. It would kill them as orphans, or remove their networks and sandboxes.
//
// Mesos leaves the directories <work_dir>/meta/slaves/AGENT and <runtime_dir>/containers/CONTAINER.
// This agent makes neither; its run files are plain files. A task is alive if a process has one of
// these ids in a MESOS_ variable, as part of the path of its sandbox or its runtime directory. That
// holds for both launchers and for Docker, and unlike a pid file it is not fooled by a reboot.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

enum { ENVIRONMENT_SIZE_MAX = 8 << 20 };

// Adds the names of the subdirectories of `folder` to `ids`. Returns whether the folder also holds
// a locked file, as the run file of one of our own running containers is.
static bool list_ids(const char *folder, struct map *ids)
{
    bool has_lock = false;
    AUTO_DIR DIR *stream = opendir(folder);
    DIRECTORY_FOREACH (stream, entry) {
        struct stat info;
        AUTO_CLOSE int fd =
            openat(dirfd(stream), entry->d_name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (fd < 0 || entry->d_name[0] == '.' || fstat(fd, &info) < 0)
            continue;
        if (S_ISDIR(info.st_mode))
            map_put(ids, entry->d_name, ids);
        else if (flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK)
            has_lock = true;
    }
    return has_lock;
}

// Whether the path has ".../slaves/ID", ".../runs/ID" or ".../containers/ID". Destroys `path`.
static bool path_names_id(char *path, const struct map *ids)
{
    for (const char *parent = "", *name; (name = strsep(&path, "/")) != NULL; parent = name)
        if (map_has(ids, name) && (strcmp(parent, "slaves") == 0 || strcmp(parent, "runs") == 0 ||
                                   strcmp(parent, "containers") == 0))
            return true;
    return false;
}

static bool process_names_id(const char *pid, const struct map *ids)
{
    AUTO_FREE char *path = mem_printf("/proc/%s/environ", pid);
    AUTO_FREE char *data = NULL;
    size_t size;
    if (file_read(path, ENVIRONMENT_SIZE_MAX, &data, &size, NULL) < 0)
        return false;
    for (char *at = data, *next; at < data + size; at = next) {
        next = at + strlen(at) + 1;
        if (text_starts_with(at, "MESOS_") && path_names_id(at, ids))
            return true;
    }
    return false;
}

// The first process that belongs to one of `ids`, or 0.
static long find_process(const struct map *ids)
{
    long pid = 0;
    AUTO_DIR DIR *stream = opendir("/proc");
    for (const struct dirent *entry; pid == 0 && (entry = directory_next(stream)) != NULL;) {
        long number = strtol(entry->d_name, NULL, 10);
        if (number > 0 && process_names_id(entry->d_name, ids))
            pid = number;
    }
    return pid;
}

int agent_predecessor_check(const struct agent_daemon *d, struct error *err)
{
    AUTO_FREE char *slaves = mem_printf("%s/meta/slaves", d->work_dir);
    AUTO_FREE char *containers = mem_printf("%s/containers", d->runtime_dir);
    struct map ids = MAP_INIT;
    list_ids(slaves, &ids);
    // If tasks of our own run here, the move is over, and a refusal would cost these tasks.
    bool has_own_tasks = list_ids(containers, &ids);
    long pid = ids.count > 0 && !has_own_tasks ? find_process(&ids) : 0;
    map_free(&ids);
    if (pid != 0) {
        log_error(
            "An agent of Apache Mesos has used --work_dir=%s or --runtime_dir=%s, and its "
            "tasks still run. This agent takes them over only in that agent's --work_dir, and "
            "only if meta/agent.db is not there. Otherwise start Mesos' agent again and "
            "drain it, or end its tasks, or give this agent a --work_dir and a --runtime_dir "
            "of its own (docs/mesos/migration.md)",
            d->work_dir, d->runtime_dir);
        return error_set(err, -EBUSY,
                         "Tasks of an Apache Mesos agent still run here, for example process %ld. "
                         "Nothing was changed",
                         pid);
    }
    return 0;
}
