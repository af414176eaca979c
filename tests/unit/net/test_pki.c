// SPDX-License-Identifier: Apache-2.0
//
// Keys, requests, certificates and tokens of a secure cluster.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "net/pki.h"

enum { NOW = 1800000000, DAY = 24 * 3600 };

static struct pki_authority authority, other;
static char *key, *request;
static char fingerprint[PKI_FINGERPRINT_SIZE];
static struct error err;

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(pki_make_authority(NOW, &authority, &err), 0);
    assert_int_equal(pki_make_authority(NOW, &other, &err), 0);
    assert_int_equal(pki_make_key(&key, &err), 0);
    assert_int_equal(pki_fingerprint(key, fingerprint, &err), 0);
    return pki_make_request(key, (const char *[]){"claimed", "10.0.0.1", "::1"}, 3, &request, &err);
}

static int tear_down(void **state)
{
    (void)state;
    pki_authority_free(&authority);
    pki_authority_free(&other);
    mem_free(key);
    mem_free(request);
    return 0;
}

static char *issue(struct pki_order order)
{
    char *certificate = NULL;
    order.request = request;
    order.now = NOW;
    assert_int_equal(pki_issue(authority.certificate, authority.key, &order, &certificate, &err),
                     0);
    return certificate;
}

static void test_a_request_proves_its_key(void **state)
{
    (void)state;
    char found[PKI_FINGERPRINT_SIZE];
    struct pki_hosts hosts;
    assert_int_equal(pki_verify_request(request, found, &hosts, &err), 0);
    assert_string_equal(found, fingerprint);
    assert_int_equal(hosts.count, 3);
    assert_string_equal(hosts.names[2], "::1");
    AUTO_FREE char *changed = mem_strdup(request);
    char *in_signature = strstr(changed, "\n-----END") - 10;
    in_signature -= *in_signature == '\n';
    *in_signature = *in_signature == 'A' ? 'B' : 'A';
    assert_int_equal(pki_verify_request(changed, found, NULL, &err), -EINVAL);
    assert_string_equal(err.text, "its key has not signed it");
    assert_int_equal(pki_verify_request(key, found, NULL, &err), -EINVAL);
}

static void test_a_certificate_takes_only_the_key_of_a_request(void **state)
{
    (void)state;
    AUTO_FREE char *certificate = issue((struct pki_order){.kind = MEMBER_KIND_AGENT,
                                                           .name = "a1",
                                                           .hosts = (const char *[]){"checked"},
                                                           .host_count = 1,
                                                           .lifetime_s = 60});
    struct pki_facts facts;
    struct pki_hosts hosts;
    assert_int_equal(pki_read_certificate(certificate, &facts, &err), 0);
    assert_int_equal(facts.kind, MEMBER_KIND_AGENT);
    assert_string_equal(facts.name, "a1");
    assert_string_equal(facts.key, fingerprint);
    assert_int_equal(facts.issued, NOW);
    assert_int_equal(facts.expires, NOW + 60);
    assert_int_equal(pki_read_hosts(certificate, &hosts, &err), 0);
    assert_int_equal(hosts.count, 1);
    assert_string_equal(hosts.names[0], "checked");
    assert_int_equal(pki_verify(certificate, authority.certificate, NOW - 200, &err), 0);
    assert_int_equal(pki_verify(certificate, authority.certificate, NOW + 61, &err), -EINVAL);
    assert_int_equal(pki_verify(certificate, other.certificate, NOW, &err), -EINVAL);
}

static void test_a_pass_names_its_voucher(void **state)
{
    (void)state;
    AUTO_FREE char *pass = issue((struct pki_order){.kind = MEMBER_KIND_PERSON,
                                                    .name = "ann:member",
                                                    .voucher = other.fingerprint,
                                                    .lifetime_s = 9000LL * DAY});
    struct pki_facts facts;
    assert_int_equal(pki_read_certificate(pass, &facts, &err), 0);
    assert_string_equal(facts.name, "ann:member");
    assert_string_equal(facts.voucher, other.fingerprint);
    assert_int_equal(facts.expires, authority.expires);
    assert_int_equal(pki_read_certificate(authority.certificate, &facts, &err), -EINVAL);
}

static void check_refused(const char *certificate, const char *its_key, int64_t now,
                          const char *why)
{
    struct pki_authority own;
    assert_int_equal(pki_check_authority(certificate, its_key, now, &own, &err), -EINVAL);
    assert_non_null(strstr(err.text, why));
}

static void test_the_authority_of_a_site(void **state)
{
    (void)state;
    struct pki_authority own;
    AUTO_FREE char *leaf =
        issue((struct pki_order){.kind = MEMBER_KIND_MASTER, .name = "m", .lifetime_s = 9LL * DAY});
    AUTO_FREE char *chain = mem_printf("%s%s", authority.certificate, other.certificate);
    assert_int_equal(pki_check_authority(chain, authority.key, NOW, &own, &err), 0);
    assert_string_equal(own.certificate, authority.certificate);
    assert_string_equal(own.fingerprint, authority.fingerprint);
    pki_authority_free(&own);
    check_refused(authority.certificate, other.key, NOW, "does not belong");
    check_refused(leaf, key, NOW, "is no CA certificate");
    check_refused(authority.certificate, authority.key, authority.expires, "has expired");
    check_refused(authority.certificate, authority.key, -DAY, "not yet valid"); // it begins in 1970
    check_refused(key, key, NOW, "not in PEM format");
}

static void test_a_changed_token_is_refused(void **state)
{
    (void)state;
    struct join_token token = {MEMBER_KIND_PERSON, NOW, .masters = "m1:5050,m2:5050"}, read;
    AUTO_BUF struct buf text = BUF_INIT;
    memcpy(token.authority, authority.fingerprint, sizeof(token.authority));
    pki_make_secret(token.secret);
    join_token_put(&token, &text);
    assert_null(strpbrk(text.data, "+/= \n"));
    assert_int_equal(join_token_parse(text.data, &read, &err), 0);
    assert_true(read.kind == token.kind && read.expires == NOW);
    assert_string_equal(read.authority, token.authority);
    assert_string_equal(read.secret, token.secret);
    assert_string_equal(read.masters, token.masters);
    for (size_t i = 0; i + 1 < text.size; i++) {
        AUTO_FREE char *cut = mem_strndup(text.data, i), *changed = mem_strdup(text.data);
        changed[i] = changed[i] == 'x' ? 'y' : 'x';
        assert_int_equal(join_token_parse(cut, &read, &err), -EINVAL);
        assert_int_equal(join_token_parse(changed, &read, &err), -EINVAL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_proves_its_key),
        cmocka_unit_test(test_a_certificate_takes_only_the_key_of_a_request),
        cmocka_unit_test(test_a_pass_names_its_voucher),
        cmocka_unit_test(test_the_authority_of_a_site),
        cmocka_unit_test(test_a_changed_token_is_refused),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
