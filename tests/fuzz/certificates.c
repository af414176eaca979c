// SPDX-License-Identifier: Apache-2.0
//
// Signing requests and certificates, as strangers send them. A changed byte seldom survives base64
// or a signature. So the input is taken as PEM, as DER, and as the hosts of a well signed request.

#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "net/pki.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_hosts(const struct pki_hosts *hosts)
{
    CHECK(hosts->count <= PKI_HOSTS_MAX);
    for (size_t i = 0; i < hosts->count; i++)
        CHECK(hosts->names[i][0] != '\0' && memchr(hosts->names[i], '\0', PKI_HOST_SIZE) != NULL);
}

// These texts go into headers and logs.
static void check_word(const char *word)
{
    CHECK(word[0] != '\0');
    for (; *word != '\0'; word++)
        CHECK(*word > ' ' && *word <= '~');
}

static void check_text(const char *pem)
{
    struct pki_hosts hosts;
    struct pki_facts facts;
    char key[PKI_FINGERPRINT_SIZE];
    if (pki_verify_request(pem, key, &hosts, NULL) == 0) {
        check_hosts(&hosts);
        CHECK(strlen(key) == PKI_FINGERPRINT_SIZE - 1);
    }
    if (pki_read_hosts(pem, &hosts, NULL) == 0)
        check_hosts(&hosts);
    if (pki_read_certificate(pem, &facts, NULL) == 0) {
        check_word(facts.name);
        CHECK((facts.kind == MEMBER_KIND_PERSON) == (facts.voucher[0] != '\0'));
        if (facts.kind == MEMBER_KIND_PERSON)
            check_word(facts.voucher);
    }
    (void)pki_fingerprint(pem, key, NULL);
}

// Frees `bio`.
static void check_written(BIO *bio)
{
    char *data;
    long size = BIO_get_mem_data(bio, &data);
    AUTO_FREE char *pem = mem_strndup(data, (size_t)size);
    BIO_free(bio);
    check_text(pem);
}

static void check_der(const char *kind, const uint8_t *data, size_t size)
{
    BIO *bio = BIO_new(BIO_s_mem());
    CHECK(PEM_write_bio(bio, kind, "", data, (long)size) > 0);
    check_written(bio);
}

static void check_signed_hosts(const uint8_t *data, size_t size)
{
    static EVP_PKEY *key;
    if (key == NULL)
        key = EVP_EC_gen("P-256");
    ASN1_OCTET_STRING *value = ASN1_OCTET_STRING_new();
    STACK_OF(X509_EXTENSION) *extensions = sk_X509_EXTENSION_new_null();
    X509_REQ *request = X509_REQ_new();
    BIO *bio = BIO_new(BIO_s_mem());
    CHECK(ASN1_OCTET_STRING_set(value, data, (int)size) == 1);
    X509_EXTENSION *hosts = X509_EXTENSION_create_by_NID(NULL, NID_subject_alt_name, 0, value);
    CHECK(sk_X509_EXTENSION_push(extensions, hosts) == 1);
    CHECK(X509_REQ_add_extensions(request, extensions) == 1);
    CHECK(X509_REQ_set_pubkey(request, key) == 1 && X509_REQ_sign(request, key, EVP_sha256()) > 0);
    CHECK(PEM_write_bio_X509_REQ(bio, request) == 1);
    X509_REQ_free(request);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    ASN1_OCTET_STRING_free(value);
    check_written(bio);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    check_text(text);
    if (size == 0)
        return 0;
    check_der(PEM_STRING_X509, data, size);
    check_der(PEM_STRING_X509_REQ, data, size);
    check_signed_hosts(data, size);
    return 0;
}
