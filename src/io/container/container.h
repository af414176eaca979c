// SPDX-License-Identifier: Apache-2.0
//
// Private to this folder: a container and its states.
//
//   QUEUED ---> FETCHING ---> STARTING ---> RUNNING ---> DESTROYING ---> freed
//      |            |             |                          ^
//      +------------+-------------+------ failure -----------+
//
// QUEUED      The launch was accepted. It waits for its user, secrets, images and disks.
// FETCHING    mesos-fetcher runs, or a pause holds the start back (pause.h). Else it is skipped.
// STARTING    The cgroups exist. The helper runs and has not exec'ed yet.
// RUNNING     The exec succeeded: the reply descriptor closed without an error text.
// DESTROYING  A timer repeats the take-down until no process or cgroup is left; then on_terminated.
//
// Only container_finish frees a container, and it runs from a timer. So an event that the loop has
// already collected never refers to a freed container.

#pragma once

#include "base/arena.h"
#include "base/map.h"
#include "container/cgroup.h"
#include "container/containerizer.h"
#include "container/features/features.h"
#include "container/fetcher.h"
#include "container/images.h"
#include "container/isolation.h"
#include "container/network/networks.h"
#include "container/order.h"
#include "container/process.h"
#include "container/run_file.h"
#include "container/scope.h"
#include "container/session.h"
#include "container/user.h"
#include "env/program.h"

#define CONTAINERIZER_MAGIC UINT32_C(0x434f4e5a)
#define CONTAINER_MAGIC UINT32_C(0x434f4e54)

struct docker_engine;

enum container_state {
    CONTAINER_QUEUED,
    CONTAINER_FETCHING,
    CONTAINER_STARTING,
    CONTAINER_RUNNING,
    CONTAINER_DESTROYING,
};

struct container;

// A descriptor of a container in the containerizer's epoll set.
struct container_watch {
    struct container *container;
    void (*run)(struct container *container);
    int fd; // -1: not watched
};

// Where the source of a container's mount is.
enum container_mount_from {
    CONTAINER_MOUNT_HOST,   // `source` is an absolute path that exists
    CONTAINER_MOUNT_OWN,    // in its own sandbox; made as a directory if missing
    CONTAINER_MOUNT_PARENT, // the same, in the parent's sandbox
    CONTAINER_MOUNT_KEPT,   // the same, in `volume`: a persistent volume of the parent's
};
struct container_mount {
    enum container_mount_from from;
    const char *volume;
    const char *source;
    // A volume driver mounts this first, which gives `source` (isolators/docker_volume.c); or NULL.
    const Mesos__V1__Volume__Source__DockerVolume *docker;
    const char *target;   // relative to the sandbox, or absolute
    const char *sub_path; // the only directory of a named volume that is shown; or NULL
    mode_t kind;          // the file type of a host path, such as S_IFDIR; 0: not checked yet
    bool is_read_only;
    bool is_shared;   // mounts made inside it also appear on the host
    bool is_link;     // a symbolic link instead of a mount
    bool is_granted;  // an ACL lets the container's user write to this directory of its parent
    bool is_uncopied; // a named volume that the image does not fill
    bool is_of_oci;   // a host's path that a task of the runtime `oci` has named
    bool is_view;     // the agent's open directory, in place of the closed parent of volumes
};

// An image that a container uses, as its root or as a volume.
struct container_image {
    const Mesos__V1__Image *wanted;
    const char *target; // as in container_mount; NULL: the image is the container's root
    bool is_read_only;
    struct image *image; // NULL until it has been pulled
    bool was_removed;    // the cached image of that name was pruned, so pull it again
    bool is_checked;     // the container's look at the store checks its layers
};

struct container {
    uint32_t magic;
    enum container_state state;
    struct containerizer *owner;
    struct container_spec *spec;             // the container's description
    const char *id;                          // spec->id
    const struct isolator *const *isolators; // NULL-terminated
    struct list queue_link;                  // in the owner's queue while QUEUED

