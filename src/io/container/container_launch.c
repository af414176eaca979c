// SPDX-License-Identifier: Apache-2.0
//
// Launching a container, from the queue to its exec: sandbox, fetching, cgroups, the helper.

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/codes.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_driver.h"
#include "container/connect_program.h"
#include "container/container_io.h"
#include "container/isolators/isolator.h"
#include "container/lease.h"
#include "container/network/networks.h"
#include "container/oci/oci.h"
#include "container/order_write.h"
#include "container/output_handover.h"
#include "container/pause.h"
#include "container/places.h"
#include "container/secrets.h"
#include "model/project.h"
#include "model/task_wishes.h"

// ---- the sandbox ----

// Opens a file in the sandbox, or returns a negative errno. The user may have put anything there: a
// FIFO would block us, and a hard link would make us write to and chown someone else's file.
static int open_own_file(int sandbox_fd, const char *name, int flags)
{
    flags |= O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    AUTO_CLOSE int fd = openat(sandbox_fd, name, flags, 0644);
    struct stat file;
    if (fd < 0 || fstat(fd, &file) < 0)
        return -errno;
    if (!S_ISREG(file.st_mode) || file.st_nlink > 1)
        return -EEXIST;
    // Clear O_NONBLOCK: programs expect their output to block.
    return fcntl(fd, F_SETFL, O_APPEND) < 0 ? -errno : TAKE_FD(fd);
}

