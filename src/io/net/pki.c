// SPDX-License-Identifier: Apache-2.0
//
// Makes and reads the keys, requests and certificates of a secure cluster.

#include "net/pki.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"

enum {
    DAY_S = 24 * 3600,
    AUTHORITY_LIFETIME_S = 3650 * DAY_S,
    SECURITY_BITS_MIN = 112,
    TRIAL_HOSTS_MAX = 256
};

#define DEFINE_CLEANUP(type)                                                                       \
    static void free_##type(type **object) /* NOLINT(bugprone-macro-parentheses) */                \
    {                                                                                              \
        type##_free(*object);                                                                      \
    }
DEFINE_CLEANUP(BIO)
DEFINE_CLEANUP(EVP_PKEY)
DEFINE_CLEANUP(GENERAL_NAMES)
DEFINE_CLEANUP(X509)
DEFINE_CLEANUP(X509_REQ)
DEFINE_CLEANUP(X509_STORE)
DEFINE_CLEANUP(X509_STORE_CTX)
#define OWNED(type) __attribute__((cleanup(free_##type))) type

// Sets an error, and clears OpenSSL's queue, which a TLS session would take for its own error.
static int refuse(struct error *err, const char *why)
{
    ERR_clear_error();
    return error_set(err, -EINVAL, "%s", why);
}

static int fail(struct error *err, const char *what)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    return error_set(err, -EIO, "OpenSSL cannot %s: %s", what, reason != NULL ? reason : "unknown");
}

// ---- texts ----

static BIO *open_text(const char *text)
{
    BIO *bio = BIO_new_mem_buf(text, strlen(text) > PKI_TEXT_SIZE_MAX ? 0 : -1);
    CHECK(bio != NULL);
    return bio;
}

static char *copy_text(BIO *bio)
{
    char *data;
    long size = BIO_get_mem_data(bio, &data);
    return mem_strndup(data, (size_t)size);
}

// An empty passphrase. Without any, OpenSSL would prompt at the terminal.
static char no_passphrase[] = "";

static EVP_PKEY *parse_key(const char *text)
{
    OWNED(BIO) *bio = open_text(text);
    return PEM_read_bio_PrivateKey(bio, NULL, NULL, no_passphrase);
}

static X509 *parse_certificate(const char *text)
{
    OWNED(BIO) *bio = open_text(text);
    return PEM_read_bio_X509(bio, NULL, NULL, no_passphrase);
}

static X509_REQ *parse_request(const char *text)
{
    OWNED(BIO) *bio = open_text(text);
    return PEM_read_bio_X509_REQ(bio, NULL, NULL, no_passphrase);
}

static char *print_key(const EVP_PKEY *key)
{
    OWNED(BIO) *bio = BIO_new(BIO_s_mem());
    CHECK(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1);
    return copy_text(bio);
}

static char *print_certificate(const X509 *certificate)
{
    OWNED(BIO) *bio = BIO_new(BIO_s_mem());
    CHECK(PEM_write_bio_X509(bio, certificate) == 1);
    return copy_text(bio);
}

static void print_digits(const unsigned char *bytes, size_t size, char *ret_digits)
{
    for (size_t i = 0; i < size; i++) {
        ret_digits[2 * i] = "0123456789abcdef"[bytes[i] >> 4];
        ret_digits[2 * i + 1] = "0123456789abcdef"[bytes[i] & 15];
    }
    ret_digits[2 * size] = '\0';
}

static void hash(const void *data, size_t size, char ret_hash[PKI_FINGERPRINT_SIZE])
{
    unsigned char sum[SHA256_DIGEST_LENGTH];
    CHECK(EVP_Digest(data, size, sum, NULL, EVP_sha256(), NULL) == 1);
    print_digits(sum, sizeof(sum), ret_hash);
}

// ---- keys and secrets ----

static int hash_public_key(const X509_PUBKEY *key, char ret[PKI_FINGERPRINT_SIZE],
                           struct error *err)
{
    unsigned char *der = NULL;
    int size = i2d_X509_PUBKEY(key, &der);
    if (size <= 0)
        return refuse(err, "its key is damaged");
    hash(der, (size_t)size, ret);
    OPENSSL_free(der);
    return 0;
}

