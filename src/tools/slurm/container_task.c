// SPDX-License-Identifier: Apache-2.0
//
// mesos-slurm-container: a task joins its step's container, and executes its program there.
//
// A container has a directory in the sandbox, with a socket. The task that gets the directory's
// lock forks a child, which makes the container and leaves a *holder* in it. The holder keeps the
// lock. It tells each task that connects how to join, and ends after the last of those tasks. A
// task that finds no holder starts anew. Only the files of a named container stay for a later step.

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/user_namespace.h"
#include "slurm/container.h"
#include "slurm/step.h"

enum { RETRY_US = 10000, RECORD_SIZE_MAX = 65536 };
enum { NO_HOLDER = 1 };

struct task {
    struct arena *arena;
    struct words request, command;
    const char *sandbox, *step;
    const char *name, *mode; // of --container-name; `name` is NULL without that option
    const char *path;        // of the container's directory
    int place;               // that directory
    struct words config;     // from the holder: that of struct container_build, and the words below
};

static void warn(const char *text)
{
    const char *node = getenv("SLURMD_NODENAME");
    dprintf(STDERR_FILENO, "slurmstepd-%s: %s\n", node != NULL ? node : "", text);
}

// ---- records in the container's directory ----

// Returns no words if there is no such record.
static struct words read_record(const struct task *t, const char *name)
{
    AUTO_FREE char *data = NULL;
    size_t size = 0;
    (void)file_read(arena_printf(t->arena, "%s/%s", t->path, name), RECORD_SIZE_MAX, &data, &size,
                    NULL);
    return words_unpack(t->arena, data, size);
}

