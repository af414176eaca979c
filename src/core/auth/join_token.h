// SPDX-License-Identifier: Apache-2.0
//
// The token with which a machine or laptop joins a secure cluster: one word that says what it
// admits, where the masters are, and how to recognize them.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

#define JOIN_TOKEN_PREFIX "meseta1-"

// These numbers are stored in tokens.
enum member_kind : uint8_t {
    MEMBER_KIND_MASTER = 0,
    MEMBER_KIND_AGENT = 1,
    MEMBER_KIND_PERSON = 2
};
enum { MEMBER_KIND_COUNT = 3 };

// The kinds' names, as in a certificate's OU. Each is also a subdirectory of a membership.
#define TLS_KIND_MASTER "master"
#define TLS_KIND_AGENT "agent"
#define TLS_KIND_PERSON "person"

const char *member_kind_name(enum member_kind kind);
bool member_kind_parse(const char *name, enum member_kind *ret_kind);

enum { JOIN_SECRET_SIZE = 33, JOIN_MASTERS_SIZE = 2560 };

struct join_token {
    enum member_kind kind;
    int64_t expires;                 // seconds since 1970
    char authority[65];              // the fingerprint of the signing authority's key
    char secret[JOIN_SECRET_SIZE];   // 32 lower-case hexadecimal digits
    char masters[JOIN_MASTERS_SIZE]; // "HOST:PORT,HOST:PORT"
};

void join_token_put(const struct join_token *token, struct buf *out);
// Returns -EINVAL. The error never quotes the text, which may hold a secret.
int join_token_parse(const char *text, struct join_token *ret_token, struct error *err);
