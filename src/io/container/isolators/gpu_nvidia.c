// SPDX-License-Identifier: Apache-2.0
//
// Gives whole NVIDIA GPUs to containers with the resource `gpus`: it allows the devices in the
// cgroup, and creates them in an image's /dev. An image with the label com.nvidia.volumes.needed
// or the variable NVIDIA_VISIBLE_DEVICES also gets the driver's files at /usr/local/nvidia. With
// the runtime `oci`, every image does.
//
// mesos-gpus lists the GPUs at start, in its own process because the driver's library may hang or
// crash. gpu_numbers.c assigns them.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/command.h"
#include "container/isolators/gpus.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"

enum { FILES_MAX = 256, REPORT_SIZE_MAX = 256 * 1024 };

#define LABEL "com.nvidia.volumes.needed"
#define UVM_DEVICE "/dev/nvidia-uvm"
#define TIMEOUT_NS (60 * NS_PER_S)

struct driver_file {
    const char *name; // absolute, or beneath GPU_DRIVER_DIRECTORY
    const char *path;
};

// ---- finding the GPUs ----

static bool is_wanted(unsigned index, const bool *is_chosen)
{
    return index < GPUS_MAX && (is_chosen == NULL || is_chosen[index]);
}

// A lost GPU does not tell its minor number. It gets the first device file that no other GPU has.
// `minors` has a bit for each number that is taken.
static bool add_lost(struct gpus *gpus, unsigned index, bool is_used, uint64_t *minors)
{
    for (unsigned minor = 0; minor < GPUS_MAX && gpus->count < GPUS_MAX; minor++) {
        if ((*minors >> minor & 1) != 0 ||
            device_find(arena_printf(gpus->arena, "/dev/nvidia%u", minor),
                        DEVICE_READ | DEVICE_WRITE, &gpus->all[gpus->count], NULL) < 0)
            continue;
        *minors |= UINT64_C(1) << minor;
        if (is_used) {
            gpus->lost |= UINT64_C(1) << gpus->count;
            gpus->numbers[gpus->count++] = index;
        }
        return true;
    }
    return false;
}

static uint64_t list_minors(const char *report)
{
    uint64_t minors = 0;
    unsigned minor;
    for (const char *at = report; *at != '\0'; at += strcspn(at, "\n"), at += *at != '\0')
        if (sscanf(at, "gpu %*u %u", &minor) == 1 && minor < GPUS_MAX)
            minors |= UINT64_C(1) << minor;
    return minors;
}

// "gpu INDEX MINOR", "lost INDEX WHY" or "file NAME PATH".
static int take_line(struct containerizer *c, char *line, const bool *is_chosen, uint64_t *minors,
                     struct error *err)
{
    struct gpus *gpus = c->gpus;
    unsigned index, minor;
    char name[256], path[1024], why[128] = "";
    if (sscanf(line, "file %255s %1023s", name, path) == 2) {
        if (gpus->file_count < FILES_MAX) {
            gpus->files[gpus->file_count++] = (struct driver_file){
                .name = arena_strdup(gpus->arena, name), .path = arena_strdup(gpus->arena, path)};
        }
        return 0;
    }
    if (sscanf(line, "lost %u %127[^\n]", &index, why) >= 1) {
        bool is_used = is_wanted(index, is_chosen);
        if (add_lost(gpus, index, is_used, minors) || !is_used)
            return 0;
        if (c->features.seeks_gpus) // GPUs in --resources would switch this isolator off
            return error_set(err, -ENXIO,
                             "GPU %u does not answer: %s. Repair it, or name only the others: "
                             "`mesos cluster set nvidia_gpu_devices=... --node=NODE`",
                             index, why);
        return error_set(err, -EIO,
                         "GPU %u does not answer: %s. Repair it, or name only the others in "
                         "--nvidia_gpu_devices and count only those in --resources. "
                         "If it then offers fewer GPUs than before, it must start as a new "
                         "agent, which ends its tasks",
                         index, why);
    }
    if (sscanf(line, "gpu %u %u", &index, &minor) != 2 || !is_wanted(index, is_chosen) ||
        gpus->count == GPUS_MAX)
        return 0;
    const char *device = arena_printf(gpus->arena, "/dev/nvidia%u", minor);
    gpus->numbers[gpus->count] = index;
    if (access(device, F_OK) < 0)
        return error_set(err, -ENXIO,
                         "The driver lists GPU %u, but %s is missing. Run `nvidia-smi` as root to "
                         "create it, and enable nvidia-persistenced for the next boot",
                         index, device);
    return device_find(device, DEVICE_READ | DEVICE_WRITE, &gpus->all[gpus->count++], err);
}

