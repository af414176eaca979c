// SPDX-License-Identifier: Apache-2.0
//
// OpenSSL's own verification is turned off for these contexts. A handshake only proves that the
// peer has the key of its certificate. check_server and identify_client judge that certificate,
// before any data is sent or read.

#include "net/tls_trust.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <string.h>

#include "auth/roster.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/mem.h"
#include "net/pki.h"
#include "net/tls_context.h"

_Static_assert((int)TLS_FINGERPRINT_SIZE == (int)PKI_FINGERPRINT_SIZE, "they are the same text");

// After a change of the CA, this problem passes once both ends have the new roster.
static const char unknown_authority[] =
    "is of another cluster, or of an authority that was replaced";

struct trust {
    struct tls_trust base;
    bool checks_nothing;
    X509_STORE *authorities;
    // Fingerprints, each followed by a space.
    struct buf masters; // empty: a master counts by its chain
    struct buf revoked;
    int64_t era;
};

static const struct trust *trust_of(const struct tls_trust *base)
{
    return (const struct trust *)(const void *)base;
}

static bool is_listed(const struct buf *list, const char *key)
{
    return list->size > 0 && key[0] != '\0' && strstr(list->data, key) != NULL;
}

// ---- reading a certificate ----

void tls_find_fingerprint(const X509 *certificate, char ret_key[TLS_FINGERPRINT_SIZE])
{
    if (pki_fingerprint_x509(certificate, ret_key, NULL) < 0)
        ret_key[0] = '\0';
}

// Returns words that follow "the certificate", or NULL if chain and dates are good.
static const char *find_problem(const struct trust *trust, X509 *certificate,
                                STACK_OF(X509) * chain, int purpose)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    CHECK(check != NULL && X509_STORE_CTX_init(check, trust->authorities, certificate, chain) == 1);
    X509_STORE_CTX_set_flags(check, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_CTX_set_purpose(check, purpose);
    // Ignore the subject, or name constraints would take a name such as "ann.lee" for a host.
    X509_VERIFY_PARAM_set_hostflags(X509_STORE_CTX_get0_param(check),
                                    X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    bool is_good = X509_verify_cert(check) == 1;
    int code = X509_STORE_CTX_get_error(check);
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    if (is_good)
        return NULL;
    if (code == X509_V_ERR_CERT_HAS_EXPIRED)
        return "has expired";
    if (code == X509_V_ERR_CERT_NOT_YET_VALID)
        return "is not valid yet, so a clock is wrong";
    if (code == X509_V_ERR_INVALID_PURPOSE)
        return "was not made for this use";
    return unknown_authority;
}

static enum code code_of_problem(const char *problem)
{
    return problem == unknown_authority ? CODE_UNKNOWN_AUTHORITY : CODE_NONE;
}

// ---- judging ----

static bool names_host(X509 *certificate, const char *host)
{
    unsigned flags = X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
    return X509_check_ip_asc(certificate, host, 0) == 1 ||
           X509_check_host(certificate, host, 0, flags, NULL) == 1;
}

static int check_agent(X509 *certificate, const char *name, const struct tls_goal *goal,
                       const char *host, struct error *err)
{
    if (goal->machine != NULL && strcmp(name, goal->machine) != 0)
        return error_set(err, -EPROTO, "another machine than %s answers there", goal->machine);
    if (goal->machine == NULL && !names_host(certificate, host))
        return error_set(err, -EPROTO, "the agent's certificate is not for %s", host);
    return 0;
}

static int check_server(const struct tls_trust *base, X509 *certificate, STACK_OF(X509) * chain,
                        const struct tls_goal *goal, const char *host, struct error *err)
{
    const struct trust *trust = trust_of(base);
    if (trust->checks_nothing)
        return 0;
    if (certificate == NULL)
        return error_set(err, -EPROTO, "the other side shows no certificate");
    char key[TLS_FINGERPRINT_SIZE];
    tls_find_fingerprint(certificate, key);
    if (!goal->is_agent && trust->masters.size > 0)
        return is_listed(&trust->masters, key)
                   ? 0
                   : error_set(err, -EKEYREJECTED, "it has the key of no master of this cluster");
    const char *problem = find_problem(trust, certificate, chain, X509_PURPOSE_SSL_SERVER);
    if (problem != NULL)
        return error_tag(err, code_of_problem(problem),
                         error_set(err, -EPROTO, "its certificate %s", problem));
    enum member_kind kind = goal->is_agent ? MEMBER_KIND_AGENT : MEMBER_KIND_MASTER;
    struct pki_facts facts;
    if (pki_read_x509(certificate, &facts, NULL) < 0 || facts.kind != kind)
        return error_set(err, -EPROTO, "its certificate is no %s's", member_kind_name(kind));
    if (is_listed(&trust->revoked, key))
        return error_set(err, -EPROTO, "its machine was removed from the cluster");
    return goal->is_agent ? check_agent(certificate, facts.name, goal, host, err) : 0;
}

static struct tls_peer *identify_client(const struct tls_trust *base, X509 *certificate,
                                        STACK_OF(X509) * chain)
{
    struct pki_facts facts = {0};
    bool is_members = pki_read_x509(certificate, &facts, NULL) == 0;
    struct tls_peer *peer = mem_zalloc(sizeof(*peer) + strlen(facts.name) + 1);
    memcpy(peer->name, facts.name, strlen(facts.name) + 1);
    peer->kind = is_members ? member_kind_name(facts.kind) : "";
    tls_find_fingerprint(certificate, peer->key);
    memcpy(peer->voucher, facts.voucher[0] != '\0' ? facts.voucher : peer->key,
           sizeof(peer->voucher));
    peer->problem = find_problem(trust_of(base), certificate, chain, X509_PURPOSE_SSL_CLIENT);
    if (peer->problem == NULL && !is_members)
        peer->problem = "names no master, agent or person as this cluster does";
    peer->cause = code_of_problem(peer->problem);
    peer->era = trust_of(base)->era;
    return peer;
}

// ---- life ----

static void destroy(struct tls_trust *base)
{
    struct trust *trust = CONTAINER_OF(base, struct trust, base);
    SSL_CTX_free(base->context);
    X509_STORE_free(trust->authorities);
    buf_free(&trust->masters);
    buf_free(&trust->revoked);
    mem_free(trust);
}

// Trusts the first certificate of the text only, since the others may lead to a site's root.
static int add_authority(struct trust *trust, const char *pem, struct error *err)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *authority = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    BIO_free(bio);
    if (authority == NULL)
        return error_set(err, -EINVAL, "The certificate of a CA cannot be read");
    X509_STORE_add_cert(trust->authorities, authority);
    // Name the CA, so that a browser does not offer its user's other certificates.
    SSL_CTX_add_client_CA(trust->base.context, authority);
    X509_free(authority);
    return 0;
}