    // Nesting (container_nested.c).
    struct container *parent; // NULL: none
    struct list children;     // struct container; they are destroyed before this one
    struct list sibling;      // in the parent's children
    struct map ended;         // outermost container only: nested id -> struct container_end
    bool shares_limits;       // with the parent
    bool keeps_limits;        // launched under other isolation, so its limits cannot be set
    const char *seccomp_name; // its profile; "": none; NULL: not known
    bool has_tty;
    bool has_mounts;    // it has a mount namespace other than the agent's
    bool has_processes; // the same for its pid namespace
    bool has_resolver;  // files of features/resolver.h are mounted on the node's /etc
    struct container_mount *mounts;
    size_t mount_count;
    struct container_io *io;              // set once a session or a terminal container starts
    struct container_network *network;    // NULL: it uses its parent's, or the host's
    char *foreign_ports;                  // ports it listened on without holding them; or NULL
    struct arena *volume_arena;           // owns the volumes once they have changed
    struct volume_change *volume_change;  // container_volumes.c; NULL: none is under way
    const char *directory;                // working directory
    struct disk_watch *disk;              // isolators/disk_du.c
    struct map xfs_places;                // isolators/disk_xfs.c
    char *seccomp_profile;                // isolators/linux_seccomp.c: its text, until it starts
    struct list volume_wait, volume_uses; // isolators/docker_volume.c
    const gid_t *extra_gids;              // volume_gids.h
    size_t extra_gid_count;
    uint32_t net_class;  // isolators/cgroups_net_cls.c; 0: none
    uint64_t gpus;       // isolators/gpu_numbers.c: one bit per GPU
    bool is_pinned;      // isolators/linux_affinity.c: it holds processors
    int64_t retry_since; // monotonic: the first isolation_retry; 0: none

    // Secrets (secrets.h).
    struct container_secret *secrets;
    size_t secret_count;
    bool has_secrets;         // all are resolved
    struct program *resolver; // while QUEUED: resolves the first secret without data

    struct lookup lookup; // while QUEUED: looks up its user or a path
    bool is_user_known;
    bool has_free_ids;
    struct user *user;              // NULL: the agent's own
    bool has_sandbox;               // places.h
    size_t volumes_given;           // how many of spec->volumes belong to its user so far
    int out_fd, err_fd;             // the sandbox's stdout and stderr, until it runs
    struct image_wait image_wait;   // while QUEUED
    const char *pulling;            // the image that it waits for; or NULL
    struct timer pull_timer;        // limits that wait; for type DOCKER, see docker/pulls.c
    struct container_image *images; // the root image, if any, comes first
    size_t image_count;
    bool keeps_images;         // they are safe from pruning
    const struct image *image; // the root image once pulled; NULL: the host's root
    bool lacks_images;         // it is known to have none; a recovered container may have some
    bool has_root;             // its root comes from an image
    bool is_oci;               // it runs by Docker's rules (oci/), or is a session in one that does
    bool has_gpu_driver;       // its image gets the files of NVIDIA's driver
    int stop_signal;           // of an OCI container that is no session; else 0
    struct fetch *fetch;       // while FETCHING
    struct cgroup *cgroup;     // NULL without cgroups
    struct session *session;   // NULL with cgroups
    pid_t pid;
    struct env_child *child; // NULL before it was started and after it was reaped
    struct container_watch reply, oom;
    struct timer oom_timer;            // ends the grace period of spec->has_grace_at_oom
    struct container_watch supervisor; // a pidfd, if an earlier agent launched it
    char reply_data[sizeof(struct order_reply)];
    size_t reply_size;

    struct container_termination end; // filled in as it ends; the message is in the arena
    struct timer step_timer;          // repeats the take-down
    int64_t step_delay_ns;
    int64_t lease_end;                     // lease.h; 0: it has no lease
    int64_t destroy_since;                 // monotonic
    bool is_supervised;                    // has a supervisor and a file, see container_recover.c
    bool may_begin_task;                   // its helper may have been told to; container_early.c
    bool is_foreign;                       // Apache Mesos started it
    bool is_inherited;                     // Mesos has left things of it, see inherited.h
    bool was_in_unit;                      // the recovery has moved it out of a systemd unit
    bool is_swept;                         // its supervisor reported that no process is left
    bool is_orphan;                        // left by an earlier agent; its end is not reported
    bool is_killed;                        // it was sent SIGKILL
    bool is_overdue;                       // the destroy timeout was reported
    struct container_limits docker_limits; // the limits that the Docker engine was given
    struct docker_change *docker_change;   // until it has taken them; else NULL
};

