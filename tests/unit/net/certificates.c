// SPDX-License-Identifier: Apache-2.0

#include "certificates.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "harness.h"
#include "net/tls_session.h"

enum { DAY_S = 24 * 3600 };

static char directory[32];
static int count;

static void write_key(const char *path, EVP_PKEY *key)
{
    FILE *file = fopen(path, "w");
    CHECK(file != NULL && PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) == 1);
    fclose(file);
}

static void write_certificate(const char *path, X509 *x)
{
    FILE *file = fopen(path, "w");
    CHECK(file != NULL && PEM_write_X509(file, x) == 1);
    fclose(file);
}

static X509 *read_certificate(const char *path)
{
    FILE *file = fopen(path, "r");
    X509 *x = file != NULL ? PEM_read_X509(file, NULL, NULL, NULL) : NULL;
    CHECK(x != NULL);
    fclose(file);
    return x;
}

static EVP_PKEY *read_key(const char *path)
{
    FILE *file = fopen(path, "r");
    EVP_PKEY *key = file != NULL ? PEM_read_PrivateKey(file, NULL, NULL, NULL) : NULL;
    CHECK(key != NULL);
    fclose(file);
    return key;
}

static void add_extension(X509 *x, int which, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, x, x, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, which, value);
    CHECK(extension != NULL && X509_add_ext(x, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

void certificate_make(struct certificate *c, const char *common_name, const char *names, int days,
                      const struct certificate *issuer)
{
    if (directory[0] == '\0') {
        tls_skip_clean_up();
        strcpy(directory, "/tmp/tls-XXXXXX");
        CHECK(mkdtemp(directory) != NULL);
    }
    count++;
    snprintf(c->cert, sizeof(c->cert), "%s/%d.crt", directory, count);
    snprintf(c->key, sizeof(c->key), "%s/%d.key", directory, count);
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = X509_new();
    CHECK(key != NULL && x != NULL);
    X509_set_version(x, 2);
    ASN1_INTEGER_set(X509_get_serialNumber(x), count);
    X509_gmtime_adj(X509_getm_notBefore(x), (days < 0 ? days - 1L : -1L) * DAY_S);
    X509_gmtime_adj(X509_getm_notAfter(x), (long)days * DAY_S);
    X509_set_pubkey(x, key);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
                               (const unsigned char *)common_name, -1, -1, 0);
    if (names != NULL)
        add_extension(x, NID_subject_alt_name, names);
    if (issuer == NULL)
        add_extension(x, NID_basic_constraints, "critical,CA:TRUE");
    X509 *issuer_x = issuer != NULL ? read_certificate(issuer->cert) : x;
    EVP_PKEY *issuer_key = issuer != NULL ? read_key(issuer->key) : key;
    X509_set_issuer_name(x, X509_get_subject_name(issuer_x));
    CHECK(X509_sign(x, issuer_key, EVP_sha256()) > 0);
    write_key(c->key, key);
    write_certificate(c->cert, x);
    if (issuer != NULL) {
        X509_free(issuer_x);
        EVP_PKEY_free(issuer_key);
    }
    X509_free(x);
    EVP_PKEY_free(key);
}

void certificates_remove(void)
{
    for (; count > 0; count--) {
        char path[64];
        snprintf(path, sizeof(path), "%s/%d.crt", directory, count);
        unlink(path);
        snprintf(path, sizeof(path), "%s/%d.key", directory, count);
        unlink(path);
    }
    if (directory[0] != '\0')
        rmdir(directory);
    directory[0] = '\0';
}

// ---- carrying ----

struct carrier {
    int plain;
    int sealed;
};

static bool write_all(int fd, const char *data, size_t size)
{
    while (size > 0) {
        ssize_t n = send(fd, data, size, MSG_NOSIGNAL);
        if (n <= 0)
            return false;
        data += n;
        size -= (size_t)n;
    }
    return true;
}

static void carry_all(SSL *ssl, const struct carrier *c)
{
    char bytes[16384];
    struct pollfd fds[2] = {{c->plain, POLLIN, 0}, {c->sealed, POLLIN, 0}};
    for (;;) {
        if (SSL_pending(ssl) == 0 && poll(fds, 2, -1) < 0)
            return;
        if (SSL_pending(ssl) > 0 || fds[1].revents != 0) {
            int n = SSL_read(ssl, bytes, sizeof(bytes));
            if (n <= 0 || !write_all(c->plain, bytes, (size_t)n))
                return;
        }
        if (fds[0].revents != 0) {
            bool is_closed = (fds[0].revents & POLLHUP) != 0;
            ssize_t n = recv(c->plain, bytes, sizeof(bytes), 0);
            if (n > 0 && SSL_write(ssl, bytes, (int)n) <= 0)
                return;
            if (n <= 0 && is_closed)
                return;
            if (n <= 0) {
                SSL_shutdown(ssl);
                shutdown(c->sealed, SHUT_WR);
                fds[0].fd = -1; // its other direction may go on
            }
        }
    }
}

static void *carry(void *ctx)
{
    struct carrier *c = ctx;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    SSL_set_fd(ssl, c->sealed);
    if (SSL_connect(ssl) == 1)
        carry_all(ssl, c);
    SSL_free(ssl);
    SSL_CTX_free(context);
    close(c->plain);
    close(c->sealed);
    mem_free(c);
    return NULL;
}

int tls_dial(uint16_t port)
{
    int fds[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0);
    struct carrier *c = mem_alloc(sizeof(*c));
    *c = (struct carrier){fds[1], socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_port = htons(port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
    CHECK(connect(c->sealed, (struct sockaddr *)&address, sizeof(address)) == 0);
    pthread_t thread;
    CHECK(pthread_create(&thread, NULL, carry, c) == 0);
    pthread_detach(thread);
    return fds[0];
}

// ---- all tests of a program over TLS ----

static void start(void)
{
    static struct certificate certificate;
    static struct tls_settings settings;
    if (certificate.cert[0] != '\0')
        return;
    certificate_make(&certificate, "localhost", NULL, 1, NULL);
    atexit(certificates_remove);
    setenv("SSL_CERT_FILE", certificate.cert, true);
    setenv("SSL_KEY_FILE", certificate.key, true);
    setenv("SSL_ENABLED", "true", true);
    CHECK(tls_settings_read_client(&settings, environ, false, NULL) == 0);
    CHECK(tls_start(&settings, true, NULL) == 0);
}

__attribute__((constructor)) static void look_at_environment(void)
{
    static const struct harness_carrier carrier = {start, tls_dial};
    if (getenv("HARNESS_TLS") != NULL)
        harness_carrier = &carrier;
}
