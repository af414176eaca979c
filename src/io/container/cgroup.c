// SPDX-License-Identifier: Apache-2.0
//
// What both cgroup versions share: finding the hierarchies, making directories, control files.

#include "container/cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "container/cgroup_driver.h"
#include "container/cgroup_mounts.h"
#include "env/env.h"

const char *const cgroup_controller_names[CGROUP_CONTROLLER_COUNT] = {
    "freezer", "cpu",     "cpuacct", "memory",     "pids",    "cpuset",
    "blkio",   "hugetlb", "devices", "perf_event", "net_cls", "net_prio",
};

enum { ROOT_TRIES_MAX = 5 };

#define NESTED_FOLDER "mesos" // as in Mesos

// ---- the driver ----

static int refuse(const char *path, int code, struct error *err)
{
    return error_errno(
        err, code,
        "This agent may not make cgroups in '%s' (start its container with docker run "
        "--privileged, or the agent with --launcher=posix)",
        path);
}

static int add_base(struct cgroup_driver *driver, const char *mount, size_t *ret_index,
                    struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s", mount, driver->options->cgroups_root);
    for (size_t i = 0; i < driver->base_count; i++) {
        if (strcmp(driver->bases[i].path, path) == 0) {
            *ret_index = i;
            return 0;
        }
    }
    bool is_new = access(path, F_OK) < 0;
    int code = path_make_directories(path, 0755, err);
    if (code < 0)
        return refuse(path, code, err);
    if (is_new)
        (void)cgroup_mark(path, ""); // only a marked root is removed later
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open the cgroup '%s'", path);
    struct cgroup_base *base = &driver->bases[driver->base_count];
    base->path = TAKE_PTR(path);
    base->fd = fd;
    *ret_index = driver->base_count++;
    return 0;
}

// Checks at start that the kernel has the files that the flags need, so no launch fails on them.
static int check_v1_files(const struct cgroup_driver *driver, struct error *err)
{
    if (cgroup_driver_has(driver, CGROUP_CPU) && driver->options->cgroups_enable_cfs &&
        faccessat(driver->bases[driver->base_of[CGROUP_CPU]].fd, "cpu.cfs_quota_us", F_OK, 0) < 0) {
        return error_set(err, -ENOENT,
                         "Failed to find 'cpu.cfs_quota_us'. Your kernel might be too old to use "
                         "the CFS quota feature");
    }
    if (cgroup_driver_has(driver, CGROUP_MEMORY) && driver->options->cgroups_limit_swap &&
        faccessat(driver->bases[driver->base_of[CGROUP_MEMORY]].fd, "memory.memsw.limit_in_bytes",
                  F_OK, 0) < 0) {
        return error_set(err, -ENOENT, "'memory.memsw.limit_in_bytes' is not available");
    }
    return 0;
}

// A new version 1 cpuset has no CPUs and no memory nodes, so nothing can run in it. Copy them from
// the parent at each level, and let the root pass them on to new cgroups.
static int share_cpuset(const char *mount, const char *path, struct error *err)
{
    static const char *const names[] = {"cpuset.cpus", "cpuset.mems"};
    AUTO_FREE char *outer = mem_strdup(mount);
    for (size_t at = strlen(mount); path[at] != '\0';) {
        size_t end = at + 1 + strcspn(path + at + 1, "/");
        AUTO_FREE char *inner = mem_strndup(path, end);
        for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
            AUTO_FREE char *from = mem_printf("%s/%s", outer, names[i]);
            AUTO_FREE char *to = mem_printf("%s/%s", inner, names[i]);
            AUTO_FREE char *all = NULL, *own = NULL;
            size_t size, own_size;
            int code = file_read(from, CGROUP_STAT_SIZE, &all, &size, err);
            if (code == 0)
                code = file_read(to, CGROUP_STAT_SIZE, &own, &own_size, err);
            if (code == 0 && text_trim(own)[0] == '\0')
                code = file_write(to, all, size, err);
            if (code < 0)
                return code;
        }
        mem_free(outer);
        outer = TAKE_PTR(inner);
        at = end;
    }
    AUTO_FREE char *flag = mem_printf("%s/cgroup.clone_children", path);
    return file_write(flag, "1", 1, err);
}