// Hashes a key in OpenSSL's own encoding, since a key can be encoded in several ways.
static int hash_key(EVP_PKEY *key, char ret[PKI_FINGERPRINT_SIZE], struct error *err)
{
    X509_PUBKEY *public = NULL;
    if (key == NULL || X509_PUBKEY_set(&public, key) != 1)
        return refuse(err, "it holds no key");
    int r = hash_public_key(public, ret, err);
    X509_PUBKEY_free(public);
    return r;
}

int pki_make_key(char **ret_key, struct error *err)
{
    OWNED(EVP_PKEY) *key = EVP_EC_gen("P-256");
    if (key == NULL)
        return fail(err, "make a key");
    *ret_key = print_key(key);
    return 0;
}

int pki_fingerprint_x509(const X509 *certificate, char ret_fingerprint[PKI_FINGERPRINT_SIZE],
                         struct error *err)
{
    return hash_public_key(X509_get_X509_PUBKEY(certificate), ret_fingerprint, err);
}

int pki_fingerprint(const char *pem, char ret_fingerprint[PKI_FINGERPRINT_SIZE], struct error *err)
{
    OWNED(X509) *certificate = parse_certificate(pem);
    if (certificate != NULL)
        return pki_fingerprint_x509(certificate, ret_fingerprint, err);
    OWNED(X509_REQ) *request = parse_request(pem);
    OWNED(EVP_PKEY) *key = request != NULL ? X509_REQ_get_pubkey(request) : parse_key(pem);
    ERR_clear_error();
    return hash_key(key, ret_fingerprint, err);
}

void pki_make_secret(char ret_secret[JOIN_SECRET_SIZE])
{
    unsigned char bytes[JOIN_SECRET_SIZE / 2];
    CHECK(RAND_bytes(bytes, sizeof(bytes)) == 1);
    print_digits(bytes, sizeof(bytes), ret_secret);
}

void pki_hash_secret(const char *secret, char ret_hash[PKI_FINGERPRINT_SIZE])
{
    hash(secret, strlen(secret), ret_hash);
}

// ---- hosts ----

static GENERAL_NAMES *make_hosts(const char *const *hosts, size_t count)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    for (size_t i = 0; i < count; i++) {
        struct in6_addr ip;
        bool is_ip =
            inet_pton(AF_INET, hosts[i], &ip) == 1 || inet_pton(AF_INET6, hosts[i], &ip) == 1;
        GENERAL_NAME *name =
            a2i_GENERAL_NAME(NULL, NULL, NULL, is_ip ? GEN_IPADD : GEN_DNS, hosts[i], 0);
        CHECK(name != NULL && sk_GENERAL_NAME_push(names, name) > 0);
    }
    return names;
}

static bool read_host(const GENERAL_NAME *name, char ret_host[PKI_HOST_SIZE])
{
    if (name->type != GEN_DNS && name->type != GEN_IPADD)
        return false;
    const ASN1_STRING *value = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
    const unsigned char *data = ASN1_STRING_get0_data(value);
    size_t size = (size_t)ASN1_STRING_length(value);
    if (name->type == GEN_IPADD)
        return (size == 4 || size == 16) &&
               inet_ntop(size == 4 ? AF_INET : AF_INET6, data, ret_host, PKI_HOST_SIZE) != NULL;
    if (size == 0 || size >= PKI_HOST_SIZE || memchr(data, '\0', size) != NULL)
        return false;
    memcpy(ret_host, data, size);
    ret_host[size] = '\0';
    return true;
}

static int read_hosts(const STACK_OF(X509_EXTENSION) * extensions, struct pki_hosts *ret_hosts,
                      struct error *err)
{
    OWNED(GENERAL_NAMES) *names = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
    int count = names != NULL ? sk_GENERAL_NAME_num(names) : 0;
    ERR_clear_error();
    if (count > PKI_HOSTS_MAX)
        return error_set(err, -EINVAL, "it names more than %d hosts", PKI_HOSTS_MAX);
    for (int i = 0; i < count; i++)
        if (!read_host(sk_GENERAL_NAME_value(names, i), ret_hosts->names[i]))
            return refuse(err, "one of its hosts is neither a name nor an IP address");
    ret_hosts->count = (size_t)count;
    return 0;
}

