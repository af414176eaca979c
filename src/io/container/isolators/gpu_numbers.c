// SPDX-License-Identifier: Apache-2.0
//
// Decides which GPUs a container has, and tells its task by variables. A file per container records
// its GPUs, for a later agent. Without gpu/nvidia, the resource `gpus` says how many there are, and
// nothing keeps a task from using others.

#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/isolators/gpus.h"
#include "container/isolators/isolator.h"

#define PATIENCE_NS (30 * NS_PER_S) // for the GPUs of a task that has ended

// ---- the agent's ----

int gpus_begin(struct containerizer *c, struct error *err)
{
    struct arena *arena = arena_new(0, 0);
    c->gpus = arena_zalloc(arena, sizeof(*c->gpus));
    c->gpus->arena = arena;
    c->gpus->folder = arena_printf(arena, "%s/gpus", c->options.runtime_dir);
    return path_make_directories(c->gpus->folder, 0755, err);
}

static size_t count_devices(void)
{
    glob_t found;
    if (glob("/dev/nvidia[0-9]*", GLOB_NOSORT, NULL, &found) != 0)
        return 0;
    size_t count = found.gl_pathc;
    globfree(&found);
    return count;
}

// An operator may name more `gpus` than there are, so that tasks share them. The numbers would then
// be wrong, so the tasks get none.
int gpus_count_plainly(struct containerizer *c, int64_t count, struct error *err)
{
    if (c->gpus != NULL || count == 0 || count > GPUS_MAX)
        return 0;
    size_t devices = count_devices();
    if (devices > 0 && (size_t)count > devices)
        return 0;
    int code = gpus_begin(c, err);
    for (unsigned i = 0; i < count; i++) {
        c->gpus->numbers[i] = i;
        c->gpus->all[i].minor = i;
    }
    c->gpus->count = (size_t)count;
    return code;
}

static void stop(struct containerizer *c)
{
    if (c->gpus != NULL)
        arena_free(c->gpus->arena);
    c->gpus = NULL;
}

// ---- assigning them ----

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

// Without gpu/nvidia the numbers are only a hint, so a container goes on with fewer.
static int update(struct container *container, struct error *err)
{
    struct gpus *gpus = container->owner->gpus;
    int64_t wanted = container->spec->limits.gpus;
    int64_t count = __builtin_popcountll(container->gpus);
    uint64_t before = container->gpus;
    if (gpus == NULL || container->parent != NULL || wanted == count)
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
    if (count < wanted && gpus->has_devices) {
        container->gpus = before;
        return error_set(err, -ENOSPC, "Requested %lld gpus but only %lld available",
                         (long long)wanted, (long long)count);
    }
    gpus->taken = (gpus->taken & ~before) | container->gpus;
    int code = write_down(container, err);
    if (code < 0 || !gpus->has_devices || container->state != CONTAINER_RUNNING)
        return code;
    return container_change_devices(container, err);
}

// The master hears of a task's end before its container is gone, and may give its GPUs away.
static int arrange(struct container *container, struct error *err)
{
    const struct gpus *gpus = container->owner->gpus;
    int64_t wanted = container->spec->limits.gpus;
    if (gpus == NULL || container->parent != NULL || wanted > (int64_t)gpus->count)
        return 0;
    int64_t others = __builtin_popcountll(gpus->taken & ~container->gpus);
    if (others + wanted > (int64_t)gpus->count && isolation_retry(container, PATIENCE_NS) > 0)
        return 1;
    return update(container, err);
}

static int recover(struct container *container, struct error *err)
{
    struct gpus *gpus = container->owner->gpus;
    (void)err;
    if (gpus == NULL || container->parent != NULL)
        return 0;
    AUTO_FREE char *path = file_of(container);
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read(path, 4096, &text, &size, NULL) < 0)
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
    DIR *stream = c->gpus != NULL ? opendir(c->gpus->folder) : NULL;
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

// ---- telling the task ----

static bool is_allowed(const struct containerizer *c, const struct device *gpu)
{
    for (size_t i = 0; c->devices != NULL && i < c->devices->count; i++) {
        const struct device *one = &c->devices->all[i];
        if (one->major == gpu->major && (one->minor == gpu->minor || one->minor == DEVICE_ANY))
            return true;
    }
    return false;
}

// CUDA counts only the GPUs that it can open. With `as_seen`, so does the list.
static void put_numbers(const struct container *container, bool as_seen, struct buf *out)
{
    const struct gpus *gpus = container->owner->gpus;
    const struct container *root = container_root(container);
    unsigned seen = 0;
    for (size_t i = 0; i < gpus->count; i++) {
        bool is_own = (root->gpus >> i & 1) != 0;
        if (is_own)
            buf_printf(out, "%s%u", out->size > 0 ? "," : "", as_seen ? seen : gpus->numbers[i]);
        if (is_own || is_allowed(container->owner, &gpus->all[i]))
            seen++;
    }
}

static void set_default(struct container *container, const char *name, const char *value)
{
    if (variables_get(container->spec->environment, name) == NULL)
        container_set_variable(container, "%s=%s", name, value);
}

// A framework's own executor gets no variables, because its GPUs change with its tasks.
static int enter(struct container *container, struct buf *order, struct error *err)
{
    const struct container_spec *spec = container->spec;
    const struct container *root = container_root(container);
    AUTO_BUF struct buf numbers = BUF_INIT, visible = BUF_INIT;
    (void)order;
    (void)err;
    if (root->gpus == 0)
        return 0;
    if (container == root && !spec->is_command_task && !spec->is_standalone)
        return 0;
    bool has_devices = container->owner->gpus->has_devices;
    bool is_confined = container->image != NULL || container_limits_devices(root);
    put_numbers(container, false, &numbers);
    put_numbers(container, has_devices && is_confined, &visible);
    container_set_variable(container, "MESOS_GPUS=%s", numbers.data);
    if (variables_get(spec->environment, "CUDA_VISIBLE_DEVICES") != NULL)
        return 0; // the task or the operator chooses
    container_set_variable(container, "CUDA_VISIBLE_DEVICES=%s", visible.data);
    set_default(container, "CUDA_DEVICE_ORDER", "PCI_BUS_ID"); // the order of nvidia-smi
    if (!has_devices) {                                        // they may be AMD's or Intel's
        set_default(container, "GPU_DEVICE_ORDINAL", visible.data);
        set_default(container, "ZE_AFFINITY_MASK", visible.data);
    }
    return 0;
}

const struct isolator isolator_gpu_numbers = {
    .name = "gpu/numbers",
    .is_given = true,
    .stop = stop,
    .arrange = arrange,
    .enter = enter,
    .update = update,
    .recover = recover,
    .sweep = sweep,
    .forget = forget,
};
