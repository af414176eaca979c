// SPDX-License-Identifier: Apache-2.0
//
// Any text as credentials, as ACLs, as a roster and as the header of a login.

#include <stdint.h>
#include <string.h>

#include "auth/acls.h"
#include "auth/credentials.h"
#include "auth/roster.h"
#include "auth/token.h"
#include "base/check.h"
#include "base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_credentials(const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct credential *list, one;
    size_t count;
    if (credentials_parse(arena, text, &list, &count, NULL) == 0) {
        CHECK(count > 0);
        for (size_t i = 0; i < count; i++) {
            AUTO_FREE char *header = credential_make_header(list[i].principal, list[i].secret);
            CHECK(credential_from_header(arena, header, &one));
            CHECK(strcmp(one.principal, list[i].principal) == 0);
            CHECK(credential_is_secret(list[i].secret, one.secret));
        }
    }
    credential_parse(arena, text, &one, NULL);
    credential_from_header(arena, text, &one);
}

// Of two rules the first counts, and nobody in particular is allowed less than anybody.
static void check_acls(const char *text, size_t size)
{
    struct acls *acls;
    if (acls_parse(text, size, &acls, NULL) < 0 && acls_parse_shown(text, &acls, NULL) < 0)
        return;
    for (int i = 0; i < ACTION_COUNT; i++) {
        struct acls_reason reason;
        acls_allow(acls, "p", (enum action)i, "eng/a", &reason);
        CHECK(reason.kind != NULL || reason.rule == 0);
        if (acls_allow(acls, NULL, (enum action)i, NULL, &reason) && reason.rule == 1)
            CHECK(acls_allow(acls, "p", (enum action)i, "eng/a", NULL));
    }
    acls_free(acls);
}

// Every token that ends by zeros is signed.
static void sign(const struct token_key *key, const void *data, size_t size,
                 unsigned char ret_mac[TOKEN_MAC_SIZE])
{
    (void)key, (void)data, (void)size;
    memset(ret_mac, 0, TOKEN_MAC_SIZE);
}

static void check_token(const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct token_key key = {.data = "", .sign = sign};
    struct token_claims claims, again;
    if (token_read(arena, &key, text, 0, &claims, NULL) < 0)
        return;
    AUTO_FREE char *token = token_make(&key, &claims);
    CHECK(token_read(arena, &key, token, 0, &again, NULL) == 0);
    CHECK(strcmp(claims.container_id, again.container_id) == 0);
}

// A name that the roster lists is never taken for one from a file of credentials.
static void check_roster(const char *text)
{
    struct roster *roster;
    if (roster_parse(text, strlen(text), &roster, NULL) < 0)
        return;
    const Meseta__Roster__Roster *message = roster_message(roster);
    for (size_t i = 0; i < message->n_accounts; i++)
        CHECK(roster_find_standing(roster, message->accounts[i]->name).rank != RANK_UNLISTED);
    roster_free(roster);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    check_credentials(text);
    check_acls(text, strlen(text));
    check_roster(text);
    check_token(text);
    return 0;
}
