// SPDX-License-Identifier: Apache-2.0
//
// An "order" is the list of instructions that the agent passes to a helper program on an inherited
// descriptor. Each record is a tag, a size, that many bytes and a NUL. The agent resolves and
// checks everything; the helper only carries it out. During an upgrade, a running agent starts
// the helpers of the next release. So a tag keeps its number and its meaning.

#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>

// The helpers' descriptors after 0, 1 and 2. ORDER_RUN_FD exists only with ORDER_SUPERVISE.
// ORDER_TTY_FD is a terminal's master side, which the supervisor keeps for a later agent.
enum { ORDER_FD = 3, ORDER_REPLY_FD = 4, ORDER_FD_COUNT = 5, ORDER_RUN_FD = 5, ORDER_TTY_FD = 6 };

// The PATH of containers that are given none.
#define ORDER_PATH_DEFAULT "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// The kinds of records. Numbers are int64_t in the machine's byte order.
// For ORDER_SHM_SIZE: the size of the node's /dev/shm, and its rule on running programs.
enum { ORDER_SHM_LIKE_NODES = 1 };

enum order_tag : uint32_t {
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
    // Number: stay as the command's parent, and write two lines to ORDER_RUN_FD: the own pid, and
    // later the command's status from waitpid. 1: the command outlives the agent. 0: it is killed
    // when the agent ends. Behind the number, a second such record may hold the records of a task
    // to start early (src/programs/contain_task.c).
    ORDER_SUPERVISE,
    // Number, ignored: make standard input the controlling terminal of the new session.
    ORDER_TERMINAL,
    ORDER_OOM_SCORE,       // text: for /proc/self/oom_score_adj
    ORDER_MOUNT_NAMESPACE, // text: the file of a mount namespace to join
    // Texts: the members of struct contain_mount (contain.h) for the next mount.
    ORDER_MOUNT_BASE,
    ORDER_MOUNT_SOURCE,
    ORDER_MOUNT_SANDBOX,
    ORDER_MOUNT_TARGET,
    // Number: enum order_mount_option, or-ed. Adds the volume. All are mounted at the end, in a
    // new mount namespace, and sorted (src/programs/contain_volumes.c).
    ORDER_MOUNT,
    ORDER_BOUNDING,  // number: capabilities as bits, as contain.h has them
    ORDER_EFFECTIVE, // number: the same
    // Three numbers for the next ORDER_SECRET: 1 if read-only, the owner's uid, the gid.
    ORDER_SECRET_OWNER,
    ORDER_SECRET, // bytes: the content of a file in memory, mounted like ORDER_MOUNT
    // Texts: the members of struct contain_root (contain.h). ORDER_ROOT mounts the root.
    ORDER_ROOT_STORE,
    ORDER_ROOT_LAYERS,
    ORDER_ROOT_IMAGE,
    ORDER_ROOT_BASE,
    ORDER_ROOT_BACKEND, // number: enum order_backend
    ORDER_ROOT_NOSUID,  // number, ignored: mount the root nosuid
    ORDER_ROOT_VOLUME,  // text: only join the layers there, to mount ORDER_ROOT_MADE later
    ORDER_ROOT,
    ORDER_ROOT_SANDBOX, // text: where the sandbox (ORDER_MOUNT_SANDBOX) appears in the root
    ORDER_FILE_OUTSIDE, // number, ignored: ORDER_FILE is on the host, not in the image
    ORDER_NETWORK,      // text: the file of a network namespace to join
    ORDER_HOSTNAME,     // text: the container's host name
    ORDER_NAMES,        // text: a folder with `hosts`, `hostname` and `resolv.conf` for its /etc
    // Text: the file of a pid namespace to join, or "" for a new one. It comes after
    // ORDER_SUPERVISE; the records after it are carried out inside that namespace.
    ORDER_PROCESSES,
    ORDER_IPC,       // text: the same for an IPC namespace
    ORDER_SHM_SIZE,  // number: bytes of a new /dev/shm; 0: the kernel's default
    ORDER_SHM_SHARE, // text: the mount namespace whose /dev/shm to share; "": the current one
    // A text, then three numbers: a device's path, and its major, minor and mode. For images only.
    ORDER_DEVICE_PATH,
    ORDER_DEVICE,
    ORDER_SECCOMP,    // bytes: struct sock_filter, repeated
    ORDER_ROOT_TALLY, // texts: further members of struct contain_root
    ORDER_ROOT_PROJECT,
    // These describe an early task, together with ORDER_FILE, _ARGUMENT, _ENVIRONMENT and
    // _DIRECTORY.
    ORDER_TASK_INFO,    // bytes: its TaskInfo, for the executor
    ORDER_TASK_PREPARE, // two numbers: the arguments that are the shell's; 1 to append to the files
    ORDER_TASK_STDOUT,  // texts: the files that the shell would open
    ORDER_TASK_STDERR,
    // Numbers: enum order_oci_number. The container runs by Docker's rules (oci/README.md). It
    // comes after the records of namespaces, and before those of the root.
    ORDER_OCI,
    // Three numbers, for a session in such a container: the pids of its supervisor, of its first
    // process, and of the parent of that process.
    ORDER_OCI_JOIN,
    ORDER_OCI_USER,      // text: USER
    ORDER_OCI_DIRECTORY, // text: the program's working directory
    ORDER_OCI_VARIABLE,  // text, repeated: NAME=value for the program; the later one counts
    ORDER_OCI_VOLUME,    // text, repeated: a VOLUME of the image
    ORDER_OCI_GROUPS,    // numbers: the owner's gid on the host, and then all her groups
    ORDER_OCI_ACCOUNT,   // text: the owner's line for /etc/passwd; the program then has her ids
    // Two numbers, repeated: a mapped port of the host, and 1 for UDP. It precedes ORDER_NETWORK.
    ORDER_HOLD_PORT,
    // These four need ORDER_OCI.
    ORDER_SECRET_MODE,    // number: of the next ORDER_SECRET; with S_IFDIR, that is a bundle
    ORDER_MOUNT_SUB_PATH, // text: the next ORDER_MOUNT shows only this directory of its source
    ORDER_TMPFS,          // two numbers: bytes or 0, and the mode; mounted like ORDER_MOUNT
    ORDER_UPLOAD,         // a bundle: it is copied into the volume at ORDER_MOUNT_TARGET
    // number: this uid may write to the directory that the last ORDER_MOUNT_SOURCE has named
    ORDER_MOUNT_WRITER,
    // Three texts, with NULs between: a lease file (lease.h), the file that freezes the container,
    // and the word to write there. It comes after ORDER_SUPERVISE.
    ORDER_LEASE,
    // Number, ignored: make a mount namespace that shares whatever mounts the current one shares.
    // It only lets the agent tell which files are this container's. A refusal is no error.
    ORDER_SAME_MOUNTS,
};
_Static_assert(ORDER_TASK_STDERR == 55 && ORDER_OCI_VOLUME == 61, "new tags go at the end");

