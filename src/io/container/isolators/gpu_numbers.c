// SPDX-License-Identifier: Apache-2.0
//
// Decides which GPUs a container has, and tells its task by variables. A file per container records
// its GPUs, for a later agent. Without gpu/nvidia, the resource `gpus` says how many there are, and
// nothing keeps a task from using others.

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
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

int gpus_read_choice(const char *text, bool is_chosen[GPUS_MAX], size_t *ret_count,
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

// Returns 0 if that is not known. NVIDIA's device files may come only with the first use.
static size_t count_devices(void)
{
    static const char *const patterns[] = {"/dev/nvidia[0-9]*", "/proc/driver/nvidia/gpus/*",
                                           "/dev/dri/renderD*"};
    for (size_t i = 0; i < ARRAY_COUNT(patterns); i++) {
        glob_t found;
        if (glob(patterns[i], GLOB_NOSORT, NULL, &found) != 0)
            continue;
        size_t count = found.gl_pathc;
        globfree(&found);
        return count;
    }
    return 0;
}

// Chooses the GPUs' numbers. It fails if an operator has named more `gpus` than there are, so that
// tasks share them, since the numbers would then be wrong.
static int choose_numbers(const char *choice, size_t count, unsigned numbers[GPUS_MAX],
                          struct error *err)
{
    bool is_chosen[GPUS_MAX] = {false};
    size_t found = 0, chosen, devices = count_devices();
    int code = choice != NULL ? gpus_read_choice(choice, is_chosen, &chosen, err) : 0;
    if (code < 0)
        return code;
    for (unsigned i = 0; i < GPUS_MAX && found < count; i++)
        if ((choice == NULL || is_chosen[i]) && (devices == 0 || i < devices))
            numbers[found++] = i;
    if (found < count)
        return error_set(err, -EINVAL, "The agent has %zu gpus, but numbers for only %zu", count,
                         found);
    if (choice == NULL && count < devices)
        log_warning("Tasks get the first %zu of this machine's %zu GPUs. If another agent uses "
                    "those, choose others with --nvidia_gpu_devices",
                    count, devices);
    return 0;
}

// Bad numbers do not stop the agent.
int gpus_count_plainly(struct containerizer *c, int64_t count, struct error *err)
{
    unsigned numbers[GPUS_MAX] = {0};
    struct error why;
    if (c->gpus != NULL || count <= 0 || !c->options.gpu_variables)
        return 0;
    if (choose_numbers(c->options.nvidia_gpu_devices, (size_t)count, numbers, &why) < 0) {
        log_warning("Tasks are not told which GPUs to use: %s", why.text);
        return 0;
    }
    int code = gpus_begin(c, err);
    for (int64_t i = 0; i < count; i++) {
        c->gpus->numbers[i] = numbers[i];
        c->gpus->all[i].minor = numbers[i];
    }
    c->gpus->count = (size_t)count;
    return code;
}

void gpus_end(struct containerizer *c)
{
    for (size_t i = 0; c->gpus != NULL && i < GPUS_MAX; i++)
        mem_free(c->gpus->shared_as[i]);
    if (c->gpus != NULL)
        arena_free(c->gpus->arena);
    c->gpus = NULL;
}

// ---- assigning them ----

static char *file_of(const struct container *container)
{
    return mem_printf("%s/%s", container->owner->gpus->folder, container->id);
}

// Records the GPUs' minor numbers. A shared GPU's name follows a NUL.
static int write_down(const struct container *container, struct error *err)
{
    const struct gpus *gpus = container->owner->gpus;
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < gpus->count; i++)
        if ((container->gpus >> i & 1) != 0)
            buf_printf(&text, "%lld\n", (long long)gpus->all[i].minor);
    if (container->spec->shared_gpu != NULL) {
        buf_putc(&text, '\0');
        buf_puts(&text, container->spec->shared_gpu);
    }
    AUTO_FREE char *path = file_of(container);
    return file_replace(path, text.size > 0 ? text.data : "", text.size, 0600, err);
}

static void note_sharing(const struct container *container, const char *name)
{
    if (name == NULL || container->gpus == 0)
        return;
    char **known = &container->owner->gpus->shared_as[__builtin_ctzll(container->gpus)];
    if (*known == NULL)
        *known = mem_strdup(name);
}

// Frees GPUs that the container has given up. A shared GPU is free after its last container.
static void release(const struct container *container, uint64_t given_up)
{
    struct gpus *gpus = container->owner->gpus;
    if (gpus == NULL || given_up == 0)
        return;
    char **name = &gpus->shared_as[__builtin_ctzll(given_up)];
    if (*name != NULL) {
        MAP_FOREACH (&container->owner->containers, entry)
            if (entry->value != container &&
                (((const struct container *)entry->value)->gpus & given_up) != 0)
                return;
        mem_free(*name);
        *name = NULL;
    }
    gpus->taken &= ~given_up;
}

