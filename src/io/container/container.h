// SPDX-License-Identifier: Apache-2.0
//
// Private to this folder: a container and the steps of its life.
//
//   QUEUED ---> FETCHING ---> STARTING ---> RUNNING ---> DESTROYING ---> freed
//      |            |             |                          ^
//      +------------+-------------+------ failure -----------+
//
// QUEUED    launch was accepted; a turn starts only so many, and not before their user, their
//           secrets and their image are found.
// FETCHING  mesos-fetcher works; skipped without uris.
// STARTING  cgroups are there, the helper runs and has not exec'ed yet.
// RUNNING   the exec succeeded (the reply descriptor closed without a text).
// DESTROYING  a timer repeats the take-down until processes and cgroups are gone; then
// on_terminated.
//
// A container is freed in one place only (container_finish, from its timer), so that events which
// the loop has already collected never meet a freed one.

#pragma once

#include "base/arena.h"
#include "base/map.h"
#include "container/cgroup.h"
#include "container/containerizer.h"
#include "container/fetcher.h"
#include "container/images.h"
#include "container/isolation.h"
#include "container/network/networks.h"
#include "container/order.h"
#include "container/process.h"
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

// What a container sees at a place of its own.
enum container_mount_from {
    CONTAINER_MOUNT_HOST,   // `source` is absolute, and there
    CONTAINER_MOUNT_OWN,    // in the own sandbox; made as a directory where nothing is
    CONTAINER_MOUNT_PARENT, // the same in the parent's
};
struct container_mount {
    enum container_mount_from from;
    const char *source;
    // A driver mounts it first, and then its source is known (isolators/docker_volume.c); or NULL.
    const Mesos__V1__Volume__Source__DockerVolume *docker;
    const char *target; // in the sandbox, where it is made; or absolute, and there
    mode_t kind;        // of the source, S_IFDIR and the like; 0: not known yet
    bool is_read_only;
    bool is_shared; // what the container mounts in it appears on the machine, too
    bool is_link;   // there is no more than a link
};

// An image that it gets.
struct container_image {
    const Mesos__V1__Image *wanted;
    const char *target; // where it appears, as that of a mount; NULL: it is the container's root
    bool is_read_only;
    struct image *image; // NULL until it is there
    bool was_removed;    // what the agent knows by that name is not there any more
};

struct container {
    uint32_t magic;
    enum container_state state;
    struct containerizer *owner;
    struct container_spec *spec;             // what else is asked for is read from it
    const char *id;                          // the same as in there
    const struct isolator *const *isolators; // that it has to do with; then NULL
    struct list queue_link;                  // in the owner's queue while QUEUED

    // Nesting (container_nested.c).
    struct container *parent; // NULL: none
    struct list children;     // struct container; they are gone before it is taken down
    struct list sibling;      // in the parent's children
    struct map ended;         // of an outermost one: id -> struct container_end
    bool shares_limits;       // with the parent
    bool keeps_limits;        // an agent with other isolation launched it: they cannot be set
    bool has_tty;
    bool has_mounts;    // a namespace of mounts that is not the agent's
    bool has_processes; // the same of process numbers
    struct container_mount *mounts;
    size_t mount_count;
    struct container_io *io;              // of a session, or with a terminal, that was started
    struct container_network *network;    // of its own; NULL: where the one around it is
    char *foreign_ports;                  // that it was seen to listen on; NULL: none
    struct arena *volume_arena;           // owns the volumes once they have changed
    struct volume_change *volume_change;  // container_volumes.c; NULL: none is under way
    const char *directory;                // to work in
    struct disk_watch *disk;              // isolators/disk_du.c
    struct list volume_wait, volume_uses; // isolators/docker_volume.c
    const gid_t *extra_gids;              // volume_gids.h
    size_t extra_gid_count;
    uint32_t net_class; // isolators/cgroups_net_cls.c; 0: none
    uint64_t gpus;      // isolators/gpu_nvidia.c: a bit each

    // Secrets that it gets (secrets.h).
    struct container_secret *secrets;
    size_t secret_count;
    bool has_secrets;         // they are looked up
    struct program *resolver; // while QUEUED: looks up the first one without data

