// SPDX-License-Identifier: Apache-2.0
//
// Launches and isolates containers: launcher, cgroups v1 and v2, fetcher, the helper program
// mesos-containerizer. The agent's shell drives it; it knows containers, not tasks. All on the loop
// of `env`; callbacks never run inside the call that asked for them.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "env/env.h"
#include "model/container.h"
#include "proto/mesos.pb-c.h"

struct containerizer;

// The agent parses its flags straight into this struct (src/daemons/agentd/flags.c), so a member
// must have the type of its flag. Strings must live as long as the containerizer.
struct containerizer_options {
    const char *launcher;          // "linux" or "posix"; NULL: linux when root
    const char *isolation;         // "posix/cpu,posix/mem", "cgroups/cpu,cgroups/mem", ...
    const char *cgroups_hierarchy; // "/sys/fs/cgroup"
    const char *cgroups_root;      // "mesos"
    bool cgroups_enable_cfs;
    bool cgroups_limit_swap;
    bool revocable_cpu_low_priority; // by cgroups/cpu
    int64_t cgroups_destroy_timeout_ns;
    const char *launcher_dir; // where mesos-containerizer and mesos-fetcher are
    const char *work_dir;
    const char *runtime_dir; // no other agent may use it
    bool switch_user;
    const char *fetcher_cache_dir;
    uint64_t fetcher_cache_size;
    int64_t fetcher_stall_timeout_ns;
    const char *frameworks_home; // prefix for relative URIs, or NULL
    const char *secret_resolver; // a program's absolute path (secrets.h); NULL: none
    bool has_images;             // those below count with it only
    const char *docker_registry, *docker_store_dir;
    const char *docker_config; // JSON, or the path of a file with it; or NULL
    bool ignores_image_runtime;
    const char *image_backend;     // "overlay", "copy"; others and NULL: what works
    const char *sandbox_directory; // where it appears in an image
    bool lacks_mesos;              // only containers of type DOCKER are taken
    bool has_docker;               // those below count with it only
    const char *docker, *docker_socket;
    int64_t docker_remove_delay_ns, docker_stop_timeout_ns;
    bool docker_kill_orphans;
    // Folders of configurations and plugins; NULL: no container has networks of its own.
    const char *network_cni_config_dir, *network_cni_plugins_dir;
    int64_t network_cni_timeout_ns; // for one plugin
    bool network_cni_root_dir_persist;
    bool network_cni_metrics;
    const char *default_container_dns; // JSON, or NULL
    // With network/ports: only a range is looked at, the agent's own or this one; NULL: all.
    bool check_agent_port_range_only;
    const char *container_ports_isolated_range;
    bool enforce_container_ports; // else the log alone tells
    int64_t container_ports_watch_interval_ns;
    // disk/du
    int64_t container_disk_watch_interval_ns;
    bool enforce_container_disk_quota;
    // namespaces/ipc, namespaces/pid
    uint64_t default_container_shm_size; // 0: as the kernel has it
    bool disallow_sharing_agent_ipc_namespace, disallow_sharing_agent_pid_namespace;
    // cgroups/net_cls, cgroups/devices, linux/devices
    const char *cgroups_net_cls_primary_handle, *cgroups_net_cls_secondary_handles; // or NULL
    // cgroups/perf_event
    const char *perf_events; // "cycles,task-clock"; NULL: none
    int64_t perf_interval_ns, perf_duration_ns;
    const char *allowed_devices; // JSON, or NULL
    // linux/capabilities: JSON, or NULL. linux/seccomp: a directory, and a file in it, or NULL.
    const char *effective_capabilities, *bounding_capabilities;
    const char *seccomp_config_dir, *seccomp_profile_name;
    // disk/xfs
    const char *xfs_project_range; // "[5000-10000]"
    bool xfs_kill_containers;
    uint64_t xfs_quota_headroom;
    const char *nvidia_gpu_devices;           // gpu/nvidia: "0,1"; NULL: all
    const char *docker_volume_checkpoint_dir; // docker/volume; NULL: in runtime_dir
    bool docker_volume_chown;
    const char *volume_gid_range; // "[10000-20000]", or NULL (volume_gids.h)
    // Volumes of the host that lack their directory get one beneath these, with colons between
    // them; or NULL.
    const char *host_path_volume_force_creation;
    // Of outermost containers that come without one: JSON, or NULL.
    const char *default_container_info;
    // containerizer_recover will be called. Without: what an earlier agent left is destroyed.
    bool recovers;
};

