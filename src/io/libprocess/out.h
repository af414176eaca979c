// SPDX-License-Identifier: Apache-2.0
//
// Connections from a daemon to drivers. A driver hears nothing on the connections that it makes
// itself: what is for it goes to the address at which it listens.
//
// Nothing here waits. Who cannot be reached within some seconds, or does not read, is given up, and
// what a driver answers is not looked at: it only says that the message came.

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
    // It could not be connected, it broke, or (`is_slow`) the driver does not read. The peer is
    // gone.
    void (*on_broken)(void *ctx, const char *why, bool is_slow);
};
// Callbacks come from the loop, never from inside a call. So many bytes may wait for a driver that
// stands still.
struct libprocess_peer *libprocess_connect(struct libprocess_out *out, const char *ip,
                                           uint16_t port, size_t queue_size_max,
                                           const struct libprocess_callbacks *callbacks, void *ctx);
// Messages made by libprocess_put, also before the connection stands.
void libprocess_send(struct libprocess_peer *peer, const struct buf *messages);
size_t libprocess_queued(const struct libprocess_peer *peer); // bytes that wait
// No more callbacks. What was sent still leaves, for some seconds. NULL is fine; returns NULL.
struct libprocess_peer *libprocess_finish(struct libprocess_peer *peer);

// Messages for a driver to which there is no connection, and which may not be there any more.
void libprocess_send_once(struct libprocess_out *out, const char *ip, uint16_t port,
                          const struct buf *messages);
