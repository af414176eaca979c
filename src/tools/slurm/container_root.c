// SPDX-License-Identifier: Apache-2.0
//
// The file system of a step's container: the image under a writable layer, with the node's /dev,
// /proc and /sys, and the user's mounts. The user makes all of it in her own user namespace, so she
// can mount exactly what she can open. Sources are opened on the node. Targets are resolved after
// the change of root, so the image's links lead to the image's files.

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pwd.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#ifndef FSOPEN_CLOEXEC // older C libraries lack the new calls' constants
#include <linux/mount.h>
#endif

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/gpu_driver.h"
#include "container/user_namespace.h"
#include "env/program.h"
#include "slurm/container.h"

enum { MOUNTS_MAX = 512, OPTIONS_SIZE_MAX = 4095, TEXT_SIZE_MAX = 4 << 20 };

#define DRIVER_TIMEOUT_NS (60 * NS_PER_S)

struct tree {
    struct container_mount mount;
    int fd; // a copy of the source's mounts, not yet attached
    size_t depth, number;
};

struct root {
    struct container_build *b;
    struct tree trees[MOUNTS_MAX];
    size_t count;
    const char *user, *group; // the entries for /etc/passwd and /etc/group, or NULL
    struct container_commands commands;
};

static bool is_on(const struct root *root, const char *word, bool is_default)
{
    const char *value = words_get(root->b->request, word);
    return value != NULL ? strcmp(value, "1") == 0 : is_default;
}

// ---- what is mounted ----

static int add_mount(struct root *root, struct container_mount mount, struct error *err)
{
    if (root->count == MOUNTS_MAX)
        return error_set(err, -E2BIG, "A container has at most %d mounts", MOUNTS_MAX);
    struct tree *tree = &root->trees[root->count];
    *tree = (struct tree){.mount = mount, .fd = -1, .number = root->count++};
    for (const char *at = mount.target; *at != '\0'; at++)
        tree->depth += *at == '/';
    return 0;
}

// Shows a path of the node at the same path, if it is there.
static void share(struct root *root, const char *path, unsigned attributes)
{
    if (path != NULL && path[0] == '/' && path[1] != '\0' &&
        (access(path, R_OK) == 0 || access(path, X_OK) == 0))
        (void)add_mount(root, (struct container_mount){path, path, .attributes = attributes}, NULL);
}