static int add_roster(struct trust *trust, const struct roster *roster, struct error *err)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    for (size_t i = 0; i < message->n_masters; i++)
        buf_printf(&trust->masters, "%s ", message->masters[i]->key);
    for (size_t i = 0; i < message->n_revoked; i++)
        if (roster_is_revoked(roster, message->revoked[i]->key))
            buf_printf(&trust->revoked, "%s ", message->revoked[i]->key);
    trust->era = message->era;
    int r = 0;
    for (size_t i = 0; r == 0 && i < message->n_authorities; i++)
        r = add_authority(trust, message->authorities[i], err);
    return r;
}

static int use_certificate(SSL_CTX *context, const char *certificate, const char *key,
                           struct error *err)
{
    char no_password[] = "";
    BIO *bio = BIO_new_mem_buf(key, -1);
    EVP_PKEY *own_key = PEM_read_bio_PrivateKey(bio, NULL, NULL, no_password);
    BIO_free(bio);
    bio = BIO_new_mem_buf(certificate, -1);
    X509 *own = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    STACK_OF(X509) *chain = sk_X509_new_null();
    for (X509 *one; (one = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL;)
        CHECK(sk_X509_push(chain, one) > 0);
    BIO_free(bio);
    int r = 0;
    if (own == NULL || own_key == NULL)
        r = error_set(err, -EINVAL, "The %s cannot be read", own == NULL ? "certificate" : "key");
    else if (SSL_CTX_use_cert_and_key(context, own, own_key, chain, 1) != 1)
        r = error_set(err, -EINVAL, "The key is not that of the certificate");
    sk_X509_pop_free(chain, X509_free);
    X509_free(own);
    EVP_PKEY_free(own_key);
    return r;
}

static int skip_verification(X509_STORE_CTX *, void *)
{
    return 1;
}

// Some hosts prefer P-384, which makes a handshake four times as costly as X25519. A server takes
// the client's first group if its own host allows that group. OpenSSL 3.5 has post-quantum groups,
// which are cheap too, so there the host's order stays.
static const char *choose_client_groups(const struct tls_settings *protocols)
{
    bool is_configured = protocols != NULL && strcmp(protocols->ecdh_curves, "auto") != 0;
    return is_configured || OpenSSL_version_num() >= 0x30500000L ? NULL
                                                                 : "X25519:P-256:P-384:P-521:X448";
}

int tls_trust_new(const struct tls_trust_options *options, struct tls_trust **ret_trust,
                  struct error *err)
{
    CHECK((options->roster != NULL) + (options->authority != NULL) + options->checks_nothing == 1);
    SSL_CTX *context;
    int r = tls_make_bare_context(options->protocols, &context, err);
    if (r < 0)
        return r;
    SSL_CTX_set_cert_verify_callback(context, skip_verification, NULL);
    struct trust *trust = mem_zalloc(sizeof(*trust));
    trust->base.references = 1;
    trust->base.context = context;
    trust->base.client_groups = choose_client_groups(options->protocols);
    trust->base.check_server = check_server;
    trust->base.identify_client = identify_client;
    trust->base.destroy = destroy;
    trust->checks_nothing = options->checks_nothing;
    trust->authorities = X509_STORE_new();
    CHECK(trust->authorities != NULL);
    if (options->roster != NULL)
        r = add_roster(trust, options->roster, err);
    if (options->authority != NULL)
        r = add_authority(trust, options->authority, err);
    if (r == 0 && options->certificate != NULL)
        r = use_certificate(context, options->certificate, options->key, err);
    ERR_clear_error();
    if (r < 0)
        destroy(&trust->base);
    else
        *ret_trust = &trust->base;
    return r;
}

void tls_trust_put_own_key(const struct tls_trust *trust, struct buf *out)
{
    char key[TLS_FINGERPRINT_SIZE] = "";
    const X509 *own = SSL_CTX_get0_certificate(trust->context);
    if (own != NULL)
        tls_find_fingerprint(own, key);
    buf_puts(out, key);
}

// ---- libcurl's contexts ----

// It belongs to the context.
struct errand {
    struct tls_goal goal;
    char *host;
};

static int errand_index;
static _Thread_local char *refusal; // on the heap, since libmesos has little memory for threads
static _Thread_local unsigned refusal_cause;

static void free_errand(void *context, void *ctx, CRYPTO_EX_DATA *data, int index, long number,
                        void *pointer)
{
    (void)context, (void)data, (void)index, (void)number, (void)pointer;
    struct errand *errand = ctx;
    if (errand == NULL)
        return;
    tls_goal_free(&errand->goal);
    mem_free(errand->host);
    mem_free(errand);
}

static void make_errand_index(void)
{
    errand_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_errand);
}

