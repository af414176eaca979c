// SPDX-License-Identifier: Apache-2.0
//
// Runs OpenSSL on memory: it reads the bytes passed to a call, and appends its output to that
// call's buffer. So it needs no socket, and hardly any memory between calls.

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "net/tls_context.h"

struct tls_session {
    SSL *ssl;              // NULL until the first step, if that has to find the trust
    struct tls_goal goal;  // its trust is NULL outside secure clusters
    struct tls_peer *peer; // of a server session with a trust
    char *host;            // of a client session; NULL: a server session
    const char *in;        // input of the current call
    size_t in_size;        // bytes left of it
    struct buf *out;       // output of the current call
};

// ---- OpenSSL's input and output ----

static int read_bytes(BIO *bio, char *to, int room)
{
    struct tls_session *s = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (s->in_size == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    size_t size = s->in_size < (size_t)room ? s->in_size : (size_t)room;
    memcpy(to, s->in, size);
    s->in += size;
    s->in_size -= size;
    return (int)size;
}

static int write_bytes(BIO *bio, const char *data, int size)
{
    struct tls_session *s = BIO_get_data(bio);
    buf_append(s->out, data, (size_t)size);
    return size;
}

static long control(BIO *, int command, long number, void *)
{
    (void)number;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void make_method(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "bytes");
    CHECK(method != NULL && BIO_meth_set_read(method, read_bytes) == 1 &&
          BIO_meth_set_write(method, write_bytes) == 1 && BIO_meth_set_ctrl(method, control) == 1);
}

// ---- life ----

static bool is_ip(const char *host)
{
    struct in6_addr address;
    return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

struct tls_trust *tls_trust_hold(struct tls_trust *trust)
{
    if (trust != NULL)
        atomic_fetch_add(&trust->references, 1);
    return trust;
}

struct tls_trust *tls_trust_release(struct tls_trust *trust)
{
    if (trust != NULL && atomic_fetch_sub(&trust->references, 1) == 1)
        trust->destroy(trust);
    return NULL;
}

struct tls_goal tls_goal_copy(const struct tls_goal *goal)
{
    return (struct tls_goal){tls_trust_hold(goal->trust), goal->is_agent,
                             mem_strdup(goal->machine)};
}

void tls_goal_free(struct tls_goal *goal)
{
    tls_trust_release(goal->trust);
    mem_free(goal->machine);
    *goal = (struct tls_goal){0};
}

static int find_verify_mode(const struct tls_session *s)
{
    if (s->goal.trust != NULL) // a client may show no certificate, or a bad one
        return s->host == NULL ? SSL_VERIFY_PEER : SSL_VERIFY_NONE;
    const struct tls_settings *settings = tls_active_settings();
    if (s->host == NULL && settings->require_client_cert)
        return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    return s->host != NULL && settings->verify_server_cert ? SSL_VERIFY_PEER : SSL_VERIFY_NONE;
}

static void make_ssl(struct tls_session *s)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_method);
    s->ssl = SSL_new(s->goal.trust != NULL ? s->goal.trust->context : tls_active_context());
    BIO *bio = BIO_new(method);
    CHECK(s->ssl != NULL && bio != NULL);
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(s->ssl, bio, bio);
    SSL_set_verify(s->ssl, find_verify_mode(s), NULL);
    if (s->host == NULL) {
        SSL_set_accept_state(s->ssl);
        return;
    }
    SSL_set_connect_state(s->ssl);
    if (s->goal.trust != NULL && s->goal.trust->client_groups != NULL)
        SSL_set1_groups_list(s->ssl, s->goal.trust->client_groups); // in FIPS mode it does nothing
    if (!is_ip(s->host))
        SSL_set_tlsext_host_name(s->ssl, s->host);
}

