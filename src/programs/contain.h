// SPDX-License-Identifier: Apache-2.0
//
// The steps of mesos-containerizer: a container's mounts, namespaces, root and user. A step that
// fails reports to the agent and exits.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "container/order.h"

// Reports "<what> '<object>'" and errno to the agent, and exits. `object` may be NULL.
_Noreturn void contain_fail(const char *what, const char *object);
// The same with the text "<before> '<object>'<after>".
_Noreturn void contain_refuse(const char *before, const char *object, const char *after);

// ---- mounts: the agent has made the mount points ----

// Joins the mount namespace of `file` ("/proc/PID/ns/mnt").
void contain_join_mounts(const char *file);
// Makes a new mount namespace as a copy of the current one. Later mounts outside propagate into it,
// but not the other way.
void contain_separate_mounts(void);

struct contain_mount {
    const char *base; // `source` is below this directory, without links; "": it is absolute
    const char *source;
    const char *sandbox; // the same for a relative `target`
    const char *target;  // an absolute one is inside `root`, and created if missing
    int root;            // from contain_make_root; -1: the host's, where `target` must exist
    bool is_read_only;
    bool is_shared; // mounts made inside it also appear at `source` on the host
};
// Bind-mounts `source` recursively at `target`.
void contain_bind(const struct contain_mount *mount);
// The same with descriptors. `name` is for error messages.
void contain_bind_place(int source, int target, bool is_read_only, const char *name);

// ---- namespaces of other kinds ----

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
    const char *store;  // the directory that holds the layers
    const char *layers; // their names, colon-separated, top first
    const char *base;   // a lowest layer that holds the usual mount points; or NULL
    const char *place;  // this container's own directory, created if missing
    const char *image;  // its name, for errors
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
// ---- contain_root.c ----
// Opens a path inside the root, and creates it if it is missing.
int contain_place(int root, const char *path, bool is_directory);
enum { CONTAIN_NAMES = 3 }; // hosts, hostname and resolv.conf in /etc
// Mounts the sandbox at `sandbox_directory`, and /proc, /sys and /dev; then pivots into the root
// and closes `root`. `names` come from contain_take_names, or are all -1.
void contain_enter_root(int root, const char *sandbox, const char *sandbox_directory,
                        const int names[CONTAIN_NAMES]);

// Mounts a file with these bytes at the mount's `target`. It is in memory that is never swapped,
// and only its owner can read it.
void contain_put_secret(const struct contain_mount *mount, uid_t uid, gid_t gid, const void *data,
                        size_t size);

// ---- networks ----

// Joins the network namespace of `file`.
void contain_join_network(const char *file);
// Makes a UTS namespace, and sets the host name there.
void contain_set_hostname(const char *name);
// Makes detached mounts of the three files in `folder`. They can be attached later, where the
// folder is not visible.
void contain_take_names(const char *folder, int trees[CONTAIN_NAMES]);
// Attaches them in /etc of an image (`root`), or of the host's root (-1) in our own mount
// namespace. In an image, the host's file replaces any that is -1.
void contain_show_names(int root, const int trees[CONTAIN_NAMES]);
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
    // The bounding and the effective capabilities, one bit each. The effective ones survive exec,
    // even for a user other than root.
    bool has_bounding, has_effective;
    uint64_t bounding, effective;
};
void contain_become_user(const struct contain_user *user);
