// SPDX-License-Identifier: Apache-2.0
//
// An isolator is a file here and a row in the table below. It reads what a container asks for from
// container->spec.

#pragma once

#include "container/container.h"

// All isolators, in the order in which their steps run, each with its line for --help. The name by
// which --isolation selects one is in its struct.
#define ISOLATORS(ROW)                                                                             \
    ROW(linux_affinity, "Gives a job CPUs of its own, unless --no-pin_cpus (always on)")           \
    ROW(namespaces_pid, "A container sees only its own processes")                                 \
    ROW(namespaces_ipc, "A container has shared memory of its own")                                \
    ROW(cgroups_cpu, "Shares cpus by weight, and enforces cpu limits")                             \
    ROW(cgroups_mem, "Limits memory")                                                              \
    ROW(cgroups_pids, "Limits processes and threads to --cgroups_pids_max")                        \
    ROW(cgroups_cpuset, "Makes a cpuset cgroup, for a job's CPUs or your own limits")              \
    ROW(cgroups_blkio, "Measures disk reads and writes")                                           \
    ROW(cgroups_hugetlb, "Makes a hugetlb cgroup, for limits that you set")                        \
    ROW(cgroups_net_cls, "Marks outgoing packets with a class (cgroups v1)")                       \
    ROW(cgroups_net_prio, "Makes a net_prio cgroup, for priorities you set (cgroups v1)")          \
    ROW(cgroups_perf_event, "Counts the events of --perf_events")                                  \
    ROW(cgroups_devices, "Allows only the usual devices and --allowed_devices")                    \
    ROW(gpu_devices, "Denies the NVIDIA GPUs of others, and no other device")                      \
    ROW(posix_cpu, "Measures cpu use, and limits nothing")                                         \
    ROW(posix_mem, "Measures memory use, and limits nothing")                                      \
    ROW(network_cni, "Joins containers to CNI networks (always on)")                               \
    ROW(network_ports, "Finds containers that listen on ports they do not hold")                   \
    ROW(linux_capabilities, "Sets the Linux capabilities of a container (always on)")              \
    ROW(linux_seccomp, "Allows only the system calls of a seccomp profile")                        \
    ROW(linux_devices, "Shows --allowed_devices in containers with an image")                      \
    ROW(linux_nnp, "No program can gain privileges, not even sudo")                                \
    ROW(oci_runtime, "Runs an image by Docker's rules, in a user namespace (always on)")           \
    ROW(docker_runtime, "Applies an image's entry point and environment (always on)")              \
    ROW(docker_volume, "Mounts volumes of Docker's volume drivers")                                \
    ROW(filesystem_linux, "Mounts host volumes, in a mount namespace")                             \
    ROW(job_shm, "Gives a job its own /dev/shm (always on)")                                       \
    ROW(gpu_nvidia, "Gives containers whole NVIDIA GPUs, by the resource 'gpus'")                  \
    ROW(gpu_numbers, "Tells a task its GPUs, unless --no-gpu_variables (always on)")               \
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

// The steps of an isolator; each may be NULL, and none may block. A step returns 0 when done, a
// negative value with an error text, or 1 where its comment says so.
struct isolator {
    const char *name;     // in --isolation
    bool is_given;        // always on, even if --isolation does not name it
    unsigned needs;       // ISOLATOR_NEEDS_...; checked if --isolation names it
    uint32_t controllers; // the cgroup controllers it needs, as CGROUP_BITs
    bool is_basic;        // cgroups/all requires its controllers; others are optional
    // Runs when the agent starts. Refuses invalid flags, and a machine that lacks something. The
    // error code tells which of the two it is (container/parts.h).
    int (*start)(struct containerizer *c, struct error *err);
    void (*stop)(struct containerizer *c); // also if `start` failed or did not run
    // Whether the container is refused while the isolator is broken. NULL: all but sessions are.
    bool (*is_needed)(const struct container *container);
    // Runs when a launch is requested. Refuses what the container cannot have.
    int (*check)(struct container *container, struct error *err);
    // Starts slow work, before the sandbox exists. After returning 1, the isolator must call
    // container_enqueue when that is done, or container_fail.
    int (*arrange)(struct container *container, struct error *err);
    // The sandbox exists but still belongs to the agent. The user is known.
    int (*prepare)(struct container *container, int sandbox_fd, struct error *err);
    // The cgroup exists. Adds to the order what the process must do before it runs the command.
    int (*enter)(struct container *container, struct buf *order, struct error *err);
    // Applies container->spec->limits: before `enter`, and whenever they change.
    int (*update)(struct container *container, struct error *err);
    // Adds the container's usage, allocating in the arena.
    int (*usage)(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *err);
    // Adds to the container's status.
    void (*status)(struct container *container, struct arena *arena,
                   Mesos__V1__ContainerStatus *status);
    // An earlier agent launched the container. `update` follows if it still runs.
    int (*recover)(struct container *container, struct error *err);
    // Runs after the recovery. Removes what is left of containers that are gone.
    void (*sweep)(struct containerizer *c);
    // Runs before each attempt to kill the container's processes and remove its cgroup. 1: not done
    // yet, call it again.
    int (*clean)(struct container *container, struct error *err);
    // Undoes `arrange` once no process is left. 1: not done yet, call it again. It is also called
    // without a running loop, when the agent exits.
    int (*release)(struct container *container, struct error *err);
    // The container is being freed; it has ended, or keeps running without this agent.
    void (*forget)(struct container *container);
};

// For `arrange`: has it called again in a moment, and returns 1. Returns 0 once the container has
// waited that long.
int isolation_retry(struct container *container, int64_t patience_ns);

// For containerizer_set_size. The amounts are the agent's: thousandths of cpus, and whole GPUs.
void affinity_begin(struct containerizer *c, int64_t cpus);
int gpus_count_plainly(struct containerizer *c, int64_t count, struct error *err);

#define ISOLATOR_DECLARE(name, help) extern const struct isolator isolator_##name;
ISOLATORS(ISOLATOR_DECLARE)

// Runs a step of the container's isolators until one returns nonzero: ISOLATE(container, check,
// err).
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