struct tls_session *tls_session_new(const char *host, const struct tls_goal *goal)
{
    struct tls_session *s = mem_zalloc(sizeof(*s));
    s->host = mem_strdup(host);
    if (goal != NULL)
        s->goal = tls_goal_copy(goal);
    if (s->goal.trust == NULL)
        s->goal.trust = tls_trust_hold(tls_active_trust());
    if (s->goal.trust != NULL || tls_active_trust_finder() == NULL)
        make_ssl(s);
    return s;
}

struct tls_session *tls_session_free(struct tls_session *s)
{
    if (s != NULL) {
        SSL_free(s->ssl);
        tls_goal_free(&s->goal);
        mem_free(s->peer);
        mem_free(s->host);
        mem_free(s);
    }
    return NULL;
}

SSL *tls_session_ssl(const struct tls_session *s)
{
    return s->ssl;
}

const struct tls_peer *tls_session_peer(const struct tls_session *s)
{
    return s != NULL ? s->peer : NULL;
}

static void begin(struct tls_session *s, const char *data, size_t size, struct buf *out)
{
    s->in = data;
    s->in_size = size;
    s->out = out;
    ERR_clear_error(); // the error queue is shared by the thread's sessions
}

// ---- the handshake ----

// Turns OpenSSL's last error into a message for our own operator.
static int explain(const struct tls_session *s, struct error *err)
{
    unsigned long code = ERR_peek_last_error();
    int reason = ERR_GET_REASON(code);
    long verified = SSL_get_verify_result(s->ssl);
    if (ERR_GET_LIB(code) == ERR_LIB_SSL && reason == SSL_R_CERTIFICATE_VERIFY_FAILED)
        return error_set(err, -EPROTO, "the certificate of the other side is refused: %s",
                         X509_verify_cert_error_string(verified));
    if (ERR_GET_LIB(code) == ERR_LIB_SSL && reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
        return error_set(err, -EPROTO, "the other side shows no certificate");
    if (ERR_GET_LIB(code) == ERR_LIB_SSL &&
        (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST))
        return error_set(err, -EPROTO, "the other side speaks no TLS");
    if (ERR_GET_LIB(code) == ERR_LIB_SSL && reason >= SSL_AD_REASON_OFFSET)
        return error_set(err, -EPROTO, "the other side refuses TLS with us: %s", tls_last_reason());
    return error_set(err, -EPROTO, "TLS: %s", tls_last_reason());
}

// OpenSSL keeps a client's certificate for the whole session. The decoded public key takes 2 kB
// there, and only the handshake needs it. Setting the key's type frees the key's content.
static void free_decoded_key(X509 *certificate)
{
    EVP_PKEY *key = X509_get0_pubkey(certificate);
    if (key == NULL || EVP_PKEY_set_type(key, EVP_PKEY_EC) != 1)
        ERR_clear_error();
}

// In a secure cluster, the trust judges the peer as the last part of the handshake.
static int judge_peer(struct tls_session *s, struct error *err)
{
    const struct tls_trust *trust = s->goal.trust;
    X509 *certificate = SSL_get0_peer_certificate(s->ssl);
    STACK_OF(X509) *chain = SSL_get_peer_cert_chain(s->ssl);
    if (s->host != NULL)
        return trust->check_server(trust, certificate, chain, &s->goal, s->host, err);
    if (certificate != NULL) {
        s->peer = trust->identify_client(trust, certificate, chain);
        free_decoded_key(certificate);
    }
    return TLS_DONE;
}

int tls_session_shake(struct tls_session *s, const char *data, size_t size, size_t *ret_used,
                      struct buf *out, struct error *err)
{
    *ret_used = 0;
    if (s->ssl == NULL) {
        int found = tls_active_trust_finder()(&s->goal.trust, err);
        if (found < 0)
            return found;
        make_ssl(s);
    }
    begin(s, data, size, out);
    int r = SSL_do_handshake(s->ssl);
    *ret_used = size - s->in_size;
    if (r == 1)
        return s->goal.trust != NULL ? judge_peer(s, err) : TLS_DONE;
    if (SSL_get_error(s->ssl, r) == SSL_ERROR_WANT_READ)
        return TLS_NEEDS_MORE;
    r = explain(s, err);
    ERR_clear_error();
    return r;
}

bool tls_session_is_nearly_open(const struct tls_session *s)
{
    char ours;
    if (s->goal.trust != NULL || s->ssl == NULL)
        return false;
    bool is_asking = s->host == NULL && SSL_get_verify_mode(s->ssl) != SSL_VERIFY_NONE;
    return SSL_get_finished(s->ssl, &ours, sizeof(ours)) > 0 && !is_asking;
}

// ---- the peer's identity ----

static bool is_named(X509 *certificate, const char *name, bool is_legacy)
{
    unsigned flags = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
    // Mesos checks the common name even if the certificate has alternative names.
    flags |= is_legacy ? X509_CHECK_FLAG_ALWAYS_CHECK_SUBJECT : 0;
    return X509_check_host(certificate, name, 0, flags, NULL) == 1;
}

static int refuse_names(const char *expected, struct error *err)
{
    return error_set(err, -EPROTO, "the certificate of the other side is not for %s%s", expected,
                     is_ip(expected) ? " (addresses count with ssl_verify_ipadd)" : "");
}

int tls_session_check_peer(struct tls_session *s, const char *ip, const char *name,
                           struct error *err)
{
    if (s->goal.trust != NULL)
        return TLS_DONE; // by judge_peer
    const struct tls_settings *settings = tls_active_settings();
    bool is_legacy = strcmp(settings->hostname_validation_scheme, "legacy") == 0;
    bool is_client = s->host != NULL;
    if (is_client ? !settings->verify_server_cert : !settings->require_client_cert || !is_legacy)
        return TLS_DONE;
    X509 *certificate = SSL_get0_peer_certificate(s->ssl);
    if (certificate == NULL)
        return error_set(err, -EPROTO, "the other side shows no certificate");
    const char *expected = is_client && settings->server_name != NULL ? settings->server_name
                           : is_client                                ? s->host
                                                                      : ip;
    if (!is_ip(expected) && is_named(certificate, expected, is_legacy))
        return TLS_DONE;
    if (settings->verify_ipadd && X509_check_ip_asc(certificate, ip, 0) == 1 &&
        (is_legacy || is_ip(expected)))
        return TLS_DONE;
    if (!is_legacy)
        return refuse_names(expected, err);
    if (name == NULL)
        return TLS_NEEDS_MORE;
    if (name[0] != '\0' && is_named(certificate, name, true))
        return TLS_DONE;
    return name[0] != '\0' ? refuse_names(name, err) : refuse_names(expected, err);
}

// ---- data ----

int tls_session_open(struct tls_session *s, const char *data, size_t size, char *to, size_t room,
                     size_t *ret_size, struct buf *out, struct error *err)
{
    begin(s, data, size, out);
    size_t got = 0, part = 0;
    int r;
    while ((r = SSL_read_ex(s->ssl, to + got, room - got, &part)) == 1) {
        got += part;
        if (s->in_size == 0 && SSL_pending(s->ssl) == 0)
            break; // the usual case; saves a call that would fail
    }
    *ret_size = got;
    if (r == 1)
        return TLS_DONE;
    switch (SSL_get_error(s->ssl, r)) {
    case SSL_ERROR_WANT_READ:
        CHECK(s->in_size == 0);
        return TLS_DONE;
    case SSL_ERROR_ZERO_RETURN:
        return TLS_ENDED;
    default:
        r = explain(s, err);
        ERR_clear_error();
        return r;
    }
}

void tls_session_seal(struct tls_session *s, const char *data, size_t size, struct buf *out)
{
    begin(s, NULL, 0, out);
    size_t written;
    // This fails only if the session has ended, and the reading side reports that.
    if (size > 0 && SSL_write_ex(s->ssl, data, size, &written) != 1)
        ERR_clear_error();
}

void tls_session_finish(struct tls_session *s, struct buf *out)
{
    begin(s, NULL, 0, out);
    if (SSL_shutdown(s->ssl) < 0)
        ERR_clear_error();
}
