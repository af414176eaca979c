// SPDX-License-Identifier: Apache-2.0

#include "container/isolation.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/settings.h"
#include "container/isolators/isolator.h"
#include "container/parts.h"

#define POINTER(name, help) &isolator_##name,
#define HELP(name, help) help,
static const struct isolator *const table[] = {ISOLATORS(POINTER)};
static const char *const helps[] = {ISOLATORS(HELP)};
_Static_assert(ARRAY_COUNT(table) <= ISOLATION_MAX, "more isolators than ISOLATION_MAX");

// Aliases from Mesos; each stands for one or two isolators of the table.
static const struct {
    const char *name;
    const char *meant[2];
} others[] = {
    {"process", {"posix/cpu", "posix/mem"}},
    {"cgroups", {"cgroups/cpu", "cgroups/mem"}},
    {"posix/disk", {"disk/du", NULL}},
    {"filesystem/shared", {"filesystem/linux", NULL}},
    {"volume/host_path", {"filesystem/linux", NULL}},
    {"volume/sandbox_path", {"filesystem/posix", NULL}},
};

// Isolators of Mesos that are not supported, and what to use instead.
static const struct {
    const char *name;
    const char *instead;
} refused[] = {
    {"volume/csi", "mount the storage on the machine, and use volumes of type HOST_PATH, or the "
                   "isolator docker/volume"},
    {"appc/runtime", "images of Docker and OCI are there with --image_providers=docker"},
    {"network/port_mapping", "network/cni gives containers addresses of their own, and the CNI "
                             "plugin bandwidth limits what they send and receive"},
};

void isolation_put_help(struct buf *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(table); i++)
        buf_printf(out, "%s: %s.\n", table[i]->name, helps[i]);
    buf_puts(out, "cgroups/all: Every cgroups/ isolator that this machine supports.\n");
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        const char *const *meant = others[i].meant;
        buf_printf(out, "%s: The same as %s%s%s.\n", others[i].name, meant[0],
                   meant[1] != NULL ? "," : "", meant[1] != NULL ? meant[1] : "");
    }
}

static int refuse(const char *name, struct error *err)
{
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
        if (strcmp(refused[i].name, name) == 0)
            return error_set(err, -EINVAL, "Unknown or unsupported isolator '%s': %s", name,
                             refused[i].instead);
    return error_set(err, -EINVAL, "Unknown or unsupported isolator '%s'", name);
}

// Returns the isolators of that name as bits; 0 for an unknown name.
static uint64_t find(const char *name)
{
    uint64_t all = 0;
    for (size_t i = 0; name != NULL && i < ARRAY_COUNT(table); i++)
        if (strcmp(name, "cgroups/all") == 0 && table[i]->controllers != 0)
            all |= UINT64_C(1) << i;
    if (all != 0)
        return all;
    for (size_t i = 0; name != NULL && i < ARRAY_COUNT(table); i++)
        if (strcmp(table[i]->name, name) == 0)
            return UINT64_C(1) << i;
    for (size_t i = 0; name != NULL && i < ARRAY_COUNT(others); i++)
        if (strcmp(others[i].name, name) == 0)
            return find(others[i].meant[0]) | find(others[i].meant[1]);
    return 0;
}

int isolation_lacks(struct error *err, const char *what)
{
    return error_set(err, -ENOTSUP, "%s not supported by this agent", what);
}

// Refuses a request that needs an isolator that is not enabled, instead of ignoring it.
static int refuse_rest(const struct containerizer *owner, const Mesos__V1__ContainerInfo *info,
                       struct error *err)
{
    const Mesos__V1__LinuxInfo *linux_info = info->linux_info;
    if (linux_info == NULL)
        return 0;
    if (linux_info->seccomp != NULL && !linux_info->seccomp->unconfined &&
        !containerizer_isolates(owner, "linux/seccomp"))
        return isolation_lacks(err, "Seccomp profiles are");
    if (info->oci != NULL)
        return 0; // it has namespaces of its own without those isolators
    if (linux_info->has_share_pid_namespace && !linux_info->share_pid_namespace &&
        !containerizer_isolates(owner, "namespaces/pid"))
        return isolation_lacks(err, "PID namespaces of their own are");
    if (((linux_info->has_ipc_mode &&
          linux_info->ipc_mode == MESOS__V1__LINUX_INFO__IPC_MODE__PRIVATE) ||
         linux_info->has_shm_size) &&
        !containerizer_isolates(owner, "namespaces/ipc")) {
        return isolation_lacks(err, "IPC namespaces and sizes of /dev/shm are");
    }
    return 0;
}

