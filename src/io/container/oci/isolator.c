// SPDX-License-Identifier: Apache-2.0
//
// Checks what an OCI container asks for, and writes its part of the order. The image's root itself
// comes from isolators/docker_runtime.c, whose `enter` runs after this isolator's.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/isolators/gpus.h"
#include "container/isolators/isolator.h"
#include "container/oci/accounts.h"
#include "container/oci/oci.h"
#include "container/order_write.h"
#include "model/file_bundle.h"
#include "model/find.h"
#include "model/id_range.h"
#include "model/image_runtime.h"
#include "model/oci_rules.h"
#include "model/project.h"
#include "model/volume_path.h"
#include "wire/wire.h"

enum { SHM_SIZE_DEFAULT = 64 << 20, SYSTEM_UID_COUNT = 500 };
_Static_assert((int)OCI_ID_COUNT == ID_RANGE_SIZE, "a container has one range of ids");

// The filter that was compiled last. Nearly all containers have the same capabilities.
struct oci_filter {
    uint64_t capabilities;
    struct buf data;
};

static const Mesos__V1__LinuxInfo *linux_info_of(const struct container *container)
{
    static const Mesos__V1__LinuxInfo none = MESOS__V1__LINUX_INFO__INIT;
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    return info->linux_info != NULL ? info->linux_info : &none;
}

// The host's ids of a container's root user.
struct oci_root {
    uid_t uid;
    gid_t gid;
};

static struct oci_root find_root(const struct container *container)
{
    const struct user *user = container->user;
    uint32_t first_id = container->spec->info->oci->first_id;
    if (user == NULL || user->uid == 0)
        return (struct oci_root){first_id, first_id};
    return (struct oci_root){user->uid, user->gid != 0 ? user->gid : first_id};
}

// ---- checking the request ----

static int check(struct container *container, struct error *err)
{
    const struct container_spec *spec = container->spec;
    const Mesos__V1__OciInfo *oci = container_oci_of(spec->info);
    if (oci == NULL || spec->is_session)
        return 0; // container_nest decides for a session
    if (geteuid() != 0)
        return error_set(err, -EPERM,
                         "The runtime 'oci' needs an agent of root, which this one is not. Use the "
                         "runtime 'mesos', or another node");
    if (container_wants_image(container) == NULL)
        return error_set(err, -EINVAL, "The runtime 'oci' needs an image");
    if (!spec->is_command_task && !container_is_nested(container))
        return error_set(err, -EINVAL,
                         "The runtime 'oci' is for tasks, not for executors or standalone "
                         "containers");
    if (!id_range_is_valid(oci->first_id))
        return error_set(err, -EINVAL,
                         "The runtime 'oci' needs a range of ids, and the master has given none");
    if (oci->working_dir != NULL && oci->working_dir[0] != '/' && oci->working_dir[0] != '\0')
        return error_set(err, -EINVAL, "The working directory '%s' is not absolute",
                         oci->working_dir);
    if (linux_info_of(container)->share_pid_namespace)
        return error_set(err, -EINVAL,
                         "With the runtime 'oci' the program is process 1, so it cannot share a "
                         "pid namespace");
    if (oci->init && !spec->is_command_task)
        return error_set(err, -EINVAL, "Only a command task can have an init");
    for (size_t i = 0; i < oci->n_tmpfs; i++)
        if (oci->tmpfs[i]->path[0] != '/' || !bundle_path_is_plain(oci->tmpfs[i]->path + 1))
            return error_set(err, -EINVAL,
                             "A tmpfs needs an absolute path without '..', unlike '%s'",
                             oci->tmpfs[i]->path);
    container->is_oci = true;
    return containerizer_isolates(container->owner, "namespaces/ipc")
               ? 0
               : isolator_namespaces_ipc.check(container, err);
}

// The jobs of root and of projects stay in the range of ids, as the image's root.
static bool runs_as_owner(const struct container *container)
{
    return !container->spec->is_session && container->spec->info->oci->as_owner &&
           container->user != NULL && container->user->uid != 0 &&
           !owner_is_project(container->spec->user);
}

// ---- files that the agent writes ----