static inline bool container_is_nested(const struct container *container)
{
    return strchr(container->id, '.') != NULL;
}

// The outermost container that this one is nested in, or this one itself.
static inline const struct container *container_root(const struct container *container)
{
    while (container->parent != NULL)
        container = container->parent;
    return container;
}

// The cgroup that holds the container's own limits. NULL: it has none, or they cannot be set.
static inline struct cgroup *container_own_cgroup(const struct container *container)
{
    return container->shares_limits || container->keeps_limits ? NULL : container->cgroup;
}

// id_overlap.c: if it returns false, the container is queued again later, or fails.
bool container_has_free_ids(struct container *container);
// Has the isolators set the limits of the container's spec, and shows them to its processes.
int container_apply_limits(struct container *container, struct error *err);

// Whether it starts in its parent's mount namespace. A parent with an image shares that only with
// sessions; its other children see the host's file system, or their own image.
static inline bool container_joins_mounts(const struct container *container)
{
    const struct container *parent = container->parent;
    return parent != NULL && parent->has_mounts &&
           container_image_of(container->spec->info) == NULL &&
           (container->spec->is_session || !parent->has_root);
}

// The image that it asks for as its root, or NULL.
static inline const Mesos__V1__Image *container_wants_image(const struct container *container)
{
    return container_image_of(container->spec->info);
}

// One bit per capability, by the kernel's numbers.
struct capability_set {
    bool is_given;
    uint64_t bits;
};
// For an agent without root: finds its delegated cgroup (delegation.h), and puts
// options.cgroups_root below that. Call it before making a driver.
int containerizer_find_cgroup(struct containerizer *c, struct error *err);

// The capabilities that the container's first process will have; for OCI, its bounding set.
uint64_t container_capabilities(const struct container *container);

struct containerizer {
    uint32_t magic;
    struct env *env;
    struct containerizer_callbacks callbacks;
    void *ctx;
    struct containerizer_options options;
    char *helper_path;
    char *containers_dir; // holds the run files (container_recover.c)
    int files_fd;         // holds the lock on that directory
    struct isolation isolation;
    struct map broken_parts; // see parts.h
    struct features features;
    bool gives_job_shm; // isolators/job_shm.c

    struct cgroup_driver *driver; // NULL: no cgroups; session.h finds the processes
    struct map former_drivers;    // for containers that were started with other flags
    struct scope *scope;          // NULL: containers stay in the agent's systemd unit, if any
    struct fetcher *fetcher;
    struct lookups *lookups;
    struct images *images;        // NULL: this agent has never had images
    struct docker_engine *docker; // NULL: without containers of type DOCKER
    struct networks *networks;
    struct container_measuring *measuring; // container_usage.c
    struct ports_watch *ports;             // isolators/network_ports.c
    struct map containers;
    struct map paused; // volumes' paths and containers' ids -> struct pause
    struct map ended;  // standalone containers: id -> struct container_end
    struct list queue;
    struct timer queue_timer;
    struct timer orphan_timer; // for the next search for cgroups without a container
    struct timer lease_timer;  // lease.c
    int64_t lease_end;         // the node's; 0: it has had none
    int epoll_fd;
    uv_poll_t *poll;                              // on epoll_fd; freed by its close callback
    struct arena *arena;                          // holds default_info and the path of logrotate
    const Mesos__V1__ContainerInfo *default_info; // --default_container_info, or NULL
    // The state of single isolators, from their `start` to their `stop`.
    struct disk_watches *disks;                // isolators/disk_du.c
    struct perf_sampler *perf;                 // isolators/cgroups_perf_event.c
    struct xfs_quotas *xfs;                    // isolators/disk_xfs.c
    struct seccomp_filters *seccomp;           // isolators/linux_seccomp.c
    struct oci_filter *oci_filter;             // oci/isolator.c
    struct net_classes *net_classes;           // isolators/cgroups_net_cls.c
    struct devices *devices;                   // isolators/devices.h
    struct gpus *gpus;                         // isolators/gpus.h
    struct processors *processors;             // isolators/linux_affinity.c
    struct driver_volumes *driver_volumes;     // isolators/docker_volume.c
    struct volume_gids *volume_gids;           // volume_gids.h
    struct capability_set effective, bounding; // isolators/linux_capabilities.c
    uint64_t destroy_errors;
    uint64_t forget_count; // run files whose removal was started
    bool leaves;           // containerizer_leave was called
    bool disk_hangs;       // a write to a sandbox timed out while the agent was exiting
};

