// SPDX-License-Identifier: Apache-2.0
//
// An isolator is a file here and a row in the table below. It reads what it gives a container from
// the container's description (container->spec).

#pragma once

#include "container/container.h"

// All isolators, in the order in which their steps run, each with its line for --help. The name by
// which --isolation selects one is in its struct.
#define ISOLATORS(ROW)                                                                             \
    ROW(namespaces_pid, "A container sees only its own processes")                                 \
    ROW(namespaces_ipc, "A container has shared memory of its own")                                \
    ROW(cgroups_cpu, "Shares cpus by weight, and enforces cpu limits")                             \
    ROW(cgroups_mem, "Limits memory")                                                              \
    ROW(cgroups_pids, "Makes a pids cgroup, for limits that you set")                              \
    ROW(cgroups_cpuset, "Makes a cpuset cgroup, for limits that you set")                          \
    ROW(cgroups_blkio, "Measures disk reads and writes")                                           \
    ROW(cgroups_hugetlb, "Makes a hugetlb cgroup, for limits that you set")                        \
    ROW(cgroups_net_cls, "Marks outgoing packets with a class (cgroups v1)")                       \
    ROW(cgroups_net_prio, "Makes a net_prio cgroup, for priorities you set (cgroups v1)")          \
    ROW(cgroups_perf_event, "Counts the events of --perf_events")                                  \
    ROW(cgroups_devices, "Allows only the usual devices and --allowed_devices")                    \
    ROW(posix_cpu, "Measures cpu use, and limits nothing")                                         \
    ROW(posix_mem, "Measures memory use, and limits nothing")                                      \
    ROW(network_cni, "Joins containers to CNI networks (always on)")                               \
    ROW(network_ports, "Finds containers that listen on ports they do not hold")                   \
    ROW(linux_capabilities, "Sets the Linux capabilities of a container (always on)")              \
    ROW(linux_seccomp, "Allows only the system calls of a seccomp profile")                        \
    ROW(linux_devices, "Shows --allowed_devices in containers with an image")                      \
    ROW(linux_nnp, "No program can gain privileges, not even sudo")                                \
    ROW(docker_runtime, "Applies an image's entry point and environment (always on)")              \
    ROW(docker_volume, "Mounts volumes of Docker's volume drivers")                                \
    ROW(filesystem_linux, "Mounts host volumes, in a mount namespace")                             \
    ROW(gpu_nvidia, "Gives containers whole NVIDIA GPUs, by the resource 'gpus'")                  \
    ROW(filesystem_posix, "Links persistent volumes into the sandbox (always on)")                 \
    ROW(environment_secret, "Passes secrets as environment variables (always on)")                 \
    ROW(volume_image, "Mounts another image as a volume (always on)")                              \
    ROW(volume_secret, "Passes secrets as files")                                                  \
    ROW(posix_rlimits, "Sets the rlimits that a container asks for (always on)")                   \
    ROW(disk_du, "Measures disk use with du, and can enforce a quota")                             \
    ROW(disk_xfs, "Measures and limits disk use with XFS project quotas")

enum {
    ISOLATOR_NEEDS_ROOT = 1,
    ISOLATOR_NEEDS_CGROUPS = 2, // --launcher=linux
    ISOLATOR_NEEDS_MOUNTS = 4,  // the isolator filesystem/linux
};

// What it does in a container's life, each step as far as it needs it. None may wait. 0 is done, a
// negative value comes with a text, 1 is "once more" where that is said.
struct isolator {
    const char *name;     // in --isolation
    bool is_given;        // works also where --isolation does not name it
    unsigned needs;       // of an agent whose --isolation names it: ISOLATOR_NEEDS_...
    uint32_t controllers; // of cgroups that it needs, as bits (CGROUP_BIT)
    bool is_basic;        // with cgroups/all these have to be there, others may
    // The agent starts: refuses flags that make no sense, and what this machine lacks.
    int (*start)(struct containerizer *c, struct error *err);
    void (*stop)(struct containerizer *c); // also when `start` failed, or was not called
    // The container was asked for. Refuses what it cannot have.
    int (*check)(struct container *container, struct error *err);
    // Has done for it what takes a while, before there is a sandbox. 1: it goes into the queue
    // again (container_enqueue) when that is done, or fails.
    int (*arrange)(struct container *container, struct error *err);
    // Its sandbox is made, but still the agent's; its user is known.
    int (*prepare)(struct container *container, int sandbox_fd, struct error *err);
    // It is about to start, its cgroup is there: orders what its process does before the command.
    int (*enter)(struct container *container, struct buf *order, struct error *err);
    // Its limits (container->spec->limits) are new: before `enter`, and whenever they change.
    int (*update)(struct container *container, struct error *err);
    // Adds what it uses; what is made for that lies in the arena.
    int (*usage)(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *err);
    // Adds what others may know of it.
    void (*status)(struct container *container, struct arena *arena,
                   Mesos__V1__ContainerStatus *status);
    // An earlier agent started it. `update` follows if it still runs.
    int (*recover)(struct container *container, struct error *err);
    // All that earlier agents left is known: what else there is of their containers goes.
    void (*sweep)(struct containerizer *c);
    // It ends: called again until nothing is left of it, each time before its processes and its
    // cgroup are taken down. 1: once more.
    int (*clean)(struct container *container, struct error *err);
    // Nothing of it runs any more: undoes what was arranged. Called again until that is done, 1:
    // once more; also in turns that are not the loop's, when the agent ends.
    int (*release)(struct container *container, struct error *err);
    // The agent forgets it, whether it has ended or goes on without this agent.
    void (*forget)(struct container *container);
};

#define ISOLATOR_DECLARE(name, help) extern const struct isolator isolator_##name;
ISOLATORS(ISOLATOR_DECLARE)

// A step of all isolators that the container has, until one fails: ISOLATE(container, check, err).
#define ISOLATE(container, step, ...)                                                              \
    ({                                                                                             \
        int code_ = 0;                                                                             \
        const struct isolator *const *at_ = (container)->isolators;                                \
        for (; code_ == 0 && *at_ != NULL; at_++)                                                  \
            if ((*at_)->step != NULL)                                                              \
                code_ = (*at_)->step((container), __VA_ARGS__);                                    \
        code_;                                                                                     \
    })

// The same for a step that cannot fail.
#define ISOLATE_ALL(container, step, ...)                                                          \
    do {                                                                                           \
        const struct isolator *const *at_ = (container)->isolators;                                \
        for (; *at_ != NULL; at_++)                                                                \
            if ((*at_)->step != NULL)                                                              \
                (*at_)->step((container), ##__VA_ARGS__);                                          \
    } while (0)