// ---- requests ----

int pki_make_request(const char *key, const char *const *hosts, size_t host_count,
                     char **ret_request, struct error *err)
{
    OWNED(EVP_PKEY) *own = parse_key(key);
    if (own == NULL)
        return refuse(err, "the key is no private key in PEM format");
    OWNED(X509_REQ) *request = X509_REQ_new();
    OWNED(GENERAL_NAMES) *names = make_hosts(hosts, host_count);
    OWNED(BIO) *bio = BIO_new(BIO_s_mem());
    STACK_OF(X509_EXTENSION) *extensions = NULL;
    bool ok =
        host_count == 0 || (X509V3_add1_i2d(&extensions, NID_subject_alt_name, names, 0, 0) == 1 &&
                            X509_REQ_add_extensions(request, extensions) == 1);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    if (!ok || X509_REQ_set_pubkey(request, own) != 1 ||
        X509_REQ_sign(request, own, EVP_sha256()) <= 0 || PEM_write_bio_X509_REQ(bio, request) != 1)
        return fail(err, "make a signing request");
    *ret_request = copy_text(bio);
    return 0;
}

// Accepts only P-256 keys in the usual encoding. Other keys could make a check slow. A compressed
// point or a spelled-out curve would give one key a second fingerprint.
static bool has_usual_key(X509_REQ *request)
{
    enum { P256_INFO_SIZE = 91 };
    const EVP_PKEY *key = X509_REQ_get0_pubkey(request);
    const X509_PUBKEY *info = X509_REQ_get_X509_PUBKEY(request);
    const unsigned char *point;
    int size;
    char curve[32];
    if (key == NULL || EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) != 1)
        return false;
    if (strcmp(curve, SN_X9_62_prime256v1) != 0 || i2d_X509_PUBKEY(info, NULL) != P256_INFO_SIZE)
        return false;
    return X509_PUBKEY_get0_param(NULL, &point, &size, NULL, info) == 1 &&
           point[0] == POINT_CONVERSION_UNCOMPRESSED;
}

int pki_verify_request(const char *request, char ret_key[PKI_FINGERPRINT_SIZE],
                       struct pki_hosts *ret_hosts, struct error *err)
{
    OWNED(X509_REQ) *parsed = parse_request(request);
    if (parsed == NULL)
        return refuse(err, "it is no signing request in PEM format");
    if (!has_usual_key(parsed))
        return refuse(err, "its key is not of the kind ECDSA P-256");
    if (X509_REQ_verify(parsed, X509_REQ_get0_pubkey(parsed)) != 1)
        return refuse(err, "its key has not signed it");
    STACK_OF(X509_EXTENSION) *extensions = X509_REQ_get_extensions(parsed);
    int r = ret_hosts != NULL ? read_hosts(extensions, ret_hosts, err) : 0;
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    ERR_clear_error();
    return r < 0 ? r : hash_public_key(X509_REQ_get_X509_PUBKEY(parsed), ret_key, err);
}

// ---- making certificates ----

static int64_t read_time(const ASN1_TIME *time)
{
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

static bool add_to_subject(X509 *certificate, int nid, const char *text)
{
    return X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), nid, MBSTRING_UTF8,
                                      (const unsigned char *)text, -1, -1, 0) == 1;
}

static bool add_extension(X509 *certificate, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    bool ok = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return ok;
}

static bool begin_certificate(X509 *certificate, EVP_PKEY *key, int64_t from, int64_t until)
{
    uint64_t serial;
    return RAND_bytes((unsigned char *)&serial, sizeof(serial)) == 1 &&
           X509_set_version(certificate, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial | 1) == 1 &&
           ASN1_TIME_set(X509_getm_notBefore(certificate), (time_t)from) != NULL &&
           ASN1_TIME_set(X509_getm_notAfter(certificate), (time_t)until) != NULL &&
           X509_set_pubkey(certificate, key) == 1 &&
           add_extension(certificate, certificate, NID_subject_key_identifier, "hash");
}

