// SPDX-License-Identifier: Apache-2.0
//
// The written order that the agent hands to its helper programs on an inherited descriptor: a
// sequence of records, each a tag, a size and that many bytes ending in NUL. The agent resolves and
// checks everything; the helper only carries it out. Both sides are of one build, so the format has
// no versions.

#pragma once

#include <stddef.h>
#include <stdint.h>

// Descriptors of the helper programs, beside 0, 1 and 2.
// ORDER_RUN_FD is there with ORDER_SUPERVISE only. With a terminal the supervisor also keeps the
// master's side of it (ORDER_TTY_FD), for a later agent to take over.
enum { ORDER_FD = 3, ORDER_REPLY_FD = 4, ORDER_FD_COUNT = 5, ORDER_RUN_FD = 5, ORDER_TTY_FD = 6 };

// What containers get that are given no PATH.
#define ORDER_PATH_DEFAULT "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// What stands in a record. Numbers are int64_t in memory order.
enum order_tag {
    ORDER_DIRECTORY = 1,   // text: working directory; for the fetcher the sandbox
    ORDER_FILE,            // text: what to exec, looked up in PATH when it has no slash
    ORDER_ARGUMENT,        // text, repeated: argv from [0] on
    ORDER_ENVIRONMENT,     // text, repeated: NAME=value
    ORDER_CGROUP,          // text, repeated: files to write "0" into
    ORDER_RLIMIT,          // three numbers, repeated: resource, soft, hard
    ORDER_PRCTL,           // two numbers, repeated: option, value
    ORDER_UID,             // number; setuid when present
    ORDER_GID,             // number; setgid when present
    ORDER_GROUP,           // number, repeated; setgroups when a uid is present
    ORDER_FRAMEWORKS_HOME, // text (fetcher)
    ORDER_STALL_TIMEOUT,   // number: seconds (fetcher)
    ORDER_URI,             // text: begins an item (fetcher); the tags below describe it
    ORDER_URI_OUTPUT,      // text: relative path in the sandbox
    ORDER_URI_OPTIONS,     // number: enum order_uri_option, or-ed
    ORDER_URI_CACHE_FILE,  // text: absolute path of its file in the cache
    // Number: stay as the parent of what is run, and write to ORDER_RUN_FD, a line each: the own
    // pid; and in the end the status of what was run, as waitpid gives it. With 1 what is run goes
    // on when the agent ends; with 0 it is ended then.
    ORDER_SUPERVISE,
    // Number, not read: a session of its own, whose terminal is what standard input is.
    ORDER_TERMINAL,
    ORDER_OOM_SCORE,       // text: for /proc/self/oom_score_adj
    ORDER_MOUNT_NAMESPACE, // text: the file of a namespace of mounts to begin in
    // Texts that say of the next mount what contain.h's struct contain_mount has.
    ORDER_MOUNT_BASE,
    ORDER_MOUNT_SOURCE,
    ORDER_MOUNT_SANDBOX,
    ORDER_MOUNT_TARGET,
    // Number: enum order_mount_option, or-ed; mounts it. Before the first one the mounts become
    // own.
    ORDER_MOUNT,
    ORDER_BOUNDING,  // number: capabilities as bits, as contain.h has them
    ORDER_EFFECTIVE, // number: the same
    // Three numbers: 1 for read-only, the owner's uid and gid. Of the next ORDER_SECRET.
    ORDER_SECRET_OWNER,
    ORDER_SECRET, // bytes: the content of a file in memory, mounted like ORDER_MOUNT
    // Texts that say of the container's root what contain.h's struct contain_root has. The last one
    // mounts it; mounts that follow are made in it.
    ORDER_ROOT_STORE,
    ORDER_ROOT_LAYERS,
    ORDER_ROOT_IMAGE,
    ORDER_ROOT_BASE,
    ORDER_ROOT_BACKEND, // number: enum order_backend
    ORDER_ROOT_NOSUID,  // number, not read: programs in it get no other user's rights
    ORDER_ROOT_VOLUME,  // text: only makes it in that place, for a mount from ORDER_ROOT_MADE there
    ORDER_ROOT,
    ORDER_ROOT_SANDBOX, // text: where the sandbox (ORDER_MOUNT_SANDBOX) appears in it
    ORDER_FILE_OUTSIDE, // number, not read: ORDER_FILE is the agent's, not the image's
    ORDER_NETWORK,      // text: the file of a namespace of networks to begin in
    ORDER_HOSTNAME,     // text: of its own
    ORDER_NAMES,        // text: a folder with `hosts`, `hostname` and `resolv.conf` for its /etc
    // Text: the file of a namespace of process numbers to run in, or "" for a new one. Behind
    // ORDER_SUPERVISE; what follows is done in there.
    ORDER_PROCESSES,
    ORDER_IPC,       // text: the same of IPC
    ORDER_SHM_SIZE,  // number: bytes of a new /dev/shm; 0: as the kernel has it
    ORDER_SHM_SHARE, // text: the file of the namespace of mounts whose /dev/shm appears; or "": own
    // Text, and three numbers: a device's place, and its major, minor and mode. In an image only.
    ORDER_DEVICE_PATH,
    ORDER_DEVICE,
    ORDER_SECCOMP, // bytes: struct sock_filter, repeated
};

// In ORDER_RUN_FD's file, before the pid of the process that is run behind its supervisor: a line
// of its own, there before that process executes anything.
#define ORDER_RUN_INNER 'i'
// There, with some number, when the supervisor ended with nothing left of what it adopted: all that
// came of the container is gone.
#define ORDER_RUN_GONE 'g'

enum order_mount_option {
    ORDER_MOUNT_READ_ONLY = 1,
    ORDER_MOUNT_SHARED = 2, // mounts in it appear at its source as well
};

enum order_uri_option {
    ORDER_URI_EXECUTABLE = 1,
    ORDER_URI_EXTRACT = 2,
    ORDER_URI_CACHED = 4, // the cache file is there and complete: take it
};

#define ORDER_ROOT_MADE "upper" // beneath a place: the layers as one directory

// How they become that.
enum order_backend {
    ORDER_BACKEND_ANY,     // by overlayfs if that works there, else by copying
    ORDER_BACKEND_OVERLAY, // only so
    ORDER_BACKEND_COPY,
};

// What mesos-containerizer writes to ORDER_REPLY_FD when it fails, in one piece: `text` as far as
// it goes, without a NUL.
struct order_reply {
    int32_t code; // errno's, 0 when there is none
    char text[508];
};

struct order_reader {
    const char *at;
    const char *end;
};

struct order_record {
    enum order_tag tag;
    const char *data; // followed by a NUL that `size` does not count
    size_t size;
};

// Maps the whole order from `fd` for good. 0 or a negative errno.
int order_map(int fd, struct order_reader *ret_reader);
// 1: a record; 0: the end; -EBADMSG: not an order.
int order_next(struct order_reader *reader, struct order_record *ret_record);
// Number `index` of a record of numbers. -EBADMSG when it is not there.
int order_number(const struct order_record *record, size_t index, int64_t *ret_number);