    struct lookup lookup; // while QUEUED, for its user or a place
    bool is_user_known;
    struct user *user;              // NULL: the agent's own
    bool has_sandbox;               // places.h
    size_t volumes_given;           // of spec->volumes, to its user
    int out_fd, err_fd;             // until it runs
    struct image_wait image_wait;   // while QUEUED
    struct container_image *images; // the root's first
    size_t image_count;
    bool keeps_images;         // nobody removes them from the store
    const struct image *image; // the root's, once it is there; NULL: the agent's own root
    bool has_root;             // of its own, from an image
    struct fetch *fetch;       // while FETCHING
    struct cgroup *cgroup;     // NULL without cgroups
    struct session *session;   // NULL with cgroups
    pid_t pid;
    struct env_child *child; // NULL before it was started and after it was reaped
    struct container_watch reply, oom;
    struct container_watch supervisor; // of one that an earlier agent launched
    char reply_data[sizeof(struct order_reply)];
    size_t reply_size;

    struct container_termination end; // as far as it is known; its message is in the arena
    struct timer step_timer;          // the take-down
    int64_t step_delay_ns;
    int64_t destroy_since;                 // monotonic
    bool is_supervised;                    // has a supervisor and a file, see container_recover.c
    bool is_swept;                         // its supervisor said that nothing of it is left
    bool is_orphan;                        // found at start: nobody is told
    bool is_overdue;                       // the destroy timeout was reported
    struct container_limits docker_limits; // what the Docker engine was told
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

// The cgroup whose limits are the container's own. NULL: it has none, or they cannot be set.
static inline struct cgroup *container_own_cgroup(const struct container *container)
{
    return container->shares_limits || container->keeps_limits ? NULL : container->cgroup;
}

// Whether it begins in its parent's mounts. One in an image has none to share but with sessions:
// others that have no image themselves see the agent's file system.
static inline bool container_joins_mounts(const struct container *container)
{
    const struct container *parent = container->parent;
    return parent != NULL && parent->has_mounts &&
           container_image_of(container->spec->info) == NULL &&
           (container->spec->is_session || !parent->has_root);
}

// What it asks to be its root, or NULL.
static inline const Mesos__V1__Image *container_wants_image(const struct container *container)
{
    return container_image_of(container->spec->info);
}

// A bit each, by the kernel's numbers.
struct capability_set {
    bool is_given;
    uint64_t bits;
};
// What its first process has; as far as is known before it runs.
uint64_t container_capabilities(const struct container *container);

struct containerizer {
    uint32_t magic;
    struct env *env;
    struct containerizer_callbacks callbacks;
    void *ctx;
    struct containerizer_options options;
    char *helper_path;
    char *containers_dir; // files of those that outlive the agent
    int files_fd;         // holds the lock on that directory
    struct isolation isolation;

