// SPDX-License-Identifier: Apache-2.0
//
// The TLS settings and files in use. OpenSSL counts references to the SSL_CTX, so a reload can
// replace it while connections still use the old one.

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "env/service.h"
#include "net/tls_context.h"

// Forward secrecy and authenticated encryption, which all clients of the last ten years have.
#define CIPHERS_DEFAULT "ECDHE+AESGCM:ECDHE+CHACHA20"

static struct {
    const struct tls_settings *settings; // NULL: connections are plain
    SSL_CTX *context;
    bool is_server;
    void (*on_reloaded)(void *ctx);
    void *ctx;
    // In a secure cluster, one of these stands in for `context`.
    struct tls_trust *trust;
    tls_find_trust_fn *find_trust;
} active;

static char curves_default[] = "auto", scheme_default[] = "openssl";
static const struct tls_settings member_settings = {
    .enabled = true,
    .is_of_member = true,
    .enable_tls_v1_2 = true,
    .enable_tls_v1_3 = true,
    .ecdh_curves = curves_default,
    .hostname_validation_scheme = scheme_default,
};

bool tls_is_on(void)
{
    return active.settings != NULL;
}

bool tls_takes_plain(void)
{
    return active.settings == NULL || active.settings->support_downgrade;
}

const struct tls_settings *tls_active_settings(void)
{
    CHECK(active.settings != NULL);
    return active.settings;
}

SSL_CTX *tls_active_context(void)
{
    return active.trust != NULL ? active.trust->context : active.context;
}

struct tls_trust *tls_active_trust(void)
{
    return active.trust;
}

tls_find_trust_fn *tls_active_trust_finder(void)
{
    return active.find_trust;
}

const char *tls_last_reason(void)
{
    unsigned long code = ERR_peek_last_error();
    if (ERR_SYSTEM_ERROR(code))
        return strerror(ERR_GET_REASON(code));
    const char *text = code != 0 ? ERR_reason_error_string(code) : NULL;
    return text != NULL ? text : "unknown error";
}

// ---- files ----

// Keeps OpenSSL from prompting for a key's password.
static int refuse_password(char *to, int size, int is_written, void *ctx)
{
    (void)to;
    (void)size;
    (void)is_written;
    *(bool *)ctx = true;
    return -1;
}

static int check_file(const char *flag, const char *path, struct error *err)
{
    if (access(path, R_OK) == 0)
        return 0;
    return error_errno(err, -errno, "Cannot read '%s' (ssl_%s)", path, flag);
}

static bool has_expired(const SSL_CTX *context)
{
    const X509 *certificate = SSL_CTX_get0_certificate(context);
    return certificate != NULL && X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0;
}

static void warn_of_dates(SSL_CTX *context, const char *path)
{
    const X509 *certificate = SSL_CTX_get0_certificate(context);
    if (has_expired(context))
        log_warning("The certificate in %s has expired: those who check it will refuse it", path);
    else if (X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0)
        log_warning("The certificate in %s is not valid yet: those who check it will refuse it",
                    path);
}

static int load_certificate(const struct tls_settings *s, SSL_CTX *context, struct error *err)
{
    const char *cert = s->cert_file, *key = s->key_file;
    bool is_locked = false;
    int r = check_file("cert_file", cert, err);
    if (r == 0)
        r = check_file("key_file", key, err);
    if (r < 0)
        return r;
    if (SSL_CTX_use_certificate_chain_file(context, cert) != 1)
        return error_set(err, -EINVAL, "There is no certificate in '%s' (ssl_cert_file): %s", cert,
                         tls_last_reason());
    SSL_CTX_set_default_passwd_cb(context, refuse_password);
    SSL_CTX_set_default_passwd_cb_userdata(context, &is_locked);
    bool is_loaded = SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) == 1;
    SSL_CTX_set_default_passwd_cb_userdata(context, NULL);
    if (is_locked)
        return error_set(err, -EINVAL,
                         "The key in '%s' (ssl_key_file) has a password, which nobody can type in "
                         "here",
                         key);
    unsigned long code = ERR_peek_last_error();
    if ((!is_loaded && ERR_GET_LIB(code) == ERR_LIB_X509) ||
        (is_loaded && SSL_CTX_check_private_key(context) != 1))
        return error_set(err, -EINVAL,
                         "The key in '%s' (ssl_key_file) is not that of the certificate in '%s' "
                         "(ssl_cert_file)",
                         key, cert);
    if (!is_loaded)
        return error_set(err, -EINVAL, "There is no private key in '%s' (ssl_key_file): %s", key,
                         tls_last_reason());
    warn_of_dates(context, cert);
    return 0;
}

