// SPDX-License-Identifier: Apache-2.0
//
// What the first machine of a secure cluster gets.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "auth/roster.h"
#include "base/mem.h"
#include "cli/cluster/join/founding.h"

enum { NOW = 1800000000, DAY = 24 * 3600 };

static void test_founding(void **state)
{
    (void)state;
    AUTO_FREE char *master_key = NULL, *agent_key = NULL;
    char fingerprint[PKI_FINGERPRINT_SIZE];
    struct error err;
    assert_int_equal(pki_make_key(&master_key, &err), 0);
    assert_int_equal(pki_make_key(&agent_key, &err), 0);
    assert_int_equal(pki_fingerprint(master_key, fingerprint, &err), 0);
    const struct founding_options options = {
        "m1", (const char *[]){"m1"}, 1, 5050, 8080, master_key, agent_key, .now = NOW};
    struct founding founding;
    struct roster *roster;
    assert_int_equal(founding_make(&options, &founding, &err), 0);
    assert_int_equal(roster_parse(founding.roster, strlen(founding.roster), &roster, &err), 0);
    assert_string_equal(roster_find_master(roster, fingerprint)->service, "m1:8080");
    const char *signer = roster_message(roster)->authorities[0];
    assert_int_equal(pki_verify(founding.agent_certificate, signer, NOW + 29 * DAY, &err), 0);
    assert_non_null(strstr(founding.json, "PRIVATE KEY"));
    assert_null(strstr(founding.roster, "PRIVATE KEY"));
    roster_free(roster);
    founding_free(&founding);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_founding)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
