// SPDX-License-Identifier: Apache-2.0
//
// An OCI container's settings, ids and user namespace. The owner has all capabilities in that
// namespace, also from outside. So a process gives up the host's root before it enters, and cannot
// be traced until it executes.

#include "contain_oci.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/openat2.h>
#include <linux/securebits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "container/gpu_driver.h"

enum { NOBODY = 65534, TTY_GROUP = 5, ACCOUNTS_SIZE_MAX = 8 << 20 };

struct contain_oci contain_oci;

// ---- the settings ----

static int64_t read_number(const struct order_record *record, size_t index)
{
    int64_t number;
    errno = 0;
    if (order_number(record, index, &number) < 0)
        contain_fail("The order is malformed", NULL);
    return number;
}

static char **find_variable(const char *variable)
{
    size_t size = strcspn(variable, "=") + 1;
    char **at = contain_oci.variables;
    while (*at != NULL && strncmp(*at, variable, size) != 0)
        at++;
    return at;
}

void contain_oci_set_variable(const char *variable)
{
    struct contain_oci *c = &contain_oci;
    c->variables = realloc(c->variables, (c->variable_count + 2) * sizeof(*c->variables));
    if (c->variables == NULL)
        contain_fail("Failed to read the order", NULL);
    c->variables[c->variable_count] = c->variables[c->variable_count + 1] = NULL;
    char **at = find_variable(variable);
    c->variable_count += *at == NULL;
    *at = (char *)variable;
}

static void set_default(const char *name, const char *value)
{
    char *variable;
    if (asprintf(&variable, "%s=%s", name, value) < 0)
        contain_fail("Failed to set the variable", name);
    if (*find_variable(variable) == NULL)
        contain_oci_set_variable(variable);
    else
        free(variable);
}

static void take_numbers(const struct order_record *record)
{
    struct contain_oci *c = &contain_oci;
    c->is_on = c->is_outside = true;
    c->first_id = (uint32_t)read_number(record, ORDER_OCI_FIRST_ID);
    c->root_uid = (uid_t)read_number(record, ORDER_OCI_ROOT_UID);
    c->root_gid = (gid_t)read_number(record, ORDER_OCI_ROOT_GID);
    c->owner = (uid_t)read_number(record, ORDER_OCI_OWNER);
    c->shm_size = read_number(record, ORDER_OCI_SHM_SIZE);
    c->ids.has_bounding = true;
    c->ids.bounding = (uint64_t)read_number(record, ORDER_OCI_CAPABILITIES);
    c->has_gpu_driver = (read_number(record, ORDER_OCI_OPTIONS) & ORDER_OCI_HAS_GPU_DRIVER) != 0;
    c->user = "";
    c->directory = "/";
    contain_oci_set_variable("PATH=" ORDER_PATH_DEFAULT);
    if (c->is_session)
        return;
    c->has_executor = (read_number(record, ORDER_OCI_OPTIONS) & ORDER_OCI_HAS_EXECUTOR) != 0;
    c->has_init = (read_number(record, ORDER_OCI_OPTIONS) & ORDER_OCI_HAS_INIT) != 0;
    c->is_read_only = (read_number(record, ORDER_OCI_OPTIONS) & ORDER_OCI_READ_ONLY) != 0;
    c->has_checks = (read_number(record, ORDER_OCI_OPTIONS) & ORDER_OCI_LACKS_CHECKS) == 0;
    c->has_terminal = (read_number(record, ORDER_OCI_OPTIONS) & ORDER_OCI_HAS_TERMINAL) != 0;
}