static int verify_errand(X509_STORE_CTX *check, void *ctx)
{
    const struct errand *errand = ctx;
    struct error err = {0};
    if (check_server(errand->goal.trust, X509_STORE_CTX_get0_cert(check),
                     X509_STORE_CTX_get0_untrusted(check), &errand->goal, errand->host, &err) == 0)
        return 1;
    mem_free(refusal);
    refusal = mem_strdup(err.text);
    refusal_cause = err.cause;
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REJECTED);
    return 0;
}

void tls_trust_apply(const struct tls_goal *goal, const char *host, SSL_CTX *context)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_errand_index);
    struct errand *errand = mem_zalloc(sizeof(*errand));
    errand->goal = tls_goal_copy(goal);
    errand->host = mem_strdup(host);
    CHECK(SSL_CTX_set_ex_data(context, errand_index, errand) == 1);
    SSL_CTX_set_cert_verify_callback(context, verify_errand, errand);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    if (goal->trust->client_groups != NULL &&
        SSL_CTX_set1_groups_list(context, goal->trust->client_groups) != 1)
        ERR_clear_error();
    mem_free(TAKE_PTR(refusal));
    SSL_CTX *own = goal->trust->context;
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(own, &chain);
    if (SSL_CTX_get0_certificate(own) != NULL)
        SSL_CTX_use_cert_and_key(context, SSL_CTX_get0_certificate(own),
                                 SSL_CTX_get0_privatekey(own), chain, 1);
}

char *tls_trust_take_refusal(unsigned *ret_cause)
{
    *ret_cause = refusal != NULL ? refusal_cause : CODE_NONE;
    char *taken = refusal;
    refusal = NULL;
    return taken;
}