static int open_output(const struct container *container, int sandbox_fd, const char *name,
                       int *ret_fd, struct error *err)
{
    AUTO_CLOSE int fd = open_own_file(sandbox_fd, name, O_CREAT);
    if (fd < 0)
        return error_errno(err, fd, "Failed to create '%s' in the sandbox", name);
    if (container->user != NULL && fchown(fd, container->user->uid, container->user->gid) < 0)
        return error_errno(err, -errno, "Failed to change the owner of '%s'", name);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int open_sandbox(const struct container *container, int *ret_fd, struct error *err)
{
    if (container->parent != NULL)
        return container_open_sandbox(container, true, ret_fd, err);
    int fd = open(container->spec->sandbox, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", container->spec->sandbox);
    *ret_fd = fd;
    return 0;
}

// Closes the sandbox to other users, and gives it to its user only after our files are in it.
static int make_sandbox(struct container *container, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    int code = open_sandbox(container, &fd, err);
    if (code < 0)
        return error_wrap(err, code, "Failed to create the sandbox");
    // People often share their primary group.
    bool is_private = container->spec->is_among_strangers && container->parent == NULL;
    if (fchmod(fd, is_private ? 0700 : 0750) < 0)
        return error_errno(err, -errno, "Failed to prepare the sandbox '%s'",
                           container->spec->sandbox);
    if ((code = ISOLATE(container, prepare, fd, err)) < 0)
        return code;
    if ((code = open_output(container, fd, "stdout", &container->out_fd, err)) < 0 ||
        (code = open_output(container, fd, "stderr", &container->err_fd, err)) < 0) {
        return code;
    }
    if (container->user != NULL && fchown(fd, container->user->uid, container->user->gid) < 0) {
        return error_errno(err, -errno, "Failed to change the owner of the sandbox '%s'",
                           container->spec->sandbox);
    }
    code = logger_start(container, fd, 0, &container->out_fd, err);
    return code < 0 ? code : logger_start(container, fd, 1, &container->err_fd, err);
}

static int check_user(struct container *container, struct error *err)
{
    uid_t uid = container->user->uid;
    if (container->spec->is_of_member &&
        (uid == 0 || uid == geteuid() || uid == container->owner->options.owner_of_keys)) {
        return error_set(err, -EPERM,
                         "The user '%s' holds the cluster's keys on this machine, and a member has "
                         "that user. Give the member another one",
                         container->spec->user);
    }
    if (container->user->uid == geteuid()) {
        // The user is the agent's own. Without root, even setting its groups would fail.
        if (geteuid() != 0)
            container->user = user_free(container->user);
        return 0;
    }
    if (geteuid() != 0) {
        return error_set(err, -EPERM, "Only an agent of root can run containers as user '%s'",
                         container->spec->user);
    }
    return 0;
}

// ---- the process ----

// Whether the supervisor lets the container run on when the agent ends. An outermost one always
// does: its executor notices that the agent is gone, and shuts down cleanly.
static bool goes_on(const struct container *container)
{
    return container->parent == NULL ||
           (container_root(container)->spec->outlives_agent && !container->spec->is_session);
}

// The user that the process runs as; NULL: the agent's. A Docker executor keeps the agent's,
// because the task's user may not use the engine's socket.
static const struct user *process_user(const struct container *container)
{
    return container->spec->is_docker ? NULL : container->user;
}

void container_set_variable(struct container *container, const char *format, ...)
{
    struct container_spec *spec = container->spec;
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    char *one[] = {arena_strdup(spec->arena, text.data), NULL};
    spec->environment = variables_merge(spec->arena, spec->environment, one);
}

// Returns the container's variables, and its user's HOME if that is missing: many programs need it.
static char **list_variables(const struct container *container)
{
    const struct container_spec *spec = container->spec;
    const struct user *user = process_user(container);
    const char *home = user != NULL ? user->home : getenv("HOME");
    if (variables_get(spec->environment, "HOME") != NULL || home == NULL)
        return spec->environment;
    char *one[] = {arena_printf(spec->arena, "HOME=%s", home), NULL};
    return variables_merge(spec->arena, spec->environment, one);
}

static bool has_v2_cgroup(const struct container *container)
{
    return container->cgroup != NULL && container->cgroup->driver->ops->version == 2;
}

// `is_placed`: the helper is spawned into its version 2 cgroup, the container's or the scope's.
static void put_cgroups(const struct container *container, bool is_placed, struct buf *order)
{
    const char *files[SCOPE_FILES_MAX];
    size_t count =
        scope_list_files(container->owner->scope, !is_placed && !has_v2_cgroup(container), files);
    for (size_t i = 0; i < count; i++)
        order_put_text(order, ORDER_CGROUP, files[i]);
    if (container->cgroup == NULL || (is_placed && has_v2_cgroup(container)))
        return;
    const char **paths;
    count = cgroup_enter_paths(container->cgroup, container->spec->arena, &paths);
    for (size_t i = 0; i < count; i++)
        order_put_text(order, ORDER_CGROUP, paths[i]);
}

// Whether an ordinary user has shaped what the container sees. She could then mislead a setuid
// program, as with an /etc/sudoers of her own.
static bool could_mislead(const struct container *container)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    const struct user *user = process_user(container);
    if (!container->spec->is_among_strangers || user == NULL || user->uid == 0)
        return false;
    if (container->is_oci)
        return false; // in its user namespace, a setuid program can only take one of her ids
    if (container->has_root || container_joins_mounts(container))
        return true;
    if (container_find_network(container) != NULL) // with a host name, which may be a parent's
        return true;
    if (info == NULL)
        return false;
    return info->n_volumes > 0 || info->hostname != NULL ||
           (info->linux_info != NULL && info->linux_info->bounding_capabilities != NULL);
}

// The Docker engine gives its containers pipes of its own, so those need ours only for rotation.
static bool needs_output_pipes(const struct container *container)
{
    char *const *variables = container->spec->environment;
    const char *log_size = variables_get(variables, TASK_LOG_SIZE_VARIABLE);
    if (log_size != NULL && strcmp(log_size, "0") != 0)
        return true;
    return !container->spec->is_docker &&
           !text_is_equal(variables_get(variables, TASK_PIPES_VARIABLE), "0");
}

static int put_output_pipes(const struct container *container, struct buf *order, struct error *err)
{
    const char *size_text = variables_get(container->spec->environment, TASK_LOG_SIZE_VARIABLE);
    const char *count_text = variables_get(container->spec->environment, TASK_LOG_FILES_VARIABLE);
    uint64_t size = 0, count = TASK_LOG_FILES_DEFAULT;
    if (size_text != NULL && strcmp(size_text, "0") != 0 &&
        (text_parse_bytes(size_text, &size, NULL) < 0 || size > INT64_MAX ||
         (size > 0 && size < TASK_LOG_SIZE_MIN)))
        return error_set(err, -EINVAL,
                         TASK_LOG_SIZE_VARIABLE
                         " must be 0, or a size of at least 64KB such as 10MB");
    if (count_text != NULL &&
        (text_parse_u64(count_text, &count, NULL) < 0 || count < 1 || count > TASK_LOG_FILES_MAX))
        return error_set(err, -EINVAL, TASK_LOG_FILES_VARIABLE " must be between 1 and %d",
                         TASK_LOG_FILES_MAX);
    int64_t handover = container->spec->has_own_output ? ORDER_OUTPUT_HANDOVER : 0;
    const int64_t numbers[] = {ORDER_PRCTL_OUTPUT_PIPES, handover, (int64_t)size, (int64_t)count};
    order_put_numbers(order, ORDER_PRCTL, numbers, ARRAY_COUNT(numbers));
    return 0;
}

static int write_order(struct container *container, bool is_placed, int *ret_fd, struct error *err)
{
    AUTO_BUF struct buf order = BUF_INIT;
    buf_reserve(&order, ORDER_USUAL_SIZE);
    put_cgroups(container, is_placed, &order);
    if (container->is_supervised)
        order_put_number(&order, ORDER_SUPERVISE, goes_on(container) ? 1 : 0);
    int code = needs_output_pipes(container) ? put_output_pipes(container, &order, err) : 0;
    if (code == 0 && container->lease_end != 0 && container->is_supervised)
        code = lease_put_order(container, &order, err);
    if (code < 0 || (code = ISOLATE(container, enter, &order, err)) < 0)
        return code;
    if (container->is_oci)
        oci_put_variables(container, &order);
    if (could_mislead(container))
        order_put_numbers(&order, ORDER_PRCTL, (const int64_t[]){PR_SET_NO_NEW_PRIVS, 1}, 2);
    order_put_text(&order, ORDER_DIRECTORY, container->directory);
    order_put_user(&order, process_user(container));
    if (container->has_tty && !container->spec->is_command_task)
        order_put_number(&order, ORDER_TERMINAL, 1);
    order_put_command(&order, container->spec->command);
    char **variables = list_variables(container);
    for (char **at = variables; at != NULL && *at != NULL; at++)
        order_put_text(&order, ORDER_ENVIRONMENT, *at);
    container_put_early_task(container, variables, goes_on(container) ? 1 : 0, &order);
    return program_open_memory(order.data, order.size, ret_fd, err);
}

static void helper_failed(struct container *container)
{
    struct order_reply reply = {.code = 0};
    memcpy(&reply, container->reply_data, container->reply_size);
    size_t head_size = offsetof(struct order_reply, text);
    int text_size =
        container->reply_size > head_size ? (int)(container->reply_size - head_size) : 0;
    if (text_size >= 2 && reply.text[text_size - 2] == '\0' &&
        reply.text[text_size - 1] == ORDER_GUARD && !container->end.has_reason)
        container->end.cause = CODE_NAMESPACE_REFUSED;
    container_fail(container, "%.*s%s%s", text_size, reply.text, reply.code != 0 ? ": " : "",
                   reply.code != 0 ? strerror(reply.code) : "");
}

// The helper's reply, when it has one, arrives as one piece before the descriptor closes.
static void on_reply(struct container *container)
{
    size_t room = sizeof(container->reply_data) - container->reply_size;
    ssize_t n = read(container->reply.fd, container->reply_data + container->reply_size, room);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    container->reply_size += n > 0 ? (size_t)n : 0;
    bool is_complete = container_take_early_news(container);
    if (!is_complete && n > 0 && (size_t)n < room)
        return;
    container_unwatch(container, &container->reply);
    if (container->state != CONTAINER_STARTING)
        return;
    if (container->reply_size > 0) {
        helper_failed(container);
        return;
    }
    container->state = CONTAINER_RUNNING;
    struct containerizer *owner = container->owner;
    owner->callbacks.on_launched(owner->ctx, container->id, container->pid);
}

static int spawn_with(struct container *container, int cgroup_fd, int order_fd, int reply_fd,
                      const int io_fds[3], struct error *err)
{
    static char name[] = "mesos-containerizer";
    char *arguments[] = {name, NULL};
    char *environment[] = {NULL};
    int fds[ORDER_TTY_FD + 1] = {io_fds[0], io_fds[1], io_fds[2], order_fd, reply_fd};
    size_t fd_count = ORDER_FD_COUNT;
    AUTO_CLOSE int run_fd = -1;
    if (container->is_supervised) {
        int code = container_open_run_file(container, &run_fd, err);
        if (code == 0)
            code = container_write_head(container, run_fd, err);
        if (code < 0)
            return code;
        fds[ORDER_RUN_FD] = run_fd;
        fd_count = ORDER_RUN_FD + 1;
    }
    if (container->is_supervised && container->has_tty) {
        fds[ORDER_TTY_FD] = container_io_terminal(container->io);
        fd_count = ORDER_TTY_FD + 1;
    }
    struct env_spawn spawn = {
        .file = container->owner->helper_path,
        .arguments = arguments,
        .environment = environment,
        .fds = fds,
        .fd_count = fd_count,
        .new_session = true,
        .cgroup_fd = cgroup_fd < 0 ? 0 : cgroup_fd,
    };
    return env_spawn(container->owner->env, &spawn, container_on_exit, container, &container->pid,
                     &container->child, err);
}

static int spawn_helper(struct container *container, int cgroup_fd, int order_fd, int reply_fd,
                        struct error *err)
{
    int own_fds[3] = {-1, -1, -1};
    bool has_io = container->spec->is_session || container->has_tty;
    if (has_io) {
        // A forwarded connection is no log, and could fill the disk.
        bool saves = !text_is_equal(container->spec->command->value, CONNECT_PROGRAM);
        int files[2] = {saves ? fcntl(container->out_fd, F_DUPFD_CLOEXEC, 3) : -1,
                        container->has_tty ? -1 : fcntl(container->err_fd, F_DUPFD_CLOEXEC, 3)};
        int code = container_io_new(container, files, own_fds, &container->io, err);
        if (code < 0)
            return code;
    }
    bool has_files = !has_io || container->spec->is_command_task;
    int io_fds[3] = {own_fds[0], has_files ? container->out_fd : own_fds[1],
                     has_files ? container->err_fd : own_fds[2]};
    int code = spawn_with(container, cgroup_fd, order_fd, reply_fd, io_fds, err);
    for (int i = 0; i < 3; i++)
        fd_close_at(&own_fds[i]);
    return code;
}

static int isolate(struct container *container, struct error *err)
{
    const struct container *parent = container->parent;
    int code = 0;
    if (parent == NULL && container->owner->driver == NULL) {
        // This agent has no cgroups; the other isolators still run.
    } else if (parent == NULL) {
        code = cgroup_new(container->owner->driver, container->id, container->spec->sandbox,
                          &container->cgroup, err);
    } else if (parent->session != NULL) {
        // The parent has no cgroups.
    } else if (parent->cgroup == NULL) {
        code = error_set(err, -EBUSY, "Parent container %s is being destroyed", parent->id);
    } else {
        container->keeps_limits = parent->keeps_limits; // it lacks the same controllers
        code = cgroup_new_nested(parent->cgroup, strrchr(container->id, '.') + 1,
                                 !container->shares_limits, &container->cgroup, err);
    }
    return code < 0 ? code : container_apply_limits(container, err);
}

static int start_process(struct container *container, struct error *err)
{
    // A supervisor copies the output. Without cgroups, it also finds and kills the orphans.
    container->is_supervised = container->spec->outlives_agent ||
                               container->owner->driver == NULL || needs_output_pipes(container);
    int code = isolate(container, err);
    if (code < 0)
        return code;
    AUTO_CLOSE int cgroup_fd = -1;
    if (container->cgroup != NULL &&
        (code = cgroup_open_directory(container->cgroup, &cgroup_fd, err)) < 0) {
        return code;
    }
    if (!has_v2_cgroup(container))
        cgroup_fd = scope_open_directory(container->owner->scope);
    AUTO_CLOSE int order_fd = -1;
    if ((code = write_order(container, cgroup_fd >= 0, &order_fd, err)) < 0)
        return code;
    int reply[2];
    if (pipe2(reply, O_CLOEXEC | O_NONBLOCK) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    code = spawn_helper(container, cgroup_fd, order_fd, reply[1], err);
    close(reply[1]);
    if (code < 0) {
        close(reply[0]);
        return code;
    }
    container->state = CONTAINER_STARTING;
    container_watch(container, &container->reply, reply[0], EPOLLIN, on_reply);
    if (container->cgroup == NULL)
        container->session = session_new(container->pid, container->spec->sandbox);
    return 0;
}

static void start_or_fail(struct container *container);

static void on_start_due(struct timer *timer, struct instant)
{
    start_or_fail(CONTAINER_OF(timer, struct container, step_timer));
}

static void start_or_fail(struct container *container)
{
    if (pause_holds_back(container)) {
        container->state = CONTAINER_FETCHING;
        container->step_timer.run = on_start_due;
        env_timer_set(container->owner->env, &container->step_timer, 20 * NS_PER_MS);
        return;
    }
    struct error err = {0};
    int code = start_process(container, &err);
    container_close_files(container);
    if (code < 0)
        container_fail(container, "%s", err.text);
}

static void on_fetched(void *ctx, const char *failure)
{
    struct container *container = CHECK_CAST(container, CONTAINER_MAGIC, ctx);
    CHECK(container->state == CONTAINER_FETCHING);
    container->fetch = NULL;
    if (failure != NULL) {
        if (!container->end.has_reason)
            container->end.cause = CODE_FETCH_FAILED;
        container_fail(container, "%s", failure);
        return;
    }
    start_or_fail(container);
}

static void fetch_and_start(struct container *container)
{
    if (container->spec->command->n_uris == 0) {
        start_or_fail(container);
        return;
    }
    const int output_fds[] = {container->out_fd, container->err_fd};
    struct error err = {0};
    container->state = CONTAINER_FETCHING;
    if (fetcher_fetch(container->owner->fetcher, container->spec, container->user, output_fds,
                      on_fetched, container, &container->fetch, &err) < 0)
        container_fail(container, "%s", err.text);
}

void containerizer_sandbox_filled(struct containerizer *c, const char *container_id,
                                  const char *failure)
{
    struct container *container = map_get(&c->containers, container_id);
    if (container == NULL || container->state != CONTAINER_FETCHING)
        return;
    if (failure != NULL)
        on_fetched(container, failure);
    else
        fetch_and_start(container);
}

// Queues the container again instead of starting it: many may have waited for the same user.
static void on_user(struct lookup *lookup, const void *user, const struct error *err)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    CHECK(container->magic == CONTAINER_MAGIC && container->state == CONTAINER_QUEUED);
    container->user = user != NULL ? user_copy(user) : NULL;
    struct error why = user == NULL ? *err : (struct error){0};
    if (user == NULL || check_user(container, &why) < 0) {
        container->end.has_no_user = true;
        bool is_mistaken = why.code == -ENOENT && container_oci_of(container->spec->info) != NULL;
        container_fail(container, "%s%s", why.text,
                       is_mistaken ? " on this node. The user inside the image is `container.user`"
                                   : "");
        return;
    }
    container->is_user_known = true;
    container_enqueue(container);
}

void container_start(struct container *container)
{
    if (owner_is_project(container->spec->user) && !container->is_oci) {
        container_fail(
            container,
            "A project has no Unix account, so its tasks need an image and the runtime 'oci'");
        return;
    }
    if (container->spec->user != NULL && !container->is_user_known) {
        container->lookup.on_found = on_user;
        lookup_begin(container->owner->lookups, &user_lookup, container->spec->user,
                     container->spec->first_id, &container->lookup);
        return;
    }
    if (!container_has_free_ids(container) || !container_resolve_secrets(container) ||
        !container_has_images(container))
        return;
    struct error err = {0};
    int code = ISOLATE(container, arrange, &err);
    // Once these checks pass, the disks have responded, so the rest may run on the loop.
    if (code > 0 ||
        (code == 0 && (!container_has_volumes(container) || !places_have_sandbox(container) ||
                       !container_keeps_images(container))))
        return;
    if (code == 0)
        code = make_sandbox(container, &err);
    const struct containerizer *c = container->owner;
    if (code < 0)
        container_fail(container, "%s", err.text);
    else if (c->callbacks.fill_sandbox != NULL &&
             c->callbacks.fill_sandbox(c->ctx, container->id, container->err_fd))
        container->state = CONTAINER_FETCHING;
    else
        fetch_and_start(container);
}

int container_reopen_output(const struct container *container)
{
    AUTO_CLOSE int fd = -1;
    if (container->spec->sandbox == NULL || open_sandbox(container, &fd, NULL) < 0)
        return -1;
    int out = open_own_file(fd, "stdout", 0);
    struct error err;
    if (out >= 0 && logger_start(container, fd, 0, &out, &err) < 0)
        log_warning("The output of container %s is not rotated: %s", container->id, err.text);
    return out < 0 ? -1 : out;
}

void container_close_files(struct container *container)
{
    fd_close_at(&container->out_fd);
    container->out_fd = -1;
    fd_close_at(&container->err_fd);
    container->err_fd = -1;
}
