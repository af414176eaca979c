// SPDX-License-Identifier: Apache-2.0
//
// Connections from a daemon to drivers. A driver reads nothing from the connections that it opens
// itself, so messages for it go to the address at which it listens.
//
// Nothing here blocks. A driver is given up if it can't be reached within some seconds, or doesn't
// read. Its responses are ignored: they only say that a message arrived.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "env/env.h"

struct libprocess_out;  // all connections of a daemon
struct libprocess_peer; // one

struct libprocess_out *libprocess_out_new(struct env *env);
struct libprocess_out *libprocess_out_free(struct libprocess_out *out); // closes all; no callbacks

struct libprocess_callbacks {
    void (*on_connect)(void *ctx);
    // Connecting failed, the connection broke, or (`is_slow`) the driver doesn't read. The peer is
    // already freed.
    void (*on_broken)(void *ctx, const char *why, bool is_slow);
};
// Breaks a connection of libprocess_connect() whose machine is silent; see transport_watch_peer().
void libprocess_watch(struct libprocess_peer *peer, int64_t timeout_ns);
// Callbacks come from the loop, never from inside a call. `queue_size_max` bytes may be queued
// for a driver that doesn't read.
struct libprocess_peer *libprocess_connect(struct libprocess_out *out, const char *ip,
                                           uint16_t port, size_t queue_size_max,
                                           const struct libprocess_callbacks *callbacks, void *ctx);
// Queues messages made by libprocess_put(). The connection need not be established yet.
void libprocess_send(struct libprocess_peer *peer, const struct buf *messages);
size_t libprocess_queued(const struct libprocess_peer *peer); // bytes that wait
// Ends the callbacks. Queued messages get some seconds more to leave. NULL is fine; returns NULL.
struct libprocess_peer *libprocess_finish(struct libprocess_peer *peer);

// Sends messages on a connection of their own, to a driver that may be gone. In a burst they are
// queued, since such connections are limited. `ip` may be a host name of up to 255 bytes.
void libprocess_send_once(struct libprocess_out *out, const char *ip, uint16_t port,
                          const struct buf *messages);
