// SPDX-License-Identifier: Apache-2.0
//
// Tokens of executors, made by another implementation.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <openssl/hmac.h>
#include <string.h>

#include "auth/token.h"
#include "base/mem.h"

static void sign(const struct token_key *key, const void *data, size_t size,
                 unsigned char ret_mac[TOKEN_MAC_SIZE])
{
    HMAC(EVP_sha256(), key->data, (int)key->size, data, size, ret_mac, NULL);
}

static const struct token_key key = {.data = "secret", .size = 6, .sign = sign};

#define GOOD                                                                                       \
    "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJjaWQiOiJjPz4iLCJlaWQiOiJlIiwiZmlkIjoiZiJ9."           \
    "oxubfvC5utGsVQ-Gul9uh32lUtQnMKAFosQfmMJvflc"

static void test_making(void **state)
{
    (void)state;
    struct token_claims claims = {"f", "e", "c?>"};
    AUTO_FREE char *token = token_make(&key, &claims);
    assert_string_equal(token, GOOD);
}

static void test_reading(void **state)
{
    (void)state;
    static const char *const good[] = {
        GOOD,
        // With a time, and something else in it.
        "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJ4Ijp7ImNpZCI6InoifSwiY2lkIjoiYz8-"
        "IiwiZWlkIjoiZSIsImZpZCI6ImYiLCJleHAiOjIwMDB9.QD5ksG9bjnE4y8vEkYxHwEWOWoyRC7n0dR2TCk5aXzM",
    };
    for (size_t i = 0; i < ARRAY_COUNT(good); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct token_claims claims;
        struct error err;
        if (token_read(arena, &key, good[i], 1000, &claims, &err) < 0)
            fail_msg("%s", err.text);
        assert_string_equal(claims.framework_id, "f");
        assert_string_equal(claims.executor_id, "e");
        assert_string_equal(claims.container_id, "c?>");
    }
}

static void test_refusing(void **state)
{
    (void)state;
    static const struct {
        const char *token, *error;
    } rows[] = {
        {"eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9."
         "eyJjaWQiOiJjIiwiZWlkIjoiZSIsImZpZCI6ImYiLCJleHAiOjEwMDB9.zKgLeX07b_6qm8fFJbnmswzYl14clhl-"
         "dvjVswLtD18",
         "the token has expired"},
        {"eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9."
         "eyJjaWQiOiJjIiwiZWlkIjoiZSIsImZpZCI6ImYiLCJleHAiOiJuZXZlciJ9.gBH7W9RtluntQ9Dg1oQvUtdE-"
         "76vKJyHGSh1vVXplqQ",
         "the token's 'exp' is not a number"},
        {"eyJhbGciOiJub25lIn0.eyJjaWQiOiJjIiwiZWlkIjoiZSIsImZpZCI6ImYifQ."
         "BShp3A5eGf6kQJRURKKpndLKR8WHQe3ewtp_gRtgtzo",
         "the token is signed in another way than HS256"},
        {"eyJhbGciOiJIUzI1NiIsImNyaXQiOlsieCJdfQ.eyJjaWQiOiJjIiwiZWlkIjoiZSIsImZpZCI6ImYifQ."
         "WYnPjHG3JcDBCOJyfP4MkXb7gC5xFkTMpG7OQOOn4XI",
         "the token is signed in another way than HS256"},
        {"eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJjaWQiOiJjIiwiZWlkIjoiZSJ9."
         "TlrivQDRKlevAxShIPZ60wnC-r9Atd83JOUsDtKGDHE",
         "the token names no executor"},
        {"eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJjaWQiOiJjIiwiZWlkIjoiZSIsImZpZCI6ImYifQ."
         "RF5X3LGwVZSp25p0ZwoCA2X2UIWIXGbw3HfDqY4Dgfs",
         "the token is not signed by this agent's key"},
        {"eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.Y2lk.YQSHa0cp-YyvlOAKtbisckGoXZkbu1NCR4psf0kpBuQ",
         "the token is not a JSON Web Token"},
        {"", "the token is not signed by this agent's key"},
        {"..", "the token is not signed by this agent's key"},
        {GOOD "A", "the token is not signed by this agent's key"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct token_claims claims;
        struct error err;
        assert_int_equal(token_read(arena, &key, rows[i].token, 1000, &claims, &err), -EACCES);
        assert_string_equal(err.text, rows[i].error);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_making),
                                       cmocka_unit_test(test_reading),
                                       cmocka_unit_test(test_refusing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
