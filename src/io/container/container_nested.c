// SPDX-License-Identifier: Apache-2.0
//
// Nested containers: "ID.NAME" is inside "ID". A nested container is destroyed before its parent.
// The outermost container remembers how it ended, until it is removed or the outermost one ends.
// Its run file keeps the same for a later agent.
//
// The parent's sandbox belongs to its user, who may change it at any moment. So paths in it are
// opened one directory at a time, without following links.

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/container.h"
#include "container/docker/engine.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "model/validate.h"
#include "model/volume_path.h"

enum {
    ID_SIZE_MAX = 250, // the id is a file name
    ENDED_MAX = 10000, // per outermost container, and of standalone ones; the oldest is dropped
};

// How a nested or standalone container ended.
struct container_end {
    struct container_termination termination; // owns its `limited`
    char message[];
};

// ---- ids ----

char *container_parent_id(const char *id)
{
    const char *dot = strrchr(id, '.');
    return dot == NULL ? NULL : mem_strndup(id, (size_t)(dot - id));
}

struct container *container_find_root(const struct containerizer *c, const char *id)
{
    return map_get_n(&c->containers, id, strcspn(id, "."));
}

void container_adopt_child(struct container *parent, struct container *child)
{
    child->parent = parent;
    list_append(&parent->children, &child->sibling);
}

struct cgroup *container_adopt_cgroup(struct cgroup_driver *driver, const char *id,
                                      bool shares_limits)
{
    AUTO_FREE char *parts = mem_strdup(id);
    char *rest = parts;
    struct cgroup *cgroup = cgroup_adopt(driver, strsep(&rest, "."));
    while (rest != NULL) {
        const char *name = strsep(&rest, ".");
        struct cgroup *outer = cgroup;
        cgroup = cgroup_adopt_nested(outer, name, rest == NULL ? !shares_limits : false);
        cgroup_free(outer);
    }
    return cgroup;
}

// ---- the sandbox ----