// Reads the container's settings. A session gets the capabilities and the filter of its container.
static void take_settings(struct order_reader order, bool is_of_session)
{
    struct contain_oci *c = &contain_oci;
    struct order_record record;
    while (order_next(&order, &record) > 0) {
        if (!is_of_session)
            contain_owner_take_record(&record);
        if (record.tag == ORDER_OCI_USER)
            c->user = record.data;
        if (record.tag == ORDER_OCI_DIRECTORY)
            c->directory = record.data;
        if (record.tag == ORDER_OCI_VARIABLE)
            contain_oci_set_variable(record.data);
        if (record.tag == ORDER_TERMINAL && is_of_session)
            c->has_terminal = true;
        if (record.tag == ORDER_SECCOMP && !is_of_session)
            c->filter = record;
        if (record.tag == ORDER_EFFECTIVE && !is_of_session) {
            c->ids.has_effective = true;
            c->ids.effective = (uint64_t)read_number(&record, 0) & c->ids.bounding;
        }
    }
}

// ---- ids ----

static uint32_t shift(uint32_t id, uint32_t root)
{
    if (!contain_oci.is_outside)
        return id;
    return id == 0 ? root : contain_oci.first_id + (id < OCI_ID_COUNT ? id : NOBODY);
}

uid_t contain_host_uid(uid_t uid)
{
    return shift(uid, contain_oci.root_uid);
}

gid_t contain_host_gid(gid_t gid)
{
    return shift(gid, contain_oci.root_gid);
}

static bool is_mapped(uint32_t id, uint32_t root)
{
    return id == root || (id > contain_oci.first_id && id - contain_oci.first_id < OCI_ID_COUNT);
}

bool contain_oci_owns(const struct stat *file)
{
    return is_mapped(file->st_uid, contain_oci.root_uid) &&
           is_mapped(file->st_gid, contain_oci.root_gid);
}

void contain_give_to_root(int directory, const char *name)
{
    if (contain_oci.is_outside && fchownat(directory, name, contain_oci.root_uid,
                                           contain_oci.root_gid, AT_SYMLINK_NOFOLLOW) < 0)
        contain_fail("Failed to change the owner of", name);
}

// ---- the user namespace ----

// Takes other ids of the host, and keeps the capabilities.
static bool take_ids(uid_t uid, gid_t gid)
{
    // The owner's groups may be what opens her paths. They have no ids in the container.
    size_t count = contain_oci.has_host_paths ? contain_oci.owner_group_count : 0;
    return prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP + 0UL) == 0 &&
           setgroups(count, contain_oci.owner_groups) == 0 && setresgid(gid, gid, gid) == 0 &&
           setresuid(uid, uid, uid) == 0 && prctl(PR_SET_DUMPABLE, 0UL) == 0;
}

static void write_map(pid_t pid, const char *name, uint32_t root)
{
    char path[64], text[96];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    int size = snprintf(text, sizeof(text), "0 %u 1\n1 %u %d\n", root, contain_oci.first_id + 1,
                        OCI_ID_COUNT - 1);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || write(fd, text, (size_t)size) != size)
        contain_fail("Failed to give the container its range of ids, in", name);
    close(fd);
}

// Creates the user namespace as the owner, so that her executor can signal the processes in it. The
// creator keeps root's capabilities, so rules against ordinary users' namespaces do not apply.
static int make_users(void)
{
    int ends[2], code = ECHILD;
    pid_t pid = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid == 0) {
        bool is_made = take_ids(contain_oci.owner, contain_oci.root_gid) &&
                       prctl(PR_SET_PDEATHSIG, SIGKILL + 0UL) == 0 && unshare(CLONE_NEWUSER) == 0;
        code = is_made ? 0 : errno;
        if (write(ends[1], &code, sizeof(code)) > 0)
            pause();
        _exit(0);
    }
    if (pid < 0)
        contain_fail("Failed to make a user namespace", NULL);
    close(ends[1]);
    if (read(ends[0], &code, sizeof(code)) < 0 || (errno = code) != 0)
        contain_fail(code == ENOSPC ? "Failed to make a user namespace. Raise the node's sysctl "
                                      "user.max_user_namespaces"
                                    : "Failed to make a user namespace",
                     NULL);
    close(ends[0]);
    write_map(pid, "uid_map", contain_oci.root_uid);
    write_map(pid, "gid_map", contain_oci.root_gid);
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/ns/user", (int)pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        contain_fail("Failed to open", path);
    kill(pid, SIGKILL); // the supervisor reaps it
    return fd;
}

