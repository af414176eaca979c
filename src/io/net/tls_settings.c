// SPDX-License-Identifier: Apache-2.0
//
// The TLS settings. One table describes both the daemons' flags and Mesos' variables.

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/variables.h"
#include "net/tls_session.h"

#define PREFIX "LIBPROCESS_"
#define ON_NAME PREFIX "SSL_ENABLED"

enum { VARIABLE_SIZE_MAX = 64, DEPTH_MAX = 100 };

#define ROW(member, alias, type, text, options, help)                                              \
    FLAG_ROW(struct tls_settings, member, "ssl_" #member, alias, type, text,                       \
             FLAG_MACHINE | FLAG_LOCAL | (options), help)

// Mesos' documentation and its source disagree on two of the names. Both spellings work here.
const struct flag tls_flag_rows[TLS_FLAG_COUNT] = {
    ROW(enabled, NULL, FLAG_BOOL, "false", 0,
        "Whether connections are encrypted (TLS), those that come and those that go. This and all "
        "other --ssl_ flags are also read from LIBPROCESS_SSL_ENABLED and so on."),
    ROW(support_downgrade, NULL, FLAG_BOOL, "false", 0,
        "Whether plain connections are taken beside encrypted ones, and tried where the other side "
        "speaks no TLS: for the time in which a cluster is switched over."),
    ROW(cert_file, NULL, FLAG_TEXT, NULL, FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "The file with the certificate, and with those between it and its CA (PEM). It is "
        "read anew on SIGHUP, as all files of TLS are."),
    ROW(key_file, NULL, FLAG_TEXT, NULL, FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "The file with the certificate's private key (PEM), without a password."),
    ROW(ca_file, NULL, FLAG_TEXT, NULL, FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "The file with the CAs whose certificates are trusted (PEM). Not given: those that "
        "the system trusts."),
    ROW(ca_dir, NULL, FLAG_TEXT, NULL, FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "A directory with such files, named as `openssl rehash` does."),
    ROW(verify_server_cert, "ssl_verify_cert", FLAG_BOOL, "false", 0,
        "Whether the certificates of others are checked where this daemon connects to them."),
    ROW(require_client_cert, "ssl_require_cert", FLAG_BOOL, "false", 0,
        "Whether whoever connects must show a certificate, which is checked. It turns "
        "--ssl_verify_server_cert on."),
    ROW(verify_ipadd, NULL, FLAG_BOOL, "false", 0,
        "Whether IP addresses in certificates count as names."),
    ROW(verification_depth, "ssl_verify_depth", FLAG_INT, "4", 0,
        "How many certificates may stand between a peer and its CA."),
    ROW(hostname_validation_scheme, NULL, FLAG_TEXT, "legacy", 0,
        "Which name a certificate must have. openssl: that which was connected to. legacy: also "
        "that which DNS tells for the other side's address, and those who connect must have it."),
    ROW(ciphers, NULL, FLAG_TEXT, NULL, FLAG_NOT_EMPTY,
        "Ciphers up to TLS 1.2, as `openssl ciphers` takes them. Not given: those with forward "
        "secrecy and authenticated encryption."),
    ROW(ecdh_curves, "ssl_ecdh_curve", FLAG_TEXT, "auto", 0,
        "Elliptic curves for the exchange of keys, with colons between; auto: those of OpenSSL. "
        "Before OpenSSL 3.5, auto makes the clients of a secure cluster offer X25519 first."),
    ROW(enable_ssl_v3, NULL, FLAG_BOOL, "false", 0, "Refused: it is broken."),
    ROW(enable_tls_v1_0, NULL, FLAG_BOOL, "false", 0, "Whether TLS 1.0 is spoken, which is weak."),
    ROW(enable_tls_v1_1, NULL, FLAG_BOOL, "false", 0, "Whether TLS 1.1 is spoken, which is weak."),
    ROW(enable_tls_v1_2, NULL, FLAG_BOOL, "true", 0, "Whether TLS 1.2 is spoken."),
    ROW(enable_tls_v1_3, NULL, FLAG_BOOL, "true", 0, "Whether TLS 1.3 is spoken."),
};
static const struct flag_table table = {tls_flag_rows, TLS_FLAG_COUNT};

// ---- the environment ----