// A record has the step that writes it, and one more word. It also works in the container's root.
static int write_record(const struct task *t, const char *name, const char *key, const char *value)
{
    AUTO_CLOSE int fd = openat(t->place, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return fd < 0 || dprintf(fd, "step=%s%c%s=%s%c", t->step, 0, key, value, 0) < 0 ? -errno : 0;
}

// What the first step of a running container has decided for all that join it.
static const char *list_fixed_words(const struct task *t)
{
    struct words fixed = {.arena = t->arena};
    WORDS_FOREACH (&t->request, pair)
        if (text_starts_with(pair, "mounts=") || text_starts_with(pair, "home=") ||
            text_starts_with(pair, "root=") || text_starts_with(pair, "writable="))
            words_add(&fixed, pair);
    return words_join(&fixed, " ");
}

// ---- the holder ----

// Returns a pidfd of the task, or -1.
static int admit(int connection, const struct buf *answer)
{
    struct ucred peer;
    socklen_t size = sizeof(peer);
    int pidfd = getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0
                    ? (int)syscall(SYS_pidfd_open, peer.pid, 0)
                    : -1;
    if (pidfd >= 0)
        (void)send(connection, answer->data, answer->size, MSG_NOSIGNAL);
    close(connection);
    return pidfd;
}

// Serves tasks until the last has ended. Ends count first, so a later step gets its own mounts.
static void hold(int listener, const struct buf *answer)
{
    AUTO_BUF struct buf polls = BUF_INIT;
    buf_append(&polls, &(struct pollfd){.fd = listener, .events = POLLIN}, sizeof(struct pollfd));
    for (;;) {
        for (int fd; (fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
            const struct pollfd item = {.fd = admit(fd, answer), .events = POLLIN};
            if (item.fd >= 0)
                buf_append(&polls, &item, sizeof(item));
        }
        struct pollfd *items = (struct pollfd *)(void *)polls.data;
        size_t count = polls.size / sizeof(*items);
        if (count > 1 && poll(items, count, -1) < 0)
            continue;
        for (size_t i = count; i-- > 1;) {
            if (items[i].revents == 0)
                continue;
            close(items[i].fd);
            items[i] = items[--count];
        }
        polls.size = count * sizeof(*items);
        if (count == 1)
            return;
    }
}

// The holder blocks all signals, since the tasks outlive a job's SIGTERM. The job's end kills it.
static _Noreturn void become_holder(const struct task *t, struct container_build *b, int listener)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    setsid();
    for (int fd = 0; fd < 3; fd++)
        dup2(t->place, fd); // the step waits for nothing of this process
    slurm_allow_many_files(true);
    words_addf(&b->config, "step=%s", t->step);
    words_addf(&b->config, "fixed=%s", list_fixed_words(t));
    words_addf(&b->config, "holder=%d", (int)getpid()); // last, so it shows a complete answer
    AUTO_BUF struct buf answer = BUF_INIT;
    words_pack(&b->config, &answer);
    hold(listener, &answer);
    close(listener);
    if (t->name == NULL && fchdir(t->place) == 0) {
        (void)path_remove_tree("upper", NULL);
        (void)path_remove_tree("tmp", NULL);
    }
    _exit(0);
}

// ---- making the container ----

// Makes an image's path absolute, since a later step may have another working directory.
static const char *resolve_image(const struct task *t, const char *image)
{
    struct container_source source;
    if (container_parse_image(t->arena, image, &source, NULL) < 0 || source.path == NULL ||
        image[0] == '/')
        return image;
    if (text_starts_with(image, "~/") && getenv("HOME") != NULL)
        return arena_printf(t->arena, "%s%s", getenv("HOME"), image + 1);
    AUTO_FREE char *here = getcwd(NULL, 0);
    image += text_starts_with(image, "./") ? 2 : 0;
    return arena_printf(t->arena, "%s/%s", here != NULL ? here : ".", image);
}

// A named container keeps its first image.
static int choose_image(const struct task *t, const char **ret_image, struct error *err)
{
    struct words record = read_record(t, "made");
    const char *image = words_get(&record, "image"), *given = words_get(&t->request, "image");
    if (image == NULL && given == NULL)
        return error_set(err, -ENOENT,
                         "This job has no container '%s' on this node. Give --container-image, "
                         "too: a name lasts only as long as its job",
                         t->name);
    *ret_image = image != NULL ? image : resolve_image(t, given);
    return 0;
}

static int build(const struct task *t, struct container_build *b, struct error *err)
{
    int r = choose_image(t, &b->image, err);
    if (r == 0)
        r = container_image_fetch(b, err);
    if (r == 0)
        r = container_root_enter(b, err);
    if (r < 0)
        return r;
    words_addf(&b->config, "image=%s", b->image);
    if (faccessat(t->place, "made", F_OK, 0) < 0)
        r = write_record(t, "made", "image", b->image);
    return r < 0 ? error_errno(err, r, "Cannot write in %s", t->path) : 0;
}

// Closes all other descriptors. The holder must not keep the task's pipe to an mpiexec open.
static void close_others(int one, int two, int three)
{
    int last = one > two ? one : two;
    last = three > last ? three : last;
    for (int fd = 3; fd < last; fd++)
        if (fd != one && fd != two && fd != three)
            close(fd);
    (void)syscall(SYS_close_range, last + 1U, ~0U, 0);
}

// The builder stays in the task's process group, so it ends if the step is cancelled in a pull.
static _Noreturn void become_builder(const struct task *t, int lock, int listener)
{
    const struct words empty = {.arena = t->arena};
    struct container_build b = {.arena = t->arena,
                                .request = &t->request,
                                .sandbox = t->sandbox,
                                .layers = empty,
                                .config = empty,
                                .place = t->place,
                                .store_lock = -1,
                                .fuse = -1,
                                .fuse_start = -1};
    struct error err;
    close_others(t->place, lock, listener);
    umask(022);
    int r = build(t, &b, &err);
    pid_t pid = r == 0 ? fork() : -1;
    if (pid == 0)
        become_holder(t, &b, listener);
    if (r == 0 && pid < 0)
        r = error_errno(&err, -errno, "Cannot start the container");
    // The step's other tasks do not try again.
    if (r < 0 && write_record(t, "failed", "error", err.text) < 0) {
        warn(arena_printf(t->arena, "error: %s", err.text));
        _exit(1);
    }
    _exit(0);
}

// Names the socket through /proc, since a socket's path is limited to 107 bytes.
static struct sockaddr_un find_socket(const struct task *t)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/socket", t->place);
    return address;
}

// Returns -1 if nobody listens.
static int connect_to_holder(const struct task *t)
{
    const struct sockaddr_un address = find_socket(t);
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return -1;
    return TAKE_FD(fd);
}