void contain_oci_enter_users(void)
{
    if (!take_ids(contain_oci.root_uid, contain_oci.root_gid) ||
        setns(contain_oci.users, CLONE_NEWUSER) < 0 || prctl(PR_SET_DUMPABLE, 0UL) < 0)
        contain_fail("Failed to enter the user namespace", NULL);
    contain_oci.is_outside = false;
}

void contain_oci_begin(const struct order_record *record, struct order_reader order)
{
    take_numbers(record);
    take_settings(order, false);
    contain_oci.order = order;
    contain_oci.users = make_users();
    if (dup3(ORDER_FD, ORDER_KEPT_FD, O_CLOEXEC) < 0)
        contain_fail("Failed to keep the order", NULL);
}

// ---- sessions ----

static int open_of_process(int64_t pid, const char *name)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        contain_fail("The container has ended", NULL);
    return fd;
}

// Reads the parent's pid. It parses from the last ')', since the process's name may hold anything.
static long read_parent(int64_t pid)
{
    char text[256] = "";
    int fd = open_of_process(pid, "stat");
    const char *end = read(fd, text, sizeof(text) - 1) > 0 ? strrchr(text, ')') : NULL;
    close(fd);
    return end != NULL ? strtol(end + strlen(") S "), NULL, 10) : 0;
}

void contain_oci_begin_session(const struct order_record *record, struct order_reader order)
{
    char name[32];
    int64_t first = read_number(record, 1);
    contain_oci.is_session = true;
    contain_oci.first = (int)syscall(SYS_pidfd_open, (pid_t)first, 0);
    contain_oci.users = open_of_process(first, "ns/user");
    snprintf(name, sizeof(name), "fd/%d", ORDER_KEPT_FD);
    int fd = open_of_process(read_number(record, 0), name);
    struct order_reader kept;
    struct order_record one;
    // If the pid was reused, it has another parent. If that happens later, the pidfd is useless.
    if (read_parent(first) == read_number(record, 2) && order_map(fd, &kept) == 0)
        for (struct order_reader reader = kept; order_next(&reader, &one) > 0;)
            if (one.tag == ORDER_OCI)
                take_numbers(&one);
    errno = 0;
    if (!contain_oci.is_on)
        contain_fail("The container has ended", NULL);
    close(fd);
    contain_oci.order = kept;
    take_settings(kept, false);
    take_settings(order, true);
}

void contain_oci_join(int pidfd, int kinds)
{
    if (setns(pidfd, kinds) < 0)
        contain_fail("Failed to join the container", NULL);
}

// ---- the user ----

