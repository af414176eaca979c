// SPDX-License-Identifier: Apache-2.0
//
// Principals and their secrets, in credential files and in HTTP requests. A secret in a file may be
// a crypt(3) hash. Comparing against a hash is slow, so it is left to the caller.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"

struct credential {
    const char *principal;
    const char *secret;
    bool is_hashed;
};

// Parses --credentials into the arena: JSON ({"credentials":[{"principal":..,"secret":..}]}), or
// one "principal secret" per line. Error texts never show a secret.
int credentials_parse(struct arena *arena, const char *text, struct credential **ret_list,
                      size_t *ret_count, struct error *err);
// Parses an agent's --credential: exactly one, with a secret that is not hashed.
int credential_parse(struct arena *arena, const char *text, struct credential *ret_credential,
                     struct error *err);

// Whether a hashed secret has the mark of a disabled login, as in /etc/shadow.
static inline bool credential_is_disabled(const char *hash)
{
    return hash[0] == '!' || hash[0] == '*';
}

// Parses the value of an "Authorization: Basic ..." header into the arena. Returns false for
// anything else.
bool credential_from_header(struct arena *arena, const char *value,
                            struct credential *ret_credential);
// Builds that header's value. The caller frees it.
char *credential_make_header(const char *principal, const char *secret);

// A browser sends this user name after signing out. It does not count as a failed login.
#define LOGIN_SIGNED_OUT "signed-out"

// Compares in constant time, so that timing does not reveal the secret.
bool credential_is_secret(const char *secret, const char *given);