enum order_oci_number {
    ORDER_OCI_FIRST_ID, // id N in the container is this plus N on the host, except for 0
    ORDER_OCI_ROOT_UID, // on the host
    ORDER_OCI_ROOT_GID,
    ORDER_OCI_OWNER,        // the uid of the task's user
    ORDER_OCI_CAPABILITIES, // the bounding set
    ORDER_OCI_SHM_SIZE,     // bytes; 0: the kernel's default
    ORDER_OCI_OPTIONS,      // enum order_oci_option, or-ed
    ORDER_OCI_NUMBER_COUNT,
};
enum order_oci_option {
    ORDER_OCI_HAS_EXECUTOR = 1, // ORDER_FILE is a command executor, which stays on the host
    ORDER_OCI_HAS_TERMINAL = 2,
    ORDER_OCI_LACKS_CHECKS = 4, // that executor will run no command check
    ORDER_OCI_HAS_INIT = 8,     // that executor's program is process 2
    ORDER_OCI_READ_ONLY = 16,   // the image's files
    ORDER_OCI_HAS_GPU_DRIVER = 32,
};
// The supervisor of such a container keeps its order here. Sessions take their settings from it.
enum { ORDER_KEPT_FD = 41 };

// An ORDER_PRCTL with this option, which changes nothing, has further numbers: the processors to
// run on, for the supervisor too.
#define ORDER_PRCTL_PROCESSORS PR_GET_DUMPABLE

