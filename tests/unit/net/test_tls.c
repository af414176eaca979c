// SPDX-License-Identifier: Apache-2.0
//
// TLS: its settings, its files, and server, client and link over it. The server's other tests run
// over TLS, too (meson.build).

#include "certificates.h"
#include "harness.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_client.h"
#include "net/link.h"
#include "net/tls_session.h"

static struct certificate authority, good, expired, other_name, stranger;

// ---- settings ----

static const struct {
    const char *variables[4];
    const char *error; // NULL: none
} environments[] = {
    {{NULL}, NULL},
    {{"LIBPROCESS_SSL_ENABLED=false", "LIBPROCESS_SSL_KEY_FILE=/key"}, NULL},
    {{"SSL_CERT_FILE=/of/somebody/else"}, NULL},
    {{"LIBPROCESS_SSL_ENABLED=1", "LIBPROCESS_SSL_VERIFY_DEPTH=2"}, NULL},
    {{"SSL_ENABLED=true", "SSL_UNKNOWN=1"}, NULL},
    {{"LIBPROCESS_SSL_KEY_FILE=/key"},
     "LIBPROCESS_SSL_KEY_FILE is set, but LIBPROCESS_SSL_ENABLED"},
    {{"LIBPROCESS_SSL_REQUIRE_CERT=1"}, "LIBPROCESS_SSL_REQUIRE_CERT is set"},
    {{"LIBPROCESS_SSL_ENABLED=yes"}, "LIBPROCESS_SSL_ENABLED: "},
    {{"SSL_ENABLED=maybe"}, "SSL_ENABLED: "},
    {{"SSL_ENABLED=1", "LIBPROCESS_SSL_VERIFICATION_DEPTH=-1"}, "must be from 0 to 100"},
    {{"SSL_ENABLED=1", "SSL_HOSTNAME_VALIDATION_SCHEME=x"}, "must be 'legacy' or 'openssl', not"},
    {{"SSL_ENABLED=1", "SSL_ENABLE_SSL_V3=true"}, "SSL 3 is broken"},
    {{"SSL_ENABLED=1", "SSL_ENABLE_TLS_V1_2=false", "SSL_ENABLE_TLS_V1_3=0"}, "turned off"},
};

static void test_environments(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(environments); i++) {
        struct tls_settings s = {0};
        struct error err = {0};
        int r = tls_settings_read_client(&s, (char *const *)environments[i].variables, false, &err);
        if (environments[i].error == NULL) {
            assert_int_equal(r, 0);
            assert_int_equal(s.verification_depth, i == 3 ? 2 : 4);
            assert_int_equal(s.enabled, i == 3 || i == 4);
            tls_settings_free(&s);
        } else {
            assert_true(r < 0);
            if (strstr(err.text, environments[i].error) == NULL)
                fail_msg("%s", err.text);
        }
    }
}

static void test_ranks(void **state)
{
    (void)state;
    const char *const variables[] = {"SSL_ENABLED=false",
                                     "LIBPROCESS_SSL_ENABLED=true",
                                     "SSL_CIPHERS=low",
                                     "LIBPROCESS_SSL_CIPHERS=high",
                                     "SSL_CA_FILE=file:///ca",
                                     "LIBPROCESS_SSL_REQUIRE_CLIENT_CERT=true",
                                     NULL};
    struct tls_settings s = {0};
    assert_int_equal(tls_settings_read_client(&s, (char *const *)variables, false, NULL), 0);
    assert_true(s.enabled && s.require_client_cert && s.verify_server_cert);
    assert_string_equal(s.ciphers, "high");
    assert_string_equal(s.ca_file, "/ca");
    tls_settings_free(&s);
    // A flag that was given wins.
    bool given[TLS_FLAG_COUNT] = {true};
    struct tls_settings flags = {.enabled = false, .hostname_validation_scheme = NULL};
    assert_int_equal(tls_settings_read(&flags, given, (char *const *)variables, NULL), 0);
    assert_false(flags.enabled);
    tls_settings_free(&flags);
    // Who writes https:// wants certificates looked at.
    char *const none[] = {NULL};
    assert_int_equal(tls_settings_read_client(&s, none, true, NULL), 0);
    assert_true(s.enabled && s.verify_server_cert);
    tls_settings_free(&s);
}

struct told {
    char *variables[32];
    size_t count;
};

