// SPDX-License-Identifier: Apache-2.0
//
// The steps of mesos-containerizer: a container's mounts, namespaces, root and user. A step that
// fails reports to the agent and exits.

#pragma once

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "container/order.h"

// Reports "<what> '<object>'" and errno to the agent, and exits. `object` may be NULL.
_Noreturn void contain_fail(const char *what, const char *object);
// The same with the text "<before> '<object>'<after>".
_Noreturn void contain_refuse(const char *before, const char *object, const char *after);
_Noreturn void contain_refuse_namespace(const char *file); // for ORDER_GUARD
// Writes ORDER_REPLY_NOT_BEGUN or ORDER_REPLY_FINISHED, and returns.
void contain_tell_agent(int32_t news);
// Executes `file`, which is searched for in the variables' PATH if it has no slash. `arguments[-1]`
// is overwritten for a script. Returns only on failure, with errno set.
void contain_execute(const char *file, char **arguments, char **variables);
// Runs the built-in program of container/connect_program.h, and exits. Returns if `file` is
// another.
void contain_try_connect(const char *file, char **arguments);
// As calloc, for memory that is never freed.
void *contain_allocate(size_t count, size_t size);

// ---- mounts ----

// Without root, the first of the next two calls also enters a user namespace (user_namespace.h).
// Joins the mount namespace of `file` ("/proc/PID/ns/mnt").
void contain_join_mounts(const char *file);
// Makes a new mount namespace as a copy of the current one. Later mounts outside propagate into it,
// but not the other way.
void contain_separate_mounts(void);

// A "tree" is a descriptor of mounts that are attached nowhere yet. `name` is for error messages.
// Makes a tree of the mounts at and below `source`.
int contain_copy_mounts(int source, const char *name);
// The same for a path of the host. Mounts that are made in this tree also appear at that path.
int contain_copy_outer_mounts(const char *source);
void contain_make_read_only(int tree, const char *name);
// Attaches the tree at `target`, and closes it.
void contain_put_mounts(int tree, int target, const char *name);
// Copies and attaches in one step.
void contain_bind_place(int source, int target, bool is_read_only, const char *name);
// Opens `path` below the directory `base` without following links, and creates what is missing.
// Returns -1 and sets errno on failure.
int contain_place_beneath(const char *base, const char *path, bool is_directory);

// ---- volumes (contain_volumes.c) ----

struct contain_mount {
    const char *base; // `source` is below this directory, and made if missing; "": it is absolute
    const char *source;
    const char *sandbox; // on the host
    const char *target;  // absolute, or relative to the sandbox; without empty or "." parts
    bool is_read_only;
    bool is_shared;       // mounts made inside it also appear at `source` on the host
    bool is_filled;       // ORDER_MOUNT_FILLED
    bool is_uncopied;     // ORDER_MOUNT_UNCOPIED
    bool is_of_owner;     // ORDER_MOUNT_OF_OWNER
    mode_t mode;          // ORDER_SECRET_MODE, or 0
    const char *sub_path; // ORDER_MOUNT_SUB_PATH, or NULL
};
// Makes a tree of one file with these bytes. It is in memory that is never swapped, and only its
// owner can read it.
int contain_make_secret(const struct contain_mount *mount, uid_t uid, gid_t gid, const void *data,
                        size_t size);
// Opens the mount's source.
int contain_open_source(const struct contain_mount *mount);
// Adds a volume to the list. `tree` is what it shows; -1: its source.
void contain_add_volume(const struct contain_mount *mount, int tree);
// Adds a file of /etc. A volume at the same path replaces it.
void contain_add_name(const char *target, int tree);
// Whether a volume is at that absolute path, above it, or below it.
bool contain_has_volume_at(const char *path);
// The first step, in the host's root. `inside` is where an image shows the sandbox; NULL: there is
// no image.
void contain_fill_sandbox(const char *sandbox, const char *inside);
// The second step, in the container's final root, after /proc, /sys and /dev.
void contain_show_volumes(void);

// ---- contain_acl.c ----

// Lets that user write to the mount's source, if it is a directory. A failure is only a warning.
void contain_add_writer(const struct contain_mount *mount, uid_t uid);

// ---- namespaces of other kinds ----