static int use_v1(struct cgroup_driver *driver, const struct cgroup_mounts *mounts,
                  struct error *err)
{
    driver->ops = &cgroup_v1_ops;
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++) {
        if (!cgroup_mounts_needs(driver, i))
            continue;
        size_t index;
        int code = add_base(driver, mounts->v1[i], &index, err);
        if (code < 0)
            return code;
        driver->base_of[i] = (int)index;
    }
    if (cgroup_driver_has(driver, CGROUP_CPUSET)) {
        const struct cgroup_base *base = &driver->bases[driver->base_of[CGROUP_CPUSET]];
        int code = share_cpuset(mounts->v1[CGROUP_CPUSET], base->path, err);
        if (code < 0)
            return code;
    }
    return check_v1_files(driver, err);
}

// Whether the file cgroup.subtree_control has all of "+cpu +memory ...".
static bool has_enabled(const char *path, const char *controllers)
{
    AUTO_FREE char *enabled = NULL;
    AUTO_FREE char *wanted = mem_strdup(controllers);
    if (file_read(path, CGROUP_STAT_SIZE, &enabled, NULL, NULL) < 0)
        return false;
    for (char *rest = wanted, *word; (word = strsep(&rest, " ")) != NULL;)
        if (!words_have_between(enabled, " \n", word + 1))
            return false;
    return true;
}

// Enables the controllers for the children of `directory`. The kernel refuses while that cgroup
// holds processes. If this agent is one of them, as in a container, they move to a child cgroup.
static int delegate(const char *directory, const char *controllers, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/cgroup.subtree_control", directory);
    if (geteuid() != 0 && has_enabled(path, controllers))
        return 0; // so it writes to no cgroup above the one that is delegated to it
    // For cpu and pids the kernel does not refuse. It makes the cgroup threaded, and so useless.
    // The machine's top cgroup has no type, and may keep its processes.
    AUTO_FREE char *type = mem_printf("%s/cgroup.type", directory);
    if (access(type, F_OK) == 0)
        (void)cgroup_make_way(directory);
    int code = file_write(path, controllers, strlen(controllers), err);
    for (int i = 0; i < ROOT_TRIES_MAX && code == -EBUSY && cgroup_make_way(directory); i++)
        code = file_write(path, controllers, strlen(controllers), err);
    if (code == -EBUSY) {
        return error_set(err, code,
                         "Failed to enable '%s' in '%s': processes live in that cgroup itself",
                         controllers, directory);
    }
    return code;
}

static void list_delegated(struct cgroup_driver *driver)
{
    static const int all[] = {CGROUP_CPU,    CGROUP_MEMORY, CGROUP_PIDS,
                              CGROUP_CPUSET, CGROUP_BLKIO,  CGROUP_HUGETLB};
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        if (cgroup_driver_has(driver, all[i])) {
            buf_printf(&text, "%s+%s", text.size > 0 ? " " : "",
                       all[i] == CGROUP_BLKIO ? "io" : cgroup_controller_names[all[i]]);
        }
    }
    CHECK(text.size < sizeof(driver->delegated));
    snprintf(driver->delegated, sizeof(driver->delegated), "%s", text.size > 0 ? text.data : "");
}

static int use_v2(struct cgroup_driver *driver, const struct cgroup_mounts *mounts,
                  struct error *err)
{
    driver->ops = &cgroup_v2_ops;
    driver->spawns_inside = env_can_spawn_into_cgroup();
    size_t index;
    int code = add_base(driver, mounts->v2, &index, err);
    if (code < 0)
        return code;
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
        if (cgroup_mounts_needs(driver, i))
            driver->base_of[i] = (int)index;
    list_delegated(driver);
    if (driver->delegated[0] == '\0')
        return 0;
    // Delegate at each level from the top of the tree down to our root.
    AUTO_FREE char *path = mem_strdup(driver->bases[index].path);
    size_t at = strlen(mounts->v2);
    for (;;) {
        char was = path[at];
        path[at] = '\0';
        code = delegate(path, driver->delegated, err);
        path[at] = was;
        if (code < 0 || was == '\0')
            return code;
        at += 1 + strcspn(path + at + 1, "/");
    }
}