static int open_directory(int fd, const char *name, int *ret_fd, struct error *err)
{
    int inner = openat(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (inner < 0)
        return error_errno(err, -errno, "Failed to open the directory '%s'", name);
    *ret_fd = inner;
    return 0;
}

// Opens the directory `name` in `fd`, and creates it if missing. Never follows a link.
static int enter_directory(int fd, const char *name, mode_t mode, bool *ret_made, int *ret_fd,
                           struct error *err)
{
    *ret_made = mkdirat(fd, name, mode) == 0;
    if (!*ret_made && errno != EEXIST)
        return error_errno(err, -errno, "Failed to create the directory '%s'", name);
    return open_directory(fd, name, ret_fd, err);
}

// Opens a nested container's sandbox. For the names "a.b" that is
// SANDBOX/containers/a/containers/b.
static int walk(const char *sandbox, const char *names, bool makes, int *ret_fd, struct error *err)
{
    AUTO_CLOSE int fd = open(sandbox, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open the sandbox '%s'", sandbox);
    AUTO_FREE char *copy = mem_strdup(names);
    char *rest = *names == '\0' ? NULL : copy;
    while (rest != NULL) {
        const char *steps[] = {"containers", strsep(&rest, ".")};
        for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
            bool made;
            int inner = -1;
            int code = makes ? enter_directory(fd, steps[i], 0755, &made, &inner, err)
                             : open_directory(fd, steps[i], &inner, err);
            if (code < 0)
                return code;
            close(fd);
            fd = inner;
        }
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// Returns the part of an id after the outermost container's name.
static const char *inner_names(const char *id)
{
    const char *dot = strchr(id, '.');
    return dot == NULL ? "" : dot + 1;
}

int container_open_sandbox(const struct container *container, bool makes, int *ret_fd,
                           struct error *err)
{
    const struct container *root = container_root(container);
    if (root->spec->sandbox == NULL)
        return error_set(err, -ENOENT, "The sandbox of container %s is not known", root->id);
    return walk(root->spec->sandbox, inner_names(container->id), makes, ret_fd, err);
}

int container_make_way(int start_fd, const char *path, bool whole, int *ret_fd,
                       const char **ret_name, struct error *err)
{
    struct stat owner;
    AUTO_CLOSE int fd = fcntl(start_fd, F_DUPFD_CLOEXEC, 3);
    if (fd < 0 || fstat(fd, &owner) < 0)
        return error_errno(err, -errno, "Failed to look at the sandbox");
    const char *at = path;
    for (;;) {
        size_t size = strcspn(at, "/");
        bool is_last = at[size] == '\0';
        if (is_last && !whole)
            break;
        AUTO_FREE char *name = mem_strndup(at, size);
        bool made;
        int inner = -1;
        int code = enter_directory(fd, name, 0755, &made, &inner, err);
        if (code < 0)
            return code;
        close(fd);
        fd = inner;
        if (made && fchown(fd, owner.st_uid, owner.st_gid) < 0)
            return error_errno(err, -errno, "Failed to change the owner of '%s'", name);
        if (is_last) {
            at += size;
            break;
        }
        at += size + 1;
    }
    *ret_fd = TAKE_FD(fd);
    *ret_name = at;
    return 0;
}

// ---- the environment ----

void container_complete_environment(struct container *container)
{
    struct container_spec *spec = container->spec;
    if (spec->is_session && container->is_oci)
        return; // the helper has the container's variables
    if (spec->is_session) {
        char **inherited = container->parent->spec->environment;
        if (inherited == NULL)
            inherited = process_read_variables(container_inner_pid(container->parent), spec->arena);
        spec->environment = variables_merge(spec->arena, inherited, spec->environment);
        for (char **at = spec->environment; *at != NULL; at++)
            *at = arena_strdup(spec->arena, *at); // the parent may be freed first
    } else if (variables_get(spec->environment, "MESOS_SANDBOX") == NULL) {
        container_set_variable(container, "MESOS_SANDBOX=%s", spec->sandbox);
    }
    if (variables_get(spec->environment, "PATH") == NULL)
        container_set_variable(container, "PATH=" ORDER_PATH_DEFAULT);
}

// ---- launching ----

bool container_is_inner_path(const char *path)
{
    if (*path == '\0' || *path == '/')
        return false;
    for (const char *at = path;; at++) {
        size_t size = strcspn(at, "/");
        if (size == 0 || (size == 1 && at[0] == '.') || (size == 2 && strncmp(at, "..", 2) == 0))
            return false;
        at += size;
        if (*at == '\0')
            return true;
    }
}

int container_take_target(struct container *container, const char **target, struct error *err)
{
    const char *clean = volume_path_clean(container->spec->arena, *target);
    if (strcmp(clean, "/") == 0 || strcmp(clean, ".") == 0) {
        return error_set(err, -EINVAL, "The container path '%s' of a volume would hide the %s",
                         *target, clean[0] == '/' ? "root" : "sandbox");
    }
    if (clean[0] != '/' && !container_is_inner_path(clean)) {
        return error_set(err, -EINVAL,
                         "The container path '%s' of a volume leads out of the sandbox", *target);
    }
    *target = clean;
    return 0;
}

bool container_is_nested_id(const char *id)
{
    const char *name = strrchr(id, '.') + 1;
    for (const char *at = name; *at != '\0'; at++)
        if (*at == '/' || (unsigned char)*at <= ' ' || *at == 0x7f)
            return false;
    return *name != '\0' && strlen(id) <= ID_SIZE_MAX;
}

static void forget_end(struct container *root, const char *id);

int container_nest(struct container *container, struct error *err)
{
    struct containerizer *c = container->owner;
    struct container_spec *spec = container->spec;
    AUTO_FREE char *parent_id = container_parent_id(spec->id);
    struct container *parent = map_get(&c->containers, parent_id);
    if (parent == NULL || parent->is_orphan)
        return error_set(err, -ENOENT, "Parent container %s does not exist", parent_id);
    if (parent->state != CONTAINER_RUNNING &&
        (parent->state != CONTAINER_STARTING || parent->has_mounts)) {
        return error_set(err, -EBUSY, "Parent container %s is in '%s' state", parent_id,
                         parent->state == CONTAINER_DESTROYING ? "DESTROYING" : "PREPARING");
    }
    if (parent->spec->sandbox == NULL)
        return error_set(err, -EBUSY, "The sandbox of container %s is not known", parent_id);
    forget_end(container_find_root(c, spec->id), spec->id); // of a reused id
    container_adopt_child(parent, container);
    spec->sandbox = arena_printf(spec->arena, "%s/containers/%s", parent->spec->sandbox,
                                 strrchr(spec->id, '.') + 1);
    spec->outlives_agent = true; // so that a later agent finds it, even just to kill it
    if (spec->user == NULL)
        spec->user = arena_strdup(spec->arena, parent->spec->user);
    container->directory =
        spec->is_session ? arena_strdup(spec->arena, parent->directory) : spec->sandbox;
    container->has_mounts |= container_joins_mounts(container);
    container->has_root |= spec->is_session && parent->has_root;
    container->is_oci |= spec->is_session && parent->is_oci;
    container->shares_limits = validate_shares_cgroups(spec->info);
    return parent->spec->is_docker ? docker_enter(container, err) : 0;
}

int container_put_namespace(const struct container *container, const char *kind, enum order_tag tag,
                            struct buf *order, struct error *err)
{
    pid_t pid = container_inner_pid(container->parent);
    if (pid <= 0)
        return error_set(err, -EBUSY, "Parent container %s has not begun yet",
                         container->parent->id);
    char file[64];
    size_t size = (size_t)snprintf(file, sizeof(file), "/proc/%d/ns/%s", (int)pid, kind);
    if (container->owner->options.tells_users_apart) {
        file[size + 1] = ORDER_GUARD;
        size += 2;
    }
    order_put_data(order, tag, file, size);
    return 0;
}

// ---- ended containers ----

static struct container_end *end_free(struct container_end *end)
{
    if (end != NULL) {
        resources_free(end->termination.limited);
        mem_free(end);
    }
    return NULL;
}

static void forget_end(struct container *root, const char *id)
{
    struct container_end *end = root == NULL ? NULL : map_remove(&root->ended, id);
    if (end != NULL) {
        end_free(end);
        containerizer_forget(root->owner, id);
    }
}

void containerizer_drop_end(struct containerizer *c, const char *container_id)
{
    end_free(map_remove(&c->ended, container_id));
}

void container_note_end(struct container *container)
{
    const struct container_termination *termination = &container->end;
    struct containerizer *c = container->owner;
    struct container *root = container_find_root(c, container->id);
    bool is_nested = container_is_nested(container);
    if ((!is_nested && !container->spec->is_standalone) || container->is_orphan)
        return;
    if (root == NULL || container->spec->is_session)
        containerizer_forget(c, container->id); // no later agent will ask
    if (root == NULL && is_nested)
        return;
    struct map *ended = is_nested ? &root->ended : &c->ended;
    size_t size = termination->message != NULL ? strlen(termination->message) + 1 : 0;
    struct container_end *end = mem_zalloc(sizeof(*end) + size);
    end->termination = *termination;
    if (size > 0)
        end->termination.message = memcpy(end->message, termination->message, size);
    if (termination->limited != NULL)
        end->termination.limited = resources_copy(termination->limited);
    end_free(map_put(ended, container->id, end));
    if (ended->count > ENDED_MAX) {
        size_t first = 0;
        AUTO_FREE char *oldest = mem_strdup(map_next(ended, &first)->key);
        forget_end(root, oldest);
        containerizer_drop_end(c, oldest);
    }
}

void containerizer_forget_ended(struct containerizer *c, struct map *ended, bool with_files)
{
    MAP_FOREACH (ended, entry) {
        end_free(entry->value);
        if (with_files)
            containerizer_forget(c, entry->key);
    }
    map_free(ended);
    *ended = MAP_INIT;
}

int containerizer_nested_end(const struct containerizer *c, const char *container_id,
                             const struct container_termination **ret_termination)
{
    const struct container *container = map_get(&c->containers, container_id);
    if (container != NULL && !container->is_orphan)
        return 1;
    const struct container *root = container_find_root(c, container_id);
    const struct container_end *end =
        map_get(root == NULL ? &c->ended : &root->ended, container_id);
    if (end == NULL)
        return -ENOENT;
    *ret_termination = &end->termination;
    return 0;
}

// ---- the other calls ----

static void on_kill_overdue(struct timer *timer, struct instant)
{
    container_begin_destroy(CONTAINER_OF(timer, struct container, step_timer));
}

int containerizer_kill(struct containerizer *c, const char *container_id, int signal,
                       struct error *err)
{
    struct container *container = map_get(&c->containers, container_id);
    if (container == NULL || container->is_orphan) {
        return error_set(err, -ENOENT, "Container '%s' cannot be found (or is already killed)",
                         container_id);
    }
    if (container->state == CONTAINER_DESTROYING)
        return 0;
    pid_t pid = container->state == CONTAINER_RUNNING ? container_inner_pid(container) : 0;
    if (pid <= 0) {
        log_warning("Unable to find the pid for container %s, destroying it", container_id);
        container_begin_destroy(container);
        return 0;
    }
    if (signal == SIGTERM && container->stop_signal != 0 && !container->spec->is_command_task)
        signal = container->stop_signal;
    log_info("Sending %s to container %s", strsignal(signal), container_id);
    if (kill(pid, signal) < 0 && errno != ESRCH)
        return error_errno(err, -errno, "Unable to send signal to container");
    if (signal == SIGKILL && !container->is_killed) {
        // An orphan can block the supervisor (output_pipe.h), which then reports no exit.
        container->is_killed = true;
        container->step_timer.run = on_kill_overdue;
        env_timer_set(c->env, &container->step_timer, 2 * NS_PER_S);
    }
    return 0;
}

bool containerizer_is_ending(const struct containerizer *c, const char *container_id)
{
    const struct container *container = map_get(&c->containers, container_id);
    return container != NULL && !container->is_orphan &&
           (container->is_killed || container->state == CONTAINER_DESTROYING);
}

int containerizer_remove(struct containerizer *c, const char *container_id, char **ret_sandbox,
                         struct error *err)
{
    bool is_nested = strchr(container_id, '.') != NULL;
    struct container *root = container_find_root(c, container_id);
    if (map_has(&c->containers, container_id)) {
        return error_set(err, -EBUSY, "%s has not terminated yet",
                         is_nested ? "Nested container" : "Container");
    }
    if (!is_nested) {
        containerizer_drop_end(c, container_id);
        *ret_sandbox = containerizer_standalone_sandbox(c, container_id);
        return 0;
    }
    if (root == NULL || root->is_orphan || root->spec->sandbox == NULL)
        return error_set(err, -ENOENT, "Unknown root container");
    forget_end(root, container_id);
    *ret_sandbox = mem_strdup(root->spec->sandbox);
    return 0;
}

int containerizer_move_sandbox(const char *sandbox, const char *container_id, const char *trash)
{
    AUTO_FREE char *parent_id = container_parent_id(container_id);
    if (parent_id == NULL)
        return rename(sandbox, trash) < 0 ? -errno : 0;
    AUTO_CLOSE int parent_fd = -1;
    AUTO_CLOSE int folder_fd = -1;
    if (walk(sandbox, inner_names(parent_id), false, &parent_fd, NULL) < 0 ||
        open_directory(parent_fd, "containers", &folder_fd, NULL) < 0)
        return -ENOENT;
    const char *name = strrchr(container_id, '.') + 1;
    return renameat(folder_fd, name, AT_FDCWD, trash) < 0 ? -errno : 0;
}

size_t containerizer_list(const struct containerizer *c, struct arena *arena,
                          const char *const **ret_ids)
{
    const char **ids = arena_calloc(arena, c->containers.count + 1, sizeof(ids[0]));
    size_t count = 0;
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        if (!container->is_orphan)
            ids[count++] = arena_strdup(arena, entry->key);
    }
    *ret_ids = ids;
    return count;
}

bool containerizer_has_orphans(const struct containerizer *c)
{
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        if (container->is_orphan)
            return true;
    }
    return false;
}

pid_t containerizer_pid(const struct containerizer *c, const char *container_id)
{
    const struct container *container = map_get(&c->containers, container_id);
    return container == NULL ? 0 : container->pid;
}

// Sessions are left out, since each check would make a memory cgroup, which the kernel frees late.
static int show_limits(const struct container *container, const struct cgroup *holder,
                       struct error *err)
{
    if (container->cgroup == NULL || container->spec->is_session)
        return 0;
    int code = cgroup_show_limits(container->cgroup, holder, err);
    LIST_FOREACH (&container->children, struct container, sibling, child)
        if (code == 0 && child->shares_limits && child->state != CONTAINER_DESTROYING)
            code = show_limits(child, holder, err);
    return code;
}

int container_apply_limits(struct container *container, struct error *err)
{
    int code = ISOLATE(container, update, err);
    const struct container *holder = container;
    while (holder->shares_limits && holder->parent != NULL)
        holder = holder->parent;
    if (container_own_cgroup(holder) == NULL)
        return code;
    // After an error too, since other limits may have changed.
    int shown = show_limits(container, holder->cgroup, code == 0 ? err : NULL);
    return code != 0 ? code : shown;
}

bool containerizer_owns_limits(const struct containerizer *c, const char *container_id)
{
    const struct container *container = map_get(&c->containers, container_id);
    return container != NULL && !container->shares_limits;
}

bool containerizer_has_other_user(const struct containerizer *c, const char *container_id)
{
    const struct container *container = map_get(&c->containers, container_id);
    return container != NULL &&
           !text_is_equal(container->spec->user, container_root(container)->spec->user);
}

bool containerizer_is_standalone(const struct containerizer *c, const char *container_id)
{
    const struct container *container = map_get(&c->containers, container_id);
    return container != NULL && container->spec->is_standalone;
}

char *containerizer_standalone_sandbox(const struct containerizer *c, const char *container_id)
{
    return mem_printf("%s/containers/%s", c->options.work_dir, container_id);
}
