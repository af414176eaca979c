// SPDX-License-Identifier: Apache-2.0

#include "container/container_io.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"

enum {
    READ_SIZE = 16 * 1024,
    READS_PER_TURN = 8,            // per descriptor
    DRAIN_SIZE_MAX = 1024 * 1024,  // the most that is read after the container ends
    INPUT_QUEUE_MAX = 1024 * 1024, // bytes that the container has not read yet
    SAVE_QUEUE_MAX = 1024 * 1024,  // bytes not yet on disk; beyond it, reading pauses
};

#define SAVE_PATIENCE_NS NS_PER_S // waited when the agent exits

// Writes to the sandbox's stdout and stderr on a thread, because the disk may hang.
struct saver {
    struct env_work work;
    struct env *env;
    struct container_io *io; // NULL: already freed
    int fds[2];              // -1: there is none
    struct buf now[2];       // being written by the thread
    struct buf next[2];
    bool is_at_work;
};

struct container_io {
    struct container *container;
    bool has_tty;
    struct container_watch outputs[2]; // stdout and stderr; a terminal uses only the first
    int output_fds[2];                 // -1: end of file
    struct saver *saver;
    int input_fd;                 // -1: closed
    struct container_watch input; // while `pending` waits for room
    struct buf pending;
    bool closes_input; // close it once `pending` is written
    struct list listeners;
    unsigned pauses; // number of paused listeners
};

// ---- the sandbox's files ----

// On a full disk the file loses data, but the listeners still get all of it.
static void save_on_thread(struct env_work *work)
{
    struct saver *saver = CONTAINER_OF(work, struct saver, work);
    for (int i = 0; i < 2; i++) {
        struct buf *data = &saver->now[i];
        for (size_t at = 0; at < data->size;) {
            ssize_t size = write(saver->fds[i], data->data + at, data->size - at);
            if (size < 0 && errno == EINTR)
                continue;
            if (size <= 0)
                break;
            at += (size_t)size;
        }
        buf_free(data);
    }
}

static void saver_free(struct env_work *work)
{
    struct saver *saver = CONTAINER_OF(work, struct saver, work);
    for (int i = 0; i < 2; i++) {
        fd_close_at(&saver->fds[i]);
        buf_free(&saver->now[i]);
        buf_free(&saver->next[i]);
    }
    mem_free(saver);
}

static void take_next(struct saver *saver)
{
    for (int i = 0; i < 2; i++) {
        saver->now[i] = saver->next[i];
        saver->next[i] = BUF_INIT;
    }
}

static size_t unsaved(const struct saver *saver)
{
    return saver->next[0].size + saver->next[1].size;
}

static void save(struct saver *saver)
{
    if (saver->is_at_work || unsaved(saver) == 0)
        return;
    take_next(saver);
    saver->is_at_work = true;
    env_work_start(saver->env, ENV_POOL_SANDBOXES, &saver->work);
}

static void arrange(struct container_io *io);

static void on_saved(struct env_work *work)
{
    struct saver *saver = CONTAINER_OF(work, struct saver, work);
    saver->is_at_work = false;
    save(saver);
    if (saver->io != NULL)
        arrange(saver->io);
    else if (!saver->is_at_work)
        saver_free(work);
}

static struct saver *saver_new(struct container_io *io, int out_fd, int err_fd)
{
    struct saver *saver = mem_zalloc(sizeof(*saver));
    saver->work = (struct env_work){.run = save_on_thread, .done = on_saved, .drop = saver_free};
    saver->env = io->container->owner->env;
    saver->io = io;
    saver->fds[0] = out_fd;
    saver->fds[1] = err_fd;
    return saver;
}

// The saver outlives its container until everything is written. An exiting agent waits a moment for
// that; after one timeout it waits for no other saver.
static void let_go(struct saver *saver)
{
    struct containerizer *owner = saver->io->container->owner;
    saver->io = NULL;
    if (saver->is_at_work && (!owner->leaves || owner->disk_hangs))
        return;
    if (saver->is_at_work && !env_work_await(saver->env, &saver->work, SAVE_PATIENCE_NS)) {
        owner->disk_hangs = true;
        return;
    }
    take_next(saver);
    save_on_thread(&saver->work);
    saver_free(&saver->work);
}