// The other tasks wait in the socket's queue meanwhile. Takes `lock` over.
static int start_holder(const struct task *t, int lock, int *ret_connection, struct error *err)
{
    const struct sockaddr_un address = find_socket(t);
    (void)unlinkat(t->place, "socket", 0);
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool is_listening = bind(listener, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
                        listen(listener, SOMAXCONN) == 0;
    AUTO_CLOSE int connection = is_listening ? connect_to_holder(t) : -1;
    pid_t pid = connection >= 0 ? fork() : -1;
    if (pid == 0)
        become_builder(t, lock, listener);
    int code = errno, status = 0;
    fd_close_at(&listener);
    close(lock);
    if (pid < 0)
        return error_errno(err, -code, "Cannot start the container in %s", t->path);
    if (waitpid(pid, &status, 0) < 0 || status != 0)
        return error_set(err, -EIO, "The start of the container was cut short");
    *ret_connection = TAKE_FD(connection);
    return 0;
}

// ---- joining it ----

static int read_config(struct task *t, int connection)
{
    AUTO_BUF struct buf answer = BUF_INIT;
    char data[4096];
    for (ssize_t size; (size = read(connection, data, sizeof(data))) > 0;)
        buf_append(&answer, data, (size_t)size);
    t->config = words_unpack(t->arena, answer.data, answer.size);
    return words_get(&t->config, "holder") != NULL ? 0 : NO_HOLDER;
}

static int try_holder(struct task *t, struct error *err)
{
    AUTO_CLOSE int connection = connect_to_holder(t);
    if (connection >= 0)
        return read_config(t, connection);
    AUTO_CLOSE int lock = openat(t->place, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? NO_HOLDER
                                    : error_errno(err, -errno, "Cannot lock %s", t->path);
    struct words failure = read_record(t, "failed");
    if (text_is_equal(words_get(&failure, "step"), t->step) && words_get(&failure, "error") != NULL)
        return error_set(err, -EIO, "%s", words_get(&failure, "error"));
    if (strcmp(t->mode, "exec") == 0)
        return error_set(err, -ESRCH, "--container-name: no step runs in the container '%s'",
                         t->name);
    int r = start_holder(t, TAKE_FD(lock), &connection, err);
    return r < 0 ? r : read_config(t, connection);
}

static int find_container(struct task *t, struct error *err)
{
    t->path = arena_printf(t->arena, "%s/containers/%s-%s", t->sandbox,
                           t->name != NULL ? "name" : "step", t->name != NULL ? t->name : t->step);
    mode_t mask = umask(077);
    int r = path_make_directories(t->path, 0700, err);
    umask(mask);
    if (r < 0)
        return r;
    t->place = open(t->path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (t->place < 0)
        return error_errno(err, -errno, "Cannot open %s", t->path);
    struct words record = read_record(t, "made");
    const char *maker = words_get(&record, "step");
    if (strcmp(t->mode, "create") == 0 && maker != NULL && strcmp(maker, t->step) != 0)
        return error_set(err, -EEXIST, "--container-name: step %s has made the container '%s'",
                         maker, t->name);
    while ((r = try_holder(t, err)) == NO_HOLDER)
        usleep(RETRY_US);
    return r;
}

static void warn_of_differences(const struct task *t)
{
    const char *given = words_get(&t->request, "image"), *fixed = list_fixed_words(t);
    if (t->name == NULL)
        return;
    if (given != NULL && strcmp(resolve_image(t, given), words_get(&t->config, "image")) != 0)
        warn(arena_printf(t->arena, "warning: the container '%s' keeps its image '%s'", t->name,
                          words_get(&t->config, "image")));
    if (fixed[0] != '\0' && strcmp(fixed, words_get(&t->config, "fixed")) != 0)
        warn(arena_printf(t->arena,
                          "warning: the container '%s' is running, so it keeps the mounts and the "
                          "user that step %s has chosen",
                          t->name, words_get(&t->config, "step")));
}

static int join(const struct task *t, struct error *err)
{
    int kinds = CLONE_NEWNS | (user_namespace_is_needed() ? CLONE_NEWUSER : 0);
    AUTO_CLOSE int holder =
        (int)syscall(SYS_pidfd_open, (pid_t)words_get_number(&t->config, "holder"), 0);
    if (holder < 0 || setns(holder, kinds) < 0)
        return error_errno(err, -errno, "Cannot join the container");
    const char *of_image = words_get(&t->config, "workdir");
    const char *given = words_get(&t->request, "workdir");
    // A relative path starts at the root, as with pyxis.
    const char *directory = given != NULL ? given : of_image != NULL ? of_image : "/";
    if (chdir(directory) < 0)
        return error_errno(err, -errno,
                           "Cannot enter '%s' in the image '%s'. --container-mounts can show it",
                           directory, words_get(&t->config, "image"));
    return words_get(&t->config, "root") != NULL ? container_fake_ids(err) : 0;
}

// ---- running the program ----

static struct words make_command(const struct task *t, const char *directory)
{
    struct words args = {.arena = t->arena};
    bool has_entrypoint = text_is_equal(words_get(&t->request, "entrypoint"), "1");
    if (has_entrypoint && words_get(&t->config, "rc") == NULL) {
        args = words_select(&t->config, "entrypoint");
    } else if (has_entrypoint) {
        args = words_split(t->arena, "/bin/sh /etc/rc", ' ');
        // That script changes to the image's working directory.
        const char *const back[] = {"/bin/sh", "-c", "cd \"$0\" && exec \"$@\"", directory};
        for (size_t i = 0; i < ARRAY_COUNT(back) && words_get(&t->request, "workdir") != NULL; i++)
            words_add(&args, back[i]);
    }
    WORDS_FOREACH (&t->command, word)
        words_add(&args, word);
    return args;
}

// Returns only on failure.
static int execute(const struct task *t, struct error *err)
{
    struct words of_job = {.arena = t->arena};
    for (char **at = environ; *at != NULL; at++)
        words_add(&of_job, *at);
    struct words v = container_make_environment(&t->request, &t->config, &of_job);
    AUTO_FREE char *directory = getcwd(NULL, 0);
    words_putf(&v, "PWD=%s", directory != NULL ? directory : "/");
    if (words_get(&v, "TMPDIR") != NULL && access(words_get(&v, "TMPDIR"), F_OK) < 0)
        words_put(&v, "TMPDIR=/tmp");
    struct words args = make_command(t, words_get(&v, "PWD"));
    CHECK(args.items != NULL);
    environ = (char **)(uintptr_t)v.items;
    execvp(args.items[0], (char *const *)args.items);
    const char *image = words_get(&t->config, "image");
    if (errno == ENOEXEC)
        return error_set(err, -ENOEXEC,
                         "execve(): %s: the image '%s' is for another architecture than this node",
                         args.items[0], image);
    return error_errno(err, -errno, "execve(): %s in the image '%s'", args.items[0], image);
}

static int read_arguments(struct task *t, char **argv, struct error *err)
{
    t->request = t->command = (struct words){.arena = t->arena};
    for (; *argv != NULL && strcmp(*argv, "--") != 0; argv++)
        words_add(&t->request, *argv);
    while (*argv != NULL && *++argv != NULL)
        words_add(&t->command, *argv);
    t->sandbox = getenv("MESOS_SANDBOX");
    t->step = words_get(&t->request, "step");
    const char *name = words_get(&t->request, "name");
    if (t->sandbox == NULL || t->step == NULL || t->command.count == 0 ||
        (name == NULL && words_get(&t->request, "image") == NULL))
        return error_set(err, -EINVAL, "This program is a part of the jobs of sbatch and srun");
    size_t size = name != NULL ? strcspn(name, ":") : 0;
    t->name = name != NULL ? arena_strndup(t->arena, name, size) : NULL;
    t->mode = name != NULL && name[size] == ':' ? name + size + 1 : "";
    return 0;
}

int slurm_container_main(int argc, char **argv)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct task t = {.arena = arena, .place = -1};
    struct error err;
    int r = read_arguments(&t, argv + (argc > 0), &err);
    if (r == 0)
        r = find_container(&t, &err);
    if (r == 0) {
        warn_of_differences(&t);
        r = join(&t, &err);
    }
    bool has_joined = r == 0;
    if (has_joined)
        r = execute(&t, &err);
    warn(arena_printf(arena, "error: %s", err.text));
    _exit(has_joined ? -r : 1); // a task's errno is its exit code; exit handlers may need /proc
}
