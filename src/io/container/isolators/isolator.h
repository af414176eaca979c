// SPDX-License-Identifier: Apache-2.0
//
// An isolator is a file here and a row in the table below. It reads what it gives a container from
// the container's description (container->spec).

#pragma once

#include "container/container.h"

// In the order in which containers meet them. --isolation chooses by the names that their files
// tell.
#define ISOLATORS(ROW)                                                                             \
    ROW(namespaces_pid)                                                                            \
    ROW(namespaces_ipc)                                                                            \
    ROW(cgroups_cpu)                                                                               \
    ROW(cgroups_mem)                                                                               \
    ROW(cgroups_pids)                                                                              \
    ROW(cgroups_cpuset)                                                                            \
    ROW(cgroups_blkio)                                                                             \
    ROW(cgroups_hugetlb)                                                                           \
    ROW(cgroups_net_cls)                                                                           \
    ROW(cgroups_net_prio)                                                                          \
    ROW(cgroups_perf_event)                                                                        \
    ROW(cgroups_devices)                                                                           \
    ROW(posix_cpu)                                                                                 \
    ROW(posix_mem)                                                                                 \
    ROW(network_cni)                                                                               \
    ROW(network_ports)                                                                             \
    ROW(linux_capabilities)                                                                        \
    ROW(linux_seccomp)                                                                             \
    ROW(linux_devices)                                                                             \
    ROW(linux_nnp)                                                                                 \
    ROW(docker_runtime)                                                                            \
    ROW(docker_volume)                                                                             \
    ROW(filesystem_linux)                                                                          \
    ROW(gpu_nvidia)                                                                                \
    ROW(filesystem_posix)                                                                          \
    ROW(environment_secret)                                                                        \
    ROW(volume_image)                                                                              \
    ROW(volume_secret)                                                                             \
    ROW(posix_rlimits)                                                                             \
    ROW(disk_du)                                                                                   \
    ROW(disk_xfs)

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

#define ISOLATOR_DECLARE(name) extern const struct isolator isolator_##name;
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
