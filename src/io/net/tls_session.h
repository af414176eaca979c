// SPDX-License-Identifier: Apache-2.0
//
// One end of an encrypted connection, without sockets: sealed bytes in and out, plain ones on the
// other side. transport_tls.c gives it a socket. What it is like is settled when it is made.

#pragma once

#include "base/buf.h"
#include "net/tls.h"

struct tls_session;

// tls_start must have been called. `host` is whom a client means to speak to; NULL: a server's end.
struct tls_session *tls_session_new(const char *host);
struct tls_session *tls_session_free(struct tls_session *s); // NULL is fine; returns NULL

enum tls_progress { TLS_DONE = 0, TLS_NEEDS_MORE = 1, TLS_ENDED = 2 };

// A step of the handshake, which takes a millisecond at times: for a thread, while nobody else uses
// the session. `ret_used` of the bytes were its own; what is behind them comes after it. What is to
// be sent is appended to `out`, also after an error.
int tls_session_shake(struct tls_session *s, const char *data, size_t size, size_t *ret_used,
                      struct buf *out, struct error *err);
// What is left of the handshake takes no signature, and so no thread.
bool tls_session_is_nearly_open(const struct tls_session *s);
// After it: whether the other side is who it must be, as far as the settings ask for that.
// TLS_NEEDS_MORE: that depends on `name`, the one that DNS tells for `ip`; NULL: not asked yet.
int tls_session_check_peer(struct tls_session *s, const char *ip, const char *name,
                           struct error *err);

// Takes all of `data`, and gives what it says. There must be room for as many bytes, and for
// TLS_RECORD_SIZE_MAX of before. TLS_ENDED: the other side will send no more.
enum { TLS_RECORD_SIZE_MAX = 17 * 1024 };
int tls_session_open(struct tls_session *s, const char *data, size_t size, char *to, size_t room,
                     size_t *ret_size, struct buf *out, struct error *err);
void tls_session_seal(struct tls_session *s, const char *data, size_t size, struct buf *out);
void tls_session_finish(struct tls_session *s, struct buf *out); // no more will be sent

// ---- tls.c ----
bool tls_is_on(void);
bool tls_takes_plain(void); // and tries it
// As tls_settings_read, from defaults.
int tls_settings_read_client(struct tls_settings *settings, char *const environment[],
                             bool is_wanted, struct error *err);
