// SPDX-License-Identifier: Apache-2.0
//
// Launches and isolates containers, with cgroups v1 and v2, the fetcher and the helper program
// mesos-containerizer. The agent drives it. It knows containers, not tasks. Everything runs on the
// loop of `env`; a callback never runs inside the call that asked for it.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "container/logger.h"
#include "env/env.h"
#include "model/container.h"
#include "proto/mesos.pb-c.h"

struct containerizer;
struct image_report;

// The agent parses its flags straight into this struct (src/daemons/agentd/flags.c), so a member
// must have the type of its flag. Strings must live as long as the containerizer.
struct containerizer_options {
    const char *launcher;          // "linux" or "posix"; NULL: linux when root
    const char *isolation;         // "posix/cpu,posix/mem", "cgroups/cpu,cgroups/mem", ...
    const char *cgroups_hierarchy; // "/sys/fs/cgroup"
    const char *cgroups_root;      // "mesos"
    const char *delegated_cgroup;  // no flag: containerizer_find_cgroup sets it without root
    bool cgroups_enable_cfs;
    bool cgroups_limit_swap;
    const char *container_limits; // "cpus,mem,pids" or some of them (default_limits.h); or NULL
    uint64_t cgroups_pids_max;    // by cgroups/pids; 0: none
    bool systemd_enable_support;  // scope.h
    const char *node_features;    // features/features.h; or NULL
    bool probe_network;           // probe/prober.h
    const char *bridge_subnet;    // of the feature 'bridge'
    const char *private_subnet;   // likewise, for the overlay
    const char *dns_domain;       // of the feature 'dns'
    int64_t dns_port;             // of the masters' mesos-marathon; 0: they answer no queries
    bool has_given_gpus;          // no flag: --resources names gpus
    bool is_member;               // no flag: the agent has --membership
    const char *systemd_runtime_directory;
    bool revocable_cpu_low_priority; // by cgroups/cpu
    int64_t cgroups_destroy_timeout_ns;
    const char *launcher_dir; // where mesos-containerizer and mesos-fetcher are
    const char *work_dir;
    const char *runtime_dir; // no other agent may use it
    // The agent's own id, which marks its things in shared places; NULL: it has none. `former_id`
    // is that of the last agent in this runtime_dir, if it was another: its leftovers are removed
    // too.
    const char *own_id, *former_id;
    bool switch_user;
    uid_t owner_of_keys;    // no flag: who owns the folder of --membership
    bool tells_users_apart; // no flag: not everybody may run programs as root here
    const char *fetcher_cache_dir;
    const char *fetcher_former_cache_dir; // emptied at the start; or NULL
    uint64_t fetcher_cache_size;
    int64_t fetcher_stall_timeout_ns;
    const char *frameworks_home; // prefix for relative URIs, or NULL
    const char *secret_resolver; // a program's absolute path (secrets.h); NULL: none
    bool has_images;             // the options below apply only with it
    const char *docker_registry, *docker_store_dir;
    const char *docker_config; // JSON, or the path of a file with it; or NULL
    bool ignores_image_runtime;
    int64_t image_pull_timeout_ns; // for type DOCKER too
    const char *image_backend;     // "overlay", "copy"; anything else: whichever works
    const char *sandbox_directory; // where the sandbox appears inside an image
    bool lacks_mesos;              // only containers of type DOCKER are accepted
    bool has_docker;               // the options below apply only with it
    const char *docker, *docker_socket;
    int64_t docker_remove_delay_ns, docker_stop_timeout_ns;
    bool docker_kill_orphans;
    // Directories of CNI configurations and plugins; NULL: containers cannot join networks.
    const char *network_cni_config_dir, *network_cni_plugins_dir;
    int64_t network_cni_timeout_ns; // per plugin call
    bool network_cni_root_dir_persist;
    bool network_cni_metrics;
    const char *default_container_dns; // JSON, or NULL
    // network/ports: check only the agent's ports, or only the given range; with neither, all.
    bool check_agent_port_range_only;
    const char *container_ports_isolated_range;
    bool enforce_container_ports; // else violations are only logged
    int64_t container_ports_watch_interval_ns;
    // disk/du
    int64_t container_disk_watch_interval_ns;
    bool enforce_container_disk_quota;
    // namespaces/ipc, namespaces/pid
    uint64_t default_container_shm_size; // 0: the kernel's default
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
    bool pin_cpus;                            // linux/affinity
    bool insists_on_pinning;                  // that flag was given, and is not just the default
    bool gpu_variables;                       // gpu/numbers
    const char *nvidia_gpu_devices;           // "0,1"; NULL: all
    const char *docker_volume_checkpoint_dir; // docker/volume; NULL: in runtime_dir
    bool docker_volume_chown;
    const char *volume_gid_range; // "[10000-20000]", or NULL (volume_gids.h)
    // Colon-separated directories. A missing host path below one of them is created. Or NULL.
    const char *host_path_volume_force_creation;
    // The ContainerInfo for outermost containers that have none: JSON, or NULL.
    const char *default_container_info;
    const char *container_logger; // LOGGER_MODULE; NULL: containers write their files themselves
    struct logger_options logger;
    // containerizer_recover will be called. If false, containers of earlier agents are destroyed.
    bool recovers;
    bool has_run_before; // the agent has checkpoints, so a broken part does not stop it (parts.h)
};

