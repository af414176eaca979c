// SPDX-License-Identifier: Apache-2.0
//
// mesos-containerizer becomes a container's first process. It reads an order (order.h) from
// descriptor 3, enters the cgroups, switches to the user and execs. It reports errors on descriptor
// 4 (struct order_reply), which closes when the exec succeeds. It decides nothing: the agent has
// resolved and checked everything. Every container starts through it, so it is linked statically
// with musl, which starts quickly. For a supervised container it forks (supervise.h). It may also
// start the task of a command executor (contain_task.c).

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "contain_oci.h"
#include "container/order.h"
#include "container/output_handover.h"
#include "container/sandbox_open.h"
#include "output_copy.h"
#include "supervise.h"
#include "supervise_lease.h"

static _Noreturn void end_with(const struct order_reply *reply)
{
    size_t size = offsetof(struct order_reply, text) + strlen(reply->text);
    _exit(write(ORDER_REPLY_FD, reply, size) < 0 ? 2 : 1);
}

void contain_fail(const char *what, const char *object)
{
    struct order_reply reply = {.code = errno};
    if (object != NULL)
        snprintf(reply.text, sizeof(reply.text), "%s '%s'", what, object);
    else
        snprintf(reply.text, sizeof(reply.text), "%s", what);
    end_with(&reply);
}

void contain_refuse(const char *before, const char *object, const char *after)
{
    struct order_reply reply = {.code = errno};
    // Cut a long object, not the text around it.
    int room = (int)(sizeof(reply.text) - strlen(before) - strlen(after) - sizeof(" ''"));
    snprintf(reply.text, sizeof(reply.text), "%s '%.*s'%s", before, room, object, after);
    end_with(&reply);
}

void contain_refuse_namespace(const char *file)
{
    struct order_reply reply = {.code = 0};
    snprintf(reply.text, sizeof(reply.text),
             "Refusing to join '%.300s': the parent container's first process has entered a user "
             "namespace of its own. Let a child of that process enter it",
             file);
    size_t size = strlen(reply.text) + 1;
    reply.text[size++] = ORDER_GUARD;
    _exit(write(ORDER_REPLY_FD, &reply, offsetof(struct order_reply, text) + size) < 0 ? 2 : 1);
}

void contain_tell_agent(int32_t news)
{
    signal(SIGPIPE, SIG_IGN); // the agent may have ended
    (void)write(ORDER_REPLY_FD, &news, sizeof(news));
    signal(SIGPIPE, SIG_DFL);
}

// The C library's first allocation costs four system calls, and mappings that a fork has to copy.
void *contain_allocate(size_t count, size_t size)
{
    static max_align_t room[4096 / sizeof(max_align_t)];
    static size_t used;
    size_t left = (sizeof(room) / sizeof(room[0]) - used) * sizeof(room[0]);
    if (count > left / size)
        return calloc(count, size);
    void *start = room + used;
    used += (count * size + sizeof(room[0]) - 1) / sizeof(room[0]);
    return start;
}

static _Noreturn void fail_malformed(void)
{
    errno = 0;
    contain_fail("The order is malformed", NULL);
}

// ---- the order ----

struct plan {
    const char *directory;
    const char *file;
    char **arguments; // [-1] is left free for the shell, in case the file is a script
    size_t argument_count;
    char **environment;
    size_t environment_count;
    struct contain_user user;
    struct contain_mount mount; // the next one
    uid_t secret_uid;           // of the next secret
    gid_t secret_gid;
    bool has_own_mounts;
    struct contain_root root;
    const char *root_sandbox;
    int root_fd; // -1: the agent's root
    bool is_file_outside;
    int file_fd; // the host's file, with is_file_outside
    bool has_names;
    bool is_supervised;
    struct supervision supervision;
    const char *filter; // the seccomp filter, or NULL
    size_t filter_size;
    pid_t supervisor; // its pid in this process's namespace
    bool shows_processes, has_parents_mounts;
    int shm;          // a mount for /dev/shm; -1: none
    int64_t shm_size; // of a new /dev/shm; -1: none
    bool has_terminal;
    const char *oom_score;     // NULL: unchanged
    struct order_reader task;  // the records of an early task, if any
    struct order_reader order; // all records
    bool has_network;          // of its own
    bool is_forked;            // the supervisor has stayed behind
    bool is_outside_oci;       // this process becomes the executor of an OCI container
};