// Fails at start if cgroups cannot be made, instead of failing every task. The name is always the
// same, so the next agent removes what a killed one has left. No container's id has a dot.
static int check_writable(const struct cgroup_driver *driver, struct error *err)
{
    for (size_t i = 0; i < driver->base_count; i++) {
        AUTO_FREE char *path = mem_printf("%s/agent.probe", driver->bases[i].path);
        if (mkdir(path, 0755) < 0 && errno != EEXIST)
            return refuse(driver->bases[i].path, -errno, err);
        if (rmdir(path) < 0 && (errno == EACCES || errno == EROFS)) // it was there before
            return refuse(driver->bases[i].path, -errno, err);
    }
    return 0;
}

// Agents that use the same root share a lock on it. So no agent takes another's containers for
// orphans, or removes a root in use. -ESTALE: an exiting agent has just removed the root.
static int find_company(struct cgroup_driver *driver, struct error *err)
{
    int fd = driver->bases[0].fd;
    driver->is_alone = driver->was_alone = flock(fd, LOCK_EX | LOCK_NB) == 0;
    driver->owns_root = cgroup_is_marked(driver->bases[0].path);
    if (!driver->is_alone)
        (void)flock(fd, LOCK_SH);
    for (size_t i = 0; i < driver->base_count; i++) {
        struct stat opened, named;
        if (fstat(driver->bases[i].fd, &opened) < 0 || stat(driver->bases[i].path, &named) < 0 ||
            opened.st_ino != named.st_ino) {
            return error_set(err, -ESTALE, "The cgroup '%s' was removed meanwhile",
                             driver->bases[i].path);
        }
    }
    return 0;
}

static int open_driver(const struct containerizer_options *options, uint32_t wanted, bool takes_all,
                       struct cgroup_driver **ret_driver, struct error *err)
{
    const char *root = options->cgroups_root;
    if (root[0] == '\0' || root[0] == '/' || strstr(root, "..") != NULL)
        return error_set(err, -EINVAL, "Invalid cgroups root '%s'", root);
    struct cgroup_driver *driver = mem_zalloc(sizeof(*driver));
    driver->options = options;
    driver->wanted = wanted;
    driver->sandbox_variable = mem_printf("MESOS_SANDBOX=%s/", options->work_dir);
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
        driver->base_of[i] = -1;
    struct cgroup_mounts mounts = {0};
    int code = cgroup_mounts_find(&mounts, options->cgroups_hierarchy, err);
    if (code >= 0 && geteuid() != 0) {
        const char *delegated = options->delegated_cgroup;
        code = cgroup_mounts_narrow(&mounts, delegated != NULL ? delegated : "", wanted, err);
    }
    if (code >= 0 && takes_all)
        cgroup_mounts_take_all(&mounts, driver);
    if (code >= 0)
        code = cgroup_mounts_choose(&mounts, driver, err);
    if (code >= 0)
        code = code == 1 ? use_v1(driver, &mounts, err) : use_v2(driver, &mounts, err);
    cgroup_mounts_free(&mounts);
    if (code < 0) {
        cgroup_driver_free(driver);
        return code;
    }
    *ret_driver = driver;
    return 0;
}

int cgroup_driver_open(const struct containerizer_options *options, uint32_t wanted,
                       struct cgroup_driver **ret_driver, struct error *err)
{
    return open_driver(options, wanted, false, ret_driver, err);
}

static int make_driver(const struct containerizer_options *options, uint32_t wanted, bool takes_all,
                       struct cgroup_driver **ret_driver, struct error *err)
{
    struct cgroup_driver *driver = NULL;
    int code = open_driver(options, wanted, takes_all, &driver, err);
    if (code >= 0)
        code = check_writable(driver, err);
    if (code >= 0)
        code = find_company(driver, err);
    if (code >= 0 && cgroup_driver_has(driver, CGROUP_MEMORY) && driver->ops->version == 2 &&
        driver->owns_root && driver->is_alone) {
        AUTO_FREE char *low = mem_printf("%s/memory.low", driver->bases[0].path);
        (void)file_write(low, "0", 1, NULL); // recovered containers add their share again
    }
    if (code < 0) {
        cgroup_driver_free(driver);
        return code;
    }
    *ret_driver = driver;
    return 0;
}