struct containerizer_callbacks {
    // The URIs are fetched, the isolation is set up, and the process runs.
    void (*on_launched)(void *ctx, const char *container_id, pid_t pid);
    // The container is gone: every process of it is dead and its cgroups are removed. Called once
    // for each launch that was accepted, also when it failed on the way (then has_status is false
    // and `reason`/`message` say why).
    void (*on_terminated)(void *ctx, const char *container_id,
                          const struct container_termination *termination);
    // The container starts or stops waiting for an image. May be NULL.
    void (*on_pulling)(void *ctx, const char *container_id, bool is_pulling);
    // There is news of the root image of a container with ContainerInfo.oci. May be NULL.
    void (*on_image_report)(void *ctx, const char *container_id, const struct image_report *report);
    void (*on_image_pulled)(void *ctx, int64_t took_ns); // may be NULL
    // After containerizer_update_volumes. May be NULL.
    void (*on_volumes_updated)(void *ctx, const char *container_id);
    // Returns the resources of an executor's container, or of the agent for a NULL id. Returns NULL
    // if the container is no executor's. May be NULL.
    const struct resources *(*find_resources)(void *ctx, const char *container_id);
    // Whether the agent has a persistent volume at that path, or the content of one. May be NULL.
    bool (*has_volume)(void *ctx, const char *path);
    // The sandbox exists, and is its user's. After true, the launch waits for
    // containerizer_sandbox_filled. `err_fd` is its stderr during the call. May be NULL.
    bool (*fill_sandbox)(void *ctx, const char *container_id, int err_fd);
};

int containerizer_new(struct env *env, const struct containerizer_options *options,
                      const struct containerizer_callbacks *callbacks, void *ctx,
                      struct containerizer **ret_containerizer, struct error *err);
struct containerizer *containerizer_free(struct containerizer *c); // kills what still runs

// Whether a container of some agent runs with that runtime directory. Changes nothing.
bool containerizer_finds_running(const char *runtime_dir);
// Takes over the containers that outlived the previous agent. Call it once, before the first
// launch. It takes ownership of the specs, which need no command and no environment. Each leads to
// on_launched if it still runs, or else to on_terminated, with the status if known. Other
// containers that it finds are destroyed. `is_rebooted`: the machine has restarted since.
void containerizer_recover(struct containerizer *c, struct container_spec *const *specs,
                           size_t count, bool is_rebooted);
// Removes an ended container's run file. Call it once the end has been checkpointed.
void containerizer_forget(struct containerizer *c, const char *container_id);
// Makes containerizer_free keep the containers running that may outlive the agent.
void containerizer_leave(struct containerizer *c);

// Takes ownership of the spec. After 0, on_terminated will be called eventually. -ENOTSUP: it asks
// for something that this agent lacks. -EINVAL: it is invalid. -EEXIST: the id is in use.
//
// An id with a dot means a nested container. It ends with its parent, and outlives the agent if the
// outermost container does. Its sandbox is "containers/NAME" in the parent's. Nested and standalone
// containers get MESOS_SANDBOX and PATH. -ENOENT: no such parent. -EBUSY: the parent is not
// running.
int containerizer_launch(struct containerizer *c, struct container_spec *spec, struct error *err);
// Starts a container that was launched with `is_held`. Does nothing for any other id.
void containerizer_begin(struct containerizer *c, const char *container_id);
// Ends the wait that `fill_sandbox` has asked for. With a `failure`, the launch fails.
void containerizer_sandbox_filled(struct containerizer *c, const char *container_id,
                                  const char *failure);
// Calls the start of the spec's `early_task` off. False: it is too late, and it may have begun.
bool containerizer_withhold_task(struct containerizer *c, const char *container_id);
// Whether the helper has started that task. Ask once a new container has launched. For a task that
// has finished already it is false, because the container's end is about to tell both.
bool containerizer_has_begun_task(const struct containerizer *c, const char *container_id);
// Finds how a nested container ended. That is kept until it is removed or the outermost one ends.
// It also finds a standalone container's end, until containerizer_drop_end, a removal or a launch.
// 0: found; the result points into the containerizer. 1: it is alive. -ENOENT: unknown.
int containerizer_nested_end(const struct containerizer *c, const char *container_id,
                             const struct container_termination **ret_termination);
