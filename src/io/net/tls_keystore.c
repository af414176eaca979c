// SPDX-License-Identifier: Apache-2.0
//
// Reads a certificate and its key from one file, with an optional password. The format is PEM, or
// PKCS#12 as browsers and Java programs write it. Also names the key, for clients that pin it.

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "net/tls_context.h"

static int give_password(char *to, int size, int is_written, void *ctx)
{
    const char *password = ctx;
    (void)is_written;
    if (password == NULL || strlen(password) >= (size_t)size)
        return -1;
    memcpy(to, password, strlen(password));
    return (int)strlen(password);
}

static int load_pem(const struct tls_settings *s, SSL_CTX *context, struct error *err)
{
    const char *path = s->keystore;
    if (SSL_CTX_use_certificate_chain_file(context, path) != 1)
        return error_set(err, -EINVAL, "There is no certificate in '%s' (ssl_keystore_path): %s",
                         path, tls_last_reason());
    SSL_CTX_set_default_passwd_cb(context, give_password);
    SSL_CTX_set_default_passwd_cb_userdata(context, s->keystore_password);
    bool is_loaded = SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM) == 1;
    SSL_CTX_set_default_passwd_cb_userdata(context, NULL);
    if (!is_loaded)
        return error_set(err, -EINVAL,
                         "There is no private key in '%s' (ssl_keystore_path) that belongs to its "
                         "certificate and opens with ssl_keystore_password: %s",
                         path, tls_last_reason());
    return 0;
}

static int load_pkcs12(const struct tls_settings *s, SSL_CTX *context, FILE *file,
                       struct error *err)
{
    EVP_PKEY *key = NULL;
    X509 *certificate = NULL;
    STACK_OF(X509) *chain = NULL;
    PKCS12 *store = d2i_PKCS12_fp(file, NULL);
    const char *password = s->keystore_password != NULL ? s->keystore_password : "";
    int r = 0;
    if (store == NULL || PKCS12_parse(store, password, &key, &certificate, &chain) != 1)
        r = error_set(err, -EINVAL,
                      "Cannot open '%s' (ssl_keystore_path) with ssl_keystore_password: %s",
                      s->keystore, tls_last_reason());
    else if (key == NULL || certificate == NULL ||
             SSL_CTX_use_cert_and_key(context, certificate, key, chain, 1) != 1)
        r = error_set(err, -EINVAL,
                      "There is no certificate with its key in '%s' (ssl_keystore_path)",
                      s->keystore);
    sk_X509_pop_free(chain, X509_free);
    X509_free(certificate);
    EVP_PKEY_free(key);
    PKCS12_free(store);
    return r;
}

int tls_load_keystore(const struct tls_settings *s, SSL_CTX *context, struct error *err)
{
    FILE *file = fopen(s->keystore, "re");
    if (file == NULL)
        return error_errno(err, -errno, "Cannot read '%s' (ssl_keystore_path)", s->keystore);
    int first = getc(file), r;
    if (first != EOF)
        ungetc(first, file);
    if (first == 0xfe || first == 0xce) // JKS or JCEKS
        r = error_set(err, -ENOTSUP,
                      "'%s' (ssl_keystore_path) has Java's own form: `keytool -importkeystore "
                      "-srckeystore OLD -destkeystore NEW -deststoretype pkcs12` makes one that "
                      "can be read",
                      s->keystore);
    else if (first == 0x30) // an ASN.1 SEQUENCE
        r = load_pkcs12(s, context, file, err);
    else
        r = load_pem(s, context, err);
    fclose(file);
    return r;
}

void tls_put_pin_of(const SSL_CTX *context, struct buf *out)
{
    X509 *certificate = context != NULL ? SSL_CTX_get0_certificate(context) : NULL;
    unsigned char *key = NULL, hash[SHA256_DIGEST_LENGTH];
    int size = certificate != NULL ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &key) : 0;
    if (size > 0 && SHA256(key, (size_t)size, hash) != NULL) {
        buf_puts(out, "sha256//");
        base64_encode(hash, sizeof(hash), out);
    }
    OPENSSL_free(key);
}

void tls_put_pin(struct buf *out)
{
    tls_put_pin_of(tls_active_context(), out);
}