// CUDA needs this device. After a reboot it is missing until something loads its module, which no
// container can do. Tasks that use the GPUs without CUDA work all the same.
static void load_uvm(void)
{
    AUTO_FREE char *file = NULL;
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    struct error err = {.text = "it made no such device"};
    if (access(UVM_DEVICE, F_OK) == 0)
        return;
    if (command_find_program("nvidia-modprobe", getenv("PATH"), &file, &err) == 0) {
        const struct program_order order = {
            .arguments = (const char *[]){file, "-u", "-c", "0", NULL},
            PROGRAM_FDS(-1, STDERR_FILENO, STDERR_FILENO),
            .timeout_ns = TIMEOUT_NS,
        };
        (void)program_run(&order, &result, &err);
    }
    if (access(UVM_DEVICE, F_OK) < 0) {
        log_warning("CUDA will not work in containers without " UVM_DEVICE
                    ". 'nvidia-modprobe -u -c 0' failed: %s",
                    err.text);
    }
}

static int take_report(struct containerizer *c, char *report, const bool *is_chosen,
                       struct error *err)
{
    struct gpus *gpus = c->gpus;
    static const char *const others[] = {"/dev/nvidiactl", UVM_DEVICE, "/dev/nvidia-uvm-tools",
                                         "/dev/nvidia-modeset"};
    char *save = NULL;
    uint64_t minors = list_minors(report);
    int code = 0;
    for (char *line = strtok_r(report, "\n", &save); line != NULL && code == 0;
         line = strtok_r(NULL, "\n", &save)) {
        code = take_line(c, line, is_chosen, &minors, err);
    }
    if (code == 0 && gpus->count > 0)
        load_uvm();
    for (size_t i = 0; i < ARRAY_COUNT(others); i++)
        if (device_find(others[i], DEVICE_READ | DEVICE_WRITE, &gpus->others[gpus->other_count],
                        NULL) == 0)
            gpus->other_count++;
    return code;
}

