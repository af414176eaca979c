// SPDX-License-Identifier: Apache-2.0

#include "container/inherited.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/uuid.h"
#include "container/cgroup_driver.h"
#include "container/container.h"

enum { CHILDREN_MAX = 16, MOUNT_LINE_SIZE = 4 * PATH_MAX };

static char *join_names(const char *folder, const char *id, const char *between)
{
    struct buf path = BUF_INIT;
    buf_printf(&path, "%s/", folder);
    for (const char *at = id; *at != '\0'; at++)
        if (*at == '.')
            buf_puts(&path, between);
        else
            buf_putc(&path, *at);
    return buf_take(&path);
}

char *inherited_path(const char *folder, const char *id)
{
    return join_names(folder, id, "/containers/");
}

bool inherited_read_status(const char *folders, const char *id, int *ret_status)
{
    AUTO_FREE char *folder = inherited_path(folders, id);
    AUTO_FREE char *path = mem_printf("%s/status", folder);
    AUTO_FREE char *text = NULL;
    if (file_read(path, 64, &text, NULL, NULL) < 0)
        return false;
    // The helper writes a status however it ends, unless it is killed.
    *ret_status = text[0] != '\0' ? (int)strtol(text, NULL, 10) : SIGKILL;
    return true;
}

// ---- while it runs ----

void container_inherit(struct container *container, bool is_foreign)
{
    AUTO_FREE char *folders =
        mem_printf("%s/" INHERITED_FOLDERS, container->owner->options.runtime_dir);
    AUTO_FREE char *folder = inherited_path(folders, container->id);
    container->is_foreign = is_foreign;
    container->is_inherited = is_foreign || access(folder, F_OK) == 0;
}

bool containerizer_is_inherited_name(const struct containerizer *c, const char *id)
{
    return strcmp(id, INHERITED_ROOTS) == 0 &&
           faccessat(c->files_fd, "../" INHERITED_FOLDERS, F_OK, 0) == 0;
}

// Whether a file in /proc, such as "root", is another one for the two processes.
static bool differs(pid_t a, pid_t b, const char *name)
{
    AUTO_FREE char *path_a = mem_printf("/proc/%d/%s", (int)a, name);
    AUTO_FREE char *path_b = mem_printf("/proc/%d/%s", (int)b, name);
    struct stat of_a, of_b;
    return stat(path_a, &of_a) == 0 && stat(path_b, &of_b) == 0 &&
           (of_a.st_dev != of_b.st_dev || of_a.st_ino != of_b.st_ino);
}

pid_t inherited_find_task(pid_t executor)
{
    pid_t children[CHILDREN_MAX];
    size_t count = process_list_children(executor, children, CHILDREN_MAX);
    for (size_t i = 0; i < count; i++)
        if (differs(executor, children[i], "root"))
            return children[i];
    return executor;
}

void container_look_at_foreign(struct container *container)
{
    pid_t pid = container->spec->is_docker ? 0 : container_inner_pid(container);
    container->has_mounts = pid > 0 && differs(pid, getpid(), "ns/mnt");
    container->has_root = pid > 0 && differs(pid, getpid(), "root");
}

// ---- the end, on a thread ----

static void move_process(void *ctx, pid_t pid)
{
    AUTO_FREE char *text = mem_printf("%d", (int)pid);
    (void)file_write(ctx, text, strlen(text), NULL); // it may have ended
}

void inherited_leave_cgroups(const char *hierarchy, const char *path)
{
    DIR *dir = opendir(hierarchy);
    // Version 2 has its one hierarchy at ".".
    for (struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        AUTO_FREE char *top = mem_printf("%s/%s/cgroup.procs", hierarchy, entry->d_name);
        AUTO_FREE char *own = mem_printf("%s/%s", entry->d_name, path);
        if (entry->d_type != DT_DIR || access(top, W_OK) < 0)
            continue;
        // A process may fork while the others move.
        for (int i = 0; i < 10 && cgroup_visit_tree(dirfd(dir), own, move_process, top) > 0; i++)
            continue;
        (void)cgroup_remove_tree(dirfd(dir), own);
    }
    if (dir != NULL)
        closedir(dir);
}

struct places {
    const char *work_dir, *id;
    char *runtime, *roots;
};

// The sandbox of an orphan is not known, so it is recognized by the id in its path.
static bool is_mount_of(const struct places *places, const char *point)
{
    AUTO_FREE char *executors = mem_printf("%s/slaves", places->work_dir);
    AUTO_FREE char *standalones = mem_printf("%s/containers", places->work_dir);
    AUTO_FREE char *standalone = inherited_path(standalones, places->id);
    AUTO_FREE char *run = inherited_path("/runs", places->id);
    const char *found = path_is_within(point, executors) ? strstr(point, run) : NULL;
    return (found != NULL && path_is_within(found, run)) || path_is_within(point, standalone) ||
           path_is_within(point, places->runtime) || path_is_within(point, places->roots);
}

