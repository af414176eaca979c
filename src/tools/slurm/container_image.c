// SPDX-License-Identifier: Apache-2.0
//
// The image of a step's container. mesos-image pulls a registry's image into the user's own store
// on this node (container/user_stores.h), with her own logins. squashfuse serves a squashfs file.

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/order.h"
#include "container/user_stores.h"
#include "env/program.h"
#include "proto/image.pb-c.h"
#include "slurm/container.h"
#include "wire/wire.h"

enum { TEXT_SIZE_MAX = 4 << 20, FUSE_FD = 3 };

#define FUSE_LOG "squashfuse.log"
#define RESOLVE_TIMEOUT_NS (15 * NS_PER_S)

// Returns NULL if the file cannot be read.
static char *read_text(struct arena *arena, const char *path)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    return file_read(path, TEXT_SIZE_MAX, &text, &size, NULL) == 0 ? arena_strdup(arena, text)
                                                                   : NULL;
}

// ---- from a registry ----

// Returns the directory that has the user's store, and locks it. If the agent offers none, the
// images last only as long as the job's sandbox.
static const char *open_store(struct container_build *b, const char **ret_registry)
{
    const char *agents = NULL;
    for (const char *at = b->sandbox; (at = strstr(at, "/slaves/")) != NULL; at++)
        agents = at;
    const char *own = arena_printf(b->arena, "%s/containers", b->sandbox);
    if (agents == NULL)
        return own;
    const char *work_dir = arena_strndup(b->arena, b->sandbox, (size_t)(agents - b->sandbox));
    const char *path = arena_printf(b->arena, "%s/" USER_STORES "/%u", work_dir, geteuid());
    *ret_registry =
        read_text(b->arena, arena_printf(b->arena, "%s/" USER_STORES_REGISTRY, work_dir));
    (void)mkdir(path, 0700);
    struct stat info;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &info) < 0 || info.st_uid != geteuid() || flock(fd, LOCK_SH) < 0)
        return own;
    b->store_lock = TAKE_FD(fd);
    return path;
}

// As in enroot, a password may be $NAME, ${NAME} or $(COMMAND). Only the commands for Docker Hub
// and the image's own registry run. A password that gives nothing stays as it is.
static const char *expand_password(const void *ctx, const char *machine, const char *password)
{
    const struct container_build *b = ctx;
    const char *value = NULL;
    bool is_docker_hub = text_starts_with(machine, "https://");
    if (text_starts_with(password, "$(") &&
        (is_docker_hub || text_starts_with(b->source.reference, machine))) {
        const char *script = arena_printf(b->arena, "printf %%s \"%s\"", password);
        const struct program_order order = {
            .arguments = (const char *[]){"/bin/sh", "-c", script, NULL},
            .timeout_ns = 60 * NS_PER_S,
            PROGRAM_FDS(-1, PROGRAM_OUTPUT, STDERR_FILENO),
        };
        AUTO_PROGRAM_RESULT struct program_result result = {0};
        if (program_run(&order, &result, NULL) == 0)
            value = arena_strdup(b->arena, result.output);
    } else if (password[0] == '$') {
        bool has_braces = password[1] == '{' && text_ends_with(password, "}");
        const char *name = password + 1 + has_braces;
        value = getenv(arena_strndup(b->arena, name, strlen(name) - has_braces));
    }
    return value != NULL && value[0] != '\0' ? value : password;
}

// The user's logins for enroot count before those for Docker.
static int find_logins(const struct container_build *b, struct words *args, const char **ret_input,
                       struct error *err)
{
    const struct passwd *user = getpwuid(getuid());
    const char *home = user != NULL ? user->pw_dir : "", *login = b->source.login;
    const char *directory = getenv("ENROOT_CONFIG_PATH");
    const char *of_enroot = directory != NULL
                                ? arena_printf(b->arena, "%s/.credentials", directory)
                                : arena_printf(b->arena, "%s/.config/enroot/.credentials", home);
    const char *text = read_text(b->arena, of_enroot);
    const char *config =
        text != NULL ? container_parse_credentials(b->arena, text, login, expand_password, b)
                     : NULL;
    if (config == NULL && login != NULL)
        return error_set(err, -EACCES,
                         "The image '%s' needs the line 'machine REGISTRY login %s password ...' "
                         "in %s",
                         b->image, login, of_enroot);
    if (config != NULL)
        words_add(args, "--image_config=file:///dev/fd/0");
    const char *of_docker = arena_printf(b->arena, "%s/.docker/config.json", home);
    if (login == NULL && access(of_docker, R_OK) == 0)
        words_addf(args, "--docker_config=file://%s", of_docker);
    *ret_input = config;
    return 0;
}

