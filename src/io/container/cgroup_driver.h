// SPDX-License-Identifier: Apache-2.0
//
// Private to cgroup*.c and the isolators that use cgroups: the structs that both versions share,
// and the table of functions in which they differ.

#pragma once

#include <signal.h>

#include "container/cgroup.h"
#include "container/containerizer.h"

enum {
    CGROUP_FREEZER,
    CGROUP_CPU,
    CGROUP_CPUACCT,
    CGROUP_MEMORY,
    CGROUP_PIDS,
    CGROUP_CPUSET,
    CGROUP_BLKIO, // version 2: io
    CGROUP_HUGETLB,
    CGROUP_DEVICES,    // version 2: a BPF program (isolators/cgroups_devices.c)
    CGROUP_PERF_EVENT, // version 2: always there
    CGROUP_NET_CLS,    // version 1 only; so is the next
    CGROUP_NET_PRIO,
    CGROUP_CONTROLLER_COUNT,
};
#define CGROUP_BIT(name) (UINT32_C(1) << CGROUP_##name)
extern const char *const cgroup_controller_names[CGROUP_CONTROLLER_COUNT];

// The directory that holds the containers' cgroups. Version 1 has one per hierarchy, version 2 a
// single one.
struct cgroup_base {
    char *path; // <mount>/<root>
    int fd;     // of that directory
};

struct cgroup_driver {
    const struct cgroup_ops *ops;
    const struct containerizer_options *options;
    uint32_t wanted;        // CGROUP_BIT of the controllers that are used
    char delegated[128];    // version 2: for cgroup.subtree_control, "+cpu +memory"
    char *sandbox_variable; // "MESOS_SANDBOX=<work_dir>/"
    struct cgroup_base bases[CGROUP_CONTROLLER_COUNT];
    size_t base_count;
    int base_of[CGROUP_CONTROLLER_COUNT]; // index into bases, -1: not used
    bool is_alone;
    bool was_alone;     // no other agent used the root when this one started
    bool owns_root;     // an agent made the root
    bool spawns_inside; // version 2: a child can be spawned directly into its cgroup
};

struct cgroup {
    struct cgroup_driver *driver;
    char *id;         // its directory in the bases: "ID", or "ID/mesos/CHILD" for a nested one
    char *limits_id;  // the directory whose limits apply: its own, or a parent's
    bool owns_limits; // `id` and `limits_id` are the same
    int oom_fd;
    bool is_adopted;     // an earlier agent made it
    bool hard_limit_set; // an agent has set the hard memory limit
    bool has_quota;      // an agent has set a hard CPU limit
    bool oomed;
    uint64_t hard_limit_bytes; // UINT64_MAX: none
    uint64_t low_bytes;        // version 2: its share of the root's memory.low
    unsigned frozen_tries;     // version 1: checks for FROZEN so far; 0: not freezing
};

struct cgroup_ops {
    int version;
    // The subdirectory that holds the processes: "" or "leaf".
    const char *leaf;
    // The file that a single-threaded process writes "0" to in order to enter.
    const char *enter_file;
    int (*create)(struct cgroup *cgroup, struct error *err); // more set-up; or NULL
    // Sets the CPU weight from the requested cpus (thousandths). `is_low` gives about a hundredth
    // of it, as in Mesos.
    int (*set_weight)(struct cgroup *cgroup, int64_t cpus, bool is_low, struct error *err);
    // The quota is per period of 100 ms, the kernel's default. Negative: no limit.
    int (*set_quota)(struct cgroup *cgroup, int64_t quota_us, struct error *err);
    int (*set_memory)(struct cgroup *cgroup, uint64_t soft_bytes, uint64_t hard_bytes,
                      struct error *err);
    // Returns the hard memory limit: 0 if it cannot be read, UINT64_MAX if there is none.
    uint64_t (*get_memory)(const struct cgroup *cgroup);
    bool (*has_quota)(const struct cgroup *cgroup);
    // For cgroup_show_limits; or NULL.
    int (*show_limits)(const struct cgroup *cgroup, const struct cgroup *holder, struct error *err);
    // Opens `oom_fd`, which raises `oom_events` in epoll when memory runs out. May also limit swap.
    int (*watch_memory)(struct cgroup *cgroup, struct error *err);
    uint32_t oom_events;
    bool (*has_oomed)(struct cgroup *cgroup);
    uint64_t (*memory_peak)(const struct cgroup *cgroup);
    int (*take_down)(struct cgroup *cgroup, struct error *err);
    void (*cpu_usage)(const struct cgroup *cgroup, Mesos__V1__ResourceStatistics *statistics);
    void (*memory_usage)(const struct cgroup *cgroup, Mesos__V1__ResourceStatistics *statistics);
};