static bool sign(X509 *certificate, const X509 *issuer, EVP_PKEY *key)
{
    bool takes_no_digest = EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_is_a(key, "ED448");
    return X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
           X509_sign(certificate, key, takes_no_digest ? NULL : EVP_sha256()) > 0;
}

static bool describe_member(X509 *certificate, X509 *issuer, const struct pki_order *order)
{
    bool is_person = order->kind == MEMBER_KIND_PERSON;
    OWNED(GENERAL_NAMES) *hosts = make_hosts(order->hosts, order->host_count);
    if (is_person && !add_to_subject(certificate, NID_serialNumber, order->voucher))
        return false;
    if (!is_person && order->host_count > 0 &&
        X509_add1_ext_i2d(certificate, NID_subject_alt_name, hosts, 0, 0) != 1)
        return false;
    return add_to_subject(certificate, NID_organizationalUnitName, member_kind_name(order->kind)) &&
           add_to_subject(certificate, NID_commonName, order->name) &&
           add_extension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           add_extension(certificate, issuer, NID_key_usage, "critical,digitalSignature") &&
           add_extension(certificate, issuer, NID_ext_key_usage,
                         is_person ? "clientAuth" : "serverAuth,clientAuth") &&
           add_extension(certificate, issuer, NID_authority_key_identifier, "keyid,issuer");
}

static int verify(X509 *certificate, X509 *authority, int purpose, int64_t now, struct error *err)
{
    OWNED(X509_STORE) *store = X509_STORE_new();
    OWNED(X509_STORE_CTX) *context = X509_STORE_CTX_new();
    if (X509_STORE_add_cert(store, authority) != 1 ||
        X509_STORE_CTX_init(context, store, certificate, NULL) != 1 ||
        X509_STORE_CTX_set_purpose(context, purpose) != 1)
        return fail(err, "check a certificate");
    X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
    // Ignore the subject, or name constraints would take a name such as "ann.lee" for a host.
    X509_VERIFY_PARAM_set_hostflags(X509_STORE_CTX_get0_param(context),
                                    X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    X509_STORE_CTX_set_time(context, 0, (time_t)now);
    if (X509_verify_cert(context) != 1)
        return refuse(err, X509_verify_cert_error_string(X509_STORE_CTX_get_error(context)));
    return 0;
}

// Issues and verifies a trial certificate, since some limits of a CA show only that way.
static int try_authority(X509 *authority, EVP_PKEY *key, const char *const *hosts, size_t count,
                         int64_t now, struct error *err)
{
    OWNED(EVP_PKEY) *trial_key = EVP_EC_gen("P-256");
    OWNED(X509) *trial = X509_new();
    const struct pki_order order = {
        .kind = MEMBER_KIND_AGENT, .name = "trial", .hosts = hosts, .host_count = count};
    if (trial_key == NULL || !begin_certificate(trial, trial_key, now - 1, now + 1) ||
        !describe_member(trial, authority, &order) || !sign(trial, authority, key))
        return fail(err, "sign with this CA");
    int r = verify(trial, authority, X509_PURPOSE_SSL_CLIENT, now, err);
    if (r == 0)
        r = verify(trial, authority, X509_PURPOSE_SSL_SERVER, now, err);
    return r < 0 ? error_wrap(err, r, "what the CA signs would be refused") : 0;
}

static bool limits_names(const X509 *authority)
{
    return X509_get_ext_by_NID(authority, NID_name_constraints, -1) >= 0;
}

// Returns the first host that the CA forbids. A failed trial is halved until the host is found.
static size_t find_forbidden(X509 *authority, EVP_PKEY *key, const char *const *hosts, size_t count,
                             int64_t now)
{
    if (!limits_names(authority) || count == 0)
        return count;
    if (try_authority(authority, key, NULL, 0, now, NULL) < 0)
        return count; // no host is to blame
    size_t step = TRIAL_HOSTS_MAX;
    for (size_t at = 0; at < count;) {
        size_t size = count - at < step ? count - at : step;
        if (try_authority(authority, key, hosts + at, size, now, NULL) == 0)
            at += size;
        else if (size > 1)
            step = size / 2;
        else
            return at;
    }
    return count;
}

// `ret_hosts` has room for all of the order's. Returns their number.
static size_t list_allowed(X509 *authority, EVP_PKEY *key, const struct pki_order *order,
                           const char **ret_hosts)
{
    size_t count = 0;
    for (size_t at = 0; at < order->host_count; at++) {
        size_t good =
            find_forbidden(authority, key, order->hosts + at, order->host_count - at, order->now);
        while (good-- > 0)
            ret_hosts[count++] = order->hosts[at++];
    }
    return count;
}

int pki_issue(const char *authority_certificate, const char *authority_key,
              const struct pki_order *order, char **ret_certificate, struct error *err)
{
    OWNED(X509) *issuer = parse_certificate(authority_certificate);
    OWNED(EVP_PKEY) *key = parse_key(authority_key);
    OWNED(X509_REQ) *request = parse_request(order->request);
    if (issuer == NULL || key == NULL || request == NULL)
        return refuse(err, "the CA or the signing request is damaged");
    int64_t until = read_time(X509_get0_notAfter(issuer));
    if (until <= order->now)
        return error_set(
            err, -EKEYEXPIRED,
            "the cluster's CA has expired: run 'sudo mesos cluster authority replace' on a master");
    if (order->now + order->lifetime_s < until)
        until = order->now + order->lifetime_s;
    AUTO_FREE const char **hosts = mem_realloc_array(NULL, order->host_count + 1, sizeof(*hosts));
    struct pki_order allowed = *order;
    allowed.hosts = hosts;
    allowed.host_count = list_allowed(issuer, key, order, hosts);
    OWNED(X509) *certificate = X509_new();
    if (!begin_certificate(certificate, X509_REQ_get0_pubkey(request),
                           order->now - PKI_CLOCK_SLACK_S, until) ||
        !describe_member(certificate, issuer, &allowed) || !sign(certificate, issuer, key))
        return fail(err, "issue a certificate");
    if (limits_names(issuer) &&
        verify(certificate, issuer, X509_PURPOSE_SSL_CLIENT, order->now, NULL) < 0)
        return error_set(err, -EINVAL, "The name constraints of the site's CA forbid the name '%s'",
                         order->name);
    *ret_certificate = print_certificate(certificate);
    return 0;
}

// ---- reading certificates ----

// The subject must have this attribute once.
static bool read_attribute(const X509 *certificate, int nid, char *ret_text, size_t size)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    int at = X509_NAME_get_index_by_NID(subject, nid, -1);
    if (at < 0 || X509_NAME_get_index_by_NID(subject, nid, at) >= 0)
        return false;
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at));
    const unsigned char *data = ASN1_STRING_get0_data(value);
    size_t length = (size_t)ASN1_STRING_length(value);
    if (length == 0 || length >= size)
        return false;
    for (size_t i = 0; i < length; i++)
        if (data[i] <= ' ' || data[i] > '~')
            return false;
    memcpy(ret_text, data, length);
    ret_text[length] = '\0';
    return true;
}

