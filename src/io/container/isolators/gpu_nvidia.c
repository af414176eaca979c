// SPDX-License-Identifier: Apache-2.0
//
// Gives whole NVIDIA GPUs to containers with the resource `gpus`: it allows the devices in the
// cgroup, and creates them in an image's /dev. An image with the label com.nvidia.volumes.needed
// or the variable NVIDIA_VISIBLE_DEVICES also gets the driver's files at /usr/local/nvidia.
//
// mesos-gpus lists the GPUs at start, in its own process because the driver's library may hang or
// crash. A file per container records its GPUs, for a later agent.

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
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
#define DRIVER_DIRECTORY "/usr/local/nvidia"
#define TIMEOUT_NS (60 * NS_PER_S)

struct driver_file {
    const char *name; // beneath DRIVER_DIRECTORY
    const char *path;
};

struct gpus {
    struct arena *arena;
    struct device all[GPUS_MAX];
    size_t count;
    uint64_t taken;          // one bit per GPU
    struct device others[8]; // control devices that come with any GPU
    size_t other_count;
    struct driver_file *files;
    size_t file_count;
    char *folder; // holds each container's file
};

// ---- finding the GPUs ----

// "gpu INDEX MINOR" or "file NAME PATH".
static int take_line(struct gpus *gpus, char *line, const bool *is_chosen, struct error *err)
{
    unsigned index, minor;
    char name[256], path[1024];
    if (sscanf(line, "file %255s %1023s", name, path) == 2) {
        if (gpus->file_count < FILES_MAX) {
            gpus->files[gpus->file_count++] = (struct driver_file){
                .name = arena_strdup(gpus->arena, name), .path = arena_strdup(gpus->arena, path)};
        }
        return 0;
    }
    if (sscanf(line, "gpu %u %u", &index, &minor) != 2 || index >= GPUS_MAX ||
        (is_chosen != NULL && !is_chosen[index]) || gpus->count == GPUS_MAX)
        return 0;
    const char *device = arena_printf(gpus->arena, "/dev/nvidia%u", minor);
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

static int take_report(struct gpus *gpus, char *report, const bool *is_chosen, struct error *err)
{
    static const char *const others[] = {"/dev/nvidiactl", UVM_DEVICE, "/dev/nvidia-uvm-tools"};
    char *save = NULL;
    int code = 0;
    for (char *line = strtok_r(report, "\n", &save); line != NULL && code == 0;
         line = strtok_r(NULL, "\n", &save)) {
        code = take_line(gpus, line, is_chosen, err);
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
    return take_report(c->gpus, result.output, is_chosen, err);
}

// --nvidia_gpu_devices: "0,2".
static int read_choice(const char *text, bool is_chosen[GPUS_MAX], size_t *ret_count,
                       struct error *err)
{
    *ret_count = 0;
    for (const char *at = text; *at != '\0';) {
        char *end;
        unsigned long index = strtoul(at, &end, 10);
        if (end == at || index >= GPUS_MAX || is_chosen[index] || (*end != ',' && *end != '\0')) {
            return error_set(err, -EINVAL,
                             "Flag 'nvidia_gpu_devices' must be a list of different numbers like "
                             "0,1, not '%s'",
                             text);
        }
        is_chosen[index] = true;
        ++*ret_count;
        at = *end == ',' ? end + 1 : end;
    }
    return 0;
}

static int start(struct containerizer *c, struct error *err)
{
    const char *text = c->options.nvidia_gpu_devices;
    struct arena *arena = arena_new(0, 0);
    struct gpus *gpus = c->gpus = arena_zalloc(arena, sizeof(*gpus));
    gpus->arena = arena;
    gpus->files = arena_calloc(arena, FILES_MAX, sizeof(gpus->files[0]));
    gpus->folder = arena_printf(arena, "%s/gpus", c->options.runtime_dir);
    bool is_chosen[GPUS_MAX] = {false};
    size_t chosen = 0;
    int code = text != NULL ? read_choice(text, is_chosen, &chosen, err) : 0;
    if (code == 0)
        code = path_make_directories(gpus->folder, 0755, err);
    if (code == 0)
        code = find_gpus(c, text != NULL ? is_chosen : NULL, err);
    if (code == 0 && text != NULL && gpus->count != chosen) {
        code =
            error_set(err, -EINVAL,
                      "Flag 'nvidia_gpu_devices' names GPUs that this machine has not: '%s'", text);
    }
    return code;
}

static void stop(struct containerizer *c)
{
    if (c->gpus != NULL)
        arena_free(c->gpus->arena);
    c->gpus = NULL;
}

size_t containerizer_gpu_count(const struct containerizer *c)
{
    return c->gpus != NULL ? c->gpus->count : 0;
}

// ---- assigning GPUs ----

size_t gpus_devices(const struct container *container, struct device ret_devices[GPU_DEVICES_MAX])
{
    const struct gpus *gpus = container->owner->gpus;
    container = container_root(container);
    size_t count = 0;
    for (size_t i = 0; gpus != NULL && i < gpus->count; i++)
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
    for (size_t i = 0; gpus != NULL && i < gpus->count; i++)
        if ((container->gpus >> i & 1) == 0)
            ret_devices[count++] = gpus->all[i];
    return count;
}

static char *file_of(const struct container *container)
{
    return mem_printf("%s/%s", container->owner->gpus->folder, container->id);
}

static int write_down(const struct container *container, struct error *err)
{
    const struct gpus *gpus = container->owner->gpus;
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < gpus->count; i++)
        if ((container->gpus >> i & 1) != 0)
            buf_printf(&text, "%lld\n", (long long)gpus->all[i].minor);
    AUTO_FREE char *path = file_of(container);
    return file_replace(path, text.size > 0 ? text.data : "", text.size, 0600, err);
}

static int update(struct container *container, struct error *err)
{
    struct gpus *gpus = container->owner->gpus;
    int64_t wanted = container->spec->limits.gpus;
    int64_t count = __builtin_popcountll(container->gpus);
    uint64_t before = container->gpus;
    if (container->parent != NULL || wanted == count)
        return 0;
    for (size_t i = 0; i < gpus->count && count != wanted; i++) {
        uint64_t bit = UINT64_C(1) << i;
        if (count < wanted && (gpus->taken & bit) == 0) {
            container->gpus |= bit;
            count++;
        } else if (count > wanted && (container->gpus & bit) != 0) {
            container->gpus &= ~bit;
            count--;
        }
    }
    if (count < wanted) {
        container->gpus = before;
        return error_set(err, -ENOSPC, "Requested %lld gpus but only %lld available",
                         (long long)wanted, (long long)count);
    }
    gpus->taken = (gpus->taken & ~before) | container->gpus;
    int code = write_down(container, err);
    return code < 0 || container->state != CONTAINER_RUNNING
               ? code
               : container_change_devices(container, err);
}

static int recover(struct container *container, struct error *err)
{
    struct gpus *gpus = container->owner->gpus;
    AUTO_FREE char *path = file_of(container);
    AUTO_FREE char *text = NULL;
    size_t size;
    (void)err;
    if (container->parent != NULL || file_read(path, 4096, &text, &size, NULL) < 0)
        return 0;
    for (const char *at = text; *at != '\0';) {
        char *end;
        long long minor = strtoll(at, &end, 10);
        for (size_t i = 0; i < gpus->count && end != at; i++)
            if (gpus->all[i].minor == minor)
                container->gpus |= UINT64_C(1) << i;
        at = end + (*end != '\0');
    }
    gpus->taken |= container->gpus;
    return 0;
}

// Orphans keep their GPUs until they have ended.
static void sweep(struct containerizer *c)
{
    DIR *stream = opendir(c->gpus->folder);
    for (struct dirent *entry; stream != NULL && (entry = readdir(stream)) != NULL;) {
        if (entry->d_name[0] == '.')
            continue;
        struct container *container = map_get(&c->containers, entry->d_name);
        AUTO_FREE char *path = mem_printf("%s/%s", c->gpus->folder, entry->d_name);
        if (container == NULL)
            (void)unlink(path);
        else if (container->gpus == 0)
            (void)recover(container, NULL);
    }
    if (stream != NULL)
        closedir(stream);
}

static void forget(struct container *container)
{
    if (container->gpus == 0)
        return;
    container->owner->gpus->taken &= ~container->gpus;
    container->gpus = 0;
    if (container->state == CONTAINER_DESTROYING) {
        AUTO_FREE char *path = file_of(container);
        (void)unlink(path);
    }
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

static int enter(struct container *container, struct buf *order, struct error *err)
{
    const struct gpus *gpus = container->owner->gpus;
    struct device devices[GPU_DEVICES_MAX];
    size_t count = gpus_devices(container, devices);
    (void)err;
    if (container->image == NULL)
        return 0;
    for (size_t i = 0; i < count; i++)
        container_put_device(&devices[i], order);
    if (count == 0 || !needs_driver(container))
        return 0;
    add_directory(container, "PATH", DRIVER_DIRECTORY "/bin");
    add_directory(container, "LD_LIBRARY_PATH", DRIVER_DIRECTORY "/lib64");
    for (size_t i = 0; i < gpus->file_count; i++) {
        AUTO_FREE char *target = mem_printf(DRIVER_DIRECTORY "/%s", gpus->files[i].name);
        order_put_mount(order, "", gpus->files[i].path, container->spec->sandbox, target,
                        ORDER_MOUNT_READ_ONLY);
    }
    return 0;
}

const struct isolator isolator_gpu_nvidia = {
    .name = "gpu/nvidia",
    .needs = ISOLATOR_NEEDS_ROOT | ISOLATOR_NEEDS_CGROUPS | ISOLATOR_NEEDS_MOUNTS,
    .start = start,
    .stop = stop,
    .enter = enter,
    .update = update,
    .recover = recover,
    .sweep = sweep,
    .forget = forget,
};
