// SPDX-License-Identifier: Apache-2.0
//
// See transport.h. Output is a list of blocks, and small writes fill the last one. At the end of
// the turn the blocks go to uv_try_write(). Whatever the kernel doesn't take goes to uv_write(),
// one request at a time. An idle connection holds no buffer. With TLS, transport_tls.c sits between
// the queue and the socket.

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/shared_bytes.h"
#include "net/tls_session.h"
#include "net/transport_internal.h"

#define STUCK_NS (10 * NS_PER_S)

enum {
    READ_BUFFER_SIZE = 64 * 1024,
    BLOCK_SIZE_MIN = 512, // of the first block; later ones grow
    BLOCK_SIZE_MAX = 16 * 1024,
    BLOCK_GROWTH = 8,
    WRITE_BLOCK_COUNT = 32,      // blocks in one write
    WRITE_SIZE_MAX = 512 * 1024, // bytes in one write, so that progress can be seen
    WRITES_MAX = 16,             // writes in one turn
    STUCK_FACTOR = 16,
    PEAK_SIZE = 32 * 1024 * 1024, // so much in freed blocks is worth giving back
    KEEP_ALIVE_S = 60,
};

struct block {
    struct block *next;
    char *data;    // follows this struct, or is an owned buffer, or lies in `shared`
    size_t offset; // already written
    size_t size;   // filled
    size_t capacity;
    struct shared_bytes *shared; // or NULL
    size_t borrowed;             // its part of transport->borrowed
};

// Allocated on first use, because thread-local space is scarce in a library loaded by dlopen().
static _Thread_local char *read_buffer;
static _Thread_local size_t open_count;  // transports that were not closed
static _Thread_local size_t all_queued;  // bytes queued in all transports
static _Thread_local size_t all_copied;  // the capacity of all blocks that hold their own data
static _Thread_local size_t copied_peak; // its maximum since the last env_note_heap_peak

static void flush(struct transport *t);
static void read_late(struct env_input *input);

// ---- life ----

static void count_freed(struct env *env, size_t capacity)
{
    if (copied_peak < all_copied)
        copied_peak = all_copied;
    all_copied -= capacity;
    if (copied_peak - all_copied > PEAK_SIZE) {
        copied_peak = all_copied;
        env_note_heap_peak(env);
    }
}

static void block_free(struct transport *t, struct block *block)
{
    t->borrowed -= block->borrowed;
    if (block->shared != NULL)
        shared_bytes_drop(block->shared);
    else if (block->data != (char *)(block + 1))
        mem_free(block->data);
    else
        count_freed(t->env, block->capacity);
    mem_free(block);
}

static void drop_blocks(struct transport *t)
{
    while (t->first != NULL) {
        struct block *block = t->first;
        t->first = block->next;
        block_free(t, block);
    }
    t->last = NULL;
    all_queued -= t->queued;
    t->queued = 0;
}

void transport_free_when_done(struct transport *t)
{
    if (!t->closing || !t->handle_closed)
        return;
    drop_blocks(t);
    connecting_free(t->connecting);
    transport_tls_free(t);
    t->magic = 0;
    mem_free(t);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, handle->data);
    t->handle_closed = true;
    transport_free_when_done(t);
}

void transport_on_hook(struct env_hook *hook, struct instant)
{
    struct transport *t = CONTAINER_OF(hook, struct transport, hook);
    CHECK(t->magic == TRANSPORT_MAGIC);
    if (t->resting) {
        t->resting = false;
        transport_read_on(t);
    }
    if (t->tls != NULL)
        transport_tls_catch_up(t);
    if (!t->closing)
        flush(t);
}

struct transport *transport_alloc(struct env *env)
{
    struct transport *t = mem_zalloc(sizeof(*t));
    t->magic = TRANSPORT_MAGIC;
    open_count++;
    t->env = env;
    list_init(&t->hook.link);
    t->hook.run = transport_on_hook;
    list_init(&t->input.link);
    t->input.read = read_late;
    return t;
}