struct containerizer_callbacks {
    // Fetching done, the process runs (pid), its isolation stands.
    void (*on_launched)(void *ctx, const char *container_id, pid_t pid);
    // The container is gone: every process of it is dead and its cgroups are removed. Called once
    // for each launch that was accepted, also when it failed on the way (then has_status is false
    // and `reason`/`message` say why).
    void (*on_terminated)(void *ctx, const char *container_id,
                          const struct container_termination *termination);
    void (*on_image_pulled)(void *ctx, int64_t took_ns); // may be NULL
    // After containerizer_update_volumes. May be NULL.
    void (*on_volumes_updated)(void *ctx, const char *container_id);
    // A question, unlike these: what an executor's container has, or the agent (NULL). NULL: it is
    // no executor's. May be left out.
    const struct resources *(*find_resources)(void *ctx, const char *container_id);
};

int containerizer_new(struct env *env, const struct containerizer_options *options,
                      const struct containerizer_callbacks *callbacks, void *ctx,
                      struct containerizer **ret_containerizer, struct error *err);
struct containerizer *containerizer_free(struct containerizer *c); // kills what still runs

// Takes over the containers that were launched to outlive their agent, once and before the first
// launch, and their descriptions, which need neither a command nor an environment. Each ends in
// on_launched (it runs) or on_terminated (it ended; with its status when that is known). All others
// that are found are destroyed. After a start of the machine (`is_rebooted`) none can be alive.
void containerizer_recover(struct containerizer *c, struct container_spec *const *specs,
                           size_t count, bool is_rebooted);
// What is kept of a container that ended: to be called when its end was written down.
void containerizer_forget(struct containerizer *c, const char *container_id);
// From now on containerizer_free leaves those alone that outlive the agent.
void containerizer_leave(struct containerizer *c);

// Takes the description. 0: accepted, on_terminated will be called some day. Negative, with a text:
// refused, since it asks for what there is not (-ENOTSUP), or makes no sense (-EINVAL), or is there
// already (-EEXIST).
//
// One whose id has a dot is nested: it ends with its parent, and outlives the agent exactly when
// the outermost one does. Its sandbox lies in the parent's ("containers/NAME"); MESOS_SANDBOX and
// PATH are added to its environment, as to that of one that stands alone. -ENOENT: there is no
// parent; -EBUSY: it is not running.
int containerizer_launch(struct containerizer *c, struct container_spec *spec, struct error *err);
// Lets a container go on that was launched with `is_held`. Harmless for others, and unknown ids.
void containerizer_begin(struct containerizer *c, const char *container_id);
// How a nested container ended, as long as its outermost one lives and it was not removed. 0: here
// it is (it points into the containerizer). 1: it is alive. -ENOENT: no such container.
int containerizer_nested_end(const struct containerizer *c, const char *container_id,
                             const struct container_termination **ret_termination);
// A signal to the first process of a container. -ENOENT: it does not run.
int containerizer_kill(struct containerizer *c, const char *container_id, int signal,
                       struct error *err);
// Forgets a nested container that ended, or one that stood alone. *ret_sandbox is the outermost
// one's, which the caller frees. -EBUSY: it has not ended yet. -ENOENT: the outermost container is
// not there.
int containerizer_remove(struct containerizer *c, const char *container_id, char **ret_sandbox,
                         struct error *err);
// The rest of that, on any thread: moves its own sandbox to `trash`. -ENOENT: there is none.
// -EXDEV: that path is on another file system.
int containerizer_move_sandbox(const char *sandbox, const char *container_id, const char *trash);
// ---- input and output of a session, or of what has a terminal ----
struct container_io;
enum container_output { CONTAINER_STDOUT, CONTAINER_STDERR };
// Somebody who listens; the caller's, detached before it goes. Output is read from the first one
// on. All run from the loop; a listener may be detached from within, but no other.
struct container_listener {
    struct list link;
    struct container_io *io; // NULL: not attached
    bool is_paused;
    void (*on_output)(struct container_listener *listener, enum container_output which,
                      const void *data, size_t size);
    // No more will come: the container is gone. It is detached.
    void (*on_end)(struct container_listener *listener);
    // What containerizer_write took has left. May be NULL.
    void (*on_drained)(struct container_listener *listener);
};
// -ENOENT: no such container. -ENOTSUP: it is no session, and has no terminal.
int containerizer_attach(struct containerizer *c, const char *container_id,
                         struct container_listener *listener, struct error *err);
