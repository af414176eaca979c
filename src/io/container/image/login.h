// SPDX-License-Identifier: Apache-2.0
//
// Finds a registry's login in Docker's config.json, or asks the credential helper that it names.

#pragma once

#include "container/image/reference.h"

// No member is empty or has a line break. NULL: not given.
struct login {
    const char *basic;          // "user:password" in base64
    const char *identity_token; // the token server exchanges it for a token
    const char *registry_token; // a token for the registry itself
    const char *helper;         // the program docker-credential-HELPER knows the login
    const char *server;         // the helper's name for the registry; set if `helper` is
};

// Whether it has anything to log in with. A helper does not count.
bool login_is_given(const struct login *login);

// Reads the login for the image from a configuration, with or without "auths" around the entries.
// The strings are in `arena`. Runs no helper.
int login_find(const char *config, const struct image_reference *image, struct arena *arena,
               struct login *ret_login, struct error *err);

// Reads what a credential helper prints: {"Username":"...","Secret":"..."}.
int login_read_answer(const char *text, struct arena *arena, struct login *ret_login,
                      struct error *err);
// Runs the login's helper, which is looked for in PATH, and replaces the login by its answer. It
// blocks. On failure the login keeps what the configuration has.
int login_ask_helper(struct login *login, struct arena *arena, struct error *err);