struct transport *transport_new(struct env *env)
{
    struct transport *t = transport_alloc(env);
    CHECK(uv_tcp_init(env_loop(env), &t->tcp) == 0);
    t->tcp.data = t;
    return t;
}

struct transport *transport_close(struct transport *t)
{
    if (t == NULL)
        return NULL;
    CHECK(t->magic == TRANSPORT_MAGIC && !t->closing);
    t->closing = true;
    open_count--;
    t->callbacks = NULL;
    env_hook_cancel(&t->hook);
    list_remove(&t->input.link);
    connecting_stop(t->connecting);
    transport_tls_stop(t);
    transport_watch_stop(t);
    // The handle is already closing while we switch to the next address (see reopen()).
    if (!uv_is_closing((uv_handle_t *)&t->tcp))
        uv_close((uv_handle_t *)&t->tcp, on_handle_closed);
    return NULL;
}

void transport_set_owner(struct transport *t, const struct transport_callbacks *callbacks,
                         void *ctx)
{
    t->callbacks = callbacks;
    t->ctx = ctx;
}

void transport_prepare_socket(uv_tcp_t *tcp)
{
    // Errors are ignored: the connection works without these options.
    uv_tcp_nodelay(tcp, 1);
    uv_tcp_keepalive(tcp, 1, KEEP_ALIVE_S);
}

static struct transport *begin_accepted(struct transport *t, int64_t handshake_timeout_ns)
{
    t->connected = true;
    if (tls_is_on() && handshake_timeout_ns > 0)
        transport_tls_begin(t, NULL, NULL, handshake_timeout_ns);
    return t;
}

struct transport *transport_accept(struct env *env, uv_stream_t *listener,
                                   int64_t handshake_timeout_ns)
{
    struct transport *t = transport_new(env);
    if (uv_accept(listener, (uv_stream_t *)&t->tcp) != 0)
        return transport_close(t);
    return begin_accepted(t, handshake_timeout_ns);
}

struct transport *transport_accept_next(struct env *env, uv_stream_t *listener,
                                        int64_t handshake_timeout_ns)
{
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)listener, &fd) < 0)
        return NULL;
    fd = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0)
        return NULL;
    struct transport *t = transport_new(env);
    if (uv_tcp_open(&t->tcp, fd) != 0) {
        close(fd);
        return transport_close(t);
    }
    return begin_accepted(t, handshake_timeout_ns);
}

size_t transport_count(void)
{
    return open_count;
}

size_t transport_queued_by_all(void)
{
    return all_queued;
}

// The owner is notified from the loop; see flush().
void transport_break(struct transport *t, int code)
{
    if (t->broken == 0) {
        t->broken = code;
        env_at_turn_end(t->env, &t->hook);
    }
}

// ---- reading ----

// An empty buffer makes libuv report UV_ENOBUFS instead of reading.
static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret_buffer)
{
    (void)suggested;
    const struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, handle->data);
    if (read_buffer == NULL) // followed by room for the decrypted bytes
        read_buffer = mem_alloc(READ_BUFFER_SIZE + TRANSPORT_PLAIN_SIZE);
    *ret_buffer =
        uv_buf_init(read_buffer, t->is_vital || env_may_read(t->env) ? READ_BUFFER_SIZE : 0);
}

// Pauses reading until the end of the turn. A peer gets one buffer per turn, so it can't starve
// others.
static void rest(struct transport *t)
{
    if (!t->closing && t->reading) {
        uv_read_stop((uv_stream_t *)&t->tcp);
        t->resting = true;
        env_at_turn_end(t->env, &t->hook);
    }
}

void transport_deliver(struct transport *t, const void *data, size_t size)
{
    if (size > 0) {
        t->has_spoken = true;
        t->callbacks->on_read(t->ctx, data, size);
    }
}

void transport_tell_end(struct transport *t, int code)
{
    uv_read_stop((uv_stream_t *)&t->tcp);
    t->reading = false;
    if (code == 0) {
        t->callbacks->on_end(t->ctx, 0);
        return;
    }
    t->broken = code;
    if (!t->end_told) {
        t->end_told = true;
        t->callbacks->on_end(t->ctx, code);
    }
}

