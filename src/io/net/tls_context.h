// SPDX-License-Identifier: Apache-2.0
//
// The OpenSSL state of tls.c, for the other files of this folder and for membership/.

#pragma once

#include <openssl/ssl.h>
#include <stdatomic.h>

#include "net/tls_session.h"

const struct tls_settings *tls_active_settings(void);
SSL_CTX *tls_active_context(void);
SSL *tls_session_ssl(const struct tls_session *s);
const char *tls_last_reason(void);                            // of this thread's last error
void tls_put_pin_of(const SSL_CTX *context, struct buf *out); // see tls_put_pin(); NULL is fine
// A context with versions and ciphers, but no certificate. `settings` NULL: the defaults.
int tls_make_bare_context(const struct tls_settings *settings, SSL_CTX **ret_context,
                          struct error *err);

// ---- secure clusters ----

// The start of what tls_trust.c makes. The functions are pointers, so that executors do not link
// that file.
struct tls_trust {
    atomic_uint references;
    SSL_CTX *context;
    const char *client_groups; // what a client offers for the key exchange; NULL: the context's
    int (*check_server)(const struct tls_trust *trust, X509 *certificate, STACK_OF(X509) * chain,
                        const struct tls_goal *goal, const char *host, struct error *err);
    struct tls_peer *(*identify_client)(const struct tls_trust *trust, X509 *certificate,
                                        STACK_OF(X509) * chain);
    void (*destroy)(struct tls_trust *trust);
};

// For a daemon: turns TLS on, or replaces the trust for new connections. It takes the reference.
void tls_use_trust(const struct tls_settings *settings, struct tls_trust *trust);
struct tls_trust *tls_active_trust(void); // NULL: tls_use_trust was not called
// For a client program: turns TLS on. Each new connection calls `find` on a thread, where it may
// block, and releases the result. -EBUSY: TLS has been started in another way.
typedef int tls_find_trust_fn(struct tls_trust **ret_trust, struct error *err);
int tls_use_trust_finder(tls_find_trust_fn *find, struct error *err);
tls_find_trust_fn *tls_active_trust_finder(void); // NULL: there is none
// Gives "" if the key cannot be read (tls_trust.c).
void tls_find_fingerprint(const X509 *certificate, char ret_key[TLS_FINGERPRINT_SIZE]);