static void note_variable(void *ctx, const char *name, const char *value)
{
    struct told *told = ctx;
    told->variables[told->count++] = mem_printf("%s=%s", name, value);
}

static void test_executors_are_told(void **state)
{
    (void)state;
    const char *const variables[] = {"SSL_ENABLED=1",       "SSL_KEY_FILE=/key",
                                     "SSL_CERT_FILE=/cert", "SSL_REQUIRE_CLIENT_CERT=1",
                                     "SSL_CA_FILE=/ca",     NULL};
    struct told told = {0};
    struct tls_settings s = {0};
    tls_tell_executor(&s, "host", note_variable, &told);
    assert_int_equal(told.count, 0);
    assert_int_equal(tls_settings_read_client(&s, (char *const *)variables, false, NULL), 0);
    tls_tell_executor(&s, "host", note_variable, &told);
    tls_settings_free(&s);
    assert_int_equal(tls_settings_read_client(&s, told.variables, false, NULL), 0);
    assert_true(s.enabled && s.verify_server_cert && !s.require_client_cert);
    assert_false(s.support_downgrade);
    assert_null(s.key_file);
    assert_null(s.cert_file);
    assert_string_equal(s.ca_file, "/ca");
    assert_string_equal(s.server_name, "host");
    tls_settings_free(&s);
    for (size_t i = 0; i < told.count; i++)
        mem_free(told.variables[i]);
}

// ---- files ----

static struct tls_settings in_use;

// The settings of `cert` and more variables, "A=b" up to NULL.
static int start(const struct certificate *cert, const char *more, const char *even_more,
                 struct error *err)
{
    char cert_file[128], key_file[128];
    snprintf(cert_file, sizeof(cert_file), "SSL_CERT_FILE=%s", cert->cert);
    snprintf(key_file, sizeof(key_file), "SSL_KEY_FILE=%s", cert->key);
    const char *const variables[] = {"SSL_ENABLED=1", cert_file, key_file, more, even_more, NULL};
    int r = tls_settings_read_client(&in_use, (char *const *)variables, false, err);
    if (r < 0)
        return r;
    r = tls_start(&in_use, true, err);
    if (r < 0)
        tls_settings_free(&in_use);
    return r;
}

static void begin(const struct certificate *cert, const char *more, const char *even_more)
{
    struct error err;
    if (start(cert, more, even_more, &err) < 0)
        fail_msg("%s", err.text);
}

static void stop(void)
{
    tls_stop();
    tls_settings_free(&in_use);
}

static void test_bad_files(void **state)
{
    (void)state;
    struct certificate mixed = good, missing = good, no_cert = good, no_key = good;
    memcpy(mixed.key, expired.key, sizeof(mixed.key));
    strcpy(missing.cert, "/no/such/file");
    memcpy(no_cert.cert, good.key, sizeof(good.key));
    memcpy(no_key.key, good.cert, sizeof(good.cert));
    const struct {
        const struct certificate *cert;
        const char *more;
        const char *error;
    } cases[] = {
        {&mixed, NULL, "is not that of the certificate in"},
        {&missing, NULL, "Cannot read '/no/such/file' (ssl_cert_file): No such file or directory"},
        {&no_cert, NULL, "There is no certificate in"},
        {&no_key, NULL, "There is no private key in"},
        {&good, "SSL_CA_FILE=/no/ca", "Cannot read '/no/ca' (ssl_ca_file)"},
        {&good, "SSL_CIPHERS=none-such", "None of the ciphers 'none-such'"},
        {&good, "SSL_ECDH_CURVES=round", "Cannot use the curves 'round'"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct error err;
        assert_true(start(cases[i].cert, cases[i].more, NULL, &err) < 0);
        if (strstr(err.text, cases[i].error) == NULL)
            fail_msg("%s", err.text);
    }
}

// ---- calls ----

struct record {
    struct buf text;
    bool has_ended;
};

static void on_head(void *ctx, struct http_call *call, int status)
{
    (void)call;
    struct record *record = ctx;
    buf_printf(&record->text, "%d ", status);
}

static void on_data(void *ctx, struct http_call *call, const void *data, size_t size)
{
    (void)call;
    struct record *record = ctx;
    buf_append(&record->text, data, size);
}

static void on_end(void *ctx, struct http_call *call, const struct error *err)
{
    (void)call;
    struct record *record = ctx;
    if (err != NULL)
        buf_puts(&record->text, err->text);
    record->has_ended = true;
}

static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};