static void on_uv_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, stream->data);
    if (size == UV_ENOBUFS) {
        // It leaves the poll while it waits, so a turn costs the same however many are waiting. A
        // new connection is urgent, since it may be an agent or a health check.
        uv_read_stop(stream);
        env_read_later(t->env, &t->input, t->is_urgent || !t->has_spoken);
        return;
    }
    if (size > 0) {
        if (t->tls == NULL)
            transport_deliver(t, buffer->base, (size_t)size);
        else
            transport_tls_take(t, buffer->base, (size_t)size, buffer->base + READ_BUFFER_SIZE);
        if ((size_t)size == buffer->len)
            rest(t);
        return;
    }
    if (size == 0)
        return; // nothing was read
    int code = size == UV_EOF ? 0 : (int)size;
    if (t->tls == NULL)
        transport_tell_end(t, code);
    else
        transport_tls_ended(t, code);
}

static bool wants_input(struct transport *t)
{
    return !t->resting && t->broken == 0 && list_is_empty(&t->input.link) &&
           (t->tls == NULL ? t->reading : transport_tls_reads(t));
}

// Does the read that had to wait, as libuv would have done it.
static void read_late(struct env_input *input)
{
    struct transport *t = CONTAINER_OF(input, struct transport, input);
    uv_os_fd_t fd;
    if (!wants_input(t) || uv_fileno((uv_handle_t *)&t->tcp, &fd) < 0)
        return;
    transport_read_on(t);
    uv_buf_t buffer = uv_buf_init(read_buffer, READ_BUFFER_SIZE);
    ssize_t size = read(fd, buffer.base, buffer.len);
    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (size <= 0) {
        size = size == 0 ? UV_EOF : -errno;
        uv_read_stop((uv_stream_t *)&t->tcp);
    }
    on_uv_read((uv_stream_t *)&t->tcp, size, &buffer);
}

void transport_prefer(struct transport *t)
{
    t->is_urgent = true;
}

void transport_read_always(struct transport *t)
{
    t->is_vital = true;
}

void transport_read_on(struct transport *t)
{
    if (!wants_input(t))
        return;
    int r = uv_read_start((uv_stream_t *)&t->tcp, on_alloc, on_uv_read);
    if (r < 0 && r != UV_EALREADY) {
        t->reading = false;
        transport_break(t, r);
    }
}

void transport_read(struct transport *t, bool on)
{
    CHECK(t->magic == TRANSPORT_MAGIC && !t->closing);
    if (t->reading == on || t->broken != 0)
        return;
    t->reading = on;
    if (on)
        transport_read_on(t);
    else if (t->tls == NULL || !transport_tls_reads(t))
        uv_read_stop((uv_stream_t *)&t->tcp);
}

// ---- writing ----

static void append_block(struct transport *t, struct block *block, char *data, size_t capacity)
{
    *block = (struct block){.data = data, .capacity = capacity};
    if (t->last == NULL)
        t->first = block;
    else
        t->last->next = block;
    t->last = block;
}

// Appends a block with room for `size` bytes, and returns that room.
static char *add_block(struct transport *t, size_t size)
{
    bool is_first = t->last == NULL || t->last->shared != NULL;
    size_t capacity = is_first ? BLOCK_SIZE_MIN : t->last->capacity * BLOCK_GROWTH;
    if (capacity > BLOCK_SIZE_MAX)
        capacity = BLOCK_SIZE_MAX;
    if (capacity < size)
        capacity = size;
    struct block *block = mem_alloc(sizeof(*block) + capacity);
    all_copied += capacity;
    append_block(t, block, (char *)(block + 1), capacity);
    return block->data;
}

void transport_ask_flush(struct transport *t)
{
    t->drained_is_due = true;
    if (t->writing == NULL && t->connected)
        env_at_turn_end(t->env, &t->hook);
}