void containerizer_detach(struct container_listener *listener);
// As long as one listener is paused, no output is read, so that the container has to wait.
void containerizer_pause_output(struct container_listener *listener, bool is_paused);
// 0: all of it is with the container. 1: it waits for the container to read; on_drained tells.
int containerizer_write(struct containerizer *c, const char *container_id, const void *data,
                        size_t size, struct error *err);
// After what waits. A terminal has no such end.
int containerizer_close_input(struct containerizer *c, const char *container_id, struct error *err);
int containerizer_resize(struct containerizer *c, const char *container_id, uint16_t rows,
                         uint16_t columns, struct error *err);

// The ids of all that run, parents first, in the arena.
size_t containerizer_list(const struct containerizer *c, struct arena *arena,
                          const char *const **ret_ids);
bool containerizer_owns_limits(const struct containerizer *c, const char *container_id);
bool containerizer_is_standalone(const struct containerizer *c, const char *container_id);
// Where one that stands alone has its sandbox; the caller frees it.
char *containerizer_standalone_sandbox(const struct containerizer *c, const char *container_id);
pid_t containerizer_pid(const struct containerizer *c, const char *container_id); // 0: none

// New limits (an executor got another task, or one ended).
int containerizer_update(struct containerizer *c, const char *container_id,
                         const struct container_limits *limits, struct error *err);
// Other volumes: those that are not in the list go out of its sandbox. 1: that takes a while, and
// is to be asked for again after on_volumes_updated.
int containerizer_update_volumes(struct containerizer *c, const char *container_id,
                                 const struct container_volume *volumes, size_t count,
                                 struct error *err);
// SIGKILLs every process of the container, then on_terminated. Harmless for unknown ids.
void containerizer_destroy(struct containerizer *c, const char *container_id);

// Fills a ResourceStatistics (in the arena) from the cgroups, or from /proc for posix isolation.
int containerizer_usage(struct containerizer *c, const char *container_id, struct arena *arena,
                        Mesos__V1__ResourceStatistics **ret_statistics, struct error *err);

// Adds to a status what isolators know of the container.
void containerizer_status(struct containerizer *c, const char *container_id, struct arena *arena,
                          Mesos__V1__ContainerStatus *status);

// ---- images; -ENOTSUP: this agent has none ----
// `text` is what was asked for; `err` is NULL, or says why it was not done.
typedef void images_answer_fn(void *ctx, const char *text, const struct error *err);
// Removes all but those that are named, or that a container has.
int containerizer_prune_images(struct containerizer *c, const char *const *kept, size_t count,
                               images_answer_fn *on_done, void *ctx);
// Those in the store, a line of JSON each.
int containerizer_list_images(struct containerizer *c, images_answer_fn *on_done, void *ctx);
int containerizer_pull_image(struct containerizer *c, const char *name, images_answer_fn *on_done,
                             void *ctx);
// Those that are being pulled.
struct json_writer;
void containerizer_put_pulls(const struct containerizer *c, struct json_writer *w);

// The networks that a container is in, with its addresses there; they point into the containerizer.
// None: the host's. False: there is no such container.
bool containerizer_find_networks(const struct containerizer *c, const char *container_id,
                                 Mesos__V1__NetworkInfo *const **ret_networks, size_t *ret_count);

// Whether --isolation names that isolator.
bool containerizer_isolates(const struct containerizer *c, const char *isolator);

size_t containerizer_gpu_count(const struct containerizer *c);
// What this machine has: cpus, mem (MB), disk (MB of work_dir), ports 31000-32000, gpus 0. Mesos'
// rules for what is left for the system (src/slave/containerizer/containerizer.cpp).
int containerizer_machine_resources(const char *work_dir, struct resources **ret_resources,
                                    struct error *err);

struct containerizer_metrics {
    uint64_t roots;       // containers that have one of their own
    uint64_t root_errors; // places of those that could not be removed
    uint64_t destroy_errors, fetches_succeeded, fetches_failed, cache_size_total, cache_size_used;
    uint64_t volume_gids_total, volume_gids_free;     // 0 without --volume_gid_range
    uint64_t disk_projects_total, disk_projects_free; // 0 without disk/xfs
};
void containerizer_get_metrics(const struct containerizer *c, struct containerizer_metrics *ret);
