// SPDX-License-Identifier: Apache-2.0
//
// Restricts containers to the basic devices, --allowed_devices and their GPUs. A container may
// create a node for any other device, but not open it.
//
// The isolator gpu/devices does the opposite: it allows all devices but the GPUs of others.
//
// Version 1 takes the list through files. Version 2 needs a BPF program, which is generated here
// from the same list.

#include <errno.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/cgroup_driver.h"
#include "container/features/features.h"
#include "container/isolators/gpus.h"
#include "container/isolators/isolator.h"

enum { ALL = DEVICE_MKNOD | DEVICE_READ | DEVICE_WRITE };

static const struct device basic[] = {
    {NULL, S_IFCHR, DEVICE_ANY, DEVICE_ANY, DEVICE_MKNOD},
    {NULL, S_IFBLK, DEVICE_ANY, DEVICE_ANY, DEVICE_MKNOD},
    {NULL, S_IFCHR, 1, 3, ALL},            // null
    {NULL, S_IFCHR, 1, 5, ALL},            // zero
    {NULL, S_IFCHR, 1, 7, ALL},            // full
    {NULL, S_IFCHR, 1, 8, ALL},            // random
    {NULL, S_IFCHR, 1, 9, ALL},            // urandom
    {NULL, S_IFCHR, 5, 0, ALL},            // tty
    {NULL, S_IFCHR, 5, 1, ALL},            // console
    {NULL, S_IFCHR, 4, 0, ALL},            // tty0
    {NULL, S_IFCHR, 4, 1, ALL},            // tty1
    {NULL, S_IFCHR, 136, DEVICE_ANY, ALL}, // pts/*
    {NULL, S_IFCHR, 5, 2, ALL},            // ptmx
    {NULL, S_IFCHR, 10, 200, ALL},         // net/tun
};

// ---- version 1 ----

static void put_number(struct buf *out, int64_t number)
{
    if (number == DEVICE_ANY)
        buf_puts(out, "*");
    else
        buf_printf(out, "%lld", (long long)number);
}

// `file`: devices.allow or devices.deny.
static int write_v1(const struct cgroup *cgroup, const char *file, const struct device *devices,
                    size_t count, struct error *err)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < count; i++) {
        const struct device *device = &devices[i];
        AUTO_BUF struct buf line = BUF_INIT;
        buf_puts(&line, S_ISBLK(device->mode) ? "b " : "c ");
        put_number(&line, device->major);
        buf_puts(&line, ":");
        put_number(&line, device->minor);
        buf_printf(&line, " %s%s%s", (device->access & DEVICE_READ) != 0 ? "r" : "",
                   (device->access & DEVICE_WRITE) != 0 ? "w" : "",
                   (device->access & DEVICE_MKNOD) != 0 ? "m" : "");
        code = cgroup_write_file(cgroup, CGROUP_DEVICES, file, line.data, err);
        if (code == -EPERM)
            code = 0; // the agent itself may not use it, so neither does the container
    }
    return code;
}

static int limit_v1(const struct container *container, struct error *err)
{
    const struct cgroup *cgroup = container->cgroup;
    const struct devices *allowed = container->owner->devices;
    int code = cgroup_write_file(cgroup, CGROUP_DEVICES, "devices.deny", "a", err);
    if (code == 0)
        code = write_v1(cgroup, "devices.allow", basic, ARRAY_COUNT(basic), err);
    return code < 0 ? code : write_v1(cgroup, "devices.allow", allowed->all, allowed->count, err);
}

// ---- version 2 ----

#define INSTRUCTION(...) ((struct bpf_insn){__VA_ARGS__})

enum { REQUEST_TYPE = BPF_REG_2, REQUEST_ACCESS, REQUEST_MAJOR, REQUEST_MINOR, SCRATCH };

// The most instructions per device, and for the program's start and end together.
enum { INSTRUCTIONS_PER_DEVICE = 8, INSTRUCTIONS_AROUND = 8, ATTACHED_MAX = 8 };

struct program {
    struct bpf_insn *all;
    size_t count;
};

static void add(struct program *program, struct bpf_insn instruction)
{
    program->all[program->count++] = instruction;
}

// Loads the request that register 1 points to: type and access in one word, then major and minor.
static void add_beginning(struct program *p)
{
    enum { LOAD = BPF_LDX | BPF_MEM | BPF_W };
    add(p, INSTRUCTION(.code = LOAD, .dst_reg = REQUEST_TYPE, .src_reg = BPF_REG_1, .off = 0));
    add(p, INSTRUCTION(.code = LOAD, .dst_reg = REQUEST_ACCESS, .src_reg = BPF_REG_1, .off = 0));
    add(p, INSTRUCTION(.code = BPF_ALU | BPF_AND | BPF_K, .dst_reg = REQUEST_TYPE, .imm = 0xffff));
    add(p, INSTRUCTION(.code = BPF_ALU | BPF_RSH | BPF_K, .dst_reg = REQUEST_ACCESS, .imm = 16));
    add(p, INSTRUCTION(.code = LOAD, .dst_reg = REQUEST_MAJOR, .src_reg = BPF_REG_1, .off = 4));
    add(p, INSTRUCTION(.code = LOAD, .dst_reg = REQUEST_MINOR, .src_reg = BPF_REG_1, .off = 8));
}

