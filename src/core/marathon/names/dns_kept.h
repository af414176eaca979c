// SPDX-License-Identifier: Apache-2.0
//
// Serializes cached DNS responses. A service hands them to the program that it executes next, which
// may be of another release.

#pragma once

#include "marathon/names/dns.h"

struct dns_kept {
    const char *key; // from dns_kept_key
    const char *response;
    size_t size; // of the response
    int64_t age_ns;
};

// The key has everything that shapes a response, apart from what dns_readdress rewrites. The caller
// frees it.
char *dns_kept_key(const struct dns_query *query);
void dns_kept_put(struct buf *out, const struct dns_kept *kept);
// Reads the response at `*at`, and moves past it. Returns false at the end, or at invalid bytes.
// The result points into `bytes`. dns_readdress takes its response for any query with its key.
bool dns_kept_next(const struct buf *bytes, size_t *at, struct dns_kept *ret_kept);