// What the client gets for a body of so many bytes, which /echo sends back; or the error.
static void ask(struct harness *h, const char *host, uint16_t port, size_t size, struct buf *out)
{
    struct record record = {0};
    char *body = mem_alloc(size + 1);
    memset(body, 'x', size);
    struct http_client *client = http_client_new(h->env, host, port);
    struct http_call_options options = {
        .method = "POST", .target = "/echo", .body = body, .body_size = size};
    http_client_send(client, &options, &callbacks, &record);
    mem_free(body);
    HARNESS_UNTIL(h, record.has_ended);
    http_client_free(client);
    *out = record.text;
}

static void expect(struct harness *h, const char *host, uint16_t port, const char *text)
{
    struct buf out AUTO_BUF = BUF_INIT;
    ask(h, host, port, 2, &out);
    if (strstr(out.data, text) == NULL)
        fail_msg("'%s' is not in '%s'", text, out.data);
}

static void test_calls(void **state)
{
    (void)state;
    struct harness h;
    begin(&good, NULL, NULL);
    harness_init(&h, NULL);
    static const size_t sizes[] = {0, 1, 16384, 16385, 65536, 1000000, 20000000};
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        struct buf out AUTO_BUF = BUF_INIT;
        ask(&h, "127.0.0.1", h.port, sizes[i], &out);
        assert_int_equal(out.size, sizes[i] + 4);
        assert_memory_equal(out.data, "200 ", 4);
        assert_int_equal(sizes[i] > 0 ? strspn(out.data + 4, "x") : 0, sizes[i]);
    }
    harness_free(&h);
    stop();
}

static void test_plain_and_not(void **state)
{
    (void)state;
    static const char request[] = "GET /none HTTP/1.1\r\nHost: a\r\n\r\n";
    struct harness h;
    // Nobody is served plainly, but all are told why.
    begin(&good, NULL, NULL);
    harness_init(&h, NULL);
    struct buf out AUTO_BUF = BUF_INIT;
    harness_ask(&h, request, &out);
    assert_non_null(strstr(out.data, "HTTP/1.1 426 Upgrade Required"));
    assert_non_null(strstr(out.data, "This port speaks TLS only"));
    assert_int_equal(h.handled, 0);
    buf_clear(&out);
    harness_ask(&h, "\x16\x03not TLS at all, though it begins so", &out);
    assert_int_equal(h.handled, 0);
    harness_free(&h);
    stop();
    // Both are served: the first bytes tell.
    begin(&good, "SSL_SUPPORT_DOWNGRADE=1", NULL);
    harness_init(&h, NULL);
    buf_clear(&out);
    harness_ask(&h, request, &out);
    assert_non_null(strstr(out.data, "HTTP/1.1 202 Accepted"));
    int fd = harness_dial(&h); // one at a time
    for (const char *at = request; *at != '\0'; at++)
        harness_send(&h, fd, at, 1);
    buf_clear(&out);
    harness_receive(&h, fd, &out, "202 Accepted");
    close(fd);
    expect(&h, "127.0.0.1", h.port, "200 xx");
    assert_int_equal(h.handled, 3);
    harness_free(&h);
    stop();
}

// A server that knows no TLS, for a client that does.
static void answer_plainly(struct harness *h, int listener, bool is_repeated)
{
    static const char refusal[] = "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n";
    static const char answer[] = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nplain";
    for (int i = 0; i <= is_repeated; i++) {
        char bytes[4096];
        int fd = harness_accept(h, listener);
        while (recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT) <= 0)
            harness_turn(h);
        const char *text = bytes[0] == 0x16 ? refusal : answer;
        harness_puts(h, fd, text);
        close(fd);
    }
}

static void test_client_goes_on_plainly(void **state)
{
    (void)state;
    for (int may = 0; may <= 1; may++) {
        struct harness h;
        struct record record = {0};
        uint16_t port;
        begin(&good, may ? "SSL_SUPPORT_DOWNGRADE=1" : NULL, NULL);
        harness_init(&h, NULL);
        int listener = harness_listen(&port);
        struct http_client *client = http_client_new(h.env, "127.0.0.1", port);
        struct http_call_options options = {.method = "GET", .target = "/"};
        http_client_send(client, &options, &callbacks, &record);
        answer_plainly(&h, listener, may);
        HARNESS_UNTIL(&h, record.has_ended);
        assert_non_null(strstr(record.text.data, may ? "200 plain" : "speaks no TLS"));
        http_client_free(client);
        buf_free(&record.text);
        close(listener);
        harness_free(&h);
        stop();
    }
}

