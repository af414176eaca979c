// SPDX-License-Identifier: Apache-2.0
//
// Who may log in: principals and their secrets, as files hold them and as requests bring them. A
// secret in a file may stand hashed, in a form of crypt(3); to compare with that is the caller's
// matter, since it takes long.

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

// The content of --credentials, in the arena: JSON ({"credentials":[{"principal":..,"secret":..}]})
// or a "principal secret" a line. Texts of errors never show a secret.
int credentials_parse(struct arena *arena, const char *text, struct credential **ret_list,
                      size_t *ret_count, struct error *err);
// The content of an agent's --credential: the same for one, whose secret is not hashed.
int credential_parse(struct arena *arena, const char *text, struct credential *ret_credential,
                     struct error *err);

// From the header "Authorization: Basic ...", in the arena. False: it is none such.
bool credential_from_header(struct arena *arena, const char *value,
                            struct credential *ret_credential);
// That header's value; the caller frees it.
char *credential_make_header(const char *principal, const char *secret);

// A browser says to be that once its user has signed out: nobody, and no wrong guess.
#define LOGIN_SIGNED_OUT "signed-out"

// Takes as long whatever of the secret is right.
bool credential_is_secret(const char *secret, const char *given);
