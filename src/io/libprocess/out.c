// SPDX-License-Identifier: Apache-2.0
//
// The states of a peer:
//
//   libprocess_connect ──> HELD ──libprocess_finish──> FINISHING ──> gone
//   libprocess_send_once ──> WAITING ──a slot is free──> SENDING ──> gone
//
// Anybody can make a daemon send a one-off message, so the sockets for them are limited. Above the
// limit a message waits for a slot. The slot is free again when the driver closes its end, or
// shortly after the kernel has taken the message.

#include "libprocess/out.h"

#include "base/check.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/transport.h"

#define PEER_MAGIC UINT32_C(0x4c505045)
#define WAIT_NS (60 * NS_PER_S)     // timeout of WAITING
#define FINISH_NS (10 * NS_PER_S)   // timeout of FINISHING and SENDING
#define LINGER_NS (250 * NS_PER_MS) // the shorter timeout, once the kernel has all bytes

// The limits for each IP address keep one host from crowding out the others.
enum {
    SENDING_COUNT_MAX = 512,
    SENDING_COUNT_OF_IP_MAX = 32,
    WAITING_COUNT_MAX = 64 * 1024,
    WAITING_COUNT_OF_IP_MAX = 16 * 1024,
    FINISHING_COUNT_MAX = 32, // further ones get the shorter timeout
    FINISHING_SIZE_MAX = 1 << 20,
    HOST_SIZE = 256,
};

struct libprocess_out {
    struct env *env;
    struct list peers;    // all but the WAITING ones
    struct map hosts;     // IP address -> struct host
    struct list ready;    // hosts with a waiting message and a free slot; they take turns
    size_t sending_count; // of all hosts
    size_t waiting_count;
    size_t finishing_count;
};

// The one-off messages for one IP address.
struct host {
    struct list ready_link;
    struct list waiting;
    size_t sending_count;
    size_t waiting_count;
};

struct libprocess_peer {
    uint32_t magic;
    struct libprocess_out *out;
    struct list link;            // in out->peers or host->waiting
    struct transport *transport; // NULL: WAITING
    char ip[HOST_SIZE];          // or a host name
    uint16_t port;
    const struct libprocess_callbacks *callbacks; // NULL unless it is HELD
    void *ctx;
    size_t queue_size_max;
    struct host *host;   // NULL unless it is WAITING or SENDING
    struct buf messages; // while it is WAITING
    bool is_open;
    struct env_hook hook; // reports that the driver doesn't read
    struct timer timer;
};

static const struct transport_callbacks callbacks_of_transport;

// ---- slots for one-off messages ----

static void update_ready(struct libprocess_out *out, struct host *host)
{
    if (host->waiting_count == 0 || host->sending_count >= SENDING_COUNT_OF_IP_MAX)
        list_remove(&host->ready_link);
    else if (list_is_empty(&host->ready_link))
        list_append(&out->ready, &host->ready_link);
}

static void send_waiting(struct libprocess_out *out)
{
    while (out->sending_count < SENDING_COUNT_MAX && !list_is_empty(&out->ready)) {
        struct host *host = LIST_ENTRY(out->ready.next, struct host, ready_link);
        struct libprocess_peer *peer = LIST_ENTRY(host->waiting.next, struct libprocess_peer, link);
        host->waiting_count--;
        out->waiting_count--;
        host->sending_count++;
        out->sending_count++;
        list_remove(&host->ready_link);
        update_ready(out, host);
        list_remove(&peer->link);
        list_append(&out->peers, &peer->link);
        peer->transport =
            transport_connect(out->env, peer->ip, peer->port, &callbacks_of_transport, peer);
        transport_expect_driver(peer->transport);
        transport_write(peer->transport, peer->messages.data, peer->messages.size);
        transport_finish(peer->transport);
        buf_free(&peer->messages);
        env_timeout_set(out->env, &peer->timer, FINISH_NS);
    }
}