// Reads an account file of the image. A file that is missing, or could block, counts as empty.
struct oci_text contain_oci_read_accounts(int root, const char *path)
{
    struct open_how how = {
        .flags = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
        .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS,
    };
    struct stat file = {0};
    int fd = (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
    size_t size = fd >= 0 && fstat(fd, &file) == 0 && S_ISREG(file.st_mode) ? file.st_size : 0;
    errno = EFBIG;
    char *data = size <= ACCOUNTS_SIZE_MAX ? malloc(size + 1) : NULL;
    ssize_t got = data == NULL ? -1 : size > 0 ? read(fd, data, size) : 0;
    if (got < 0)
        contain_fail("Failed to read the image's", path);
    close(fd);
    return (struct oci_text){data, (size_t)got};
}

void contain_oci_find_user(int root)
{
    static struct oci_account account;
    struct contain_oci *c = &contain_oci;
    if (c->account != NULL) { // the container's root is the owner
        c->ids.has_user = true;
        return;
    }
    struct oci_text passwd = contain_oci_read_accounts(root, "/etc/passwd");
    struct oci_text group = contain_oci_read_accounts(root, "/etc/group");
    enum oci_account_result result = oci_account_find(c->user, passwd, group, &account);
    free((void *)passwd.data);
    free((void *)group.data);
    errno = 0;
    if (result == OCI_ACCOUNT_NO_USER)
        contain_refuse("Unknown user", c->user,
                       ": the image's /etc/passwd has no such name. Give another, or a number");
    if (result == OCI_ACCOUNT_NO_GROUP)
        contain_refuse("Unknown group in", c->user,
                       ": the image's /etc/group has no such name. Give another, or a number");
    if (result == OCI_ACCOUNT_LARGE_ID)
        contain_refuse("The user", c->user,
                       " has an id above 65535, and a container has only the ids 0 to 65535");
    c->ids.has_user = true;
    c->ids.uid = account.uid;
    c->ids.gid = account.gid;
    c->ids.groups = account.groups;
    c->ids.group_count = account.group_count;
    c->ids.keeps_groups = c->has_host_paths && account.uid == 0;
    set_default("HOME", account.home);
}

// ---- the last step ----

// Enters the working directory as the container's root, without any of the host's rights.
static void enter_directory(void)
{
    int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = contain_place(root, contain_oci.directory, true);
    if (fchdir(fd) < 0)
        contain_fail("Failed to change to the directory", contain_oci.directory);
}

// Programs open /dev/stdout again, also after they have changed their user.
static void open_streams(void)
{
    struct stat stream;
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fstat(fd, &stream) == 0 && S_ISFIFO(stream.st_mode) && (stream.st_mode & S_IWOTH) == 0)
            (void)fchmod(fd, 0666);
    // The terminal has a path on the host, so it gets an owner of the container's.
    if (contain_oci.has_terminal && isatty(STDIN_FILENO))
        (void)!fchown(STDIN_FILENO, contain_oci.root_uid, contain_host_gid(TTY_GROUP));
}

// Runs the image's ldconfig as the container's root, without capabilities.
static void register_gpu_driver(void)
{
    const char *list = *find_variable("LD_LIBRARY_PATH=");
    char *longer;
    if (list != NULL && gpu_driver_wants_compat() &&
        asprintf(&longer, "LD_LIBRARY_PATH=" GPU_COMPAT_DIRECTORY ":%s", strchr(list, '=') + 1) > 0)
        contain_oci_set_variable(longer);
    pid_t pid = contain_oci.is_session ? -1 : fork();
    if (pid > 0)
        (void)waitpid(pid, NULL, 0);
    if (pid != 0)
        return;
    if (contain_oci.account != NULL)
        contain_owner_become();
    else
        contain_become_user(&(struct contain_user){.has_bounding = true});
    close(ORDER_REPLY_FD);
    gpu_driver_become_ldconfig();
}

void contain_oci_become_user(void)
{
    struct contain_oci *c = &contain_oci;
    char name[HOST_NAME_MAX + 1] = "";
    open_streams();
    if (c->account == NULL)
        contain_oci_enter_users();
    // The path of a program could lead through a descriptor of the host's, in /proc/self/fd.
    close(ORDER_FD);
    if (syscall(SYS_close_range, ORDER_REPLY_FD + 1, ~0U, 0) < 0)
        contain_fail("Failed to close descriptors", NULL);
    if (!c->ids.has_user)
        contain_oci_find_user(open("/", O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (c->has_terminal)
        (void)!fchown(STDIN_FILENO, contain_host_uid(c->ids.uid), (gid_t)-1);
    if (c->account == NULL)
        enter_directory();
    (void)gethostname(name, sizeof(name) - 1);
    set_default("HOSTNAME", name);
    if (c->has_terminal)
        set_default("TERM", "xterm");
    if (c->filter.data != NULL)
        contain_filter_calls(c->filter.data, c->filter.size);
    if (c->has_gpu_driver)
        register_gpu_driver();
    if (c->account != NULL) {
        contain_owner_become();
        enter_directory();
    } else {
        contain_become_user(&c->ids);
    }
    (void)prctl(PR_SET_DUMPABLE, 0UL);
}
