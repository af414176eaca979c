// SPDX-License-Identifier: Apache-2.0

#include "net/tls_identity.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/check.h"
#include "net/tls_context.h"

void tls_put_peer(const struct tls_session *session, struct buf *out)
{
    const SSL *ssl = tls_session_ssl(session);
    const X509 *own = SSL_get0_peer_certificate(ssl);
    if (own == NULL)
        return;
    BIO *bio = BIO_new(BIO_s_mem());
    CHECK(bio != NULL);
    PEM_write_bio_X509(bio, own);
    const STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);
    for (int i = 0; i < sk_X509_num(chain); i++)
        PEM_write_bio_X509(bio, sk_X509_value(chain, i));
    char *data;
    long size = BIO_get_mem_data(bio, &data);
    buf_append(out, data, (size_t)size);
    BIO_free(bio);
}

int tls_check_client(const char *pem, struct error *err)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    STACK_OF(X509) *chain = sk_X509_new_null();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    CHECK(bio != NULL && chain != NULL && check != NULL);
    for (X509 *one; (one = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL;)
        CHECK(sk_X509_push(chain, one) > 0);
    X509_STORE *authorities = SSL_CTX_get_cert_store(tls_active_context());
    int r = 0;
    if (X509_STORE_CTX_init(check, authorities, sk_X509_value(chain, 0), chain) != 1 ||
        X509_verify_cert(check) != 1)
        r = error_set(err, -EPROTO, "%s",
                      X509_verify_cert_error_string(X509_STORE_CTX_get_error(check)));
    X509_STORE_CTX_free(check);
    sk_X509_pop_free(chain, X509_free);
    BIO_free(bio);
    ERR_clear_error();
    return r;
}

void tls_put_authority(const struct tls_session *session, struct buf *out)
{
    SSL_CTX *context =
        session != NULL ? SSL_get_SSL_CTX(tls_session_ssl(session)) : tls_active_context();
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(context, &chain);
    int count = sk_X509_num(chain);
    X509 *top = count > 0 ? sk_X509_value(chain, count - 1) : SSL_CTX_get0_certificate(context);
    char name[256];
    buf_puts(out, X509_NAME_oneline(X509_get_issuer_name(top), name, sizeof(name)));
    const ASN1_OCTET_STRING *key = X509_get0_authority_key_id(top);
    if (key == NULL && (X509_get_extension_flags(top) & EXFLAG_SS) != 0)
        key = X509_get0_subject_key_id(top);
    for (int i = 0; key != NULL && i < ASN1_STRING_length(key); i++)
        buf_printf(out, "%s%02x", i == 0 ? ", key " : "", ASN1_STRING_get0_data(key)[i]);
}