int pki_read_x509(const X509 *certificate, struct pki_facts *ret_facts, struct error *err)
{
    struct pki_facts facts = {
        .issued = read_time(X509_get0_notBefore(certificate)) + PKI_CLOCK_SLACK_S,
        .expires = read_time(X509_get0_notAfter(certificate)),
    };
    char kind[16];
    if (!read_attribute(certificate, NID_organizationalUnitName, kind, sizeof(kind)) ||
        !member_kind_parse(kind, &facts.kind) ||
        !read_attribute(certificate, NID_commonName, facts.name, sizeof(facts.name)))
        return refuse(err, "the certificate names no master, agent or person");
    if (facts.kind == MEMBER_KIND_PERSON &&
        !read_attribute(certificate, NID_serialNumber, facts.voucher, sizeof(facts.voucher)))
        return refuse(err, "the certificate does not name the person's login node");
    int r = pki_fingerprint_x509(certificate, facts.key, err);
    if (r == 0)
        *ret_facts = facts;
    return r;
}

static const char no_certificate[] = "it is no certificate in PEM format";

int pki_read_certificate(const char *certificate, struct pki_facts *ret_facts, struct error *err)
{
    OWNED(X509) *parsed = parse_certificate(certificate);
    return parsed != NULL ? pki_read_x509(parsed, ret_facts, err) : refuse(err, no_certificate);
}