static void add_answer(struct program *p, int answer)
{
    add(p, INSTRUCTION(.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = answer));
    add(p, INSTRUCTION(.code = BPF_JMP | BPF_EXIT));
}

// Adds instructions that give `answer` to the request if it matches this device, and else fall
// through.
static void add_device(struct program *p, const struct device *device, int answer)
{
    size_t first = p->count;
    int type = S_ISBLK(device->mode) ? BPF_DEVCG_DEV_BLOCK : BPF_DEVCG_DEV_CHAR;
    add(p, INSTRUCTION(.code = BPF_JMP | BPF_JNE | BPF_K, .dst_reg = REQUEST_TYPE, .imm = type));
    add(p, INSTRUCTION(.code = BPF_ALU64 | BPF_MOV | BPF_X, .dst_reg = SCRATCH,
                       .src_reg = REQUEST_ACCESS));
    add(p, INSTRUCTION(.code = BPF_ALU64 | BPF_AND | BPF_K, .dst_reg = SCRATCH,
                       .imm = (int)(ALL & ~device->access)));
    add(p, INSTRUCTION(.code = BPF_JMP | BPF_JNE | BPF_K, .dst_reg = SCRATCH, .imm = 0));
    if (device->major != DEVICE_ANY)
        add(p, INSTRUCTION(.code = BPF_JMP | BPF_JNE | BPF_K, .dst_reg = REQUEST_MAJOR,
                           .imm = (int)device->major));
    if (device->minor != DEVICE_ANY)
        add(p, INSTRUCTION(.code = BPF_JMP | BPF_JNE | BPF_K, .dst_reg = REQUEST_MINOR,
                           .imm = (int)device->minor));
    add_answer(p, answer);
    for (size_t i = first; i < p->count; i++)
        if (p->all[i].code == (BPF_JMP | BPF_JNE | BPF_K))
            p->all[i].off = (short)(p->count - i - 1);
}

static int load(const struct program *program)
{
    union bpf_attr order = {
        .prog_type = BPF_PROG_TYPE_CGROUP_DEVICE,
        .insns = (uint64_t)(uintptr_t)program->all,
        .insn_cnt = (uint32_t)program->count,
        .license = (uint64_t)(uintptr_t)"Apache-2.0",
    };
    return (int)syscall(SYS_bpf, BPF_PROG_LOAD, &order, sizeof(order));
}

// Lists the programs already attached to the cgroup. Returns 0 if the query fails.
static size_t list_attached(int cgroup_fd, uint32_t ids[ATTACHED_MAX])
{
    union bpf_attr query = {.query = {.target_fd = (uint32_t)cgroup_fd,
                                      .attach_type = BPF_CGROUP_DEVICE,
                                      .prog_ids = (uint64_t)(uintptr_t)ids,
                                      .prog_cnt = ATTACHED_MAX}};
    return syscall(SYS_bpf, BPF_PROG_QUERY, &query, sizeof(query)) < 0 ? 0 : query.query.prog_cnt;
}

static void detach(int cgroup_fd, uint32_t id)
{
    union bpf_attr find = {.prog_id = id};
    AUTO_CLOSE int fd = (int)syscall(SYS_bpf, BPF_PROG_GET_FD_BY_ID, &find, sizeof(find));
    union bpf_attr detached = {
        .target_fd = (uint32_t)cgroup_fd,
        .attach_bpf_fd = (uint32_t)fd,
        .attach_type = BPF_CGROUP_DEVICE,
    };
    if (fd >= 0)
        (void)syscall(SYS_bpf, BPF_PROG_DETACH, &detached, sizeof(detached));
}