// Runs mesos-image for the image, with the user's logins. `options` has its command, too.
static int run_helper(const struct container_build *b, const struct words *options, int errors,
                      int64_t timeout_ns, struct program_result *ret_result, struct error *err)
{
    AUTO_FREE char *directory = path_own_directory();
    struct words args = {.arena = b->arena};
    const char *input = NULL;
    words_addf(&args, "%s/mesos-image", directory);
    WORDS_FOREACH (options, word)
        words_add(&args, word);
    words_add(&args, b->source.reference);
    int r = find_logins(b, &args, &input, err);
    if (r < 0)
        return r;
    const struct program_order order = {.arguments = args.items,
                                        .input = input,
                                        .input_size = input != NULL ? strlen(input) : 0,
                                        .timeout_ns = timeout_ns,
                                        PROGRAM_FDS(PROGRAM_INPUT, PROGRAM_OUTPUT, errors)};
    return program_run(&order, ret_result, err);
}

int container_image_pin(struct arena *arena, const char *image, const char **ret_pinned,
                        struct error *err)
{
    struct container_build b = {.arena = arena, .image = image};
    int r = container_parse_image(arena, image, &b.source, err);
    if (r < 0)
        return r;
    if (b.source.path != NULL || strchr(b.source.reference, '@') != NULL) {
        *ret_pinned = image;
        return 0;
    }
    const struct words options = words_split(arena, "resolve", ' ');
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    r = run_helper(&b, &options, PROGRAM_ERRORS, RESOLVE_TIMEOUT_NS, &result, err);
    if (r < 0)
        return r;
    if (result.end != PROGRAM_SUCCEEDED) {
        struct words lines = words_split(arena, result.errors, '\n');
        bool has_cause = WIFEXITED(result.status) && lines.count > 0;
        return error_set(err, -EIO, "%s",
                         has_cause ? lines.items[lines.count - 1] : "Its registry does not answer");
    }
    *ret_pinned = arena_printf(arena, "%s@%s", image, text_trim(result.output));
    return 0;
}

// mesos-image tells its progress and its errors on the task's standard error.
static int pull(const struct container_build *b, const char *store, const char *registry,
                const char **ret_answer, struct error *err)
{
    struct words options = words_split(b->arena, "pull --show --or_stored", ' ');
    words_addf(&options, "--docker_store_dir=%s", store);
    if (registry != NULL)
        words_addf(&options, "--docker_registry=%s", registry);
    if (strchr(b->source.reference, '@') != NULL) // a digest cannot move
        words_add(&options, "--cached");
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int r = run_helper(b, &options, STDERR_FILENO, 0, &result, err);
    if (r < 0)
        return r;
    if (result.end != PROGRAM_SUCCEEDED)
        return error_set(err, -EIO, "Failed to pull the image '%s'", b->image);
    *ret_answer = arena_strdup(b->arena, result.output);
    return 0;
}

// Returns false, and changes nothing, unless the store has all layers of this answer.
static bool take_answer(struct container_build *b, const char *store, const char *answer)
{
    ProtobufCMessage *message;
    if (answer == NULL || wire_json_decode(&meseta__brought_image__descriptor, b->arena, answer,
                                           strlen(answer), &message, NULL) < 0)
        return false;
    const Meseta__BroughtImage *image = (const Meseta__BroughtImage *)message;
    struct words layers = {.arena = b->arena};
    for (size_t i = image->n_layers; i-- > 0;) {
        const char *path = arena_printf(b->arena, "%s/layers/%s", store, image->layers[i]);
        if (access(path, F_OK) < 0)
            return false;
        if (!words_has(&layers, path)) // overlayfs refuses a layer twice
            words_add(&layers, path);
    }
    b->layers = layers;
    const Meseta__ImageRuntime *runtime = image->runtime;
    if (runtime == NULL)
        return true;
    for (size_t i = 0; i < runtime->n_env; i++)
        words_addf(&b->config, "env=%s", runtime->env[i]);
    for (size_t i = 0; i < runtime->n_entrypoint; i++)
        words_addf(&b->config, "entrypoint=%s", runtime->entrypoint[i]);
    if (runtime->workingdir != NULL && runtime->workingdir[0] != '\0')
        words_addf(&b->config, "workdir=%s", runtime->workingdir);
    return true;
}

