// SPDX-License-Identifier: Apache-2.0
//
// One end of a TLS connection, without sockets: it converts between encrypted and plain bytes.
// transport_tls.c connects it to a socket. A session keeps the settings that it was created with.

#pragma once

#include "base/buf.h"
#include "net/tls.h"
#include "net/tls_trust.h"

struct tls_session;

// Call tls_start() first. `host` is the server that a client connects to; NULL makes a server
// session. `goal` is copied, and may be NULL. With a trust of its own it needs no tls_start().
struct tls_session *tls_session_new(const char *host, const struct tls_goal *goal);
struct tls_session *tls_session_free(struct tls_session *s); // NULL is fine; returns NULL

enum tls_progress { TLS_DONE = 0, TLS_NEEDS_MORE = 1, TLS_ENDED = 2 };

// Does one step of the handshake. That can take a millisecond, so run it on a thread that has the
// session to itself. `ret_used` tells how many bytes were handshake. Bytes to send are appended to
// `out`, even after an error.
int tls_session_shake(struct tls_session *s, const char *data, size_t size, size_t *ret_used,
                      struct buf *out, struct error *err);
// Whether the rest of the handshake needs no signature, and so no thread.
bool tls_session_is_nearly_open(const struct tls_session *s);
// After the handshake: checks the peer's identity, as far as the settings ask. `name` is the
// reverse DNS name of `ip`, or NULL if not looked up yet. TLS_NEEDS_MORE: look it up and call
// again.
int tls_session_check_peer(struct tls_session *s, const char *ip, const char *name,
                           struct error *err);

// Decrypts all of `data`. `room` must be at least `size` + TLS_RECORD_SIZE_MAX, for a buffered
// record. TLS_ENDED: the peer will send no more.
enum { TLS_RECORD_SIZE_MAX = 17 * 1024 };
int tls_session_open(struct tls_session *s, const char *data, size_t size, char *to, size_t room,
                     size_t *ret_size, struct buf *out, struct error *err);
void tls_session_seal(struct tls_session *s, const char *data, size_t size, struct buf *out);
void tls_session_finish(struct tls_session *s, struct buf *out); // appends close_notify

struct tls_goal tls_goal_copy(const struct tls_goal *goal);
void tls_goal_free(struct tls_goal *goal);

// ---- tls.c, tls_settings.c ----
bool tls_is_on(void);
bool tls_takes_plain(void); // plain connections are accepted and tried
// Like tls_settings_read(), starting from the defaults.
int tls_settings_read_client(struct tls_settings *settings, char *const environment[],
                             bool is_wanted, struct error *err);