// Checks that --containerizers enables the container's type.
static int check_type(const struct container *container, struct error *err)
{
    const struct containerizer_options *options = &container->owner->options;
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    bool is_docker = info != NULL && info->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER;
    if (is_docker && (container_is_nested(container) || container->spec->is_standalone))
        return error_set(err, -EINVAL, "The provided ContainerInfo is not supported");
    bool is_executor = container->spec->is_command_task || info != NULL;
    if (is_docker ? options->has_docker : !options->lacks_mesos || !is_executor)
        return 0;
    return error_set(err, -ENOTSUP,
                     "None of the enabled containerizers (%s) could create a container for the "
                     "provided TaskInfo/ExecutorInfo message: type %s needs "
                     "--containerizers=docker,mesos",
                     options->lacks_mesos ? "docker" : "mesos", is_docker ? "DOCKER" : "MESOS");
}

int isolation_check(struct container *container, struct error *err)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    int code = check_type(container, err);
    if (code == 0)
        code = parts_check(container, err);
    if (code == 0 && info != NULL && !container->spec->is_docker)
        code = refuse_rest(container->owner, info, err);
    return code < 0 ? code : ISOLATE(container, check, err);
}

static void on_retry_due(struct timer *timer, struct instant)
{
    container_enqueue(CONTAINER_OF(timer, struct container, step_timer));
}

int isolation_retry(struct container *container, int64_t patience_ns)
{
    struct env *env = container->owner->env;
    if (container->retry_since == 0)
        container->retry_since = env_now(env).mono;
    int64_t waited_ns = env_now(env).mono - container->retry_since;
    if (waited_ns >= patience_ns)
        return 0;
    container->step_timer.run = on_retry_due;
    env_timer_set(env, &container->step_timer, NS_PER_MS + waited_ns / 8);
    return 1;
}

int containerizer_set_size(struct containerizer *c, const struct resources *total,
                           struct error *err)
{
    affinity_begin(c, resources_scalar(total, "cpus"));
    if (containerizer_isolates(c, "gpu/nvidia"))
        return containerizer_check_gpus(c, total, err);
    return gpus_count_plainly(c, resources_scalar(total, "gpus") / 1000, err);
}

static bool is_enabled(const struct isolation *isolation, size_t index)
{
    return (table[index]->is_given || (isolation->named >> index & 1) != 0) &&
           (isolation->broken >> index & 1) == 0;
}

static void list_enabled(struct isolation *isolation)
{
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(table); i++)
        if (is_enabled(isolation, i))
            isolation->isolators[count++] = table[i];
    isolation->isolators[count] = NULL;
}

int isolation_give_up(struct containerizer *c, const struct isolator *isolator, int code,
                      const struct error *err)
{
    part_need_fn *is_needed =
        isolator->is_needed != NULL ? isolator->is_needed : parts_need_unless_session;
    if (isolator->is_given || parts_take_result(c, isolator->name, is_needed, code, err) < 0)
        return code;
    if (isolator->stop != NULL)
        isolator->stop(c);
    c->isolation.broken |= find(isolator->name);
    list_enabled(&c->isolation);
    return 0;
}

int isolation_start(struct containerizer *c, struct error *err)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < ARRAY_COUNT(table); i++) {
        if (is_enabled(&c->isolation, i) && table[i]->start != NULL)
            code = table[i]->start(c, err);
        if (code < 0)
            code = isolation_give_up(c, table[i], code, err);
    }
    return code;
}