static int find_gpus(struct containerizer *c, const bool *is_chosen, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/mesos-gpus", c->options.launcher_dir);
    const struct program_order order = {
        .arguments = (const char *[]){path, NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, STDERR_FILENO),
        .timeout_ns = TIMEOUT_NS,
        .output_size_max = REPORT_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int code = program_run(&order, &result, err);
    if (code < 0)
        return error_wrap(err, code, "The GPUs cannot be listed");
    if (result.end == PROGRAM_TIMED_OUT)
        return error_set(err, -ETIMEDOUT, "The driver of the GPUs did not answer within a minute");
    if (result.end != PROGRAM_SUCCEEDED) {
        return error_set(err, -EIO, "The GPUs cannot be listed: %s",
                         result.output_size > 0 ? text_trim(result.output) : "mesos-gpus failed");
    }
    return take_report(c, result.output, is_chosen, err);
}

static int start(struct containerizer *c, struct error *err)
{
    const char *text = c->options.nvidia_gpu_devices;
    int code = gpus_begin(c, err);
    if (code < 0)
        return code;
    struct gpus *gpus = c->gpus;
    gpus->has_devices = true;
    gpus->files = arena_calloc(gpus->arena, FILES_MAX, sizeof(gpus->files[0]));
    bool is_chosen[GPUS_MAX] = {false};
    size_t chosen = 0;
    code = text != NULL ? gpus_read_choice(text, is_chosen, &chosen, err) : 0;
    if (code < 0)
        return code;
    code = find_gpus(c, text != NULL ? is_chosen : NULL, err);
    bool has_driver = code == -ENXIO || gpus->file_count > 0 || gpus->count > 0; // it lists a GPU
    if (c->features.seeks_gpus && code != -ENXIO && gpus->count == 0 && !features_see_nvidia_gpu())
        return 0;
    if (code < 0 && c->features.seeks_gpus && !has_driver)
        return error_wrap(err, -EIO, "Install or repair NVIDIA's driver, and restart the agent");
    if (code == 0 && text != NULL && gpus->count != chosen) {
        code =
            error_set(err, -ENODEV,
                      "Flag 'nvidia_gpu_devices' names GPUs that this machine has not: '%s'", text);
    }
    return code;
}

size_t containerizer_gpu_count(const struct containerizer *c)
{
    return c->gpus != NULL && c->gpus->has_devices ? c->gpus->count : 0;
}

int containerizer_check_gpus(struct containerizer *c, const struct resources *total,
                             struct error *err)
{
    if (c->gpus == NULL || !c->gpus->has_devices ||
        resources_scalar(total, "gpus") <= (int64_t)c->gpus->count * 1000)
        return 0;
    error_set(err, -ENODEV, "there are only %zu gpus that containers may have", c->gpus->count);
    return isolation_give_up(c, &isolator_gpu_nvidia, -ENODEV, err);
}

// ---- a container's devices ----

size_t gpus_devices(const struct container *container, struct device ret_devices[GPU_DEVICES_MAX])
{
    const struct gpus *gpus = container->owner->gpus;
    container = container_root(container);
    size_t count = 0;
    for (size_t i = 0; i < containerizer_gpu_count(container->owner); i++)
        if ((container->gpus >> i & 1) != 0)
            ret_devices[count++] = gpus->all[i];
    for (size_t i = 0; count > 0 && i < gpus->other_count; i++)
        ret_devices[count++] = gpus->others[i];
    return count;
}

size_t gpus_of_others(const struct container *container, struct device ret_devices[GPU_DEVICES_MAX])
{
    const struct gpus *gpus = container->owner->gpus;
    size_t count = 0;
    for (size_t i = 0; i < containerizer_gpu_count(container->owner); i++)
        if ((container->gpus >> i & 1) == 0)
            ret_devices[count++] = gpus->all[i];
    return count;
}

// ---- in a container ----

static bool needs_driver(const struct container *container)
{
    const Meseta__ImageRuntime *runtime = container->image->runtime;
    for (size_t i = 0; i < runtime->n_labels; i++)
        if (strcmp(runtime->labels[i]->key, LABEL) == 0)
            return true;
    const char *visible = variables_get(container->spec->environment, "NVIDIA_VISIBLE_DEVICES");
    return visible != NULL && visible[0] != '\0' && strcmp(visible, "void") != 0;
}

// Older CUDA images name the driver's directories themselves; newer ones do not.
static void add_directory(struct container *container, const char *name, const char *directory)
{
    const char *list = variables_get(container->spec->environment, name);
    if (list == NULL || list[0] == '\0')
        container_set_variable(container, "%s=%s", name, directory);
    else if (strstr(list, directory) == NULL)
        container_set_variable(container, "%s=%s:%s", name, list, directory);
}

static int enter(struct container *container, struct buf *order, struct error *)
{
    const struct gpus *gpus = container->owner->gpus;
    struct device devices[GPU_DEVICES_MAX];
    size_t count = gpus_devices(container, devices);
    if (container->image == NULL)
        return 0;
    for (size_t i = 0; i < count; i++)
        container_put_device(&devices[i], order);
    if (count == 0 || (container->is_oci ? container->spec->is_session : !needs_driver(container)))
        return 0;
    container->has_gpu_driver = true;
    if (!container->is_oci) { // else these would be the executor's variables
        add_directory(container, "PATH", GPU_DRIVER_DIRECTORY "/bin");
        add_directory(container, "LD_LIBRARY_PATH", GPU_DRIVER_DIRECTORY "/lib64");
    }
    for (size_t i = 0; i < gpus->file_count; i++) {
        const char *name = gpus->files[i].name;
        AUTO_FREE char *target =
            mem_printf("%s%s", name[0] == '/' ? "" : GPU_DRIVER_DIRECTORY "/", name);
        order_put_mount(order, "", gpus->files[i].path, container->spec->sandbox, target,
                        ORDER_MOUNT_READ_ONLY);
    }
    return 0;
}

static bool is_needed(const struct container *container)
{
    return container->spec->limits.gpus > 0;
}

const struct isolator isolator_gpu_nvidia = {
    .name = "gpu/nvidia",
    .needs = ISOLATOR_NEEDS_ROOT | ISOLATOR_NEEDS_CGROUPS | ISOLATOR_NEEDS_MOUNTS,
    .start = start,
    .stop = gpus_end,
    .is_needed = is_needed,
    .enter = enter,
};