// OpenSSL reads a directory during handshakes, whenever it lacks an authority. A daemon reads it
// ahead, so that peers with known authorities do not depend on its disk.
static void load_directory(SSL_CTX *context, const char *directory)
{
    AUTO_DIR DIR *stream = opendir(directory);
    DIRECTORY_FOREACH (stream, entry) {
        const char *name = entry->d_name; // `openssl rehash` makes names like 1a2b3c4d.0
        if (strspn(name, "0123456789abcdef") == 8 && name[8] == '.' && name[9] != '\0' &&
            name[9 + strspn(name + 9, "0123456789")] == '\0') {
            AUTO_FREE char *path = mem_printf("%s/%s", directory, name);
            (void)SSL_CTX_load_verify_file(context, path);
        }
    }
}

static int load_authorities(const struct tls_settings *s, SSL_CTX *context, struct error *err)
{
    const char *file = s->ca_file, *directory = s->ca_dir;
    int r = file != NULL ? check_file("ca_file", file, err) : 0;
    if (r == 0 && directory != NULL)
        r = check_file("ca_dir", directory, err);
    if (r < 0)
        return r;
    if (file == NULL && directory == NULL)
        SSL_CTX_set_default_verify_paths(context);
    if (file != NULL && SSL_CTX_load_verify_file(context, file) != 1)
        return error_set(err, -EINVAL, "There is no certificate in '%s' (ssl_ca_file): %s", file,
                         tls_last_reason());
    if (directory != NULL && SSL_CTX_load_verify_dir(context, directory) != 1)
        return error_set(err, -EINVAL, "Cannot use '%s' (ssl_ca_dir): %s", directory,
                         tls_last_reason());
    if (s->require_client_cert && file != NULL)
        SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(file));
    return 0;
}

// ---- protocols ----