static int fail_for_lack(int64_t wanted, int64_t available, struct error *err)
{
    return error_set(err, -ENOSPC, "Requested %lld gpus but only %lld available", (long long)wanted,
                     (long long)available);
}

// Returns the bit of the GPU that the container is to join, or 0.
static uint64_t find_shared(const struct container *container)
{
    const struct gpus *gpus = container->owner->gpus;
    for (size_t i = 0; container->spec->shared_gpu != NULL && i < gpus->count; i++)
        if (text_is_equal(gpus->shared_as[i], container->spec->shared_gpu))
            return UINT64_C(1) << i;
    return 0;
}

// Without gpu/nvidia the numbers are only a hint, so a container that runs goes on with fewer.
static int update(struct container *container, struct error *err)
{
    struct gpus *gpus = container->owner->gpus;
    int64_t wanted = container->spec->limits.gpus;
    int64_t count = __builtin_popcountll(container->gpus);
    uint64_t before = container->gpus;
    if (gpus == NULL || container->parent != NULL || wanted == count)
        return 0;
    if (count == 0 && (container->gpus = find_shared(container)) != 0)
        count = 1;
    for (size_t i = 0; i < gpus->count && count != wanted; i++) {
        uint64_t bit = UINT64_C(1) << i;
        if (count < wanted && ((gpus->taken | gpus->unusable) & bit) == 0) {
            container->gpus |= bit;
            count++;
        } else if (count > wanted && (container->gpus & bit) != 0) {
            container->gpus &= ~bit;
            count--;
        }
    }
    if (count < wanted && gpus->has_devices) {
        container->gpus = before;
        return fail_for_lack(wanted, count, err);
    }
    release(container, before & ~container->gpus);
    gpus->taken |= container->gpus;
    note_sharing(container, container->spec->shared_gpu);
    int code = write_down(container, err);
    if (code < 0 || !gpus->has_devices || container->state != CONTAINER_RUNNING)
        return code;
    return container_change_devices(container, err);
}

// Waits for free GPUs. The master may give a task's GPUs away before its container is gone.
static int arrange(struct container *container, struct error *err)
{
    const struct gpus *gpus = container->owner->gpus;
    int64_t wanted = container->spec->limits.gpus;
    if (gpus == NULL || container->parent != NULL || wanted > (int64_t)gpus->count)
        return 0;
    uint64_t closed = (gpus->taken | gpus->unusable) & ~container->gpus;
    int64_t available = (int64_t)gpus->count - __builtin_popcountll(closed);
    uint64_t shared = find_shared(container);
    if (shared != 0)
        available = (shared & gpus->unusable) == 0;
    if (wanted <= available)
        return update(container, err);
    return isolation_retry(container, PATIENCE_NS) > 0 ? 1 : fail_for_lack(wanted, available, err);
}

static int recover(struct container *container, struct error *)
{
    struct gpus *gpus = container->owner->gpus;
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
    note_sharing(container, strlen(text) < size ? text + strlen(text) + 1 : NULL);
    return 0;
}

// Deletes the records of containers that are gone. Orphans keep their GPUs until they have ended.
static void sweep(struct containerizer *c)
{
    AUTO_DIR DIR *stream = c->gpus != NULL ? opendir(c->gpus->folder) : NULL;
    DIRECTORY_FOREACH (stream, entry) {
        if (entry->d_name[0] == '.')
            continue;
        struct container *container = map_get(&c->containers, entry->d_name);
        AUTO_FREE char *path = mem_printf("%s/%s", c->gpus->folder, entry->d_name);
        if (container == NULL)
            (void)unlink(path);
        else if (container->gpus == 0)
            (void)recover(container, NULL);
    }
}

static void forget(struct container *container)
{
    if (container->gpus == 0)
        return;
    release(container, container->gpus);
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

// Lists the container's GPUs. With `as_seen`, it numbers only those that CUDA can open.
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
static int enter(struct container *container, struct buf *, struct error *)
{
    const struct container_spec *spec = container->spec;
    const struct container *root = container_root(container);
    AUTO_BUF struct buf numbers = BUF_INIT, visible = BUF_INIT;
    if (root->gpus == 0 || !container->owner->options.gpu_variables)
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
    .stop = gpus_end,
    .arrange = arrange,
    .enter = enter,
    .update = update,
    .recover = recover,
    .sweep = sweep,
    .forget = forget,
};