// ---- output ----

static void tell(struct container_io *io, enum container_output which, const void *data,
                 size_t size)
{
    if (io->saver->fds[which] >= 0) {
        buf_append(&io->saver->next[which], data, size);
        save(io->saver);
    }
    LIST_FOREACH (&io->listeners, struct container_listener, link, listener) {
        listener->on_output(listener, which, data, size);
    }
}

// Reads what is available, up to `limit` bytes. Returns false at the end of file.
static bool read_output(struct container_io *io, enum container_output which, size_t limit)
{
    char data[READ_SIZE];
    for (size_t total = 0; total < limit;) {
        ssize_t size = read(io->output_fds[which], data, sizeof(data));
        if (size < 0 && errno == EINTR)
            continue;
        if (size <= 0) {
            // A terminal gives EIO once all processes have closed its other side.
            return size < 0 && errno == EAGAIN;
        }
        tell(io, which, data, (size_t)size);
        total += (size_t)size;
    }
    return true;
}

static void end_output(struct container_io *io, enum container_output which)
{
    container_unwatch_keep(io->container, &io->outputs[which]);
    fd_close_at(&io->output_fds[which]);
    io->output_fds[which] = -1;
}

static void on_output(struct container *container, enum container_output which)
{
    struct container_io *io = container->io;
    if (!read_output(io, which, (size_t)READS_PER_TURN * READ_SIZE))
        end_output(io, which);
    else if (unsaved(io->saver) > SAVE_QUEUE_MAX)
        arrange(io);
}

static void on_stdout(struct container *container)
{
    on_output(container, CONTAINER_STDOUT);
}

static void on_stderr(struct container *container)
{
    on_output(container, CONTAINER_STDERR);
}

// Starts or stops reading output. Reading stops while a listener is paused, while the disk is
// behind, and while a session has no listener.
static void arrange(struct container_io *io)
{
    static void (*const run[])(struct container *) = {on_stdout, on_stderr};
    bool waits = io->container->spec->is_session && list_is_empty(&io->listeners);
    bool reads = !waits && io->pauses == 0 && unsaved(io->saver) <= SAVE_QUEUE_MAX;
    for (int i = 0; i < 2; i++) {
        struct container_watch *watch = &io->outputs[i];
        if (reads && watch->fd < 0 && io->output_fds[i] >= 0)
            container_watch(io->container, watch, io->output_fds[i], EPOLLIN, run[i]);
        else if (!reads)
            container_unwatch_keep(io->container, watch);
    }
}

// ---- input ----

static void close_input(struct container_io *io)
{
    container_unwatch_keep(io->container, &io->input);
    buf_free(&io->pending);
    fd_close_at(&io->input_fd);
    io->input_fd = -1;
}

static void write_pending(struct container *container);

static void push(struct container_io *io)
{
    while (io->pending.size > 0) {
        ssize_t size = write(io->input_fd, io->pending.data, io->pending.size);
        if (size < 0 && errno == EINTR)
            continue;
        if (size < 0 && errno != EAGAIN) {
            close_input(io); // the container has closed its input
            return;
        }
        if (size < 0) {
            if (io->input.fd < 0)
                container_watch(io->container, &io->input, io->input_fd, EPOLLOUT, write_pending);
            return;
        }
        buf_consume(&io->pending, (size_t)size);
    }
    container_unwatch_keep(io->container, &io->input);
}

static void write_pending(struct container *container)
{
    struct container_io *io = container->io;
    push(io);
    if (io->pending.size > 0)
        return;
    if (io->closes_input)
        close_input(io);
    LIST_FOREACH (&io->listeners, struct container_listener, link, listener) {
        if (listener->on_drained != NULL)
            listener->on_drained(listener);
    }
}

// ---- set-up and clean-up ----