int cgroup_driver_new(const struct containerizer_options *options, uint32_t wanted, bool takes_all,
                      struct cgroup_driver **ret_driver, struct error *err)
{
    int code = -ESTALE;
    for (int tries = 0; tries < ROOT_TRIES_MAX && code == -ESTALE; tries++)
        code = make_driver(options, wanted, takes_all, ret_driver, err);
    return code;
}

struct cgroup_driver *cgroup_driver_free(struct cgroup_driver *driver)
{
    if (driver == NULL)
        return NULL;
    // The first base holds the lock, so it is removed last. A base with containers in it stays.
    bool alone = driver->base_count > 0 && flock(driver->bases[0].fd, LOCK_EX | LOCK_NB) == 0;
    for (size_t i = driver->base_count; i-- > 0;) {
        if (alone && cgroup_is_marked(driver->bases[i].path))
            (void)rmdir(driver->bases[i].path);
        close(driver->bases[i].fd);
        mem_free(driver->bases[i].path);
    }
    mem_free(driver->sandbox_variable);
    mem_free(driver);
    return NULL;
}

void cgroup_driver_share(struct cgroup_driver *driver)
{
    if (driver->is_alone)
        (void)flock(driver->bases[0].fd, LOCK_SH);
    driver->is_alone = false;
}

// ---- containers ----

struct cgroup *cgroup_adopt(struct cgroup_driver *driver, const char *id)
{
    struct cgroup *cgroup = mem_zalloc(sizeof(*cgroup));
    cgroup->driver = driver;
    cgroup->id = mem_strdup(id);
    cgroup->limits_id = mem_strdup(id);
    cgroup->owns_limits = true;
    cgroup->oom_fd = -1;
    return cgroup;
}

struct cgroup *cgroup_adopt_nested(const struct cgroup *parent, const char *name, bool owns_limits)
{
    AUTO_FREE char *id = mem_printf("%s/" NESTED_FOLDER "/%s", parent->id, name);
    struct cgroup *cgroup = cgroup_adopt(parent->driver, id);
    cgroup->owns_limits = owns_limits;
    if (!owns_limits) {
        mem_free(cgroup->limits_id);
        cgroup->limits_id = mem_strdup(parent->limits_id);
    }
    return cgroup;
}

bool cgroup_has_directory(const struct cgroup *cgroup, size_t base)
{
    return cgroup->owns_limits || (int)base == cgroup->driver->base_of[CGROUP_FREEZER];
}

bool cgroup_exists(const struct cgroup *cgroup)
{
    const struct cgroup_driver *driver = cgroup->driver;
    for (size_t i = 0; i < driver->base_count; i++)
        if (faccessat(driver->bases[i].fd, cgroup->id, F_OK, 0) == 0)
            return true;
    return false;
}

void cgroup_thaw(const struct cgroup *cgroup)
{
    if (cgroup->driver->ops->version == 1)
        (void)cgroup_write_file(cgroup, CGROUP_FREEZER, "freezer.state", "THAWED", NULL);
    else
        (void)cgroup_write_file(cgroup, CGROUP_FREEZER, "cgroup.freeze", "0", NULL);
}

struct cgroup *cgroup_free(struct cgroup *cgroup)
{
    if (cgroup != NULL) {
        if (cgroup->oom_fd >= 0)
            close(cgroup->oom_fd);
        mem_free(cgroup->id);
        mem_free(cgroup->limits_id);
        mem_free(cgroup);
    }
    return NULL;
}

static int make_directory(const struct cgroup *cgroup, const struct cgroup_base *base,
                          const char *sandbox, struct error *err)
{
    const char *leaf = cgroup->driver->ops->leaf;
    AUTO_FREE char *path = mem_printf("%s/%s", base->path, cgroup->id);
    int made = mkdir(path, 0755);
    if (made < 0 && errno == ENOENT && base != cgroup->driver->bases) { // the first holds the lock
        cgroup_renew_base(base);
        made = mkdir(path, 0755);
    }
    if (made < 0)
        return error_errno(err, -errno, "Failed to create the cgroup '%s'", path);
    if (sandbox != NULL)
        cgroup_mark_own(cgroup->driver, path, sandbox);
    AUTO_FREE char *inner = mem_printf("%s/%s", path, leaf);
    if (leaf[0] != '\0' && mkdir(inner, 0755) < 0) {
        int code = error_errno(err, -errno, "Failed to create the cgroup '%s'", inner);
        (void)rmdir(path);
        return code;
    }
    return 0;
}