int pki_read_hosts(const char *certificate, struct pki_hosts *ret_hosts, struct error *err)
{
    OWNED(X509) *parsed = parse_certificate(certificate);
    if (parsed == NULL)
        return refuse(err, no_certificate);
    return read_hosts(X509_get0_extensions(parsed), ret_hosts, err);
}

int pki_verify(const char *certificate, const char *authority_certificate, int64_t now,
               struct error *err)
{
    OWNED(X509) *parsed = parse_certificate(certificate);
    OWNED(X509) *authority = parse_certificate(authority_certificate);
    if (parsed == NULL || authority == NULL)
        return refuse(err, no_certificate);
    return verify(parsed, authority, X509_PURPOSE_SSL_CLIENT, now, err);
}

// ---- authorities ----

static int describe_authority(const X509 *certificate, const EVP_PKEY *key,
                              struct pki_authority *ret_authority, struct error *err)
{
    int r = pki_fingerprint_x509(certificate, ret_authority->fingerprint, err);
    if (r < 0)
        return r;
    ret_authority->certificate = print_certificate(certificate);
    ret_authority->key = print_key(key);
    ret_authority->expires = read_time(X509_get0_notAfter(certificate));
    return 0;
}

int pki_make_authority(int64_t now, struct pki_authority *ret_authority, struct error *err)
{
    OWNED(EVP_PKEY) *key = EVP_EC_gen("P-256");
    OWNED(X509) *own = X509_new();
    char fingerprint[PKI_FINGERPRINT_SIZE], name[PKI_NAME_SIZE];
    if (hash_key(key, fingerprint, NULL) < 0)
        return fail(err, "make a key");
    // Two CAs that are trusted side by side need different names.
    text_format(name, sizeof(name), "Meseta authority %.16s", fingerprint);
    // It is valid since 1970, because `now` may be from a clock that is far ahead.
    if (!begin_certificate(own, key, 0, now + AUTHORITY_LIFETIME_S) ||
        !add_to_subject(own, NID_commonName, name) ||
        !add_extension(own, own, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
        !add_extension(own, own, NID_key_usage, "critical,keyCertSign,cRLSign") ||
        !sign(own, own, key))
        return fail(err, "make a CA");
    return describe_authority(own, key, ret_authority, err);
}

size_t pki_find_forbidden_host(const struct pki_authority *authority, const char *const *hosts,
                               size_t count, int64_t now)
{
    OWNED(X509) *issuer = parse_certificate(authority->certificate);
    if (issuer == NULL || !limits_names(issuer))
        return count;
    OWNED(EVP_PKEY) *key = parse_key(authority->key);
    ERR_clear_error();
    return key != NULL ? find_forbidden(issuer, key, hosts, count, now) : count;
}

int pki_check_authority(const char *certificate, const char *key, int64_t now,
                        struct pki_authority *ret_authority, struct error *err)
{
    OWNED(X509) *authority = parse_certificate(certificate);
    OWNED(EVP_PKEY) *own = parse_key(key);
    if (authority == NULL)
        return refuse(err, "the CA's certificate is not in PEM format");
    if (own == NULL)
        return refuse(err, "the CA's key is not in PEM format, or it has a passphrase");
    if (X509_check_private_key(authority, own) != 1)
        return refuse(err, "the key does not belong to the CA's certificate");
    if (X509_check_ca(authority) != 1)
        return refuse(err,
                      "the certificate is no CA certificate: it needs CA:TRUE and keyCertSign");
    if (EVP_PKEY_get_security_bits(own) < SECURITY_BITS_MIN)
        return refuse(err, "the CA's key is too weak: take RSA with 2048 bits, or P-256");
    if (read_time(X509_get0_notAfter(authority)) < now + DAY_S)
        return refuse(err, "the CA has expired, or expires within a day");
    int r = try_authority(authority, own, NULL, 0, now, err);
    return r < 0 ? r : describe_authority(authority, own, ret_authority, err);
}

void pki_authority_free(struct pki_authority *authority)
{
    mem_free(authority->certificate);
    mem_free(authority->key);
    *authority = (struct pki_authority){0};
}