// From now on, root refuses a namespace that a task has made.
void contain_guard_namespaces(void);
// Opens a namespace of the parent container.
int contain_open_namespace(const char *file);
// Joins the namespace of `file` ("/proc/PID/ns/ipc"). A pid namespace applies only to later
// children.
void contain_join(const char *file);
void contain_separate_ipc(void);
// contain_copy_shm clones the /dev/shm mount of the namespace `mounts`, or of this one for "".
// contain_put_shm attaches the clone, in whatever namespace and root are current then.
int contain_copy_shm(const char *mounts);
void contain_put_shm(int tree);
void contain_make_shm(int64_t size); // mounts a new one; 0: the kernel's default size
// Mounts /proc for the current pid namespace.
void contain_show_processes(void);

// ---- a root from an image ----

struct contain_root {
    const char *store;   // the directory that holds the layers
    const char *layers;  // their names, colon-separated, top first
    const char *base;    // a lowest layer that holds the usual mount points; or NULL
    const char *place;   // this container's own directory, created if missing
    const char *image;   // its name, for errors
    const char *tally;   // the file ORDER_ROOT_COPIED; or NULL
    const char *project; // a directory whose XFS project the writable layer joins; or NULL
    enum order_backend backend;
    bool is_nosuid; // setuid bits and file capabilities have no effect
};
// Joins the layers into the directory ORDER_ROOT_MADE in `place`.
void contain_join_layers(const struct contain_root *root);
// The same, and returns a descriptor of the new root. It does not enter it.
int contain_make_root(const struct contain_root *root);
// ---- contain_copy.c ----
// Copies the layers to the empty directory `target`, which becomes a mount of its own.
void contain_copy_layers(const struct contain_root *root, const char *target);
// Copies what the directory `from` holds into the directory `to`.
void contain_copy_tree(int from, int to);
// Removes an entry of a directory with all that it holds, if it exists.
void contain_remove_tree(int fd, const char *name);
// Opens a separate stream over a directory; `fd` stays open. The reader skips "." and "..".
DIR *contain_open_list(int fd);
struct dirent *contain_read_list(DIR *dir);
// ---- contain_disk.c ----
// Makes what is written through a new overlay count for root->project. `upper` is its upper
// directory, opened before the mount.
void contain_join_project(const struct contain_root *root, int place, int upper);
// Adds the size of `copy` to root->tally; 0 for NULL.
void contain_tally(const struct contain_root *root, const char *copy);
// ---- contain_root.c ----
// Opens a path inside the root, and creates it if it is missing.
int contain_place(int root, const char *path, bool is_directory);
// Returns "/proc" or "/sys" if the image has a link there, else NULL. After the next mount, such a
// link may lead to the image's own files instead of the kernel's.
const char *contain_find_kernel_link(int root);
// Mounts /proc, /sys and /dev; then pivots into the root and closes `root`.
void contain_enter_root(int root);

// ---- cgroups (contain_cgroups.c) ----

// Mounts /sys/fs/cgroup, after the process has entered its cgroups and an image's root.
void contain_show_cgroups(void);
// Whether a process has another cgroup namespace; `file` is any file in its /proc/PID/ns. A session
// in its container then needs a new namespace, so that the session's path is the mount's root.
bool contain_has_other_cgroups(const char *file);
void contain_separate_cgroups(void);

// ---- networks ----

// Binds that port of the host until the supervisor ends, or exits if the port is in use.
void contain_hold_port(int port, bool is_udp);
// Joins the network namespace of `file`.
void contain_join_network(const char *file);
// Makes a UTS namespace, and sets the host name there.
void contain_set_hostname(const char *name);
// Adds `hosts`, `hostname` and `resolv.conf` of `folder` to the volumes, for /etc. NULL: those of
// the host's /etc, read-only.
void contain_add_names(const char *folder);
// Creates a device at an absolute path in the current root.
void contain_make_device(const char *path, int64_t major, int64_t minor, mode_t mode);

// ---- user ----

// Installs a seccomp filter: `size` bytes of struct sock_filter.
void contain_filter_calls(const void *filter, size_t size);

struct contain_user {
    bool has_user;
    uid_t uid;
    gid_t gid;
    gid_t *groups;
    size_t group_count;
    bool keeps_groups; // the process has its groups already
    // The bounding and the effective capabilities, one bit each. The effective ones survive exec,
    // even for a user other than root.
    bool has_bounding, has_effective;
    uint64_t bounding, effective;
};
void contain_become_user(const struct contain_user *user);
// After that: leaves no capability effective that the next exec would take away. False: it failed.
bool contain_lower_capabilities(const struct contain_user *user);

// ---- an early task (contain_task.c) ----

// Starts the task that these records describe, and exits if it needs no executor. Otherwise returns
// the executor's last argument; ORDER_REPLY_FD may then be closed. NULL: the task has not begun.
char *contain_start_task(struct order_reader reader, const char *order_start,
                         const struct contain_user *user);