void containerizer_drop_end(struct containerizer *c, const char *container_id);
// Whether the container has been sent SIGKILL or is being destroyed, so that it is about to end.
bool containerizer_is_ending(const struct containerizer *c, const char *container_id);
// Sends a signal to a container's first process. -ENOENT: no such container.
int containerizer_kill(struct containerizer *c, const char *container_id, int signal,
                       struct error *err);
// Forgets an ended nested or standalone container. *ret_sandbox is the outermost container's
// sandbox; the caller frees it. -EBUSY: it has not ended. -ENOENT: the outermost one is unknown.
int containerizer_remove(struct containerizer *c, const char *container_id, char **ret_sandbox,
                         struct error *err);
// Then moves the container's own sandbox to `trash`; safe on any thread. -ENOENT: it has none.
// -EXDEV: `trash` is on another file system.
int containerizer_move_sandbox(const char *sandbox, const char *container_id, const char *trash);
// ---- input and output of a session or a terminal ----
struct container_io;
enum container_output { CONTAINER_STDOUT, CONTAINER_STDERR };
// Receives a container's output. The caller owns the struct and detaches it before freeing it.
// Callbacks run from the loop, and may detach their own listener but no other.
struct container_listener {
    struct list link;
    struct container_io *io; // NULL: not attached
    bool is_paused;
    void (*on_output)(struct container_listener *listener, enum container_output which,
                      const void *data, size_t size);
    // The container is gone, and the listener has been detached.
    void (*on_end)(struct container_listener *listener);
    // All input from containerizer_write has been written. May be NULL.
    void (*on_drained)(struct container_listener *listener);
};
// -ENOENT: no such container. -ENOTSUP: it is no session, and has no terminal.
int containerizer_attach(struct containerizer *c, const char *container_id,
                         struct container_listener *listener, struct error *err);
void containerizer_detach(struct container_listener *listener);
// While any listener is paused, no output is read, so the container blocks on writing.
void containerizer_pause_output(struct container_listener *listener, bool is_paused);
// 0: everything was written. 1: some is queued until the container reads; on_drained follows.
int containerizer_write(struct containerizer *c, const char *container_id, const void *data,
                        size_t size, struct error *err);
// Closes the input once the queued data is written. Does nothing for a terminal.
int containerizer_close_input(struct containerizer *c, const char *container_id, struct error *err);
int containerizer_resize(struct containerizer *c, const char *container_id, uint16_t rows,
                         uint16_t columns, struct error *err);

// Lists the ids of all containers, parents first, in the arena.
size_t containerizer_list(const struct containerizer *c, struct arena *arena,
                          const char *const **ret_ids);
// Whether containers of an earlier agent are still being destroyed. Their volumes are not known.
bool containerizer_has_orphans(const struct containerizer *c);
bool containerizer_owns_limits(const struct containerizer *c, const char *container_id);
// Whether a container runs as another user than the outermost one around it.
bool containerizer_has_other_user(const struct containerizer *c, const char *container_id);
bool containerizer_is_standalone(const struct containerizer *c, const char *container_id);
// Returns the sandbox path of a standalone container; the caller frees it.
char *containerizer_standalone_sandbox(const struct containerizer *c, const char *container_id);
pid_t containerizer_pid(const struct containerizer *c, const char *container_id); // 0: none
// The first process of a container that an earlier agent left running, or 0. Works before
// containerizer_recover, and changes nothing.
pid_t containerizer_find_survivor(const struct containerizer *c, const char *container_id);
// Whether Apache Mesos started the container. Also works before containerizer_recover.
bool containerizer_is_foreign(const struct containerizer *c, const char *container_id);
// --default_container_info, or NULL.
const Mesos__V1__ContainerInfo *containerizer_default_info(const struct containerizer *c);

// Sets new limits, for example when an executor gets another task or one ends.
int containerizer_update(struct containerizer *c, const char *container_id,
                         const struct container_limits *limits, struct error *err);
// Replaces the container's persistent volumes with this list. 1: in progress; call it again after
// on_volumes_updated.
int containerizer_update_volumes(struct containerizer *c, const char *container_id,
                                 const struct container_volume *volumes, size_t count,
                                 struct error *err);
// SIGKILLs every process of the container, then on_terminated. Harmless for unknown ids.
void containerizer_destroy(struct containerizer *c, const char *container_id);

// A wait for a measurement. The caller owns it; list_remove of `link` cancels it.
struct usage_wait {
    struct list link;
    bool wants_all; // false: the caller reads only a few containers
    void (*on_measured)(struct usage_wait *wait);
};
// Measures the usage of the containers without blocking the loop.
void containerizer_measure(struct containerizer *c, struct usage_wait *wait);
// A container's statistics, valid until the end of the caller's callback. Call it in on_measured:
// elsewhere it reads the cgroups at once, and has the last measurement's numbers from /proc.
int containerizer_usage(struct containerizer *c, const char *container_id, struct arena *arena,
                        Mesos__V1__ResourceStatistics **ret_statistics, struct error *err);