// Gives up the peer's slot, or its place in the queue.
static void leave_host(struct libprocess_peer *peer)
{
    struct libprocess_out *out = peer->out;
    struct host *host = peer->host;
    bool is_waiting = peer->transport == NULL;
    host->waiting_count -= is_waiting;
    out->waiting_count -= is_waiting;
    host->sending_count -= !is_waiting;
    out->sending_count -= !is_waiting;
    update_ready(out, host);
    if (host->waiting_count + host->sending_count == 0)
        mem_free(map_remove(&out->hosts, peer->ip));
}

// ---- peers ----

static void peer_free(struct libprocess_peer *peer)
{
    list_remove(&peer->link);
    if (peer->host != NULL)
        leave_host(peer);
    else if (peer->callbacks == NULL)
        peer->out->finishing_count--;
    transport_close(peer->transport);
    buf_free(&peer->messages);
    env_hook_cancel(&peer->hook);
    env_timer_cancel(peer->out->env, &peer->timer);
    peer->magic = 0;
    mem_free(peer);
}

static void peer_break(struct libprocess_peer *peer, const char *why, bool is_slow)
{
    const struct libprocess_callbacks *callbacks = peer->callbacks;
    struct libprocess_out *out = peer->out;
    void *ctx = peer->ctx;
    peer_free(peer);
    send_waiting(out);
    if (callbacks != NULL)
        callbacks->on_broken(ctx, why, is_slow);
}

static void on_connect(void *ctx, const struct error *err)
{
    struct libprocess_peer *peer = CHECK_CAST(libprocess_peer, PEER_MAGIC, ctx);
    if (err != NULL) {
        peer_break(peer, err->text, false);
        return;
    }
    peer->is_open = true;
    transport_read(peer->transport, true);
    if (peer->callbacks != NULL && peer->callbacks->on_connect != NULL)
        peer->callbacks->on_connect(peer->ctx);
}

static void on_read(void *, const void *data, size_t size)
{
    (void)data;
    (void)size;
}

static void on_end(void *ctx, int code)
{
    struct libprocess_peer *peer = CHECK_CAST(libprocess_peer, PEER_MAGIC, ctx);
    peer_break(peer, code == 0 ? "it closed the connection" : uv_strerror(code), false);
}

static void on_drained(void *ctx)
{
    struct libprocess_peer *peer = CHECK_CAST(libprocess_peer, PEER_MAGIC, ctx);
    if (peer->host != NULL ||
        (peer->callbacks == NULL && peer->out->finishing_count > FINISHING_COUNT_MAX))
        env_timer_set(peer->out->env, &peer->timer, LINGER_NS);
}

static const struct transport_callbacks callbacks_of_transport = {
    .on_connect = on_connect,
    .on_read = on_read,
    .on_end = on_end,
    .on_drained = on_drained,
};

static void on_stuck(struct env_hook *hook, struct instant)
{
    struct libprocess_peer *peer = CONTAINER_OF(hook, struct libprocess_peer, hook);
    CHECK(peer->magic == PEER_MAGIC);
    peer_break(peer, "it does not read, and too much waits for it", true);
}

static void on_timeout(struct timer *timer, struct instant)
{
    struct libprocess_peer *peer = CONTAINER_OF(timer, struct libprocess_peer, timer);
    if (peer->transport == NULL)
        log_warning("Dropping a message for the driver at %s:%u: it has waited for a minute "
                    "behind connections that hang",
                    peer->ip, (unsigned)peer->port);
    peer_break(peer, "timeout", false);
}

static struct libprocess_peer *peer_new(struct libprocess_out *out, const char *ip, uint16_t port)
{
    struct libprocess_peer *peer = mem_zalloc(sizeof(*peer));
    peer->magic = PEER_MAGIC;
    peer->out = out;
    text_format(peer->ip, sizeof(peer->ip), "%s", ip);
    peer->port = port;
    list_init(&peer->hook.link);
    peer->hook.run = on_stuck;
    peer->timer.run = on_timeout;
    return peer;
}

