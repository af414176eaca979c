// SPDX-License-Identifier: Apache-2.0
//
// TLS in a secure cluster. A *trust* says whom one end accepts, and which certificate it shows. It
// never changes, and any thread may use it. A process has one trust for all its connections
// (membership.h). A single client may have another (http_client_use_trust, address.trust).

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "auth/join_token.h"
#include "base/error.h"

struct roster;
struct ssl_ctx_st; // OpenSSL's
struct tls_session;
struct tls_settings;
struct tls_trust;

// Set exactly one of the first three. Nothing has to outlive tls_trust_new.
struct tls_trust_options {
    // A server must have the key of one of its masters, whatever else its certificate says.
    const struct roster *roster;
    // PEM. A server must have a valid certificate of this CA, of the kind "master".
    const char *authority;
    // Any server will do. Send it nothing, and believe nothing that you cannot check.
    bool checks_nothing;
    const char *certificate, *key;        // PEM; NULL: this end shows none
    const struct tls_settings *protocols; // versions, ciphers and curves; NULL: the defaults
};

int tls_trust_new(const struct tls_trust_options *options, struct tls_trust **ret_trust,
                  struct error *err);
struct tls_trust *tls_trust_hold(struct tls_trust *trust);    // NULL is fine
struct tls_trust *tls_trust_release(struct tls_trust *trust); // NULL is fine; returns NULL

// Whom a client means to reach. Zeros: a master's key, by the trust of the process.
struct tls_goal {
    struct tls_trust *trust;
    // An agent counts by chain, dates and kind, unless its key is revoked. It must be the machine
    // `machine`. If that is NULL, its certificate must name the host that was connected to.
    bool is_agent;
    char *machine;
};

// For libcurl's CURLOPT_SSL_CTX_FUNCTION: makes a context for one connection to `host` behave like
// the goal's trust, which must be set.
void tls_trust_apply(const struct tls_goal *goal, const char *host, struct ssl_ctx_st *context);
// Why such a connection of this thread has refused its server, or NULL. The caller frees it.
// *ret_cause is of base/codes.h.
char *tls_trust_take_refusal(unsigned *ret_cause);

// ---- the clients of a server ----

enum { TLS_FINGERPRINT_SIZE = 65 };

// What a client's certificate says. The handshake has proved only that the client has its key.
struct tls_peer {
    char key[TLS_FINGERPRINT_SIZE];
    char voucher[TLS_FINGERPRINT_SIZE]; // the key that vouched for a person; else the same as `key`
    const char *kind;                   // TLS_KIND_...; "" for any other
    const char *problem;                // why it did not count at the handshake; NULL: it did
    unsigned cause;                     // of that problem, from base/codes.h; or 0
    int64_t era;                        // of the roster by which it was checked
    char name[];
};

// NULL: the client has shown no certificate, the session is NULL, or the process has no trust.
const struct tls_peer *tls_session_peer(const struct tls_session *session);
// Appends the fingerprint of the own certificate's key, if there is one.
struct buf;
void tls_trust_put_own_key(const struct tls_trust *trust, struct buf *out);
