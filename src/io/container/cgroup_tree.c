// SPDX-License-Identifier: Apache-2.0
//
// Trees of cgroups: walking, killing and removing them, and recognizing ours. Others may use the
// same root, such as a systemd slice with services in it. So an agent marks the cgroups that it
// makes with its own id, and treats only those as orphans. Earlier releases left the id out,
// or set no mark. A cgroup without a mark has a UUID as its name, and a process whose
// environment names a sandbox of this agent.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/uuid.h"
#include "container/cgroup_driver.h"
#include "container/process.h"

// The most cgroups that one call removes: a task may have made very many.
enum { REMOVALS_MAX = 50 };

// Returns NULL on failure.
static DIR *open_directory(int base_fd, const char *path)
{
    int fd = openat(base_fd, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    DIR *stream = fdopendir(fd);
    if (stream == NULL)
        close(fd);
    return stream;
}

// Returns the name of the next subdirectory, or NULL.
static const char *next_directory(DIR *stream)
{
    struct dirent *entry;
    while ((entry = readdir(stream)) != NULL) {
        if (entry->d_type == DT_DIR && strcmp(entry->d_name, ".") != 0 &&
            strcmp(entry->d_name, "..") != 0) {
            return entry->d_name;
        }
    }
    return NULL;
}

static size_t visit_group(int directory_fd, void (*visit)(void *ctx, pid_t pid), void *ctx)
{
    int fd = openat(directory_fd, "cgroup.procs", O_RDONLY | O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    if (file == NULL) {
        fd_close_at(&fd);
        return 0; // the cgroup is gone
    }
    size_t count = 0;
    long pid;
    while (fscanf(file, "%ld", &pid) == 1) {
        count++;
        // The kernel lists a process of another pid namespace as 0.
        if (pid > 0)
            visit(ctx, (pid_t)pid);
    }
    fclose(file);
    return count;
}

size_t cgroup_visit_tree(int base_fd, const char *path, void (*visit)(void *ctx, pid_t pid),
                         void *ctx)
{
    DIR *stream = open_directory(base_fd, path);
    if (stream == NULL)
        return 0;
    size_t count = visit_group(dirfd(stream), visit, ctx);
    const char *name;
    while ((name = next_directory(stream)) != NULL)
        count += cgroup_visit_tree(dirfd(stream), name, visit, ctx);
    closedir(stream);
    return count;
}

static void send_signal(void *ctx, pid_t pid)
{
    (void)kill(pid, *(const int *)ctx);
}

size_t cgroup_signal_tree(int base_fd, const char *path, int signal)
{
    return cgroup_visit_tree(base_fd, path, send_signal, &signal);
}

void cgroup_visit_processes(const struct cgroup *cgroup, void (*visit)(void *ctx, pid_t pid),
                            void *ctx)
{
    cgroup_visit_tree(cgroup->driver->bases[0].fd, cgroup->id, visit, ctx);
}

// Like cgroup_remove_tree, but removes at most *room cgroups.
static int remove_tree(int base_fd, const char *path, unsigned *room)
{
    if (*room == 0)
        return -EAGAIN;
    if (unlinkat(base_fd, path, AT_REMOVEDIR) == 0) {
        (*room)--;
        return 0;
    }
    DIR *stream = errno == ENOENT ? NULL : open_directory(base_fd, path);
    if (stream == NULL)
        return errno == ENOENT ? 0 : -errno;
    bool removed = false;
    int code = 0;
    const char *name;
    while (code != -EAGAIN && (name = next_directory(stream)) != NULL) {
        code = remove_tree(dirfd(stream), name, room);
        removed = code == 0 || removed;
    }
    closedir(stream);
    if (code == -EAGAIN)
        return code;
    if (!removed)
        return -EBUSY;
    return unlinkat(base_fd, path, AT_REMOVEDIR) == 0 || errno == ENOENT ? 0 : -errno;
}

int cgroup_remove_tree(int base_fd, const char *path)
{
    unsigned room = REMOVALS_MAX;
    return remove_tree(base_fd, path, &room);
}

// ---- processes ----

char *cgroup_of_process(pid_t pid, const char *tree)
{
    AUTO_FREE char *path = mem_printf("/proc/%d/cgroup", (int)pid);
    AUTO_FREE char *lines = NULL;
    if (file_read(path, CGROUP_STAT_SIZE, &lines, NULL, NULL) < 0)
        return NULL;
    for (char *rest = lines, *line; (line = strsep(&rest, "\n")) != NULL;) {
        line += strcspn(line, ":");
        if (text_starts_with(line, tree))
            return mem_strdup(line + strlen(tree));
    }
    return NULL;
}

static void find_self(void *ctx, pid_t pid)
{
    *(bool *)ctx |= pid == getpid();
}

bool cgroup_make_way(const char *directory)
{
    AUTO_CLOSE int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_here = false;
    if (fd >= 0)
        visit_group(fd, find_self, &is_here);
    if (!is_here)
        return false;
    AUTO_FREE char *from = mem_printf("%s/cgroup.procs", directory);
    AUTO_FREE char *inner = mem_printf("%s/" CGROUP_AGENT_LEAF, directory);
    AUTO_FREE char *to = mem_printf("%s/cgroup.procs", inner);
    if (mkdir(inner, 0755) < 0 && errno != EEXIST)
        return false;
    FILE *file = fopen(from, "re");
    if (file == NULL)
        return false;
    log_info("Moving the processes beside this agent from the cgroup '%s' to '%s'", directory,
             inner);
    char pid[32];
    while (fgets(pid, sizeof(pid), file) != NULL)
        (void)file_write(to, pid, strlen(pid), NULL); // it may have ended
    fclose(file);
    return true;
}

// ---- marks ----

// Marks are extended attributes. An agent that is root only in a user namespace needs the second.
static const char *const marks[] = {"trusted.mesos", "user.mesos"};

static bool set_mark(const char *path, const char *value, size_t size)
{
    for (size_t i = 0; i < ARRAY_COUNT(marks); i++)
        if (setxattr(path, marks[i], value, size, 0) == 0)
            return true;
    return false;
}

bool cgroup_mark(const char *path, const char *sandbox)
{
    return set_mark(path, sandbox, strlen(sandbox));
}

// The id follows a NUL.
void cgroup_mark_own(const struct cgroup_driver *driver, const char *path, const char *sandbox)
{
    AUTO_BUF struct buf value = BUF_INIT;
    buf_puts(&value, sandbox);
    if (driver->options->own_id != NULL) {
        buf_putc(&value, '\0');
        buf_puts(&value, driver->options->own_id);
    }
    (void)set_mark(path, value.data, value.size);
}

bool cgroup_is_marked(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(marks); i++)
        if (getxattr(path, marks[i], NULL, 0) >= 0)
            return true;
    return false;
}

// `ctx` points to the start of a variable, and becomes NULL when a process has it.
static void find_variable(void *ctx, pid_t pid)
{
    const char **wanted = ctx;
    if (*wanted != NULL && process_has_variable(pid, *wanted, true))
        *wanted = NULL;
}

struct mark {
    char sandbox[PATH_MAX + UUID_TEXT_SIZE];
    const char *owner; // an agent's own id; NULL: the mark has none
};

static bool read_mark(const char *path, struct mark *ret_mark)
{
    for (size_t i = 0; i < ARRAY_COUNT(marks); i++) {
        ssize_t size = getxattr(path, marks[i], ret_mark->sandbox, sizeof(ret_mark->sandbox) - 1);
        if (size < 0)
            continue;
        ret_mark->sandbox[size] = '\0';
        size_t length = strlen(ret_mark->sandbox);
        ret_mark->owner = length < (size_t)size ? ret_mark->sandbox + length + 1 : NULL;
        return true;
    }
    return false;
}

static void ignore_process(void *, pid_t pid)
{
    (void)pid;
}

static bool is_marked_as_ours(const struct cgroup_driver *driver, const struct cgroup_base *base,
                              const char *name, const struct mark *mark)
{
    const struct containerizer_options *options = driver->options;
    if (mark->owner != NULL) {
        // Another agent may just be restarting, so its cgroups stay while they have processes.
        return text_is_equal(mark->owner, options->own_id) ||
               text_is_equal(mark->owner, options->former_id) ||
               (driver->is_alone && cgroup_visit_tree(base->fd, name, ignore_process, NULL) == 0);
    }
    // An agent in another container may use the same paths, but its sandboxes have other UUIDs.
    const char *own = strchr(driver->sandbox_variable, '=') + 1;
    struct uuid uuid;
    return driver->is_alone || (uuid_parse(name, &uuid) && text_starts_with(mark->sandbox, own) &&
                                access(mark->sandbox, F_OK) == 0);
}

static bool is_lost(const struct cgroup_driver *driver, const struct cgroup_base *base,
                    const char *name)
{
    AUTO_FREE char *path = mem_printf("%s/%s", base->path, name);
    struct uuid uuid;
    struct mark mark;
    if (read_mark(path, &mark))
        return is_marked_as_ours(driver, base, name, &mark);
    if (!driver->is_alone)
        return false;
    const char *wanted = driver->sandbox_variable;
    if (uuid_parse(name, &uuid))
        cgroup_visit_tree(base->fd, name, find_variable, (void *)&wanted);
    return wanted == NULL;
}

size_t cgroup_driver_list(const struct cgroup_driver *driver, const struct map *known,
                          struct map *ret_ids)
{
    size_t others = 0;
    for (size_t i = 0; i < driver->base_count; i++) {
        DIR *stream = open_directory(driver->bases[i].fd, ".");
        if (stream == NULL)
            continue;
        const char *name;
        while ((name = next_directory(stream)) != NULL) {
            if (map_has(known, name))
                continue;
            if (is_lost(driver, &driver->bases[i], name))
                map_put(ret_ids, name, ret_ids);
            else if (i == 0)
                others++;
        }
        closedir(stream);
    }
    return others;
}
