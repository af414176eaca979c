// SPDX-License-Identifier: Apache-2.0
//
// Tokens by which executors show their agent who they are: JSON Web Tokens (RFC 7519), signed by
// HMAC with SHA-256, with Mesos' claims.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"

enum { TOKEN_MAC_SIZE = 32 };

struct token_key {
    const void *data;
    size_t size;
    // The HMAC of some bytes.
    void (*sign)(const struct token_key *key, const void *data, size_t size,
                 unsigned char ret_mac[TOKEN_MAC_SIZE]);
};

struct token_claims {
    const char *framework_id, *executor_id, *container_id;
};

// The caller frees it.
char *token_make(const struct token_key *key, const struct token_claims *claims);
// The claims are in the arena. `now_s`: the wall clock. -EACCES: it is none of that key's, or it
// has expired.
int token_read(struct arena *arena, const struct token_key *key, const char *text, int64_t now_s,
               struct token_claims *ret_claims, struct error *err);
