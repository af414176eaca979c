// SPDX-License-Identifier: Apache-2.0
//
// The TLS settings of this process. They apply to all its connections, incoming and outgoing;
// transport.h does the rest. They are those of Apache Mesos: the variables LIBPROCESS_SSL_..., then
// SSL_.... The daemons also have flags for them.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "base/flags.h"
#include "env/env.h"

struct ssl_ctx_st; // OpenSSL's

struct tls_settings {
    bool enabled;
    bool support_downgrade; // also accept plain connections, and fall back to them
    char *cert_file;        // PEM: the certificate and its intermediates
    char *key_file;
    char *ca_file; // with ca_dir: trusted authorities; neither: the system's
    char *ca_dir;
    bool verify_server_cert;
    bool require_client_cert;
    bool verify_ipadd; // IP addresses in a certificate count as names
    int64_t verification_depth;
    char *hostname_validation_scheme; // "legacy", "openssl"
    char *ciphers;                    // NULL: secure defaults
    char *ecdh_curves;                // "auto": OpenSSL's
    bool enable_ssl_v3;
    bool enable_tls_v1_0;
    bool enable_tls_v1_1;
    bool enable_tls_v1_2;
    bool enable_tls_v1_3;
    // The members from here on aren't flags. server_name is the name that a server's certificate
    // must have, since executors know their agent only by address. NULL: the name that was
    // connected to.
    char *server_name;
    // Set this to tls_load_keystore to read one file (PEM or PKCS#12) instead of cert_file and
    // key_file. It is a pointer so that other programs don't link that code.
    int (*load_keystore)(const struct tls_settings *settings, struct ssl_ctx_st *context,
                         struct error *err);
    char *keystore;          // borrowed, like its password
    char *keystore_password; // NULL: it has none
    bool serves_only;        // outgoing connections are plain
    bool serves_plain_too;   // incoming ones may be plain, even without support_downgrade
    bool is_of_member;       // the files and checks are those of --membership
    bool is_plain_locally;   // executors of this machine may connect without TLS, and are called so
    bool asks_only;          // incoming ones are plain, so no certificate is needed
};

// The flags of struct tls_settings. A program's struct of flags may begin with that struct.
enum { TLS_FLAG_COUNT = 18 };
extern const struct flag tls_flag_rows[TLS_FLAG_COUNT];

// Reads the settings not in `given` (one entry for each row; NULL: none) from the environment, and
// checks all values. It is an error to set any of them without saying whether TLS is on.
int tls_settings_read(struct tls_settings *settings, const bool *given, char *const environment[],
                      struct error *err);
bool tls_is_turned_on(char *const environment[]); // by a variable
void tls_settings_free(struct tls_settings *settings);
int tls_load_keystore(const struct tls_settings *s, struct ssl_ctx_st *context, struct error *err);

// Applies `settings` to all new connections; they must stay valid. Reads the files, and names a bad
// one in the error. A server needs a certificate.
int tls_start(const struct tls_settings *settings, bool is_server, struct error *err);
// Reloads the files on a thread, for new connections. On an error it logs, and keeps the old ones.
void tls_reload(struct env *env);
// Calls `run` on the loop after each successful reload. NULL ends that.
void tls_on_reloaded(void (*run)(void *ctx), void *ctx);
// Appends "sha256//BASE64", the hash of our certificate's public key as curl's --pinnedpubkey takes
// it. Appends nothing without a certificate.
struct buf;
void tls_put_pin(struct buf *out);
void tls_stop(void); // call it when no connection is left
// Threads may still use OpenSSL at exit, so it must not clean up then. Its first use decides that.
void tls_skip_clean_up(void);

// For client programs: reads the environment and starts TLS, once. Thread-safe. `is_wanted`: a URL
// says https://, which turns on TLS and certificate checks unless the environment says otherwise.
int tls_start_client(char *const environment[], bool is_wanted, struct error *err);
const struct tls_settings *tls_client_settings(void); // NULL before tls_start_client
// Turns TLS on without certificate checks, after a 426 response. This is for an executor that was
// started before its agent got a certificate.
void tls_follow(void);

// ---- executors ----
// The agent passes TLS settings to executors under a separate prefix. Tasks inherit the
// environment, and may be programs that would act on Mesos' own variables.
#define TLS_EXECUTOR_PREFIX "MESOS_EXECUTOR_"
// Calls `put` for each variable, if TLS is on. `server_name` is the agent's name. Executors that
// don't check its certificate may fall back to plain connections, in case the agent turns TLS off.
void tls_tell_executor(const struct tls_settings *settings, const char *server_name,
                       void (*put)(void *ctx, const char *name, const char *value), void *ctx);