char *transport_reserve(struct transport *t, size_t size)
{
    CHECK(t->magic == TRANSPORT_MAGIC && !t->finishing);
    struct block *last = t->last;
    if (last == NULL || last->capacity - last->size < size)
        return add_block(t, size);
    return last->data + last->size;
}

void transport_commit(struct transport *t, size_t size)
{
    CHECK(t->last != NULL && t->last->capacity - t->last->size >= size);
    if (t->broken != 0)
        return;
    t->last->size += size;
    t->queued += size;
    all_queued += size;
    if (t->queued == size) {
        t->taken_at = time_listened(env_now(t->env));
        transport_ask_flush(t); // otherwise a flush is already pending
    }
}

void transport_write(struct transport *t, const void *data, size_t size)
{
    if (size == 0)
        return;
    memcpy(transport_reserve(t, size), data, size);
    transport_commit(t, size);
}

void transport_write_owned(struct transport *t, char *data, size_t size)
{
    CHECK(t->magic == TRANSPORT_MAGIC && !t->finishing);
    if (size == 0 || t->broken != 0) {
        mem_free(data);
        return;
    }
    append_block(t, mem_alloc(sizeof(struct block)), data, size);
    t->last->size = size;
    if (t->queued == 0)
        t->taken_at = time_listened(env_now(t->env));
    t->queued += size;
    all_queued += size;
    transport_ask_flush(t);
}

void transport_write_shared(struct transport *t, struct shared_bytes *bytes)
{
    CHECK(t->magic == TRANSPORT_MAGIC && !t->finishing);
    if (t->broken != 0)
        return;
    append_block(t, mem_alloc(sizeof(struct block)), bytes->data, bytes->size);
    t->last->borrowed = bytes->size - bytes->size / bytes->holders;
    t->last->shared = shared_bytes_hold(bytes);
    t->borrowed += t->last->borrowed;
    transport_commit(t, bytes->size);
}

size_t transport_write_now(struct transport *t, const void *data, size_t size)
{
    CHECK(t->magic == TRANSPORT_MAGIC && !t->finishing);
    if (t->queued > 0 || t->writing != NULL || !t->connected || t->broken != 0)
        return 0;
    if (t->tls != NULL)
        return transport_tls_write_now(t, data, size);
    uv_buf_t buffer = {.base = (char *)(uintptr_t)data, .len = size};
    int n = uv_try_write((uv_stream_t *)&t->tcp, &buffer, 1);
    if (n < 0 && n != UV_EAGAIN)
        transport_break(t, n);
    return n > 0 ? (size_t)n : 0;
}

size_t transport_queued(const struct transport *t)
{
    if (t->writing == NULL)
        return t->queued;
    // The kernel has already taken part of the current write.
    return t->queued - t->writing_size + uv_stream_get_write_queue_size((uv_stream_t *)&t->tcp);
}

bool transport_is_stuck(const struct transport *t, size_t most)
{
    size_t queued = transport_queued(t);
    size_t own = queued > t->borrowed ? queued - t->borrowed : 0;
    return queued > most &&
           (own / STUCK_FACTOR > most || time_listened(env_now(t->env)) - t->taken_at > STUCK_NS);
}

int64_t transport_still_ns(const struct transport *t)
{
    return transport_queued(t) > 0 ? time_listened(env_now(t->env)) - t->taken_at : 0;
}

void transport_finish(struct transport *t)
{
    if (!t->finishing) {
        t->finishing = true;
        t->drained_is_due = true;
        if (t->writing == NULL && t->connected)
            env_at_turn_end(t->env, &t->hook);
    }
}

const char *transport_first(const struct transport *t, size_t *ret_size)
{
    const struct block *block = t->first;
    while (block->size == block->offset)
        block = block->next;
    *ret_size = block->size - block->offset;
    return block->data + block->offset;
}