static int make_pipes(struct container_io *io, int ret_fds[3], struct error *err)
{
    for (int i = 0; i < 3; i++) {
        int ends[2];
        if (pipe2(ends, O_CLOEXEC) < 0)
            return error_errno(err, -errno, "Failed to create a pipe");
        int *ours = i == 0 ? &io->input_fd : &io->output_fds[i - 1];
        *ours = ends[i == 0 ? 1 : 0];
        ret_fds[i] = ends[i == 0 ? 0 : 1];
        if (fcntl(*ours, F_SETFL, O_NONBLOCK) < 0)
            return error_errno(err, -errno, "Failed to prepare a pipe");
    }
    return 0;
}

// Duplicates the terminal, because input and output are watched and closed separately. Takes
// ownership of `terminal` even on failure.
static int take_terminal(struct container_io *io, int terminal, struct error *err)
{
    io->output_fds[0] = terminal;
    io->input_fd = fcntl(terminal, F_DUPFD_CLOEXEC, 3);
    return io->input_fd < 0 ? error_errno(err, -errno, "Failed to prepare a terminal") : 0;
}

static int make_terminal(struct container_io *io, int ret_fds[3], struct error *err)
{
    const struct container *container = io->container;
    AUTO_CLOSE int master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
    char name[64];
    if (master < 0 || grantpt(master) < 0 || unlockpt(master) < 0 ||
        ptsname_r(master, name, sizeof(name)) != 0) {
        return error_errno(err, -errno, "Failed to create a terminal");
    }
    const Mesos__V1__TTYInfo__WindowSize *window = container->spec->info->tty_info->window_size;
    if (window != NULL && window->rows > 0) {
        struct winsize size = {.ws_row = (uint16_t)window->rows,
                               .ws_col = (uint16_t)window->columns};
        (void)ioctl(master, TIOCSWINSZ, &size);
    }
    for (int i = 0; i < 3; i++) {
        ret_fds[i] = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
        if (ret_fds[i] < 0)
            return error_errno(err, -errno, "Failed to open the terminal '%s'", name);
    }
    if (container->user != NULL &&
        fchown(ret_fds[0], container->user->uid, container->user->gid) < 0) {
        return error_errno(err, -errno, "Failed to change the owner of '%s'", name);
    }
    return take_terminal(io, TAKE_FD(master), err);
}

static struct container_io *make(struct container *container, int out_fd, int err_fd)
{
    struct container_io *io = mem_zalloc(sizeof(*io));
    io->container = container;
    io->has_tty = container->has_tty;
    io->input_fd = io->input.fd = -1;
    for (int i = 0; i < 2; i++)
        io->outputs[i].fd = io->output_fds[i] = -1;
    io->saver = saver_new(io, out_fd, err_fd);
    list_init(&io->listeners);
    return io;
}

int container_io_terminal(const struct container_io *io)
{
    return io == NULL || !io->has_tty ? -1 : io->input_fd >= 0 ? io->input_fd : io->output_fds[0];
}

struct container_io *container_io_adopt(struct container *container, int terminal, int file_fd)
{
    container->has_tty = true;
    struct container_io *io = container->io = make(container, file_fd, -1);
    struct error err;
    if (take_terminal(io, terminal, &err) < 0)
        log_warning("Container %s gets no input: %s", container->id, err.text);
    arrange(io);
    return io;
}

int container_io_new(struct container *container, int file_fds[2], int ret_fds[3],
                     struct container_io **ret_io, struct error *err)
{
    struct container_io *io = make(container, file_fds[0], file_fds[1]);
    for (int i = 0; i < 3; i++)
        ret_fds[i] = -1;
    int code = io->has_tty ? make_terminal(io, ret_fds, err) : make_pipes(io, ret_fds, err);
    if (code < 0) {
        for (int i = 0; i < 3; i++)
            fd_close_at(&ret_fds[i]);
        container_io_free(io);
        return code;
    }
    *ret_io = io;
    arrange(io);
    return 0;
}