// ---- machine.c ----
uint64_t machine_memory_bytes(void); // 0: not known

// ---- container_launch.c ----
// Advances a queued container as far as it can go. Failures end in container_fail.
void container_start(struct container *container);
void container_close_files(struct container *container);
// Opens the sandbox's stdout for appending. Returns -1 on failure.
int container_reopen_output(const struct container *container);
// Sets one variable of its environment; the format gives "NAME=value".
void container_set_variable(struct container *container, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// ---- container_early.c ----
// Adds the spec's `early_task` to the order, if this container allows that. `variables` are the
// executor's, and `goes_on` is the number of ORDER_SUPERVISE.
void container_put_early_task(struct container *container, char *const *variables, int64_t goes_on,
                              struct buf *order);
// Takes what the helper says of that task out of its reply so far. True: the reply is complete.
bool container_take_early_news(struct container *container);
// Adds what has become of that task to `end`, once no process is left.
void container_read_early_task(struct container *container);

// ---- container_images.c ----
// Adds an image to the container, or refuses an unsupported or invalid one.
int container_add_image(struct container *container, const struct container_image *image,
                        struct error *err);
// Pulls the missing images. False: the container is waiting for one, or has failed.
bool container_has_images(struct container *container);
// Sets `pulling`, and logs a new name.
void container_show_pull(struct container *container, const char *name);
// Calls on_pulling.
void container_report_pull(const struct container *container, bool is_pulling);
// Protects its images from pruning, and pulls again any that were pruned meanwhile. False: the
// container is waiting for that, or has failed.
bool container_keeps_images(struct container *container);
// Adds to the order everything needed to mount the image, except the directory to mount it in.
void container_put_image(const struct container *container, const struct image *image,
                         struct buf *order);
void container_release_images(struct container *container);

// ---- container_usage.c ----
struct task_use container_use(const struct container *container);
void containerizer_end_measuring(struct containerizer *c); // its waiters are not called

// ---- container_volumes.c ----
// Gives its persistent volumes to its user. False: it is waiting for that, or has failed.
bool container_has_volumes(struct container *container);
// Whether the volume lies in a disk's `roles/ROLE`: it has no name, and is no MOUNT disk.
bool container_volume_is_of_role(const struct container_volume *volume);
// Whether the container's task, or each task of its pod, gets its own view of that `roles/ROLE`.
bool container_gives_view(const struct container *container, const struct container_volume *volume);
// Cancels a change of its volumes that is under way.
void container_forget_volumes(struct container *container);

// ---- isolators/filesystem_posix.c ----
// Whether the volume is mounted in the container, and so needs no link.
bool container_mounts_volume(const struct container *container,
                             const struct container_volume *volume);
// Make or remove the volume's link in the sandbox. Safe on any thread.
int container_link_volume(int sandbox_fd, const struct container_volume *volume, struct error *err);
void container_unlink_volume(int sandbox_fd, const struct container_volume *volume);

// ---- container_nested.c ----
// Adds MESOS_SANDBOX and PATH if they are missing. A session inherits its parent's variables.
void container_complete_environment(struct container *container);
// Adds an order to join the parent's namespace of that kind ("mnt", "pid").
int container_put_namespace(const struct container *container, const char *kind, enum order_tag tag,
                            struct buf *order, struct error *err);
bool container_is_nested_id(const char *id); // validates an id that has a dot
// Attaches the container to its parent, which must be running.
int container_nest(struct container *container, struct error *err);
// Opens the sandbox without following links. With `makes`, a nested one's is created if missing.
int container_open_sandbox(const struct container *container, bool makes, int *ret_fd,
                           struct error *err);
// Whether the path is relative and has no empty, "." or ".." part.
bool container_is_inner_path(const char *path);
// Cleans a volume's container path. Refuses one that is the root or the sandbox, or leads out of
// the sandbox.
int container_take_target(struct container *container, const char **target, struct error *err);
// Makes the directories of `path`, including the last part if `whole`, without following links.
// Returns the last one open, and the rest of the path in *ret_name. New directories get the owner
// of `start_fd`.
int container_make_way(int start_fd, const char *path, bool whole, int *ret_fd,
                       const char **ret_name, struct error *err);
// Records how a nested or standalone container ended, for containerizer_nested_end.
void container_note_end(struct container *container);
// Drops such records, for example when the outermost container is gone.
void containerizer_forget_ended(struct containerizer *c, struct map *ended, bool with_files);
// Finds the outermost container of an id, or returns NULL.
struct container *container_find_root(const struct containerizer *c, const char *id);
char *container_parent_id(const char *id); // NULL: not nested; the caller frees it
void container_adopt_child(struct container *parent, struct container *child);
// Returns the object for an existing container's cgroup, found by the id alone.
struct cgroup *container_adopt_cgroup(struct cgroup_driver *driver, const char *id,
                                      bool shares_limits);

// ---- container_destroy.c ----
// Destroys a container whose launch has failed. The first reason that is given stays.
void container_fail(struct container *container, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
// Records that the container exceeded a limit; `amount` is like "mem:64". The first reason that is
// given stays.
void container_exceed(struct container *container, Mesos__V1__TaskStatus__Reason reason,
                      const char *amount, const char *text);
void container_begin_destroy(struct container *container);
void container_on_exit(void *ctx, pid_t pid, int status);
// One step of the take-down without the loop, for containerizer_free. True: nothing is left.
bool container_take_down_now(struct container *container);
struct container *container_free(struct container *container);

// ---- container_recover.c ----
// Locks the directory of run files. A second agent there would destroy this one's containers.
int container_lock_files(struct containerizer *c, struct error *err);
// Creates and locks the container's run file, for the helper.
int container_open_run_file(struct container *container, int *ret_fd, struct error *err);
// Writes the start of the run file: what a later agent cannot learn from its checkpoints.
int container_write_head(const struct container *container, int fd, struct error *err);
// The pid of the container's first process, not of its supervisor; 0 if it is unknown.
pid_t container_inner_pid(const struct container *container);
// Reads the last lines of the run file after the supervisor has ended.
void container_read_end(struct container *container);
// Whether the container keeps running after containerizer_free.
bool container_is_left(const struct container *container);

// ---- inherited.c ----
// Call for a recovered container. Finds out whether Apache Mesos has left something of it.
void container_inherit(struct container *container, bool is_foreign);
// Sets has_mounts and has_root of a running foreign container.
void container_look_at_foreign(struct container *container);
// Removes what Mesos has left of it, once no process is left. 1: not done yet, call it again.
int container_release_inherited(struct container *container);
// Whether a container with that id would take the folder of Mesos' roots for its own.
bool containerizer_is_inherited_name(const struct containerizer *c, const char *id);
// Destroys the containers that are not in the list, and of which Mesos has left something.
void containerizer_sweep_inherited(struct containerizer *c);
// Mesos' executor of a command task stays outside the task's image. Returns the task's process
// if it has an image, and else `executor`.
pid_t inherited_find_task(pid_t executor);

// ---- containerizer.c ----
// Adds a container to the list, without starting it.
struct container *container_new(struct containerizer *c, struct container_spec *spec);
void container_enqueue(struct container *container);
// Removes whatever earlier agents left of containers that were not recovered.
void containerizer_sweep(struct containerizer *c);
void container_watch(struct container *container, struct container_watch *watch, int fd,
                     uint32_t events, void (*run)(struct container *container));
void container_unwatch(struct container *container, struct container_watch *watch);
// Like container_unwatch, but does not close the descriptor.
void container_unwatch_keep(struct container *container, struct container_watch *watch);