// The file of a namespace to join may be followed by a NUL and this letter. Root then refuses every
// namespace that a task has made.
#define ORDER_GUARD 'g'

// In the run file, this letter starts the line with the pid of the supervised process. The line is
// written before that process execs.
#define ORDER_RUN_INNER 'i'
// For an early task that line is repeated, with three more numbers: one
// of these, microseconds of processor time, and KiB of memory. The last such line counts. If the
// task has not begun after all, or has finished, the supervisor adds that at the end, with pid 0.
enum order_task_state { ORDER_TASK_NOT_BEGUN, ORDER_TASK_BEGUN, ORDER_TASK_FINISHED };
// With ORDER_OCI_HAS_EXECUTOR, this letter starts the line with the pid of the first process.
#define ORDER_RUN_FIRST 'p'
// This letter starts a line that the supervisor writes last, if no process of the container is
// left. The number after it means nothing.
#define ORDER_RUN_GONE 'g'

// The last argument of an executor whose task has begun: its pid, its status from waitpid or -1,
// the monotonic time of its start, and offset and size of ORDER_TASK_INFO in ORDER_FD.
#define ORDER_EARLY_TASK_FORMAT "--task=%d,%d,%lld,%zu,%zu"

enum order_mount_option {
    ORDER_MOUNT_READ_ONLY = 1,
    ORDER_MOUNT_SHARED = 2,    // mounts in it appear at its source as well
    ORDER_MOUNT_LINKED = 4,    // only create the source: the agent has made a link to it
    ORDER_MOUNT_FILLED = 8,    // with ORDER_OCI: it is the container's, and filled from the image
    ORDER_MOUNT_OF_OWNER = 16, // with ORDER_OCI: the source is opened with the owner's rights
    ORDER_MOUNT_OPTIONAL = 32, // with that: it is left out if she cannot open it
    ORDER_MOUNT_UNCOPIED = 64, // with ORDER_MOUNT_FILLED: it is the container's, but stays empty
};

enum order_uri_option {
    ORDER_URI_EXECUTABLE = 1,
    ORDER_URI_EXTRACT = 2,
    ORDER_URI_CACHED = 4, // the cache file is there and complete: take it
    ORDER_URI_REMOTE = 8, // the download may not connect to this machine's localhost
};

// In a container's place: a line for each of its images, with the bytes that were copied there.
#define ORDER_ROOT_COPIED "copied"
#define ORDER_ROOT_MADE "upper" // the joined layers, inside a container's place

// How the layers are joined into that directory.
enum order_backend {
    ORDER_BACKEND_ANY,     // overlayfs if it works there, else copying
    ORDER_BACKEND_OVERLAY, // overlayfs only
    ORDER_BACKEND_COPY,
};

// mesos-containerizer writes this to ORDER_REPLY_FD in one piece when it fails. `text` is cut to
// its length, without a NUL. If the guard has refused a namespace, a NUL and ORDER_GUARD follow.
struct order_reply {
    int32_t code; // errno, or 0
    char text[508];
};

// Instead, or before that, it may write one of these as an int32_t, which is no errno. They tell of
// an early task before the supervisor can. Nothing follows the second.
enum { ORDER_REPLY_NOT_BEGUN = -1, ORDER_REPLY_FINISHED = -2 };

struct order_reader {
    const char *at;
    const char *end;
};

struct order_record {
    enum order_tag tag;
    const char *data; // followed by a NUL that `size` does not count
    size_t size;
};

// Maps the whole order into memory, and never unmaps it. Returns 0 or a negative errno.
int order_map(int fd, struct order_reader *ret_reader);
// Returns 1 for a record, 0 at the end, and -EBADMSG for a malformed order.
int order_next(struct order_reader *reader, struct order_record *ret_record);
// Reads number `index` of a record. -EBADMSG: the record is too short.
int order_number(const struct order_record *record, size_t index, int64_t *ret_number);