static int64_t number_of(const struct order_record *record, size_t index)
{
    int64_t number;
    if (order_number(record, index, &number) < 0)
        fail_malformed();
    return number;
}

// Counts the entries of the order's lists, and allocates them.
static void make_room(struct plan *plan, struct order_reader reader)
{
    size_t arguments = 0, variables = 0, groups = 0;
    struct order_record record;
    int more;
    while ((more = order_next(&reader, &record)) > 0) {
        arguments += record.tag == ORDER_ARGUMENT;
        variables += record.tag == ORDER_ENVIRONMENT;
        groups += record.tag == ORDER_GROUP;
        if (record.tag == ORDER_SUPERVISE && record.size > sizeof(int64_t))
            plan->supervision.has_task = true; // the fork may come before this record
    }
    if (more < 0)
        fail_malformed();
    arguments++; // an early task adds one, and so does an OCI container
    // Both lists end in NULL.
    char **texts = contain_allocate(1 + arguments + 1 + variables + 1, sizeof(*texts));
    plan->user.groups = contain_allocate(groups + 1, sizeof(*plan->user.groups));
    if (texts == NULL || plan->user.groups == NULL)
        contain_fail("Failed to read the order", NULL);
    plan->arguments = texts + 1;
    plan->environment = plan->arguments + arguments + 1;
}