// Makes all of the cgroup's directories or none; one that exists already belongs to someone else.
// Frees the cgroup if that fails.
static int create(struct cgroup *cgroup, const char *sandbox, struct cgroup **ret_cgroup,
                  struct error *err)
{
    const struct cgroup_driver *driver = cgroup->driver;
    size_t made = 0;
    int code = 0;
    while (code == 0 && made < driver->base_count) {
        if (cgroup_has_directory(cgroup, made))
            code = make_directory(cgroup, &driver->bases[made], sandbox, err);
        made += code == 0;
    }
    if (code == 0 && cgroup->owns_limits && driver->ops->create != NULL)
        code = driver->ops->create(cgroup, err);
    if (code == 0) {
        *ret_cgroup = cgroup;
        return 0;
    }
    for (size_t i = 0; i < made; i++)
        if (cgroup_has_directory(cgroup, i))
            cgroup_remove_tree(driver->bases[i].fd, cgroup->id);
    cgroup_free(cgroup);
    return code;
}

int cgroup_new(struct cgroup_driver *driver, const char *id, const char *sandbox,
               struct cgroup **ret_cgroup, struct error *err)
{
    CHECK(strlen(id) < CGROUP_NAME_SIZE / 2 && strchr(id, '/') == NULL);
    return create(cgroup_adopt(driver, id), sandbox, ret_cgroup, err);
}

// Makes the directory between a container's cgroup and those of its nested containers. It may exist
// already.
static int make_nested_folder(const struct cgroup *parent, const struct cgroup *cgroup,
                              struct error *err)
{
    const struct cgroup_driver *driver = parent->driver;
    char path[CGROUP_NAME_SIZE];
    snprintf(path, sizeof(path), "%s/" NESTED_FOLDER, parent->id);
    for (size_t i = 0; i < driver->base_count; i++) {
        if (cgroup_has_directory(cgroup, i) && mkdirat(driver->bases[i].fd, path, 0755) < 0 &&
            errno != EEXIST) {
            return error_errno(err, -errno, "Failed to create the cgroup '%s/%s'",
                               driver->bases[i].path, path);
        }
    }
    if (driver->ops->version != 2 || !cgroup->owns_limits || driver->delegated[0] == '\0')
        return 0;
    AUTO_FREE char *outer = mem_printf("%s/%s", driver->bases[0].path, parent->id);
    AUTO_FREE char *inner = mem_printf("%s/" NESTED_FOLDER, outer);
    AUTO_FREE char *low = mem_printf("%s/memory.low", inner);
    int code = delegate(outer, driver->delegated, err);
    if (code == 0 && cgroup_driver_has(driver, CGROUP_MEMORY))
        code = file_write(low, "max", strlen("max"), err); // inherits the parent's protection
    return code < 0 ? code : delegate(inner, driver->delegated, err);
}

int cgroup_new_nested(const struct cgroup *parent, const char *name, bool owns_limits,
                      struct cgroup **ret_cgroup, struct error *err)
{
    if (strlen(parent->id) + strlen(name) > CGROUP_NAME_SIZE / 2) {
        return error_set(err, -ENAMETOOLONG,
                         "The cgroup of container '%s' would be nested too "
                         "deeply",
                         name);
    }
    struct cgroup *cgroup = cgroup_adopt_nested(parent, name, owns_limits);
    int code = make_nested_folder(parent, cgroup, err);
    if (code == 0)
        return create(cgroup, NULL, ret_cgroup, err);
    cgroup_free(cgroup);
    return code;
}

int cgroup_show_limits(const struct cgroup *cgroup, const struct cgroup *holder, struct error *err)
{
    const struct cgroup_ops *ops = cgroup->driver->ops;
    return ops->show_limits != NULL ? ops->show_limits(cgroup, holder, err) : 0;
}