void libprocess_watch(struct libprocess_peer *peer, int64_t timeout_ns)
{
    transport_watch_peer(peer->transport, timeout_ns);
}

struct libprocess_out *libprocess_out_new(struct env *env)
{
    struct libprocess_out *out = mem_zalloc(sizeof(*out));
    out->env = env;
    list_init(&out->peers);
    list_init(&out->ready);
    return out;
}

struct libprocess_out *libprocess_out_free(struct libprocess_out *out)
{
    if (out == NULL)
        return NULL;
    LIST_FOREACH (&out->peers, struct libprocess_peer, link, peer)
        peer_free(peer);
    MAP_FOREACH (&out->hosts, entry) {
        struct host *host = entry->value; // it is freed with its last message
        for (size_t left = host->waiting_count; left > 0; left--)
            peer_free(LIST_ENTRY(host->waiting.next, struct libprocess_peer, link));
    }
    map_free(&out->hosts);
    mem_free(out);
    return NULL;
}

struct libprocess_peer *libprocess_connect(struct libprocess_out *out, const char *ip,
                                           uint16_t port, size_t queue_size_max,
                                           const struct libprocess_callbacks *callbacks, void *ctx)
{
    struct libprocess_peer *peer = peer_new(out, ip, port);
    peer->callbacks = callbacks;
    peer->ctx = ctx;
    peer->queue_size_max = queue_size_max;
    list_append(&out->peers, &peer->link);
    peer->transport = transport_connect(out->env, ip, port, &callbacks_of_transport, peer);
    transport_expect_driver(peer->transport);
    return peer;
}

void libprocess_send(struct libprocess_peer *peer, const struct buf *messages)
{
    CHECK(peer->magic == PEER_MAGIC && peer->callbacks != NULL);
    if (transport_is_stuck(peer->transport, peer->queue_size_max))
        env_at_turn_end(peer->out->env, &peer->hook);
    else
        transport_write(peer->transport, messages->data, messages->size);
}

size_t libprocess_queued(const struct libprocess_peer *peer)
{
    return transport_queued(peer->transport);
}

struct libprocess_peer *libprocess_finish(struct libprocess_peer *peer)
{
    if (peer == NULL)
        return NULL;
    CHECK(peer->magic == PEER_MAGIC && peer->callbacks != NULL);
    size_t queued = transport_queued(peer->transport);
    if (queued > FINISHING_SIZE_MAX || (queued == 0 && !peer->is_open)) {
        peer_free(peer);
        return NULL;
    }
    peer->callbacks = NULL;
    peer->out->finishing_count++;
    env_hook_cancel(&peer->hook);
    transport_finish(peer->transport); // the driver then closes its end
    env_timeout_set(peer->out->env, &peer->timer, FINISH_NS);
    return NULL;
}

void libprocess_send_once(struct libprocess_out *out, const char *ip, uint16_t port,
                          const struct buf *messages)
{
    struct host *host = map_get(&out->hosts, ip);
    if (out->waiting_count >= WAITING_COUNT_MAX ||
        (host != NULL && host->waiting_count >= WAITING_COUNT_OF_IP_MAX)) {
        log_warning("Dropping a message for the driver at %s:%u: too many messages are waiting", ip,
                    (unsigned)port);
        return;
    }
    struct libprocess_peer *peer = peer_new(out, ip, port);
    if (host == NULL) {
        host = mem_zalloc(sizeof(*host));
        list_init(&host->ready_link);
        list_init(&host->waiting);
        map_put(&out->hosts, peer->ip, host);
    }
    peer->host = host;
    buf_append(&peer->messages, messages->data, messages->size);
    list_append(&host->waiting, &peer->link);
    host->waiting_count++;
    out->waiting_count++;
    env_timeout_set(out->env, &peer->timer, WAIT_NS);
    update_ready(out, host);
    send_waiting(out);
}
