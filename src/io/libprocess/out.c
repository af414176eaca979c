// SPDX-License-Identifier: Apache-2.0
//
//   CONNECTING ──> OPEN ──libprocess_finish──> FINISHING ──> gone
//        └────────────┴──broken, or too slow: on_broken──────> gone

#include "libprocess/out.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/transport.h"

#define PEER_MAGIC UINT32_C(0x4c505045)
#define FINISH_NS (10 * NS_PER_S)

// Of peers that nobody holds any more. Those of one address take no room from others.
enum {
    FINISHING_COUNT_MAX = 1024,
    FINISHING_COUNT_OF_IP_MAX = 32,
    FINISHING_SIZE_MAX = 1 << 20,
};

struct libprocess_out {
    struct env *env;
    struct list peers;
    struct list finishing; // those of them that nobody holds, the oldest first
    size_t finishing_count;
};

struct libprocess_peer {
    uint32_t magic;
    struct libprocess_out *out;
    struct list link; // in out->peers or ->finishing
    struct transport *transport;
    char ip[TRANSPORT_NAME_SIZE];
    const struct libprocess_callbacks *callbacks; // NULL: it finishes
    void *ctx;
    size_t queue_size_max;
    bool is_open;
    struct env_hook hook; // tells that it stands still
    struct timer timer;   // the end of its patience, when it finishes
};

static void peer_free(struct libprocess_peer *peer)
{
    struct libprocess_out *out = peer->out;
    out->finishing_count -= peer->callbacks == NULL;
    transport_close(peer->transport);
    env_hook_cancel(&peer->hook);
    env_timer_cancel(out->env, &peer->timer);
    list_remove(&peer->link);
    peer->magic = 0;
    mem_free(peer);
}

static void peer_break(struct libprocess_peer *peer, const char *why, bool is_slow)
{
    const struct libprocess_callbacks *callbacks = peer->callbacks;
    void *ctx = peer->ctx;
    peer_free(peer);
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

static void on_read(void *ctx, const void *data, size_t size)
{
    (void)ctx;
    (void)data;
    (void)size;
}

static void on_end(void *ctx, int code)
{
    struct libprocess_peer *peer = CHECK_CAST(libprocess_peer, PEER_MAGIC, ctx);
    peer_break(peer, code == 0 ? "it closed the connection" : uv_strerror(code), false);
}

static const struct transport_callbacks callbacks_of_transport = {
    .on_connect = on_connect,
    .on_read = on_read,
    .on_end = on_end,
};

static void on_stuck(struct env_hook *hook, struct instant now)
{
    (void)now;
    struct libprocess_peer *peer = CONTAINER_OF(hook, struct libprocess_peer, hook);
    CHECK(peer->magic == PEER_MAGIC);
    peer_break(peer, "it does not read, and too much waits for it", true);
}

static void on_patience_over(struct timer *timer, struct instant now)
{
    (void)now;
    peer_free(CONTAINER_OF(timer, struct libprocess_peer, timer));
}

struct libprocess_out *libprocess_out_new(struct env *env)
{
    struct libprocess_out *out = mem_zalloc(sizeof(*out));
    out->env = env;
    list_init(&out->peers);
    list_init(&out->finishing);
    return out;
}

struct libprocess_out *libprocess_out_free(struct libprocess_out *out)
{
    if (out == NULL)
        return NULL;
    LIST_FOREACH (&out->peers, struct libprocess_peer, link, peer)
        peer_free(peer);
    LIST_FOREACH (&out->finishing, struct libprocess_peer, link, last)
        peer_free(last);
    mem_free(out);
    return NULL;
}

struct libprocess_peer *libprocess_connect(struct libprocess_out *out, const char *ip,
                                           uint16_t port, size_t queue_size_max,
                                           const struct libprocess_callbacks *callbacks, void *ctx)
{
    struct libprocess_peer *peer = mem_zalloc(sizeof(*peer));
    peer->magic = PEER_MAGIC;
    peer->out = out;
    peer->callbacks = callbacks;
    peer->ctx = ctx;
    peer->queue_size_max = queue_size_max;
    text_format(peer->ip, sizeof(peer->ip), "%s", ip);
    list_init(&peer->hook.link);
    peer->hook.run = on_stuck;
    peer->timer.run = on_patience_over;
    list_append(&out->peers, &peer->link);
    peer->transport = transport_connect(out->env, ip, port, &callbacks_of_transport, peer);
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

// The oldest of the same address goes, or else the oldest of all.
static void make_room(struct libprocess_out *out, const char *ip)
{
    struct libprocess_peer *oldest = NULL;
    size_t count = 0;
    LIST_FOREACH (&out->finishing, struct libprocess_peer, link, peer) {
        if (strcmp(peer->ip, ip) == 0 && count++ == 0)
            oldest = peer;
    }
    if (count >= FINISHING_COUNT_OF_IP_MAX)
        peer_free(oldest);
    else if (out->finishing_count >= FINISHING_COUNT_MAX)
        peer_free(LIST_ENTRY(out->finishing.next, struct libprocess_peer, link));
}

struct libprocess_peer *libprocess_finish(struct libprocess_peer *peer)
{
    if (peer == NULL)
        return NULL;
    CHECK(peer->magic == PEER_MAGIC && peer->callbacks != NULL);
    struct libprocess_out *out = peer->out;
    make_room(out, peer->ip);
    peer->callbacks = NULL;
    out->finishing_count++;
    list_remove(&peer->link);
    list_append(&out->finishing, &peer->link);
    env_hook_cancel(&peer->hook);
    if (transport_queued(peer->transport) > FINISHING_SIZE_MAX) {
        peer_free(peer);
        return NULL;
    }
    transport_finish(peer->transport); // then the driver closes it, too
    env_timer_set(out->env, &peer->timer, FINISH_NS);
    return NULL;
}

void libprocess_send_once(struct libprocess_out *out, const char *ip, uint16_t port,
                          const struct buf *messages)
{
    static const struct libprocess_callbacks none = {0};
    struct libprocess_peer *peer =
        libprocess_connect(out, ip, port, FINISHING_SIZE_MAX, &none, NULL);
    libprocess_send(peer, messages);
    libprocess_finish(peer);
}
