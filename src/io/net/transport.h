// SPDX-License-Identifier: Apache-2.0
//
// A byte-stream connection. Input goes to a callback; output is queued and written once per turn.
// The HTTP server, the client and the agent link use it instead of sockets. It encrypts if the
// process's TLS settings say so (tls.h).
//
// Callbacks run only from the loop, never from inside a call. None runs after transport_close().

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "env/env.h"

struct shared_bytes;
struct tls_goal;
struct transport;

struct transport_callbacks {
    // transport_connect() has finished; err is NULL on success.
    void (*on_connect)(void *ctx, const struct error *err);
    // `data` is valid only during the call: all connections share its buffer.
    void (*on_read)(void *ctx, const void *data, size_t size);
    // code 0: the peer will send no more, but we may still write. Negative: the connection broke
    // and queued bytes are lost; close it.
    void (*on_end)(void *ctx, int code);
    // The kernel has taken all queued bytes. May be NULL.
    void (*on_drained)(void *ctx);
    // An accepted peer doesn't use TLS, but TLS is required. The owner may still send a refusal.
    // May be NULL.
    void (*on_refused_plain)(void *ctx);
};

// Sets TCP_NODELAY and keep-alive. Accepted connections inherit both from their listener, which
// saves five system calls for each.
void transport_prepare_socket(uv_tcp_t *tcp);
// Accepts a connection, or returns NULL if it is already gone. It isn't reading yet. A TLS
// handshake must finish within `handshake_timeout_ns`; 0 turns TLS off.
struct transport *transport_accept(struct env *env, uv_stream_t *listener,
                                   int64_t handshake_timeout_ns);
// The same outside the listener's callback. Returns NULL if no connection is waiting.
struct transport *transport_accept_next(struct env *env, uv_stream_t *listener,
                                        int64_t handshake_timeout_ns);
// `host` is a name, an address, or the path of a Unix domain socket (never encrypted). A name's
// addresses are tried in order, with 5 seconds each for connecting and for the handshake.
struct transport *transport_connect(struct env *env, const char *host, uint16_t port,
                                    const struct transport_callbacks *callbacks, void *ctx);
// Makes a plain transport of a connected socket, which it takes over. Returns NULL on a failure.
struct transport *transport_adopt(struct env *env, int fd);
// Gives the TLS handshake another timeout. Call it right after transport_connect().
void transport_set_handshake_timeout(struct transport *t, int64_t timeout_ns);
// Turns TLS off for this connection. Call it right after transport_connect().
void transport_speak_plainly(struct transport *t);
// Says whom this connection must reach in a secure cluster (tls_trust.h). The goal is copied. Call
// it right after transport_connect().
void transport_set_goal(struct transport *t, const struct tls_goal *goal);
// Likewise: the peer is a driver of libmesos, so `is_plain_locally` of the TLS settings applies.
void transport_expect_driver(struct transport *t);
// Like transport_connect(), from a given source address. Both addresses must be IPv4 literals.
struct transport *transport_connect_from(struct env *env, const char *source, const char *host,
                                         uint16_t port, const struct transport_callbacks *callbacks,
                                         void *ctx);
void transport_set_owner(struct transport *t, const struct transport_callbacks *callbacks,
                         void *ctx);
void transport_read(struct transport *t, bool on);
// When the process is behind, this connection is read before ordinary ones.
void transport_prefer(struct transport *t);
// This connection never waits for others. Only a few may have that.
void transport_read_always(struct transport *t);
// Breaks the connection if the peer's machine acknowledges nothing for `timeout_ns`. A peer that
// only stops reading is not affected, as it would be by TCP_USER_TIMEOUT.
void transport_watch_peer(struct transport *t, int64_t timeout_ns);
// Finds within about five seconds that the peer's machine acknowledges nothing, also while the
// connection is idle. Then calls `on_stall` once, or breaks the connection if that is NULL. It
// replaces an earlier watch.
void transport_watch_stall(struct transport *t, void (*on_stall)(void *ctx));

// Queues bytes, to be written at the end of the turn. They are dropped if the connection is broken.
void transport_write(struct transport *t, const void *data, size_t size);
// The same without a copy: `data` is from mem_alloc and now belongs to the transport.
void transport_write_owned(struct transport *t, char *data, size_t size);
// The same for bytes that many queues hold. The transport takes a reference of its own.
void transport_write_shared(struct transport *t, struct shared_bytes *bytes);
// Writes at once as much as the kernel takes, unless bytes are queued. Returns the number written;
// the rest is not queued.
size_t transport_write_now(struct transport *t, const void *data, size_t size);
// Returns room for `size` bytes at the end of the queue. Write there, then call transport_commit().
char *transport_reserve(struct transport *t, size_t size);
void transport_commit(struct transport *t, size_t size);
// Bytes that the kernel has not taken yet.
size_t transport_queued(const struct transport *t);
// Whether the peer is too slow: more than `most` bytes are queued and it has read nothing for ten
// seconds, or sixteen times `most` are queued. So a peer that reads survives a burst. Shared
// bytes count toward the second limit only with this queue's part of their memory.
bool transport_is_stuck(const struct transport *t, size_t most);
// How long the peer has read nothing while bytes are queued; 0 if none are.
int64_t transport_still_ns(const struct transport *t);
// Sends a FIN once the queue is empty. Don't write after this.
void transport_finish(struct transport *t);
// The error text for a negative `code` of on_end.
const char *transport_why(const struct transport *t, int code);
// Closes at once, dropping what is queued. NULL is fine; returns NULL.
struct transport *transport_close(struct transport *t);

// The number of transports in this thread. Each has a descriptor, or soon will.
size_t transport_count(void);
// The bytes queued in all of them.
size_t transport_queued_by_all(void);

enum { TRANSPORT_NAME_SIZE = 64 };
// "127.0.0.1:40312", "[::1]:5050"; "" when it is not connected.
void transport_peer(const struct transport *t, char ret_name[TRANSPORT_NAME_SIZE]);
// Whether the other end is on this machine: it has a loopback address, or that of our own end.
bool transport_is_local(const struct transport *t);
void transport_local_ip(const struct transport *t, char ret_ip[TRANSPORT_NAME_SIZE]);