    struct cgroup_driver *driver; // NULL: sessions
    struct fetcher *fetcher;
    struct lookups *lookups;
    struct images *images;        // NULL: this agent has none
    struct docker_engine *docker; // NULL: without containers of type DOCKER
    struct networks *networks;
    struct ports_watch *ports; // NULL: containers may listen as they like
    struct map containers;
    struct list queue;
    struct timer queue_timer;
    int epoll_fd;
    uv_poll_t *poll;                              // on epoll_fd; freed by its close callback
    struct arena *arena;                          // or NULL
    const Mesos__V1__ContainerInfo *default_info; // in there, or NULL
    // Of single isolators, from `start` to `stop`.
    struct disk_watches *disks;                // isolators/disk_du.c
    struct perf_sampler *perf;                 // isolators/cgroups_perf_event.c
    struct xfs_quotas *xfs;                    // isolators/disk_xfs.c
    struct seccomp_filters *seccomp;           // isolators/linux_seccomp.c
    struct net_classes *net_classes;           // isolators/cgroups_net_cls.c
    struct devices *devices;                   // isolators/devices.h
    struct gpus *gpus;                         // isolators/gpu_nvidia.c
    struct driver_volumes *driver_volumes;     // isolators/docker_volume.c
    struct volume_gids *volume_gids;           // volume_gids.h
    struct capability_set effective, bounding; // isolators/linux_capabilities.c
    uint64_t destroy_errors;
    bool leaves;     // containerizer_leave was called
    bool disk_hangs; // as was found when it ended
};

// ---- machine.c ----
uint64_t machine_memory_bytes(void); // 0: not known

// ---- container_launch.c ----
// Takes one from the queue on its way. Failures end in container_fail.
void container_start(struct container *container);
void container_close_files(struct container *container);
// The sandbox's standard output, to write more to it; -1: there is none (any more).
int container_reopen_output(const struct container *container);
// Sets one variable of its environment; the format gives "NAME=value".
void container_set_variable(struct container *container, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// ---- container_images.c ----
// Refuses what cannot be one.
int container_add_image(struct container *container, const struct container_image *image,
                        struct error *err);
// False: it waits for one, or has failed.
bool container_has_images(struct container *container);
// They stay as long as the container. False: it waits to know that, or has failed. One that was
// removed meanwhile is brought again.
bool container_keeps_images(struct container *container);
// Orders what the mounting of an image needs but its place.
void container_put_image(const struct container *container, const struct image *image,
                         struct buf *order);
void container_release_images(struct container *container);

// ---- container_volumes.c ----
// False: it waits for the disk of one, or has failed.
bool container_has_volumes(struct container *container);
// It gets no others any more.
void container_forget_volumes(struct container *container);

// ---- isolators/filesystem_posix.c ----
// Whether it is mounted in the container, and needs no link.
bool container_mounts_volume(const struct container *container,
                             const struct container_volume *volume);
// The volume's link in the sandbox. On any thread.
int container_link_volume(int sandbox_fd, const struct container_volume *volume, struct error *err);
void container_unlink_volume(int sandbox_fd, const struct container_volume *volume);

// ---- container_nested.c ----
// Adds what must not be missing, and for a session what its parent has.
void container_complete_environment(struct container *container);
// Orders to begin in a namespace of the parent's ("mnt", "pid").
int container_put_namespace(const struct container *container, const char *kind, enum order_tag tag,
                            struct buf *order, struct error *err);
bool container_is_nested_id(const char *id); // one with a dot
// Makes it part of its parent, which must be running.
int container_nest(struct container *container, struct error *err);
// Opens the sandbox without following links. With `makes`, a nested one's is created if missing.
int container_open_sandbox(const struct container *container, bool makes, int *ret_fd,
                           struct error *err);
// Whether a path stays within the directory that it starts from.
bool container_is_inner_path(const char *path);
// Refuses a volume's relative container path that leads out of the sandbox.
int container_check_target(const char *target, struct error *err);
// Calls for each directory on the way to `path`, and for the last part too when `whole`; leaves the
// last directory open, and *ret_name at what remains. What is made belongs to whom the start
// belongs to.
int container_make_way(int start_fd, const char *path, bool whole, int *ret_fd,
                       const char **ret_name, struct error *err);
// A mount point in the sandbox for a directory, or for anything else. An absolute one is the
// helper's business.
int container_make_point(int sandbox_fd, const char *target, bool is_directory, struct error *err);
// What an ended one leaves behind for containerizer_nested_end.
void container_note_end(struct container *container);
// Of an outermost one that is gone: its nested ones are forgotten.
void container_forget_ended(struct container *container, bool with_files);
// The outermost container that this id is in, or NULL; and the id of the one around it.
struct container *container_find_root(const struct containerizer *c, const char *id);
char *container_parent_id(const char *id); // NULL: it is not nested
void container_adopt_child(struct container *parent, struct container *child);
// Its place among the cgroups, as found by its id alone.
struct cgroup *container_adopt_cgroup(const struct containerizer *c, const char *id,
                                      bool shares_limits);

// ---- container_destroy.c ----
// Destroys a container whose launch has failed. The first reason that is given stays.
void container_fail(struct container *container, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
// Why it is going to end: it used `amount` ("mem:64") of what it was given less of. The first
// reason stays.
void container_exceed(struct container *container, Mesos__V1__TaskStatus__Reason reason,
                      const char *amount, const char *text);
void container_begin_destroy(struct container *container);
void container_on_exit(void *ctx, pid_t pid, int status);
// Waits for nothing; used when the containerizer is freed. True when nothing is left.
bool container_take_down_now(struct container *container);
struct container *container_free(struct container *container);

// ---- container_recover.c ----
// The files are this agent's alone from now on; another one would destroy what it does not know.
int container_lock_files(struct containerizer *c, struct error *err);
// Its file, with the lock on it, for the helper.
int container_open_run_file(struct container *container, int *ret_fd, struct error *err);
// What a later agent must know of a nested one, put into that file before all else.
int container_write_head(const struct container *container, int fd, struct error *err);
// The process that the container's own one is, behind its supervisor; 0 when it is not known.
pid_t container_inner_pid(const struct container *container);
// Its supervisor has ended: what it wrote last.
void container_read_end(struct container *container);
// It is to go on after containerizer_free.
bool container_is_left(const struct container *container);

// ---- containerizer.c ----
// In the list, with nothing done yet.
struct container *container_new(struct containerizer *c, struct container_spec *spec);
void container_enqueue(struct container *container);
// Removes whatever earlier agents left of containers that were not recovered.
void containerizer_sweep(struct containerizer *c);
void container_watch(struct container *container, struct container_watch *watch, int fd,
                     uint32_t events, void (*run)(struct container *container));
void container_unwatch(struct container *container, struct container_watch *watch);
// The same without closing the descriptor.
void container_unwatch_keep(struct container *container, struct container_watch *watch);
