// SPDX-License-Identifier: Apache-2.0
//
// Shared by the files transport*.c only.

#pragma once

#include "net/transport.h"

#define TRANSPORT_MAGIC UINT32_C(0x54525031)

struct block;
struct connecting;
struct peer_watch;
struct tls_goal;
struct tls_session;
struct transport_tls;

struct transport {
    uint32_t magic;
    bool reading;
    bool resting;    // it has had its share of this turn; read on in the next
    bool is_vital;   // transport_read_always
    bool is_urgent;  // transport_prefer
    bool has_spoken; // its owner has been given input; a handshake does not count
    bool connected;
    bool finishing; // FIN when drained
    bool finished;
    bool drained_is_due; // on_drained is still to be called
    bool closing;        // transport_close was called
    bool handle_closed;
    int broken; // the code that broke it
    bool end_told;
    struct env *env;
    const struct transport_callbacks *callbacks;
    void *ctx;
    struct block *first;
    struct block *last;
    size_t queued;       // bytes in blocks
    size_t borrowed;     // of those, shared bytes that count for other queues
    uv_write_t *writing; // the write under way
    size_t writing_size;
    int64_t taken_at;              // time_listened of the last progress, or the queue's start
    struct connecting *connecting; // NULL once it is connected
    struct transport_tls *tls;     // NULL: it is plain
    struct peer_watch *watch;      // NULL without transport_watch_peer
    struct env_input input;        // queued while its input waits for the process
    struct env_hook hook;
    uv_tcp_t tcp;
};

// ---- transport.c ----
struct transport *transport_alloc(struct env *env); // its handle is not initialised yet
struct transport *transport_new(struct env *env);
void transport_free_when_done(struct transport *t); // once both the owner and libuv have closed it
void transport_on_hook(struct env_hook *hook, struct instant now);
void transport_read_on(struct transport *t); // restarts reading, if it should read
void transport_break(struct transport *t, int code);
void transport_deliver(struct transport *t, const void *data, size_t size);
void transport_tell_end(struct transport *t, int code); // at once; 0: the peer will send no more
// transport_first() returns the first queued bytes; transport_consume() removes bytes from the
// front.
const char *transport_first(const struct transport *t, size_t *ret_size);
void transport_consume(struct transport *t, size_t size);
void transport_ask_flush(struct transport *t);

// ---- transport_connect.c ----
void connecting_stop(struct connecting *c); // NULL is fine, here and below
void connecting_free(struct connecting *c);
void transport_peer_ip(const struct transport *t, char ret_ip[TRANSPORT_NAME_SIZE]); // or ""
// Report the handshake's result. `speaks_tls`: the peer did answer in TLS.
void connecting_done(struct transport *t);
void connecting_failed_tls(struct transport *t, const struct error *err, bool speaks_tls);

// ---- transport_watch.c ----
void transport_watch_stop(struct transport *t);

// ---- transport_tls.c ----
enum { TRANSPORT_PLAIN_SIZE = 64 * 1024 + 17 * 1024 }; // the most that one read can decrypt to
// A connected client passes the server's name as `host`, and its goal. A server passes NULL;
// `timeout_ns` then limits the handshake, counted from its first bytes. A server with a goal uses
// its trust, and takes no plain connection.
void transport_tls_begin(struct transport *t, const char *host, const struct tls_goal *goal,
                         int64_t timeout_ns);
void transport_tls_stop(struct transport *t); // cancels timer and work; NULL is fine, also below
void transport_tls_free(struct transport *t);
// Whether to read from the socket now. Buffered input is delivered at the end of the turn.
bool transport_tls_reads(struct transport *t);
void transport_tls_catch_up(struct transport *t);
// Pass on bytes from the socket, and its end (0 or an error code).
void transport_tls_take(struct transport *t, const char *data, size_t size, char *plain);
void transport_tls_ended(struct transport *t, int code);
// Encrypts and writes the queue. Returns false if bytes are left, or the connection broke.
bool transport_tls_flush(struct transport *t);
size_t transport_tls_write_now(struct transport *t, const char *data, size_t size);
const struct tls_session *transport_tls_session(const struct transport *t); // NULL: it is plain
const char *transport_tls_why(const struct transport *t); // the TLS error that broke it, or NULL