extern const struct cgroup_ops cgroup_v1_ops;
extern const struct cgroup_ops cgroup_v2_ops;

enum { CGROUP_STAT_SIZE = 16 * 1024, CGROUP_NAME_SIZE = 512 };

// A driver for cgroups that exist already. Unlike cgroup_driver_new, it does not lock the root.
int cgroup_driver_open(const struct containerizer_options *options, uint32_t wanted,
                       struct cgroup_driver **ret_driver, struct error *err);
static inline bool cgroup_driver_has(const struct cgroup_driver *driver, int controller)
{
    return driver->base_of[controller] >= 0;
}
// Makes the base again if it is gone: systemd removes empty cgroups of version 1.
void cgroup_renew_base(const struct cgroup_base *base);
// Whether the cgroup has its own directory in that base. One that shares its parent's limits has
// one only in the freezer's base.
bool cgroup_has_directory(const struct cgroup *cgroup, size_t base);
// Returns a descriptor of a control file, or a negative errno.
int cgroup_open_file(const struct cgroup *cgroup, int controller, const char *name, int flags);
// Write or read the control file "<id>/<name>". Reading NUL-terminates `text` and returns its size,
// or a negative errno.
int cgroup_write_file(const struct cgroup *cgroup, int controller, const char *name,
                      const char *text, struct error *err);
ssize_t cgroup_read_file(const struct cgroup *cgroup, int controller, const char *name, char *text,
                         size_t size);
int cgroup_write_number(const struct cgroup *cgroup, int controller, const char *name,
                        int64_t number, struct error *err);
// Reads a file that holds one number; "max" is UINT64_MAX. Returns `fallback` on failure.
uint64_t cgroup_read_number(const struct cgroup *cgroup, int controller, const char *name,
                            uint64_t fallback);
// Finds `key` in lines of "key number". Returns false if it is missing.
bool cgroup_stat_find(const char *text, const char *key, uint64_t *ret_number);
// Sets a member of the statistics to that number divided by `divisor`, if the key is there.
#define CGROUP_TAKE_STAT(text, key, statistics, member, divisor)                                   \
    do {                                                                                           \
        uint64_t number_;                                                                          \
        if (cgroup_stat_find((text), (key), &number_)) {                                           \
            (statistics)->has_##member = true;                                                     \
            (statistics)->member = (__typeof__((statistics)->member))number_ / (divisor);          \
        }                                                                                          \
    } while (0)

// Returns the cgroup of a process, or NULL. `tree` is what follows the number in its line of
// /proc/PID/cgroup: "::" for version 2.
char *cgroup_of_process(pid_t pid, const char *tree);
#define CGROUP_AGENT_LEAF "mesos-agent"
// If this process is in the cgroup, moves all of its processes into the child CGROUP_AGENT_LEAF.
// Otherwise returns false.
bool cgroup_make_way(const char *directory);
// Calls `visit` for each process in the cgroup `path` and in those below it, and returns their
// number. Safe on any thread.
size_t cgroup_visit_tree(int base_fd, const char *path, void (*visit)(void *ctx, pid_t pid),
                         void *ctx);
// Sends a signal to each of those processes.
size_t cgroup_signal_tree(int base_fd, const char *path, int signal);
// Removes the cgroup and those below it. -EBUSY: processes are left. -EAGAIN: call it again.
int cgroup_remove_tree(int base_fd, const char *path);

// Marks a cgroup as made by an agent. `path` is absolute; `sandbox` is the container's, or "" for
// the root. Returns false if the kernel does not support the mark.
bool cgroup_mark(const char *path, const char *sandbox);
// The same for a container's cgroup, with the agent's own id.
void cgroup_mark_own(const struct cgroup_driver *driver, const char *path, const char *sandbox);
bool cgroup_is_marked(const char *path);
