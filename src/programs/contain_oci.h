// SPDX-License-Identifier: Apache-2.0
//
// The steps of mesos-containerizer for OCI containers (src/io/container/oci/README.md). Root makes
// all mounts and all other namespaces, as for any image, and enters the user namespace last.

#pragma once

#include <sys/stat.h>

#include "contain.h"
#include "container/oci/accounts.h"

// ---- contain_oci.c: settings, ids and the user namespace ----

struct contain_oci {
    bool is_on;      // all other members are set only then
    bool is_outside; // of the user namespace, so ids are the host's
    bool is_session; // it joins a running container, and has that container's settings
    bool has_executor, has_terminal, has_checks, has_init, is_read_only, has_gpu_driver;
    uint32_t first_id;
    uid_t root_uid, owner; // on the host
    gid_t root_gid;
    int64_t shm_size;
    const char *user;      // USER, or ""
    const char *directory; // the working directory
    char **variables;      // NULL-terminated
    size_t variable_count;
    struct order_record filter; // of seccomp; `data` may be NULL
    struct contain_user ids;    // inside, from contain_oci_find_user on; and the capabilities
    int users;                  // the user namespace
    int first;                  // of a session: a pidfd of the container's first process
    struct order_reader order;
    gid_t *owner_groups; // on the host, her own first; none if the owner is root
    size_t owner_group_count;
    const char *account; // ORDER_OCI_ACCOUNT, or NULL
    bool has_host_paths; // which were opened with her rights
};
extern struct contain_oci contain_oci;

// Each takes the settings from the whole order, before any fork. The first makes the user
// namespace, and keeps the order for sessions. The second finds the container to join.
void contain_oci_begin(const struct order_record *record, struct order_reader order);
void contain_oci_begin_session(const struct order_record *record, struct order_reader order);
// Adds a variable, "NAME=value", or replaces the one of that name.
void contain_oci_set_variable(const char *variable);

// The host's id for an id in the container. Without `is_outside`, the id itself.
uid_t contain_host_uid(uid_t uid);
gid_t contain_host_gid(gid_t gid);
// Whether the container's root may do anything with this file.
bool contain_oci_owns(const struct stat *file);
// With `is_outside`: gives an entry to the container's root. No user may reach its directory.
void contain_give_to_root(int directory, const char *name);

// Reads a file of /etc in the directory `root`. The caller frees its data.
struct oci_text contain_oci_read_accounts(int root, const char *path);
// Resolves USER with the files in the directory `root`.
void contain_oci_find_user(int root);
// Gives up the host's root, and becomes the container's, with all capabilities there.
void contain_oci_enter_users(void);
// Joins the other namespaces of the container whose first process has that pidfd.
void contain_oci_join(int pidfd, int kinds);
// The last step before a program is executed: the user namespace, the working directory, seccomp,
// the user. It closes all descriptors above ORDER_REPLY_FD.
void contain_oci_become_user(void);

// ---- contain_oci_owner.c: the owner's paths and account ----

// Takes what this record of the container's order says about its owner, if anything.
void contain_owner_take_record(const struct order_record *record);
// Returns a tree of a host's path, which is opened with the owner's rights. If she cannot open it,
// it exits, or returns -1 if the path `is_optional`.
int contain_owner_copy_mounts(const char *path, bool is_optional);
// With `account`: writes the owner and her groups into the image, before anything is mounted there.
void contain_owner_add_account(int root);
// With `account`: takes the owner's ids, instead of entering the user namespace.
void contain_owner_become(void);

// ---- contain_oci_files.c: owners of files ----

// Returns a read-only mount of the store that shows the host's ids for the images', attached in
// `place`. Returns -1 if the kernel or the file system cannot do that.
int contain_map_store(const char *store, int place);
// For other kernels: gives each file below `path` the host's ids for its own.
void contain_shift_owners(const char *path, const char *image);
// Lets the container's root and its user write in the sandbox.
void contain_share_sandbox(const char *sandbox);
// `pid` is the result of a fork. Returns only if the child has succeeded.
void contain_await_child(pid_t pid, const char *failure, const char *path);
// As contain_place, with only the rights of the container's root.
int contain_oci_place(int root, const char *path, bool is_directory);
// Mounts the image's VOLUMEs, and then makes the root read-only if the order says so. Call it in
// the new root, after the other volumes.
void contain_add_image_volumes(void);
// Gives the volume `tree` to the container's root, if it is the owner's and that is another user.
void contain_claim_volume(int tree);
// If the volume `tree` is empty, copies the image's directory at `path` into it.
void contain_fill_volume(int root, const char *path, int tree);

// ---- contain_oci_mounts.c: further kinds of mounts ----

// Takes ORDER_SECRET_MODE, ORDER_MOUNT_SUB_PATH, ORDER_TMPFS and ORDER_UPLOAD. Returns false for
// other records.
bool contain_oci_take_mount(struct contain_mount *next, const struct order_record *record);
// Returns a writable tree in memory with the bundle's files. `name` is for error messages.
int contain_unpack_bundle(const char *data, size_t size, const char *name);
// Closes `tree`, and returns a tree of `sub_path` in it. Call it in the container's root.
int contain_narrow_tree(int tree, const char *sub_path);
// Makes the mount at `path` read-only, but not the mounts below it.
void contain_protect_mount(const char *path);

// ---- contain_oci_upload.c: an uploaded directory that the container may write ----

// Notes an ORDER_UPLOAD for the volume that was added at `target` (contain_volumes.c).
void contain_add_upload(const char *target, const struct order_record *upload);
// Brings the upload's files into the directory `sub_path` of the volume `tree`.
void contain_copy_upload(int tree, const char *sub_path, const struct order_record *upload);

// ---- contain_executor.c: a command task, whose executor stays outside (oci/request.h) ----

// Forks the container's first process, and returns false there. In the parent it returns once that
// process is ready.
bool contain_split_executor(void);
// Returns the executor's last argument. It forks the spawner, so call it after the rlimits and the
// OOM score are set.
char *contain_prepare_executor(void);
// In the first process: reports that it is ready, and executes the executor's request.
_Noreturn void contain_await_request(void);