// Writes the image's health check into the sandbox, where the default executor finds it.
static int put_health_check(const struct container *container, int sandbox_fd, struct error *err)
{
    const Meseta__ImageRuntime *runtime = container->image->runtime;
    if (container->parent == NULL || runtime->healthcheck == NULL)
        return 0;
    AUTO_BUF struct buf text = BUF_INIT;
    Meseta__ImageRuntime part = MESETA__IMAGE_RUNTIME__INIT;
    part.healthcheck = runtime->healthcheck;
    part.shell = runtime->shell;
    part.n_shell = runtime->n_shell;
    wire_json_encode(&part.base, &text);
    (void)unlinkat(sandbox_fd, OCI_HEALTH_CHECK_FILE, 0);
    AUTO_CLOSE int fd =
        openat(sandbox_fd, OCI_HEALTH_CHECK_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0444);
    ssize_t size = fd >= 0 && fchmod(fd, 0444) == 0 ? write(fd, text.data, text.size) : -1;
    if (size != (ssize_t)text.size)
        return error_errno(err, size < 0 ? -errno : -ENOSPC,
                           "Failed to write the image's health check to the sandbox");
    return 0;
}

// Gives these files to the container's root, unless other containers share them.
static int give_names(const struct container *container, struct error *err)
{
    static const char *const names[] = {"hosts", "hostname", "resolv.conf"};
    struct oci_root root = find_root(container);
    for (size_t i = 0; container->network != NULL && i < ARRAY_COUNT(names); i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", container->network->folder, names[i]);
        if (lchown(path, root.uid, root.gid) < 0)
            return error_errno(err, -errno, "Failed to change the owner of '%s'", path);
    }
    return 0;
}

static int prepare(struct container *container, int sandbox_fd, struct error *err)
{
    if (!container->is_oci || container->spec->is_session)
        return 0;
    int code = put_health_check(container, sandbox_fd, err);
    return code < 0 ? code : give_names(container, err);
}

// ---- the environment ----

// Whether a variable is only the executor's. With its token, a program could run on the host.
static bool is_of_host(const char *variable)
{
    static const char *const starts[] = {"MESOS_", "MESETA_", "LIBPROCESS_", "PATH=", "HOME="};
    for (size_t i = 0; i < ARRAY_COUNT(starts); i++)
        if (text_starts_with(variable, starts[i]))
            return true;
    return false;
}

// Whether the program gets this entry of the image's ENV.
static bool is_inherited(const struct container *container, const char *entry)
{
    const Mesos__V1__OciInfo *oci = container_oci_of(container->spec->info);
    for (size_t i = 0; oci != NULL && i < oci->n_unset_variables; i++) {
        const char *name = oci->unset_variables[i];
        if (text_starts_with(entry, name) && entry[strlen(name)] == '=')
            return false;
    }
    return strchr(entry, '=') != NULL;
}

static const char *find_value(const struct container *container, const char *name)
{
    const struct container_spec *spec = container->spec;
    const Meseta__ImageRuntime *runtime = container->image->runtime;
    const char *start = arena_printf(spec->arena, "%s=", name), *value = NULL;
    if (command_find_variable(spec->command, start) != NULL)
        return variables_get(spec->environment, name);
    for (size_t i = 0; i < runtime->n_env; i++)
        if (text_starts_with(runtime->env[i], start) && is_inherited(container, runtime->env[i]))
            value = runtime->env[i] + strlen(start);
    return value;
}

static void put_directory(const struct container *container, const char *name, const char *usual,
                          const char *directory, struct buf *order)
{
    const char *list = find_value(container, name);
    list = list != NULL ? list : usual;
    if (strstr(list, directory) == NULL)
        order_put_text(order, ORDER_OCI_VARIABLE,
                       arena_printf(container->spec->arena, "%s=%s%s%s", name, list,
                                    list[0] != '\0' ? ":" : "", directory));
}

static void put_login(const struct container *container, struct buf *order)
{
    const struct container_spec *spec = container->spec;
    const char *const pairs[][2] = {
        {"HOME", container->user->home}, {"USER", spec->user}, {"LOGNAME", spec->user}};
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        const char *pair = arena_printf(spec->arena, "%s=%s", pairs[i][0], pairs[i][1]);
        if (command_find_variable(spec->command, pair) == NULL)
            order_put_text(order, ORDER_OCI_VARIABLE, pair);
    }
}