static void variable_name(const char *prefix, const char *flag, char ret_name[VARIABLE_SIZE_MAX])
{
    size_t size = strlen(prefix);
    CHECK(size + strlen(flag) < VARIABLE_SIZE_MAX);
    memcpy(ret_name, prefix, size);
    for (; *flag != '\0'; flag++)
        ret_name[size++] = (char)(*flag >= 'a' && *flag <= 'z' ? *flag - 'a' + 'A' : *flag);
    ret_name[size] = '\0';
}

// The value of a row's variable, by either of its names; NULL: it is not set.
static const char *find_value(char *const environment[], const char *prefix, const struct flag *row,
                              char ret_name[VARIABLE_SIZE_MAX])
{
    const char *names[] = {row->name, row->alias};
    for (size_t i = 0; i < ARRAY_COUNT(names) && names[i] != NULL; i++) {
        variable_name(prefix, names[i], ret_name);
        const char *value = variables_get(environment, ret_name);
        if (value != NULL && (value[0] != '\0' || !(row->options & FLAG_NOT_EMPTY)))
            return value;
    }
    return NULL;
}

// Sets a value as if the row's flag had been given.
static int set_value(struct tls_settings *settings, const struct flag *row, const char *variable,
                     const char *value, struct error *err)
{
    struct flag_table one = {row, 1};
    struct tls_settings read = {0};
    AUTO_FREE char *argument = mem_printf("--%s=%s", row->name, value);
    char program[] = "", *arguments[] = {program, argument};
    int r = flags_parse(&one, 1, &read, 2, arguments, NULL, "", NULL, err);
    if (r < 0)
        return error_wrap(err, r, "%s", variable);
    flags_free(&one, 1, settings);
    size_t size = row->type == FLAG_BOOL ? sizeof(bool) : sizeof(int64_t);
    memcpy((char *)settings + row->offset, (char *)&read + row->offset, size);
    return 0;
}

static int take_variables(struct tls_settings *settings, const bool *given, const char *prefix,
                          char *const environment[], bool taken[TLS_FLAG_COUNT], struct error *err)
{
    for (size_t i = 0; i < TLS_FLAG_COUNT; i++) {
        char name[VARIABLE_SIZE_MAX];
        if (taken[i] || (given != NULL && given[i]))
            continue;
        const char *value = find_value(environment, prefix, &tls_flag_rows[i], name);
        if (value == NULL)
            continue;
        int r = set_value(settings, &tls_flag_rows[i], name, value, err);
        if (r < 0)
            return r;
        taken[i] = true;
    }
    return 0;
}

// ---- checks ----

// Fails if TLS options are set but SSL_ENABLED isn't, so that nobody runs unencrypted by mistake.
// Plain SSL_... variables don't count here, since other programs use them too.
static int check_silence(const struct tls_settings *settings, const bool *given,
                         char *const environment[], const bool taken[TLS_FLAG_COUNT],
                         struct error *err)
{
    if (settings->enabled || taken[0] || (given != NULL && given[0]))
        return 0;
    for (size_t i = 1; i < TLS_FLAG_COUNT; i++) {
        char name[VARIABLE_SIZE_MAX];
        bool is_flag = given != NULL && given[i];
        if (!is_flag && find_value(environment, PREFIX, &tls_flag_rows[i], name) == NULL)
            continue;
        return error_set(err, -EINVAL,
                         "%s%s is set, but " ON_NAME " is not: nothing would be encrypted. Set it "
                         "to true, or, to go on like that, to false",
                         is_flag ? "--" : "", is_flag ? tls_flag_rows[i].name : name);
    }
    return 0;
}

static int check(struct tls_settings *s, struct error *err)
{
    static const char scheme[] = "file://";
    char *const paths[] = {s->cert_file, s->key_file, s->ca_file, s->ca_dir};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
        if (paths[i] != NULL && text_starts_with(paths[i], scheme))
            memmove(paths[i], paths[i] + strlen(scheme), strlen(paths[i] + strlen(scheme)) + 1);
    if (s->require_client_cert)
        s->verify_server_cert = true;
    if (strcmp(s->hostname_validation_scheme, "legacy") != 0 &&
        strcmp(s->hostname_validation_scheme, "openssl") != 0)
        return error_set(
            err, -EINVAL,
            "ssl_hostname_validation_scheme must be 'legacy' or 'openssl', not '%.60s'",
            s->hostname_validation_scheme);
    if (s->verification_depth < 0 || s->verification_depth > DEPTH_MAX)
        return error_set(err, -EINVAL, "ssl_verification_depth must be from 0 to %d", DEPTH_MAX);
    if (s->enable_ssl_v3)
        return error_set(err, -ENOTSUP, "ssl_enable_ssl_v3: SSL 3 is broken, and not spoken here");
    if (!s->enable_tls_v1_0 && !s->enable_tls_v1_1 && !s->enable_tls_v1_2 && !s->enable_tls_v1_3)
        return error_set(err, -EINVAL, "All versions of TLS are turned off");
    return 0;
}