static void write_file(const char *file, const char *text)
{
    int fd = open(file, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        contain_fail("Failed to open", file);
    if (write(fd, text, strlen(text)) < 0)
        contain_fail("Failed to write", file);
    close(fd);
}

// This and the functions like it return false for a record that is not theirs.
static bool take_user_record(struct contain_user *user, const struct order_record *record)
{
    switch (record->tag) {
    case ORDER_UID:
        user->uid = (uid_t)number_of(record, 0);
        user->has_user = true;
        return true;
    case ORDER_GID:
        user->gid = (gid_t)number_of(record, 0);
        return true;
    case ORDER_GROUP:
        user->groups[user->group_count++] = (gid_t)number_of(record, 0);
        return true;
    case ORDER_BOUNDING:
        user->bounding = (uint64_t)number_of(record, 0);
        user->has_bounding = true;
        return true;
    case ORDER_EFFECTIVE:
        user->effective = (uint64_t)number_of(record, 0);
        user->has_effective = true;
        return true;
    default:
        return false;
    }
}

static void separate_mounts(struct plan *plan)
{
    if (!plan->has_own_mounts)
        contain_separate_mounts();
    plan->has_own_mounts = true;
}

// Mounts /proc once. It is right already if both the mounts and the pids are the parent's.
static void show_processes(struct plan *plan)
{
    const char *processes = plan->supervision.processes;
    if (processes == NULL || plan->shows_processes ||
        (processes[0] != '\0' && plan->has_parents_mounts))
        return;
    plan->shows_processes = true;
    separate_mounts(plan);
    contain_show_processes();
}

static bool take_root_record(struct plan *plan, const struct order_record *record)
{
    switch (record->tag) {
    case ORDER_ROOT_STORE:
        plan->root.store = record->data;
        return true;
    case ORDER_ROOT_LAYERS:
        plan->root.layers = record->data;
        return true;
    case ORDER_ROOT_IMAGE:
        plan->root.image = record->data;
        return true;
    case ORDER_ROOT_BASE:
        plan->root.base = record->data;
        return true;
    case ORDER_ROOT_TALLY:
        plan->root.tally = record->data;
        return true;
    case ORDER_ROOT_PROJECT:
        plan->root.project = record->data;
        return true;
    case ORDER_ROOT_NOSUID:
        plan->root.is_nosuid = true;
        return true;
    case ORDER_ROOT_BACKEND:
        plan->root.backend = (enum order_backend)number_of(record, 0);
        return true;
    case ORDER_ROOT_VOLUME:
        separate_mounts(plan);
        plan->root.place = record->data;
        plan->root.base = NULL;
        contain_join_layers(&plan->root);
        return true;
    case ORDER_ROOT:
        separate_mounts(plan);
        plan->root.place = record->data;
        plan->root_fd = contain_make_root(&plan->root);
        if (contain_oci.is_on) {
            if (contain_oci.account != NULL)
                contain_owner_add_account(plan->root_fd);
            contain_oci_find_user(plan->root_fd);
            contain_share_sandbox(plan->mount.sandbox);
        }
        return true;
    case ORDER_ROOT_SANDBOX:
        plan->root_sandbox = record->data;
        return true;
    case ORDER_FILE_OUTSIDE:
        plan->is_file_outside = true;
        return true;
    default:
        return false;
    }
}

static void add_volume(const struct contain_mount *mount, int64_t options)
{
    if ((options & ORDER_MOUNT_OF_OWNER) == 0) {
        contain_add_volume(mount, -1);
        return;
    }
    struct contain_mount of_owner = *mount;
    of_owner.is_of_owner = true;
    int tree = contain_owner_copy_mounts(mount->source, (options & ORDER_MOUNT_OPTIONAL) != 0);
    if (tree >= 0)
        contain_add_volume(&of_owner, tree);
}

static bool take_mount_record(struct plan *plan, const struct order_record *record)
{
    switch (record->tag) {
    case ORDER_MOUNT_NAMESPACE:
        contain_join_mounts(record->data);
        plan->has_parents_mounts = true;
        show_processes(plan); // the parent's /proc may not show this process
        return true;
    case ORDER_SAME_MOUNTS:
        (void)unshare(CLONE_NEWNS);
        return true;
    case ORDER_MOUNT_BASE:
        plan->mount.base = record->data;
        return true;
    case ORDER_MOUNT_SOURCE:
        plan->mount.source = record->data;
        return true;
    case ORDER_MOUNT_SANDBOX:
        plan->mount.sandbox = record->data;
        return true;
    case ORDER_MOUNT_TARGET:
        plan->mount.target = record->data;
        return true;
    case ORDER_MOUNT:
        if ((number_of(record, 0) & ORDER_MOUNT_LINKED) != 0) {
            close(contain_open_source(&plan->mount));
            return true;
        }
        separate_mounts(plan);
        plan->mount.is_read_only = (number_of(record, 0) & ORDER_MOUNT_READ_ONLY) != 0;
        plan->mount.is_shared = (number_of(record, 0) & ORDER_MOUNT_SHARED) != 0;
        plan->mount.is_filled = (number_of(record, 0) & ORDER_MOUNT_FILLED) != 0;
        plan->mount.is_uncopied = (number_of(record, 0) & ORDER_MOUNT_UNCOPIED) != 0;
        add_volume(&plan->mount, number_of(record, 0));
        plan->mount.sub_path = NULL;
        return true;
    case ORDER_MOUNT_WRITER:
        contain_add_writer(&plan->mount, (uid_t)number_of(record, 0));
        return true;
    case ORDER_SECRET_OWNER:
        plan->mount.is_read_only = number_of(record, 0) != 0;
        plan->secret_uid = (uid_t)number_of(record, 1);
        plan->secret_gid = (gid_t)number_of(record, 2);
        return true;
    case ORDER_SECRET:
        separate_mounts(plan);
        plan->mount.is_shared = plan->mount.is_filled = false;
        contain_add_volume(&plan->mount,
                           contain_make_secret(&plan->mount, plan->secret_uid, plan->secret_gid,
                                               record->data, record->size));
        plan->mount.mode = 0;
        return true;
    default:
        return contain_oci_take_mount(&plan->mount, record);
    }
}

// Many scripts signal their own process group when they end, and that must not kill the supervisor.
static void leave_session(void)
{
    if (setsid() < 0)
        contain_fail("Failed to start a session", NULL);
}

static void begin_supervision(struct plan *plan)
{
    plan->supervisor = supervise_fork(&plan->supervision);
    plan->is_forked = true;
    // An early task makes its own session. This process then needs one only to become the executor.
    if (!plan->supervision.has_task)
        leave_session();
}

static bool take_space_record(struct plan *plan, const struct order_record *record)
{
    switch (record->tag) {
    case ORDER_PROCESSES:
        // The supervisor stays outside the namespace; the remaining records are handled inside.
        plan->supervision.processes = record->data;
        begin_supervision(plan);
        return true;
    case ORDER_HOLD_PORT:
        contain_hold_port((int)number_of(record, 0), number_of(record, 1) != 0);
        return true;
    case ORDER_NETWORK:
        contain_join_network(record->data);
        plan->has_network = true;
        return true;
    case ORDER_HOSTNAME:
        contain_set_hostname(record->data);
        return true;
    case ORDER_NAMES:
        contain_add_names(record->data);
        plan->has_names = true;
        return true;
    case ORDER_IPC:
        if (record->size > 0)
            contain_join(record->data);
        else
            contain_separate_ipc();
        return true;
    case ORDER_SHM_SIZE:
        plan->shm_size = number_of(record, 0);
        return true;
    case ORDER_SHM_SHARE:
        plan->shm = contain_copy_shm(record->data);
        return true;
    case ORDER_SECCOMP:
        plan->filter = record->data;
        plan->filter_size = record->size;
        return true;
    case ORDER_DEVICE_PATH:
    case ORDER_DEVICE:
    case ORDER_RLIMIT:
        return true; // handled later, by make_devices and set_rlimits
    default:
        return false;
    }
}

// The network's namespace is the host root's, so the container's capabilities do not count there.
static void open_network(void)
{
    write_file("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
    write_file("/proc/sys/net/ipv4/ping_group_range", "0 2147483647");
}

static void begin_oci(struct plan *plan, const struct order_record *record)
{
    contain_oci_begin(record, plan->order);
    if (plan->has_network)
        open_network();
    plan->supervision.processes = contain_oci.has_executor ? NULL : "";
    plan->supervision.is_first = true;
    begin_supervision(plan);
    plan->is_outside_oci = contain_oci.has_executor && contain_split_executor();
    if (!plan->is_outside_oci && setgroups(0, NULL) < 0)
        contain_fail("Failed to set the supplementary groups", NULL);
}

static bool take_oci_record(struct plan *plan, const struct order_record *record)
{
    static char processes[64];
    switch (record->tag) {
    case ORDER_OCI:
        begin_oci(plan, record);
        return true;
    case ORDER_OCI_JOIN:
        contain_oci_begin_session(record, plan->order);
        snprintf(processes, sizeof(processes), "/proc/%d/ns/pid", (int)number_of(record, 1));
        if (contain_has_other_cgroups(processes))
            contain_separate_cgroups();
        plan->supervision.processes = processes;
        begin_supervision(plan);
        return true;
    case ORDER_OCI_USER:
    case ORDER_OCI_DIRECTORY:
    case ORDER_OCI_VARIABLE:
    case ORDER_OCI_VOLUME:
    case ORDER_OCI_GROUPS:
    case ORDER_OCI_ACCOUNT:
        return true; // contain_oci.c reads them
    default:
        return plan->is_outside_oci; // mounts are for the container, not for its executor
    }
}

static bool asks_for_guard(const struct order_record *record)
{
    if (record->tag != ORDER_MOUNT_NAMESPACE && record->tag != ORDER_PROCESSES &&
        record->tag != ORDER_IPC && record->tag != ORDER_SHM_SHARE)
        return false;
    size_t size = strlen(record->data);
    return size < record->size && record->data[size + 1] == ORDER_GUARD;
}

// If the processors have gone offline, the task runs on the others.
static void take_processors(const struct order_record *record)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    for (size_t i = 2; i < record->size / sizeof(int64_t); i++)
        CPU_SET((size_t)number_of(record, i), &set);
    (void)sched_setaffinity(0, sizeof(set), &set);
}

static void take_output_pipes(const struct order_record *record)
{
    output_copy_prepare();
    if (number_of(record, 2) > 0)
        output_copy_rotate_at(number_of(record, 2), (int)number_of(record, 3));
    if (number_of(record, 1) == ORDER_OUTPUT_HANDOVER)
        output_copy_offer_handover();
}

// Cgroups, networks and images are acted on as they are met; the rest is collected.
static void take_record(struct plan *plan, const struct order_record *record)
{
    if (asks_for_guard(record))
        contain_guard_namespaces();
    switch (record->tag) {
    case ORDER_DIRECTORY:
        plan->directory = record->data;
        return;
    case ORDER_FILE:
        plan->file = record->data;
        return;
    case ORDER_ARGUMENT:
        plan->arguments[plan->argument_count++] = (char *)record->data;
        return;
    case ORDER_ENVIRONMENT:
        plan->environment[plan->environment_count++] = (char *)record->data;
        return;
    case ORDER_CGROUP:
        write_file(record->data, "0"); // enters the cgroup
        return;
    case ORDER_PRCTL:
        if (number_of(record, 0) == ORDER_PRCTL_PROCESSORS)
            take_processors(record);
        else if (number_of(record, 0) == ORDER_PRCTL_OUTPUT_PIPES)
            take_output_pipes(record);
        else if (prctl((int)number_of(record, 0), number_of(record, 1), 0, 0, 0) < 0)
            contain_fail("Failed to prepare the process", NULL);
        return;
    case ORDER_SUPERVISE:
        plan->is_supervised = true;
        plan->supervision.ends_with_agent = number_of(record, 0) == 0;
        plan->task = (struct order_reader){.at = record->data + sizeof(int64_t),
                                           .end = record->data + record->size};
        return;
    case ORDER_LEASE:
        supervise_lease_take(record);
        return;
    case ORDER_OOM_SCORE:
        plan->oom_score = record->data;
        return;
    case ORDER_TERMINAL:
        plan->has_terminal = true;
        return;
    default:
        if (!take_user_record(&plan->user, record) && !take_oci_record(plan, record) &&
            !take_mount_record(plan, record) && !take_root_record(plan, record) &&
            !take_space_record(plan, record))
            fail_malformed();
    }
}

// ---- becoming the container ----

// Returns only on failure, with errno set.
static void run(const char *file, char **arguments, char **variables)
{
    execve(file, arguments, variables);
    if (errno == ENOEXEC && !contain_oci.is_on) {
        // Run a script without "#!" through the shell, as execvp(3) does and Docker does not.
        arguments--;
        arguments[0] = (char *)"/bin/sh";
        arguments[1] = (char *)file;
        execve(arguments[0], arguments, variables);
    }
}

static const char *search_path(char **variables)
{
    for (size_t i = 0; variables[i] != NULL; i++)
        if (strncmp(variables[i], "PATH=", 5) == 0)
            return variables[i] + 5;
    return ORDER_PATH_DEFAULT;
}

// Searches PATH and execs, like glibc's execvpe(3); musl's does not run scripts. An empty entry
// means the working directory.
void contain_execute(const char *file, char **arguments, char **variables)
{
    if (file[0] == '\0' || strchr(file, '/') != NULL) {
        run(file, arguments, variables);
        return;
    }
    bool is_denied = false;
    const char *end;
    for (const char *at = search_path(variables);; at = end + 1) {
        end = strchrnul(at, ':');
        char path[PATH_MAX];
        int size = snprintf(path, sizeof(path), "%.*s%s%s", (int)(end - at), at,
                            end > at ? "/" : "", file);
        if (size < (int)sizeof(path)) {
            run(path, arguments, variables);
            if (errno == EACCES)
                is_denied = true;
            else if (errno != ENOENT && errno != ENOTDIR && errno != ENODEV && errno != ESTALE &&
                     errno != ETIMEDOUT)
                return;
        }
        if (*end == '\0')
            break;
    }
    errno = is_denied ? EACCES : ENOENT;
}

static void find_and_run(const struct plan *plan)
{
    if (plan->is_file_outside)
        syscall(SYS_execveat, plan->file_fd, "", plan->arguments, plan->environment, AT_EMPTY_PATH);
    else
        contain_execute(plan->file, plan->arguments, plan->environment);
}

// In an image, a missing working directory is created.
static void enter_directory(const struct plan *plan)
{
    if (plan->root_fd >= 0 && plan->directory[0] == '/') {
        int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
        int fd = contain_place(root, plan->directory, true);
        if (fchdir(fd) < 0)
            contain_fail("Failed to change to the directory", plan->directory);
        close(fd);
        close(root);
    } else {
        int fd = sandbox_open(plan->directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || fchdir(fd) < 0)
            contain_fail("Failed to change to the directory", plan->directory);
        close(fd);
    }
}

static void enter_root(struct plan *plan)
{
    if (plan->has_names)
        separate_mounts(plan);
    else if (plan->root_fd >= 0)
        contain_add_names(NULL);
    contain_fill_sandbox(plan->mount.sandbox, plan->root_sandbox);
    if (plan->root_fd < 0)
        return;
    plan->file_fd = plan->is_file_outside ? open(plan->file, O_PATH | O_CLOEXEC) : -1;
    if (plan->is_file_outside && plan->file_fd < 0)
        contain_fail("Failed to open", plan->file);
    const char *link = contain_find_kernel_link(plan->root_fd);
    errno = 0;
    if (link != NULL && contain_oci.is_on)
        contain_refuse("The image has a link at", link, ". Make it a directory");
    contain_enter_root(plan->root_fd);
    if (link == NULL)
        contain_show_cgroups();
}

// Enters the root, and mounts /proc and /dev/shm for the namespaces. An image has its own /proc.
static void show_spaces(struct plan *plan)
{
    if (plan->shm_size >= 0 || plan->shm >= 0)
        separate_mounts(plan);
    enter_root(plan);
    if (plan->root_fd < 0)
        show_processes(plan);
    if (plan->shm_size >= 0)
        contain_make_shm(plan->shm_size);
    if (plan->shm >= 0)
        contain_put_shm(plan->shm);
}

// Creates the order's devices in the container's final root.
static void make_devices(struct order_reader reader)
{
    const char *path = NULL;
    struct order_record record;
    while (order_next(&reader, &record) > 0)
        if (record.tag == ORDER_DEVICE_PATH)
            path = record.data;
        else if (record.tag == ORDER_DEVICE && path != NULL)
            contain_make_device(path, number_of(&record, 0), number_of(&record, 1),
                                (mode_t)number_of(&record, 2));
}

// Runs after the mounts, which need a descriptor each.
static void set_rlimits(struct order_reader reader)
{
    struct order_record record;
    while (order_next(&reader, &record) > 0) {
        if (record.tag != ORDER_RLIMIT)
            continue;
        struct rlimit limit = {
            .rlim_cur = (rlim_t)number_of(&record, 1),
            .rlim_max = (rlim_t)number_of(&record, 2),
        };
        if (setrlimit((int)number_of(&record, 0), &limit) < 0)
            contain_fail("Failed to set a resource limit", NULL);
    }
}

// Without CAP_SYS_RESOURCE the score cannot go below the one that the agent was given. The process
// then keeps the agent's.
static void set_oom_score(int proc, const char *score)
{
    static const char file[] = "/proc/self/oom_score_adj";
    int fd = openat(proc, file + strlen("/proc/"), O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        contain_fail("Failed to open", file);
    if (write(fd, score, strlen(score)) < 0 && errno != EACCES)
        contain_fail("Failed to write", file);
    close(fd);
}

static char *try_early(const struct plan *plan, const char *order_start)
{
    // Without an executor the launch must fail, while the task can still go to another agent.
    if (access(plan->file, X_OK) < 0)
        return NULL;
    // This process speaks to the agent and the supervisor, so the task's user must not trace it.
    if (plan->user.has_user && prctl(PR_SET_DUMPABLE, 0UL) < 0)
        return NULL;
    return contain_start_task(plan->task, order_start, &plan->user);
}

// Returns only if the task is left to the executor's own start.
static void start_early(struct plan *plan, const char *order_start)
{
    char *argument = try_early(plan, order_start);
    if (argument == NULL) {
        contain_tell_agent(ORDER_REPLY_NOT_BEGUN);
        return;
    }
    plan->arguments[plan->argument_count++] = argument;
    (void)setsid(); // only the leader of a process group can fail, and this process is none
    find_and_run(plan);
    dprintf(STDERR_FILENO, "Failed to execute '%s': %s\n", plan->file, strerror(errno));
    _exit(1);
}

static void show_mounts(struct plan *plan)
{
    show_spaces(plan);
    make_devices(plan->order);
    contain_show_volumes();
}

// What every process gets, in its final root. `proc` is the host's /proc, and is closed.
static void set_up_process(struct plan *plan, int proc)
{
    set_rlimits(plan->order);
    umask(022);
    if (plan->is_supervised && !plan->is_forked)
        begin_supervision(plan);
    if (plan->oom_score != NULL)
        set_oom_score(proc, plan->oom_score);
    close(proc); // or the command's path could lead through it
}

static void take_terminal(const struct plan *plan)
{
    if (plan->has_terminal && ioctl(STDIN_FILENO, TIOCSCTTY, 0) < 0)
        contain_fail("Failed to take the terminal", NULL);
}

// Becomes the first process of an OCI container, or a session in one.
static _Noreturn void become_oci(struct plan *plan, int proc)
{
    if (!contain_oci.is_session) {
        show_mounts(plan);
        contain_add_image_volumes();
    } else {
        set_rlimits(contain_oci.order); // its container's
    }
    set_up_process(plan, proc);
    take_terminal(plan);
    if (contain_oci.is_session)
        contain_oci_join(contain_oci.first,
                         CLONE_NEWNS | CLONE_NEWIPC | CLONE_NEWNET | CLONE_NEWUTS);
    contain_oci_become_user();
    if (contain_oci.has_executor)
        contain_await_request();
    supervise_bind(plan->supervisor);
    contain_try_connect(plan->file, plan->arguments);
    contain_execute(plan->file, plan->arguments, contain_oci.variables);
    contain_fail("Failed to execute", plan->file);
}

int main(void)
{
    if (fcntl(ORDER_FD, F_SETFD, FD_CLOEXEC) < 0 ||
        fcntl(ORDER_REPLY_FD, F_SETFD, FD_CLOEXEC) < 0) {
        fputs("mesos-containerizer is started by mesos-agent only\n", stderr);
        return 2;
    }
    struct order_reader reader;
    int code = order_map(ORDER_FD, &reader);
    if (code < 0) {
        errno = -code;
        contain_fail("Failed to read the order", NULL);
    }
    struct plan plan = {
        .root_fd = -1,
        .shm = -1,
        .shm_size = -1,
        .order = reader,
    };
    int proc = open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC); // before a volume can replace it
    make_room(&plan, reader);
    struct order_record record;
    while (order_next(&reader, &record) > 0)
        take_record(&plan, &record);
    if (plan.directory == NULL || plan.file == NULL || plan.argument_count == 0)
        fail_malformed();
    if (plan.is_outside_oci)
        plan.filter = NULL;
    else if (contain_oci.is_on)
        become_oci(&plan, proc);
    else
        show_mounts(&plan);
    enter_directory(&plan);
    set_up_process(&plan, proc);
    if (plan.is_outside_oci)
        plan.arguments[plan.argument_count++] = contain_prepare_executor();
    take_terminal(&plan);
    // This comes first, so that no agent can take a task that has run for one that has not.
    bool may_start_early = supervise_announce_task();
    // The agent trusts the run file, so no process of the task's user may hold it.
    if (plan.is_supervised)
        close(ORDER_RUN_FD);
    // The filter comes before the change of user, whose system calls any usual profile allows.
    if (plan.filter != NULL)
        contain_filter_calls(plan.filter, plan.filter_size);
    contain_become_user(&plan.user);
    if (plan.is_supervised)
        supervise_bind(plan.supervisor);
    if (may_start_early)
        start_early(&plan, plan.order.at);
    if (plan.supervision.has_task)
        leave_session();
    contain_try_connect(plan.file, plan.arguments);
    // Signals need no reset: the agent's spawn left them at their defaults, and unblocked.
    find_and_run(&plan);
    if (plan.is_file_outside && errno == ENOENT)
        contain_fail("Only what is linked statically can run in an image, unlike", plan.file);
    contain_fail("Failed to execute", plan.file);
}