static void unmount_all(const struct places *places)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf points = BUF_INIT;
    char *line = arena_alloc(arena, MOUNT_LINE_SIZE);
    FILE *table = setmntent("/proc/self/mounts", "re");
    struct mntent row;
    // List first: the table changes with each unmount.
    while (table != NULL && getmntent_r(table, &row, line, MOUNT_LINE_SIZE) != NULL)
        if (is_mount_of(places, row.mnt_dir))
            buf_append(&points, row.mnt_dir, strlen(row.mnt_dir) + 1);
    if (table != NULL)
        endmntent(table);
    // A mount takes those below it along, so their own calls fail.
    for (size_t at = 0; at < points.size; at += strlen(points.data + at) + 1)
        if (umount2(points.data + at, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno == EPERM)
            log_warning("Failed to unmount '%s': %s", points.data + at, strerror(errno));
}

// For each overlay, Mesos makes a temporary directory with short links to the layers.
static void remove_layer_links(const char *roots)
{
    AUTO_FREE char *scratch = mem_printf("%s/backends/overlay/scratch", roots);
    DIR *dir = opendir(scratch);
    for (struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        AUTO_FREE char *link = mem_printf("%s/%s/links", scratch, entry->d_name);
        char target[PATH_MAX] = "";
        DIR *links = readlink(link, target, sizeof(target) - 1) > 0 ? opendir(target) : NULL;
        if (links == NULL)
            continue;
        for (struct dirent *one; (one = readdir(links)) != NULL;)
            if (one->d_type == DT_LNK)
                (void)unlinkat(dirfd(links), one->d_name, 0);
        closedir(links);
        (void)rmdir(target);
    }
    if (dir != NULL)
        closedir(dir);
}

enum { DETAIL_WORK_DIR, DETAIL_RUNTIME_DIR, DETAIL_HIERARCHY, DETAIL_ROOT };

static void *release(const char *id, uint64_t how, struct error *err)
{
    (void)how;
    char real[PATH_MAX]; // the table of mounts has no links, and /var/run is one
    const char *work_dir = lookup_detail(id, DETAIL_WORK_DIR);
    const char *runtime_dir = lookup_detail(id, DETAIL_RUNTIME_DIR);
    AUTO_FREE char *folders = mem_printf("%s/" INHERITED_FOLDERS,
                                         realpath(runtime_dir, real) != NULL ? real : runtime_dir);
    AUTO_FREE char *all_roots = mem_printf("%s/provisioner/" INHERITED_ROOTS, work_dir);
    AUTO_FREE char *runtime = inherited_path(folders, id);
    AUTO_FREE char *roots = inherited_path(all_roots, id);
    AUTO_FREE char *cgroup = join_names(lookup_detail(id, DETAIL_ROOT), id, "/mesos/");
    unmount_all(&(struct places){work_dir, id, runtime, roots});
    if (geteuid() == 0)
        inherited_leave_cgroups(lookup_detail(id, DETAIL_HIERARCHY), cgroup);
    remove_layer_links(roots);
    return path_remove_tree(roots, err) < 0 || path_remove_tree(runtime, err) < 0 ? NULL
                                                                                  : mem_zalloc(1);
}

static const struct lookup_kind releasing = {
    .pool = ENV_POOL_PLACES,
    .find = release,
    .free = mem_free,
    .what = "What Apache Mesos has left of container",
    .complaint = "is not removed yet",
};

static void on_released(struct lookup *lookup, const void *found, const struct error *err)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    if (found == NULL)
        log_warning("Something of container %s stays until the agent's next start: %s",
                    container->id, err->text);
    container->is_inherited = false;
    env_timer_set(container->owner->env, &container->step_timer, 0);
}

// The exit status moves to the run file, which stays until nobody will ask for it.
static void keep_status(const struct container *container)
{
    AUTO_FREE char *path = mem_printf("%s/%s", container->owner->containers_dir, container->id);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd >= 0)
        dprintf(fd, "%d\n", container->end.status);
}

int container_release_inherited(struct container *container)
{
    const struct containerizer_options *o = &container->owner->options;
    const char *const details[] = {o->work_dir, o->runtime_dir, o->cgroups_hierarchy,
                                   o->cgroups_root, NULL};
    if (!list_is_empty(&container->lookup.link))
        return 1;
    if (container->is_foreign && container->end.has_status)
        keep_status(container);
    container->lookup.on_found = on_released;
    lookup_begin_with(container->owner->lookups, &releasing, container->id, details, 0,
                      &container->lookup);
    return 1;
}

// ---- orphans ----

static void sweep(struct containerizer *c, const char *base, const char *name, bool needs_uuid)
{
    struct uuid uuid;
    AUTO_FREE char *folder = mem_printf("%s/%s", base, name);
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        if (strchr(entry->d_name, '.') != NULL || map_has(&c->containers, entry->d_name) ||
            (needs_uuid && !uuid_parse(entry->d_name, &uuid)))
            continue;
        log_info("Removing what Apache Mesos has left of container %s", entry->d_name);
        struct container *container = container_new(c, container_spec_new(entry->d_name));
        container->is_orphan = container->is_inherited = true;
        container->cgroup = c->driver != NULL ? cgroup_adopt(c->driver, entry->d_name) : NULL;
        container_begin_destroy(container);
    }
}

void containerizer_sweep_inherited(struct containerizer *c)
{
    sweep(c, c->options.runtime_dir, INHERITED_FOLDERS, false);
    // A standalone container with the name of that folder has its own files there.
    sweep(c, c->options.work_dir, "provisioner/" INHERITED_ROOTS, true);
}