void transport_consume(struct transport *t, size_t size)
{
    CHECK(t->queued >= size);
    t->queued -= size;
    all_queued -= size;
    t->taken_at = time_listened(env_now(t->env));
    while (size > 0) {
        struct block *block = t->first;
        CHECK(block != NULL);
        size_t left = block->size - block->offset;
        if (left > size) {
            block->offset += size;
            return;
        }
        size -= left;
        t->first = block->next;
        if (t->first == NULL)
            t->last = NULL;
        block_free(t, block);
    }
}

static unsigned gather(const struct transport *t, uv_buf_t buffers[WRITE_BLOCK_COUNT],
                       size_t *ret_size)
{
    unsigned count = 0;
    size_t size = 0;
    for (struct block *block = t->first;
         block != NULL && count < WRITE_BLOCK_COUNT && size < WRITE_SIZE_MAX; block = block->next) {
        size_t left = block->size - block->offset;
        if (left == 0)
            continue;
        if (left > WRITE_SIZE_MAX - size)
            left = WRITE_SIZE_MAX - size;
        buffers[count].base = block->data + block->offset;
        buffers[count].len = left;
        count++;
        size += left;
    }
    *ret_size = size;
    return count;
}

static void on_written(uv_write_t *request, int status)
{
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, request->data);
    mem_free(request);
    size_t size = t->writing_size;
    t->writing = NULL;
    t->writing_size = 0;
    if (t->closing)
        return;
    if (status < 0) {
        transport_break(t, status);
        return;
    }
    transport_consume(t, size);
    // Not at once: bytes queued in this turn may have to wait for its end.
    transport_ask_flush(t);
}

static void write_later(struct transport *t)
{
    uv_buf_t buffers[WRITE_BLOCK_COUNT];
    size_t size;
    unsigned count = gather(t, buffers, &size);
    t->writing = mem_alloc(sizeof(*t->writing));
    t->writing->data = t;
    t->writing_size = size;
    int r = uv_write(t->writing, (uv_stream_t *)&t->tcp, buffers, count, on_written);
    if (r < 0) {
        mem_free(t->writing);
        t->writing = NULL;
        t->writing_size = 0;
        transport_break(t, r);
    }
}

static void tell_broken(struct transport *t)
{
    if (t->writing == NULL)
        drop_blocks(t);
    if (!t->end_told && t->callbacks != NULL) {
        t->end_told = true;
        t->callbacks->on_end(t->ctx, t->broken);
    }
}

// Writes the queue to the kernel. Returns false if bytes are left, or the connection broke.
static bool write_queue(struct transport *t)
{
    for (unsigned writes = 1; t->queued > 0; writes++) {
        uv_buf_t buffers[WRITE_BLOCK_COUNT];
        size_t size;
        unsigned count = gather(t, buffers, &size);
        int n = uv_try_write((uv_stream_t *)&t->tcp, buffers, count);
        if (n < 0 && n != UV_EAGAIN) {
            t->broken = n;
            tell_broken(t);
            return false;
        }
        if (n > 0)
            transport_consume(t, (size_t)n);
        if (n < 0 || (size_t)n < size || (writes >= WRITES_MAX && t->queued > 0)) {
            write_later(t);
            return false;
        }
    }
    return true;
}

static void flush(struct transport *t)
{
    if (t->broken != 0) {
        tell_broken(t);
        return;
    }
    if (t->writing != NULL || !t->connected)
        return;
    if (!(t->tls == NULL ? write_queue(t) : transport_tls_flush(t)))
        return;
    drop_blocks(t);
    if (t->finishing && !t->finished) {
        t->finished = true;
        uv_os_fd_t fd;
        if (uv_fileno((uv_handle_t *)&t->tcp, &fd) == 0)
            shutdown(fd, SHUT_WR);
    }
    if (t->drained_is_due && t->callbacks != NULL) {
        t->drained_is_due = false;
        if (t->callbacks->on_drained != NULL)
            t->callbacks->on_drained(t->ctx);
    }
}

const char *transport_why(const struct transport *t, int code)
{
    const char *why = transport_tls_why(t);
    return why != NULL ? why : uv_strerror(code);
}