bool container_io_is_saved(struct container_io *io)
{
    for (int i = 0; i < 2; i++) {
        if (io->output_fds[i] >= 0) {
            (void)read_output(io, (enum container_output)i, DRAIN_SIZE_MAX);
            end_output(io, (enum container_output)i);
        }
    }
    return !io->saver->is_at_work;
}

void container_io_end(struct container_io *io)
{
    LIST_FOREACH (&io->listeners, struct container_listener, link, listener) {
        list_remove(&listener->link);
        listener->io = NULL;
        listener->on_end(listener);
    }
}

struct container_io *container_io_free(struct container_io *io)
{
    if (io == NULL)
        return NULL;
    LIST_FOREACH (&io->listeners, struct container_listener, link, listener) {
        list_remove(&listener->link);
        listener->io = NULL;
    }
    close_input(io);
    for (int i = 0; i < 2; i++)
        end_output(io, (enum container_output)i);
    let_go(io->saver);
    mem_free(io);
    return NULL;
}

// ---- the public calls ----

static struct container_io *find(const struct containerizer *c, const char *container_id,
                                 struct error *err)
{
    struct container *container = map_get(&c->containers, container_id);
    if (container == NULL || container->is_orphan) {
        error_set(err, -ENOENT, "Container %s cannot be found", container_id);
        return NULL;
    }
    if (container->io == NULL) {
        error_set(err, -ENOTSUP,
                  "Container %s has neither a terminal nor a session: its output "
                  "cannot be attached to",
                  container_id);
    }
    return container->io;
}

int containerizer_attach(struct containerizer *c, const char *container_id,
                         struct container_listener *listener, struct error *err)
{
    struct error why = {0};
    struct container_io *io = find(c, container_id, &why);
    if (io == NULL)
        return error_set(err, why.code, "%s", why.text);
    listener->io = io;
    listener->is_paused = false;
    list_append(&io->listeners, &listener->link);
    arrange(io);
    return 0;
}

void containerizer_detach(struct container_listener *listener)
{
    struct container_io *io = TAKE_PTR(listener->io);
    if (io == NULL)
        return;
    io->pauses -= listener->is_paused;
    list_remove(&listener->link);
    arrange(io);
}

void containerizer_pause_output(struct container_listener *listener, bool is_paused)
{
    struct container_io *io = listener->io;
    if (io == NULL || listener->is_paused == is_paused)
        return;
    listener->is_paused = is_paused;
    io->pauses += is_paused ? 1 : -1u;
    arrange(io);
}

int containerizer_write(struct containerizer *c, const char *container_id, const void *data,
                        size_t size, struct error *err)
{
    struct container_io *io = find(c, container_id, err);
    if (io == NULL)
        return -ENOENT;
    if (io->input_fd < 0 || io->closes_input)
        return error_set(err, -EPIPE, "Failed writing to stdin: it is closed");
    if (io->pending.size + size > INPUT_QUEUE_MAX)
        return error_set(err, -ENOBUFS, "Failed writing to stdin: too much of it was not read");
    buf_append(&io->pending, data, size);
    if (io->input.fd < 0)
        push(io); // else write_pending does it, and calls on_drained
    return io->pending.size > 0 ? 1 : 0;
}

int containerizer_close_input(struct containerizer *c, const char *container_id, struct error *err)
{
    struct container_io *io = find(c, container_id, err);
    if (io == NULL)
        return -ENOENT;
    if (io->has_tty || io->input_fd < 0)
        return 0; // a terminal's end of file is a character (Ctrl-D)
    io->closes_input = true;
    if (io->pending.size == 0)
        close_input(io);
    return 0;
}

int containerizer_resize(struct containerizer *c, const char *container_id, uint16_t rows,
                         uint16_t columns, struct error *err)
{
    struct container_io *io = find(c, container_id, err);
    if (io == NULL)
        return -ENOENT;
    struct winsize size = {.ws_row = rows, .ws_col = columns};
    int fd = io->input_fd >= 0 ? io->input_fd : io->output_fds[0];
    if (ioctl(fd, TIOCSWINSZ, &size) < 0)
        return error_errno(err, -errno, "Unable to set the window size");
    return 0;
}