// A peer that begins a handshake and falls silent is let go.
static void test_slow_handshake(void **state)
{
    (void)state;
    struct harness h;
    struct http_options options = {.head_timeout_ns = 20 * NS_PER_MS};
    begin(&good, "SSL_SUPPORT_DOWNGRADE=1", NULL);
    harness_init(&h, &options);
    static const char *const beginnings[] = {"\x16", "\x16\x03\x01\x02\x05\x01\x01\x01"};
    for (size_t i = 0; i < ARRAY_COUNT(beginnings); i++) {
        struct buf out AUTO_BUF = BUF_INIT;
        int fd = harness_dial(&h);
        harness_puts(&h, fd, beginnings[i]);
        harness_receive(&h, fd, &out, NULL);
        close(fd);
    }
    harness_free(&h);
    stop();
}

// ---- who is there ----

static void test_certificates(void **state)
{
    (void)state;
    char ca[128], both[128];
    snprintf(ca, sizeof(ca), "SSL_CA_FILE=%s", authority.cert);
    snprintf(both, sizeof(both), "SSL_CA_FILE=%s", stranger.cert);
    const struct {
        const struct certificate *cert;
        const char *ca;
        const char *more;
        const char *host;
        const char *answer;
    } cases[] = {
        {&expired, ca, NULL, "localhost", "200 xx"}, // nobody looks
        {&good, ca, "SSL_VERIFY_SERVER_CERT=1", "localhost", "200 xx"},
        {&good, ca, "SSL_REQUIRE_CLIENT_CERT=1", "localhost", "200 xx"},
        {&good, both, "SSL_VERIFY_SERVER_CERT=1", "localhost", "unable to get local issuer"},
        {&expired, ca, "SSL_VERIFY_SERVER_CERT=1", "localhost", "certificate has expired"},
        {&other_name, ca, "SSL_VERIFY_SERVER_CERT=1", "localhost", "is not for localhost"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct harness h;
        begin(cases[i].cert, cases[i].ca, cases[i].more);
        harness_init(&h, NULL);
        expect(&h, cases[i].host, h.port, cases[i].answer);
        harness_free(&h);
        stop();
    }
}

static void test_addresses_as_names(void **state)
{
    (void)state;
    char ca[128];
    snprintf(ca, sizeof(ca), "SSL_CA_FILE=%s", authority.cert);
    for (int count = 0; count <= 1; count++) {
        struct harness h;
        begin(&good, ca, "SSL_VERIFY_SERVER_CERT=1");
        in_use.verify_ipadd = count;
        mem_free(in_use.hostname_validation_scheme);
        in_use.hostname_validation_scheme = mem_strdup("openssl");
        harness_init(&h, NULL);
        expect(&h, "127.0.0.1", h.port, count ? "200 xx" : "is not for 127.0.0.1");
        harness_free(&h);
        stop();
    }
}

static void test_no_certificate_shown(void **state)
{
    (void)state;
    char ca[128];
    struct harness h;
    struct buf out AUTO_BUF = BUF_INIT;
    snprintf(ca, sizeof(ca), "SSL_CA_FILE=%s", authority.cert);
    begin(&good, ca, "SSL_REQUIRE_CLIENT_CERT=1");
    harness_init(&h, NULL);
    int fd = tls_dial(h.port);
    harness_puts(&h, fd, "GET /none HTTP/1.1\r\nHost: a\r\n\r\n");
    harness_receive(&h, fd, &out, NULL);
    close(fd);
    assert_int_equal(out.size, 0);
    assert_int_equal(h.handled, 0);
    harness_free(&h);
    stop();
}

// ---- the link ----

static void accept_link(void *ctx, struct http_request *r)
{
    struct harness *h = ctx;
    static const struct link_callbacks nothing;
    h->handler_ctx = link_accept(h->env, r, &nothing, h);
}

struct heard {
    unsigned opened;
    struct buf text;
};

static void on_open(void *ctx, struct link *link)
{
    struct heard *heard = ctx;
    heard->opened++;
    assert_string_equal(link_local_ip(link), "127.0.0.1");
}

static void on_frame(void *ctx, struct link *link, uint32_t channel, const void *data, size_t size)
{
    (void)link;
    struct heard *heard = ctx;
    buf_printf(&heard->text, "%u:%.*s;", channel, (int)size, (const char *)data);
}

static void test_link(void **state)
{
    (void)state;
    struct harness h;
    struct heard heard = {0};
    static const struct link_callbacks link_callbacks = {.on_open = on_open, .on_frame = on_frame};
    begin(&good, NULL, NULL);
    harness_init(&h, NULL);
    h.handler = accept_link;
    h.handler_ctx = &h;
    struct link *link = link_connect(h.env, "127.0.0.1", h.port, &link_callbacks, &heard);
    HARNESS_UNTIL(&h, heard.opened == 1);
    struct link *other = h.handler_ctx;
    link_send(other, 7, "one", 3);
    link_send(other, 8, "two", 3);
    HARNESS_UNTIL(&h, heard.text.size == 12);
    assert_string_equal(heard.text.data, "7:one;8:two;");
    link_free(other);
    link_free(link);
    buf_free(&heard.text);
    harness_free(&h);
    stop();
}

// ---- new files ----

static void copy_file(const char *from, const char *to)
{
    AUTO_FREE char *command = mem_printf("cp %s %s", from, to);
    assert_int_equal(system(command), 0);
}

static void note_result(void *ctx, enum log_level level, const char *file, int line,
                        const char *text, size_t size)
{
    (void)level, (void)file, (void)line;
    if (memmem(text, size, "files of TLS", strlen("files of TLS")) != NULL)
        buf_append(ctx, text, size);
}

// Reloads the files, and waits for the result in the log, because a thread reads them.
static void reload(struct harness *h, const char *expected)
{
    struct buf result AUTO_BUF = BUF_INIT;
    enum log_level level = log_get_level();
    log_set_level(LOG_LEVEL_INFO);
    log_set_sink(note_result, &result);
    tls_reload(h->env);
    HARNESS_UNTIL(h, result.size > 0);
    log_set_sink(NULL, NULL);
    log_set_level(level);
    if (strstr(result.data, expected) == NULL)
        fail_msg("'%s' is not in '%s'", expected, result.data);
}

static void test_reload(void **state)
{
    (void)state;
    char ca[128];
    struct harness h;
    struct certificate place;
    certificate_make(&place, "localhost", "DNS:localhost", 1, &authority);
    snprintf(ca, sizeof(ca), "SSL_CA_FILE=%s", authority.cert);
    begin(&place, ca, "SSL_VERIFY_SERVER_CERT=1");
    harness_init(&h, NULL);
    expect(&h, "localhost", h.port, "200 xx");
    copy_file(expired.cert, place.cert); // without its key: the old one stays
    reload(&h, "stay as they were");
    expect(&h, "localhost", h.port, "200 xx");
    copy_file(expired.key, place.key);
    reload(&h, "The new certificate has expired");
    expect(&h, "localhost", h.port, "200 xx"); // it has expired: likewise
    copy_file(other_name.cert, place.cert);
    copy_file(other_name.key, place.key);
    reload(&h, "new connections use them");
    expect(&h, "localhost", h.port, "is not for localhost");
    harness_free(&h);
    stop();
}

static int make_certificates(void **state)
{
    (void)state;
    certificate_make(&authority, "authority", NULL, 10, NULL);
    certificate_make(&stranger, "stranger", NULL, 10, NULL);
    certificate_make(&good, "localhost", "DNS:localhost,IP:127.0.0.1", 1, &authority);
    certificate_make(&expired, "localhost", "DNS:localhost,IP:127.0.0.1", -1, &authority);
    certificate_make(&other_name, "other.example", "DNS:other.example", 1, &authority);
    return 0;
}

static int remove_certificates(void **state)
{
    (void)state;
    certificates_remove();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_environments),
        cmocka_unit_test(test_ranks),
        cmocka_unit_test(test_executors_are_told),
        cmocka_unit_test(test_bad_files),
        cmocka_unit_test(test_calls),
        cmocka_unit_test(test_plain_and_not),
        cmocka_unit_test(test_client_goes_on_plainly),
        cmocka_unit_test(test_slow_handshake),
        cmocka_unit_test(test_certificates),
        cmocka_unit_test(test_addresses_as_names),
        cmocka_unit_test(test_no_certificate_shown),
        cmocka_unit_test(test_link),
        cmocka_unit_test(test_reload),
    };
    return cmocka_run_group_tests(tests, make_certificates, remove_certificates);
}