// Jobs that start together pull an image one after the other, so the registry counts one pull.
// Returns the lock, or -1.
static int lock_pull(const struct container_build *b, const char *directory)
{
    enum { LOCK_COUNT = 64 }; // so that their number is bounded
    unsigned sum = 0;
    for (const char *at = b->source.reference; *at != '\0'; at++)
        sum = 31 * sum + (unsigned char)*at;
    const char *path = arena_printf(b->arena, "%s/pull-%u.lock", directory, sum % LOCK_COUNT);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        (void)flock(fd, LOCK_EX);
    return fd;
}

// A job asks the registry once on each node, so its later steps get the same version.
static int fetch_from_registry(struct container_build *b, struct error *err)
{
    const char *registry = NULL;
    const char *directory = open_store(b, &registry);
    const char *store = arena_printf(b->arena, "%s/" USER_STORE, directory);
    AUTO_BUF struct buf note = BUF_INIT;
    buf_printf(&note, "%s/containers/pulled-", b->sandbox);
    text_percent_encode(&note, b->source.reference);
    const char *answer = read_text(b->arena, note.data);
    if (take_answer(b, store, answer))
        return 0;
    AUTO_CLOSE int lock = lock_pull(b, directory);
    (void)lock;
    int r = pull(b, store, registry, &answer, err);
    if (r < 0)
        return r;
    if (!take_answer(b, store, answer))
        return error_set(err, -EIO, "The image '%s' has lost a layer in %s", b->image, store);
    (void)file_replace(note.data, answer, strlen(answer), 0600, NULL);
    return 0;
}

// ---- from a file ----

// Checks the file's size. squashfuse would notice a cut only when a task reads the missing part.
static int check_file(const struct container_build *b, struct error *err)
{
    enum { SUPERBLOCK_SIZE = 96, SIZE_OFFSET = 40 };
    const char *path = b->source.path;
    char block[SUPERBLOCK_SIZE];
    struct stat info;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &info) < 0)
        return error_errno(err, -errno, "Cannot open the image '%s'", path);
    if (!S_ISREG(info.st_mode) || read(fd, block, sizeof(block)) != sizeof(block) ||
        memcmp(block, "hsqs", 4) != 0)
        return error_set(err, -EINVAL,
                         "The image '%s' is not a squashfs file. `enroot import` and `mksquashfs` "
                         "make such files",
                         path);
    uint64_t size;
    memcpy(&size, block + SIZE_OFFSET, sizeof(size));
    if (le64toh(size) > (uint64_t)info.st_size)
        return error_set(err, -EINVAL,
                         "The image '%s' is damaged: it has %lld of %llu bytes. Copy it again",
                         path, (long long)info.st_size, (unsigned long long)le64toh(size));
    return 0;
}

int container_image_fetch(struct container_build *b, struct error *err)
{
    int r = container_parse_image(b->arena, b->image, &b->source, err);
    if (r < 0)
        return r;
    return b->source.path != NULL ? check_file(b, err) : fetch_from_registry(b, err);
}

// Only libfuse 3 takes a mount that exists. With this variable, a program just lists its libraries.
static bool has_libfuse_2(const char *program)
{
    const struct program_order order = {
        .arguments = (const char *[]){"/usr/bin/env", "LD_TRACE_LOADED_OBJECTS=1", program, NULL}};
    AUTO_PROGRAM_RESULT struct program_result libraries = {0};
    return program_run(&order, &libraries, NULL) == 0 &&
           strstr(libraries.output, "libfuse.so.2") != NULL;
}