// Drops the task's variables from the executor's. On the host, a variable such as LD_LIBRARY_PATH
// could lead to a file that the container has put into the sandbox.
static void keep_for_executor(struct container_spec *spec)
{
    size_t kept = 0;
    if (spec->environment == NULL)
        return;
    for (char **at = spec->environment; *at != NULL; at++)
        if (is_of_host(*at) || command_find_variable(spec->command, *at) == NULL)
            spec->environment[kept++] = *at;
    spec->environment[kept] = NULL;
}

// The image's variables come first, since the helper takes the last of two with the same name.
void oci_put_variables(struct container *container, struct buf *order)
{
    struct container_spec *spec = container->spec;
    if (!spec->is_session) {
        const Meseta__ImageRuntime *runtime = container->image->runtime;
        for (size_t i = 0; i < runtime->n_env; i++)
            if (is_inherited(container, runtime->env[i]))
                order_put_text(order, ORDER_OCI_VARIABLE, runtime->env[i]);
    }
    for (char **at = spec->environment; at != NULL && *at != NULL; at++)
        if (command_find_variable(spec->command, *at) != NULL || !is_of_host(*at))
            order_put_text(order, ORDER_OCI_VARIABLE, *at);
    AUTO_FREE char *sandbox =
        mem_printf("MESOS_SANDBOX=%s", container->owner->options.sandbox_directory);
    order_put_text(order, ORDER_OCI_VARIABLE, sandbox);
    if (runs_as_owner(container))
        put_login(container, order);
    if (container->has_gpu_driver) {
        put_directory(container, "PATH", ORDER_PATH_DEFAULT, GPU_DRIVER_DIRECTORY "/bin", order);
        put_directory(container, "LD_LIBRARY_PATH", "", GPU_DRIVER_DIRECTORY "/lib64", order);
    }
    if (spec->is_command_task)
        keep_for_executor(spec);
}

// ---- the order ----

static void put_setting(struct buf *order, enum order_tag tag, const char *own,
                        const char *of_image)
{
    const char *text = own != NULL && own[0] != '\0' ? own : of_image;
    if (text != NULL && text[0] != '\0')
        order_put_text(order, tag, text);
}

// Adds the built-in seccomp filter, unless linux/seccomp has a profile for the container.
static int put_filter(struct container *container, uint64_t capabilities, struct buf *order,
                      struct error *err)
{
    const Mesos__V1__SeccompInfo *wish = linux_info_of(container)->seccomp;
    struct containerizer *c = container->owner;
    if ((wish != NULL && wish->unconfined) ||
        (container->seccomp_name != NULL && container->seccomp_name[0] != '\0'))
        return 0;
    if (c->oci_filter == NULL)
        c->oci_filter = mem_zalloc(sizeof(*c->oci_filter));
    struct oci_filter *filter = c->oci_filter;
    if (filter->data.size == 0 || filter->capabilities != capabilities) {
        buf_free(&filter->data);
        *filter = (struct oci_filter){.capabilities = capabilities, .data = BUF_INIT};
        int code = oci_compile_filter(capabilities, &filter->data, err);
        if (code < 0) {
            buf_free(&filter->data);
            return code;
        }
    }
    order_put_data(order, ORDER_SECCOMP, filter->data.data, filter->data.size);
    return 0;
}

static bool has_mount_at(const struct container *container, const char *path)
{
    for (size_t i = 0; i < container->mount_count; i++)
        if (strcmp(container->mounts[i].target, path) == 0)
            return true;
    return false;
}

static void put_image_volumes(const struct container *container, struct buf *order)
{
    const Meseta__ImageRuntime *runtime = container->image->runtime;
    struct arena *arena = container->spec->arena;
    for (size_t i = 0; i < runtime->n_volumes; i++) {
        const char *path =
            volume_path_clean(arena, arena_printf(arena, "/%s", runtime->volumes[i]->key));
        if (strcmp(path, "/") != 0 && !has_mount_at(container, path))
            order_put_text(order, ORDER_OCI_VOLUME, path);
    }
}

static void put_tmpfs(const Mesos__V1__OciInfo *oci, struct buf *order)
{
    for (size_t i = 0; i < oci->n_tmpfs; i++) {
        const int64_t numbers[] = {(int64_t)oci->tmpfs[i]->size << 20, oci->tmpfs[i]->mode & 07777};
        order_put_text(order, ORDER_MOUNT_TARGET, oci->tmpfs[i]->path);
        order_put_numbers(order, ORDER_TMPFS, numbers, ARRAY_COUNT(numbers));
    }
}