static int set_protocols(const struct tls_settings *s, SSL_CTX *context, struct error *err)
{
    uint64_t off = SSL_OP_NO_SSLv3;
    off |= s->enable_tls_v1_0 ? 0 : SSL_OP_NO_TLSv1;
    off |= s->enable_tls_v1_1 ? 0 : SSL_OP_NO_TLSv1_1;
    off |= s->enable_tls_v1_2 ? 0 : SSL_OP_NO_TLSv1_2;
    off |= s->enable_tls_v1_3 ? 0 : SSL_OP_NO_TLSv1_3;
    SSL_CTX_set_min_proto_version(context, 0);
    SSL_CTX_set_options(context, off | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_COMPRESSION |
                                     SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    // OpenSSL 3 allows TLS 1.0 and 1.1 only at security level 0.
    if (s->enable_tls_v1_0 || s->enable_tls_v1_1)
        SSL_CTX_set_security_level(context, 0);
    const char *ciphers = s->ciphers != NULL ? s->ciphers : CIPHERS_DEFAULT;
    if (SSL_CTX_set_cipher_list(context, ciphers) != 1)
        return error_set(err, -EINVAL, "None of the ciphers '%.200s' (ssl_ciphers) is known here",
                         ciphers);
    SSL_CTX_set_dh_auto(context, 1);
    if (strcmp(s->ecdh_curves, "auto") != 0 &&
        SSL_CTX_set1_curves_list(context, s->ecdh_curves) != 1)
        return error_set(err, -EINVAL, "Cannot use the curves '%.200s' (ssl_ecdh_curves)",
                         s->ecdh_curves);
    return 0;
}

void tls_skip_clean_up(void)
{
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

int tls_make_bare_context(const struct tls_settings *settings, SSL_CTX **ret_context,
                          struct error *err)
{
    tls_skip_clean_up();
    ERR_clear_error();
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    if (context == NULL)
        return error_set(err, -ENOMEM, "Cannot begin with TLS: %s", tls_last_reason());
    // No session resumption: each connection is checked against the current certificates.
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    int r = set_protocols(settings != NULL ? settings : &member_settings, context, err);
    if (r < 0)
        SSL_CTX_free(context);
    else
        *ret_context = context;
    return r;
}

static int make_context(const struct tls_settings *s, bool is_server, SSL_CTX **ret_context,
                        struct error *err)
{
    SSL_CTX *context;
    int r = tls_make_bare_context(s, &context, err);
    if (r < 0)
        return r;
    SSL_CTX_set_verify_depth(context, (int)s->verification_depth);
    bool has_certificate = s->cert_file != NULL && s->key_file != NULL;
    if (s->load_keystore != NULL) {
        r = s->load_keystore(s, context, err);
        if (r == 0)
            warn_of_dates(context, s->keystore);
        has_certificate = false; // the keystore takes precedence
    } else if (is_server && !has_certificate && !s->asks_only)
        r = error_set(err, -EINVAL,
                      "TLS needs a certificate and its key: set LIBPROCESS_SSL_CERT_FILE and "
                      "LIBPROCESS_SSL_KEY_FILE, or --ssl_cert_file and --ssl_key_file");
    if (r == 0 && has_certificate)
        r = load_certificate(s, context, err);
    if (r == 0)
        r = load_authorities(s, context, err);
    if (r == 0 && is_server && s->ca_dir != NULL)
        load_directory(context, s->ca_dir);
    ERR_clear_error();
    if (r < 0)
        SSL_CTX_free(context);
    else
        *ret_context = context;
    return r;
}

// ---- start and reload ----

int tls_start(const struct tls_settings *settings, bool is_server, struct error *err)
{
    CHECK(active.settings == NULL);
    if (!settings->enabled)
        return 0;
    int r = make_context(settings, is_server, &active.context, err);
    if (r < 0)
        return r;
    active.is_server = is_server;
    active.settings = settings;
    return 0;
}

void tls_use_trust(const struct tls_settings *settings, struct tls_trust *trust)
{
    CHECK(active.context == NULL);
    tls_trust_release(active.trust);
    active.trust = trust;
    active.settings = settings;
}

void tls_stop(void)
{
    active.trust = tls_trust_release(active.trust);
    SSL_CTX_free(TAKE_PTR(active.context));
    active.settings = NULL;
}

struct reload {
    struct env_work work;
    const struct tls_settings *settings;
    bool is_server;
    SSL_CTX *context;
    struct error err;
};

static void run_reload(struct env_work *work)
{
    struct reload *reload = CONTAINER_OF(work, struct reload, work);
    make_context(reload->settings, reload->is_server, &reload->context, &reload->err);
}

static void drop_reload(struct env_work *work)
{
    struct reload *reload = CONTAINER_OF(work, struct reload, work);
    SSL_CTX_free(reload->context);
    mem_free(reload);
}

static void on_reloaded(struct env_work *work)
{
    struct reload *reload = CONTAINER_OF(work, struct reload, work);
    if (reload->context != NULL && tls_is_on() && has_expired(reload->context) &&
        !has_expired(active.context)) {
        SSL_CTX_free(TAKE_PTR(reload->context));
        error_set(&reload->err, -EINVAL, "The new certificate has expired");
    }
    if (reload->context != NULL && tls_is_on()) {
        SSL_CTX *old = active.context;
        active.context = reload->context;
        reload->context = old;
        log_info("Read the files of TLS anew: new connections use them");
        if (active.on_reloaded != NULL)
            active.on_reloaded(active.ctx);
    } else if (reload->context == NULL) {
        log_error("The files of TLS stay as they were read before: %s", reload->err.text);
        service_reload_fail("the files of TLS");
    }
    drop_reload(work);
    service_reload_end_part();
}

void tls_on_reloaded(void (*run)(void *ctx), void *ctx)
{
    active.on_reloaded = run;
    active.ctx = ctx;
}

void tls_reload(struct env *env)
{
    if (active.context == NULL)
        return; // TLS is off, or the membership follows its own files
    struct reload *reload = mem_zalloc(sizeof(*reload));
    reload->work = (struct env_work){.run = run_reload, .done = on_reloaded, .drop = drop_reload};
    reload->settings = active.settings;
    reload->is_server = active.is_server;
    service_reload_add_part();
    env_work_start(env, ENV_POOL_FILES, &reload->work);
}

// ---- client programs ----

static pthread_mutex_t client_lock = PTHREAD_MUTEX_INITIALIZER;
static struct tls_settings client_settings;
static bool is_client_started;

int tls_start_client(char *const environment[], bool is_wanted, struct error *err)
{
    int r = 0;
    pthread_mutex_lock(&client_lock);
    if (!is_client_started && tls_is_on()) {
        // This is a daemon. Its settings apply to outgoing connections too.
        if (is_wanted && active.settings->serves_only)
            r = error_set(err, -EINVAL, "This program connects to others without TLS");
    } else if (!is_client_started) {
        r = tls_settings_read_client(&client_settings, environment, is_wanted, err);
        if (r == 0)
            r = tls_start(&client_settings, false, err);
        is_client_started = r == 0;
    } else if (is_wanted && !tls_is_on()) {
        r = error_set(err, -EINVAL, "This program has begun without TLS already");
    }
    pthread_mutex_unlock(&client_lock);
    return r;
}

int tls_use_trust_finder(tls_find_trust_fn *find, struct error *err)
{
    int r = 0;
    pthread_mutex_lock(&client_lock);
    if (tls_is_on()) {
        r = error_set(err, -EBUSY, "This program has begun without the cluster's membership");
    } else {
        active.find_trust = find;
        active.settings = &member_settings;
        is_client_started = true;
    }
    pthread_mutex_unlock(&client_lock);
    return r;
}

void tls_follow(void)
{
    pthread_mutex_lock(&client_lock);
    if (is_client_started && !tls_is_on()) {
        struct error err;
        client_settings.enabled = client_settings.support_downgrade = true;
        if (tls_start(&client_settings, false, &err) < 0) {
            log_error("%s", err.text);
            client_settings.enabled = false;
        }
    }
    pthread_mutex_unlock(&client_lock);
}

const struct tls_settings *tls_client_settings(void)
{
    if (active.find_trust != NULL)
        return &member_settings;
    return is_client_started ? &client_settings : NULL;
}