// Mounts NVIDIA's driver. Other makers' GPUs need only their devices.
static int add_driver(struct root *root, struct error *err)
{
    struct arena *arena = root->b->arena;
    if (getenv("SLURM_JOB_GPUS") == NULL || access("/dev/nvidiactl", F_OK) < 0)
        return 0;
    AUTO_FREE char *directory = path_own_directory();
    const struct program_order order = {
        .arguments =
            (const char *[]){arena_printf(arena, "%s/mesos-gpus", directory), "files", NULL},
        .timeout_ns = DRIVER_TIMEOUT_NS,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int r = program_run(&order, &result, err);
    if (r == 0 && result.end != PROGRAM_SUCCEEDED)
        r = error_set(err, -EIO, "Cannot find the driver of the GPUs: %s",
                      text_trim(result.output));
    struct words lines = words_split(arena, r == 0 ? result.output : NULL, '\n');
    WORDS_FOREACH (&lines, line) {
        struct words parts = words_split(arena, line, ' ');
        if (r < 0 || parts.count != 3)
            continue;
        const char *name = parts.items[1];
        const char *target =
            name[0] == '/' ? name : arena_printf(arena, GPU_DRIVER_DIRECTORY "/%s", name);
        const struct container_mount mount = {parts.items[2], target,
                                              .attributes = MOUNT_ATTR_RDONLY};
        r = add_mount(root, mount, err);
    }
    words_add(&root->b->config, "driver=1");
    return r;
}

// The account is looked up now, since the node's name service is out of reach in the image.
static int add_account(struct root *root, struct error *err)
{
    struct arena *arena = root->b->arena;
    const struct group *group = getgrgid(getegid());
    if (group != NULL)
        root->group = arena_printf(arena, "%s:x:%u:", group->gr_name, group->gr_gid);
    const struct passwd *user = getpwuid(geteuid());
    if (user != NULL)
        root->user = arena_printf(arena, "%s:x:%u:%u::%s:/bin/sh", user->pw_name, user->pw_uid,
                                  getegid(), user->pw_dir);
    const char *home = user != NULL ? arena_strdup(arena, user->pw_dir) : NULL;
    size_t count = root->count;
    if (is_on(root, "home", true))
        share(root, home, 0);
    if (is_on(root, "home", false) && root->count == count)
        return error_set(err, -ENOENT, "--container-mount-home: cannot open your home '%s'",
                         home != NULL ? home : "");
    return 0;
}

static int add_commands(struct root *root, struct error *err)
{
    const struct container_commands *c = &root->commands;
    int r = 0;
    root->commands = container_commands_find(root->b->arena);
    for (size_t i = 0; i < c->sources.count && r == 0; i++) {
        const struct container_mount mount = {c->sources.items[i], c->targets.items[i],
                                              .attributes = MOUNT_ATTR_RDONLY};
        r = access(mount.source, X_OK) == 0 ? add_mount(root, mount, err) : 0;
    }
    return r;
}

static int compare_trees(const void *one, const void *other)
{
    const struct tree *a = one, *b = other;
    if (a->depth != b->depth)
        return a->depth < b->depth ? -1 : 1;
    return a->number < b->number ? -1 : 1;
}

// An outer mount comes before those inside it. Of two at one path, the user's is seen.
static int list_mounts(struct root *root, const char *place, struct error *err)
{
    struct container_build *b = root->b;
    share(root, "/dev", 0);
    share(root, "/proc", 0);
    share(root, "/sys", 0);
    share(root, "/etc/hosts", MOUNT_ATTR_RDONLY);
    share(root, "/etc/resolv.conf", MOUNT_ATTR_RDONLY);
    share(root, b->sandbox, 0);
    share(root, getenv("PMIX_SERVER_TMPDIR"), 0);
    const char *tmp = arena_printf(b->arena, "%s/tmp", place);
    (void)mkdir(tmp, 0700);
    int r = add_mount(root, (struct container_mount){.source = tmp, .target = "/tmp"}, err);
    if (r == 0)
        r = add_account(root, err);
    if (r == 0)
        r = add_driver(root, err);
    if (r == 0)
        r = add_commands(root, err);
    struct words texts = words_split(b->arena, words_get(b->request, "mounts"), ',');
    WORDS_FOREACH (&texts, text) {
        struct container_mount mount = {0};
        if (r == 0)
            r = container_parse_mount(b->arena, text, &mount, err);
        if (r < 0)
            return r;
        if (mount.source != NULL && access(mount.source, X_OK) < 0 &&
            access(mount.source, W_OK) < 0 && access(mount.source, R_OK) < 0)
            return error_errno(err, -errno, "--container-mounts: cannot open '%s'", mount.source);
        r = add_mount(root, mount, err);
    }
    qsort(root->trees, root->count, sizeof(root->trees[0]), compare_trees);
    return r;
}

static int make_tmpfs(void)
{
    AUTO_CLOSE int context = (int)syscall(SYS_fsopen, "tmpfs", FSOPEN_CLOEXEC);
    if (context < 0 || syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        return -1;
    return (int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, 0);
}

static int open_source(struct tree *tree, struct error *err)
{
    const struct container_mount *mount = &tree->mount;
    unsigned depth = mount->is_flat ? 0 : AT_RECURSIVE;
    // Opening a directory lets an automounter mount it.
    int opened =
        mount->source != NULL ? open(mount->source, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    fd_close_at(&opened);
    tree->fd = mount->source == NULL ? make_tmpfs()
                                     : (int)syscall(SYS_open_tree, AT_FDCWD, mount->source,
                                                    OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | depth);
    struct mount_attr change = {.attr_set = mount->attributes,
                                .propagation = mount->is_private ? MS_PRIVATE : 0};
    if (tree->fd < 0 || syscall(SYS_mount_setattr, tree->fd, "", AT_EMPTY_PATH | AT_RECURSIVE,
                                &change, sizeof(change)) < 0)
        return error_errno(err, -errno, "Cannot mount '%s'",
                           mount->source != NULL ? mount->source : "tmpfs");
    return 0;
}

static int attach(struct tree *tree, struct error *err)
{
    const char *target = tree->mount.target;
    struct stat info;
    bool is_directory = fstat(tree->fd, &info) == 0 && S_ISDIR(info.st_mode);
    AUTO_FREE char *parent = mem_strndup(target, (size_t)(strrchr(target, '/') - target) + 1);
    int r = path_make_directories(is_directory ? target : parent, 0755, NULL);
    if (r == 0 && !is_directory && access(target, F_OK) < 0) {
        (void)unlink(target); // a link that leads nowhere
        r = file_write(target, "", 0, NULL);
    }
    if (r == 0 && syscall(SYS_move_mount, tree->fd, "", AT_FDCWD, target,
                          MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS) < 0)
        r = -errno;
    close(TAKE_FD(tree->fd));
    if (r < 0)
        return error_errno(err, r, "Cannot mount '%s' at '%s'",
                           tree->mount.source != NULL ? tree->mount.source : "tmpfs", target);
    return 0;
}

// ---- the image ----

// Mounts the overlay. It names directories by descriptors, which are short and have no separators.
static int mount_overlay(const char *lower, int writable)
{
    (void)mkdirat(writable, "upper", 0755);
    (void)mkdirat(writable, "work", 0755);
    AUTO_FREE char *options =
        mem_printf("%sindex=off,upperdir=%d/upper,workdir=%d/work,lowerdir=%s",
                   user_namespace_is_needed() ? "userxattr," : "", writable, writable, lower);
    if (strlen(options) > OPTIONS_SIZE_MAX)
        return -E2BIG;
    AUTO_FREE char *target = mem_printf("%d/root", writable);
    (void)mkdirat(writable, "root", 0755);
    if (chdir("/proc/self/fd") < 0 || mount("overlay", target, "overlay", 0, options) < 0 ||
        chdir(target) < 0)
        return -errno;
    return 0;
}

// Makes the joined layers the working directory.
static int join_layers(const struct container_build *b, struct error *err)
{
    struct words names = {.arena = b->arena};
    WORDS_FOREACH (&b->layers, layer) {
        int fd = open(layer, O_PATH | O_DIRECTORY | O_CLOEXEC); // it stays open until the end
        if (fd < 0)
            return error_errno(err, -errno, "Cannot open a layer of the image '%s'", b->image);
        words_addf(&names, "%d", fd);
    }
    const char *lower = words_join(&names, ":");
    AUTO_CLOSE int place = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r = mount_overlay(lower, place);
    // A sandbox on NFS or on overlayfs cannot hold the writable layer. Memory can, for one step.
    if (r == -EINVAL && words_get(b->request, "name") == NULL && fchdir(place) == 0 &&
        mount("tmpfs", "work", "tmpfs", 0, "mode=700") == 0) {
        AUTO_CLOSE int memory = open("work", O_PATH | O_DIRECTORY | O_CLOEXEC);
        r = mount_overlay(lower, memory);
    }
    return r < 0 ? error_errno(err, r, "Overlayfs cannot mount the image '%s' in %s", b->image,
                               b->sandbox)
                 : 0;
}

// Returns NULL if the image has no such regular file.
static const char *read_text(struct arena *arena, const char *path)
{
    AUTO_FREE char *text = NULL;
    struct stat info;
    size_t size;
    if (stat(path, &info) < 0 || !S_ISREG(info.st_mode) ||
        file_read(path, TEXT_SIZE_MAX, &text, &size, NULL) < 0)
        return NULL;
    return arena_strdup(arena, text);
}

static int put_account(struct arena *arena, const char *path, const char *entry, struct error *err)
{
    if (entry == NULL)
        return 0;
    const char *former = read_text(arena, path);
    const char *text = container_put_account(arena, former != NULL ? former : "", entry);
    (void)unlink(path);
    return file_write(path, text, strlen(text), err);
}

// Runs in the new root, before anything of the node is mounted there.
static int prepare_image(const struct root *root, struct error *err)
{
    struct container_build *b = root->b;
    if (b->source.path != NULL) {
        const char *rc = read_text(b->arena, "/etc/rc");
        container_parse_config(read_text(b->arena, "/etc/environment"), rc, &b->config);
        if (rc != NULL)
            words_add(&b->config, "rc=1");
    }
    if (words_get(&b->config, "workdir") != NULL)
        (void)path_make_directories(words_get(&b->config, "workdir"), 0755, NULL);
    container_commands_install(&root->commands);
    int r = path_make_directories("/etc", 0755, err);
    if (r == 0)
        r = put_account(b->arena, "/etc/passwd", root->user, err);
    if (r == 0)
        r = put_account(b->arena, "/etc/group", root->group, err);
    return r < 0 ? error_wrap(err, r, "Cannot prepare the image '%s'", b->image) : 0;
}

// ---- namespaces ----

static int separate(struct container_build *b, struct error *err)
{
    if (user_namespace_is_needed() && user_namespace_enter() < 0)
        return error_errno(err, -errno,
                           "Containers need user namespaces. An admin must allow them on this node "
                           "(sysctl user.max_user_namespaces, kernel.unprivileged_userns_clone, "
                           "kernel.apparmor_restrict_unprivileged_userns)");
    int r = b->source.path != NULL ? container_image_start_fuse(b, err) : 0;
    if (r == 0 && (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) < 0))
        r = error_errno(err, -errno, "Failed to make a mount namespace");
    return r;
}

// Enters a second user namespace, which shows the user's own ids as 0.
static int become_root(struct error *err)
{
    AUTO_FREE char *uids = mem_printf("0 %u 1", geteuid());
    AUTO_FREE char *gids = mem_printf("0 %u 1", getegid());
    if (unshare(CLONE_NEWUSER | CLONE_NEWNS) < 0)
        return error_errno(err, -errno, "--container-remap-root: cannot make a user namespace");
    int r = file_write("/proc/self/uid_map", uids, strlen(uids), err);
    return r == 0 ? file_write("/proc/self/gid_map", gids, strlen(gids), err) : r;
}

static int fill(struct root *root, const char *place, struct error *err)
{
    struct container_build *b = root->b;
    int r = 0;
    for (size_t i = 0; i < root->count && r == 0; i++)
        r = open_source(&root->trees[i], err);
    if (r == 0 && chdir(place) < 0)
        r = error_errno(err, -errno, "Cannot enter %s", place);
    if (r == 0 && b->source.path != NULL)
        r = container_image_mount_fuse(b, err);
    if (r == 0)
        r = join_layers(b, err);
    if (r == 0 &&
        (syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0 || chdir("/") < 0))
        r = error_errno(err, -errno, "Failed to make the image '%s' the root", b->image);
    if (r == 0)
        r = prepare_image(root, err);
    for (size_t i = 0; i < root->count && r == 0; i++)
        r = attach(&root->trees[i], err);
    return r;
}

static void register_driver(struct container_build *b)
{
    if (words_get(&b->config, "driver") == NULL)
        return;
    if (gpu_driver_wants_compat())
        words_add(&b->config, "compat=1");
    pid_t pid = fork();
    if (pid == 0)
        gpu_driver_become_ldconfig();
    if (pid > 0)
        waitpid(pid, NULL, 0);
}

int container_root_enter(struct container_build *b, struct error *err)
{
    struct root *root = arena_zalloc(b->arena, sizeof(*root));
    root->b = b;
    AUTO_FREE char *link = mem_printf("/proc/self/fd/%d", b->place);
    AUTO_FREE char *place = realpath(link, NULL);
    if (place == NULL)
        return error_errno(err, -errno, "Cannot find the container's directory");
    int r = list_mounts(root, place, err);
    if (r == 0)
        r = separate(b, err);
    if (r == 0)
        r = fill(root, place, err);
    if (r < 0)
        return r;
    register_driver(b);
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    if (!is_on(root, "writable", true) &&
        syscall(SYS_mount_setattr, AT_FDCWD, "/", 0, &read_only, sizeof(read_only)) < 0)
        return error_errno(err, -errno, "Failed to make the image read-only");
    if (!is_on(root, "root", false) || !user_namespace_is_needed())
        return 0;
    words_add(&b->config, "root=1");
    return become_root(err);
}

int container_fake_ids(struct error *err)
{
#define FAKE(call)                                                                                 \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##call, 0, 1),                                         \
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO) // with errno 0
#ifdef __aarch64__
    const unsigned architecture = AUDIT_ARCH_AARCH64;
#else
    const unsigned architecture = AUDIT_ARCH_X86_64; // on any other, the filter allows everything
#endif
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, architecture, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
#ifdef SYS_chown
        FAKE(chown),
        FAKE(lchown),
#endif
        FAKE(fchown),
        FAKE(fchownat),
        FAKE(setuid),
        FAKE(setgid),
        FAKE(setreuid),
        FAKE(setregid),
        FAKE(setresuid),
        FAKE(setresgid),
        FAKE(setgroups),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = {.len = ARRAY_COUNT(filter), .filter = filter};
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) < 0)
        return error_errno(err, -errno, "--container-remap-root: cannot filter system calls");
    return 0;
}