int isolation_parse(const char *text, struct isolation *ret_isolation, struct error *err)
{
    struct isolation isolation = {.named = 0};
    const char *seen[ARRAY_COUNT(table) + ARRAY_COUNT(others) + 1]; // and cgroups/all
    size_t count = 0;
    AUTO_FREE char *copy = mem_strdup(text == NULL ? "" : text);
    for (char *rest = copy, *name; (name = settings_next(&rest, ",")) != NULL;) {
        uint64_t found = find(name);
        if (found == 0)
            return refuse(name, err);
        for (size_t i = 0; i < count; i++)
            if (strcmp(seen[i], name) == 0)
                return error_set(err, -EINVAL, "Duplicate entries found in --isolation flag '%s'",
                                 text);
        seen[count++] = name;
        isolation.named |= found;
        isolation.takes_all_cgroups |= strcmp(name, "cgroups/all") == 0;
    }
    list_enabled(&isolation);
    *ret_isolation = isolation;
    return 0;
}

void isolation_add(struct isolation *isolation, const char *name, const char *replaced)
{
    isolation->named = (isolation->named & ~find(replaced)) | find(name);
    list_enabled(isolation);
}

uint32_t isolation_controllers(const struct isolation *isolation)
{
    uint32_t all = 0;
    for (size_t i = 0; i < ARRAY_COUNT(table); i++)
        if ((isolation->named >> i & 1) != 0 &&
            (!isolation->takes_all_cgroups || table[i]->is_basic))
            all |= table[i]->controllers;
    return all;
}

int isolation_check_promises(const struct containerizer_options *options,
                             const struct isolation *isolation, struct error *err)
{
    const struct {
        const char *flag;
        bool is_given;
        const char *keepers[2];
    } promises[] = {
        {"disallow_sharing_agent_pid_namespace",
         options->disallow_sharing_agent_pid_namespace,
         {"namespaces/pid"}},
        {"disallow_sharing_agent_ipc_namespace",
         options->disallow_sharing_agent_ipc_namespace,
         {"namespaces/ipc"}},
        {"enforce_container_disk_quota",
         options->enforce_container_disk_quota,
         {"disk/du", "disk/xfs"}},
        {"seccomp_config_dir", options->seccomp_config_dir != NULL, {"linux/seccomp"}},
        {"seccomp_profile_name", options->seccomp_profile_name != NULL, {"linux/seccomp"}},
        {"effective_capabilities", options->effective_capabilities != NULL, {"linux/capabilities"}},
        {"bounding_capabilities", options->bounding_capabilities != NULL, {"linux/capabilities"}},
        {"allowed_devices", options->allowed_devices != NULL, {"cgroups/devices", "linux/devices"}},
    };
    for (size_t i = 0; i < ARRAY_COUNT(promises); i++) {
        const char *const *keepers = promises[i].keepers;
        if (promises[i].is_given && !isolation_names(isolation, keepers[0]) &&
            (keepers[1] == NULL || !isolation_names(isolation, keepers[1])))
            return error_set(err, -EINVAL,
                             "Flag '%s' is not supported unless --isolation names '%s'%s%s%s",
                             promises[i].flag, keepers[0], keepers[1] != NULL ? " or '" : "",
                             keepers[1] != NULL ? keepers[1] : "", keepers[1] != NULL ? "'" : "");
    }
    return 0;
}

int isolation_check_needs(const struct isolation *isolation, bool has_cgroups, struct error *err)
{
    bool has_mounts = isolation_names(isolation, "filesystem/linux");
    for (size_t i = 0; i < ARRAY_COUNT(table); i++) {
        unsigned needs = (isolation->named >> i & 1) != 0 ? table[i]->needs : 0;
        if ((needs & ISOLATOR_NEEDS_ROOT) != 0 && geteuid() != 0) {
            return error_set(err, -EPERM, "The '%s' isolator requires root permissions",
                             table[i]->name);
        }
        if ((needs & ISOLATOR_NEEDS_CGROUPS) != 0 && !has_cgroups) {
            return error_set(err, -EINVAL, "The '%s' isolator requires --launcher=linux",
                             table[i]->name);
        }
        if ((needs & ISOLATOR_NEEDS_MOUNTS) != 0 && !has_mounts) {
            return error_set(err, -EINVAL,
                             "The '%s' isolator requires 'filesystem/linux' in --isolation as well",
                             table[i]->name);
        }
    }
    return 0;
}

bool isolation_names(const struct isolation *isolation, const char *name)
{
    return (isolation->named & find(name)) != 0;
}