bool oci_copies_secret(const struct container *container, const char *target)
{
    const Mesos__V1__OciInfo *oci = container_oci_of(container->spec->info);
    for (size_t i = 0; oci != NULL && i < oci->n_secret_files; i++)
        if (oci->secret_files[i]->is_copied && strcmp(oci->secret_files[i]->path, target) == 0)
            return true;
    return false;
}

void oci_put_secret_mode(const struct container *container, const char *target, struct buf *order)
{
    const Mesos__V1__OciInfo *oci = container_oci_of(container->spec->info);
    for (size_t i = 0; oci != NULL && i < oci->n_secret_files; i++) {
        const Mesos__V1__OciInfo__SecretFile *file = oci->secret_files[i];
        if (strcmp(file->path, target) == 0)
            order_put_number(order, ORDER_SECRET_MODE,
                             file->is_directory ? S_IFDIR : S_IFREG | (file->mode & 0777));
    }
}

// The image's configuration, with the task's own stop signal.
static Meseta__ImageRuntime find_runtime(const struct container *container)
{
    Meseta__ImageRuntime runtime = *container->image->runtime;
    if (container->spec->info->oci->stop_signal != NULL)
        runtime.stopsignal = container->spec->info->oci->stop_signal;
    return runtime;
}

// Passes the image's configuration to the executor, which completes the command and runs the health
// check. The executor is on the host, so it must never have the image's variables as its own.
static void tell_executor(struct container *container)
{
    AUTO_BUF struct buf text = BUF_INIT;
    Meseta__ImageRuntime bare = find_runtime(container);
    bare.n_labels = bare.n_env = bare.n_volumes = 0;
    wire_json_encode(&bare.base, &text);
    container_set_variable(container, IMAGE_RUNTIME_VARIABLE "=%s", text.data);
}

static int put_join(const struct container *container, struct buf *order, struct error *err)
{
    const struct container *target = container->parent;
    while (target->spec->is_session)
        target = target->parent;
    struct run_file file;
    run_file_read(container->owner->containers_dir, target->id, &file);
    bool has_executor = target->spec->is_command_task;
    pid_t first = has_executor ? file.first : file.inner;
    if (!file.is_alive || file.has_status || file.pid != target->pid || first <= 0)
        return error_set(err, -EBUSY, "Parent container %s does not run", target->id);
    const Mesos__V1__OciInfo *oci = container_oci_of(container->spec->info);
    if (oci != NULL) {
        put_setting(order, ORDER_OCI_USER, oci->user, NULL);
        put_setting(order, ORDER_OCI_DIRECTORY, oci->working_dir, NULL);
    }
    const int64_t numbers[] = {file.pid, first, has_executor ? file.inner : file.pid};
    order_put_numbers(order, ORDER_OCI_JOIN, numbers, ARRAY_COUNT(numbers));
    return 0;
}

// An app gets Docker's size. A job's memory limit counts its /dev/shm, and so is its only limit.
static int64_t find_shm_size(const struct container_spec *spec)
{
    bool is_job = variables_get(spec->environment, "MESOS_JOB_ID") != NULL;
    return is_job && spec->limits.mem_bytes > SHM_SIZE_DEFAULT ? (int64_t)spec->limits.mem_bytes
                                                               : SHM_SIZE_DEFAULT;
}

