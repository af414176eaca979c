// SPDX-License-Identifier: Apache-2.0
//
// The secret is TLS' pre-shared key. Each handshake also exchanges fresh keys, so whoever learns
// the secret later cannot read a recording.

#include "net/tls_shared_key.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "net/tls_context.h"

struct shared_key {
    struct tls_trust base;
    const char *key, *name;
    const SSL *ssl;
};

// Returns the key's size, or 0 if it does not fit.
static unsigned copy_key(const struct shared_key *shared, unsigned char *to, unsigned room)
{
    size_t size = strlen(shared->key);
    if (size > room)
        return 0;
    memcpy(to, shared->key, size);
    return (unsigned)size;
}

static unsigned give_clients_key(SSL *ssl, const char *hint, char *name, unsigned name_room,
                                 unsigned char *key, unsigned key_room)
{
    (void)hint;
    const struct shared_key *shared = SSL_get_app_data(ssl);
    size_t size = strlen(shared->name) + 1;
    if (size > name_room)
        return 0;
    memcpy(name, shared->name, size);
    return copy_key(shared, key, key_room);
}

static unsigned give_servers_key(SSL *ssl, const char *name, unsigned char *key, unsigned key_room)
{
    const struct shared_key *shared = SSL_get_app_data(ssl);
    return strcmp(name, shared->name) == 0 ? copy_key(shared, key, key_room) : 0;
}

// Checks that the server used the key: TLS lets it show a certificate instead. OpenSSL calls a
// session with a pre-shared key reused.
static int check_server(const struct tls_trust *trust, X509 *, STACK_OF(X509) * chain,
                        const struct tls_goal *, const char *host, struct error *err)
{
    (void)chain;
    (void)host;
    const struct shared_key *shared = (const struct shared_key *)trust;
    if (SSL_session_reused(shared->ssl) != 1)
        return error_set(err, -EPROTO, "the other side lacks the key");
    return 0;
}

static void destroy(struct tls_trust *base)
{
    mem_free(CONTAINER_OF(base, struct shared_key, base));
}

// All sessions share it. It has no certificate, so a server can only finish by the key.
static SSL_CTX *get_context(struct error *err)
{
    static SSL_CTX *context;
    if (context != NULL || tls_make_bare_context(NULL, &context, err) < 0)
        return context;
    CHECK(SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1);
    CHECK(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
    SSL_CTX_set_psk_client_callback(context, give_clients_key);
    SSL_CTX_set_psk_server_callback(context, give_servers_key);
    return context;
}

struct tls_session *tls_shared_key_session(bool is_server, const char *key, const char *name,
                                           struct error *err)
{
    SSL_CTX *context = get_context(err);
    if (context == NULL)
        return NULL;
    struct shared_key *shared = mem_alloc(sizeof(*shared));
    *shared = (struct shared_key){
        .base = {.context = context, .check_server = check_server, .destroy = destroy},
        .key = key,
        .name = name};
    // The session holds the only reference. An address as the host keeps a name out of the hello.
    struct tls_session *session =
        tls_session_new(is_server ? NULL : "::", &(struct tls_goal){.trust = &shared->base});
    shared->ssl = tls_session_ssl(session);
    SSL_set_app_data(tls_session_ssl(session), shared);
    SSL_set_verify(tls_session_ssl(session), SSL_VERIFY_NONE, NULL); // a server asks for none
    return session;
}
