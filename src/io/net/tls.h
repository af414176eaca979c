// SPDX-License-Identifier: Apache-2.0
//
// Whether and how the connections of this process are encrypted. One set of settings holds for all
// of them, in both directions; the transport (transport.h) does the rest. The settings are those of
// Apache Mesos: variables LIBPROCESS_SSL_..., then SSL_...; the daemons have flags beside them.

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
    bool support_downgrade; // plain connections are taken too, and tried where TLS fails
    char *cert_file;        // PEM: the certificate, and those between it and its authority
    char *key_file;
    char *ca_file; // with ca_dir: whom we trust; neither: whom the system trusts
    char *ca_dir;
    bool verify_server_cert;
    bool require_client_cert;
    bool verify_ipadd; // addresses in a certificate count
    int64_t verification_depth;
    char *hostname_validation_scheme; // "legacy", "openssl"
    char *ciphers;                    // NULL: good ones
    char *ecdh_curves;                // "auto": OpenSSL's
    bool enable_ssl_v3;
    bool enable_tls_v1_0;
    bool enable_tls_v1_1;
    bool enable_tls_v1_2;
    bool enable_tls_v1_3;
    // Not rows. The name that all servers must have, whatever they were connected by: executors
    // know their agent by its address. NULL: the name that was connected to.
    char *server_name;
    // In the place of cert_file and key_file one file with both (PEM or PKCS#12), which
    // tls_load_keystore reads. A pointer, so that who needs none is not linked with it.
    int (*load_keystore)(const struct tls_settings *settings, struct ssl_ctx_st *context,
                         struct error *err);
    char *keystore;
    char *keystore_password; // NULL: it has none
    bool serves_only;        // connections that go are plain
    bool asks_only;          // those that come are; so no certificate is needed
};

// Of struct tls_settings, which a program's own struct of flags may begin with.
enum { TLS_FLAG_COUNT = 18 };
extern const struct flag tls_flag_rows[TLS_FLAG_COUNT];

// Fills what `given` (one for each row; NULL: nothing is) leaves open from the environment, and
// checks the values. Whoever sets others of these variables, but not whether TLS is on, must say.
int tls_settings_read(struct tls_settings *settings, const bool *given, char *const environment[],
                      struct error *err);
bool tls_is_turned_on(char *const environment[]); // by a variable
void tls_settings_free(struct tls_settings *settings);
int tls_load_keystore(const struct tls_settings *s, struct ssl_ctx_st *context, struct error *err);

// From now on all connections of this process are as `settings` say, which stay where they are. The
// files are read; what is wrong with one is told by its name. A server needs a certificate.
int tls_start(const struct tls_settings *settings, bool is_server, struct error *err);
// Reads the files anew, on a thread; new connections use them. What is wrong with them is told in
// the log, and the old ones stay.
void tls_reload(struct env *env);
void tls_stop(void); // no connection is left

// For programs that serve nobody: reads the environment and starts, once; may be called by several
// threads. `is_wanted`: somebody wrote https://, which turns TLS on, and the look at certificates,
// unless the environment says otherwise.
int tls_start_client(char *const environment[], bool is_wanted, struct error *err);
const struct tls_settings *tls_client_settings(void); // NULL before tls_start_client
// The peer has said that it speaks TLS only (status 426). For an executor that is older than the
// certificate of its agent: it follows, and asks for none.
void tls_follow(void);

// ---- executors ----
// An agent tells its executors in variables of their own how it is to be spoken to: tasks inherit
// the environment, and may be programs that read those of Mesos.
#define TLS_EXECUTOR_PREFIX "MESOS_EXECUTOR_"
// Calls `put` for each variable; none without TLS. `server_name`: the agent's own. Unless they
// check its certificate they may speak plainly, too: to an agent that has no TLS any more.
void tls_tell_executor(const struct tls_settings *settings, const char *server_name,
                       void (*put)(void *ctx, const char *name, const char *value), void *ctx);
