// SPDX-License-Identifier: Apache-2.0
//
// Puts a running container back into its version 1 cgroups. When systemd switches a controller on
// or off, it moves the processes of its units in that hierarchy, and removes all empty cgroups
// there. It leaves the freezer's hierarchy alone, so the freezer still lists the container.

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "container/cgroup_driver.h"

enum { PASSES_MAX = 10 };

void cgroup_renew_base(const struct cgroup_base *base)
{
    if (access(base->path, F_OK) == 0 || path_make_directories(base->path, 0755, NULL) < 0)
        return;
    (void)cgroup_mark(base->path, "");
    AUTO_CLOSE int fd = open(base->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0)
        (void)dup3(fd, base->fd, O_CLOEXEC);
}

struct pass {
    struct map inside; // pids, as text
    const char *file;  // cgroup.procs
    size_t count;      // of those that have moved
};

static void note_process(void *ctx, pid_t pid)
{
    struct pass *pass = ctx;
    AUTO_FREE char *text = mem_printf("%d", (int)pid);
    map_put(&pass->inside, text, pass);
}

static void move_process(void *ctx, pid_t pid)
{
    struct pass *pass = ctx;
    AUTO_FREE char *text = mem_printf("%d", (int)pid);
    if (!map_has(&pass->inside, text))
        pass->count += file_write(pass->file, text, strlen(text), NULL) == 0; // it may have ended
}

// Returns whether a process was outside.
static bool gather(const struct cgroup *cgroup, const struct cgroup_base *base)
{
    AUTO_FREE char *file = mem_printf("%s/%s/cgroup.procs", base->path, cgroup->id);
    bool has_moved = false;
    for (int i = 0; i < PASSES_MAX; i++) { // processes fork meanwhile
        struct pass pass = {.inside = MAP_INIT, .file = file};
        cgroup_visit_tree(base->fd, cgroup->id, note_process, &pass);
        cgroup_visit_processes(cgroup, move_process, &pass);
        map_free(&pass.inside);
        if (pass.count == 0)
            break;
        has_moved = true;
    }
    return has_moved;
}

static bool remake(const struct cgroup *cgroup, const struct cgroup_base *base, const char *sandbox)
{
    AUTO_FREE char *path = mem_printf("%s/%s", base->path, cgroup->id);
    cgroup_renew_base(base);
    if (path_make_directories(path, 0755, NULL) < 0)
        return false;
    if (sandbox != NULL && strchr(cgroup->id, '/') == NULL)
        cgroup_mark_own(cgroup->driver, path, sandbox);
    return true;
}

bool cgroup_rejoin(const struct cgroup *cgroup, const char *sandbox, bool remakes_cpu)
{
    const struct cgroup_driver *driver = cgroup->driver;
    if (driver->ops->version != 1 || !cgroup->owns_limits ||
        faccessat(driver->bases[0].fd, cgroup->id, F_OK, 0) < 0)
        return false;
    bool has_moved = false;
    for (size_t i = 1; i < driver->base_count; i++) { // the first is the freezer's
        const struct cgroup_base *base = &driver->bases[i];
        bool is_cpu =
            (int)i == driver->base_of[CGROUP_CPU] || (int)i == driver->base_of[CGROUP_CPUACCT];
        bool exists = faccessat(base->fd, cgroup->id, F_OK, 0) == 0;
        if (!exists && is_cpu && remakes_cpu)
            exists = remake(cgroup, base, sandbox);
        if (exists && gather(cgroup, base)) {
            log_info("Moved container %s back into its cgroup in '%s'", cgroup->id, base->path);
            has_moved = true;
        }
    }
    return has_moved;
}