int cgroup_open_directory(const struct cgroup *cgroup, int *ret_fd, struct error *err)
{
    if (!cgroup->driver->spawns_inside) {
        *ret_fd = -1;
        return 0;
    }
    char path[CGROUP_NAME_SIZE];
    snprintf(path, sizeof(path), "%s/%s", cgroup->id, cgroup->driver->ops->leaf);
    int fd = openat(cgroup->driver->bases[0].fd, path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open the cgroup of container %s", cgroup->id);
    *ret_fd = fd;
    return 0;
}

size_t cgroup_enter_paths(const struct cgroup *cgroup, struct arena *arena, const char ***ret_paths)
{
    const struct cgroup_driver *driver = cgroup->driver;
    const char *leaf = driver->ops->leaf;
    const char **paths = arena_calloc(arena, driver->base_count, sizeof(paths[0]));
    for (size_t i = 0; i < driver->base_count; i++) {
        const char *id = cgroup_has_directory(cgroup, i) ? cgroup->id : cgroup->limits_id;
        paths[i] = arena_printf(arena, "%s/%s/%s%s%s", driver->bases[i].path, id, leaf,
                                leaf[0] == '\0' ? "" : "/", driver->ops->enter_file);
    }
    *ret_paths = paths;
    return driver->base_count;
}

int cgroup_take_down(struct cgroup *cgroup, struct error *err)
{
    return cgroup->driver->ops->take_down(cgroup, err);
}

// ---- control files ----

int cgroup_open_file(const struct cgroup *cgroup, int controller, const char *name, int flags)
{
    int base = cgroup->driver->base_of[controller];
    if (base < 0) // the container was started without this controller
        return -ENOENT;
    char path[CGROUP_NAME_SIZE];
    const char *id = cgroup_has_directory(cgroup, (size_t)base) ? cgroup->id : cgroup->limits_id;
    snprintf(path, sizeof(path), "%s/%s", id, name);
    int fd = openat(cgroup->driver->bases[base].fd, path, flags | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

int cgroup_write_file(const struct cgroup *cgroup, int controller, const char *name,
                      const char *text, struct error *err)
{
    AUTO_CLOSE int fd = cgroup_open_file(cgroup, controller, name, O_WRONLY);
    if (fd < 0)
        return error_errno(err, fd, "Failed to open '%s' of container %s", name, cgroup->id);
    if (write(fd, text, strlen(text)) < 0) {
        return error_errno(err, -errno, "Failed to write '%s' into '%s' of container %s", text,
                           name, cgroup->id);
    }
    return 0;
}

int cgroup_write_number(const struct cgroup *cgroup, int controller, const char *name,
                        int64_t number, struct error *err)
{
    char text[32];
    snprintf(text, sizeof(text), "%lld", (long long)number);
    return cgroup_write_file(cgroup, controller, name, text, err);
}

ssize_t cgroup_read_file(const struct cgroup *cgroup, int controller, const char *name, char *text,
                         size_t size)
{
    AUTO_CLOSE int fd = cgroup_open_file(cgroup, controller, name, O_RDONLY);
    if (fd < 0)
        return fd;
    size_t filled = 0;
    while (filled < size - 1) {
        ssize_t n = read(fd, text + filled, size - 1 - filled);
        if (n < 0)
            return -errno;
        if (n == 0)
            break;
        filled += (size_t)n;
    }
    text[filled] = '\0';
    return (ssize_t)filled;
}

uint64_t cgroup_read_number(const struct cgroup *cgroup, int controller, const char *name,
                            uint64_t fallback)
{
    char text[64];
    if (cgroup_read_file(cgroup, controller, name, text, sizeof(text)) <= 0)
        return fallback;
    if (text_starts_with(text, "max"))
        return UINT64_MAX;
    return strtoull(text, NULL, 10);
}

bool cgroup_stat_find(const char *text, const char *key, uint64_t *ret_number)
{
    size_t size = strlen(key);
    for (const char *line = text; line != NULL && *line != '\0';) {
        if (strncmp(line, key, size) == 0 && line[size] == ' ') {
            *ret_number = strtoull(line + size + 1, NULL, 10);
            return true;
        }
        line = strchr(line, '\n');
        line = line == NULL ? NULL : line + 1;
    }
    return false;
}
