// SPDX-License-Identifier: Apache-2.0
//
// All that a project's service account needs to reach its cluster, as one word: a JSON object in
// base64, with the members of the struct.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"

struct login_token {
    const char *name, *secret, *project;
    const char *masters;     // "HOST:PORT,HOST:PORT"
    const char *authorities; // the CAs, as PEM
};

void login_token_put(const struct login_token *token, struct buf *out);
// Returns false for a damaged token. White space around it is ignored.
bool login_token_parse(struct arena *arena, const char *text, struct login_token *ret_token);