// Adds what the isolators know about the container to `status`.
void containerizer_status(struct containerizer *c, const char *container_id, struct arena *arena,
                          Mesos__V1__ContainerStatus *status);

// ---- images; -ENOTSUP: this agent has none ----
bool containerizer_runs_images(const struct containerizer *c);
// `text` is the result; `err` is NULL on success.
typedef void images_answer_fn(void *ctx, const char *text, const struct error *err);
// Removes all images except those in `kept` and those that a container uses.
int containerizer_prune_images(struct containerizer *c, const char *const *kept, size_t count,
                               images_answer_fn *on_done, void *ctx);
// Lists the images in the store, one line of JSON each.
int containerizer_list_images(struct containerizer *c, images_answer_fn *on_done, void *ctx);
int containerizer_pull_image(struct containerizer *c, const char *name, images_answer_fn *on_done,
                             void *ctx);
// Writes a JSON object for each image that is being pulled.
struct json_writer;
void containerizer_put_pulls(const struct containerizer *c, struct json_writer *w);
// Writes the member "pulling": the images that the container and those directly in it wait for.
// Writes nothing if there are none.
void containerizer_put_pulling(const struct containerizer *c, const char *container_id,
                               struct json_writer *w);

// Destroys each container with OciInfo that maps one of the host's `ports`, unless `is_allowed`.
typedef bool mapping_check_fn(void *ctx, const char *container_id, uint32_t port);
void containerizer_end_mappings(struct containerizer *c, const Mesos__V1__Value__Ranges *ports,
                                mapping_check_fn *is_allowed, void *ctx);
// Finds a container's networks and its addresses in them; the result points into the containerizer.
// An empty list means the host's network. False: no such container.
bool containerizer_find_networks(const struct containerizer *c, const char *container_id,
                                 Mesos__V1__NetworkInfo *const **ret_networks, size_t *ret_count);

// What a container with cgroups of its own has used in all. Also knows a nested one that has ended.
struct task_use containerizer_find_use(const struct containerizer *c, const char *container_id);
// The peak memory of the container's own cgroup; 0 if that is not known.
float containerizer_peak_mem_mb(const struct containerizer *c, const char *container_id);

// Whether the container has exceeded a limit, and is being destroyed for that. It asks the kernel,
// so it also knows of a kill whose event has not arrived yet. Ask only when the task has ended,
// because this cuts a grace period at the memory limit short.
bool containerizer_is_over_limit(struct containerizer *c, const char *container_id);
// Whether the kernel has killed a process of the container for lack of memory, at whatever limit.
bool containerizer_has_oom_kills(const struct containerizer *c, const char *container_id);

// Whether the requested cpus are a hard limit.
bool containerizer_caps_cpus(const struct containerizer *c);
// Whether containers may have OciInfo.
bool containerizer_runs_oci(const struct containerizer *c);
// Whether the feature `bridge` is on.
bool containerizer_has_bridge(const struct containerizer *c);
bool containerizer_has_overlay(const struct containerizer *c); // of model/overlay.h
// Whether --isolation names that isolator, or --container_limits has added it.
bool containerizer_isolates(const struct containerizer *c, const char *isolator);

size_t containerizer_gpu_count(const struct containerizer *c); // that gpu/nvidia has found
// Tells it the agent's resources. Call it once, before any container is recovered or launched.
int containerizer_set_size(struct containerizer *c, const struct resources *total,
                           struct error *err);
// Detects this machine's resources: cpus, mem (MB), disk (MB of work_dir) and ports 31000-32000. It
// leaves some for the system, by Mesos' rules (src/slave/containerizer/containerizer.cpp). With
// `options`, the machine is no larger than the cgroups in which the tasks of that agent run.
int containerizer_machine_resources(const char *work_dir,
                                    const struct containerizer_options *options,
                                    struct resources **ret_resources, struct error *err);

struct containerizer_metrics {
    uint64_t roots;       // containers whose root is an image
    uint64_t root_errors; // their directories that could not be removed
    uint64_t destroy_errors, fetches_succeeded, fetches_failed, cache_size_total, cache_size_used;
    uint64_t volume_gids_total, volume_gids_free;     // 0 without --volume_gid_range
    uint64_t disk_projects_total, disk_projects_free; // 0 without disk/xfs
};
void containerizer_get_metrics(const struct containerizer *c, struct containerizer_metrics *ret);

// Treats gpu/nvidia as a broken part if it has found fewer GPUs than `total` has. Call it before
// containerizer_recover.
int containerizer_check_gpus(struct containerizer *c, const struct resources *total,
                             struct error *err);