static int put_namespaces(struct container *container, uint64_t capabilities, struct buf *order,
                          struct error *err)
{
    const Mesos__V1__OciInfo *oci = container->spec->info->oci;
    if (!containerizer_isolates(container->owner, "namespaces/ipc")) {
        int code = isolator_namespaces_ipc.enter(container, order, err);
        if (code < 0)
            return code;
    }
    struct oci_root root = find_root(container);
    uid_t owner = container->user != NULL ? container->user->uid : 0;
    if (!owner_is_project(container->spec->user) && owner >= oci->first_id &&
        owner - oci->first_id < OCI_ID_COUNT)
        return error_set(err, -EINVAL, "The user '%s' has the id %u, which is in her range of ids",
                         container->spec->user, owner);
    bool has_checks = container->spec->has_checks || container->image->runtime->healthcheck != NULL;
    struct device devices[GPU_DEVICES_MAX];
    const int64_t numbers[ORDER_OCI_NUMBER_COUNT] = {
        [ORDER_OCI_FIRST_ID] = oci->first_id,
        [ORDER_OCI_ROOT_UID] = root.uid,
        [ORDER_OCI_ROOT_GID] = root.gid,
        [ORDER_OCI_OWNER] = owner,
        [ORDER_OCI_CAPABILITIES] = (int64_t)capabilities,
        [ORDER_OCI_SHM_SIZE] = find_shm_size(container->spec),
        [ORDER_OCI_OPTIONS] =
            (container->spec->is_command_task ? ORDER_OCI_HAS_EXECUTOR : 0) |
            (container->has_tty ? ORDER_OCI_HAS_TERMINAL : 0) |
            (has_checks ? 0 : ORDER_OCI_LACKS_CHECKS) |
            (gpus_devices(container, devices) > 0 ? ORDER_OCI_HAS_GPU_DRIVER : 0) |
            (oci->read_only ? ORDER_OCI_READ_ONLY : 0) |
            (oci->as_owner || oci->init ? ORDER_OCI_HAS_INIT : 0),
    };
    order_put_numbers(order, ORDER_OCI, numbers, ARRAY_COUNT(numbers));
    return 0;
}

// Adds the owner's account. It follows ORDER_OCI, and precedes volumes, which may replace the home.
static void put_owner(const struct container *container, struct buf *order)
{
    const struct container_spec *spec = container->spec;
    const struct user *user = container->user;
    if (user == NULL || user->uid == 0)
        return;
    int64_t *groups = arena_calloc(spec->arena, user->group_count + 1, sizeof(*groups));
    size_t count = 1;
    groups[0] = user->gid;
    for (size_t i = 0; i < user->group_count; i++)
        if (user->groups[i] != user->gid)
            groups[count++] = user->groups[i];
    order_put_numbers(order, ORDER_OCI_GROUPS, groups, count);
    if (!runs_as_owner(container))
        return;
    order_put_text(order, ORDER_OCI_ACCOUNT,
                   arena_printf(spec->arena, "%s:x:%u:%u::%s:/bin/sh\n", spec->user, user->uid,
                                user->gid, user->home));
    // A system user's home, such as /usr/sbin, would hide the image's programs.
    const char *home = volume_path_clean(spec->arena, user->home);
    if (home[0] == '/' && home[1] != '\0' && user->uid >= SYSTEM_UID_COUNT)
        order_put_mount(order, "", home, spec->sandbox, home,
                        ORDER_MOUNT_OF_OWNER | ORDER_MOUNT_OPTIONAL);
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    struct container_spec *spec = container->spec;
    if (!container->is_oci)
        return 0;
    if (spec->is_session)
        return put_join(container, order, err);
    const Meseta__ImageRuntime own = find_runtime(container), *runtime = &own;
    uint64_t capabilities =
        container_capabilities(container) & ~spec->info->oci->dropped_capabilities;
    int code = oci_stop_signal(runtime, &container->stop_signal, err);
    if (code == 0 && !spec->is_command_task)
        code = oci_complete_command(runtime, spec->command, spec->arena, &spec->command, err);
    if (code == 0)
        code = put_filter(container, capabilities, order, err);
    if (code < 0)
        return code;
    if (spec->is_command_task)
        tell_executor(container);
    put_setting(order, ORDER_OCI_USER, spec->info->oci->as_owner ? "0" : spec->info->oci->user,
                runtime->user);
    put_setting(order, ORDER_OCI_DIRECTORY, spec->info->oci->working_dir, runtime->workingdir);
    put_image_volumes(container, order);
    code = put_namespaces(container, capabilities, order, err);
    if (code == 0)
        put_owner(container, order);
    put_tmpfs(spec->info->oci, order);
    return code;
}

static void stop(struct containerizer *c)
{
    if (c->oci_filter != NULL)
        buf_free(&c->oci_filter->data);
    mem_free(TAKE_PTR(c->oci_filter));
}

const struct isolator isolator_oci_runtime = {
    .name = "oci/runtime",
    .is_given = true,
    .stop = stop,
    .check = check,
    .prepare = prepare,
    .enter = enter,
};