static int read_settings(struct tls_settings *settings, const bool *given,
                         char *const environment[], const char *const *prefixes, struct error *err)
{
    bool taken[TLS_FLAG_COUNT] = {false};
    int r = 0;
    for (; r == 0 && *prefixes != NULL; prefixes++)
        r = take_variables(settings, given, *prefixes, environment, taken, err);
    if (r == 0)
        r = check_silence(settings, given, environment, taken, err);
    return r == 0 && settings->enabled ? check(settings, err) : r;
}

int tls_settings_read(struct tls_settings *settings, const bool *given, char *const environment[],
                      struct error *err)
{
    static const char *const prefixes[] = {PREFIX, "", NULL};
    // SSL_CERT_FILE is OpenSSL's variable too, and must not keep a member from starting.
    static const char *const of_member[] = {PREFIX, NULL};
    return read_settings(settings, given, environment,
                         settings->is_of_member ? of_member : prefixes, err);
}

void tls_settings_free(struct tls_settings *settings)
{
    flags_free(&table, 1, settings);
    mem_free(TAKE_PTR(settings->server_name));
}

// ---- programs without flags of their own ----

static void set_defaults(struct tls_settings *settings)
{
    char *none[] = {NULL};
    CHECK(flags_parse(&table, 1, settings, 0, none, NULL, "", NULL, NULL) == 0);
}

bool tls_is_turned_on(char *const environment[])
{
    char name[VARIABLE_SIZE_MAX];
    const char *value = find_value(environment, PREFIX, &tls_flag_rows[0], name);
    if (value == NULL)
        value = find_value(environment, "", &tls_flag_rows[0], name);
    return text_is_equal(value, "true") || text_is_equal(value, "1");
}

int tls_settings_read_client(struct tls_settings *settings, char *const environment[],
                             bool is_wanted, struct error *err)
{
    static const char *const executor[] = {TLS_EXECUTOR_PREFIX, NULL};
    set_defaults(settings);
    int r;
    if (variables_get(environment, ON_NAME) == NULL &&
        variables_get(environment, TLS_EXECUTOR_PREFIX "SSL_ENABLED") != NULL) {
        settings->server_name =
            mem_strdup(variables_get(environment, TLS_EXECUTOR_PREFIX "SSL_SERVER_NAME"));
        r = read_settings(settings, NULL, environment, executor, err);
    } else {
        bool given[TLS_FLAG_COUNT] = {is_wanted && !tls_is_turned_on(environment)};
        settings->enabled = settings->verify_server_cert = given[0];
        r = tls_settings_read(settings, given, environment, err);
    }
    if (r < 0)
        tls_settings_free(settings);
    return r;
}

void tls_tell_executor(const struct tls_settings *settings, const char *server_name,
                       void (*put)(void *ctx, const char *name, const char *value), void *ctx)
{
    struct tls_settings told = *settings; // a shallow copy
    if (!told.enabled || told.is_plain_locally)
        return;
    told.support_downgrade = told.support_downgrade || !told.verify_server_cert;
    for (size_t i = 0; i < TLS_FLAG_COUNT; i++) {
        const struct flag *row = &tls_flag_rows[i];
        AUTO_BUF struct buf value = BUF_INIT;
        char name[VARIABLE_SIZE_MAX];
        // The agent's certificate stays with the agent, and executors accept no connections.
        if (row->offset == offsetof(struct tls_settings, cert_file) ||
            row->offset == offsetof(struct tls_settings, key_file) ||
            row->offset == offsetof(struct tls_settings, require_client_cert) ||
            !flag_put_value(row, &told, &value))
            continue;
        variable_name(TLS_EXECUTOR_PREFIX, row->name, name);
        put(ctx, name, value.data != NULL ? value.data : "");
    }
    put(ctx, TLS_EXECUTOR_PREFIX "SSL_SERVER_NAME", server_name);
}
