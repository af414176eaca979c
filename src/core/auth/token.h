// SPDX-License-Identifier: Apache-2.0
//
// Tokens that authenticate executors to their agent: JSON Web Tokens (RFC 7519) with Mesos' claims,
// signed with HMAC-SHA256.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"
#include "base/map.h"

enum { TOKEN_MAC_SIZE = 32 };

struct token_key {
    const void *data;
    size_t size;
    // Computes the HMAC of `data`.
    void (*sign)(const struct token_key *key, const void *data, size_t size,
                 unsigned char ret_mac[TOKEN_MAC_SIZE]);
    // Its keys are tokens that count without this key's signature. May be NULL.
    const struct map *kept;
};

struct token_claims {
    const char *framework_id, *executor_id, *container_id;
};

// The caller frees it.
char *token_make(const struct token_key *key, const struct token_claims *claims);
// Verifies a token and puts its claims into the arena. `now_s` is the wall clock. Returns -EACCES
// if the signature is wrong or the token has expired.
int token_read(struct arena *arena, const struct token_key *key, const char *text, int64_t now_s,
               struct token_claims *ret_claims, struct error *err);