// squashfuse_ll is much faster with several readers. That of Debian 12 cannot give all files to
// one user, which the overlay needs.
static bool has_squashfuse_ll(void)
{
    const struct program_order order = {
        .arguments = (const char *[]){"/usr/bin/env", "squashfuse_ll", "--help", NULL}};
    AUTO_PROGRAM_RESULT struct program_result help = {0};
    return program_run(&order, &help, NULL) == 0 &&
           (strstr(help.output, "uid=") != NULL || strstr(help.errors, "uid=") != NULL);
}

// All signals stay blocked, since tasks still read the image in the grace period after a job's
// SIGTERM. squashfuse ends with its mount.
static _Noreturn void become_squashfuse(const struct container_build *b, int start)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    setsid();
    int log = openat(b->place, FUSE_LOG, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (read(start, &(char){0}, 1) != 1 || dup2(null, STDIN_FILENO) < 0 ||
        dup2(log, STDOUT_FILENO) < 0 || dup2(log, STDERR_FILENO) < 0 ||
        dup2(b->fuse, FUSE_FD) < 0 || fcntl(FUSE_FD, F_SETFD, 0) < 0)
        _exit(1);
    // The namespace has no other id, so every file is the user's.
    const char *common = arena_printf(b->arena, "uid=%u,gid=%u", geteuid(), getegid());
    const char *options = arena_printf(
        b->arena, "%s,kernel_cache,entry_timeout=86400,attr_timeout=86400,negative_timeout=86400",
        common);
    const char *path = getenv("PATH");
    path = arena_printf(b->arena, ORDER_PATH_DEFAULT ":%s", path != NULL ? path : "/bin");
    clearenv();
    setenv("PATH", path, 1);
    if (has_squashfuse_ll() && !has_libfuse_2("squashfuse_ll"))
        execlp("squashfuse_ll", "squashfuse_ll", "-f", "-o", common, b->source.path, "/dev/fd/3",
               NULL);
    if (has_libfuse_2("squashfuse")) {
        dprintf(STDERR_FILENO,
                "This node's squashfuse is built with libfuse 2. An admin must put a "
                "build with libfuse 3.3 or later into /usr/local/bin\n");
        _exit(1);
    }
    execlp("squashfuse", "squashfuse", "-f", "-o", options, b->source.path, "/dev/fd/3", NULL);
    dprintf(STDERR_FILENO, "%s. An admin must install the package squashfuse on this node\n",
            errno == ENOENT ? "squashfuse is missing" : strerror(errno));
    _exit(1);
}

int container_image_start_fuse(struct container_build *b, struct error *err)
{
    b->fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (b->fuse < 0)
        return error_errno(err, -errno,
                           "The image '%s' needs /dev/fuse, which must be open to all users",
                           b->image);
    int ends[2];
    pid_t pid = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid < 0)
        return error_errno(err, -errno, "Failed to start squashfuse");
    if (pid == 0) {
        close(ends[1]);
        become_squashfuse(b, ends[0]);
    }
    close(ends[0]);
    b->fuse_start = ends[1];
    return 0;
}

int container_image_mount_fuse(struct container_build *b, struct error *err)
{
    const char *options = arena_printf(b->arena, "fd=%d,rootmode=40000,user_id=%u,group_id=%u",
                                       b->fuse, geteuid(), getegid());
    (void)mkdir("image", 0700);
    if (mount("squashfuse", "image", "fuse", MS_RDONLY | MS_NOSUID | MS_NODEV, options) < 0 ||
        write(b->fuse_start, "", 1) != 1)
        return error_errno(err, -errno, "Failed to mount the image '%s'", b->image);
    // Now the mount breaks if squashfuse ends.
    close(TAKE_FD(b->fuse));
    close(TAKE_FD(b->fuse_start));
    struct stat info;
    if (stat("image", &info) < 0) {
        const char *cause = strerror(errno);
        char *log = read_text(b->arena, FUSE_LOG);
        if (log != NULL && log[0] != '\0')
            cause = strsep(&log, "\n");
        return error_set(err, -EIO, "Cannot read the image '%s': %s", b->image, cause);
    }
    words_add(&b->layers, "image");
    return 0;
}