// Every attached program must allow a device, so the old ones are detached after the new one is in.
static int attach(const struct cgroup *cgroup, const struct program *program, struct error *err)
{
    AUTO_CLOSE int program_fd = load(program);
    if (program_fd < 0)
        return error_errno(err, -errno, "Failed to limit the devices of container %s", cgroup->id);
    AUTO_CLOSE int cgroup_fd =
        openat(cgroup->driver->bases[0].fd, cgroup->id, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    uint32_t former[ATTACHED_MAX] = {0};
    size_t count = cgroup_fd >= 0 ? list_attached(cgroup_fd, former) : 0;
    union bpf_attr attached = {
        .target_fd = (uint32_t)cgroup_fd,
        .attach_bpf_fd = (uint32_t)program_fd,
        .attach_type = BPF_CGROUP_DEVICE,
        .attach_flags = BPF_F_ALLOW_MULTI,
    };
    if (cgroup_fd < 0 || syscall(SYS_bpf, BPF_PROG_ATTACH, &attached, sizeof(attached)) < 0)
        return error_errno(err, -errno, "Failed to limit the devices of container %s", cgroup->id);
    for (size_t i = 0; i < count; i++)
        detach(cgroup_fd, former[i]);
    return 0;
}

static void add_devices(struct program *program, const struct device *devices, size_t count)
{
    for (size_t i = 0; i < count; i++)
        add_device(program, &devices[i], 1);
}

static int limit_v2(const struct container *container, const struct device *gpus, size_t gpu_count,
                    struct error *err)
{
    const struct devices *allowed = container->owner->devices;
    size_t room = INSTRUCTIONS_AROUND +
                  (ARRAY_COUNT(basic) + allowed->count + gpu_count) * INSTRUCTIONS_PER_DEVICE;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct program program = {.all = arena_calloc(arena, room, sizeof(struct bpf_insn))};
    add_beginning(&program);
    add_devices(&program, basic, ARRAY_COUNT(basic));
    add_devices(&program, allowed->all, allowed->count);
    add_devices(&program, gpus, gpu_count);
    add_answer(&program, 0);
    return attach(container->cgroup, &program, err);
}

// ---- only GPUs ----

enum { NVIDIA_MAJOR = 195 };

static bool limits_only_gpus(const struct containerizer *c)
{
    return containerizer_isolates(c, "gpu/devices") &&
           !containerizer_isolates(c, "cgroups/devices");
}

// It goes by device numbers, so it also denies the GPUs that this agent does not offer.
static int deny_other_gpus(const struct container *container, const struct device *own,
                           size_t own_count, struct error *err)
{
    const struct devices *allowed = container->owner->devices;
    struct device denied[GPUS_MAX];
    size_t count = 0;
    for (int64_t minor = 0; minor < GPUS_MAX; minor++) {
        bool is_open = false;
        for (size_t i = 0; i < own_count + allowed->count; i++) {
            const struct device *one = i < own_count ? &own[i] : &allowed->all[i - own_count];
            is_open |=
                one->major == NVIDIA_MAJOR && (one->minor == minor || one->minor == DEVICE_ANY);
        }
        if (!is_open)
            denied[count++] =
                (struct device){NULL, S_IFCHR, NVIDIA_MAJOR, minor, DEVICE_READ | DEVICE_WRITE};
    }
    if (container->cgroup->driver->ops->version == 1) {
        int code = write_v1(container->cgroup, "devices.allow", own, own_count, err);
        return code < 0 ? code : write_v1(container->cgroup, "devices.deny", denied, count, err);
    }
    struct bpf_insn instructions[INSTRUCTIONS_AROUND + GPUS_MAX * INSTRUCTIONS_PER_DEVICE];
    struct program program = {.all = instructions};
    add_beginning(&program);
    for (size_t i = 0; i < count; i++)
        add_device(&program, &denied[i], 0);
    add_answer(&program, 1);
    return attach(container->cgroup, &program, err);
}

// ---- the isolators ----

bool container_limits_devices(const struct container *container)
{
    const struct cgroup *cgroup = container_own_cgroup(container);
    return cgroup != NULL && cgroup_driver_has(cgroup->driver, CGROUP_DEVICES) &&
           container->owner->devices != NULL;
}

static int try_program(void)
{
    struct bpf_insn instructions[2];
    struct program program = {.all = instructions};
    add_answer(&program, 1);
    AUTO_CLOSE int fd = load(&program);
    return fd >= 0 ? 0 : -errno;
}

static int start(struct containerizer *c, struct error *err)
{
    int code = devices_start(c, err);
    if (code < 0 || c->driver == NULL || c->driver->ops->version != 2 ||
        !cgroup_driver_has(c->driver, CGROUP_DEVICES))
        return code;
    if ((code = try_program()) == 0)
        return 0;
    code = error_errno(err, code,
                       "The kernel takes no program that decides on devices, as the isolator "
                       "'cgroups/devices' needs it with cgroup version 2");
    if (!c->isolation.takes_all_cgroups)
        return code;
    c->driver->base_of[CGROUP_DEVICES] = -1; // cgroups/all goes on without it
    return 0;
}

int container_change_devices(struct container *container, struct error *err)
{
    struct device own[GPU_DEVICES_MAX], others[GPU_DEVICES_MAX];
    if (!container_limits_devices(container))
        return 0;
    size_t count = gpus_devices(container, own);
    if (limits_only_gpus(container->owner))
        return deny_other_gpus(container, own, count, err);
    if (container->cgroup->driver->ops->version == 2)
        return limit_v2(container, own, count, err);
    size_t other_count = gpus_of_others(container, others);
    int code = write_v1(container->cgroup, "devices.allow", own, count, err);
    return code < 0 ? code : write_v1(container->cgroup, "devices.deny", others, other_count, err);
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    (void)order;
    if (!container_limits_devices(container))
        return 0;
    int code = container->cgroup->driver->ops->version == 1 ? limit_v1(container, err) : 0;
    return code < 0 ? code : container_change_devices(container, err);
}

const struct isolator isolator_cgroups_devices = {
    .name = "cgroups/devices",
    .controllers = CGROUP_BIT(DEVICES),
    .start = start,
    .stop = devices_stop,
    .enter = enter,
};

static int start_for_gpus(struct containerizer *c, struct error *err)
{
    if (!limits_only_gpus(c))
        return 0;
    if (!containerizer_isolates(c, "gpu/nvidia"))
        return error_set(err, -EINVAL,
                         "The 'gpu/devices' isolator requires 'gpu/nvidia' in --isolation as well, "
                         "or the feature 'gpus' without gpus in --resources");
    return start(c, err);
}

static int enter_for_gpus(struct container *container, struct buf *order, struct error *err)
{
    (void)order;
    return limits_only_gpus(container->owner) ? container_change_devices(container, err) : 0;
}

const struct isolator isolator_gpu_devices = {
    .name = "gpu/devices",
    .controllers = CGROUP_BIT(DEVICES),
    .start = start_for_gpus,
    .stop = devices_stop,
    .enter = enter_for_gpus,
};

// ---- every node with GPUs ----

// Version 1 needs a further hierarchy, and so a new driver. A failure may leave no driver.
static int add_controller(struct containerizer *c, struct error *err)
{
    uint32_t wanted = c->driver->wanted | CGROUP_BIT(DEVICES);
    if (c->driver->ops->version == 2) {
        int code = try_program();
        if (code < 0)
            return error_errno(err, code, "The kernel takes no BPF program for devices");
        c->driver->wanted = wanted;
        c->driver->base_of[CGROUP_DEVICES] = 0;
        return 0;
    }
    cgroup_driver_free(TAKE_PTR(c->driver));
    int code = cgroup_driver_new(&c->options, wanted, false, &c->driver, err);
    if (c->driver == NULL || c->driver->ops->version == 1)
        return code;
    cgroup_driver_free(TAKE_PTR(c->driver));
    return error_set(err, -ENOTSUP, "Mount the cgroup controller 'devices'");
}

// Whether the node has real GPUs that the agent knows only as a number in --resources.
static bool has_counted_gpus(const struct containerizer *c)
{
    return c->gpus != NULL && !c->gpus->has_devices && c->gpus->count > 0 &&
           features_see_nvidia_gpu();
}

int gpus_isolate(struct containerizer *c, struct error *err)
{
    struct error why;
    if (has_counted_gpus(c))
        log_warning("Tasks can open each other's GPUs: add gpu/nvidia to --isolation");
    if (containerizer_gpu_count(c) == 0 ||
        (isolation_controllers(&c->isolation) & CGROUP_BIT(DEVICES)) != 0 ||
        c->isolation.takes_all_cgroups)
        return 0;
    CHECK(c->containers.count == 0);
    uint32_t former = c->driver->wanted;
    if (add_controller(c, &why) == 0 && (c->devices != NULL || devices_start(c, &why) == 0)) {
        isolation_add(&c->isolation, "gpu/devices", NULL);
        return 0;
    }
    log_warning("Tasks can open each other's GPUs: %s", why.text);
    return c->driver != NULL ? 0 : cgroup_driver_new(&c->options, former, false, &c->driver, err);
}

// With version 2, a container that an agent without the isolator has started has no program.
static bool has_device_rules(const struct cgroup *cgroup)
{
    if (cgroup == NULL || !cgroup_driver_has(cgroup->driver, CGROUP_DEVICES))
        return false;
    if (cgroup->driver->ops->version == 1)
        return true;
    uint32_t ids[ATTACHED_MAX];
    AUTO_CLOSE int fd =
        openat(cgroup->driver->bases[0].fd, cgroup->id, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 || list_attached(fd, ids) > 0; // without its directory, it has just ended
}

size_t gpus_count_unisolated(const struct containerizer *c)
{
    size_t count = 0;
    if (containerizer_gpu_count(c) == 0 && !has_counted_gpus(c))
        return 0;
    MAP_FOREACH (&c->containers, entry) {
        const struct container *one = entry->value;
        // An image has only the device files of its own GPUs.
        count += one->state == CONTAINER_RUNNING && one->parent == NULL && !one->has_root &&
                 !one->spec->is_docker && !has_device_rules(one->cgroup);
    }
    return count;
}
